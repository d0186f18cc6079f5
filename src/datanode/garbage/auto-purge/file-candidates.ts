/**
 * Works out what purging the old versions of one file would free on this disk (P60). It reads the file's head once, and looks up
 * the chunks that only its old versions name.
 */

import { ignoreFailure } from "../../../core/base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isUpload } from "../../../core/base/register-name.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import { CONTROL_CALL_MS, SHARDS_ASKED_MAX } from "../../../core/limits.ts";
import { headAlone, isInline, isLive } from "../../../core/register/head.ts";
import { historyBytes } from "../../../core/register/history-room.ts";
import { namedIn, roleForChunk, versionsOf } from "../../../core/register/holdings.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import { chunkCountOf, chunksOf } from "../../../core/wire/extents.ts";
import type { Head, OldVersion, Version } from "../../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import { chunkOfShard } from "../../../core/wire/stripe.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { anyHead } from "../../coordinator/settler.ts";
import { downloadGraceMs } from "../chunks/chunk-release.ts";
import { purgeableVersions } from "./exemptions.ts";
import type { ReclaimParts } from "./reclaim-service.ts";
import { rowBytes } from "./row-bytes.ts";
import { UndeliveredChanges, type UndeliveredChangesParts } from "./undelivered.ts";

/** How many chunks with more than two owners a scan remembers, so that it does not read all their heads for each of them. */
const SHARED_KNOWN_MAX = 32_768;

export interface Target extends OldVersion {
  /** The number of the version that has replaced or deleted it, and when. */
  readonly successor: number;
  readonly replacedAtMs: number;
  /** When the shortest grace for downloads ends (monotonic). Its coordinator decides whether the chunks stay longer. */
  readonly dueMs: number;
  /** About how much its purge reads and writes. */
  readonly headBytes: number;
}

/** Space on this disk that becomes free once all targets are purged. There are several if files share chunks. */
export interface Candidate extends Pick<Target, "replacedAtMs" | "dueMs" | "headBytes"> {
  /** Identifies the candidate across scans. */
  readonly key: string;
  readonly targets: readonly Target[];
  /** The name of one of the chunks or shards. Undefined if the bytes are in the database. */
  readonly sample: string | undefined;
  sizeBytes: number;
  inodes: number;
}

export interface ExaminedFile {
  readonly candidates: readonly Candidate[];
  /** The chunks that its head names. */
  readonly chunkCount: number;
}

/** A chunk that takes space on this disk. */
interface StoredChunk {
  readonly chunk: ChunkId;
  /** Its copy and its shards. */
  readonly files: readonly { readonly name: string; readonly sizeBytes: number }[];
  owners: readonly Path[];
  /** The versions that keep it. Undefined if one of them may not be purged. */
  targets: Target[] | undefined;
}

export type ScanParts = ReclaimParts & UndeliveredChangesParts;

const NOTHING: ExaminedFile = { candidates: [], chunkCount: 0 };

/** Serves one scan. */
export class FileCandidates {
  readonly #parts: ScanParts;
  readonly #worker: Worker;
  readonly #undelivered: UndeliveredChanges;
  readonly #shared = new BoundedCache<ChunkId, null>(SHARED_KNOWN_MAX);
  /** False if a head, or the owners of a chunk, could not be read. */
  isComplete = true;

  constructor(parts: ScanParts, worker: Worker) {
    this.#parts = parts;
    this.#worker = worker;
    this.#undelivered = new UndeliveredChanges(parts);
  }

