/**
 * Frees the chunks of versions that were deleted on purpose, without waiting for the orphan age. The coordinator that has dropped
 * the versions tells the stores of their chunks. That is only a hint: each store collects them by P22, so a wrong hint deletes
 * nothing, and a lost one leaves the chunks to the regular rounds (chunk-collector.ts).
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { ignoreFailure, isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { fileOf, partsPrefixOf } from "../../core/base/register-name.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { confirmsOf, ownedIn } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Release, Version } from "../../core/wire/messages.ts";
import { pathPages } from "../replica/store-pages.ts";
import { bytesIn, type ChunkCollector, type ChunkCollectorParts } from "./chunk-collector.ts";
import type { CleanupQueue } from "./scheduling.ts";

/** The chunks of an explicitly discarded version are kept for this long, so that running reads can finish. */
const DISCARDED_MS = 10_000;
/** A version that was replaced or deleted stays this long, plus the time in which a slow reader gets all of it. */
const REPLACED_MS = 30_000;
const SLOW_READER_BYTES_PER_SEC = 2 ** 20;
/** Each store of a chunk settles the owning file. The stores start this far apart, so that they do not compete for ballots. */
const STAGGER_MS = 50;
const RUNNING_KNOWN_MAX = 16_384;
const PARTS_PER_PAGE = 64;
/** The space that a release frees is estimated from at most `rowsMax` rows, and an estimate of 0 holds for `validMs`. */
const ESTIMATE = { rowsMax: 64, validMs: 1_000 };
/** The releases that are estimated in one turn of the event loop. */
const ESTIMATES_AT_ONCE = 128;
/** With automatic purging, a low disk may depend on a hint. So it is repeated if the store was briefly unreachable. */
const REPEAT = { countMax: 3, pauseMs: 5_000, pendingMax: 4_096 };

/** A release in the queue. Its times are monotonic. */
interface Scheduled {
  readonly path: Path;
  readonly upload: string;
  readonly dueMs: number;
  estimate?: { readonly sizeBytes: number; readonly untilMs: number };
}

export type DropReason = "purged" | "discarded" | "replaced";

