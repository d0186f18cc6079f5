/**
 * Decides when this replica looks at which rows, to thin them or to make them whole again (thin-batch.ts). No safety depends on
 * this file: a row that it misses only takes more space, until the scrub names it.
 *
 * Each commit with large inline bytes names its rows, and they are due a few seconds later. Rows that fail are tried again a few
 * times. After that, or if they cannot succeed now, they wait for a new map or for a DataNode to return, so an idle disk is not
 * woken. A hint on disk says from which row a restart must go on, and for which layout. Another layout makes all rows due.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { xxHash32 } from "../../core/base/xxhash.ts";
import { thinBytesMin, thinPiecesIn } from "../../core/cluster/capacity/thin-rows.ts";
import { BEFORE_ALL_ROWS, type NodeWrites, type StoredRow } from "../../core/datanode-ports.ts";
import type { ClusterMap, Version } from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import { PieceChecks } from "./piece-checks.ts";
import { type DueRange, type RowRange, RowRanges } from "./row-ranges.ts";
import { mayBeThin, ThinBatch, type ThinBatchParts } from "./thin-batch.ts";

/** New rows are collected for this long. It is shorter than the time after which a cluster rests (P71). */
const COLLECT_MS = 4_000;
/** The pause before the first retry is a quarter of that. It doubles, and the tries outlast a catch-up of some hours. */
const RETRY_SHARE = 4;
const TRIES_MAX = 14;
/** A row that has failed this often, in about a minute, no longer counts as a part of a conversion. */
const CONVERTING_TRIES_MAX = 6;
/** Rows that are read at a time. */
const PAGE_ROWS = 16;
/** A batch ends after this many rows, even if few of them need anything. */
const BATCH_ROWS_MAX = 1_024;
/** While only tiny files are written, the position is saved after this many of them, so that a restart need not read them all. */
const UNSAVED_ROWS_MAX = 65_536;
/** The hint has the position and the layout. */
const HINT = "thinning";
/** Stands for the layout of a store in which no partition has thin rows. */
const ALL_WHOLE = 0;

export interface ThinnerParts extends Omit<ThinBatchParts, "checks"> {
  readonly workers: Workers;
  /** Divides the delays. Default: 1. */
  readonly stripesSpeed?: number | undefined;
}

export class Thinner {
  readonly checks: PieceChecks;
  readonly #parts: ThinBatchParts;
  readonly #worker: Worker;
  readonly #ranges = new RowRanges();
  readonly #awaited = new Set<NodeNumber>();
  readonly #collectMs: number;
  /** The ranges that were due, and are not finished yet. */
  #current: DueRange[] = [];
  #layout = ALL_WHOLE;
  #saved = { after: 0, layout: ALL_WHOLE };
  /** The last row of which this class has been told. */
  #sequence = 0;
  /** The rows up to this one may have the form of an earlier layout. */
  #convertsThrough = 0;
  /** Whether the ranges that were taken last had such rows. */
  #hasTakenOldRows = false;
  #wakesAtMs = Number.POSITIVE_INFINITY;

