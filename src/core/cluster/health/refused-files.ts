/** A volume can refuse new files while it reports free space. A DataNode reports that with the alarm `disk-full`. */
import type { Alarm } from "../../wire/generated/messages.ts";

export const REFUSED_FILES = "the volume refuses new files although it reports free space";
export const REFUSED_FILES_ADVICE =
  "free some space, or raise the volume's quota. On mergerfs, you can lower minfreespace (see docs/operations/disks.md#file-systems)";

export function reportsRefusedFiles({ kind, words }: Alarm): boolean {
  return kind === "disk-full" && words.includes(REFUSED_FILES);
}
