/**
 * Lists this DataNode's old versions in the order in which they were replaced, so that automatic purging finds the oldest without
 * a scan (P60). The index is only a hint: whoever uses an entry reads the file's head.
 *
 * It follows the change log, and commits its position with its entries. So it catches up by itself after a crash, a restored
 * disk, or a time without automatic purging.
 */

import { Pauses } from "../../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isInternalName } from "../../../core/base/register-name.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import type { ChunkFiles } from "../../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, FREE_BYTES_MIN, SCAN_PAGE_MAX } from "../../../core/limits.ts";
import { isInline } from "../../../core/register/head.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import { storedSizeOf } from "../../../core/wire/extents.ts";
import type { Head, Replaced, ReplacedPage } from "../../../core/wire/generated/messages.ts";
import { Backlog } from "../../../core/workers/backlog.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { ChunkCollectorParts } from "../chunks/chunk-collector.ts";
import { type OldSizes, trashOwnerOf } from "./bucket-order.ts";
import { rowBytes } from "./row-bytes.ts";

/** Where the bytes of a version are. Each kind has a list of its own. */
export type VersionKind = "chunked" | "inline";

/**
 * The keys of the hints. `state` holds the position in the log and `inlineBytes`. `file` is followed by a path, and holds its
 * FileEntries. The two lists have a key for each `positionOf`, which holds the size of the head.
 */
const KEY = { state: "trash state", file: "trash file ", chunked: "trash c ", inline: "trash i " };
const TIME_DIGITS = 15;
const PAGE_ENTRIES = 256;
const FOLLOW_EVERY_MS = 60_000;
const BUSY_SHARE = 0.1;
const CATCH_UP_MS = CONTROL_CALL_MS / 5;
/** While no entry changes, the position is stored only once in this many changes. */
const UNSAVED_CHANGES_MAX = 10_000;
/** The rest of a full disk's reserve is left for deletions. */
const WRITABLE_ABOVE_BYTES = FREE_BYTES_MIN / 4;
/** An index that cannot be written is still used while it covers this share of the log. It then lacks only recent versions. */
const STALE_SHARE_MIN = 0.9;
const DOUBTED_MAX = 4_096;

export interface TrashIndexParts extends ChunkCollectorParts {
  readonly files: ChunkFiles;
}

/** What is indexed of a file: the size of its old inline versions, and when its versions were replaced. */
interface FileEntries extends Record<VersionKind, number[]> {
  inlineBytes: number;
  /** The size of the old versions with chunks, unless their bucket keeps them. Shared chunks count for each version. */
  chunkedBytes: number;
}

type Hints = Map<string, string | undefined>;

export class TrashIndex {
  readonly worker: Worker;
  readonly #parts: TrashIndexParts;
  readonly #progress: Pauses;
  /** Files whose entries seem outdated. The log does not show dropped partitions, and forgets erasures. */
  readonly #doubted = new Set<Path>();
  #sequence: number;
  #savedSequence: number;
  /** A low disk waits for the changes up to this sequence. */
  #urgentSequence = 0;
  #hasFailed = false;
  /** The sums of the entries for each bucket. They are computed when they are first needed, and then kept up to date. */
  #sizes: Map<Path, number> | undefined;
  #lacksSizes = false;
  /** How much has left these sums so far. */
  removedBytes = 0;
  /** The space that all indexed inline versions take. */
  inlineBytes: number;

