/** `--at TIME`: files as they were then. */

import { Option } from "clipanion";
import { parseDate } from "../../base/date.ts";
import { QdfsError } from "../../base/errors.ts";
import { formatTime, parseDuration } from "../../base/units.ts";
import type { Client } from "../../client/connect.ts";
import { tombstoneGraceMs } from "../../cluster/retention.ts";
import type { Output } from "../output/output.ts";

const AGES: ReadonlyMap<string, string> = new Map([
  ["now", "0"],
  ["yesterday", "24h"],
]);

export function atFlag(what: string) {
  return Option.String("--at", { description: `TIME take ${what} as it was then: 2h ago, or 2026-12-01T09:00 (local time)` });
}

/**
 * A time in the past, in ms since the Unix epoch: a date, `2h`, `2 days ago`, `yesterday` (24 hours ago) or `now`.
 * @throws QdfsError BAD_USAGE
 */
export function parseMoment(text: string, flag = "--at"): number {
  const typed = text.trim();
  const nowMs = Date.now();
  const age = AGES.get(typed.toLowerCase()) ?? typed.replace(/\sago$/i, "");
  const moment = parseDate(typed) ?? (/^[\d.,]+\s*(?:[a-z]|$)/i.test(age) ? nowMs - parseDuration(age) : undefined);
  if (moment !== undefined && moment <= nowMs) return moment;
  throw new QdfsError("BAD_USAGE", `${flag} takes a time in the past, as in 2h or 2026-12-01T09:00, not ${JSON.stringify(text)}`);
}

/** Says which time is shown, and how far back deleted files are included. */
export function sayMoment(output: Output, client: Client, atMs: number): void {
  const sinceMs = Date.now() - tombstoneGraceMs(client.map.policy);
  const missing = atMs < sinceMs ? `; files that were deleted before ${formatTime(sinceMs)} are missing` : "";
  output.notice(`as it was at ${formatTime(atMs)}${missing}`);
}
