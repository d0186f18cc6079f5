/** A DataNode's registers, change log, inline bytes and chunk index in SQLite. node-schema.ts defines the format. */

import { assert, codeOf } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import type { Histogram } from "../../../core/base/metrics/histogram.ts";
import { xxHash32 } from "../../../core/base/xxhash.ts";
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
  StoredRegister,
  StoredRow,
  StripeRow,
  WipeProgress,
} from "../../../core/datanode-ports.ts";
import { DAMAGED_HEAD, isKnownDamage } from "../../../core/datanode-ports.ts";
import { FREE_BYTES_MIN, MIB } from "../../../core/limits.ts";
import type { Log } from "../../../core/ports.ts";
import { sameBallot } from "../../../core/register/ballot.ts";
import { takePage } from "../../../core/store-page.ts";
import type { Ballot } from "../../../core/wire/generated/messages.ts";
import { type OwnedChunk, rowName } from "../../../core/wire/owned-chunk.ts";
import type { ShardName } from "../../../core/wire/stripe.ts";
import { highestSequence } from "../commit-rules.ts";
import { SLOW_FLUSH_MS } from "../files/group-flush.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { readWipeRecord, type WipeRecord } from "../pages/wipe-record.ts";
import { type Walk, walkToKey, walkToRow } from "../sqlite/btree-walk.ts";
import { LOW_DISK, logFileBytes } from "../sqlite/copy-guard.ts";
import { PagePrefetcher } from "../sqlite/page-prefetcher.ts";
import { type RewriteSizes, removeUnfinishedRewrite, rewriteDatabase } from "../sqlite/rewrite.ts";
import { Database, type DatabaseOptions, LARGE_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { storedCount } from "../stored-values.ts";
import { ChosenMarks } from "./chosen-marks.ts";
import { ChunkIndex } from "./chunk-index.ts";
import { ChunkCounter, type ChunkTotals, isFullyCounted, UNCOUNTED, withGrowth } from "./chunk-totals.ts";
import { DatabaseCare } from "./database-care.ts";
import type { Steps } from "./database-check.ts";
import { GarbageTables } from "./garbage-tables.ts";
import { HintTable } from "./hint-table.ts";
import { KnownDamage } from "./known-damage.ts";
import { LoggedChanges } from "./logged-changes.ts";
import { MetaSums } from "./meta-sums.ts";
import { NodeCommit, type NodeTables, type Totals } from "./node-commit.ts";
import { NodeMeta } from "./node-meta.ts";
import { NODE_MIGRATIONS, type NodeStatements, nodeStatements } from "./node-schema.ts";
import { NodeWipe } from "./node-wipe.ts";
import { PathIndex } from "./path-index.ts";
import { type CachedRegister, RegisterCache } from "./register-cache.ts";
import { StripeTables } from "./stripe-tables.ts";
import { SumTable } from "./sum-table.ts";
import { type VerifiedRow, VerifiedRows } from "./verified-rows.ts";

/**
 * A write-ahead log is checkpointed after a commit, at a length between these two. That takes about 3 ms, and later commits wait
 * for the disk. The length differs from node to node and from time to time. Otherwise replicas, which write the same, would all
 * pause at once, and no quorum could answer.
 */
const CHECKPOINT_BYTES_MIN = 3 * MIB;
const CHECKPOINT_BYTES_MAX = 7 * MIB;
/**
 * A checkpoint costs five flushes. So on a slow disk, a log of a few large commits grows until it has so many commits, or this
 * length. Other logs stay short, because a commit that extends the file of the log takes an extra flush.
 */
const LONG_LOG = { commits: 10, bytesMax: 24 * MIB } as const;
/** Recent accepts whose entries in the path index are kept in memory. A large store keeps more (path-index.ts). */
const YOUNG_ROWS_MAX = 8_192;
/** With up to this many accepts between two calls of `maintain`, the store counts as idle. */
const IDLE_ACCEPTS_MAX = 16;
/** A start waits for this many steps of the scans of the indexes, which is enough for a small store. */
const OPENING_STEPS = 16;

export interface NodeStoreOptions {
  /** How many recent rows the path index of a small store keeps in memory; the default is YOUNG_ROWS_MAX. */
  readonly youngMax?: number | undefined;
  /** The directory's encryption key; undefined if the directory is unencrypted. */
  readonly key?: SealingKey | undefined;
  readonly nowMs?: DatabaseOptions["nowMs"];
  readonly log?: Log;
}

/** Up to this many accepts, a commit to a fast disk is flushed on this thread. Another thread would cost more than the flush. */
const FLUSH_HERE_ACCEPTS = 2;
/** A disk counts as fast while a flush takes less than this. All other requests wait for a flush on this thread. */
const FLUSH_HERE_MS = 1;

/** The free pages that a database keeps for new rows, so that it does not shrink and grow all the time. */
const SLACK_BYTES = 32 * MIB;
const LOW_DISK_SLACK_BYTES = MIB;
/**
 * Thin rows need much less than the whole bytes before them (P75). So when none has been written for this many calls of `shrink`,
 * all free pages and the log's space are returned, unless they are less than this together.
 */
const AFTER_THINNING = { quietCalls: 10, bytesMin: MIB / 2 } as const;
const VACUUM_GAIN_BYTES_MIN = 4 * MIB;
/** A running DataNode rewrites its database only if at most this much is in use, because it is blocked meanwhile. */
const VACUUM_USED_BYTES_MAX = 64 * MIB;

export const DATABASE_OPTIONS: DatabaseOptions = {
  synchronous: "NORMAL",
  pageBytes: LARGE_PAGE_BYTES,
  shrinks: true,
  migrations: NODE_MIGRATIONS,
};

export class SqliteNodeStore implements NodeStore {
  readonly #database: Database;
  readonly #diskId: string;
  readonly #sql: NodeStatements;
  readonly #chunks: ChunkIndex;
  readonly #stripes: StripeTables;
  readonly #index: PathIndex;
  readonly #garbage: GarbageTables;
  readonly #meta: NodeMeta;
  /** The tables above, bundled for NodeCommit. */
  readonly #tables: NodeTables;
  #cache = new RegisterCache();
  readonly #prefetcher: PagePrefetcher;
  readonly #damage: KnownDamage;
  readonly #sums: SumTable;
  readonly #rows: VerifiedRows;
  readonly #care: DatabaseCare;
  /** Whether the disk had room at the last call of `shrink`. */
  #hasRoom = true;
  /** A second count of the chunk index, which replaces the totals when it is complete. */
  #recounted: ChunkTotals | undefined;
  #totals: Totals;
  /** The count of the chunk index has advanced. The stored totals are still right for the part that they cover. */
  #hasUnsavedTotals = false;
  readonly #marks: ChosenMarks;
  readonly #changes: LoggedChanges;
  /** A checkpoint, or a step of a wipe, that is not on stable storage yet. */
  #checkpointing: Promise<void> | undefined;
  /** The length of the write-ahead log at which the next checkpoint is due. */
  #checkpointBytes = CHECKPOINT_BYTES_MAX;
  /** The commits in the write-ahead log. */
  #loggedCommits = 0;
  #isDiskLow = false;
  /** The commit in progress. Reads must not show it yet. */
  #committing: NodeCommit | undefined;
  /** The sequence at the last call of `maintain`. */
  #maintainedSequence = 0;
  /** The calls of `shrink` since rows were last thinned. Undefined once their space has been returned. */
  #callsSinceThinning: number | undefined;
  #hasCommitted = false;
  #isClosed = false;
  readonly remains: NodeWipe;

  /**
   * Opens or creates the database of the disk `diskId`.
   * @throws QdfsError DATA_DIR_UNUSABLE (also if it belongs to another disk), DATA_DIR_LOCKED, STORAGE_FULL
   */
  static open(path: string, diskId: string, options: NodeStoreOptions = {}): SqliteNodeStore {
    const { key, nowMs } = options;
    removeUnfinishedRewrite(path);
    const wiped = readWipeRecord(path);
    const database = Database.open(path, { ...DATABASE_OPTIONS, key, nowMs });
    try {
      const store = database.reading(() => new SqliteNodeStore(database, diskId, wiped, options));
      database.settleLog(); // before anyone relies on what is read
      store.#care.rebuild();
      return store;
    } catch (error) {
      database.close();
      throw error;
    }
  }

  /** Rewrites a database that is not open, so that it no longer `needsRewrite`. @throws as rewriteDatabase */
  static rewrite(path: string, key: SealingKey | undefined, dryRun: boolean): RewriteSizes {
    return rewriteDatabase(path, { ...DATABASE_OPTIONS, key }, dryRun);
  }

  private constructor(database: Database, diskId: string, wiped: WipeRecord, options: NodeStoreOptions) {
    const { youngMax = YOUNG_ROWS_MAX, key, nowMs, log } = options;
    this.#database = database;
    this.#prefetcher = new PagePrefetcher({ open: () => database.pageFile(), pageBytes: database.pageBytes, nowMs, log });
    // The prefetcher cannot parse encrypted pages, and needs system calls of Linux.
    if (key !== undefined || process.platform !== "linux") this.#prefetcher.stop();
    this.#diskId = diskId;
    this.#sql = nodeStatements(database);
    this.#stripes = new StripeTables(database);
    this.#chunks = new ChunkIndex(this.#sql, this.#stripes);
    const metaSums = new MetaSums(database, this.#sql);
    metaSums.verify();
    this.#meta = new NodeMeta(database, this.#sql, diskId);
    this.#damage = new KnownDamage(database, this.#sql);
    if (metaSums.isWrong("indexed")) this.#damage.note("paths", "its last sequence does not match its checksum");
    this.#sums = new SumTable(database, this.#sql, this.#damage);
    this.#rows = new VerifiedRows(database, this.#sums, this.#damage);
    const lastRow = storedCount(this.#sql.lastSequence.row()?.[0] ?? 0, "last sequence", database.path);
    const highest = Math.max(lastRow, this.#sums.last ?? 0);
    const sequence = Math.max(highest, storedCount(this.#sql.meta.row("last")?.[0] ?? 0, "last sequence", database.path));
    if (sequence === 0) this.#sums.through = 0;
    this.#index = new PathIndex(database, sequence, youngMax, this.#rows, this.#damage);
    this.#garbage = new GarbageTables(database, this.#sql, this.#damage);
    this.#tables = {
      sql: this.#sql,
      chunks: this.#chunks,
      stripes: this.#stripes,
      index: this.#index,
      garbage: this.#garbage,
      hints: new HintTable(database),
      counter: new ChunkCounter(database, this.#sql),
      meta: this.#meta,
      metaSums,
      rows: this.#rows,
      sums: this.#sums,
      damage: this.#damage,
    };
    this.remains = new NodeWipe(
      {
        database,
        tables: this.#tables,
        key,
        log,
        sequence: () => this.sequence,
        tryWrite: (write) => this.#tryWrite(write),
        surplusBytes: () => (this.needsRewrite() ? 0 : this.reusableBytes() - SLACK_BYTES),
        shrinkStep: () => this.#shrinkStep(),
      },
      wiped,
    );
    const oldest = Math.min(0, this.#damage.attempt("records", () => this.#sql.firstSequence.row()?.[0]) ?? 0);
    this.#totals = {
      sequence,
      oldest,
      files: this.#index.countFiles(),
      ...this.#tables.counter.load(),
    };
    this.#care = new DatabaseCare(
      {
        database,
        tables: this.#tables,
        sequence: () => this.sequence,
        tryWrite: (write) => this.#tryWrite(write),
        reindexed: () => {
          this.#cache = new RegisterCache();
          this.#totals = { ...this.#totals, files: this.#index.countFiles() };
          log?.warn("the damaged index of paths was rebuilt", { path: database.path });
        },
        recount: () => this.#recount(),
      },
      nowMs,
    );
    for (let step = 0; step < OPENING_STEPS; step += 1) this.#scanIndexes();
    const marks = metaSums.isWrong("chosen") ? undefined : this.#sql.meta.row("chosen")?.[0];
    this.#marks = new ChosenMarks(typeof marks === "string" ? marks : "", sequence, (after) => this.#acceptedAfter(after));
    this.#changes = new LoggedChanges(this.#tables, sequence, {
      newest: (path) => this.#newest(path),
      stored: (path, at) => this.#decoded(this.#rows.accepted(path, at, "head")),
    });
  }

  /** The sequences of the rows that may be accepted values. An unreadable row may become readable again, so it counts. */
  #acceptedAfter(after: number): readonly number[] {
    const rows = this.#rows.scan(after, this.sequence, "vote").filter((row) => !this.#isReplaced(row));
    const readable = [...rows.map(({ sequence }) => sequence)];
    return [...readable, ...this.#damage.rows.keys().filter((sequence) => sequence > after)];
  }

  /** Whether the row's file certainly has a later one. */
  #isReplaced({ path, sequence }: VerifiedRow): boolean {
    return (this.#damage.attempt("paths", () => this.#index.newest(path)) ?? sequence) > sequence;
  }

  #scanIndexes(): boolean {
    const counted = isFullyCounted(this.#totals) ? undefined : this.#countMore(this.#totals);
    if (counted === undefined) return this.#index.fillFilter() || this.#care.openingStep();
    this.#totals = { ...this.#totals, ...counted };
    return true;
  }

  #countMore(totals: ChunkTotals): ChunkTotals | undefined {
    return this.#damage.attempt("chunks", () => this.#tables.counter.countMore(totals));
  }

  *#recount(): Steps {
    for (this.#recounted = UNCOUNTED; this.#recounted && !isFullyCounted(this.#recounted); yield)
      this.#recounted = this.#countMore(this.#recounted);
    this.#totals = { ...this.#totals, ...this.#recounted };
    this.#recounted = undefined;
    this.#hasUnsavedTotals = true;
  }

  checkStep(begins: boolean): boolean {
    assert(this.#committing === undefined, "the database is only checked between commits");
    if (begins) this.#care.beginCheck();
    return this.#checkpointing !== undefined || this.#damage.guard("tables", () => this.#care.checkStep());
  }

  continueOpening(): boolean {
    assert(this.#committing === undefined, "indexes are only scanned between commits");
    this.#hasUnsavedTotals ||= !isFullyCounted(this.#totals);
    return this.#database.reading(() => this.#scanIndexes());
  }

  prefetch(path: Path, withContent: boolean): Promise<void> | undefined {
    if (!this.#prefetcher.isActive) return undefined;
    const known = this.#cache.get(path);
    const isCached = known === null || (known !== undefined && (!withContent || hasContent(known)));
    return isCached ? undefined : this.#prefetcher.prefetch(this.#walk(path, known?.sequence, withContent));
  }

  /** The pages that `register` or `current` reads. The roots are looked up each time, because a VACUUM moves them. */
  *#walk(path: Path, knownSequence: number | undefined, withContent: boolean): Walk {
    const rootOf = (table: string): number => this.#sql.rootPage.row(table)?.[0] ?? 1;
    if (knownSequence === undefined && this.#index.needsTable(path)) yield* walkToKey(rootOf("paths"), path);
    const sequence = knownSequence ?? this.#damage.attempt("paths", () => this.#index.newest(path));
    if (sequence !== undefined) yield* walkToRow(rootOf("accepted"), sequence, withContent);
  }

  /** Runs a read of the kind that `prefetch` can prepare. */
  #lookUp<T>(read: () => T): T {
    return this.#prefetcher.timed(() => this.#database.reading(read));
  }

  register(path: Path): StoredRegister | undefined {
    return this.#newest(path);
  }

  /** The committed accepted value. Also adds it to the cache. */
  #newest(path: Path): CachedRegister | undefined {
    if (this.#committing?.before.has(path)) return this.#committing.before.get(path);
    const known = this.#cache.get(path);
    if (known === null) this.#damage.requireReliable(path, undefined);
    if (known !== undefined) return known ?? undefined;
    return this.#lookUp(() => {
      const sequence = this.#index.confirmedNewest(path);
      const row = sequence === undefined ? undefined : this.#rows.accepted(path, sequence, "head");
      return this.#cache.keep(path, row === undefined ? null : this.#decoded(row)) ?? undefined;
    });
  }

  current(path: Path): (StoredRegister & { readonly content: Uint8Array | null }) | undefined {
    assert(!this.#committing?.before.has(path), "a file's bytes are not read while an accept of it is being flushed (P1)");
    const known = this.#cache.get(path);
    if (known === null) this.#damage.requireReliable(path, undefined);
    if (known === null) return undefined;
    if (known !== undefined && hasContent(known)) return known;
    return this.#lookUp(() => {
      const sequence = known?.sequence ?? this.#index.confirmedNewest(path);
      if (sequence === undefined) {
        this.#cache.keep(path, null);
        return undefined;
      }
      // A cached head is verified already, and readers verify the content with it.
      const register = known ?? this.#decoded(this.#rows.accepted(path, sequence, "head"));
      const found = { ...register, content: this.#damage.guard("records", () => this.#sql.content.row(sequence)?.[0] ?? null) };
      this.#cache.keep(path, found);
      return found;
    });
  }

  content(path: Path, operationId: string): Uint8Array | undefined {
    const known = this.#cache.get(path);
    if (known && known.operationId === operationId && known.content !== undefined) return known.content ?? undefined;
    return this.#damage.guard("records", () => {
      const row = this.#index.rowOf(path, operationId);
      return row && (this.#sql.content.row(row.sequence)?.[0] ?? undefined);
    });
  }

  sequenceOf(path: Path, operationId: string): number | undefined {
    return this.#damage.attempt("paths", () => this.#index.rowOf(path, operationId)?.sequence);
  }

  /**
   * The transaction runs at once, and the flush that makes it durable runs on another thread. Reads show the commit only after
   * the flush. So if the flush fails, no caller has seen any of it, and the failure is final.
   */
  async commit(writes: NodeWrites): Promise<void> {
    assert(this.#committing === undefined, "one commit at a time");
    this.#committing = this.#newCommit(writes);
    if (writes.contents?.some(({ thinsAt }) => thinsAt !== undefined)) this.#callsSinceThinning = 0;
    try {
      await this.#commit(writes);
    } finally {
      this.#committing = undefined;
    }
  }

  #newCommit(writes: NodeWrites): NodeCommit {
    return new NodeCommit(this.#tables, writes, this.#totals, (path) => this.#newest(path));
  }

  /** Runs the transaction of a commit. If the disk is full, it leaves a fresh commit behind for another try. */
  #write(writes: NodeWrites): NodeCommit {
    const commit = this.#committing;
    assert(commit !== undefined, "a commit is in progress");
    // After a fork, the records of other disks reveal it, and the marks tell the restore which heads to keep (P34).
    const saving = this.#marks.isWorthSaving(writes.heard !== undefined);
    const logBytes = logBytesOf(writes, this.#database.pageBytes);
    if (this.#database.isCheckpointDue(this.#dueBytes - logBytes)) this.#database.expectCheckpoint();
    try {
      this.#index.transaction(() => {
        if (saving) this.#sql.putMeta.run("chosen", this.#marks.text());
        commit.write();
        if (this.remains.isPurging && this.#damage.isEmpty) this.#index.deleteTrimmed(); // a crash would bring them back
      }, logBytes);
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      this.#committing = this.#newCommit(writes);
      this.#checkpointBytes = 1; // the log cannot grow, so it should be overwritten from its start as soon as possible
      this.#deleteTrimmed();
      throw error;
    }
    if (saving) this.#marks.saved();
    return commit;
  }

  async #commit(writes: NodeWrites): Promise<void> {
    const totals = this.#totals;
    if (this.#checkpointing !== undefined) await this.#checkpointing;
    this.#tryWrite(() => this.#index.foldBeforeCommit(this.#totals, writes.accepts.length));
    if (this.#sums.isWorthSaving && this.#tryWrite(() => this.#sums.save())) this.#saveMetaSums();
    if (!this.#damage.isEmpty) {
      this.#care.beforeCommit(writes.accepts.length);
      this.#tryWrite(() => this.#damage.save());
    }
    // A rebuild of the index may have corrected the totals.
    if (this.#totals !== totals) this.#committing = this.#newCommit(writes);
    this.#loggedCommits += 1;
    const commit = this.#damage.guard("tables", () => this.#database.withReserve(() => this.#write(writes)));
    // A checkpoint needs a flushed log, and bounds it.
    if (!writes.skipsFlush || this.#database.isCheckpointDue(this.#dueBytes)) {
      const bulkRows = writes.chunks.length + (writes.stripes?.length ?? 0) + (writes.shards?.length ?? 0);
      const isSmall = writes.accepts.length <= FLUSH_HERE_ACCEPTS && bulkRows === 0;
      if (isSmall && this.flushMs < FLUSH_HERE_MS) this.#database.syncNow();
      else await this.#database.sync();
      this.#checkpointIfDue();
    }
    commit.before.clear();
    for (const sequence of commit.dropped) this.#marks.dropped(sequence);
    for (const { sequence, chosen, before } of commit.accepted) this.#marks.accepted(sequence, chosen, before);
    for (const path of commit.logged) this.#changes.push(path);
    for (const { path } of writes.contents ?? []) this.#forgetContent(path);
    for (const [path, register] of commit.registers) this.#cache.keep(path, register);
    const wasSummed = this.#sums.through >= this.sequence;
    this.#totals = commit.totals;
    if (wasSummed) this.#sums.through = this.sequence;
    for (const row of commit.written) this.#sums.add(row);
    for (const { before } of commit.accepted) if (before !== undefined) this.#damage.clearRow(before);
    this.#recounted &&= withGrowth(this.#recounted, commit.growth);
    this.#meta.keep(writes);
    this.remains.noteTrims(writes.trims);
    this.#hasCommitted = true;
  }

  /** The length of the log at which a checkpoint is due now. */
  get #dueBytes(): number {
    const mayGrow = this.#checkpointBytes >= CHECKPOINT_BYTES_MIN && !this.#isDiskLow && this.flushMs >= SLOW_FLUSH_MS;
    return mayGrow && this.#loggedCommits < LONG_LOG.commits ? LONG_LOG.bytesMax : this.#checkpointBytes;
  }

  /** Called when every transaction is durable. No other transaction may run until the checkpoint has ended. */
  #checkpointIfDue(): void {
    if (!this.#database.isCheckpointDue(this.#dueBytes)) return;
    this.#loggedCommits = 0;
    const scatter = xxHash32(`${this.#diskId} ${this.#totals.sequence}`);
    this.#checkpointBytes = CHECKPOINT_BYTES_MIN + (scatter % (CHECKPOINT_BYTES_MAX - CHECKPOINT_BYTES_MIN));
    try {
      const flushed = this.#database.withReserve(() => this.#database.checkpoint());
      this.#checkpointing = flushed.then(() => {
        this.#checkpointing = undefined;
      });
      this.#checkpointing.catch(() => undefined); // the next commit reports the failure
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error; // a full disk is no problem here: the log has everything
    }
  }

  /** The cached bytes of the file may have been replaced. */
  #forgetContent(path: Path): void {
    const known = this.#cache.get(path);
    if (known) this.#cache.keep(path, { ...known, content: undefined });
  }

  /** Runs a write that can wait, and returns false if a full disk or damage has prevented it. */
  #tryWrite(write: () => void): boolean {
    try {
      this.#damage.guard("tables", write);
      return true;
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL" && !isKnownDamage(error)) throw error;
      return false;
    }
  }

  /** Frees the space of all trimmed rows, if the disk has room to log the deletion. */
  #deleteTrimmed(): void {
    if (!this.#index.hasTrimmed) return;
    this.#tryWrite(() => this.#index.transaction(() => this.#index.deleteTrimmed(), CHECKPOINT_BYTES_MAX));
  }

  damage(): readonly Damage[] {
    return this.#damage.list();
  }

  reportDamage(part: DamagedPart, why: string): void {
    this.#damage.note(part, why);
  }

  unmarkedSequences(): readonly number[] {
    return this.#marks.open;
  }

  choose(path: Path, ballot: Ballot): boolean {
    const accepted = this.#newest(path);
    if (accepted === undefined || !sameBallot(accepted.ballot, ballot)) return false;
    accepted.chosen = true;
    this.#marks.choose(accepted.sequence);
    return true;
  }

  get flushTimes(): Histogram {
    return this.#database.flushTimes;
  }

  /** How long the disk currently needs for a flush. */
  get flushMs(): number {
    return this.#database.flushLatency.shortestMs;
  }

  get sequence(): number {
    return this.#totals.sequence;
  }

  changesAfter(sequence: number, limit: number): ChangePage {
    assert(
      this.#committing === undefined,
      "the log is only read between commits: otherwise rows that a flush replaces would be missing",
    );
    return this.#changes.after(sequence, this.#totals.sequence, limit);
  }

  pathsAfter(after: string, limit: number, verifiesAll = false): readonly Path[] {
    assert(this.#committing === undefined, "files are only scanned between commits");
    return this.#damage.guard("paths", () => this.#index.pathsAfter(after, limit, verifiesAll));
  }

  held(path: Path): HeldFile | undefined {
    assert(this.#committing === undefined, "files are only scanned between commits");
    return this.#damage.guard("records", () => {
      const rows = this.#index.rows(path);
      const newest = highestSequence(rows);
      this.#damage.requireReliable(path, newest);
      if (newest === undefined || newest <= 0) return undefined;
      const { sequence, ballot, head, chosen } = this.#decoded(this.#rows.accepted(path, newest, "head"));
      const here = rows.filter((each) => typeof this.#sql.contentBytes.row(each.sequence)?.[0] === "number");
      return { path, sequence, ballot, head, chosen, contents: here.map(({ operationId }) => operationId) };
    });
  }

  chunksAfter(after: string, limit: number): readonly ChunkRow[] {
    assert(this.#committing === undefined, "chunks are only scanned between commits");
    return this.#damage.guard("chunks", () => this.#chunks.after(after, limit));
  }

  get diskState(): DiskState {
    return this.#meta.committed;
  }

  addIncarnation(incarnation: string, from: number): void {
    this.#meta.addIncarnation(incarnation, from);
  }

  get commits(): number {
    return this.#totals.sequence + this.diskState.unloggedCommits;
  }

  erasures(): ReadonlyMap<number, Erasure> {
    return this.#database.reading(() => this.#garbage.erasures());
  }

  doomed(): readonly OwnedChunk[] {
    return this.#database.reading(() => this.#garbage.doomed());
  }

  hint(key: string): string | undefined {
    return this.#damage.attempt("tables", () => this.#tables.hints.get(key));
  }

  hintsAfter(after: string, limit: number): readonly Hint[] {
    return this.#damage.attempt("tables", () => this.#tables.hints.after(after, limit)) ?? [];
  }

  cursor(diskId: string): number {
    return this.#damage.attempt("tables", () => this.#meta.cursor(diskId)) ?? 0;
  }

  rowsOfChunk(chunk: ChunkId, limit?: number, from?: Path): readonly ChunkRow[] {
    const read = (count?: number) => this.#damage.guard("chunks", () => this.#chunks.rowsOf(chunk, count, from));
    const rows = read(limit);
    const coming = this.#committing?.newChunks;
    if (coming === undefined || !rows.some((row) => coming.has(rowName(row)))) return rows;
    // Rows that are not on disk yet must not use up the limit, or an owned chunk would seem to have no owner.
    return read(limit && limit + coming.size)
      .filter((row) => !coming.has(rowName(row)))
      .slice(0, limit);
  }

  mayHideOwner(row: ChunkRow): boolean {
    return this.#damage.attempt("chunks", () => this.#chunks.mayHideOwner(row)) ?? true;
  }

  stripeOf(chunk: ChunkId): StripeRow | undefined {
    return this.#damage.guard("chunks", () => this.#stripes.stripeOf(chunk));
  }

  stripesAfter(after: ChunkId, limit: number): readonly StripeRow[] {
    return this.#damage.guard("chunks", () => this.#stripes.stripesAfter(after, limit));
  }

  shardBytes(shard: ShardName): number | undefined {
    return this.#damage.guard("chunks", () => this.#stripes.shardBytes(shard));
  }

  shardsAfter(after: ShardName, limit: number): readonly ShardRow[] {
    return this.#damage.guard("chunks", () => this.#stripes.shardsAfter(after, limit));
  }

  shardUsage(): { readonly shards: number; readonly sizeBytes: number } {
    const { shards, shardBytes, countedThrough } = this.#totals;
    // A node without shards may be removed, so an unfinished count must not report none.
    const uncounted = isFullyCounted(this.#totals)
      ? 0
      : (this.#damage.attempt("chunks", () => this.shardsAfter(countedThrough, 1).length) ?? 1);
    return { shards: shards + uncounted, sizeBytes: shardBytes };
  }

  rowsAfter(after: number, through: number, limit: number): readonly StoredRow[] {
    const stored = this.#rows.scan(after, Math.min(through, this.#totals.sequence), "content");
    const left = stored.filter(({ sequence }) => !this.#index.isTrimmed(sequence));
    return takePage(left, limit).map(({ sequence, path, operationId, head, content }) => {
      const held = this.#damage.attempt("paths", () =>
        this.#index.newest(path) === sequence ? this.#index.rows(path).map((row) => row.operationId) : undefined,
      );
      return { sequence, path, operationId, head, content, held };
    });
  }

  headsAfter(after: number, limit: number): readonly Pick<StoredRow, "sequence" | "path" | "head">[] {
    assert(this.#committing === undefined, "files are only scanned between commits");
    const rows = this.#rows
      .scan(after, this.sequence, "head")
      .filter((row) => row.head !== DAMAGED_HEAD || !this.#isReplaced(row));
    const page = takePage(rows, limit);
    for (const row of page) if (row.head === DAMAGED_HEAD) this.#rows.noteHead(row);
    return page.map(({ sequence, path, head }) => ({ sequence, path, head }));
  }

  acceptedRow(path: Path): StoredRow | undefined {
    assert(!this.#committing?.before.has(path), "a file's rows are not read while an accept of it is being flushed (P1)");
    return this.#database.reading(() => {
      const rows = this.#index.rows(path);
      const sequence = this.#index.newest(path);
      if (sequence === undefined) return undefined;
      // This notes damage of the other rows. Their contents could take hundreds of MiB, so they are not loaded.
      for (const row of rows) if (row.sequence !== sequence) this.#rows.indexed(path, row.sequence, "head");
      const { operationId, head, content } = this.#rows.accepted(path, sequence, "content");
      return { sequence, path, operationId, head, content, held: rows.map((row) => row.operationId) };
    });
  }

  usage(): { readonly files: number; readonly bytes: number } {
    const { files, chunkBytes, shardBytes } = this.#totals;
    return { files, bytes: this.#database.usedBytes() + chunkBytes + shardBytes };
  }

  copyBytes(): number {
    return this.#totals.chunkBytes;
  }

  reusableBytes(): number {
    return this.#database.freePagesBytes();
  }

  needsRewrite(): boolean {
    return !this.#database.shrinks;
  }

  shrink(freeBytes: number, isLow: boolean): boolean {
    this.#hasRoom = freeBytes >= FREE_BYTES_MIN;
    this.#isDiskLow = isLow || !this.#hasRoom;
    if (this.#committing !== undefined || this.#checkpointing !== undefined) return true;
    if (isLow) this.#deleteTrimmed();
    const reusableBytes = this.reusableBytes();
    if (!this.#isDiskLow && this.#hasThinningEnded(reusableBytes)) return this.#returnAllSpace(reusableBytes);
    if (reusableBytes <= (isLow ? LOW_DISK_SLACK_BYTES : SLACK_BYTES)) return false;
    if (this.needsRewrite()) {
      const usedBytes = this.#database.usedBytes();
      const isWorthIt = isLow && this.#damage.isEmpty && reusableBytes >= Math.max(usedBytes, VACUUM_GAIN_BYTES_MIN);
      if (!isWorthIt || usedBytes > Math.min(freeBytes / 2, VACUUM_USED_BYTES_MAX)) return false;
      this.#database.copyGuard.giveUp(LOW_DISK);
      this.#tryWrite(() => this.#database.vacuum());
      return false;
    }
    // If the disk would stay full, the last pages are of more use here, where small files can still be stored in them.
    if (freeBytes + reusableBytes < FREE_BYTES_MIN && reusableBytes <= SLACK_BYTES / 2) return false;
    if (isLow) this.#database.copyGuard.giveUp(LOW_DISK);
    return this.#shrinkStep();
  }

  #hasThinningEnded(reusableBytes: number): boolean {
    if (this.#callsSinceThinning === undefined || ++this.#callsSinceThinning <= AFTER_THINNING.quietCalls) return false;
    if (reusableBytes + logFileBytes(this.#database.path) >= AFTER_THINNING.bytesMin) return true;
    this.#callsSinceThinning = undefined;
    return false;
  }

  /** Returns some free pages, or truncates the log when none is left. */
  #returnAllSpace(reusableBytes: number): boolean {
    const database = this.#database;
    if (reusableBytes > 0 && !this.needsRewrite()) return this.#shrinkStep();
    if (database.copyGuard.postpones()) return false;
    this.#callsSinceThinning = undefined;
    this.#checkpointing = database
      .applyLog()
      .then(() => database.flushing(database.emptyLog()))
      .catch((error: unknown) => {
        if (codeOf(error) !== "STORAGE_FULL" && !this.#isClosed) throw error;
      })
      .then(() => {
        this.#checkpointing = undefined;
      });
    this.#checkpointing.catch(() => undefined); // the next commit reports the failure
    return false;
  }

  #shrinkStep(): boolean {
    if (this.#database.copyGuard.postpones()) return false;
    this.#database.expectCheckpoint();
    if (!this.#tryWrite(() => this.#database.withReserve(() => this.#database.shrinkStep()))) return false;
    this.#database.syncNow();
    this.#checkpointBytes = 1;
    this.#checkpointIfDue();
    return true;
  }

  fileCopyLapse(): string {
    return this.#database.copyGuard.lapse;
  }

  maintain(): void {
    const isIdle = this.sequence - this.#maintainedSequence <= IDLE_ACCEPTS_MAX;
    this.#maintainedSequence = this.sequence;
    if (this.#committing !== undefined || this.#checkpointing !== undefined) return; // commits do this themselves
    this.#tryWrite(() => this.#care.maintain(this.#hasRoom));
    this.#tryWrite(() => this.#sums.save());
    this.#tryWrite(() => this.#damage.save());
    this.#damage.attempt("tables", () => {
      if (this.#marks.unsaved) this.#saveMarks();
      if (this.#hasUnsavedTotals) this.#saveTotals();
      if (isIdle) this.#index.foldWhileIdle(this.#totals);
    });
    this.#saveMetaSums();
    if (!this.#database.isCheckpointDue(this.#dueBytes)) return;
    this.#database.syncNow();
    this.#checkpointIfDue();
  }

  get hasWorkLeft(): boolean {
    return this.#care.hasWorkLeft;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#prefetcher.stop();
    try {
      this.#deleteTrimmed();
      if (this.#marks.unsaved) this.#tryWrite(() => this.#saveMarks()); // losing the marks only costs time
      this.#tryWrite(() => this.#sums.save());
      this.#tryWrite(() => this.#damage.save());
      if (this.#hasCommitted) this.#saveMetaSums();
    } finally {
      this.#database.close();
    }
    this.remains.saveRecord();
  }

  wipeAfter(): () => void {
    return this.remains.announce();
  }

  async wipeStep(): Promise<WipeProgress> {
    assert(this.#committing === undefined, "the database is only wiped between commits");
    if (this.remains.isIdle) return "done";
    if (this.#checkpointing !== undefined) return await this.#checkpointing.then(() => "advanced");
    if (this.remains.isBlocked) return "waiting";
    const prepared = this.remains.prepare();
    if (prepared !== undefined) return prepared;
    let progress: WipeProgress = "advanced";
    this.#checkpointing = this.remains
      .step()
      .catch((error: unknown): WipeProgress => {
        if (!this.#isClosed) throw error;
        return "waiting";
      })
      .then((made) => {
        progress = made;
        this.#checkpointing = undefined;
      });
    await this.#checkpointing;
    return progress;
  }

  #saveMetaSums(): void {
    if (this.#hasRoom) this.#tryWrite(() => this.#tables.metaSums.save());
  }

  #saveTotals(): void {
    this.#hasUnsavedTotals = false; // if the disk is full, the next start counts this part again
    this.#database.transaction(() => this.#tables.counter.save(this.#totals), this.#database.pageBytes);
  }

  #saveMarks(): void {
    this.#database.transaction(() => this.#sql.putMeta.run("chosen", this.#marks.text()), this.#database.pageBytes);
    this.#marks.saved();
  }

  #decoded({ sequence, ballot, operationId, head }: VerifiedRow): CachedRegister {
    return { sequence, ballot, head, chosen: this.#marks.has(sequence), operationId, content: undefined };
  }
}

function hasContent(register: CachedRegister): register is CachedRegister & { readonly content: Uint8Array | null } {
  return register.content !== undefined;
}

/** Approximate growth of the write-ahead log: the accepted data, and a page for each trim and chunk. */
function logBytesOf(
  { accepts, trims, chunks, contents = [], dropped = [], erased = [], stripes = [], shards = [], hints = [] }: NodeWrites,
  pageBytes: number,
): number {
  let bytes = (2 + trims.length + chunks.length + dropped.length + 2 * (contents.length + erased.length)) * pageBytes;
  bytes += (stripes.length + shards.length) * pageBytes;
  for (const [key, value = ""] of hints) bytes += 2 * (key.length + value.length);
  for (const { head, content } of contents) bytes += head.length + content.length;
  for (const { head, content, earlier = [] } of accepts)
    for (const row of [{ head, content }, ...earlier]) bytes += row.head.length + (row.content?.length ?? 0);
  return bytes;
}