  constructor(parts: TrashIndexParts) {
    const { maps, runtime, store, workers } = parts;
    this.#parts = parts;
    this.#progress = new Pauses(runtime.timers);
    const [sequence = 0, inlineBytes = 0] = numbersIn(store.hint(KEY.state));
    this.#sequence = sequence <= store.sequence ? sequence : 0;
    this.#savedSequence = this.#sequence;
    this.inlineBytes = inlineBytes;
    const backlog = new Backlog(runtime.clock);
    this.worker = workers.add({
      name: "trash-index",
      unit: "changes",
      step: () => backlog.measure(() => this.#follow()),
      overdueMs: () => backlog.overdueMs,
      intervalMs: () => FOLLOW_EVERY_MS,
      busyShare: () => (this.#sequence < this.#urgentSequence ? 1 : BUSY_SHARE),
      remaining: () =>
        maps.map.policy.autoPurge && (this.worker.isRunning || this.#hasFailed) ? store.sequence - this.#sequence : 0,
    });
  }

  /** The entries that follow `after`. Undefined if the index is of no use, because it cannot be written. */
  async page(kind: VersionKind, after: Replaced): Promise<ReplacedPage | undefined> {
    const { replica, store } = this.#parts;
    const isStale = !(await this.#catchUp());
    if (isStale && !this.#hasFailed) return { entries: [], hasMore: true, isStale };
    if (isStale && this.#sequence < STALE_SHARE_MIN * store.sequence) return undefined;
    const hints = await replica.readBetweenCommits(() => store.hintsAfter(KEY[kind] + positionOf(after), PAGE_ENTRIES));
    const entries = hints.flatMap(([key, value]) => {
      if (!key.startsWith(KEY[kind])) return [];
      const position = key.slice(KEY[kind].length);
      return [
        { atMs: Number(position.slice(0, TIME_DIGITS)) || 0, path: position.slice(TIME_DIGITS), headBytes: Number(value) || 0 },
      ];
    });
    return { entries, hasMore: entries.length >= PAGE_ENTRIES, isStale };
  }

  /**
   * Estimates each bucket's old data on this disk from the heads here: a DataNode has about the same share of the heads as of the
   * chunks. Undefined while the sums are being computed. @throws QdfsError SHUTTING_DOWN
   */
  async oldSizes(): Promise<OldSizes | undefined> {
    this.#lacksSizes = this.#sizes === undefined;
    const isCurrent = await this.#catchUp();
    const isUsable = this.#sizes !== undefined && (isCurrent || this.#sizes.size > 0);
    if (!isUsable && !this.#hasFailed) return undefined;
    return new Map(this.#sizes?.entries().map(([bucket, bytes]) => [bucket, bytes * this.#storedShare]));
  }

  /** With erasure coding, a version takes less than its size for each replica of its head. */
  get #storedShare(): number {
    const { policy, storage } = this.#parts.maps.map;
    return storage?.k ? (storage.k + storage.m) / storage.k / policy.n : 1;
  }

  async #sumSizes(): Promise<void> {
    const { replica, store } = this.#parts;
    const sizes = new Map<Path, number>();
    for (let after: string | undefined = KEY.file; after !== undefined && !this.worker.isStopped;) {
      const from: string = after;
      const hints = await replica.readBetweenCommits(() => store.hintsAfter(from, PAGE_ENTRIES));
      const files = hints.filter(([key]) => key.startsWith(KEY.file));
      for (const [key, text] of files) addSize(sizes, key, oldBytesIn(text));
      after = files.at(-1)?.[0];
      await this.worker.yieldIfDue();
    }
    [this.#sizes, this.#lacksSizes] = [sizes, false];
  }

  #requireRoom(): void {
    const { files, store } = this.#parts;
    if (files.freeBytes() + store.reusableBytes() < WRITABLE_ABOVE_BYTES)
      throw new QdfsError("STORAGE_FULL", "the disk has no room for the index of old versions");
  }

  /** Has the file's entries compared with its head. If too many wait for that, a later search reports it again. */
  doubt(path: Path): void {
    if (this.#doubted.size < DOUBTED_MAX && this.#parts.store.hint(KEY.file + path) !== undefined) this.#doubted.add(path);
  }

  /** Whether the index has reached the present within a short time. @throws QdfsError SHUTTING_DOWN */
  async #catchUp(): Promise<boolean> {
    const { clock } = this.#parts.runtime;
    const { sequence } = this.#parts.store;
    const untilMs = clock.monotonicMs() + CATCH_UP_MS;
    const isBehind = (): boolean => this.#sequence < sequence || this.#lacksSizes;
    if (isBehind() || this.#doubted.size > 0) {
      [this.#urgentSequence, this.#hasFailed] = [sequence, false];
      this.worker.endPauses();
      this.worker.wake();
    }
    while (isBehind() && !this.#hasFailed && !this.worker.isStopped && clock.monotonicMs() < untilMs)
      await this.#progress.for(untilMs - clock.monotonicMs());
    if (this.worker.isStopped) throw new QdfsError("SHUTTING_DOWN", "this DataNode is stopping");
    return this.#sequence >= sequence;
  }

  /** Resolves with false if it has failed. */
  async #follow(): Promise<boolean> {
    const { maps, runtime, store } = this.#parts;
    const { sequence } = store;
    try {
      if (this.#lacksSizes) await this.#sumSizes();
      while ((this.#sequence < sequence || this.#doubted.size > 0) && maps.map.policy.autoPurge && !this.worker.isStopped) {
        const beganMs = runtime.clock.monotonicMs();
        await this.#indexPage();
        this.#hasFailed = false;
        this.#progress.end();
        if (this.#sequence < sequence) await this.worker.pause(this.worker.restMs(runtime.clock.monotonicMs() - beganMs));
      }
    } catch (error) {
      this.worker.recordOrThrow(error);
      this.#hasFailed = true;
    }
    this.#progress.end();
    return !this.#hasFailed || !maps.map.policy.autoPurge;
  }

  async #indexPage(): Promise<void> {
    const { replica, store } = this.#parts;
    const { changes, through } = await replica.readBetweenCommits(() => store.changesAfter(this.#sequence, SCAN_PAGE_MAX));
    const heads = new Map(changes.map(({ path, head }) => [path, head]));
    const hints: Hints = new Map();
    let { inlineBytes } = this;
    for (const path of new Set([...heads.keys(), ...this.#doubted.values().take(SCAN_PAGE_MAX)])) {
      if (this.worker.slice.isOver()) await this.worker.yieldIfDue();
      const isDoubted = this.#doubted.delete(path);
      if (isInternalName(path)) continue;
      const bytes = heads.get(path) ?? store.register(path)?.head;
      const head = bytes && readableHead(bytes);
      if (head?.current.version === 1 && !isDoubted) continue; // most files are new, and need no look-up
      inlineBytes += this.#stage(hints, path, await this.#entriesOf(path, head), bytes?.length ?? 0);
    }
    if (this.worker.isStopped) return;
    if (hints.size > 0 || through - this.#savedSequence >= UNSAVED_CHANGES_MAX) {
      this.#requireRoom();
      const changed = this.#sizes ? [...hints].filter(([key]) => key.startsWith(KEY.file)) : [];
      const growth = changed.map(([key, text]) => ({ key, bytes: oldBytesIn(text) - oldBytesIn(store.hint(key)) }));
      await replica.write({ hints: [...hints.set(KEY.state, `${through},${inlineBytes}`)] });
      this.#savedSequence = through;
      if (this.#sizes) for (const { key, bytes } of growth) addSize(this.#sizes, key, bytes);
      for (const { bytes } of growth) this.removedBytes += Math.max(0, -bytes) * this.#storedShare;
    }
    this.worker.advance(changes.length);
    [this.#sequence, this.inlineBytes] = [through, inlineBytes];
  }

  /** Versions from a period of versioning are left out, because that exemption never ends. */
  async #entriesOf(path: Path, head: Head | undefined): Promise<FileEntries> {
    const entries: FileEntries = { inlineBytes: 0, chunkedBytes: 0, chunked: [], inline: [] };
    if (head === undefined || head.history.length === 0 || this.worker.isStopped) return entries;
    const { versioned = [], periods = [] } = (await this.#parts.coordinator.buckets.of(path)) ?? {};
    for (const [at, version] of head.history.entries()) {
      if (version.tombstone || isKept(versioned, version.writtenAtMs)) continue;
      entries[isInline(version) ? "inline" : "chunked"].push((head.history[at - 1] ?? head.current).writtenAtMs);
      if (isInline(version)) entries.inlineBytes += rowBytes(this.#parts.maps.map, version);
      else if (!isKept(periods, version.writtenAtMs)) entries.chunkedBytes += storedSizeOf(version);
    }
    return entries;
  }

  /** Adds the writes that replace a file's entries. Returns by how much `inlineBytes` grows. */
  #stage(hints: Hints, path: Path, entries: FileEntries, headBytes: number): number {
    const stored = this.#parts.store.hint(KEY.file + path);
    const text =
      entries.chunked.length + entries.inline.length === 0
        ? undefined
        : `${entries.inlineBytes} ${entries.chunked} ${entries.inline} ${entries.chunkedBytes}`;
    if (text === stored) return 0;
    hints.set(KEY.file + path, text);
    const [[inlineBytes = 0] = [], chunked = [], inline = []] = (stored ?? "").split(" ").map(numbersIn);
    for (const [kind, timesMs] of [
      ["chunked", chunked],
      ["inline", inline],
    ] as const) {
      const [before, now] = [new Set(timesMs), new Set(entries[kind])];
      for (const atMs of before.symmetricDifference(now))
        hints.set(KEY[kind] + positionOf({ atMs, path }), now.has(atMs) ? `${headBytes}` : undefined);
    }
    return entries.inlineBytes - inlineBytes;
  }
}

/** The UTF-8 bytes of this text give the order of the index. */
export function positionOf({ atMs, path }: Pick<Replaced, "atMs" | "path">): string {
  return `${Math.min(Math.max(0, atMs), 10 ** TIME_DIGITS - 1)}`.padStart(TIME_DIGITS, "0") + path;
}

/** The size of the old versions in a file's hint. */
function oldBytesIn(text: string | undefined): number {
  const [[inlineBytes = 0] = [], , , [chunkedBytes = 0] = []] = (text ?? "").split(" ").map(numbersIn);
  return inlineBytes + chunkedBytes;
}

function addSize(sizes: Map<Path, number>, fileKey: string, bytes: number): void {
  const bucket = trashOwnerOf(fileKey.slice(KEY.file.length));
  const sumBytes = (sizes.get(bucket) ?? 0) + bytes;
  if (sumBytes > 0) sizes.set(bucket, sumBytes);
  else sizes.delete(bucket);
}

function numbersIn(text: string | undefined): number[] {
  return text ? text.split(",").map(Number).filter(Number.isSafeInteger) : [];
}
