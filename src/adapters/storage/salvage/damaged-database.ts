/** Opens the files of a database for reading without SQLite, and decides whether its write-ahead log counts. */
import { readFileSync } from "node:fs";
import { FailingFile } from "../files/failing-file.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import type { Value } from "../pages/cells.ts";
import { describeCutOff } from "../pages/cut-off.ts";
import { type Pages, pagesOf, statedPageBytes } from "../pages/pages.ts";
import type { LogStamp } from "../sqlite/log-stamp.ts";
import { looksClosed } from "../sqlite/missing-log.ts";
import { lostItsLog } from "../sqlite/open-mark.ts";
import { PageScan } from "./page-scan.ts";

export function* rowsOf(pages: Pages, table: string): Generator<readonly Value[], undefined> {
  for (const found of new PageScan(pages).reachable([table])) if (found.type === "row" && !found.isSuspect) yield found.values;
}

/** The numbers are NaN if the stamp cannot be read. */
function stampOf(pages: Pages): LogStamp {
  const [first, second] = rowsOf(pages, "log_stamp");
  const found = /^(\d{15}) (\d{15})$/.exec(String(first?.[1]));
  return { base: Number(found?.[1]), serial: Number(found?.[2]), expectsLog: found !== null && second?.[1] === found[0] };
}

export class DamagedDatabase {
  readonly #file: FailingFile;
  readonly #log: FailingFile;
  readonly pages: Pages;
  /** Why the latest changes may be missing. */
  readonly logProblem: "is missing" | "is damaged" | "is from another time than the database" | undefined;

  /** `usualPageBytes` applies if the header is damaged. */
  constructor(path: string, key: SealingKey | undefined, usualPageBytes: number) {
    this.#file = new FailingFile(path);
    this.#log = new FailingFile(`${path}-wal`);
    const pageBytes = statedPageBytes(this.#file, usualPageBytes);
    const [alone, logged] = [pagesOf(this.#file, undefined, pageBytes, key), pagesOf(this.#file, this.#log, pageBytes, key)];
    const [{ serial, expectsLog }, range] = [stampOf(alone), stampOf(logged)];
    const isMismatched = serial < range.base || serial > range.serial;
    this.pages = isMismatched ? alone : logged;
    if (isMismatched) this.logProblem = "is from another time than the database";
    else if (logged.frames.isDamaged || this.#log.badSectors.size > 0) this.logProblem = "is damaged";
    else if (lostItsLog(path) && Number(readFileSync(`${path}-open`, "utf8")) !== serial) this.logProblem = "is missing";
    else if (expectsLog && looksClosed(path)) this.logProblem = "is missing";
  }

  /** As `describeCutOff`. */
  get cutOff(): string | undefined {
    return describeCutOff(this.#file, this.pages);
  }

  get badSectors(): number {
    return this.#file.badSectors.size + this.#log.badSectors.size;
  }

  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]();
    this.#log[Symbol.dispose]();
  }
}
