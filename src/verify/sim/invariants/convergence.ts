/**
 * What must hold some time after the faults. All replicas hold the same data, complete to the last byte that a head names, and
 * the catalogue matches (I11).
 */

import { checksumOf } from "../../../core/base/checksum.ts";
import { type ChunkId, nodeName, type Path } from "../../../core/base/ids.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { joiningIn, movesOf, redirectsOf } from "../../../core/cluster/map/rebalance-plan.ts";
import { deadOf } from "../../../core/cluster/map/standing.ts";
import { piecesNeeded } from "../../../core/erasure/row-shard.ts";
import { formatBallot, sameBallot } from "../../../core/register/ballot.ts";
import { isLive } from "../../../core/register/head.ts";
import { holdingsOf, roleForRegister, roleIn } from "../../../core/register/holdings.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Head, ListEntry, Version } from "../../../core/wire/generated/messages.ts";
import type { Disk } from "../disk.ts";
import type { DiskView } from "./disk-view.ts";
import { validateStripe } from "./stored-stripes.ts";

/** Describes how the replicas of a file disagree. Undefined if they agree. Wiped disks do not count. */
export function disagreement(view: DiskView, paths: readonly Path[]): string | undefined {
  const { map } = view;
  for (const path of paths) {
    const configuration = configurationOf(map, partitionOf(map, path));
    // A change towards a node whose disk is gone lasts until an operator steps in. Its joining replicas need not hold everything.
    const replicas = replicasOf(configuration).filter((node) => roleIn(configuration, node) === "serving");
    const held = replicas.flatMap((node) => {
      const disk = view.diskOfNode(node);
      return disk === undefined ? [] : [{ node, register: disk.store.register(path) }];
    });
    const [first] = held;
    const agree = held.every(
      ({ register }) =>
        register === first?.register ||
        (register !== undefined && first?.register !== undefined && sameBallot(register.ballot, first.register.ballot)),
    );
    if (agree) continue;
    const words = held.map(({ node, register }) => `${nodeName(node)}: ${register ? formatBallot(register.ballot) : "absent"}`);
    return `${path} (${words.join(", ")})`;
  }
  return undefined;
}

/** Describes what a rebalance has not finished. Undefined if it has. Changes towards a node whose disk is gone do not count. */
export function unfinished(view: DiskView): string | undefined {
  const { map } = view;
  for (const { number } of map.nodes) {
    const adopted = view.diskOfNode(number)?.store.diskState.map?.partitions;
    if (adopted !== undefined && !map.partitions.every((configuration, at) => configuration.number === adopted[at]?.number))
      return `${nodeName(number)} has not adopted the newest configurations`;
  }
  const there = (node: number): boolean => view.diskOfNode(node) !== undefined;
  for (const [partition, configuration] of map.partitions.entries()) {
    if (configuration.sets.length > 1 && joiningIn(configuration).every(there)) return `partition ${partition} is still changing`;
  }
  // Changes that cannot finish may use up the number of changes allowed at a time.
  const waits = map.partitions.some((configuration) => configuration.sets.length > 1);
  for (const { partition, to } of waits ? [] : movesOf(map)) {
    const { sets = [] } = map.partitions[partition] ?? {};
    if (joiningIn({ number: 0, sets: [...sets, to] }).every(there)) return `partition ${partition} has not been moved`;
  }
  for (const { partition, next } of redirectsOf(map)) {
    if (joiningIn(next).every(there)) return `partition ${partition} is still moving to replicas that were given up`;
  }
  const [dead] = deadOf(map);
  return dead === undefined ? undefined : `${nodeName(dead)} is dead but still a member`;
}

/** Describes data that a node still holds of a partition that it left long ago. */
export function leftovers(view: DiskView, paths: readonly Path[]): string | undefined {
  const { map } = view;
  for (const path of paths) {
    for (const { number } of map.nodes) {
      const held = view.diskOfNode(number)?.store.register(path);
      if (held !== undefined && roleForRegister(map, number, path) === "none") return `${nodeName(number)} still holds ${path}`;
    }
  }
  return undefined;
}

