import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { OPERATION_BUDGET_MS, PROBE_MS } from "../../core/limits.ts";
import { fromArchive } from "../../core/register/archived.ts";
import { compareBallots, isAbsent } from "../../core/register/ballot.ts";
import { headCodec } from "../../core/wire/codec.ts";
import { chunkCountOf } from "../../core/wire/extents.ts";
import { type Ballot, type Configuration, type Version, Want } from "../../core/wire/generated/messages.ts";
import type { ReadFacts, ReadOptions } from "../types.ts";
import { ageOf, type ReadPorts, readEventual, readStrong, versionIn } from "./read.ts";
import { whereKept } from "./versions.ts";

export type ReplicaState = "current" | "behind" | "absent" | "unreachable";

export interface ReplicaStat {
  readonly node: string;
  readonly state: ReplicaState;
  /** The version that the replica holds. 0 means none or unknown. */
  readonly version: number;
  readonly ballot?: Ballot;
  /** How stale an eventual read from this replica may be, if the replica knows. */
  readonly ageMs?: number;
  /** Why the replica is unreachable. */
  readonly cause?: string;
}

export interface Stat extends ReadFacts {
  readonly version: Version;
  readonly partition: number;
  readonly configuration: number;
  readonly ballot: Ballot;
  readonly chunks: number;
  /** The replicas in configuration order. The first is the file's home, which normally coordinates its writes. */
  readonly replicas: readonly ReplicaStat[];
}

/** A version's metadata, and what each replica of the file holds. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
export async function stat(ports: ReadPorts, path: Path, options: ReadOptions): Promise<Stat> {
  const { version: number = 0 } = options;
  return await whereKept(path, number, async (register, version) => {
    const found = await statOf(ports, register, { ...options, version });
    return register === path ? found : { ...found, path, version: fromArchive(found.version, number) };
  });
}

async function statOf(ports: ReadPorts, path: Path, options: ReadOptions): Promise<Stat> {
  const number = options.version ?? 0;
  const request = { path, version: number, want: "head", budgetMs: options.timeoutMs ?? OPERATION_BUDGET_MS } as const;
  const eventual = options.consistency === "eventual";
  const read = await (eventual ? readEventual(ports, request) : readStrong(ports, request));
  const { version } = versionIn(read, path, number);
  const { configuration, ballot } = read;
  const replicas = await Promise.all(
    replicasOf(configuration).map((node) => replicaStat(ports, path, configuration, node, ballot)),
  );
  return {
    path,
    version,
    guarantee: eventual ? "eventual" : "linearizable",
    node: nodeName(read.node),
    ...ageOf(read),
    partition: partitionOf(ports.holder.map, path),
    configuration: configuration.number,
    ballot,
    chunks: chunkCountOf(version),
    replicas,
  };
}

/** What one replica holds, compared with `current`, the ballot that a read returned. Never throws an operating failure. */
export async function replicaStat(
  { peers }: ReadPorts,
  path: Path,
  configuration: Configuration,
  node: NodeNumber,
  current: Ballot,
): Promise<ReplicaStat> {
  const name = nodeName(node);
  try {
    const { held } = await peers.call(node, configuration, { read: { path, want: Want.HEAD, version: 0, age: true } }, PROBE_MS);
    if (!held) return { node: name, state: "unreachable", version: 0, cause: "unexpected answer to a read" };
    const ballot = { configuration: held.ballot.configuration, counter: held.ballot.counter, node: held.ballot.node };
    const age = held.ageKnown ? { ageMs: held.ageMs ?? 0 } : {};
    if (isAbsent(ballot)) return { node: name, state: "absent", version: 0, ballot, ...age };
    const { version } = headCodec.decode(held.head).current;
    // A newer ballot is current, too: it was written after the read.
    return { node: name, state: compareBallots(ballot, current) >= 0 ? "current" : "behind", version, ballot, ...age };
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return { node: name, state: "unreachable", version: 0, cause: messageOf(error) };
  }
}
