/**
 * Checks a whole catalogue in small steps, between which it may be written. The check reads all files, and then all directories.
 * It verifies their order, checksums and index entries.
 *
 * To notice missing rows and wrong counters with constant memory, it keeps one balance modulo 2^64. Each file adds its counts,
 * multiplied by a hash of each directory and partition that counts it. Each stored counter is subtracted in the same way. So the
 * balance of an intact catalogue ends at 0.
 */
import { isInternalName } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import type { CatalogueTotals } from "../../../core/supernode-ports.ts";
import { type Database, damaged } from "../sqlite/sqlite.ts";
import { isCount } from "../stored-values.ts";
import { type Count, type CountedFile, Counts, directoryOf } from "./catalogue-count.ts";
import { checkedFileRow, type FileRow, SOLE_OPERATION, savingsIn, summedKind } from "./catalogue-schema.ts";
import { hasSums } from "./catalogue-sums.ts";

/** One step takes about 10 ms. */
const STEP_ROWS = 1_000;

type DirectoryRow = [path: string, parent: string | null, isSound: number, ...counts: number[]];
type Key = readonly [deleted: number, path: string];
/** The key of a row that has no checksums yet, after its new `kind`. */
export type MissingSums = readonly [kind: number, ...Key];

const isIndexed = (flag: string): string =>
  `d.${flag} = EXISTS (SELECT 1 FROM directories INDEXED BY directories_${flag}
     WHERE ${flag} = 1 AND parent = d.parent AND path = d.path AND +id = d.id)`;

function statements(database: Database) {
  return {
    files: database.prepare<readonly [soleOperation: string | null, isIndexed: number, ...FileRow]>(
      `SELECT ${SOLE_OPERATION}, EXISTS (SELECT 1 FROM files AS other INDEXED BY files_by_sequence
         WHERE other.sequence = files.sequence AND other.deleted = files.deleted AND other.path = files.path
       ), * FROM files WHERE (deleted, path) > (?, ?) ORDER BY deleted, path LIMIT ${STEP_ROWS}`,
    ),
    directories: database.prepare<DirectoryRow>(
      `SELECT path, (SELECT path FROM directories WHERE id = d.parent),
         path = (SELECT path FROM directories WHERE id = d.id) AND listed = (files + markers > 0) AND trashed = (deleted > 0)
           AND ${isIndexed("listed")} AND ${isIndexed("trashed")},
         files, markers, deleted, size, stored, old, saved, all_saved
       FROM directories AS d WHERE path >= ? ORDER BY path LIMIT ${STEP_ROWS + 1}`,
    ),
  };
}

function weight(name: string | number, counts: readonly number[]): bigint {
  const sum = counts.reduce((before, count) => before * 1_000_003n + BigInt(count), 0n);
  return BigInt(Bun.hash.crc32(String(name)) | 1) * sum;
}

const directoryWeight = (
  path: string,
  { files, markers, deleted, sizeBytes, storedBytes, oldVersions, savedBytes, allSavedBytes }: Count,
): bigint => weight(path, [files, markers, deleted, sizeBytes, storedBytes, oldVersions, savedBytes, allSavedBytes]);
const partitionWeight = (partition: number, { files, sizeBytes, storedBytes }: CatalogueTotals): bigint =>
  weight(partition, [files, sizeBytes, storedBytes]);
const compareKeys = (a: Key, b: Key): number => a[0] - b[0] || compareUtf8(a[1], b[1]);

export class CatalogueCheck {
  readonly #path: string;
  readonly #sql: ReturnType<typeof statements>;
  /** The last file that was read; undefined after all of them. */
  #lastFile: Key | undefined = [-1, ""];
  /** The directories before this one were read. */
  #nextDirectory = "";
  #balance = 0n;
  isDone = false;

  constructor(database: Database) {
    this.#path = database.path;
    this.#sql = statements(database);
  }

  /** Call this for each row that is added to the catalogue, or removed from it. */
  add(file: CountedFile, sign: 1 | -1): void {
    if (isInternalName(file.path)) return;
    if (this.#lastFile !== undefined && compareKeys([Number(file.tombstone), file.path], this.#lastFile) > 0) return;
    const counts = new Counts();
    counts.add(file, sign);
    this.#credit(counts);
  }

  /** `totals` are the current ones of all partitions. @throws QdfsError DATA_DIR_UNUSABLE, or an error of the driver */
  step(totals: ReadonlyMap<number, CatalogueTotals>): readonly MissingSums[] {
    if (this.#lastFile !== undefined) return this.#readFiles(this.#lastFile);
    this.#readDirectories();
    if (!this.isDone) return [];
    for (const [partition, total] of totals) this.#book(-partitionWeight(partition, total));
    if (this.#balance !== 0n) throw damaged(this.#path, "its counters do not match its files");
    return [];
  }

  #readFiles(after: Key): readonly MissingSums[] {
    const rows = this.#sql.files.rows(1, ...after);
    const counts = new Counts();
    const missing: MissingSums[] = [];
    let last = after;
    for (const [soleOperation, hasIndexEntry, ...row] of rows) {
      const [deleted, path, , , , , partition, , sizeBytes, storedBytes, , , , , kind, oldVersions] = checkedFileRow(row);
      const summed = summedKind(row, soleOperation);
      if (!hasIndexEntry || compareKeys([deleted, path], last) <= 0 || (hasSums(kind) && kind !== summed))
        throw damaged(this.#path, `the row of ${path}`);
      if (kind !== summed) missing.push([summed, deleted, path]);
      counts.add({ path, tombstone: deleted === 1, partition, sizeBytes, storedBytes, oldVersions, ...savingsIn(row) }, 1);
      last = [deleted, path];
    }
    this.#credit(counts);
    this.#lastFile = rows.length < STEP_ROWS ? undefined : last;
    return missing;
  }

  #readDirectories(): void {
    const rows = this.#sql.directories.rows(this.#nextDirectory);
    for (const [index, [path, parent, isSound, ...counts]] of rows.entries()) {
      const isInOrder = typeof path === "string" && compareUtf8(path, this.#nextDirectory) >= Math.min(index, 1);
      if (!isInOrder || !isSound || parent !== (path === "" ? null : directoryOf(path)) || !counts.every(isCount))
        throw damaged(this.#path, `the directory ${path}/`);
      if (index < STEP_ROWS) this.#book(-weight(path, counts));
      this.#nextDirectory = path;
    }
    this.isDone = rows.length <= STEP_ROWS;
  }

  #credit({ directories, partitions }: Counts): void {
    for (const [partition, count] of partitions) this.#book(partitionWeight(partition, count));
    for (const [path, count] of directories)
      if (compareUtf8(path, this.#nextDirectory) >= 0) this.#book(directoryWeight(path, count));
  }

  #book(amount: bigint): void {
    this.#balance = BigInt.asUintN(64, this.#balance + amount);
  }
}
