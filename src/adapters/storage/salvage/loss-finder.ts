/**
 * Names what the new database lacks, and gives the chunks of its heads their rows. The evidence of a loss is:
 *
 * * a checksum or an entry of the old `paths` without its row. A checksum is matched against every name that the store may have;
 * * a higher ballot in a catalogue, which has files, but no settings and no archived versions;
 * * a head that names a version whose row or chunks are missing.
 */
import {
  archivedName,
  archivedVersionIn,
  bucketName,
  isInternalName,
  leftOutName,
  mirrorName,
  policyName,
} from "../../../core/base/register-name.ts";
import { archivedBelow } from "../../../core/register/archived.ts";
import { compareBallots } from "../../../core/register/ballot.ts";
import { isInline, isLive } from "../../../core/register/head.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { headCodec } from "../../../core/wire/codec.ts";
import { asStored, chunksOf } from "../../../core/wire/extents.ts";
import type { Ballot, Head, Version } from "../../../core/wire/generated/messages.ts";
import { pathSum } from "../datanode/row-sums.ts";
import { FIXED_NAMES, type Loss, needsConsent, subjectOf } from "./loss.ts";
import { type RowCopier, UNKNOWN_TABLE } from "./row-copier.ts";
import type { Workbench } from "./workbench.ts";

export interface Disk {
  /** Whether no other DataNode exists, so that this one must have everything. */
  readonly isAlone: boolean;
  hasChunkFile(chunk: string): boolean;
}

export class LossFinder {
  readonly #bench: Workbench;
  readonly #copier: RowCopier;
  readonly #disk: Disk;
  #bucket = "";
  /** The lost rows that only a catalogue or a head has revealed. */
  #inferredRows = 0;
  losses = 0;
  hasLostSettings = false;

  constructor(bench: Workbench, copier: RowCopier, disk: Disk) {
    this.#bench = bench;
    this.#copier = copier;
    this.#disk = disk;
  }

  /** Fills the table `losses`, and yields after each register. */
  *run(): Generator<void, undefined> {
    const bench = this.#bench;
    this.#findMissingRows();
    const newest = "SELECT path, max(sequence) FROM paths GROUP BY path";
    for (const [path, sequence] of bench.rows<[string, number]>(newest)) yield this.#checkKept(path, sequence);
    const absent = "SELECT path FROM listed l WHERE NOT EXISTS (SELECT 1 FROM paths WHERE path = l.path)";
    for (const [path] of bench.rows<[string]>(absent)) yield this.#guess(path, false);
    for (const name of FIXED_NAMES) this.#guess(name, false);
    const guesses = "SELECT * FROM guesses g WHERE NOT EXISTS (SELECT 1 FROM paths WHERE path = g.path AND sequence > 0)";
    for (const [path, isExpected] of bench.rows<[string, number]>(guesses)) yield this.#checkAbsent(path, isExpected === 1);
  }

  #findMissingRows(): void {
    const bench = this.#bench;
    bench.run(
      "INSERT INTO missing SELECT sequence, path, 0 FROM old_sums o WHERE NOT EXISTS (SELECT 1 FROM sums WHERE sequence = o.sequence)",
    );
    const entries =
      "SELECT * FROM old_paths o WHERE NOT EXISTS (SELECT 1 FROM paths WHERE path = o.path AND sequence = o.sequence)";
    for (const [path, sequence] of bench.rows<[string, number]>(entries)) {
      this.#guess(path, false);
      // Where checksums exist, they decide. Otherwise either the entry or its row is damaged, and the worse case is reported.
      if (!this.#hasAllSums && !bench.row("SELECT 1 FROM old_sums WHERE sequence = ?", sequence))
        bench.run("INSERT OR IGNORE INTO missing VALUES (?, ?, 0)", sequence, pathSum(path));
    }
  }

