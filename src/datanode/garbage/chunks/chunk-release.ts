/**
 * Frees the chunks of versions that were deleted on purpose, without waiting for the orphan age. The coordinator that has dropped
 * the versions tells the stores of their chunks. That is only a hint: each store collects them by P22, so a wrong hint deletes
 * nothing, and a lost one leaves the chunks to the regular rounds (orphan-watch.ts). Versions that retention has dropped are
 * announced in the same way, but as suspects, which wait for the orphan age.
 */

import { NO_BYTES } from "../../../core/base/bytes.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { ignoreFailure, isOperatingFailure } from "../../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { fileOf, partsPrefixOf } from "../../../core/base/register-name.ts";
import { orphanAgeMs } from "../../../core/cluster/retention/retention.ts";
import { MIB, OPERATION_BUDGET_MS, QUORUM_TIMEOUT_MS } from "../../../core/limits.ts";
import { confirmsOf, ownedIn } from "../../../core/register/holdings.ts";
import { descriptionIn, isInlinePart } from "../../../core/register/part.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import type { Release, Version } from "../../../core/wire/generated/messages.ts";
import { pathPages } from "../../replica/store-pages.ts";
import type { CleanupQueue } from "../scheduling.ts";
import { bytesIn, type ChunkCollector, type ChunkCollectorParts } from "./chunk-collector.ts";
import { UPLOADS_AT_ONCE } from "./orphan-list.ts";

/** The chunks of an explicitly discarded version are kept for this long, so that running reads can finish. */
const DISCARDED_MS = 10_000;
/** A version that was replaced or deleted stays this long, plus the time in which a slow reader gets all of it. */
const REPLACED_MS = 30_000;
const SLOW_READER_BYTES_PER_SEC = 2 ** 20;
/** Each store of a chunk settles the owning file. The stores start this far apart, so that they do not compete for ballots. */
const STAGGER_MS = 50;
const RUNNING_KNOWN_MAX = 16_384;
const PARTS_PER_PAGE = 64;
/** The space that a release frees is estimated from a sample of its uploads and rows. An estimate of 0 holds for `validMs`. */
const ESTIMATE = { uploadsMax: 64, rowsMax: 64, validMs: 1_000 };
/** The memory for waiting releases. Further ones become suspects, which wait on disk. */
export const RELEASE_MEMORY = { bytesMax: 32 * MIB, releaseBytes: 900, uploadBytes: 100 };
/** The releases that one call estimates. */
const ESTIMATES_AT_ONCE = 128;
/** With automatic purging, a low disk may depend on a hint. So it is repeated if the store was briefly unreachable. */
const REPEAT = { countMax: 3, pauseMs: 5_000, pendingMax: 4_096 };

/** A release in the queue. Its times are monotonic. */
interface Scheduled {
  readonly path: Path;
  readonly uploads: readonly string[];
  readonly dueMs: number;
  estimate?: { readonly sizeBytes: number; readonly untilMs: number };
}

export type DropReason = "purged" | "discarded" | "replaced";

export class ChunkRelease {
  readonly #parts: ChunkCollectorParts;
  readonly #collector: ChunkCollector;
  readonly #queue: CleanupQueue;
  readonly #scheduled = new Set<Scheduled>();
  #scheduledBytes = 0;
  /** The last release in the queue for each file and upload. */
  readonly #latest = new Map<Path, Map<string, Scheduled>>();
  /** Bounds the memory for the rows of the releases that run at the same time. */
  readonly #uploadsInFlight = new Semaphore(UPLOADS_AT_ONCE);
  /** When the last keep-alive of a put has arrived (monotonic), by upload and file. */
  readonly #running = new BoundedCache<string, number>(RUNNING_KNOWN_MAX);
  #repeatsPending = 0;

  constructor(parts: ChunkCollectorParts, collector: ChunkCollector, queue: CleanupQueue) {
    this.#parts = parts;
    this.#collector = collector;
    this.#queue = queue;
  }

  /** Tells the stores of these versions' chunks to collect them. A chosen head must have dropped the versions. */
  announce(register: Path, versions: readonly Version[], reason: DropReason): void {
    this.announceAfter(register, versions, delayOf(versions, reason));
  }

  /** As `announce`, with the time for which the chunks must stay. */
  announceAfter(register: Path, versions: readonly Version[], delayMs: number): void {
    const { policy } = this.#parts.maps.map;
    // The regular rounds are as quick. But a store with a low disk must still learn that it has to wait.
    if (delayMs >= orphanAgeMs(policy) && !policy.autoPurge) {
      this.announceExpired(register, versions);
      return;
    }
    for (const [position, { node, uploads }] of this.#uploadsByStore(register, versions).entries()) {
      const release = { path: fileOf(register), uploads, afterMs: Math.ceil(delayMs) + position * STAGGER_MS };
      this.#send(node, release, policy.autoPurge ? REPEAT.countMax : 0);
    }
  }

