/**
 * One commit of a node store. It writes the rows within a transaction, and collects what changes in memory. The store applies
 * those changes once the commit is durable, so that no read shows it earlier.
 */

import { assert } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import type { NodeWrites, VersionBytes } from "../../../core/datanode-ports.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import { rowName } from "../../../core/wire/owned-chunk.ts";
import type { ShardName } from "../../../core/wire/stripe.ts";
import { type NewRow, type RowTransaction, type VersionRow, writeRows } from "../commit-rules.ts";
import type { ChunkIndex } from "./chunk-index.ts";
import { type ChunkCounter, type ChunkTotals, type Growth, withGrowth } from "./chunk-totals.ts";
import type { GarbageTables } from "./garbage-tables.ts";
import type { HintTable } from "./hint-table.ts";
import type { KnownDamage } from "./known-damage.ts";
import type { MetaSums } from "./meta-sums.ts";
import type { NodeMeta } from "./node-meta.ts";
import type { NodeStatements } from "./node-schema.ts";
import type { PathIndex } from "./path-index.ts";
import type { CachedRegister } from "./register-cache.ts";
import type { SummedRow } from "./row-sums.ts";
import type { StripeTables } from "./stripe-tables.ts";
import type { SumTable } from "./sum-table.ts";
import { summedRow, type VerifiedRows } from "./verified-rows.ts";

export interface NodeTables {
  readonly sql: NodeStatements;
  readonly chunks: ChunkIndex;
  readonly stripes: StripeTables;
  readonly index: PathIndex;
  readonly garbage: GarbageTables;
  readonly hints: HintTable;
  readonly counter: ChunkCounter;
  readonly meta: NodeMeta;
  readonly metaSums: MetaSums;
  readonly rows: VerifiedRows;
  readonly sums: SumTable;
  readonly damage: KnownDamage;
}

export interface Totals extends ChunkTotals {
  /** The highest sequence of any row or erasure. */
  readonly sequence: number;
  /** The lowest sequence of any row, at most 0. */
  readonly oldest: number;
  readonly files: number;
}

export class NodeCommit implements RowTransaction<VersionRow> {
  /** The committed values of the files that this commit changes. Undefined means absent. */
  readonly before = new Map<Path, CachedRegister | undefined>();
  /** The names of the rows that this commit adds to the chunk index. */
  readonly newChunks: ReadonlySet<string>;
  /** The new values. Null means that the file was dropped. */
  readonly registers = new Map<Path, CachedRegister | null>();
  /** `before` is the sequence of the value that this one replaces. */
  readonly accepted: { readonly sequence: number; readonly chosen: boolean; readonly before: number | undefined }[] = [];
  /** The files of the new entries of the change log, in order. */
  readonly logged: Path[] = [];
  /** The sequences of accepted values that were removed. */
  readonly dropped: number[] = [];
  /** The rows that were inserted or changed, and need checksums. */
  readonly written: SummedRow[] = [];
  readonly growth: Growth[] = [];
  readonly #tables: NodeTables;
  readonly #writes: NodeWrites;
  readonly #newest: (path: Path) => CachedRegister | undefined;
  readonly #chunksBefore: ChunkTotals;
  #sequence: number;
  #oldest: number;
  #files: number;

  /** `newest`: the committed accepted value of a file. */
  constructor(tables: NodeTables, writes: NodeWrites, totals: Totals, newest: (path: Path) => CachedRegister | undefined) {
    this.#tables = tables;
    this.#writes = writes;
    this.#newest = newest;
    this.newChunks = new Set(writes.chunks.map(rowName));
    this.#sequence = totals.sequence;
    this.#oldest = totals.oldest;
    this.#files = totals.files;
    this.#chunksBefore = totals;
  }

  /** The counters after this commit. */
  get totals(): Totals {
    return {
      sequence: this.#sequence,
      oldest: this.#oldest,
      files: this.#files,
      ...withGrowth(this.#chunksBefore, this.growth),
    };
  }

  /** Writes the rows of this commit. Must run within a transaction. */
  write(): void {
    assert(this.registers.size === 0 && this.logged.length === 0, "a commit that was rolled back is not used again");
    const { chunks, meta, garbage, index, hints, counter } = this.#tables;
    const writes = this.#writes;
    writeRows(this, writes);
    index.deleteOldest();
    garbage.write(writes);
    hints.write(writes.hints);
    for (const row of writes.chunks) this.#count(row.chunk, chunks.put(row));
    for (const stripe of writes.stripes ?? []) this.#count(stripe.chunk, chunks.putStripe(stripe));
    for (const chunk of writes.droppedStripes ?? []) this.#count(chunk, chunks.dropStripe(chunk));
    for (const row of writes.droppedChunks) this.#count(row.chunk, chunks.drop(row));
    for (const { shard, sizeBytes } of writes.shards ?? []) this.#setShard(shard, sizeBytes);
    for (const shard of writes.droppedShards ?? []) this.#setShard(shard, undefined);
    meta.write(writes);
    if (this.growth.length > 0) counter.save(this.totals);
  }

  #count(name: ChunkId, chunkBytes: number): void {
    if (chunkBytes !== 0) this.growth.push({ name, chunkBytes });
  }