  constructor(parts: ThinnerParts) {
    this.checks = new PieceChecks(parts);
    this.#parts = { ...parts, checks: this.checks };
    this.#collectMs = COLLECT_MS / (parts.stripesSpeed ?? 1);
    this.#worker = parts.workers.add({
      name: "thinning",
      unit: "rows",
      step: () => this.#step(),
      remaining: () => this.#ranges.rows,
    });
  }

  start(): void {
    const { maps, replica, store } = this.#parts;
    const [after = 0, layout = ALL_WHOLE] = store.hint(HINT)?.split(" ").map(Number) ?? [];
    this.#saved = { after: Number.isSafeInteger(after) ? after : BEFORE_ALL_ROWS, layout };
    this.#layout = layout;
    this.#sequence = store.sequence;
    const isFinished = layout === ALL_WHOLE ? this.#saved.after === 0 : this.#saved.after >= store.sequence;
    if (!isFinished) this.#convertAfter(this.#saved.after);
    this.#follow(maps.map);
    maps.watch((map) => this.#follow(map));
    replica.watch((writes) => this.#committed(writes));
  }

  /** Whether it is working on rows from before the last change of the layout. New rows do not count, because they never end. */
  get isConverting(): boolean {
    return this.#hasTakenOldRows || this.#hasOldRows(this.#ranges.due);
  }

  /** Call this regularly. It notices the return of a DataNode for which rows wait, however short its absence was. */
  tick(): void {
    const { maps, peers } = this.#parts;
    if (this.#awaited.size > 0 && maps.map.nodes.some(({ number }) => this.#awaited.has(number) && peers.ready(number)))
      this.resume();
  }

  /** Makes the rows due that wait for an event. */
  resume(): void {
    this.#awaited.clear();
    this.#ranges.unpark(this.#nowMs + this.#collectMs);
    this.#schedule();
  }

  /** Call this with each intact row that the scrub has read. `k` is the number of such pieces that give the content. */
  found({ path, sequence }: StoredRow, version: Version, k: number): void {
    const { maps } = this.#parts;
    if (!mayBeThin(maps.map, path, version) || maps.numberOf(path) === undefined) return;
    if (k !== thinPiecesIn(maps.map, maps.configurationOf(path))) this.#add({ after: sequence - 1, through: sequence });
  }

  #follow(map: ClusterMap): void {
    const pieces = map.partitions.map((configuration) => thinPiecesIn(map, configuration));
    const layout = pieces.every((k) => k === 1) ? ALL_WHOLE : 1 + xxHash32(pieces.join());
    if (layout !== this.#layout) this.#convertAfter(BEFORE_ALL_ROWS);
    this.#layout = layout;
    this.resume();
  }

  #convertAfter(after: number): void {
    this.#convertsThrough = this.#parts.store.sequence;
    this.#ranges.park({ after, through: this.#convertsThrough });
  }

  #hasOldRows(ranges: readonly DueRange[]): boolean {
    return ranges.some(({ after, tries }) => Math.max(0, after) < this.#convertsThrough && tries < CONVERTING_TRIES_MAX);
  }

  #committed({ accepts, contents = [] }: NodeWrites): void {
    const { maps, store } = this.#parts;
    const after = this.#sequence;
    this.#sequence = store.sequence;
    if (this.#layout === ALL_WHOLE) return;
    const bytesMin = thinBytesMin(maps.map.policy);
    const isLarge = ({ content }: { readonly content: Uint8Array | null }): boolean => (content?.length ?? 0) >= bytesMin;
    if (accepts.some((accept) => isLarge(accept) || accept.earlier?.some(isLarge))) this.#add({ after, through: this.#sequence });
    else if (this.#sequence % UNSAVED_ROWS_MAX < after % UNSAVED_ROWS_MAX) this.#worker.wake();
    for (const write of contents) if (write.thinsAt === undefined && isLarge(write)) this.#addRow(write.path, write.operationId);
  }

  #addRow(path: Path, operationId: string): void {
    const sequence = this.#parts.store.sequenceOf(path, operationId);
    if (sequence !== undefined) this.#add({ after: sequence - 1, through: sequence });
  }

  #add(range: RowRange): void {
    this.#ranges.add({ ...range, tries: 0, dueMs: this.#nowMs + this.#collectMs });
    if (this.#wakesAtMs > this.#nowMs + this.#collectMs) this.#schedule();
  }

  #schedule(): void {
    this.#wakesAtMs = this.#ranges.nextDueMs;
    if (Number.isFinite(this.#wakesAtMs)) this.#worker.schedule(Math.max(1, this.#wakesAtMs - this.#nowMs));
  }

  async #step(): Promise<boolean> {
    if (this.#current.length === 0) {
      this.#current = this.#ranges.take(this.#nowMs);
      this.#hasTakenOldRows = this.#hasOldRows(this.#current);
    }
    if (this.#current.length > 0) {
      await this.#runBatch();
      return true;
    }
    this.#schedule();
    await this.#save();
    return false;
  }

  /** Works on the next rows that have been tried equally often. */
  async #runBatch(): Promise<void> {
    const batch = new ThinBatch(this.#parts, this.#worker);
    const tries = this.#current[0]?.tries ?? 0;
    for (let rows = 0; rows < BATCH_ROWS_MAX && !batch.isFull && this.#current[0]?.tries === tries; rows += PAGE_ROWS) {
      await this.#parts.replica.readBetweenCommits(() => this.#worker.isStopped || this.#readPage(batch));
    }
    if (this.#worker.isStopped) return;
    await batch.run();
    const dueMs = this.#nowMs + exponentialMs(this.#collectMs / RETRY_SHARE, tries);
    const [again, parked] = tries < TRIES_MAX ? [batch.failed, batch.blocked] : [[], [...batch.failed, ...batch.blocked]];
    for (const sequence of again.toSorted((a, b) => a - b))
      this.#ranges.add({ after: sequence - 1, through: sequence, tries: tries + 1, dueMs });
    for (const node of batch.awaited) this.#awaited.add(node);
    for (const sequence of parked) this.#ranges.park({ after: sequence - 1, through: sequence });
  }

  /** Moves rows from the first of the current ranges into the batch. */
  #readPage(batch: ThinBatch): void {
    const [range] = this.#current;
    if (range === undefined) return;
    const rows = this.#parts.store.headsAfter(range.after, Math.min(PAGE_ROWS, range.through - range.after));
    let after = rows.length === 0 ? range.through : range.after;
    for (const row of rows) {
      if (batch.isFull) break;
      after = row.sequence;
      if (after <= range.through) batch.add(row);
    }
    if (after >= range.through) this.#current.shift();
    else this.#current[0] = { ...range, after };
  }

  async #save(): Promise<void> {
    const layout = this.#layout;
    const left = this.#ranges.after;
    // Without thin rows, new rows need no look, so 0 stands for any position beyond the last unfinished one.
    const after = layout === ALL_WHOLE ? (Number.isFinite(left) ? BEFORE_ALL_ROWS : 0) : Math.min(left, this.#sequence);
    if (this.#worker.isStopped || (after === this.#saved.after && layout === this.#saved.layout)) return;
    try {
      await this.#parts.replica.write({ hints: [[HINT, `${after} ${layout}`]] });
      this.#saved = { after, layout };
    } catch (error) {
      this.#worker.recordOrThrow(error);
    }
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