  /** The old versions whose bytes are in the database. It reads past the cache of heads, which clients need. */
  async inline(path: Path): Promise<ExaminedFile> {
    const { maps, replica, store, trashIndex } = this.#parts;
    if (await this.#isInExemptBucket(path)) return NOTHING;
    const stored = maps.numberOf(path) === undefined ? undefined : await replica.readBetweenCommits(() => store.held(path));
    const head = stored && readableHead(stored.head);
    if (!head?.history.length) trashIndex.doubt(path);
    if (head === undefined) return NOTHING;
    const candidates: Candidate[] = [];
    for (const version of head.history.filter(isInline)) {
      const target = await this.#target(path, head, version);
      if (target !== undefined) candidates.push({ ...candidateOf([target], undefined), sizeBytes: rowBytes(maps.map, version) });
    }
    return { candidates, chunkCount: 0 };
  }

  /** The old versions with chunks or shards here. */
  async chunked(path: Path): Promise<ExaminedFile> {
    const head = (await this.#isInExemptBucket(path)) ? undefined : await this.#headOf(path);
    if (head === undefined) return NOTHING;
    const chunkCount = versionsOf(head).reduce((sum, version) => sum + chunkCountOf(version), 0);
    if (head.history.length === 0) {
      this.#parts.trashIndex.doubt(path);
      return { candidates: [], chunkCount };
    }
    const stored = await this.#storedChunksOf(head);
    const rows = stored.flatMap((chunk) => chunk.owners.map((owner) => ({ owner, chunk })));
    for (const [owner, owned] of Map.groupBy(rows, (row) => row.owner)) {
      const open = owned.map(({ chunk }) => chunk).filter(({ targets }) => targets !== undefined);
      if (open.length > 0) await this.#addTargets(open, owner, owner === path ? head : await this.#headOf(owner));
    }
    return { candidates: await this.#candidatesOf(stored), chunkCount };
  }

  /** The rows of these chunks. The holder of a shard need not have them. */
  async rowsAtReplicas(chunks: readonly ChunkId[]): Promise<readonly OwnedChunk[]> {
    const answers: (readonly OwnedChunk[] | undefined)[] = [];
    for (let from = 0; from < chunks.length && !this.#worker.isStopped; from += SHARDS_ASKED_MAX) {
      await this.#worker.yieldIfDue();
      const some = new Set(chunks.slice(from, from + SHARDS_ASKED_MAX));
      for (const [node, asked] of Map.groupBy(some, (chunk) => replicaToAsk(this.#parts, chunk)))
        answers.push(await ownersAt(this.#parts, node, asked));
    }
    this.isComplete &&= !answers.includes(undefined);
    return answers.flatMap((rows) => rows ?? []);
  }

  /** This only saves reading the head. */
  async #isInExemptBucket(path: Path): Promise<boolean> {
    const periods = await this.#parts.exemptBuckets.periodsOf(path);
    return periods === undefined || periods.some(({ fromMs, toMs }) => fromMs === 0 && toMs === undefined);
  }

  /** Undefined if none of the register's replicas answers. */
  async #headOf(name: Path): Promise<Head | undefined> {
    const head = await this.#worker.slice.run(() => anyHead(this.#parts, name));
    this.isComplete &&= head !== undefined;
    return head;
  }

  async #storedChunksOf(head: Head): Promise<readonly StoredChunk[]> {
    const inCurrent = await this.#worker.slice.run(() => namedIn(headAlone(head.current)));
    const hasShards = this.#parts.store.shardUsage().shards > 0;
    const found = new Map<ChunkId, StoredChunk>();
    for (const { chunk } of head.history.values().flatMap(chunksOf)) {
      while (this.#worker.slice.isOver()) await this.#worker.yieldIfDue();
      if (found.has(chunk) || inCurrent(chunk) !== undefined || this.#shared.get(chunk) === null) continue;
      const stored = this.#lookUp(chunk, hasShards);
      if (stored.files.length > 0) found.set(chunk, stored);
    }
    const sharded = [...found.values()].filter(({ owners }) => owners.length === 0);
    const rows = Map.groupBy(await this.rowsAtReplicas(sharded.map(({ chunk }) => chunk)), ({ chunk }) => chunk);
    for (const stored of sharded) stored.owners = (rows.get(stored.chunk) ?? []).map(({ owner }) => owner);
    const unclaimed = [...found.values()].filter(({ chunk }) => this.#shared.get(chunk) !== null);
    for (const { chunk, owners } of unclaimed) if (owners.length > 2) this.#shared.set(chunk, null);
    return unclaimed;
  }

  /** The owners are left empty unless the chunk has a copy here. */
  #lookUp(chunk: ChunkId, hasShards: boolean): StoredChunk {
    const { chunks, maps, store } = this.#parts;
    const rows = roleForChunk(maps.map, maps.self, chunk) !== "none" && chunks.hasCopy(chunk) ? store.rowsOfChunk(chunk) : [];
    const files = rows.slice(0, 1).map(({ sizeBytes }) => ({ name: chunk, sizeBytes }));
    for (
      let [next] = hasShards ? store.shardsAfter(`${chunk}-`, 1) : [];
      next && chunkOfShard(next.shard) === chunk;
      [next] = store.shardsAfter(next.shard, 1)
    )
      files.push({ name: next.shard, sizeBytes: next.sizeBytes });
    return { chunk, files, owners: rows.map(({ owner }) => owner), targets: [] };
  }

  /** Adds the owner's newest version with each chunk to the chunk's targets. */
  async #addTargets(chunks: readonly StoredChunk[], owner: Path, head: Head | undefined): Promise<void> {
    if (head === undefined) {
      for (const stored of chunks) stored.targets = undefined;
      return;
    }
    const versionsWith = await this.#worker.slice.run(() => versionsByChunk(owner, head));
    const known = new Map<string, Target | undefined>();
    for (const stored of chunks) {
      while (this.#worker.slice.isOver()) await this.#worker.yieldIfDue();
      const [version, ...older] = versionsWith(stored.chunk);
      if (version === undefined) continue;
      const key = [version, ...older].map((one) => one.version).join();
      if (!known.has(key)) known.set(key, await this.#target(owner, head, version, older));
      const target = known.get(key);
      if (target === undefined) stored.targets = undefined;
      else stored.targets?.push(target);
    }
  }

  async #candidatesOf(chunks: readonly StoredChunk[]): Promise<Candidate[]> {
    const found = new Map<string, Candidate>();
    for (const { files, targets = [] } of chunks) {
      while (this.#worker.slice.isOver()) await this.#worker.yieldIfDue();
      if (targets.length === 0) continue;
      const candidate = found.get(keyOf(targets)) ?? candidateOf(targets, files[0]?.name);
      for (const { sizeBytes } of files) candidate.sizeBytes += sizeBytes;
      candidate.inodes += files.length;
      found.set(candidate.key, candidate);
    }
    return [...found.values()];
  }

  /** `older` are the versions that have to go with it, because they share its bytes. */
  async #target(path: Path, head: Head, version: Version, older: readonly Version[] = []): Promise<Target | undefined> {
    const { exemptBuckets, maps, runtime } = this.#parts;
    if (version === head.current) return undefined;
    const purgeable = purgeableVersions(path, head, await exemptBuckets.periodsOf(path));
    if (![version, ...older].every((one) => purgeable.includes(one))) return undefined;
    const { version: successor, writtenAtMs: replacedAtMs } = head.history[head.history.indexOf(version) - 1] ?? head.current;
    const graceMs = isInline(version) ? 0 : Math.min(downloadGraceMs(0), orphanAgeMs(maps.map.policy));
    // A time far in the future does not hold the version up. Its coordinator then grants the whole grace after the purge.
    const leftMs = graceMs - Math.abs(runtime.clock.wallMs() - replacedAtMs);
    // This only keeps undelivered changes from crowding out the others. They are checked again just before the purge.
    if (leftMs <= 0 && (await this.#undelivered.has(path, successor))) return undefined;
    const dueMs = runtime.clock.monotonicMs() + leftMs;
    const headBytes = versionsOf(head).reduce((sum, one) => sum + historyBytes(one), 0);
    return { path, version: version.version, random: version.operation.random, successor, replacedAtMs, dueMs, headBytes };
  }
}

function keyOf(targets: readonly Target[]): string {
  return targets
    .map(({ random }) => random)
    .sort()
    .join();
}

function candidateOf(targets: readonly Target[], sample: string | undefined): Candidate {
  const highest = (field: "replacedAtMs" | "dueMs" | "headBytes"): number =>
    targets.reduce((most, target) => Math.max(most, target[field]), Number.NEGATIVE_INFINITY);
  return {
    key: keyOf(targets),
    targets,
    sample,
    sizeBytes: 0,
    inodes: 0,
    replacedAtMs: highest("replacedAtMs"),
    dueMs: highest("dueMs"),
    headBytes: highest("headBytes"),
  };
}

export function isStored({ store }: ScanParts, { sample }: Pick<Candidate, "sample">): boolean {
  return sample === undefined || store.rowsOfChunk(sample, 1).length > 0 || store.shardBytes(sample) !== undefined;
}

/** A shard is deleted only if all replicas of its chunk agree (P42). So none is asked while one is away. */
export function replicaToAsk({ maps, peers }: ScanParts, chunk: ChunkId): NodeNumber | undefined {
  const replicas = replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunk)));
  return replicas.some((node) => peers.doubtful(node)) ? undefined : peers.inOrder(replicas)[0];
}

/** The rows that a replica has of these chunks. Undefined without an answer. */
export async function ownersAt(
  { peers }: ScanParts,
  node: NodeNumber | undefined,
  ownersOf: readonly ChunkId[],
): Promise<readonly OwnedChunk[] | undefined> {
  if (node === undefined) return undefined;
  const answer = await peers.call(node, 0, { reclaim: { ownersOf } }, CONTROL_CALL_MS).catch(ignoreFailure);
  return answer?.reclaimed?.owners;
}

/** Looks up the versions that need a chunk, newest first. */
function versionsByChunk(name: Path, head: Head): (chunk: ChunkId) => readonly Version[] {
  if (isUpload(name)) return () => (isLive(head) ? [head.current] : []);
  const versions = versionsOf(head).map((version) => ({ version, named: namedIn(headAlone(version)) }));
  return (chunk) => versions.flatMap(({ version, named }) => (named(chunk) === undefined ? [] : [version]));
}
