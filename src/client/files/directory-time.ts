/**
 * The mtime of a directory has two sources. Its marker has the time that somebody has set. The SuperNodes know when its entries
 * last changed (storage/directory-times.ts). Whichever happened later counts.
 */
import { US_PER_MS } from "../../core/limits.ts";
import type { Version } from "../../core/wire/generated/messages.ts";

/** A header of a marker: its mtime was set after all changes of entries up to this time, in microseconds. */
export const TIME_SET_AFTER = "x-qdfs-time-set-after";

const NS_PER_US = 1000;

/** Whether the entries have changed since the marker was written, and since its mtime was last set. */
export function hasNewerEntries(marker: Version | undefined, changedAtUs: number): boolean {
  if (marker === undefined) return changedAtUs > 0;
  return changedAtUs > Math.max(endOfMs(marker.writtenAtMs), Number(marker.headers[TIME_SET_AFTER]) || 0);
}

/** The last microsecond of a millisecond. */
export function endOfMs(atMs: number): number {
  return (Math.floor(atMs) + 1) * US_PER_MS - 1;
}

export function timeOfUs(atUs: number): { readonly ms: number; readonly ns: number } {
  return { ms: Math.floor(atUs / US_PER_MS), ns: (atUs % US_PER_MS) * NS_PER_US };
}
