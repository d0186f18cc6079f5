/**
 * The node store in memory, for tests and the simulator. It behaves like SqliteNodeStore and can crash. A commit's transaction is
 * applied at once. Until its flush ends, `commitMs()` later, reads show the earlier registers, sequence, ceiling, map and chunks.
 * A crash undoes the transaction, or keeps it although no caller was told. It also loses the chosen marks that are not saved yet,
 * and the new rows of chunks whose commits have skipped their flush (P70).
 */

import { assert, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { Histogram } from "../../../core/base/metrics/histogram.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { withIncarnation } from "../../../core/cluster/map/lineage.ts";
import type {
  ChangePage,
  ChunkRow,
  Damage,
  DamagedPart,
  DiskState,
  Erasure,
  HeldFile,
  Hint,
  NodeStore,
  NodeWrites,
  ShardRow,
  StoredRow,
  StripeRow,
} from "../../../core/datanode-ports.ts";
import type { Timers } from "../../../core/ports.ts";
import { sameBallot } from "../../../core/register/ballot.ts";
import { takeChangePage, takePage } from "../../../core/store-page.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import type { OwnedChunk } from "../../../core/wire/owned-chunk.ts";
import { parseRowName, rowName } from "../../../core/wire/owned-chunk.ts";
import type { ShardName } from "../../../core/wire/stripe.ts";
import { diskStateAfter, writeRows } from "../commit-rules.ts";
import { JournaledMap } from "../journaled-map.ts";
import { type MemoryRow, MemoryRows } from "./memory-rows.ts";

export interface MemoryNodeStoreOptions {
  /** With timers, a commit becomes durable and resolves after `commitMs()` (0: at once). Without timers, at once. */
  readonly timers?: Timers;
  readonly commitMs?: () => number;
  /** Capacity for heads and contents. Beyond it, commits fail with STORAGE_FULL. */
  readonly bytesMax?: number;
  /** Called when a commit has become durable, before the caller learns of it. */
  readonly onDurable?: (writes: NodeWrites) => void;
}

const NEW_DISK: DiskState = {
  ceiling: 0,
  map: undefined,
  followed: undefined,
  scrub: undefined,
  unloggedCommits: 0,
  incarnations: [],
  heard: [],
  refused: undefined,
  writtenAtMs: 0,
  clockJumpMs: 0,
};

export class MemoryNodeStore implements NodeStore {
  readonly flushTimes = new Histogram();
  readonly rows = new MemoryRows();
  diskState = NEW_DISK;
  bytesMax: number;
  readonly #options: MemoryNodeStoreOptions;
  /** One row for each owner. No list is empty. */
  readonly #chunks = new JournaledMap<ChunkId, readonly ChunkRow[]>();
  readonly #cursors = new JournaledMap<string, number>();
  readonly #erasures = new JournaledMap<number, Erasure>();
  readonly #doomed = new JournaledMap<string, OwnedChunk>();
  readonly #stripes = new JournaledMap<ChunkId, StripeRow>();
  readonly #shards = new JournaledMap<ShardName, ShardRow>();
  readonly #hints = new JournaledMap<string, string>();
  readonly #reported = new Map<DamagedPart, Damage>();
  readonly #tables = [
    this.rows,
    this.#chunks,
    this.#stripes,
    this.#shards,
    this.#cursors,
    this.#erasures,
    this.#doomed,
    this.#hints,
  ];
  /** The commit that is being flushed. */
  #flushing: { readonly writes: NodeWrites } | undefined;
  /** The rows that were added since the last flush, by name. */
  readonly #unflushedRows = new Map<string, OwnedChunk>();

  constructor(options: MemoryNodeStoreOptions = {}) {
    this.#options = options;
    this.bytesMax = options.bytesMax ?? Number.POSITIVE_INFINITY;
  }

  commit(writes: NodeWrites): Promise<void> {
    assert(!this.isFlushing, "one commit at a time");
    if (!this.#hasRoomFor(writes)) return Promise.reject(new QdfsError("STORAGE_FULL", "the memory store is full"));
    const { timers, commitMs = () => 1 } = this.#options;
    return new Promise((resolve) => {
      if (writes.skipsFlush) this.#noteUnflushed(writes.chunks);
      if (writes.heard !== undefined) this.rows.saveMarks();
      this.#write(writes);
      const flushing = { writes };
      this.#flushing = flushing;
      const flushed = (): void => {
        if (this.#flushing !== flushing) return; // it has crashed
        this.#makeDurable(writes);
        resolve();
      };
      const delayMs = timers === undefined ? 0 : commitMs();
      if (delayMs === 0) flushed();
      else timers?.after(delayMs, flushed);
    });
  }

  #hasRoomFor({ accepts, contents = [] }: NodeWrites): boolean {
    if (this.bytesMax === Number.POSITIVE_INFINITY) return true;
    const rows = accepts.flatMap((accept) => [accept, ...(accept.earlier ?? [])]);
    const coming = contents.reduce((sum, { content }) => sum + content.length, bytesOf(rows));
    return coming === 0 || this.usage().bytes + coming <= this.bytesMax;
  }

  #noteUnflushed(rows: readonly OwnedChunk[]): void {
    for (const row of rows)
      if (!this.rowsOfChunk(row.chunk).some(({ owner }) => owner === row.owner)) this.#unflushedRows.set(rowName(row), row);
  }

  #write(writes: NodeWrites): void {
    for (const table of this.#tables) table.begin();
    writeRows(this.rows, writes);
    for (const row of writes.chunks) this.#replaceChunkRow(row, [{ ...row }]);
    for (const row of writes.stripes ?? []) if (this.#chunks.now.has(row.chunk)) this.#stripes.set(row.chunk, row);
    for (const chunk of writes.droppedStripes ?? []) this.#stripes.set(chunk, undefined);
    for (const row of writes.droppedChunks) this.#replaceChunkRow(row, []);
    for (const row of writes.shards ?? []) this.#shards.set(row.shard, row);
    for (const shard of writes.droppedShards ?? []) this.#shards.set(shard, undefined);
    for (const row of writes.spared ?? []) this.#doomed.set(rowName(row), undefined);
    for (const row of writes.doomed ?? []) this.#doomed.set(rowName(row), row);
    for (const row of writes.droppedChunks) this.#doomed.set(rowName(row), undefined);
    for (const { partition, floor, forgotten } of writes.erasures ?? []) this.#erasures.set(partition, { floor, forgotten });
    for (const [key, value] of writes.hints ?? []) this.#hints.set(key, value);
    for (const { diskId, sequence } of writes.cursors ?? []) this.#cursors.set(diskId, sequence);
  }

  #replaceChunkRow({ chunk, owner }: OwnedChunk, by: readonly ChunkRow[]): void {
    const rows = [...(this.#chunks.now.get(chunk) ?? []).filter((row) => row.owner !== owner), ...by];
    this.#chunks.set(chunk, rows.length > 0 ? rows : undefined);
    if (rows.length === 0) this.#stripes.set(chunk, undefined);
  }

  #makeDurable(writes: NodeWrites): void {
    this.#flushing = undefined;
    for (const table of this.#tables) table.commit();
    if (!writes.skipsFlush) this.#unflushedRows.clear();
    this.diskState = diskStateAfter(this.diskState, writes);
    this.#options.onDurable?.(writes);
  }

  /** Simulates a power loss. The commit in progress is lost, or, with `keep`, on disk; it never resolves. */
  crash(keep = false): void {
    if (this.#flushing !== undefined) {
      if (keep) this.#makeDurable(this.#flushing.writes);
      else for (const table of this.#tables) table.rollback();
    }
    this.#flushing = undefined;
    this.rows.loseUnsavedMarks();
    if (!keep) for (const row of this.#unflushedRows.values()) this.#replaceChunkRow(row, []);
    this.#unflushedRows.clear();
  }

  /** Whether a power loss could still take this row away. */
  isUnflushed(row: OwnedChunk): boolean {
    return this.#unflushedRows.has(rowName(row));
  }

  /** Copies the whole content of the other store, between two of its commits. */
  copyFrom(other: MemoryNodeStore): void {
    assert(!other.isFlushing, "a copy holds whole commits");
    this.rows.copyFrom(other.rows);
    this.#chunks.copyFrom(other.#chunks);
    this.#stripes.copyFrom(other.#stripes);
    this.#shards.copyFrom(other.#shards);
    this.#cursors.copyFrom(other.#cursors);
    this.#erasures.copyFrom(other.#erasures);
    this.#doomed.copyFrom(other.#doomed);
    this.#hints.copyFrom(other.#hints);
    this.diskState = other.diskState;
  }

  loseChunk(chunk: ChunkId): void {
    this.#chunks.set(chunk, undefined);
    this.#stripes.set(chunk, undefined);
  }

  loseShard(shard: ShardName): void {
    this.#shards.set(shard, undefined);
  }

  /** True while a commit is being flushed. What `content` shows of it may still be lost, and files cannot be scanned. */
  get isFlushing(): boolean {
    return this.#flushing !== undefined;
  }

  #isChanging(path: Path): boolean {
    return this.isFlushing && this.rows.before.accepted.has(path);
  }

  register(path: Path): MemoryRow | undefined {
    return this.#isChanging(path) ? this.rows.before.accepted.get(path) : this.rows.accepted(path);
  }

  current(path: Path): MemoryRow | undefined {
    assert(!this.#isChanging(path), "a file's bytes are not read while an accept of it is being flushed (P1)");
    return this.rows.accepted(path);
  }

  content(path: Path, operationId: string): Uint8Array | undefined {
    return this.rows.find(path, operationId)?.content ?? undefined;
  }

  sequenceOf(path: Path, operationId: string): number | undefined {
    return this.rows.find(path, operationId)?.sequence;
  }

  damage(): readonly Damage[] {
    const path = this.#reported.has("records") ? undefined : this.rows.damagedPath();
    const heads: Damage[] = path === undefined ? [] : [{ part: "records", why: `the head of ${path} is damaged` }];
    return [...heads, ...this.#reported.values()];
  }

  checkStep(): boolean {
    this.rows.restoreHeads();
    return false;
  }

  reportDamage(part: DamagedPart, why: string): void {
    this.#reported.set(part, { part, why });
  }

  unmarkedSequences(): readonly number[] {
    return this.rows.unmarkedSequences();
  }

  choose(path: Path, ballot: Ballot): boolean {
    const row = this.register(path);
    if (row === undefined || !sameBallot(row.ballot, ballot)) return false;
    this.rows.mark(row);
    return true;
  }

  get sequence(): number {
    return this.isFlushing ? this.rows.before.sequence : this.rows.sequence;
  }

  get commits(): number {
    return this.sequence + this.diskState.unloggedCommits;
  }

  addIncarnation(incarnation: string, from: number): void {
    this.diskState = { ...this.diskState, incarnations: withIncarnation(this.diskState.incarnations, incarnation, from) };
  }

  changesAfter(sequence: number, limit: number): ChangePage {
    assert(!this.isFlushing, "the log is only read between commits: otherwise rows that a flush replaces would be missing");
    const entries = this.rows.changesAfter(sequence).values();
    const withoutContent = entries.map((change) => ({ ...change, content: undefined }));
    return takeChangePage(withoutContent, Math.max(sequence, this.sequence), limit);
  }

  pathsAfter(after: string, limit: number): readonly Path[] {
    assert(!this.isFlushing, "files are only scanned between commits");
    const later = this.rows.paths().filter((path) => compareUtf8(path, after) > 0);
    return later.sort(compareUtf8).slice(0, limit);
  }

  held(path: Path): HeldFile | undefined {
    assert(!this.isFlushing, "files are only scanned between commits");
    const accepted = this.rows.accepted(path);
    if (accepted === undefined) return undefined;
    const { sequence, ballot, head, chosen } = accepted;
    return { path, sequence, ballot, head, chosen, contents: this.rows.contents(path) };
  }

  chunksAfter(after: string, limit: number): readonly ChunkRow[] {
    assert(!this.isFlushing, "chunks are only scanned between commits");
    const from = after === "" ? "" : rowName(parseRowName(after));
    const later = [...this.#chunks.now.values()].flat().filter((row) => compareUtf8(rowName(row), from) > 0);
    return later.sort((a, b) => compareUtf8(rowName(a), rowName(b))).slice(0, limit);
  }

  erasures(): ReadonlyMap<number, Erasure> {
    return this.#erasures.now;
  }

  doomed(): readonly OwnedChunk[] {
    return [...this.#doomed.now.values()];
  }

  cursor(diskId: string): number {
    return this.#cursors.now.get(diskId) ?? 0;
  }

  rowsOfChunk(chunk: ChunkId, limit?: number, from?: Path): readonly ChunkRow[] {
    const coming = this.#flushing?.writes.chunks.filter((row) => row.chunk === chunk) ?? [];
    const rows = (this.#chunks.now.get(chunk) ?? []).filter(({ owner }) => !coming.some((row) => row.owner === owner));
    if (from === undefined) return rows.slice(0, limit);
    const later = rows.filter(({ owner }) => compareUtf8(owner, from) >= 0);
    return later.sort((a, b) => compareUtf8(a.owner, b.owner)).slice(0, limit);
  }

  stripeOf(chunk: ChunkId): StripeRow | undefined {
    return this.#stripes.now.get(chunk);
  }

  stripesAfter(after: ChunkId, limit: number): readonly StripeRow[] {
    return pageOf(this.#stripes.now, after, limit);
  }

  shardBytes(shard: ShardName): number | undefined {
    return this.#shards.now.get(shard)?.sizeBytes;
  }

  shardsAfter(after: ShardName, limit: number): readonly ShardRow[] {
    return pageOf(this.#shards.now, after, limit);
  }

  hint(key: string): string | undefined {
    return this.#hints.now.get(key);
  }

  hintsAfter(after: string, limit: number): readonly Hint[] {
    const later = [...this.#hints.now].filter(([key]) => compareUtf8(key, after) > 0);
    return later.sort(([one], [other]) => compareUtf8(one, other)).slice(0, limit);
  }

  shardUsage(): { readonly shards: number; readonly sizeBytes: number } {
    const { now } = this.#shards;
    return { shards: now.size, sizeBytes: now.values().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
  }

  rowsAfter(after: number, through: number, limit: number): readonly StoredRow[] {
    const rows = this.rows.all().filter(({ sequence }) => sequence > after && sequence <= through);
    rows.sort((a, b) => a.sequence - b.sequence);
    return takePage(rows, limit).map((row) => this.#stored(row));
  }

  headsAfter(after: number, limit: number): readonly StoredRow[] {
    return this.rowsAfter(after, this.sequence, limit);
  }

  acceptedRow(path: Path): StoredRow | undefined {
    assert(!this.#isChanging(path), "a file's rows are not read while an accept of it is being flushed (P1)");
    const row = this.rows.accepted(path);
    return row && this.#stored(row);
  }

  #stored({ sequence, path, operationId, head, content }: MemoryRow): StoredRow {
    const held = this.rows.accepted(path)?.sequence === sequence ? this.rows.of(path).map((row) => row.operationId) : undefined;
    return { sequence, path, operationId, head, content, held };
  }

  usage(): { readonly files: number; readonly bytes: number } {
    const paths = this.rows.paths();
    const bytes = paths.reduce((sum, path) => sum + bytesOf(this.rows.of(path)), 0);
    return { files: paths.length, bytes: bytes + this.copyBytes() + this.shardUsage().sizeBytes };
  }

  copyBytes(): number {
    let bytes = 0;
    for (const [chunk, [row]] of this.#chunks.now) if (this.stripeOf(chunk)?.hasCopy !== false) bytes += row?.sizeBytes ?? 0;
    return bytes;
  }

  reusableBytes(): number {
    return 0;
  }

  needsRewrite(): boolean {
    return false;
  }

  shrink(): boolean {
    return false;
  }

  maintain(): void {
    this.rows.saveMarks();
  }

  close(): void {
    this.maintain();
    this.crash();
  }
}

function pageOf<Row>(rows: ReadonlyMap<string, Row>, after: string, limit: number): readonly Row[] {
  if (rows.size === 0) return [];
  const names = [...rows.keys()].filter((name) => name > after).sort();
  return names.slice(0, limit).flatMap((name) => rows.get(name) ?? []);
}

function bytesOf(rows: readonly Pick<MemoryRow, "head" | "content">[]): number {
  return rows.reduce((sum, { head, content }) => sum + head.length + (content?.length ?? 0), 0);
}