export class ChunkRelease {
  readonly #parts: ChunkCollectorParts;
  readonly #collector: ChunkCollector;
  readonly #queue: CleanupQueue;
  /** The releases in the queue, by upload and file. */
  readonly #scheduled = new Map<string, Scheduled>();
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
    const { maps } = this.#parts;
    const { policy } = maps.map;
    // The regular rounds are as quick. But a store with a low disk must still learn that it has to wait.
    if (delayMs >= orphanAgeMs(policy) && !policy.autoPurge) return;
    const byStore = new Map<NodeNumber, Set<string>>();
    for (const { node, confirm } of versions.flatMap((version) => confirmsOf(maps.map, register, version)))
      byStore.set(node, (byStore.get(node) ?? new Set<string>()).add(confirm.upload));
    for (const [position, [node, uploads]] of [...byStore].entries()) {
      const release = { path: fileOf(register), uploads: [...uploads], afterMs: Math.ceil(delayMs) + position * STAGGER_MS };
      this.#send(node, release, policy.autoPurge ? REPEAT.countMax : 0);
    }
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
   * later were aborted. Their registers are in the same partition, and each holds a head that names its chunks.
   */
  announceParts(upload: Path): void {
    const { store } = this.#parts;
    const prefix = partsPrefixOf(upload);
    if (prefix === undefined) return;
    const announceAll = async (): Promise<void> => {
      for await (const parts of pathPages(this.#parts, { prefix, pageRows: PARTS_PER_PAGE })) {
        const versions = parts.flatMap((name) => readableHead(store.current(name)?.content ?? NO_BYTES)?.current ?? []);
        this.announce(upload, versions, "purged");
      }
    };
    this.#queue.add(announceAll, DISCARDED_MS);
  }

  /** Collects the rows that the file, its uploads and its archive have of these chunks and no longer need. */
  receive({ path, uploads, afterMs, running = [] }: Release): void {
    for (const upload of running) this.#running.set(`${upload} ${path}`, this.#parts.runtime.clock.monotonicMs());
    const delayMs = Math.min(afterMs, orphanAgeMs(this.#parts.maps.map.policy));
    for (const upload of uploads) {
      const collect = async (): Promise<void> => {
        for await (const group of this.#collector.groups(upload, (owner) => fileOf(owner) === path))
          await this.#collector.collect({ ...group, rows: (await this.#collector.unnamedIn(group)).rows });
      };
      const key = `${upload} ${path}`;
      const dueMs = this.#parts.runtime.clock.monotonicMs() + delayMs;
      const task = (): Promise<void> =>
        collect().finally(() => this.#scheduled.get(key)?.dueMs === dueMs && this.#scheduled.delete(key));
      if (this.#queue.add(task, delayMs)) this.#scheduled.set(key, { path, upload, dueMs });
    }
  }

  keptAliveAtMs(path: Path, upload: string): number {
    return this.#running.get(`${upload} ${path}`) ?? Number.NEGATIVE_INFINITY;
  }

  isScheduled(path: Path, upload: string): boolean {
    return this.#scheduled.has(`${upload} ${path}`);
  }

  /** The sizes of the releases that free space here by this time (monotonic), as far as `estimate` has found them. */
  *sizesFreedBy(limitMs: number): Generator<number, undefined> {
    for (const { dueMs, estimate } of this.#scheduled.values())
      if (dueMs <= limitMs && estimate?.sizeBytes) yield estimate.sizeBytes;
  }

  /** Finds out what new releases will free. Those that seemed to free nothing are examined again: a head may be late. */
  async estimate(): Promise<void> {
    const { replica, runtime } = this.#parts;
    const nowMs = runtime.clock.monotonicMs();
    const all = [...this.#scheduled.values()];
    const empty = all.filter(({ estimate }) => estimate?.sizeBytes === 0 && nowMs >= estimate.untilMs);
    const due = [...all.filter(({ estimate }) => estimate === undefined), ...empty].slice(0, ESTIMATES_AT_ONCE);
    if (due.length === 0) return;
    await replica.readBetweenCommits(() => {
      for (const one of due) one.estimate = { sizeBytes: this.#estimateBytes(one), untilMs: nowMs + ESTIMATE.validMs };
    });
  }

  /** A release frees nothing if its chunks were refused, or if another file or a kept version shares them. */
  #estimateBytes({ path, upload }: Scheduled): number {
    const { store } = this.#parts;
    try {
      const rows = store.chunksAfter(upload, ESTIMATE.rowsMax).filter(({ chunk }) => chunk.startsWith(upload));
      const stored = store.register(path);
      const head = stored && readableHead(stored.head);
      const isNamed = head ? ownedIn(path, head) : (): boolean => false;
      const shared = new Set(rows.filter(({ owner }) => !this.isScheduled(fileOf(owner), upload)).map(({ chunk }) => chunk));
      return bytesIn(rows.filter(({ chunk, owner }) => fileOf(owner) === path && !shared.has(chunk) && !isNamed(chunk)));
    } catch (error) {
      return ignoreFailure(error) ?? 0;
    }
  }
}

function delayOf(versions: readonly Version[], reason: DropReason): number {
  if (reason !== "replaced") return reason === "purged" ? 0 : DISCARDED_MS;
  return downloadGraceMs(Math.max(0, ...versions.map(({ sizeBytes }) => sizeBytes)));
}

/** How long the chunks of a replaced or deleted version stay, so that running downloads can finish. */
export function downloadGraceMs(sizeBytes: number): number {
  return REPLACED_MS + Math.ceil((1_000 * sizeBytes) / SLOW_READER_BYTES_PER_SEC);
}