/**
 * Describes the first missing or damaged copy of data that a head names. Undefined if every replica of every file holds the
 * inline bytes of all kept versions, and every store all their chunks. Faults always leave a good copy of each (faults.ts).
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it checks each version at each replica
export function notWhole(view: DiskView, paths: readonly Path[]): string | undefined {
  const { map } = view;
  for (const path of paths) {
    for (const node of replicasOf(configurationOf(map, partitionOf(map, path)))) {
      const stored = view.diskOfNode(node)?.store.register(path);
      if (stored !== undefined && !readableHead(stored.head)) return `the head of ${path} is damaged at ${nodeName(node)}`;
    }
    const head = agreedHead(view, path);
    if (head === undefined) continue;
    for (const { number } of map.nodes) {
      const disk = view.diskOfNode(number);
      if (disk === undefined) continue;
      const { register, contents, chunks } = holdingsOf(map, number, path, head);
      for (const version of register === "serving" ? contents : []) {
        const problem = validatePiece(disk.store.content(path, version.operation.random), version);
        if (problem !== undefined) return `the content of ${path}@${version.version} is ${problem} at ${nodeName(number)}`;
      }
      for (const { chunk, checksum, role } of chunks) {
        if (role !== "serving") continue;
        const isIndexed = disk.store.rowsOfChunk(chunk).some(({ owner }) => owner === path);
        const problem = isIndexed ? validateChunk(view, disk, chunk, checksum) : "not indexed";
        if (problem !== undefined) return `chunk ${chunk} of ${path} is ${problem} at ${nodeName(number)}`;
      }
    }
  }
  return undefined;
}

function validateChunk(view: DiskView, { files, store }: Disk, chunk: ChunkId, checksum: string): string | undefined {
  const recorded = store.stripeOf(chunk);
  if (recorded?.hasCopy === false) return validateStripe(view, chunk, recorded.stripe, checksum);
  return validateCopy(files.peek(chunk), checksum);
}

function validatePiece(bytes: Uint8Array | undefined, version: Version): string | undefined {
  if (bytes === undefined) return "missing";
  return piecesNeeded(bytes, version) === undefined ? "damaged" : undefined;
}

function validateCopy(bytes: Uint8Array | undefined, checksum: string): string | undefined {
  if (bytes === undefined) return "missing";
  return checksumOf(bytes) === checksum ? undefined : "damaged";
}

/** The head that all replicas of a converged file hold. Undefined if the file was never written. */
export function agreedHead(view: DiskView, path: Path): Head | undefined {
  const { map } = view;
  for (const node of replicasOf(configurationOf(map, partitionOf(map, path)))) {
    const stored = view.diskOfNode(node)?.store.register(path);
    const head = stored && readableHead(stored.head);
    if (head !== undefined) return head;
  }
  return undefined;
}

/** Describes how a complete listing differs from the registers (I11). */
export function listingDifference(view: DiskView, paths: readonly Path[], entries: readonly ListEntry[]): string | undefined {
  const listed = new Map(entries.map((entry) => [entry.path, entry]));
  for (const path of paths) {
    const head = agreedHead(view, path);
    const entry = listed.get(path);
    listed.delete(path);
    if (!isLive(head)) {
      if (entry !== undefined) return `${path} is listed as version ${entry.version}, but does not exist`;
      continue;
    }
    const { version, sizeBytes, checksum } = head.current;
    if (entry === undefined) return `${path} is not listed, but has version ${version}`;
    if (entry.version !== version || entry.sizeBytes !== sizeBytes || entry.checksum !== checksum)
      return `${path} is listed as version ${entry.version}, but has version ${version}`;
  }
  const [other] = listed.keys();
  return other === undefined ? undefined : `${other} is listed, but was never written`;
}
