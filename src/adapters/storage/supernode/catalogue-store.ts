/** The catalogue in SQLite. catalogue-schema.ts defines its format. */

import { randomBytes } from "node:crypto";
import { codeOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { PageCache } from "../../../core/base/memory/page-cache.ts";
import { isInternalName, isMarker, markerOf } from "../../../core/base/register-name.ts";
import { savingsOf } from "../../../core/base/savings.ts";
import { MIB } from "../../../core/limits.ts";
import { compareBallots } from "../../../core/register/ballot.ts";
import type {
  CatalogueFile,
  CatalogueLog,
  CataloguePage,
  CatalogueQuery,
  CatalogueStore,
  CatalogueTotals,
  CatalogueUsage,
  CatalogueWrites,
  ErasedFile,
  FoundNames,
  HeardCommits,
  ListedChange,
  ListedFile,
  NamesQuery,
} from "../../../core/supernode-ports.ts";
import { Kind, type NameEntry } from "../../../core/wire/generated/messages.ts";
import {
  firstAfter,
  type LogDraft,
  type LoggedFile,
  noteErased,
  noteListed,
  parseSteps,
  SEQUENCE_LEAP,
  sequenceOf,
  stepsText,
} from "../catalogue-log.ts";
import { DirectoryChanges } from "../directory-times.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { groupEntry, namePage } from "../name-page.ts";
import { DatabaseWipe } from "../pages/database-wipe.ts";
import { readWipeRecord } from "../pages/wipe-record.ts";
import { checkIntegrity, type OnDamage, openReplaceable } from "../sqlite/replaceable.ts";
import { Database, damaged, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { TableSums } from "../sqlite/table-sums.ts";
import { storedBallot, storedCount } from "../stored-values.ts";
import { CatalogueCheck } from "./catalogue-check.ts";
import { type Count, Counts, type DirectoryPath, directoryOf, sumOf } from "./catalogue-count.ts";
import { listPage } from "./catalogue-list.ts";
import { readNameRows } from "./catalogue-names.ts";
import {
  CATALOGUE_MIGRATIONS,
  catalogueStatements,
  checkedFileRow,
  checkedListedRow,
  type FileRow,
  type ListedRow,
  MOVED_BIT,
  savingsIn,
  summedKind,
} from "./catalogue-schema.ts";
import { DeletedTotals, isSelected, type Selection } from "./deleted-totals.ts";

/** Directory ids that the catalogue caches. A directory that was written to is likely to be written to again. */
const DIRECTORIES_CACHED = 65_536;

/** The column `kind` of a regular file also holds its labels, above the lowest byte. */
const LABELS_SHIFT = 8;

/** A catalogue up to this size, about 6,000 files, is checked completely when it is opened. */
const CHECKED_AT_OPEN_BYTES_MAX = 2 * MIB;

export class SqliteCatalogueStore implements CatalogueStore {
  readonly #database: Database;
  readonly #sql: ReturnType<typeof catalogueStatements>;
  /** Ids of directories. An id stays the same as long as the directory exists. */
  readonly #ids = new BoundedCache<DirectoryPath, number>(DIRECTORIES_CACHED);
  readonly #totals: Map<number, CatalogueTotals>;
  readonly #deleted = new DeletedTotals();
  readonly #cursors: Map<string, number>;
  readonly #wholeSince: Map<string, number>;
  readonly allHeard = new Map<string, HeardCommits>();
  readonly #sums: TableSums;
  readonly #wipe: DatabaseWipe;
  #check: CatalogueCheck | undefined;
  /** True if opening has checked the whole catalogue, and has found no rows that still need checksums. */
  readonly wasChecked: boolean;
  #log: LogDraft;
  /** True once the jump in sequence numbers that this process made at its start (SEQUENCE_LEAP) is on stable storage. */
  #hasLeapt = false;
  /**
   * The pages that were read since the last write. Many clients want the same one at once, because their listings waited for the
   * same answers of the DataNodes. They share it, so that it is encoded only once, too (wire/known-pages.ts).
   */
  readonly #lists = new PageCache<CataloguePage>();
  readonly #names = new PageCache<FoundNames>();

  /**
   * Opens or creates the catalogue. A damaged one is set aside: the change logs fill the new one.
   * `key`: the directory's key, if any. @throws QdfsError DATA_DIR_UNUSABLE (of a newer format), DATA_DIR_LOCKED, STORAGE_FULL
   */
  static open(path: string, key?: SealingKey, onDamage?: OnDamage): SqliteCatalogueStore {
    return openReplaceable(path, () => new SqliteCatalogueStore(path, key), onDamage);
  }

  private constructor(path: string, key: SealingKey | undefined) {
    const wiped = readWipeRecord(path);
    this.#database = Database.open(path, {
      synchronous: "NORMAL",
      pageBytes: SMALL_PAGE_BYTES,
      migrations: CATALOGUE_MIGRATIONS,
      key,
    });
    try {
      // Without this, SQLite takes the zeroed part of a page for rows.
      this.#database.prepare("PRAGMA cell_size_check = ON").run();
      this.#wipe = new DatabaseWipe(this.#database, key, wiped);
      this.#sums = new TableSums(this.#database);
      for (const table of ["cursors", "heard", "log", "erasures", "whole_since"]) this.#sums.verify(table);
      this.#sql = this.#database.reading(() => catalogueStatements(this.#database));
      this.#totals = this.#database.reading(() => this.#readTotals());
      this.#cursors = this.#database.reading(() => this.#readCursors());
      this.#log = this.#database.reading(() => this.#readLog());
      this.#wholeSince = new Map(this.#database.reading(() => this.#sql.wholeSince.rows()));
      for (const [disk, run, commits] of this.#database.reading(() => this.#sql.heard.rows()))
        this.allHeard.set(disk, { run, commits: storedCount(commits, "commit count", path) });
      this.wasChecked = this.#database.reading(() => this.#database.usedBytes() <= CHECKED_AT_OPEN_BYTES_MAX && this.#checkAll());
    } catch (error) {
      this.#database.close();
      throw error;
    }
  }

  #checkAll(): boolean {
    checkIntegrity(this.#database);
    let missing = 0;
    for (const check = new CatalogueCheck(this.#database); !check.isDone;) missing += check.step(this.#totals).length;
    return missing === 0;
  }

  /**
   * Checks the next rows, and adds the checksums that they lack. Returns true when the whole catalogue has been checked.
   * @throws QdfsError DATA_DIR_UNUSABLE
   */
  checkStep(): boolean {
    const check = this.#check ?? new CatalogueCheck(this.#database);
    this.#check = undefined; // a check that fails cannot be continued
    const missing = this.#database.reading(() => check.step(this.#totals));
    if (!check.isDone) this.#check = check;
    const addSums = (): void => {
      for (const row of missing) this.#sql.putKind.run(...row);
    };
    try {
      if (missing.length > 0) this.#database.transaction(addSums, missing.length * this.#database.pageBytes);
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error; // the next check adds them
    }
    return check.isDone;
  }

  apply(writes: CatalogueWrites): void {
    this.#database.withReserve(() => this.#apply(writes));
  }

  #apply(writes: CatalogueWrites): void {
    this.#forgetPages();
    const counts = new Counts();
    const changes = new DirectoryChanges();
    const log = { ...this.#log, ...(writes.erased?.length && { erased: new Map(this.#log.erased) }) };
    const logBytes = (3 + 3 * writes.files.length + 3 * (writes.erased?.length ?? 0)) * this.#database.pageBytes;
    try {
      this.#database.transaction(() => {
        for (const file of writes.files) this.#list(file, counts, log, changes);
        for (const gone of writes.erased ?? []) this.#erase(gone, counts, log, changes);
        this.#writeCounts(counts, changes);
        this.#writeTimes(changes);
        this.#writeLog(log);
        for (const { diskId, sequence } of writes.cursors ?? []) this.#sql.putCursor.run(diskId, sequence);
        for (const [diskId, { run, commits }] of writes.heard ?? []) this.#sql.putHeard.run(diskId, run, commits);
        for (const [top, atMs] of writes.wholeSince ?? []) this.#sql.putWholeSince.run(top, atMs);
        if (writes.wholeSince?.size) this.#sums.update("whole_since");
        if (writes.cursors?.length) this.#sums.update("cursors");
        if (writes.heard?.size) this.#sums.update("heard");
      }, logBytes);
    } catch (error) {
      // After the rollback, ids and totals from this transaction are wrong.
      this.#deleted.clear();
      this.#check = undefined;
      this.#ids.clear();
      throw error;
    }
    for (const [partition, count] of counts.partitions) this.#totals.set(partition, sumOf(this.#totals.get(partition), count));
    for (const { diskId, sequence } of writes.cursors ?? []) this.#cursors.set(diskId, sequence);
    for (const [diskId, heard] of writes.heard ?? []) this.allHeard.set(diskId, heard);
    for (const [top, atMs] of writes.wholeSince ?? []) this.#wholeSince.set(top, atMs);
    const isFirst = !this.#hasLeapt && log.sequence > this.#log.sequence;
    this.#log = log;
    if (!isFirst) return;
    this.#database.syncNow();
    this.#hasLeapt = true;
  }

  #writeLog({ id, sequence, erased }: CatalogueLog): void {
    const before = this.#log;
    if (sequence > before.sequence) {
      this.#sql.putLog.run(id, sequence);
      this.#sums.update("log");
    }
    const raised = erased === before.erased ? [] : [...erased].filter(([top, at]) => at !== before.erased.get(top));
    for (const [top, at] of raised) this.#sql.putErasure.run(top, at);
    if (raised.length > 0) this.#sums.update("erasures");
  }

  get log(): CatalogueLog {
    return this.#log;
  }

  changes(after: number, base: number, limit: number): readonly ListedChange[] {
    return this.#database.reading(() =>
      this.#sql.changes.rows(after, limit).map((row) => {
        const { file, steps } = loggedIn(row);
        return { sequence: sequenceOf(steps), file, first: steps === undefined ? 1 : firstAfter(steps, base) };
      }),
    );
  }

  entry(path: Path): CatalogueFile | undefined {
    return this.#database.reading(() => this.#entry(path));
  }

  list(query: CatalogueQuery): CataloguePage {
    return cached(this.#lists, query, () => this.#database.reading(() => listPage(this.#sql, query)));
  }

  names(query: NamesQuery): FoundNames {
    if (query.stamps) return this.#readNames(query); // a backup reads each page once, and would displace all others
    return cached(this.#names, query, () => this.#readNames(query));
  }

  #readNames(query: NamesQuery): FoundNames {
    const { rows, isCut } = this.#database.reading(() => readNameRows(this.#sql, query));
    const page = namePage(query, rows.map(nameEntry), (below) => this.#readNames(below));
    return isCut ? { ...page, more: true } : page;
  }

  subdirectories(marker: Path, limit: number): readonly NameEntry[] {
    return this.#database.reading(() => {
      const id = this.#sql.directory.row(directoryOf(marker))?.[0];
      return id === undefined ? [] : this.#sql.listed.rows(id, "", null, null, limit).map(([path]) => groupEntry(`${path}/`));
    });
  }

  changedAtUs(marker: Path): number {
    return this.#database.reading(() => this.#changedAtUs(marker));
  }

  #changedAtUs(marker: Path): number {
    return storedCount(this.#sql.changedAt.row(marker)?.[0] ?? 0, "time of a directory", this.#database.path);
  }

  usage(prefix: Path): CatalogueUsage {
    return this.#database.reading(() => {
      const row = this.#sql.directory.row(directoryOf(markerOf(prefix)));
      const [, files = 0, size = 0, stored = 0, old = 0, saved = 0, allSaved = 0] = row ?? [];
      const below = { files, sizeBytes: size, storedBytes: stored, oldVersions: old, ...savingsOf(saved, allSaved) };
      const self = this.#fileAt(prefix);
      if (self === undefined || self.tombstone) return below;
      return { ...sumOf(below, { ...self, files: 1 }), oldVersions: old + self.oldVersions };
    });
  }

  trashUsage(prefix: Path, beforeMs = Number.MAX_SAFE_INTEGER): CatalogueTotals {
    return this.#tombstoneUsage(prefix, beforeMs);
  }

  movedUsage(prefix: Path): CatalogueTotals {
    return this.#tombstoneUsage(prefix, "moved");
  }

  #tombstoneUsage(prefix: Path, selection: Selection): CatalogueTotals {
    return this.#database.reading(() => {
      const base = directoryOf(markerOf(prefix));
      const below = this.#deleted.of(base, selection, () => {
        const [beforeMs, bits] = selection === "moved" ? [Number.MAX_SAFE_INTEGER, MOVED_BIT] : [selection, 0];
        // "0" is the character after "/".
        const row = this.#sql.trashBelow.row(`${base}/`, `${base}0`, beforeMs, bits);
        const [files = 0, sizeBytes = 0, storedBytes = 0, saved = 0, allSaved = 0] = row ?? [];
        return { files, sizeBytes, storedBytes, ...savingsOf(saved, allSaved) };
      });
      const self = this.#fileAt(prefix);
      return self?.tombstone && isSelected(self, selection) ? sumOf(below, { ...self, files: 1 }) : below;
    });
  }

  totals(): ReadonlyMap<number, CatalogueTotals> {
    return this.#totals;
  }

  heard(diskId: string): HeardCommits | undefined {
    return this.allHeard.get(diskId);
  }

  cursor(diskId: string): number {
    return this.#cursors.get(diskId) ?? 0;
  }

  wholeSince(): ReadonlyMap<string, number> {
    return this.#wholeSince;
  }

  clear(): void {
    this.#forgetPages();
    this.#database.transaction(() => {
      for (const statement of this.#sql.clear) statement.run();
    }, 0);
    this.#wipe.hasRemains = true;
    this.#ids.clear();
    this.#totals.clear();
    this.#deleted.clear();
    this.#check = undefined;
    this.#cursors.clear();
    this.#wholeSince.clear();
    this.#log = newLog();
    this.#database.syncNow(); // a rebuild must survive a crash, because its cause may not be detected again
  }

  maintain(): void {
    this.#database.maintain();
  }

  /** Whether the files may still show the names, authors or checksums of entries that were replaced or erased. */
  get hasRemains(): boolean {
    return this.#wipe.hasRemains || this.#wipe.hasBegun;
  }

  /** Overwrites some, and returns whether the pass goes on. It waits for a full disk, and for a copy unless `isClosing`. */
  wipeStep({ isClosing }: { readonly isClosing: boolean }): boolean {
    const wipe = this.#wipe;
    if (!this.hasRemains || (!isClosing && this.#database.copyGuard.postpones())) return false;
    if (!wipe.hasBegun) wipe.begin({ isFinal: false });
    try {
      wipe.stepNow({ sole_operations: this.#log.sequence }); // the regular check finds damage, and replaces the file
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      return false;
    }
    return wipe.hasBegun || (isClosing && wipe.hasRemains);
  }

  close(): void {
    this.#database.close();
    this.#wipe.saveRecord({ needsSearch: false });
  }

  #forgetPages(): void {
    this.#lists.clear();
    this.#names.clear();
  }

  #readTotals(): Map<number, CatalogueTotals> {
    const totals = new Map<number, CatalogueTotals>();
    for (const [partition, files, sizeBytes, storedBytes] of this.#sql.totals.rows()) {
      for (const count of [partition, files, sizeBytes, storedBytes]) storedCount(count, "total", this.#database.path);
      totals.set(partition, { files, sizeBytes, storedBytes });
    }
    return totals;
  }

  #readCursors(): Map<string, number> {
    const rows = this.#sql.cursors.rows();
    return new Map(rows.map(([disk, sequence]) => [disk, storedCount(sequence, "cursor", this.#database.path)]));
  }

  #readLog(): LogDraft {
    const [row] = this.#sql.log.rows();
    if (row === undefined) return newLog();
    const [id, sequence] = row;
    const erased = new Map(this.#sql.erasures.rows());
    for (const count of [sequence, ...erased.values()]) storedCount(count, "log", this.#database.path);
    return { id, sequence: sequence + SEQUENCE_LEAP, erased };
  }

  #logged(path: Path): LoggedFile | undefined {
    const row = this.#sql.entry.row(path);
    return row && loggedIn(row);
  }

  #entry(path: Path): CatalogueFile | undefined {
    return this.#logged(path)?.file;
  }

  #fileAt(path: Path): CatalogueFile | undefined {
    return isMarker(path) ? undefined : this.#entry(path);
  }

  /** Each row that comes or goes passes through here. */
  #count(counts: Counts, file: CatalogueFile, sign: 1 | -1): void {
    if (sign < 0) this.#wipe.hasRemains = true;
    counts.add(file, sign);
    this.#deleted.add(file, sign);
    this.#check?.add(file, sign);
  }

  #list(file: ListedFile, counts: Counts, log: LogDraft, changes: DirectoryChanges): void {
    const logged = this.#logged(file.path);
    const before = logged?.file;
    if (before !== undefined) {
      if (compareBallots(file.ballot, before.ballot) <= 0) return;
      this.#count(counts, before, -1);
      this.#sql.dropSoleOperation.run(sequenceOf(logged?.steps));
      if (before.tombstone !== file.tombstone) this.#sql.remove.run(before.tombstone ? 1 : 0, file.path);
    }
    this.#count(counts, file, 1);
    changes.listed(before, file);
    const steps = noteListed(log, logged, file);
    const { ballot, partition, version, sizeBytes, storedBytes, modifiedAtMs, writtenAtMs, by, checksum, kind } = file;
    const directory = isInternalName(file.path) ? 0 : this.#directoryId(directoryOf(file.path));
    const { configuration, counter, node } = ballot;
    const key = [file.tombstone ? 1 : 0, file.path, directory, configuration, counter, node] as const;
    const row: [...FileRow] = [
      ...key,
      partition,
      version,
      sizeBytes,
      storedBytes,
      modifiedAtMs,
      writtenAtMs,
      by,
      checksum,
      kind | (file.moved ? MOVED_BIT : 0) | ((file.labels ?? 0) << LABELS_SHIFT),
      file.oldVersions,
      file.etag,
      sequenceOf(steps),
      steps === undefined ? "" : stepsText(steps),
      file.savedBytes ?? 0,
      file.allSavedBytes ?? 0,
    ];
    row[14] = summedKind(row, (steps && file.soleOperation) ?? null);
    this.#sql.replace.run(...row);
    if (steps !== undefined && file.soleOperation)
      this.#sql.putSoleOperation.run(sequenceOf(steps), configuration, counter, node, writtenAtMs, file.soleOperation);
  }

  #erase(gone: ErasedFile, counts: Counts, log: LogDraft, changes: DirectoryChanges): void {
    const logged = this.#logged(gone.path);
    if (logged === undefined || compareBallots(logged.file.ballot, gone.ballot) > 0) return;
    this.#count(counts, logged.file, -1);
    changes.erased(logged.file, gone);
    noteErased(log, logged, gone);
    this.#sql.dropSoleOperation.run(sequenceOf(logged.steps));
    this.#sql.remove.run(logged.file.tombstone ? 1 : 0, gone.path);
  }

  /** The id of a directory. If it has no row, creates it and the rows of its parents. */
  #directoryId(path: DirectoryPath): number {
    const cached = this.#ids.get(path);
    if (cached !== undefined) return cached;
    let id = this.#sql.directory.row(path)?.[0];
    if (id === undefined) {
      const parent = path === "" ? 0 : this.#directoryId(directoryOf(path));
      id = this.#sql.addDirectory.row(parent, path)?.[0] ?? 0;
    }
    this.#ids.set(path, id);
    return id;
  }

  #countDirectory(path: DirectoryPath, count: Count, changes: DirectoryChanges): void {
    const { files, markers, deleted, sizeBytes, storedBytes, oldVersions, savedBytes, allSavedBytes } = count;
    const changed = [files, markers, deleted, sizeBytes, storedBytes, oldVersions, savedBytes, allSavedBytes];
    const counted = this.#sql.countDirectory.row(...changed, path);
    if (counted === undefined) throw damaged(this.#database.path, `the directory ${path}/ has no row`);
    const [id, presentNow, deletedNow, listed, trashed] = counted;
    const flags = [presentNow > 0 ? 1 : 0, deletedNow > 0 ? 1 : 0] as const;
    if (flags[0] !== listed) changes.appearedOrVanished(`${path}/`);
    if (presentNow === 0 && deletedNow === 0) {
      this.#sql.dropChangedAt.run(`${path}/`);
      this.#sql.dropDirectory.run(id);
      this.#ids.delete(path);
    } else if (flags[0] !== listed || flags[1] !== trashed) {
      this.#sql.flagDirectory.run(...flags, id);
    }
  }

  /** A directory's time is kept only as long as its row. */
  #writeTimes(changes: DirectoryChanges): void {
    for (const [marker, atUs] of changes.times((one) => this.#changedAtUs(one)))
      if (this.#sql.directory.row(directoryOf(marker)) !== undefined) this.#sql.putChangedAt.run(marker, atUs);
  }

  #writeCounts({ directories, partitions }: Counts, changes: DirectoryChanges): void {
    for (const [path, count] of directories) this.#countDirectory(path, count, changes);
    for (const [partition, count] of partitions) {
      const { files, sizeBytes, storedBytes } = sumOf(this.#totals.get(partition), count);
      this.#sql.putTotals.run(partition, files, sizeBytes, storedBytes);
    }
  }
}

function cached<Page extends CataloguePage | FoundNames>(pages: PageCache<Page>, query: object, read: () => Page): Page {
  const key = JSON.stringify(query, (_, value) => (value instanceof Set ? [...value] : value));
  const known = pages.get(key);
  if (known !== undefined) return known;
  const page = read();
  pages.set(key, page);
  return page;
}

function newLog(): LogDraft {
  return { id: randomBytes(8).toString("hex"), sequence: 1, erased: new Map() };
}

/** @throws QdfsError DATA_DIR_UNUSABLE if the row is damaged */
function loggedIn(row: FileRow): LoggedFile {
  const file = fileOf(row);
  const [path, sequence, text] = [row[1], row[17], row[18]];
  const steps = sequence === 0 ? undefined : parseSteps(text);
  if (sequenceOf(steps) !== sequence) throw damaged("catalogue.db", `the steps of ${path}`);
  return { file, steps };
}

/** @throws QdfsError DATA_DIR_UNUSABLE if the row is damaged */
function fileOf(row: FileRow): CatalogueFile {
  const [
    deleted,
    path,
    ,
    configuration,
    counter,
    node,
    partition,
    version,
    size,
    stored,
    modified,
    written,
    author,
    checksum,
    kind,
    oldVersions,
    etag,
  ] = checkedFileRow(row);
  return {
    path,
    ballot: storedBallot(configuration, counter, node, "catalogue.db"),
    partition,
    version,
    tombstone: deleted === 1,
    sizeBytes: size,
    storedBytes: stored,
    ...savingsIn(row),
    oldVersions,
    modifiedAtMs: modified,
    writtenAtMs: written,
    by: author,
    checksum,
    kind: (kind & ~MOVED_BIT) === Kind.LINK ? Kind.LINK : Kind.FILE,
    ...((kind & MOVED_BIT) !== 0 && { moved: true }),
    etag,
    ...labelsIn(kind),
  };
}

function labelsIn(kind: number): { readonly labels?: number } {
  const labels = kind >>> LABELS_SHIFT;
  return labels === 0 ? {} : { labels };
}

function nameEntry(row: ListedRow): NameEntry {
  const [deleted, name, version, sizeBytes, modifiedAtMs, writtenAtMs, , checksum, kind, etag, soleOperation, stamp] =
    checkedListedRow(row);
  return {
    name,
    group: false,
    deleted: deleted === 1,
    sizeBytes,
    version,
    writtenAtMs,
    modifiedAtMs,
    checksum,
    etag,
    ...labelsIn(kind),
    ...(soleOperation && { soleOperation }),
    ...(stamp !== undefined && { stamp }),
  };
}
