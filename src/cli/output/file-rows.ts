/** What commands print about files with --json. Fields that are undefined are left out. */
import { isoTime } from "../../core/base/units.ts";
import type { ListEntry } from "../../core/wire/generated/messages.ts";

export function typeOf({ directory, link }: ListEntry): "dir" | "file" | "link" {
  return directory ? "dir" : link ? "link" : "file";
}

/** An entry of a listing. */
export function entryRow(entry: ListEntry): object {
  const { path, sizeBytes, version, modifiedAtMs, directory } = entry;
  return { path, type: typeOf(entry), sizeBytes, version: directory ? null : version, modifiedAt: isoTime(modifiedAtMs) };
}