  /** Records a shard's size, or removes the shard if `sizeBytes` is undefined. */
  #setShard(shard: ShardName, sizeBytes: number | undefined): void {
    const { stripes } = this.#tables;
    const before = stripes.shardBytes(shard);
    if (sizeBytes === undefined) stripes.dropShard(shard);
    else stripes.putShard({ shard, sizeBytes });
    const shards = Number(sizeBytes !== undefined) - Number(before !== undefined);
    this.growth.push({ name: shard, shards, shardBytes: (sizeBytes ?? 0) - (before ?? 0) });
  }

  touch(path: Path): CachedRegister | undefined {
    const known = this.registers.get(path);
    if (known !== undefined) return known ?? undefined;
    if (!this.before.has(path)) this.before.set(path, this.#newest(path));
    return this.before.get(path);
  }

  of(path: Path): readonly VersionRow[] {
    return this.#tables.index.rows(path);
  }

  find(path: Path, operationId: string): VersionRow | undefined {
    const row = this.#tables.index.rowOf(path, operationId);
    return row && this.#own(path, row);
  }

  /** A damaged entry of the index may lead to another file's row, which must not be deleted or changed. */
  #own(path: Path, row: VersionRow): VersionRow {
    if (this.#isOwn(path, row)) return row;
    throw this.#tables.damage.refusal(`a record of ${path} is unreadable`);
  }

  #isOwn(path: Path, { sequence, operationId }: VersionRow): boolean {
    const { damage, index, rows } = this.#tables;
    if (index.isYoung(sequence)) return true;
    const stored = rows.indexed(path, sequence, "vote");
    if (stored && stored.operationId !== operationId) damage.note("paths", `an entry of ${path} names the wrong version`);
    return stored?.operationId === operationId;
  }

  contentOf({ sequence }: VersionRow): Uint8Array | null {
    return this.#tables.sql.content.row(sequence)?.[0] ?? null;
  }

  isBelow({ sequence }: VersionRow, { configuration, counter, node }: Ballot): boolean {
    return this.#tables.sql.isBelow.row(configuration, counter, node, sequence)?.[0] === 1;
  }

  append({ path, ballot, operationId, head, content, chosen }: NewRow, replaced: VersionRow | undefined): void {
    const { index, sql } = this.#tables;
    const before = this.touch(path);
    if (replaced !== undefined) index.remove(path, replaced);
    const sequence = ++this.#sequence;
    sql.insert.run(sequence, path, ballot.configuration, ballot.counter, ballot.node, operationId, head, content);
    this.written.push(summedRow({ sequence, path, ballot, operationId, head }));
    index.add(path, { sequence, operationId });
    if (before === undefined) this.#files += 1;
    this.logged.push(path);
    this.accepted.push({ sequence, chosen, before: before?.sequence });
    this.registers.set(path, { sequence, ballot, head, chosen, operationId, content: undefined });
  }

  prepend(path: Path, { operationId, head, content }: VersionBytes): void {
    const sequence = --this.#oldest;
    this.#tables.sql.insert.run(sequence, path, 0, 0, 0, operationId, head, content);
    this.written.push([sequence, path, 0, 0, 0, operationId, head]);
    this.#tables.index.add(path, { sequence, operationId });
  }

  rewrite({ sequence }: VersionRow, { operationId, head, content }: VersionBytes): void {
    const { damage, rows, sql, sums } = this.#tables;
    const row = rows.at(sequence, "vote");
    // A new checksum would make a damaged vote look intact.
    if (typeof row !== "object") throw damage.note("records", `record ${sequence} is unreadable`);
    sums.forget(sequence);
    sql.rewrite.run(operationId, head, content, sequence);
    this.written.push(summedRow({ ...row, operationId, head }));
  }

  trim(path: Path, row: VersionRow): void {
    if (this.#isOwn(path, row)) this.#tables.index.trim(path, row);
  }

  drop(path: Path): void {
    const { damage, index, sql } = this.#tables;
    const before = this.touch(path);
    if (before === undefined) return;
    // A row that the index has lost would stay, and become the accepted value after the rebuild.
    if (damage.has("paths")) throw damage.refusal(`the index of paths may not know all records of ${path}`);
    index.deleteTrimmed(); // after a crash, a trimmed row would be the accepted value
    for (const row of index.rows(path)) index.remove(path, this.#own(path, row));
    sql.putMeta.run("last", this.#sequence);
    this.#files -= 1;
    this.dropped.push(before.sequence);
    this.registers.set(path, null);
  }

  logErasure(path: Path, ballot: Ballot): void {
    this.#tables.garbage.erase(++this.#sequence, path, ballot);
    this.logged.push(path);
    this.#tables.sql.putMeta.run("last", this.#sequence);
  }
}
