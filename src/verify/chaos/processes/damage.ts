/** Damages the stored data of a DataNode, as a failing disk does. */
import {
  closeSync,
  copyFileSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { ChosenMarks } from "../../../adapters/storage/datanode/chosen-marks.ts";
import { DATABASE_OPTIONS } from "../../../adapters/storage/datanode/node-store.ts";
import { Database } from "../../../adapters/storage/sqlite/sqlite.ts";
import { assert, codeOf } from "../../../core/base/errors.ts";
import type { Random } from "../../../core/ports.ts";

/** Flipped bytes lie within one sector. */
const FLIPPED_BYTES_MAX = 16;
const SECTOR_BYTES = 512;
/** A record is damaged among this many recent ones, whose files are likely to be used again. */
const RECENT_RECORDS = 32;
/** The database's file name. Its WAL is never damaged, because SQLite treats a bad frame as the log's end, as after a crash. */
const DATABASE = "node.db";
const DATABASE_FILES = [DATABASE, `${DATABASE}-wal`, `${DATABASE}-shm`];

/** Flips bytes of one chunk file, cuts it short or removes it. Returns what was done; undefined: there is no chunk file. */
export function damageChunkFile(dataDir: string, random: Random): string | undefined {
  const files = chunkFiles(dataDir);
  const path = files[Math.floor(random.unit() * files.length)];
  if (path === undefined) return undefined;
  const sizeBytes = statSync(path).size;
  const name = path.slice(path.lastIndexOf("/") + 1);
  const drawn = random.unit();
  if (drawn < 0.15) {
    rmSync(path);
    return `chunk file ${name} removed`;
  }
  if (drawn < 0.3) {
    truncateSync(path, Math.floor(sizeBytes * random.unit()));
    return `chunk file ${name} cut short`;
  }
  return `${flipBytes(path, random)} of chunk file ${name} flipped`;
}

/** Flips bytes of the database. `undo` restores the files. No process may have them open. */
export function damageDatabaseFile(dataDir: string, keepIn: string, random: Random): { description: string; undo: () => void } {
  mkdirSync(keepIn, { recursive: true });
  const files = DATABASE_FILES.filter((name) => existsSync(join(dataDir, name)));
  for (const name of files) copyFileSync(join(dataDir, name), join(keepIn, name));
  const words = `${flipBytes(join(dataDir, DATABASE), random)} of ${DATABASE} flipped`;
  return {
    description: words,
    undo: () => {
      for (const name of DATABASE_FILES) rmSync(join(dataDir, name), { force: true });
      for (const name of files) copyFileSync(join(keepIn, name), join(dataDir, name));
    },
  };
}

/** Flips a bit in the head of a file, and returns what was done. No process may have the database open. */
export function damageRecord(dataDir: string, random: Random): string {
  let database: Database | undefined;
  try {
    database = Database.open(join(dataDir, DATABASE), DATABASE_OPTIONS);
    return flipHead(database, random);
  } catch (error) {
    if (codeOf(error) !== "STORAGE_FULL") throw error;
    return "no record was damaged, because the disk is full";
  } finally {
    database?.close();
  }
}

/** Only a head that is known to be chosen is damaged, because then another replica has it. */
function flipHead(database: Database, random: Random): string {
  const newest = database
    .prepare<[number, string]>("SELECT max(sequence), path FROM accepted GROUP BY path ORDER BY 1 DESC")
    .rows();
  const [saved = ""] = database.prepare<[string]>("SELECT value FROM meta WHERE name = 'chosen'").row() ?? [];
  const sequences = newest.map(([sequence]) => sequence);
  const marks = new ChosenMarks(saved, sequences[0] ?? 0, (after) => sequences.filter((sequence) => sequence > after));
  const chosen = newest.filter(([sequence]) => marks.has(sequence)).slice(0, RECENT_RECORDS);
  const [sequence, path] = chosen[Math.floor(random.unit() * chosen.length)] ?? [];
  if (sequence === undefined) return "no record was damaged, because none is known to be chosen";
  const [head] = database.prepare<[Buffer]>("SELECT head FROM accepted WHERE sequence = ?").row(sequence) ?? [];
  const sums = database.prepare<number[]>("SELECT * FROM sums WHERE sequence = ?").row(sequence);
  if (head === undefined || sums === undefined) return `the record of ${path} was not damaged, because it has no checksum yet`;
  const bit = Math.floor(random.unit() * 8 * head.length);
  head.writeUInt8(head.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  // The row may still be in the log, whose frames have checksums. So SQL changes it, and puts back what a trigger removes.
  database.transaction(() => {
    database.prepare<[]>("UPDATE accepted SET head = ? WHERE sequence = ?").run(head, sequence);
    database.prepare<[]>(`INSERT OR REPLACE INTO sums VALUES (${sums.map(() => "?").join()})`).run(...sums);
  }, head.length + database.pageBytes);
  return `bit ${bit} of the head of ${path} flipped`;
}

/** Flips some bytes near each other. Returns how many and where, in words. */
function flipBytes(path: string, random: Random): string {
  const sizeBytes = statSync(path).size;
  const file = openSync(path, "r+");
  try {
    const at = Math.floor(random.unit() * sizeBytes);
    const sector = Buffer.alloc(Math.min(SECTOR_BYTES, sizeBytes - at));
    const read = readSync(file, sector, 0, sector.length, at);
    assert(read === sector.length, "a file does not shrink while nobody writes it");
    const count = Math.min(sector.length, 1 + Math.floor(random.unit() * FLIPPED_BYTES_MAX));
    for (let index = 0; index < count; index++) sector[index] = (sector[index] ?? 0) ^ (1 + Math.floor(random.unit() * 255));
    writeSync(file, sector, 0, count, at);
    fsyncSync(file);
    return `${count} bytes at ${at}`;
  } finally {
    closeSync(file);
  }
}

function chunkFiles(dataDir: string): readonly string[] {
  const chunks = join(dataDir, "chunks");
  if (!existsSync(chunks)) return [];
  return readdirSync(chunks)
    .filter((name) => name !== "incoming")
    .flatMap((name) => readdirSync(join(chunks, name)).map((file) => join(chunks, name, file)))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.size);
}
