/** Finds the pages of a closed SQLite database by their kind, and damages one of them. */
import { readFileSync, writeFileSync } from "node:fs";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import type { Random } from "../../../src/core/ports.ts";

/** The tables of node.db whose pages are kinds of their own. All its other tables are small. */
const MAIN_TABLES = ["accepted", "paths", "chunks", "sums", "meta"];

export type Fault = "sector" | "bit";

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[Math.floor(random.unit() * choices.length)];
}

function pagesOf(file: Buffer, kind: string): number[] {
  if (kind === "header") return [1];
  if (kind === "pointer map") return [2];
  if (kind === "free list") return [file.readUInt32BE(32)].filter((page) => page > 0);
  // These two bytes of the header turn the write-ahead log off, which a database in memory cannot have.
  const copy = openConnection(Buffer.from(file).fill(1, 18, 20), {}, undefined);
  const pages = copy.prepare("SELECT name, pagetype, pageno, ncell FROM dbstat WHERE pageno > 1").all();
  copy.close();
  const found = pages.filter(({ name, pagetype }) => kind === (MAIN_TABLES.includes(name) ? `${name} ${pagetype}` : pagetype));
  const used = found.filter(({ ncell }) => ncell > 0);
  return (used.length > 0 ? used : found).map(({ pageno }) => pageno);
}

/** Zeroes a sector, or flips a bit, in a part of a page that is not empty. Returns undefined if no page is of this kind. */
export function damagePage(path: string, kind: string, fault: Fault, random: Random): string | undefined {
  const file = readFileSync(path);
  const page = pick(random, pagesOf(file, kind));
  if (page === undefined) return undefined;
  const pageBytes = file.readUInt16BE(16);
  const offsets = Array.from({ length: pageBytes }, (_, index) => (page - 1) * pageBytes + index);
  const offset =
    pick(
      random,
      offsets.filter((at) => file[at] !== 0),
    ) ?? offsets[0];
  const sectorBytes = pick(random, [512, 4096]);
  const sector = offset - (offset % sectorBytes);
  if (fault === "sector") file.fill(0, sector, sector + sectorBytes);
  else file[offset] ^= 1 << Math.floor(random.unit() * 8);
  writeFileSync(path, file);
  return `${path}: ${fault === "sector" ? `${sectorBytes} zero bytes at ${sector}` : `a flipped bit at ${offset}`}, in page ${page}`;
}
