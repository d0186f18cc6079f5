/** Tables of files: listings, versions, the trash, and what will be deleted. */

import { typedName } from "../base/path.ts";
import { markerOf } from "../base/register-name.ts";
import type { Column } from "../base/table.ts";
import { formatCount, formatSize, formatTime, isoTime } from "../base/units.ts";
import { formatAuthor } from "../cluster/accounts.ts";
import type { ListEntry, Reclaimable, Version } from "../wire/generated/messages.ts";

/** The path of a file, or of a directory with a slash at its end, as it can be typed. */
export function formatEntryPath({ path, directory }: ListEntry): string {
  return typedName(directory ? markerOf(path) : path);
}

export const ENTRY_COLUMNS: readonly Column<ListEntry>[] = [
  { title: "size", cell: ({ directory, sizeBytes }) => (directory ? "-" : formatSize(sizeBytes)), right: true, width: 10 },
  { title: "version", cell: ({ directory, version }) => (directory ? "" : `@${version}`), right: true, width: 5 },
  { title: "modified", cell: ({ modifiedAtMs }) => formatTime(modifiedAtMs), width: 20 },
  { title: "path", cell: formatEntryPath },
];

/** For entries of the trash, which were written when the file was deleted. */
export const TRASH_COLUMNS: readonly Column<ListEntry>[] = [
  { title: "size", cell: ({ sizeBytes }) => formatSize(sizeBytes), right: true, width: 10 },
  { title: "version", cell: ({ version }) => `@${version}`, right: true, width: 5 },
  { title: "state", cell: ({ writtenAtMs }) => `deleted ${formatTime(writtenAtMs)}` },
  { title: "path", cell: ({ path }) => typedName(path) },
];

export const VERSION_COLUMNS: readonly Column<Pick<Version, "version" | "tombstone" | "sizeBytes" | "writtenAtMs" | "by">>[] = [
  { title: "version", cell: ({ version }) => `@${version}`, right: true },
  { title: "size", cell: ({ tombstone, sizeBytes }) => (tombstone ? "deleted" : formatSize(sizeBytes)), right: true },
  // Without its milliseconds, this time would make `--at` find the version before.
  { title: "written", cell: ({ writtenAtMs }) => isoTime(writtenAtMs)?.replace("T", " ") ?? "-" },
  { title: "by", cell: ({ by }) => formatAuthor(by) },
];

export const RECLAIMABLE_COLUMNS: readonly Column<Reclaimable>[] = [
  { title: "what", cell: ({ why }) => why },
  { title: "size", cell: ({ sizeBytes }) => formatSize(sizeBytes), right: true },
  { title: "count", cell: ({ count }) => formatCount(count), right: true },
  { title: "will be deleted", cell: ({ when }) => when },
];
