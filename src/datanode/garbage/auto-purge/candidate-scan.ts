/**
 * Finds the oldest versions whose purge would free space on a low disk (P60). It follows the indexes of old versions
 * (trash-index.ts), and stops when it has enough for now. The heads of this disk's chunks may be anywhere, so it merges the
 * indexes of all DataNodes. Only if an index is missing, as while it is being built, does it go through the whole disk.
 */

import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { isInternalName } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { replicasOf } from "../../../core/cluster/map/map.ts";
import { CONTROL_CALL_MS, MIB, SHARDS_ASKED_MAX } from "../../../core/limits.ts";
import { roleIn } from "../../../core/register/holdings.ts";
import type { Configuration, Replaced, ReplacedPage } from "../../../core/wire/generated/messages.ts";
import { chunkOfShard } from "../../../core/wire/stripe.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { chunkPages, pathPages, shardPages } from "../../replica/store-pages.ts";
import { FILES_AT_ONCE, UNKNOWN_HEAD_BYTES } from "../chunks/file-window.ts";
import { ALL_BUCKETS, type BucketSelection } from "./bucket-order.ts";
import { type Candidate, FileCandidates, type ScanParts } from "./file-candidates.ts";
import { positionOf, type VersionKind } from "./trash-index.ts";

/** A scan of the indexes ends with this many usable candidates, or with fewer that have this many chunks, or took this long. */
export const ENOUGH = { count: 256, inodes: 1_024, ms: 2_000 };
/** The size of the heads that are examined before the scan checks whether it has enough. */
const PORTION_BYTES = MIB / 8;
/** A scan returns at most this many of the oldest candidates. The next scan finds the others. */
export const CANDIDATES_MAX = 8_192;
/** How long a scan waits for indexes that are being built. */
const BUILD_WAIT_MS = 600_000;
/** The memory for the names of examined files. A file that is forgotten is only examined again. */
const SEEN_CHARACTERS_MAX = MIB;
/** Files with at least this many chunks are remembered separately, so that the many small ones do not displace them. */
const MANY_CHUNKS = 16;

type File = Pick<Replaced, "path" | "headBytes">;

export class CandidateScan {
  readonly #parts: ScanParts;
  readonly #worker: Worker;
  readonly #kind: VersionKind;
  readonly #buckets: BucketSelection;
  readonly #files: FileCandidates;
  readonly #seen = new BoundedCache<Path, null>(SEEN_CHARACTERS_MAX, (_, path) => path.length);
  readonly #seenLarge = new BoundedCache<Path, null>(SEEN_CHARACTERS_MAX, (_, path) => path.length);
  #found = new Map<string, Candidate>();
  /** The state of the indexes. A stale one lacks the latest changes. */
  #indexes: "current" | "stale" | "missing" = "current";
  /** The DataNodes whose index was still being built when they were last asked. */
  readonly #building = new Set<NodeNumber>();
  #hasGaps = false;
  /** Versions that were replaced after this time are left for the next scan. */
  throughMs = Number.POSITIVE_INFINITY;
  /** The size of the candidates that were found, including those that are too young to be returned. */
  foundBytes = 0;
  /** Whether a file was passed over, because its bucket is not selected. */
  hasSpared = false;

  constructor(parts: ScanParts, worker: Worker, kind: VersionKind, buckets: BucketSelection = ALL_BUCKETS) {
    this.#buckets = buckets;
    this.#parts = parts;
    this.#worker = worker;
    this.#kind = kind;
    this.#files = new FileCandidates(parts, worker);
  }

  /** False if something could not be examined, so that older candidates may be missing. */
  get isComplete(): boolean {
    return !this.#hasGaps && this.#files.isComplete;
  }

