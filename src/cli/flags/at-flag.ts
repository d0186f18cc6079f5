/** `--at TIME`: files as they were then. */
import { Option } from "clipanion";
import { QdfsError } from "../../base/errors.ts";
import { formatTime, parseDuration } from "../../base/units.ts";
import type { Client } from "../../client/connect.ts";
import { tombstoneGraceMs } from "../../cluster/retention.ts";
import type { Output } from "../output/output.ts";

export function atFlag(what: string) {
  return Option.String("--at", { description: `TIME take ${what} as it was then: 2h ago, or 2026-12-01T09:00 (local time)` });
}

/** In ms since the Unix epoch. @throws QdfsError BAD_USAGE */
export function parseMoment(text: string): number {
  const time = /^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00` : text; // a date alone would be taken as UTC
  const moment = /^\d{4}-/.test(text) ? Date.parse(time) : Date.now() - parseDuration(text.replace(/ ago$/, ""));
  if (Number.isNaN(moment) || moment > Date.now())
    throw new QdfsError("BAD_USAGE", `--at takes a time in the past, as in 2h or 2026-12-01T09:00, not ${JSON.stringify(text)}`);
  return moment;
}

/** Says which time is shown, and how far back deleted files are included. */
export function sayMoment(output: Output, client: Client, atMs: number): void {
  const sinceMs = Date.now() - tombstoneGraceMs(client.map.policy);
  const missing = atMs < sinceMs ? `; files that were deleted before ${formatTime(sinceMs)} are missing` : "";
  output.notice(`as it was at ${formatTime(atMs)}${missing}`);
}
