/** The finding about an upgrade that has reached only some servers (P45). */
import { andList } from "../base/text.ts";
import { STORE_LEVEL } from "../cluster/levels/store-level.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

/** Undefined if no server has refused this program for its store level. */
export function upgradeFinding({ superNodes, nodes }: Observations): DoctorFinding | undefined {
  const others = [...superNodes, ...nodes.values()].filter(({ otherLevel }) => otherLevel !== undefined);
  if (others.length === 0) return undefined;
  const newer = others.filter(({ otherLevel = 0 }) => otherLevel > STORE_LEVEL);
  const [named, age] = newer.length > 0 ? [newer, "a newer"] : [others, "an older"];
  const who = `${andList(named.map(({ name }) => name))} ${named.length === 1 ? "runs" : "run"} ${age} qdfs`;
  const where = newer.length > 0 ? "on this machine and on all other servers" : "on these servers";
  return finding("upgrade-unfinished", "critical", `${who}, and files may be unavailable until all servers are upgraded`, {
    examples: named.map(({ name, address }) => `${name}: ${address}`),
    fix: [`# install the newer qdfs ${where} now, and restart them. Do not replace or remove any of them`],
  });
}