  /** Oldest first. */
  get candidates(): Candidate[] {
    return [...this.#found.values()]
      .filter((one) => one.replacedAtMs <= this.throughMs)
      .sort((x, y) => x.replacedAtMs - y.replacedAtMs);
  }

  /** Looks for the versions that were replaced at `fromMs` or later. */
  async run(fromMs: number, isBlocked: (candidate: Candidate) => boolean): Promise<void> {
    await this.#followIndexes(fromMs, isBlocked);
    if (this.#indexes === "current" || (this.#indexes === "stale" && this.#found.size > 0)) return;
    for await (const paths of this.#allFiles())
      await this.#examine(paths.map((path) => ({ path, headBytes: UNKNOWN_HEAD_BYTES })));
  }

  async #followIndexes(fromMs: number, isBlocked: (candidate: Candidate) => boolean): Promise<void> {
    const { clock } = this.#parts.runtime;
    const beganMs = clock.monotonicMs();
    for await (const entries of this.#oldestEntries(fromMs)) {
      await this.#examine(entries);
      const reachedMs = entries.at(-1)?.atMs ?? fromMs;
      if (reachedMs >= this.throughMs) return;
      const usable = [...this.#found.values()].filter((one) => one.replacedAtMs <= reachedMs && !isBlocked(one));
      const isLate = usable.length > 0 && clock.monotonicMs() - beganMs >= ENOUGH.ms;
      if (isLate || usable.length >= ENOUGH.count || usable.reduce((sum, { inodes }) => sum + inodes, 0) >= ENOUGH.inodes) {
        this.throughMs = reachedMs;
        return;
      }
    }
  }

  /** The entries of all indexes in order, in portions that are examined together. */
  async *#oldestEntries(fromMs: number): AsyncGenerator<readonly Replaced[], undefined> {
    const byPosition = (x: Replaced, y: Replaced): number => compareUtf8(positionOf(x), positionOf(y));
    let after: Replaced | undefined = { atMs: fromMs, path: "", headBytes: 0 };
    while (after !== undefined && !this.#worker.isStopped) {
      const pages = await this.#pagesAfter(after);
      if (this.#indexes === "missing") return;
      // The merged list is complete up to the earliest end of a page.
      const [end] = pages.flatMap(({ entries, hasMore }) => (hasMore ? entries.slice(-1) : [])).sort(byPosition);
      const all = new Map(pages.flatMap(({ entries }) => entries).map((entry) => [positionOf(entry), entry]));
      yield* portionsOf([...all.values()].filter((entry) => end === undefined || byPosition(entry, end) <= 0).sort(byPosition));
      after = end;
    }
  }

  async #pagesAfter(after: Replaced): Promise<readonly ReplacedPage[]> {
    const { maps } = this.#parts;
    // The index of a joining replica lacks the files that have not been copied yet.
    const servingIn = (one: Configuration): NodeNumber[] => replicasOf(one).filter((node) => roleIn(one, node) === "serving");
    const sets = this.#kind === "inline" ? [[maps.self]] : maps.map.partitions.map(servingIn);
    const pages = await this.#askReplicas(sets, after);
    for (const replicas of sets) {
      if (replicas.some((node) => pages.get(node) !== undefined)) continue;
      if (replicas.some((node) => pages.has(node))) this.#indexes = "missing";
      else this.#hasGaps = true;
    }
    const answers = [...pages.values()].filter((page) => page !== undefined);
    if (this.#indexes === "current" && answers.some(({ isStale }) => isStale)) this.#indexes = "stale";
    return answers;
  }

  /**
   * The page of each DataNode that answers, or undefined if it has no index. It waits for an index that is being built only if
   * one of its sets of replicas has no other.
   */
  async #askReplicas(sets: readonly NodeNumber[][], after: Replaced): Promise<Map<NodeNumber, ReplacedPage | undefined>> {
    const { maps, peers, runtime } = this.#parts;
    const untilMs = runtime.clock.monotonicMs() + BUILD_WAIT_MS;
    const pages = new Map<NodeNumber, ReplacedPage | undefined>();
    const ask = async (node: NodeNumber): Promise<void> => {
      this.#building.delete(node);
      pages.delete(node);
      const page = await this.#pageAt(node, after);
      const isBuilding = page?.hasMore === true && page.entries.length === 0;
      if (isBuilding) this.#building.add(node);
      pages.set(node, isBuilding ? undefined : page);
    };
    let nodes = sets.flat().filter((node) => !peers.doubtful(node) && !this.#building.has(node));
    do {
      await Promise.all([...new Set(nodes)].map((node) => ask(node).catch(ignoreFailure)));
      const uncovered = sets.filter((replicas) => replicas.every((node) => pages.get(node) === undefined));
      nodes = uncovered.flat().filter((node) => this.#building.has(node));
    } while (nodes.length > 0 && runtime.clock.monotonicMs() < untilMs && maps.map.policy.autoPurge && !this.#worker.isStopped);
    return pages;
  }

  /** Undefined if the DataNode has no index. @throws QdfsError if it does not answer */
  async #pageAt(node: NodeNumber, replacedAfter: Replaced): Promise<ReplacedPage | undefined> {
    const { maps, peers, trashIndex } = this.#parts;
    if (node === maps.self) return await trashIndex.page(this.#kind, replacedAfter);
    return (await peers.call(node, 0, { reclaim: { replacedAfter } }, CONTROL_CALL_MS)).reclaimed?.replaced ?? undefined;
  }

  /** The files that have bytes on this disk, many of them repeatedly. */
  async *#allFiles(): AsyncGenerator<readonly Path[], undefined> {
    const paging = { pageRows: SHARDS_ASKED_MAX, isStopped: () => this.#worker.isStopped };
    if (this.#kind === "inline") return yield* pathPages(this.#parts, { ...paging, prefix: "/" });
    for await (const rows of chunkPages(this.#parts, paging)) yield rows.map(({ owner }) => owner);
    for await (const rows of shardPages(this.#parts, paging))
      yield (await this.#files.rowsAtReplicas(rows.map(({ shard }) => chunkOfShard(shard)))).map(({ owner }) => owner);
  }

  /** A file that cannot be examined now is not purged. */
  async #examine(files: readonly File[]): Promise<void> {
    const examine = async (path: Path): Promise<void> => {
      if (this.#worker.isStopped || isInternalName(path) || this.#seenLarge.get(path) === null || this.#seen.get(path) === null)
        return;
      this.#seen.set(path, null);
      const found = await this.#files[this.#kind](path).catch(ignoreFailure);
      this.#hasGaps ||= found === undefined;
      if ((found?.chunkCount ?? 0) >= MANY_CHUNKS) this.#seenLarge.set(path, null);
      for (const candidate of found?.candidates ?? []) this.#add(candidate);
    };
    const selected = files.filter(({ path }) => this.#buckets.includes(path));
    this.hasSpared ||= selected.length < files.length;
    if (selected.length === 0) await this.#worker.yieldIfDue();
    await inParallel(
      selected,
      FILES_AT_ONCE,
      ({ headBytes }) => headBytes,
      ({ path }) => this.#worker.slice.run(() => examine(path)),
    );
  }

  /** Files that share chunks have the same candidate. */
  #add(candidate: Candidate): void {
    if (this.#found.has(candidate.key)) return;
    this.foundBytes += candidate.sizeBytes;
    this.#found.set(candidate.key, candidate);
    if (this.#found.size < 2 * CANDIDATES_MAX) return;
    const oldest = this.candidates.slice(0, CANDIDATES_MAX);
    this.#found = new Map(oldest.map((one) => [one.key, one]));
    this.throughMs = oldest.at(-1)?.replacedAtMs ?? this.throughMs;
  }
}

function* portionsOf(entries: readonly Replaced[]): Generator<readonly Replaced[], undefined> {
  let [from, sizeBytes] = [0, 0];
  for (const [at, { headBytes }] of entries.entries()) {
    sizeBytes += headBytes;
    if (at + 1 - from < FILES_AT_ONCE.count && sizeBytes < PORTION_BYTES && at + 1 < entries.length) continue;
    yield entries.slice(from, at + 1);
    [from, sizeBytes] = [at + 1, 0];
  }
}
