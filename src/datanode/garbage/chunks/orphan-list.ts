/**
 * The uploads whose chunks a store watches because their owner may not name them. Recent changes of the list are in memory, and
 * the rest is in the store's hints, so its length is limited only by the disk. A short list is written only by `save`.
 *
 * Times are monotonic, so what an earlier process has stored counts as a mere suspicion, and its waiting period begins anew.
 * That also makes the list harmless after a crash, a restored disk, or a time on a release that does not know it.
 */
import type { Path } from "../../../core/base/ids.ts";
import type { HintWrite, NodeStore } from "../../../core/datanode-ports.ts";
import { MIB } from "../../../core/limits.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { Replica } from "../../replica/replica.ts";
import { hintPages } from "../../replica/store-pages.ts";

const PREFIX = "orphan ";
/** Separates the owner from the upload in a key. It sorts before every character of a path, so an owner's keys are adjacent. */
const SEPARATOR = "\x01";
/** Changes are written once they take `writtenBytes` of memory. If the disk refuses them, they may grow to `bytesMax`. */
export const ORPHAN_MEMORY = { writtenBytes: MIB, bytesMax: 16 * MIB };
const ENTRY_BYTES = 160;
/** Each hint may be on a page of its own. */
const HINTS_PER_COMMIT = 256;
const WRITE_RETRY_MS = 60_000;
/** The uploads of one owner that are handled together. A version has at most 10,000 parts. */
export const UPLOADS_AT_ONCE = 16_384;

/** What the owner's head has shown about the rows of an upload. */
export interface Orphan {
  /** When unnamed rows were first seen, and when the head was last read (monotonic). */
  readonly sinceMs: number;
  readonly examinedMs: number;
  /** Whether the head names none of the rows. */
  readonly isWhole: boolean;
  /** Whether a coordinator has reported that it dropped a version with this upload (P66). */
  readonly isReleased: boolean;
  /** The space that deleting the unnamed rows would free. */
  readonly chunks: number;
  readonly sizeBytes: number;
}

/** An entry that has not been compared with its owner's head yet. */
export const SUSPECTED: Orphan = {
  sinceMs: Number.POSITIVE_INFINITY,
  examinedMs: Number.NEGATIVE_INFINITY,
  isWhole: false,
  isReleased: false,
  chunks: 0,
  sizeBytes: 0,
};

/** As SUSPECTED, after the report of a coordinator. */
export const RELEASED: Orphan = { ...SUSPECTED, isReleased: true };

export interface OwnedUploads {
  readonly owner: Path;
  readonly uploads: string[];
}

interface OrphanListParts {
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly alarms: { readonly databaseFull: boolean };
}

export class OrphanList {
  readonly #parts: OrphanListParts;
  readonly #worker: Worker;
  /** Distinguishes the hints of this process from older ones. */
  #processId: string | undefined;
  /** The changes that are not on disk. Undefined deletes a stored hint. */
  readonly #changes = new Map<string, Orphan | undefined>();
  #changesBytes = 0;
  /** False if no hint is stored or being written. The list then causes no reads, so an idle disk can sleep. */
  #mayBeStored: boolean;
  #writing: Promise<void> | undefined;
  #retryMs = Number.NEGATIVE_INFINITY;
  /** The sums over the entries that have been examined. */
  readonly totals = { uploads: 0, chunks: 0, sizeBytes: 0 };
  /** The number of entries that were refused because neither the memory nor the disk had room. */
  refusedCount = 0;

  constructor(parts: OrphanListParts, worker: Worker) {
    this.#parts = parts;
    this.#worker = worker;
    this.#mayBeStored = this.#hasStoredHints();
  }

  get(owner: Path, upload: string): Orphan | undefined {
    return this.#get(keyOf(owner, upload));
  }

  /** Adds or replaces an entry. Undefined removes it. */
  set(owner: Path, upload: string, orphan: Orphan | undefined): void {
    const key = keyOf(owner, upload);
    const before = this.#get(key);
    if (before === orphan) return;
    if (before === undefined && this.#changesBytes >= ORPHAN_MEMORY.bytesMax) {
      this.refusedCount += 1;
      this.#worker.recordFailure("the disk does not take the list of unreferenced chunks, so some wait for the next scan");
    } else {
      this.#count(before, -1);
      this.#count(orphan, 1);
      this.#forgetChange(key);
      if (orphan !== undefined || this.#mayBeStored) {
        this.#changes.set(key, orphan);
        this.#changesBytes += ENTRY_BYTES + key.length;
      }
    }
    if (this.#changesBytes >= ORPHAN_MEMORY.writtenBytes) this.#startWriting();
  }

  /** Waits for the changes that are being written. A caller with many changes must not get ahead of the disk. */
  async written(): Promise<void> {
    await this.#writing;
  }

  /** Writes all changes, if a part of the list is on disk. */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.#mayBeStored) this.#startWriting();
    await this.#writing;
  }

  /** Writes all changes, so that the next process knows the entries. Returns false if the disk has not taken them. */
  async save(): Promise<boolean> {
    await this.#writing;
    this.#startWriting();
    await this.#writing;
    return this.refusedCount === 0 && this.#worker.runtime.clock.monotonicMs() >= this.#retryMs;
  }

