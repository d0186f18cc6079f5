/**
 * The scrub reads every stored byte of this node from the disk within a period, and verifies it. Without it, damage to data that
 * nobody reads would go unnoticed until the last good copy is needed. A pass reads the rows of the database in their stored
 * order, then the files of chunks and shards. For the accepted value of each file, it also checks that everything in the head is
 * here. FileRepair and ChunkRepair repair what it finds. Damaged copies are never served. A stripe of an untrusted writer is
 * compared with its chunk's checksum in the first pass that meets it (P68).
 *
 * Before that, the database checks its records and indexes (NodeStore.checkStep). That begins by dropping the database
 * from the caches, which would hide a bad sector until the next start.
 *
 * A pass is meant to take half of the period, at 1 to 32 MiB/s. It yields to clients only early in the period, so that it ends in
 * time even under constant load. The position is stored, so a restart loses at most ten seconds of work.
 *
 * On an idle store, the scrub quickly reads what is due before the next maintenance run (daily-maintenance.ts), and then lets the
 * disk sleep.
 */

import { codeOf, messageOf } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { formatDuration } from "../../core/base/units.ts";
import { chunkPartitionOf, configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { isJoining } from "../../core/cluster/map/rebalance-plan.ts";
import type { ChunkFiles, ChunkRow, NodeStore, StoredRow } from "../../core/datanode-ports.ts";
import { piecesNeeded } from "../../core/erasure/row-shard.ts";
import { CONTROL_CALL_MS, MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { isInline } from "../../core/register/head.ts";
import { confirmsOf, versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { Confirm, Finding, Head } from "../../core/wire/generated/messages.ts";
import { parseRowName, rowName } from "../../core/wire/owned-chunk.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { Alarms } from "../health/alarms.ts";
import type { CopyFaults } from "../health/copy-faults.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { FileRepair } from "../reconciler/file-repair.ts";
import { validateHead } from "../reconciler/register-repair.ts";
import type { Replica } from "../replica/replica.ts";
import type { Stripes } from "../stripes/stripes.ts";
import type { Thinner } from "../thinning/thinner.ts";
import { formatScrubState, newPass, parseScrubState, type ScrubState } from "./scrub-state.ts";

/** The scrub's rate is chosen so that a pass takes this share of the period. */
const SCRUB_AIM_SHARE = 0.5;
/** A pass pauses for clients only during this first share of the period, so that it ends in time even under constant load. */
const SCRUB_PAUSE_SHARE = 0.4;
/** Bounds of the scrub rate, bytes per second. A small store is soon done, and a disk reads ten times the maximum. */
const SCRUB_RATE_MIN_BYTES = 1 * MIB;
const SCRUB_RATE_MAX_BYTES = 32 * MIB;
/** The rate on an idle store, which is about what a hard disk can read. */
const SCRUB_IDLE_RATE_BYTES = 128 * MIB;
/** Largest share of the time for a scrub while clients are active, and its rate otherwise if requested by hand. */
const SCRUB_BUSY_SHARE = 0.05;
const SCRUB_FORCED_RATE_BYTES = 256 * MIB;
/** The most database rows that are read at a time. */
const SCRUB_ROWS = 32;
/** For the scrub's rate, a step of the database's own check counts as this many bytes. */
const SCRUB_CHECK_STEP_BYTES = MIB / 32;
/** Bytes of chunk files read before the next pause, approximately. */
const SCRUB_STEP_BYTES = 4 * MIB;
/** Rows of the chunk index read at a time. Their files are read one by one. */
const SCRUB_CHUNKS = 64;
/** How often the scrub saves its position. After a crash it reads everything since then again. */
const SCRUB_SAVE_MS = 10_000;
/** How long the scrub waits while the queue of file repairs is full. */
const SCRUB_QUEUE_FULL_MS = 1_000;
/** How often rows that could not be read are tried again. */
const SCRUB_REREAD_MS = 30_000;

export interface ScrubParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly chunks: ChunkStore;
  readonly files: ChunkFiles;
  readonly stripes: Stripes;
  readonly fileRepair: FileRepair;
  readonly thinner: Thinner;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly alarms: Alarms;
  readonly copyFaults: CopyFaults;
  readonly periodMs: number;
  readonly workers: Workers;
}

export class Scrub {
  readonly #parts: ScrubParts;
  #state: ScrubState | undefined;
  /** The counts of CopyFaults when this pass, or this process, began. */
  #foundBefore = 0;
  #repairedBefore = 0;
  #savedMs = 0;
  readonly #worker: Worker;
  /** Another pass is due as soon as the current one has ended. */
  #isDueAnyway = false;
  /** Where this pass first failed to read the database, and when that is tried again (monotonic). */
  #unread: { readonly afterRow: number; dueMs: number } | undefined;
  /** The pass for which this process has begun a check of the database. */
  #checkedPass = 0;
  /** The bytes that the current step has read from holders to check new stripes. They are no part of this node's total. */
  #stripeBytes = 0;

  constructor(parts: ScrubParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({
      name: "scrub",
      unit: "bytes",
      step: () => this.#pass(),
      busyShare: () => this.#busyShare(),
      remaining: () => (this.#state?.finishedAtMs === 0 ? this.bytesTotal - this.#state.bytes : 0),
    });
    this.#state = parseScrubState(parts.store.diskState.scrub);
  }

  /** Undefined if no pass was ever begun. */
  get state(): ScrubState | undefined {
    return this.#state;
  }

  get periodMs(): number {
    return this.#parts.periodMs;
  }

  /** The approximate number of bytes that the current pass will read in total. It also reads what is stored meanwhile. */
  get bytesTotal(): number {
    const { peakBytes, peakShardBytes } = this.#peaks();
    return Math.max(peakBytes + peakShardBytes, this.#state?.bytes ?? 0);
  }

  /** What the pass has read may be deleted later, or be cut into shards that it also reads. So the current size is too low. */
  #peaks(): { readonly peakBytes: number; readonly peakShardBytes: number } {
    const { store } = this.#parts;
    const { peakBytes = 0, peakShardBytes = 0 } = this.#state ?? {};
    const shardBytes = store.shardUsage().sizeBytes;
    return {
      peakBytes: Math.max(peakBytes, store.usage().bytes - shardBytes),
      peakShardBytes: Math.max(peakShardBytes, shardBytes),
    };
  }

  /** The serial number of the first fault that this pass has found since the process started. */
  get since(): number {
    return this.#foundBefore;
  }

  get found(): number {
    return (this.#state?.found ?? 0) + this.#parts.copyFaults.foundCount - this.#foundBefore;
  }

  get repaired(): number {
    return (this.#state?.repaired ?? 0) + this.#parts.copyFaults.repairedCount - this.#repairedBefore;
  }

  /** What is wrong with the database, and what this pass could not read. */
  get databaseFindings(): readonly Finding[] {
    const damage = this.#parts.store.damage().map(({ part, why }) => ({ name: part, why }));
    const skipped = this.#state?.skipped;
    const all = skipped === undefined || damage.length > 0 ? damage : [...damage, { name: "skipped rows", why: skipped }];
    return all.map((one) => ({ what: "database", path: "", repaired: false, ...one }));
  }

  /** Raises an alarm if the pass did not end within the period, or clears it. */
  checkDeadline(): void {
    const { alarms, periodMs, runtime } = this.#parts;
    const { state } = this;
    const late = state !== undefined && state.finishedAtMs === 0 && runtime.clock.wallMs() - state.startedAtMs >= periodMs;
    const words = `the scrub did not finish within its period of ${formatDuration(periodMs)}`;
    if (late) alarms.raise("scrub-late", "", words);
    else alarms.clear("scrub-late", "");
  }

  /** Whether the scrub pauses because clients are using this node. */
  get isPaused(): boolean {
    return this.#state?.finishedAtMs === 0 && this.#worker.share === 0;
  }

  /** A periodic pass pauses for clients until it would miss its deadline. A pass that an operator has started only slows down. */
  #busyShare(): number {
    if (this.#state === undefined) return 1;
    if (this.#state.forced) return SCRUB_BUSY_SHARE;
    const elapsedMs = this.#parts.runtime.clock.wallMs() - this.#state.startedAtMs;
    return elapsedMs >= 0 && elapsedMs < this.#parts.periodMs * SCRUB_PAUSE_SHARE ? 0 : 1;
  }

  /** Call this regularly. It begins a pass when one is due, and continues one that a restart interrupted. */
  tick(): void {
    if (this.#worker.isStopped || this.#worker.isRunning) return;
    const state = this.#state;
    if (state === undefined || (state.finishedAtMs > 0 && (this.#isDue(state) || this.#canReadAgain(state)))) this.#begin(false);
    else if (state.finishedAtMs === 0 && !this.#mayRest(state)) this.#worker.wake();
  }

  /** Whether the store is idle, and the pass is already where its steady rate would take it by the next maintenance run. */
  #mayRest({ forced, startedAtMs, bytes }: ScrubState): boolean {
    const { periodMs, workers } = this.#parts;
    const spanMs = workers.maintenance.nextAtMs - startedAtMs;
    // The size of a pass is only an estimate, so a pass never rests beyond the time by which it should have ended.
    if (forced || !workers.maintenance.isIdle || spanMs <= 0 || spanMs >= periodMs * SCRUB_AIM_SHARE) return false;
    return bytes >= (this.#neededBytesPerSec * spanMs) / 1000;
  }

  /**
   * Requests another pass after the current one, because this node has just joined partitions. The migration copied what the
   * others had when they were scanned (P16). Later writes are at W replicas, and until now it did not count as damage if this
   * node lacked them. The pass waits while this node is joining further partitions, so that one pass covers them all.
   */
  again(): void {
    this.#isDueAnyway = true;
  }

  /** Begins a new pass now, and returns its number. */
  force(): number {
    const state = this.#begin(true);
    this.#worker.endPauses();
    return state.pass;
  }

  #isDue({ startedAtMs }: ScrubState): boolean {
    const elapsedMs = this.#parts.runtime.clock.wallMs() - startedAtMs;
    const { map, self } = this.#parts.maps;
    if (this.#isDueAnyway && !map.partitions.some((configuration) => isJoining(configuration, self))) return true;
    // the clock was set back, so the time of the last pass is unknown
    return elapsedMs < 0 || elapsedMs >= this.#parts.periodMs;
  }

  /** Whether a read error of the database has passed. Another pass then checks the skipped rows, and ends the alarm. */
  #canReadAgain({ throughRow }: ScrubState): boolean {
    const { runtime, store } = this.#parts;
    if (this.#unread === undefined || runtime.clock.monotonicMs() < this.#unread.dueMs) return false;
    this.#unread.dueMs = runtime.clock.monotonicMs() + SCRUB_REREAD_MS;
    try {
      store.rowsAfter(this.#unread.afterRow, throughRow, SCRUB_ROWS);
      return true;
    } catch (error) {
      this.#worker.recordOrThrow(error);
      return false;
    }
  }

  #begin(forced: boolean): ScrubState {
    const { alarms, copyFaults, runtime, store } = this.#parts;
    const state = newPass((this.#state?.pass ?? 0) + 1, forced, runtime.clock.wallMs(), store.sequence);
    this.#state = state;
    this.#isDueAnyway = false;
    this.#foundBefore = copyFaults.foundCount;
    this.#repairedBefore = copyFaults.repairedCount;
    this.#unread = undefined;
    alarms.clear("unreadable", "");
    this.#worker.wake();
    return state;
  }

  async #pass(): Promise<void> {
    const { clock } = this.#parts.runtime;
    while (!this.#worker.isStopped) {
      const state = this.#state;
      if (state === undefined || state.finishedAtMs > 0) return;
      if (this.#mayRest(state)) return await this.#save();
      if (this.isPaused || !this.#parts.fileRepair.hasRoom) {
        await this.#worker.pause(this.isPaused ? this.#worker.restMs(0) : SCRUB_QUEUE_FULL_MS);
        continue;
      }
      const beganMs = clock.monotonicMs();
      const before = state.bytes;
      this.#stripeBytes = 0;
      Object.assign(state, this.#peaks());
      const over = await this.#read(state);
      this.#worker.advance(state.bytes - before);
      if (over && state.phase === "rows") state.phase = "chunks";
      else if (over && state.phase === "chunks" && this.#parts.store.shardUsage().shards > 0) {
        state.phase = "shards";
        state.afterChunk = "";
      } else if (over && this.#state === state) {
        this.#state = { ...state, finishedAtMs: Math.max(1, clock.wallMs()) };
        await this.#save();
        return;
      }
      if (clock.monotonicMs() - this.#savedMs > SCRUB_SAVE_MS) await this.#save();
      const nowMs = clock.monotonicMs();
      const readBytes = state.isChecked === false ? SCRUB_CHECK_STEP_BYTES : state.bytes - before;
      // The rate does not allow for new stripes, so they are read at the highest rate, or the pass would be late.
      const stripesMs = (this.#stripeBytes * 1000) / Math.max(this.#bytesPerSec(state), SCRUB_RATE_MAX_BYTES);
      const dueMs = beganMs + (readBytes * 1000) / this.#bytesPerSec(state) + stripesMs;
      await this.#worker.pause(Math.max(1, dueMs - nowMs, this.#worker.restMs(nowMs - beganMs)));
    }
  }

  async #checkDatabase(state: ScrubState): Promise<void> {
    const { replica, store } = this.#parts;
    const begins = this.#checkedPass !== state.pass;
    this.#checkedPass = state.pass;
    state.isChecked = !(await replica
      .readBetweenCommits(() => store.checkStep(begins))
      .catch((error) => this.#skip(state, error)));
  }

  /** Records that the pass is not complete. */
  #skip(state: ScrubState, error: unknown): undefined {
    this.#worker.recordOrThrow(error);
    state.skipped ??= messageOf(error);
  }

  /** Verifies the next batch of rows, chunks or shards. Returns true when the current phase has reached its end. */
  async #read(state: ScrubState): Promise<boolean> {
    if (state.isChecked !== true) {
      await this.#checkDatabase(state);
      return false;
    }
    try {
      if (state.phase === "rows") return await this.#rows(state);
      return await (state.phase === "chunks" ? this.#chunks(state) : this.#shards(state));
    } catch (error) {
      this.#skip(state, error);
      if (state.phase === "rows") return false; // the position is past the row that has failed
      // The names begin with random hexadecimal digits, so this skips at most 1/4096 of them.
      const next = Number.parseInt(state.afterChunk.slice(0, 3).padEnd(3, "0"), 16) + 1;
      const after = next.toString(16).padStart(3, "0");
      if (!(next <= 0xfff && after > state.afterChunk)) return true;
      state.afterChunk = after;
      return false;
    }
  }

  #bytesPerSec({ forced }: ScrubState): number {
    if (forced) return this.#worker.hasClients ? SCRUB_RATE_MAX_BYTES : SCRUB_FORCED_RATE_BYTES;
    if (this.#parts.workers.maintenance.isIdle && !this.#worker.hasClients) return SCRUB_IDLE_RATE_BYTES;
    return Math.min(SCRUB_RATE_MAX_BYTES, this.#neededBytesPerSec);
  }

  get #neededBytesPerSec(): number {
    return Math.max(SCRUB_RATE_MIN_BYTES, (this.bytesTotal * 1000) / (this.#parts.periodMs * SCRUB_AIM_SHARE));
  }

  /** Saves the position with the next commit. If the disk is full, only the position is lost. */
  async #save(): Promise<void> {
    const { replica, runtime } = this.#parts;
    if (this.#state === undefined) return;
    this.#savedMs = runtime.clock.monotonicMs();
    const scrub = formatScrubState({ ...this.#state, found: this.found, repaired: this.repaired });
    try {
      await replica.write({ scrub });
    } catch (error) {
      this.#worker.recordOrThrow(error);
      runtime.log.debug("the position of the scrub could not be saved", { why: messageOf(error) });
    }
  }

  // ---------------------------------------------------------------------------------------------------------- rows

  /** Reads the next rows. True when there are no more. */
  async #rows(state: ScrubState): Promise<boolean> {
    const { alarms, store } = this.#parts;
    let rows: readonly StoredRow[];
    try {
      rows = store.rowsAfter(state.afterRow, state.throughRow, SCRUB_ROWS);
    } catch (error) {
      this.#skip(state, error);
      alarms.raise("unreadable", "", `the scrub cannot read the database: ${messageOf(error)}`);
      this.#unread ??= { afterRow: state.afterRow, dueMs: this.#parts.runtime.clock.monotonicMs() + SCRUB_REREAD_MS };
      state.afterRow = Math.max(0, state.afterRow) + SCRUB_ROWS; // skip the unreadable rows and go on with the next
      return state.afterRow >= state.throughRow;
    }
    state.skipped ??= store.damage().find(({ hidesFiles }) => hidesFiles)?.why;
    const { maps } = this.#parts;
    // data of partitions that this node has left is dropped elsewhere (unowned-data-sweep.ts)
    const ours = (path: Path): boolean => maps.numberOf(path) !== undefined;
    for (const row of rows) {
      state.afterRow = row.sequence;
      state.bytes += row.head.length + (row.content?.length ?? 0);
      if (!ours(row.path)) continue;
      const head = await this.#worker.slice.run(() => readableHead(row.head));
      if (!(await this.#isWhole(row, head, state))) this.#parts.fileRepair.suspect(row.path);
      if (row.held === undefined) continue;
      this.#parts.replica.found(row.path, row.head, row.held);
      if (head !== undefined) await this.#askStores(row.path, head); // a damaged head is being repaired
    }
    return rows.length === 0;
  }

  async #isWhole(row: StoredRow, head: Head | undefined, state: ScrubState): Promise<boolean> {
    if (row.held !== undefined) state.files += 1;
    if (head === undefined || validateHead(row, head) !== undefined) return false;
    if (isInline(head.current)) {
      state.contents += 1;
      const k = row.content === null ? undefined : piecesNeeded(row.content, head.current);
      if (k !== undefined) this.#parts.thinner.found(row, head.current, k);
      else if (row.content !== null || head.current.sizeBytes > 0) return false;
    }
    return row.held === undefined || (await this.#parts.fileRepair.holdsAll(head, row.path, row.held));
  }

  /** Asks the nodes that store a file's chunks but are not replicas of the file. They do not know which chunks they lack. */
  async #askStores(path: Path, head: Head): Promise<void> {
    const { map } = this.#parts.maps;
    const replicas = replicasOf(configurationOf(map, partitionOf(map, path)));
    if (map.nodes.length <= replicas.length) return;
    const skipped = new Set(replicas);
    for (const version of versionsOf(head)) {
      for (const { node, confirm } of await this.#worker.slice.run(() => confirmsOf(map, path, version)))
        if (!this.#worker.isStopped && !skipped.has(node) && !(await this.#askStore(node, confirm))) skipped.add(node);
    }
  }

  /** Returns false if further questions about the file are useless: the node checks all of it now, or does not answer. */
  async #askStore(node: NodeNumber, confirm: Confirm): Promise<boolean> {
    const { peers } = this.#parts;
    try {
      const { confirmed } = await peers.call(node, 0, { confirm }, CONTROL_CALL_MS);
      if (!confirmed || confirmed.missing.length === 0) return true;
      await peers.call(node, 0, { suspect: { path: confirm.path } }, CONTROL_CALL_MS);
      return false;
    } catch (error) {
      this.#worker.recordOrThrow(error); // the next pass asks it again
      return codeOf(error) === "CONFIGURATION_STALE"; // that concerns only some partitions
    }
  }

  // -------------------------------------------------------------------------------------------------------- chunks

  /** Reads the next chunk files. True when there are no more. */
  async #chunks(state: ScrubState): Promise<boolean> {
    const { chunks, files, maps, replica, store } = this.#parts;
    const rows = await replica.readBetweenCommits(() => store.chunksAfter(state.afterChunk, SCRUB_CHUNKS));
    const before = state.bytes;
    for (const row of rows) {
      if (this.#worker.isStopped || state.bytes - before + this.#stripeBytes >= SCRUB_STEP_BYTES) break;
      const isNext = parseRowName(state.afterChunk).chunk !== row.chunk; // a chunk is read once, however many owners it has
      state.afterChunk = rowName(row);
      if (!isNext) continue;
      const isOurs = maps.numberOfPartition(chunkPartitionOf(maps.map, row.chunk)) !== undefined;
      if (!chunks.hasCopy(row.chunk)) {
        if (files.blob(row.chunk) !== undefined) await chunks.dropCopy(row.chunk);
        if (isOurs) this.#stripeBytes += await this.#checkStripe(row);
        continue;
      }
      if (isOurs) await chunks.verify(row);
      state.bytes += row.sizeBytes;
      state.chunks += 1;
    }
    return rows.length === 0;
  }

  /** Compares a stripe with its chunk's checksum, if no scrub has done that yet (P68). Returns the bytes that were read. */
  async #checkStripe(row: ChunkRow): Promise<number> {
    try {
      return await this.#parts.stripes.steps.checkForScrub(row);
    } catch (error) {
      this.#worker.recordOrThrow(error); // the stripe counts as unchecked or damaged now, and other workers go on with it
      return 0;
    }
  }

  /** Reads the next shards, which count as chunks. True when there are no more. */
  async #shards(state: ScrubState): Promise<boolean> {
    const { files, replica, store, stripes } = this.#parts;
    const rows = await replica.readBetweenCommits(() => store.shardsAfter(state.afterChunk, SCRUB_CHUNKS));
    // A shard's file is deleted before its row (P42), and a crash may come in between.
    const missing = rows.map(({ shard }) => shard).filter((shard) => files.blob(shard) === undefined);
    const deleted = missing.length > 0 && (await stripes.collector.areGivenUp(missing)) ? missing : [];
    const before = state.bytes;
    for (const { shard, sizeBytes } of rows) {
      if (this.#worker.isStopped || state.bytes - before >= SCRUB_STEP_BYTES) break;
      state.afterChunk = shard;
      if (!deleted.includes(shard)) await stripes.shards.verify(shard);
      state.bytes += sizeBytes;
      state.chunks += 1;
    }
    return rows.length === 0;
  }
}
