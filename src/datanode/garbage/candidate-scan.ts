/** Scans a low disk once for the old versions whose purge would free space on it (P60). */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { isUpload } from "../../core/base/register-name.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import { CONTROL_CALL_MS, SHARDS_ASKED_MAX } from "../../core/limits.ts";
import { headAlone, isInline, isLive } from "../../core/register/head.ts";
import { historyBytes } from "../../core/register/history-room.ts";
import { namedIn, roleForChunk, versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Head, OldVersion, Version } from "../../core/wire/messages.ts";
import type { OwnedChunk } from "../../core/wire/owned-chunk.ts";
import { chunkOfShard } from "../../core/wire/stripe.ts";
import type { Worker } from "../../core/workers/worker.ts";
import { anyHead } from "../coordinator/settler.ts";
import { chunkPages, pathPages, shardPages } from "../replica/store-pages.ts";
import { addTo, type Group } from "./chunk-collector.ts";
import { downloadGraceMs } from "./chunk-release.ts";
import type { DroppedChunks } from "./dropped-chunks.ts";
import { purgeableVersions } from "./exemptions.ts";
import type { ReclaimParts } from "./reclaim-service.ts";
import { UndeliveredChanges, type UndeliveredChangesParts } from "./undelivered.ts";

/** A scan returns this many of the oldest candidates. The next scan finds the others. */
const CANDIDATES_MAX = 8_192;
const PAGE_ROWS = SHARDS_ASKED_MAX;
const OWNERS_AT_ONCE = 16;

export interface Target extends OldVersion {
  /** The number of the version that has replaced or deleted it, and when. */
  readonly successor: number;
  readonly replacedAtMs: number;
  /** When the shortest grace for downloads ends (monotonic). Its coordinator decides whether the chunks stay longer. */
  readonly dueMs: number;
}

/** Space on this disk that becomes free once all targets are purged. There are several if files share chunks. */
export interface Candidate extends Pick<Target, "replacedAtMs" | "dueMs"> {
  /** Identifies the candidate across scans. */
  readonly key: string;
  readonly targets: readonly Target[];
  /** The name of one of the chunks or shards. Undefined if the bytes are in the database. */
  readonly sample: string | undefined;
  sizeBytes: number;
  inodes: number;
}

interface Owner {
  readonly head: Head;
  /** The versions that need the chunk, newest first. */
  readonly versionsWith: (chunk: ChunkId) => readonly Version[];
}

export type ScanParts = ReclaimParts & UndeliveredChangesParts;

export class CandidateScan {
  readonly #parts: ScanParts;
  readonly #worker: Worker;
  readonly #undelivered: UndeliveredChanges;
  readonly #paging = { pageRows: PAGE_ROWS, isStopped: () => this.#worker.isStopped };
  readonly #owners = new BoundedCache<Path, Promise<Owner | undefined>>(2 * PAGE_ROWS);
  #found = new Map<string, Candidate>();
  /** The size of all candidates, including those that are too young to be returned. */
  totalBytes = 0;
  /** False if something could not be examined, so that older candidates may be missing. */
  isComplete = true;

  constructor(parts: ScanParts, worker: Worker) {
    this.#parts = parts;
    this.#worker = worker;
    this.#undelivered = new UndeliveredChanges(parts);
  }

  get candidates(): Candidate[] {
    return this.#oldest().map(([, candidate]) => candidate);
  }