  /** The wanted entries, by owner. Those that change meanwhile may be missing. */
  async *byOwner(isWanted: (orphan: Orphan) => boolean): AsyncGenerator<OwnedUploads, undefined> {
    let current: OwnedUploads | undefined;
    for await (const keys of this.#keyPages(isWanted)) {
      for (const key of keys) {
        const at = key.lastIndexOf(SEPARATOR);
        const owner = key.slice(PREFIX.length, at);
        if (current?.owner !== owner || current.uploads.length >= UPLOADS_AT_ONCE) {
          if (current !== undefined) yield current;
          current = { owner, uploads: [] };
        }
        current.uploads.push(key.slice(at + 1));
      }
    }
    if (current !== undefined) yield current;
  }

  async *#keyPages(isWanted: (orphan: Orphan) => boolean): AsyncGenerator<readonly string[], undefined> {
    await this.flush(); // so that the entries of an owner are in one place
    const unwritten = new Map(this.#changes);
    yield [...unwritten].flatMap(([key, orphan]) => (orphan && isWanted(orphan) ? key : [])).sort();
    // If the disk refuses all changes, examining further entries would only fill the memory.
    const isStopped = (): boolean =>
      !this.#mayBeStored || this.#worker.isStopped || this.#changesBytes > 2 * ORPHAN_MEMORY.bytesMax;
    for await (const hints of hintPages(this.#parts, { prefix: PREFIX, isStopped })) {
      yield hints.flatMap(([key, value]) => (!unwritten.has(key) && isWanted(this.#decode(value)) ? key : []));
      await this.#writing;
    }
  }

  #get(key: string): Orphan | undefined {
    if (!this.#mayBeStored || this.#changes.has(key)) return this.#changes.get(key);
    const value = this.#parts.store.hint(key);
    return value === undefined ? undefined : this.#decode(value);
  }

  #count(orphan: Orphan | undefined, sign: number): void {
    if (orphan === undefined || orphan === SUSPECTED || orphan === RELEASED) return;
    this.totals.uploads += sign;
    this.totals.chunks += sign * orphan.chunks;
    this.totals.sizeBytes += sign * orphan.sizeBytes;
  }

  #forgetChange(key: string): void {
    if (this.#changes.delete(key)) this.#changesBytes -= ENTRY_BYTES + key.length;
  }

  #hasStoredHints(): boolean {
    return this.#parts.store.hintsAfter(PREFIX, 1).some(([key]) => key.startsWith(PREFIX));
  }

  #startWriting(): void {
    const { clock } = this.#worker.runtime;
    if (this.#writing !== undefined || this.#changes.size === 0 || clock.monotonicMs() < this.#retryMs) return;
    this.#writing = this.#write()
      .catch((error: unknown) => this.#worker.recordOrThrow(error))
      .then((isComplete) => {
        this.#writing = undefined;
        if (!isComplete) this.#retryMs = clock.monotonicMs() + WRITE_RETRY_MS;
      });
    this.#worker.track(this.#writing);
  }

  /** Writes the current changes, and returns whether it could write all. The last space of a full disk is left to deletions. */
  async #write(): Promise<boolean> {
    const { alarms, replica } = this.#parts;
    const all = [...this.#changes.keys()].sort();
    const keys = all.filter((key) => !alarms.databaseFull || this.#changes.get(key) === undefined);
    this.#mayBeStored = true;
    for (let start = 0; start < keys.length; start += HINTS_PER_COMMIT) {
      if (this.#worker.isStopped) return false;
      const changes = keys.slice(start, start + HINTS_PER_COMMIT).map((key) => [key, this.#changes.get(key)] as const);
      await replica.write({ hints: changes.map(([key, orphan]): HintWrite => [key, orphan && this.#encode(orphan)]) });
      for (const [key, orphan] of changes) if (this.#changes.get(key) === orphan) this.#forgetChange(key);
    }
    this.#mayBeStored = this.#hasStoredHints();
    return keys.length === all.length;
  }

  #encode(orphan: Orphan): string {
    if (orphan === SUSPECTED) return "";
    const { sinceMs, examinedMs, isWhole, isReleased, chunks, sizeBytes } = orphan;
    this.#processId ??= this.#worker.runtime.random.hex(12);
    if (orphan === RELEASED) return this.#processId;
    return [
      this.#processId,
      Math.ceil(sinceMs),
      Math.ceil(examinedMs),
      Number(isWhole),
      chunks,
      sizeBytes,
      Number(isReleased),
    ].join(" ");
  }

  #decode(value: string): Orphan {
    if (value === this.#processId) return RELEASED;
    const [processId, ...fields] = value.split(" ");
    const numbers = fields.map(Number).filter(Number.isFinite);
    if (processId !== this.#processId || numbers.length !== 6) return SUSPECTED;
    const [sinceMs = 0, examinedMs = 0, isWhole, chunks = 0, sizeBytes = 0, isReleased] = numbers;
    return { sinceMs, examinedMs, isWhole: isWhole === 1, isReleased: isReleased === 1, chunks, sizeBytes };
  }
}

function keyOf(owner: Path, upload: string): string {
  return `${PREFIX}${owner}${SEPARATOR}${upload}`;
}