  /** Tells the stores of these versions' chunks to watch them for the orphan age. */
  announceExpired(register: Path, versions: readonly Version[]): void {
    for (const { node, uploads } of this.#uploadsByStore(register, versions))
      this.#send(node, { path: register, uploads: [], afterMs: 0, suspects: uploads }, 0);
  }

  /** A store occurs more than once if its uploads do not fit into one request. */
  #uploadsByStore(register: Path, versions: readonly Version[]): { readonly node: NodeNumber; readonly uploads: string[] }[] {
    const byStore = new Map<NodeNumber, Set<string>>();
    for (const { node, confirm } of versions.flatMap((version) => confirmsOf(this.#parts.maps.map, register, version)))
      byStore.set(node, (byStore.get(node) ?? new Set<string>()).add(confirm.upload));
    return [...byStore].flatMap(([node, all]) => {
      const requests = Map.groupBy(all, (_, at) => Math.floor(at / UPLOADS_AT_ONCE));
      return Array.from(requests.values(), (uploads) => ({ node, uploads }));
    });
  }

  #send(node: NodeNumber, release: Release, repeats: number): void {
    const { peers, onFatal } = this.#parts;
    peers.call(node, 0, { release }, QUORUM_TIMEOUT_MS).catch((error: unknown) => {
      if (!isOperatingFailure(error)) return onFatal(error);
      if (repeats === 0 || this.#repeatsPending >= REPEAT.pendingMax) return;
      this.#repeatsPending += 1;
      this.#queue.worker.after(REPEAT.pauseMs, () => {
        this.#repeatsPending -= 1;
        if (this.#parts.maps.map.nodes.some(({ number }) => number === node)) this.#send(node, release, repeats - 1);
      });
    });
  }

  /**
   * A multipart upload has ended. If it was completed, its client removes the parts at once. So those that are left a little
   * later were aborted. Their registers are in the same partition, and each names its chunks. An inline part is
   * removed with its bytes.
   */
  announceParts(upload: Path): void {
    const { store, coordinator } = this.#parts;
    const prefix = partsPrefixOf(upload);
    if (prefix === undefined) return;
    const announceAll = async (): Promise<void> => {
      const versions: Version[] = [];
      for await (const parts of pathPages(this.#parts, { prefix, pageRows: PARTS_PER_PAGE })) {
        const release = async (name: Path): Promise<void> => {
          const { head = NO_BYTES, content } = store.current(name) ?? {};
          const register = readableHead(head)?.current;
          const part = register && readableHead(descriptionIn(register) ?? content ?? NO_BYTES)?.current;
          if (part === undefined) return;
          if (isInlinePart(part)) await coordinator.remove(name, OPERATION_BUDGET_MS, register).catch(ignoreFailure);
          else versions.push(part);
        };
        await Promise.all(parts.map(release));
      }
      this.announce(upload, versions, "purged");
    };
    this.#queue.add(announceAll, DISCARDED_MS);
  }

  /** Collects the rows that the file, its uploads and its archive have of these chunks and no longer need. */
  receive({ path, uploads, afterMs, running = [], suspects = [] }: Release): void {
    for (const upload of running) this.#running.set(`${upload} ${path}`, this.#parts.runtime.clock.monotonicMs());
    if (suspects.length > 0) this.#suspect(path, suspects);
    if (uploads.length === 0) return;
    const delayMs = Math.min(afterMs, orphanAgeMs(this.#parts.maps.map.policy));
    const release: Scheduled = { path, uploads, dueMs: this.#parts.runtime.clock.monotonicMs() + delayMs };
    const task = (): Promise<void> => this.#uploadsInFlight.run(() => this.#collect(release), uploads.length);
    if (this.#scheduledBytes < RELEASE_MEMORY.bytesMax && this.#queue.add(task, delayMs)) this.#remember(release);
    else {
      this.#queue.worker.recordFailure("the queue is full, so the chunks of some deleted versions wait for the orphan age");
      this.#suspect(path, uploads);
    }
  }

  #suspect(owner: Path, uploads: readonly string[]): void {
    const { watch, worker } = this.#collector;
    worker.track(watch.suspect(owner, uploads).catch((error: unknown) => worker.recordOrThrow(error)));
  }

  async #collect(release: Scheduled): Promise<void> {
    const { path, uploads } = release;
    try {
      for await (const group of this.#collector.rowsOfFile(uploads, path)) {
        const rows = await this.#collector.unnamedRows(group);
        if (rows.some((row) => this.#collector.needsSearch(row))) this.#suspect(group.owner, uploads);
        else await this.#collector.collect({ ...group, rows });
      }
    } catch (error) {
      this.#suspect(path, uploads);
      throw error;
    } finally {
      this.#forget(release);
    }
  }

  #remember(release: Scheduled): void {
    const latest = this.#latest.get(release.path) ?? new Map<string, Scheduled>();
    this.#latest.set(release.path, latest);
    for (const upload of release.uploads) {
      const earlier = latest.get(upload);
      if (earlier !== undefined) earlier.estimate = undefined; // the upload counts only for its last release
      latest.set(upload, release);
    }
    this.#scheduled.add(release);
    this.#scheduledBytes += memoryOf(release);
  }

  #forget(release: Scheduled): void {
    const latest = this.#latest.get(release.path);
    for (const upload of release.uploads) if (latest?.get(upload) === release) latest.delete(upload);
    if (latest?.size === 0) this.#latest.delete(release.path);
    this.#scheduled.delete(release);
    this.#scheduledBytes -= memoryOf(release);
  }

  keptAliveAtMs(path: Path, upload: string): number {
    return this.#running.get(`${upload} ${path}`) ?? Number.NEGATIVE_INFINITY;
  }

  isScheduled(path: Path, upload: string): boolean {
    return this.#latest.get(path)?.has(upload) === true;
  }

  /** The sizes of the releases that free space here by this time (monotonic), as far as `estimate` has found them. */
  *sizesFreedBy(limitMs: number): Generator<number, undefined> {
    for (const { dueMs, estimate } of this.#scheduled) if (dueMs <= limitMs && estimate?.sizeBytes) yield estimate.sizeBytes;
  }

  /** Finds out what new releases will free. Those that seemed to free nothing are examined again: a head may be late. */
  async estimate(): Promise<void> {
    const { replica, runtime } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const all = [...this.#scheduled];
    const empty = all.filter(({ estimate }) => estimate?.sizeBytes === 0 && nowMs >= estimate.untilMs);
    const due = [...all.filter(({ estimate }) => estimate === undefined), ...empty].slice(0, ESTIMATES_AT_ONCE);
    const { worker } = this.#queue;
    const estimateSome = (): void => {
      while (due[0] !== undefined && !worker.slice.isOver()) {
        due[0].estimate = { sizeBytes: this.#estimateBytes(due[0]), untilMs: nowMs + ESTIMATE.validMs };
        due.shift();
      }
    };
    while (due.length > 0) await replica.readBetweenCommits(estimateSome);
  }

  /** A release frees nothing if its chunks were refused, or if another file or a kept version shares them. */
  #estimateBytes(release: Scheduled): number {
    const { store } = this.#parts;
    const { path } = release;
    const uploads = release.uploads.filter((upload) => this.#latest.get(path)?.get(upload) === release);
    const sample = uploads.filter((_, at) => at % Math.ceil(uploads.length / ESTIMATE.uploadsMax) === 0);
    try {
      const stored = store.register(path);
      const head = stored && readableHead(stored.head);
      const isNamed = head ? ownedIn(path, head) : (): boolean => false;
      const freed = sample.flatMap((upload) => {
        const rows = store.chunksAfter(upload, ESTIMATE.rowsMax).filter(({ chunk }) => chunk.startsWith(upload));
        const shared = new Set(rows.filter(({ owner }) => !this.isScheduled(fileOf(owner), upload)).map(({ chunk }) => chunk));
        return rows.filter(({ chunk, owner }) => fileOf(owner) === path && !shared.has(chunk) && !isNamed(chunk));
      });
      return freed.length === 0 ? 0 : Math.round((bytesIn(freed) * uploads.length) / sample.length);
    } catch (error) {
      return ignoreFailure(error) ?? 0;
    }
  }
}

function memoryOf({ path, uploads }: Scheduled): number {
  return RELEASE_MEMORY.releaseBytes + path.length + uploads.length * RELEASE_MEMORY.uploadBytes;
}

function delayOf(versions: readonly Version[], reason: DropReason): number {
  if (reason !== "replaced") return reason === "purged" ? 0 : DISCARDED_MS;
  return downloadGraceMs(Math.max(0, ...versions.map(({ sizeBytes }) => sizeBytes)));
}

/** How long the chunks of a replaced or deleted version stay, so that running downloads can finish. */
export function downloadGraceMs(sizeBytes: number): number {
  return REPLACED_MS + Math.ceil((1_000 * sizeBytes) / SLOW_READER_BYTES_PER_SEC);
}
