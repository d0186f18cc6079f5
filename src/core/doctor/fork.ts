/** The finding about a forked history, and the steps that join its sides. */

import type { NodeNumber } from "../base/ids.ts";
import { parseAddress } from "../base/units.ts";
import type { ObservedMap } from "../cluster/health/health.ts";
import type { Fork } from "../cluster/map/fork.ts";
import { type DoctorFinding, finding, nodeList } from "./finding.ts";
import { isListed } from "./launch.ts";

export function forkFinding(map: ObservedMap, fork: Fork): DoctorFinding {
  const { rolledBack, witnesses } = fork;
  const examples = [
    rolledBack.length > 0
      ? `put back to an older state: ${nodeList(rolledBack)}`
      : "it is not known which directory was put back",
    ...(witnesses.length > 0 ? [`on the side with the earlier changes that the other side lacks: ${nodeList(witnesses)}`] : []),
    "both sides may have writes of their own. If both have changed a file, the restore keeps only one state, and lists the path",
  ];
  const what = "the cluster's history has forked: some servers have continued from an older state";
  return finding("forked", "critical", what, { count: 1, examples, fix: restoreSteps(map, fork) });
}

/** The advice after a disk was put back. Whether that has caused a fork depends on the boot order, so the steps are the same. */
export function restoreSteps(map: ObservedMap, fork: Fork = { rolledBack: [], witnesses: [] }): readonly string[] {
  const start = isListed(map) ? "qdfs server LIST" : "qdfs supernode --data DIR";
  return [
    "# stop all servers, and copy their data directories. Do not empty any of them",
    `${start} --restored   # once, on ${firstMachine(map, fork)}. Then start the others. Deleted files and revoked keys may come back: see \`qdfs help recovery\``,
  ];
}

/** A machine that has a SuperNode and a witness, and no disk that was put back. */
function firstMachine({ nodes, supernodes }: ObservedMap, { rolledBack, witnesses }: Fork): string {
  const hostsOf = (numbers: readonly NodeNumber[]): readonly string[] =>
    nodes.filter(({ number }) => numbers.includes(number)).map(({ grpc }) => parseAddress(grpc).host);
  const hasSuperNode = (host: string): boolean => supernodes.some((address) => parseAddress(address).host === host);
  const host = hostsOf(witnesses).find((one) => hasSuperNode(one) && !hostsOf(rolledBack).includes(one));
  return host ?? "a machine whose SuperNode was not put back";
}
