/** The disk of a simulated DataNode: it outlives its processes. Also the limited view that each process has of it. */

import { MemoryChunkFiles } from "../../adapters/storage/memory/memory-chunk-files.ts";
import { MemoryNodeStore } from "../../adapters/storage/memory/memory-node-store.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import type { ChunkFiles, NodeStore, NodeWrites } from "../../core/datanode-ports.ts";
import type { Random, Timers } from "../../core/ports.ts";
import { never, type SimProcess } from "./process.ts";

export interface DiskOptions {
  readonly diskId: string;
  readonly timers: Timers;
  readonly random: Random;
  readonly onDurable: (disk: Disk, writes: NodeWrites) => void;
  /** A process is about to delete the file of a chunk or a shard. */
  readonly onDelete?: (disk: Disk, name: string) => void;
}

/** The usual maximum duration of a flush. */
const FLUSH_MS = 0.6;
/** Share of the flushes that end at once, as SQLite's do for small commits. */
const AT_ONCE_SHARE = 0.3;

export class Disk {
  readonly diskId: string;
  /** Distinguishes this disk from its copies. */
  readonly key: string;
  readonly store: MemoryNodeStore;
  readonly files: MemoryChunkFiles;
  /** The number in the identity file. 0 means not admitted yet. */
  number: NodeNumber = 0;
  /** Files and chunks whose rows were lost (row-loss.ts), and shards that were harmed (stripe-faults.ts). */
  readonly lost = new Set<string>();
  /** Rises with each DataNode that begins to serve, so it shows their order. Undefined for a copy that has not served yet. */
  servedAs: number | undefined = 0;
  /** Every flush takes this many times longer. */
  slowness = 1;
  /** Half of the reads wait for up to this long before they are executed. */
  prefetchMsMax = 0;
  #epoch = 0;
  readonly #options: DiskOptions;
  #copies = 0;

  constructor(options: DiskOptions, key = options.diskId) {
    const { diskId, timers, random, onDurable } = options;
    this.#options = options;
    this.diskId = diskId;
    this.key = key;
    this.store = new MemoryNodeStore({
      timers,
      commitMs: () => (random.unit() < AT_ONCE_SHARE ? 0 : random.unit() * FLUSH_MS * this.slowness),
      onDurable: (writes) => onDurable(this, writes),
    });
    const flushed = (): Promise<void> => {
      const epoch = this.#epoch;
      const delayMs = random.unit() * FLUSH_MS * this.slowness;
      return new Promise((resolve) => timers.after(delayMs, () => epoch === this.#epoch && resolve()));
    };
    this.files = new MemoryChunkFiles(Number.MAX_SAFE_INTEGER, flushed);
  }

  /** Returns another disk with all durable data of this one, including its identity. */
  copy(): Disk {
    this.#copies += 1;
    const copy = new Disk(this.#options, `${this.key}, copy ${this.#copies}`);
    copy.number = this.number;
    copy.servedAs = undefined;
    copy.store.copyFrom(this.store);
    copy.files.copyFrom(this.files);
    return copy;
  }

  delete(name: string): Promise<void> {
    this.#options.onDelete?.(this, name);
    return this.files.remove(name);
  }

  /** Called when its process has died. Data that was not durable is lost, except for the commit in progress if `keep` is true. */
  crash(keep: boolean): void {
    this.#epoch += 1;
    this.store.crash(keep);
  }
}

/** The store as one process sees it. After its death, nothing it does has an effect. */
export function storeOf(disk: Disk, proc: SimProcess): NodeStore {
  const store: NodeStore = disk.store;
  return {
    damage: () => store.damage(),
    reportDamage: (part, why) => store.reportDamage(part, why),
    checkStep: (begins) => !proc.over && store.checkStep(begins),
    prefetch: () => {
      if (disk.prefetchMsMax === 0 || proc.random.unit() < 0.5) return undefined;
      return new Promise((resolve) => proc.timers.after(proc.random.unit() * disk.prefetchMsMax, resolve));
    },
    register: (path) => store.register(path),
    current: (path) => store.current(path),
    content: (path, operationId) => store.content(path, operationId),
    sequenceOf: (path, operationId) => store.sequenceOf(path, operationId),
    commit: (writes) => {
      proc.use();
      return proc.over ? never() : store.commit(writes).finally(() => proc.awake());
    },
    unmarkedSequences: () => store.unmarkedSequences(),
    choose: (path, ballot) => !proc.over && store.choose(path, ballot),
    get sequence() {
      return store.sequence;
    },
    addIncarnation: (incarnation, from) => store.addIncarnation(incarnation, from),
    get diskState() {
      return store.diskState;
    },
    get commits() {
      return store.commits;
    },
    changesAfter: (sequence, limit) => store.changesAfter(sequence, limit),
    pathsAfter: (after, limit) => store.pathsAfter(after, limit),
    held: (path) => store.held(path),
    erasures: () => store.erasures(),
    doomed: () => store.doomed(),
    hint: (key) => store.hint(key),
    hintsAfter: (after, limit) => store.hintsAfter(after, limit),
    cursor: (diskId) => store.cursor(diskId),
    mayHideOwner: (row) => store.mayHideOwner?.(row) === true,
    rowsOfChunk: (chunk, limit, from) => store.rowsOfChunk(chunk, limit, from),
    stripeOf: (chunk) => store.stripeOf(chunk),
    stripesAfter: (after, limit) => store.stripesAfter(after, limit),
    shardBytes: (shard) => store.shardBytes(shard),
    shardsAfter: (after, limit) => store.shardsAfter(after, limit),
    shardUsage: () => store.shardUsage(),
    headsAfter: (after, limit) => store.headsAfter(after, limit),
    rowsAfter: (after, through, limit) => store.rowsAfter(after, through, limit),
    acceptedRow: (path) => store.acceptedRow(path),
    chunksAfter: (after, limit) => store.chunksAfter(after, limit),
    flushTimes: store.flushTimes,
    usage: () => store.usage(),
    copyBytes: () => store.copyBytes(),
    reusableBytes: () => store.reusableBytes(),
    needsRewrite: () => store.needsRewrite(),
    shrink: () => disk.store.shrink(),
    wipeAfter: () => store.wipeAfter?.() ?? (() => {}),
    wipeStep: () => store.wipeStep?.() ?? Promise.resolve("done"),
    maintain: () => {
      if (!proc.over) store.maintain();
    },
    get hasWorkLeft() {
      return store.hasWorkLeft === true;
    },
    close: () => {},
  };
}

/** The chunk files as one process sees them. */
export function filesOf(disk: Disk, proc: SimProcess): ChunkFiles {
  const { files } = disk;
  const alive = <T>(run: () => Promise<T>): Promise<T> => {
    proc.use();
    return proc.over ? never() : run();
  };
  return {
    write: (chunk, body, checksum, sizeBytesMax, indexed) =>
      alive(() => files.write(chunk, body, checksum, sizeBytesMax, indexed)),
    read: (chunk, allocate) => alive(() => files.read(chunk, allocate)),
    readRange: (chunk, start, target) => alive(() => files.readRange(chunk, start, target)),
    blob: (chunk) => files.blob(chunk),
    quarantine: (chunk) => alive(() => files.quarantine(chunk)),
    reinstate: (chunk, checksum) => alive(() => files.reinstate(chunk, checksum)),
    quarantined: () => files.quarantined(),
    remove: (chunk) => alive(() => disk.delete(chunk)),
    list: () => files.list(),
    inodes: () => files.inodes(),
    freeBytes: () => files.freeBytes(),
  };
}
