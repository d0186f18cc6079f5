/**
 * Frees the chunks of versions that were deleted on purpose, without waiting for the orphan age. The coordinator that has dropped
 * the versions tells the stores of their chunks. That is only a hint: each store collects them by P22, so a wrong hint deletes
 * nothing, and a lost one leaves the chunks to the regular rounds (chunk-collector.ts).
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { fileOf, partsPrefixOf } from "../../core/base/register-name.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { confirmsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Release, Version } from "../../core/wire/messages.ts";
import { pathPages } from "../replica/store-pages.ts";
import type { ChunkCollector, ChunkCollectorParts } from "./chunk-collector.ts";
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

export type DropReason = "purged" | "discarded" | "replaced";

export class ChunkRelease {
  readonly #parts: ChunkCollectorParts;
  readonly #collector: ChunkCollector;
  readonly #queue: CleanupQueue;
  /** When the releases in the queue are due (monotonic), by upload and file. */
  readonly #scheduled = new Map<string, number>();
  /** When the last keep-alive of a put has arrived (monotonic), by upload and file. */
  readonly #running = new BoundedCache<string, number>(RUNNING_KNOWN_MAX);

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
    const { maps, peers, onFatal } = this.#parts;
    const { policy } = maps.map;
    // The regular rounds are as quick. But a store with a low disk must still learn that it has to wait.
    if (delayMs >= orphanAgeMs(policy) && !policy.autoPurge) return;
    const byStore = new Map<NodeNumber, Set<string>>();
    for (const { node, confirm } of versions.flatMap((version) => confirmsOf(maps.map, register, version)))
      byStore.set(node, (byStore.get(node) ?? new Set<string>()).add(confirm.upload));
    for (const [position, [node, uploads]] of [...byStore].entries()) {
      const release = { path: fileOf(register), uploads: [...uploads], afterMs: Math.ceil(delayMs) + position * STAGGER_MS };
      peers.call(node, 0, { release }, QUORUM_TIMEOUT_MS).catch((error: unknown) => {
        if (!isOperatingFailure(error)) onFatal(error);
      });
    }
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
        collect().finally(() => this.#scheduled.get(key) === dueMs && this.#scheduled.delete(key));
      if (this.#queue.add(task, delayMs)) this.#scheduled.set(key, dueMs);
    }
  }

  keptAliveAtMs(path: Path, upload: string): number {
    return this.#running.get(`${upload} ${path}`) ?? Number.NEGATIVE_INFINITY;
  }

  isScheduled(path: Path, upload: string): boolean {
    return this.#scheduled.has(`${upload} ${path}`);
  }

  /** Whether any chunks will be collected by this time (monotonic). */
  hasScheduled(byMs: number): boolean {
    return this.#scheduled.values().some((dueMs) => dueMs <= byMs);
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
