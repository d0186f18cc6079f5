/** `--at TIME`: files as they were then. */

import { Option } from "clipanion";
import type { Client } from "../../client/connect.ts";
import { parseDate } from "../../core/base/date.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { formatTime, parseDuration } from "../../core/base/units.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import type { Output } from "../output/output.ts";

const AGES: ReadonlyMap<string, string> = new Map([
  ["now", "0"],
  ["yesterday", "24h"],
]);

export function atFlag(what: string) {
  return Option.String("--at", {
    description: `TIME use ${what} as it was at this point in time: 2h ago, or 2026-12-01T09:00 (local time)`,
  });
}

/** As `parseAgeOrDate`, in ms since the Unix epoch. @throws QdfsError BAD_USAGE */
export function parseMoment(text: string, flag = "--at"): number {
  const { ageMs = 0, dateMs } = parseAgeOrDate(text, flag);
  return dateMs ?? Date.now() - ageMs;
}

/**
 * A time in the past: a date, `today` (its beginning), `2h`, `2 days ago`, `yesterday` (24 hours ago) or `now`.
 * @throws QdfsError BAD_USAGE
 */
export function parseAgeOrDate(text: string, flag: string): { readonly ageMs?: number; readonly dateMs?: number } {
  const typed = text.trim();
  const dateMs = typed.toLowerCase() === "today" ? new Date().setHours(0, 0, 0, 0) : parseDate(typed);
  if (dateMs !== undefined && dateMs <= Date.now()) return { dateMs };
  const age = AGES.get(typed.toLowerCase()) ?? typed.replace(/\sago$/i, "");
  if (dateMs === undefined && /^[\d.,]+\s*(?:[a-z]|$)/i.test(age)) return { ageMs: parseDuration(age) };
  throw new QdfsError("BAD_USAGE", `${flag} takes a time in the past, as in 2h or 2026-12-01T09:00, not ${JSON.stringify(text)}`);
}

/** Says which time is shown, and how far back deleted files are included. */
export function sayMoment(output: Output, client: Client, atMs: number): void {
  const sinceMs = Date.now() - tombstoneGraceMs(client.map.policy);
  const missing =
    atMs < sinceMs ? `; files that were deleted before ${formatTime(sinceMs)} are missing, unless their bucket keeps them` : "";
  output.notice(`as it was at ${formatTime(atMs)}${missing}`);
}
