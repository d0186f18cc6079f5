/** `--at TIME`: files as they were then. */

import { Option } from "clipanion";
import { parseDate } from "../../core/base/date.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseDuration } from "../../core/base/units.ts";

const AGES: ReadonlyMap<string, string> = new Map([
  ["now", "0"],
  ["yesterday", "24h"],
]);

export function atFlag(what: string) {
  return Option.String("--at", {
    description: `TIME use ${what} as it was at this point in time: 2h ago, or 2026-12-01T09:00 (local time)`,
  });
}

/** As `parseAgeOrDate`, in ms since the Unix epoch. For dates that servers give, `nowMs` must be the cluster time. */
export function parseMoment(text: string, flag = "--at", nowMs: number = Date.now()): number {
  const { ageMs = 0, dateMs } = parseAgeOrDate(text, flag, nowMs);
  return dateMs ?? nowMs - ageMs;
}

/** Checks the form of a time before a command connects. Only the cluster can say whether a date has passed. */
export function checkMoment(text: string | undefined, flag = "--at"): void {
  if (text !== undefined && parseDate(text.trim()) === undefined) parseAgeOrDate(text, flag);
}

/**
 * A time in the past: a date, `today` (its beginning), `2h`, `2 days ago`, `yesterday` (24 hours ago) or `now`.
 * @throws QdfsError BAD_USAGE
 */
export function parseAgeOrDate(
  text: string,
  flag: string,
  nowMs: number = Date.now(),
): { readonly ageMs?: number; readonly dateMs?: number } {
  const typed = text.trim();
  const dateMs = typed.toLowerCase() === "today" ? new Date(nowMs).setHours(0, 0, 0, 0) : parseDate(typed);
  if (dateMs !== undefined && dateMs <= nowMs) return { dateMs };
  const age = AGES.get(typed.toLowerCase()) ?? typed.replace(/\sago$/i, "");
  if (dateMs === undefined && /^[\d.,]+\s*(?:[a-z]|$)/i.test(age)) return { ageMs: parseDuration(age) };
  throw new QdfsError("BAD_USAGE", `${flag} takes a time in the past, as in 2h or 2026-12-01T09:00, not ${JSON.stringify(text)}`);
}