  get #hasAllSums(): boolean {
    const { records, unchecked, damagedTables } = this.#copier;
    const isBlind = damagedTables.has("sums") || damagedTables.has(UNKNOWN_TABLE);
    return records > 0 && unchecked === 0 && !isBlind;
  }

  #guess(path: string, isExpected: boolean): void {
    const sql = "INSERT INTO guesses VALUES (?, ?) ON CONFLICT DO UPDATE SET expected = max(expected, excluded.expected)";
    this.#bench.run(sql, path, Number(isExpected));
    this.#guessSettings(path);
  }

  #guessSettings(path: string): void {
    const bucket = /^(?:bucket |policy )?(\/[^/]+)/.exec(path)?.[1];
    if (bucket === undefined || bucket === this.#bucket || bucket === path) return;
    this.#bucket = bucket;
    for (const nameOf of [bucketName, policyName, mirrorName, leftOutName]) this.#guess(nameOf(bucket), false);
  }

  /** Marks the lost rows of a register as named, and returns the highest of their sequences. */
  #claimMissing(path: string): number | undefined {
    const sum = pathSum(path);
    if (!this.#bench.row("SELECT 1 FROM missing WHERE sum = ?", sum)) return undefined;
    this.#bench.run("UPDATE missing SET named = 1 WHERE sum = ?", sum);
    return this.#bench.number("SELECT max(sequence) FROM missing WHERE sum = ?", sum);
  }

  #listed(path: string): (Ballot & { readonly isDeleted: boolean }) | undefined {
    const sql = "SELECT configuration, counter, node, deleted FROM listed WHERE path = ?";
    const row = this.#bench.row<[number, number, number, number]>(sql, path);
    return row && { configuration: row[0], counter: row[1], node: row[2], isDeleted: row[3] === 1 };
  }

  #report(loss: Loss, isInferred: boolean): void {
    this.#bench.run("INSERT INTO losses VALUES (?)", JSON.stringify(loss));
    this.losses += 1;
    this.hasLostSettings ||= needsConsent(loss);
    // A replica may merely have missed a write.
    if (isInferred && this.#disk.isAlone) this.#inferredRows += 1;
  }

  #checkAbsent(path: string, isExpected: boolean): void {
    const [missing, listed] = [this.#claimMissing(path), this.#listed(path)];
    const erasedAt = this.#bench.number("SELECT max(counter) FROM erased_paths WHERE path = ?", path);
    if (missing === undefined && !isExpected && (listed === undefined || listed.counter <= erasedAt)) return;
    this.#bench.run("DELETE FROM accepted WHERE sequence IN (SELECT sequence FROM paths WHERE path = ?)", path);
    const loss: Loss = { ...subjectOf(path), state: "lost", ...(listed?.isDeleted && { deleted: true }) };
    this.#report(this.#hasArchive(path) ? { ...loss, hasOldVersions: true } : loss, missing === undefined);
  }

  #hasArchive(path: string): boolean {
    const sql = "SELECT head FROM accepted WHERE sequence IN (SELECT max(sequence) FROM paths WHERE path = ?)";
    const names = "SELECT path FROM paths WHERE path BETWEEN ? AND ?";
    for (const [name] of this.#bench.rows<[string]>(names, archivedName(path, 0), archivedName(path, 2 ** 32))) {
      const row = archivedVersionIn(name, path) && this.#bench.row<[Buffer]>(sql, name);
      if (row && isLive(headCodec.decode(row[0]))) return true;
    }
    return false;
  }

  #checkKept(path: string, sequence: number): void {
    const sql = "SELECT configuration, counter, node, head FROM accepted WHERE sequence = ?";
    const row = this.#bench.row<[number, number, number, Buffer]>(sql, sequence);
    if (row === undefined || sequence <= 0) {
      this.#guess(path, true); // rows outside the change log only hold the bytes of old versions
      return;
    }
    this.#guessSettings(path);
    const [configuration, counter, node, bytes] = row;
    const [missing, listed] = [this.#claimMissing(path), this.#listed(path)];
    const isOlder = (missing ?? 0) > sequence || (listed && compareBallots({ configuration, counter, node }, listed) < 0);
    if (isOlder)
      this.#report({ ...subjectOf(path), state: "older", ...(listed?.isDeleted && { deleted: true }) }, missing === undefined);
    const head = headCodec.decode(bytes);
    this.#checkVersions(path, head, !isOlder && missing === undefined);
    // A damaged head without checksums can claim any number of versions.
    for (const version of archivedBelow(head, Infinity).take(Math.max(this.#copier.records, 2 ** 20)))
      this.#guess(archivedName(path, version), true);
  }

  #checkVersions(path: string, head: Head, infers: boolean): void {
    for (const version of versionsOf(head)) {
      const state = isInline(version) ? this.#checkContent(path, version) : this.#indexChunks(path, version);
      if (state === undefined) continue;
      if (version === head.current) this.#report({ ...subjectOf(path), state: "damaged" }, false);
      else if (!isInternalName(path))
        this.#report({ kind: "version", path, version: version.version, state }, infers && state === "lost");
    }
  }

  #checkContent(path: string, { operation, sizeBytes }: Version): Loss["state"] | undefined {
    const sql = `SELECT length(content) IS NULL OR sequence IN spoiled FROM paths p CROSS JOIN accepted USING (sequence)
      WHERE p.path = ? AND p.random = ?`;
    const row = this.#bench.row<[number]>(sql, path, operation.random);
    if (row === undefined) return "lost";
    return row[0] === 1 && sizeBytes > 0 ? "damaged" : undefined;
  }

  #indexChunks(path: string, version: Version): Loss["state"] | undefined {
    const indexed = "SELECT 1 FROM chunks WHERE chunk = ? UNION ALL SELECT 1 FROM stripes WHERE chunk = ?";
    let isComplete = true;
    for (const { chunk, sizeBytes, checksum } of chunksOf(version).map(asStored)) {
      if (this.#bench.row(indexed, chunk, chunk) || this.#disk.hasChunkFile(chunk))
        this.#bench.run("INSERT OR REPLACE INTO chunks VALUES (?, ?, ?, ?)", chunk, path, sizeBytes, checksum);
      else isComplete = false;
    }
    return isComplete || !this.#disk.isAlone ? undefined : "damaged";
  }

  /** The most records that can be lost without having been named, after `run`. Infinity if there is no bound. */
  unnamedMax(unexplainedPages: number): number {
    const bench = this.#bench;
    const { damagedTables, meta } = this.#copier;
    const unnamed = bench.number("SELECT count(*) FROM missing WHERE named = 0");
    // Without a way to the table's root, no gap marks the place of a lost leaf.
    const lacksRoot = !this.#copier.hasReachedRecords;
    if (lacksRoot && (unexplainedPages > 0 || meta.size === 0)) return Infinity;
    if (this.#hasAllSums && this.#inferredRows === 0) return unnamed;
    const indexed = damagedTables.has("paths") || damagedTables.has(UNKNOWN_TABLE) ? 0 : Number(meta.get("indexed")) || 0;
    let possible = 0;
    for (const [low, high] of bench.rows<[number, number]>("SELECT * FROM gaps")) {
      const countIn = (table: string, after: number): number =>
        bench.number(`SELECT count(*) FROM ${table} WHERE sequence > ? AND sequence <= ?`, after, high);
      // An interior page has no rows of its own, so nothing is lost if all its children were found.
      if (unexplainedPages === 0 && !damagedTables.has(UNKNOWN_TABLE) && countIn("detached", low) > 0) continue;
      const after = Math.max(low, indexed);
      possible += Math.max(0, high - after - countIn("sums", after) - countIn("erased", after) - countIn("missing", after));
    }
    return unnamed + Math.max(0, possible - this.#inferredRows);
  }
}
