/**
 * Where a reader of `qdfs watch` is in the log of a catalogue. As text it is `LOG-SEQUENCE` when everything was read, and
 * `LOG-SEQUENCE-BASE-TOLD` on the way there. If there are several SuperNodes, a `_LOG-SEQUENCE` follows for each bookmark.
 */
import { QdfsError } from "../../base/errors.ts";

export interface Position {
  /** The id of the log. It changes when the catalogue is rebuilt. */
  readonly log: string;
  /** The log was read up to here. */
  readonly sequence: number;
  /**
   * The end of the log when everything was last read. Entries move to the end with each new version. So a file that was at 90 may
   * be at 130 when the reader reaches 120. The reader has certainly seen the versions up to `base`, and gets the others.
   */
  readonly base: number;
  /**
   * A file that was deleted and erased (P14) leaves the log. If this happens before the reader reaches its deletion, the reader
   * is notified of a gap. For entries up to `told`, it has already been notified, or it started later.
   */
  readonly told: number;
  readonly bookmarks: readonly Bookmark[];
}

/** The reader has seen all that the log of another SuperNode had up to `sequence` (P31). */
export interface Bookmark {
  /** A prefix of the log's ID, kept short because a webhook stores hundreds of positions in one register. */
  readonly log: string;
  readonly sequence: number;
}

const BOOKMARK_DIGITS = 8;
const POSITION = /^([0-9a-f]{1,16})-(\d{1,16})(?:-(\d{1,16})-(\d{1,16}))?((?:_[0-9a-f]{1,8}-\d{1,16}){0,8})$/;

/** The position of a reader that has seen all up to this end of the log. */
export function caughtUp(log: string, sequence: number, bookmarks: readonly Bookmark[]): Position {
  return { log, sequence, base: sequence, told: sequence, bookmarks };
}

export function bookmarkAt(log: string, sequence: number): Bookmark {
  return { log: log.slice(0, BOOKMARK_DIGITS), sequence };
}

/** The bookmark of this log. */
export function findBookmark(bookmarks: readonly Bookmark[], log: string): Bookmark | undefined {
  return bookmarks.find((bookmark) => bookmark.log === log.slice(0, BOOKMARK_DIGITS));
}

export function formatPosition({ log, sequence, base, told, bookmarks }: Position): string {
  const own = base === sequence && told === sequence ? `${log}-${sequence}` : `${log}-${sequence}-${base}-${told}`;
  return own + bookmarks.map((bookmark) => `_${bookmark.log}-${bookmark.sequence}`).join("");
}

/** @throws QdfsError BAD_USAGE */
export function parsePosition(text: string): Position {
  const [, log, sequence, base = sequence, told = sequence, rest = ""] = POSITION.exec(text) ?? [];
  if (log === undefined)
    throw new QdfsError(
      "BAD_USAGE",
      `${JSON.stringify(text.slice(0, 80))} is not a position. Use one that \`qdfs watch\` has printed`,
    );
  const bookmarks = [...rest.matchAll(/_(\w+)-(\d+)/g)].map(([, id = "", end]) => bookmarkAt(id, Number(end)));
  return { log, sequence: Number(sequence), base: Number(base), told: Number(told), bookmarks };
}

/** Strips the bookmarks from a position, so that only the SuperNode that issued it can resume it. */
export function withoutBookmarks(text: string): string {
  return text.replace(/_.*/s, "");
}
