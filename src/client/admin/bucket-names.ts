/** Asks the DataNodes for names that the catalogue lacks, or cannot give now. */

import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { ControlConnection } from "../../core/ports.ts";
import { chosenNeed } from "../../core/register/quorum.ts";
import type { BucketNamesReply, Node } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "../cluster/control-servers.ts";
import type { ReadPorts } from "../files/read.ts";

type Ports = ReadPorts & { readonly servers: ControlServers };

/**
 * The buckets with stored settings, also those without a directory. A replica may be stale, so the caller must read the settings
 * to know that they exist. @throws as `askEnough`
 */
export async function bucketNames(ports: Ports): Promise<readonly string[]> {
  return await askEnough(ports, "named their buckets", async (server) => {
    const names: string[] = [];
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: BucketNamesReply = await server.bucketNames({ after });
      names.push(...page.names);
      after = page.more ? page.names.at(-1) : undefined;
    }
    return names;
  });
}

/** A few names below a directory, which may be stale, too. There are none if it is empty. @throws as `askEnough` */
export async function namesBelow(ports: Ports, marker: Path): Promise<readonly Path[]> {
  const ask = async (server: ControlConnection) => [(await server.nameBelow({ marker })).name].filter((name) => name !== "");
  return await askEnough(ports, `looked into ${marker}`, ask);
}

/**
 * Every register is on W replicas, so N - W + 1 of each set must answer, as for a listing (P20).
 * @throws QdfsError LISTING_INCOMPLETE, ACCESS_DENIED
 */
async function askEnough(
  { holder, servers }: Ports,
  what: string,
  ask: (server: ControlConnection) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const { map } = holder;
  const [found, answered] = [new Set<string>(), new Set<NodeNumber>()];
  const causes: string[] = [];
  const collect = async ({ number, grpc }: Node): Promise<void> => {
    try {
      for (const name of await ask(servers.at(grpc))) found.add(name);
      answered.add(number);
    } catch (error) {
      if (!isOperatingFailure(error) || codeOf(error) === "ACCESS_DENIED") throw error;
      causes.push(`${nodeName(number)}: ${messageOf(error)}`);
    }
  };
  const sets = distinctSets(map);
  const isEnough = (): boolean => sets.every((set) => set.nodes.filter((node) => answered.has(node)).length >= chosenNeed(set));
  await new Promise<unknown>((resolve, reject) => {
    const asked = map.nodes
      .filter((node) => !isGone(node))
      .map((node) => collect(node).then(() => isEnough() && resolve(undefined)));
    Promise.all(asked).then(resolve, reject);
  });
  if (isEnough()) return [...found];
  throw new QdfsError("LISTING_INCOMPLETE", `too few DataNodes have ${what}: ${causes.sort().join("; ")}`);
}