  /** Scans the copies of chunks. Rows that no version names are passed to `dropped`. */
  async chunks(dropped: DroppedChunks): Promise<void> {
    const { chunks, maps, store } = this.#parts;
    for await (const page of chunkPages(this.#parts, this.#paging)) {
      const unnamed = new Map<string, Group>();
      await this.#each(page, async (row) => {
        const { chunk, sizeBytes } = row;
        const owner = roleForChunk(maps.map, maps.self, chunk) === "none" ? undefined : await this.#owner(row.owner);
        if (owner === undefined) return;
        const rows = store.rowsOfChunk(chunk);
        const targets = await this.#targetsOf(rows);
        if (targets === undefined) return;
        if (owner.versionsWith(chunk).length === 0) addTo(unnamed, row);
        if (rows[0]?.owner === row.owner && chunks.hasCopy(chunk)) this.#add(targets, chunk, sizeBytes);
      });
      await this.#each(unnamed.values(), async (group) => {
        const owner = await this.#owner(group.owner);
        if (owner !== undefined) await dropped.examine(group, owner.head);
      });
    }
  }

  /** Scans the shards. Only the replicas of a shard's chunk know its owners. */
  async shards(): Promise<void> {
    for await (const page of shardPages(this.#parts, this.#paging)) {
      for (const [node, shards] of Map.groupBy(page, ({ shard }) => replicaToAsk(this.#parts, chunkOfShard(shard)))) {
        const owners = await ownersAt(this.#parts, node, [...new Set(shards.map(({ shard }) => chunkOfShard(shard)))]);
        this.isComplete &&= owners !== undefined;
        const rows = Map.groupBy(owners ?? [], ({ chunk }) => chunk);
        await this.#each(shards, async ({ shard, sizeBytes }) => {
          this.#add((await this.#targetsOf(rows.get(chunkOfShard(shard)) ?? [])) ?? [], shard, sizeBytes);
        });
      }
    }
  }

  /** Scans the small files, whose bytes are in the database. It reads past the cache of heads, which clients need. */
  async smallFiles(): Promise<void> {
    const { maps, replica, store } = this.#parts;
    const withHistory = (path: Path): { readonly path: Path; readonly head: Head }[] => {
      const stored = maps.numberOf(path) === undefined ? undefined : store.held(path);
      const head = stored && readableHead(stored.head);
      return head?.history.length ? [{ path, head }] : [];
    };
    for await (const paths of pathPages(this.#parts, { ...this.#paging, prefix: "/" })) {
      const files = await replica.readBetweenCommits(() => paths.flatMap(withHistory)).catch(ignoreFailure);
      await this.#each(files ?? [], async ({ path, head }) => {
        for (const version of head.history.filter(isInline)) {
          const target = await this.#target(path, head, version);
          if (target !== undefined) this.#add([target], undefined, version.sizeBytes + historyBytes(version));
        }
      });
    }
  }

  /** An item that cannot be examined now is not purged. The pause lets requests of clients in. */
  async #each<Item>(items: Iterable<Item>, work: (item: Item) => Promise<void>): Promise<void> {
    await forEachConcurrently(items, OWNERS_AT_ONCE, (item) =>
      work(item).catch((error: unknown) => {
        ignoreFailure(error);
        this.isComplete = false;
      }),
    );
    await this.#worker.pause(1);
  }

  /** Undefined if none of the register's replicas answers. */
  #owner(name: Path): Promise<Owner | undefined> {
    const owner =
      this.#owners.get(name) ??
      anyHead(this.#parts, name).then((head) => {
        this.isComplete &&= head !== undefined;
        return head && ownerOf(name, head);
      });
    this.#owners.set(name, owner);
    return owner;
  }

  /** The versions that keep a chunk with these rows. Undefined if one of them may not be purged. */
  async #targetsOf(rows: readonly OwnedChunk[]): Promise<readonly Target[] | undefined> {
    const targets: Target[] = [];
    for (const row of rows) {
      const owner = await this.#owner(row.owner);
      if (owner === undefined) return undefined;
      const [version, ...older] = owner.versionsWith(row.chunk);
      if (version === undefined) continue;
      const target = await this.#target(row.owner, owner.head, version, older);
      if (target === undefined) return undefined;
      targets.push(target);
    }
    return targets;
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
    return { path, version: version.version, random: version.operation.random, successor, replacedAtMs, dueMs };
  }

  #add(targets: readonly Target[], sample: string | undefined, sizeBytes: number): void {
    if (targets.length === 0) return;
    const key = targets.map(({ random }) => random).join();
    const latest = (field: "replacedAtMs" | "dueMs"): number =>
      targets.reduce((ms, target) => Math.max(ms, target[field]), Number.NEGATIVE_INFINITY);
    const candidate = this.#found.get(key) ?? {
      key,
      targets,
      sample,
      sizeBytes: 0,
      inodes: 0,
      replacedAtMs: latest("replacedAtMs"),
      dueMs: latest("dueMs"),
    };
    candidate.sizeBytes += sizeBytes;
    if (sample !== undefined) candidate.inodes += 1;
    this.totalBytes += sizeBytes;
    this.#found.set(key, candidate);
    if (this.#found.size >= 2 * CANDIDATES_MAX) this.#found = new Map(this.#oldest());
  }

  #oldest(): [string, Candidate][] {
    return [...this.#found].sort(([, a], [, b]) => a.replacedAtMs - b.replacedAtMs).slice(0, CANDIDATES_MAX);
  }
}

export function isStored({ store }: ScanParts, { sample }: Pick<Candidate, "sample">): boolean {
  return sample === undefined || store.rowsOfChunk(sample).length > 0 || store.shardBytes(sample) !== undefined;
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

function ownerOf(name: Path, head: Head): Owner {
  if (isUpload(name)) return { head, versionsWith: () => (isLive(head) ? [head.current] : []) };
  const versions = versionsOf(head).map((version) => ({ version, named: namedIn(headAlone(version)) }));
  return {
    head,
    versionsWith: (chunk) => versions.flatMap(({ version, named }) => (named(chunk) === undefined ? [] : [version])),
  };
}
