/** Asks the DataNodes for names that the catalogue lacks, or cannot give now. */

import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { configurationOf, partitionOf } from "../../core/cluster/map/map.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { ControlConnection } from "../../core/ports.ts";
import { chosenNeed } from "../../core/register/quorum.ts";
import type { BucketNamesReply, Node } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "../cluster/control-servers.ts";
import type { ReadPorts } from "../files/read.ts";

type Ports = ReadPorts & { readonly servers: ControlServers };

/**
 * The buckets that may have stored settings, also those without a directory. One with a creation time exists. Of any other, a
 * replica may have a stale copy, so the caller must read its settings.
 */
export type StoredBuckets = ReadonlyMap<string, number | undefined>;

/** @throws as `askEnough` */
export async function bucketNames(ports: Ports): Promise<StoredBuckets> {
  const { map } = ports.holder;
  const answers = await askEnough(ports, "named their buckets", async (server) => {
    const times = new Map<string, number | undefined>();
    for (let after: string | undefined = ""; after !== undefined;) {
      const page: BucketNamesReply = await server.bucketNames({ after, cacheGroup: ports.cacheGroup?.id });
      for (const [at, name] of page.names.entries()) times.set(name, page.createdAtMs?.[at] || undefined);
      after = page.more ? page.names.at(-1) : undefined;
    }
    return times;
  });
  // Any N - W + 1 replicas include one with the chosen settings, or with newer ones.
  const isAgreed = (name: string, timeMs: number): boolean =>
    configurationOf(map, partitionOf(map, bucketName(`/${name}`))).sets.every(
      (set) => set.nodes.filter((node) => answers.get(node)?.get(name) === timeMs).length >= chosenNeed(set),
    );
  const found = new Map<string, number | undefined>();
  for (const times of answers.values())
    for (const [name, timeMs] of times)
      if (found.get(name) === undefined) found.set(name, timeMs && isAgreed(name, timeMs) ? timeMs : undefined);
  return found;
}

/** A few names below a directory, which may be stale, too. There are none if it is empty. @throws as `askEnough` */
export async function namesBelow(ports: Ports, marker: Path): Promise<readonly Path[]> {
  const answers = await askEnough(ports, `looked into ${marker}`, async (server) => (await server.nameBelow({ marker })).name);
  return [...new Set(answers.values())].filter((name) => name !== "");
}

/**
 * Every register is on W replicas, so N - W + 1 of each set must answer, as for a listing (P20).
 * @throws QdfsError LISTING_INCOMPLETE, ACCESS_DENIED
 */
async function askEnough<Answer>(
  { holder, servers }: Ports,
  what: string,
  ask: (server: ControlConnection) => Promise<Answer>,
): Promise<ReadonlyMap<NodeNumber, Answer>> {
  const { map } = holder;
  const answered = new Map<NodeNumber, Answer>();
  const causes: string[] = [];
  const collect = async ({ number, grpc }: Node): Promise<void> => {
    try {
      answered.set(number, await ask(servers.at(grpc)));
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
  if (isEnough()) return answered;
  throw new QdfsError("LISTING_INCOMPLETE", `too few DataNodes have ${what}: ${causes.sort().join("; ")}`);
}
