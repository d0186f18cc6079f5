/** Notices that a database lacks its end. `cp`, `rsync` and `tar` give up a file at its first unreadable sector. */

import { formatSize } from "../../../core/base/units.ts";
import type { ByteSource } from "../files/failing-file.ts";
import type { Pages } from "./pages.ts";

/** The offset of the number of pages in the header (www.sqlite.org/fileformat2.html). */
const PAGE_COUNT_OFFSET = 28;
/** SQLite never writes the page at this offset, which it uses for locks. */
const LOCK_BYTE_OFFSET = 2 ** 30;

export const COPY_RUNBOOK = "docs/operations/runbooks.md#copy-a-failing-disk";
export const IF_CUT_OFF = `If this is a copy of a failing disk, the old disk may still have the rest: copy it again, into an empty directory, as in ${COPY_RUNBOOK}`;

/** Returns a clause such as "is cut off after 1 MiB of 5 MiB", or undefined if the file and its log have all pages. */
export function describeCutOff({ sizeBytes }: ByteSource, { pageBytes, frames, read }: Pages): string | undefined {
  if (sizeBytes === 0) return "is empty";
  const whole = Math.floor(sizeBytes / pageBytes);
  const stated = frames.pageCount || read(1).readUInt32BE(PAGE_COUNT_OFFSET);
  const isAligned = sizeBytes === whole * pageBytes;
  if (stated === 0) return isAligned ? undefined : `is cut off after ${formatSize(sizeBytes)}`;
  // The file grows only at a checkpoint, so after a crash its last pages are in the log.
  let page = whole + 1;
  while (frames.offsets.has(page) || (page - 1) * pageBytes === LOCK_BYTE_OFFSET) page += 1;
  if (page > stated) return undefined;
  const difference = stated ^ whole;
  const mayBeFlipped = isAligned && frames.pageCount === 0 && (difference & (difference - 1)) === 0;
  const cut = `is cut off after ${formatSize(sizeBytes)} of ${formatSize(stated * pageBytes)}`;
  return mayBeFlipped ? `${cut}, unless its header is wrong` : cut;
}
