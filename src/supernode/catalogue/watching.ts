/**
 * Answers `qdfs watch` from the catalogue's own change log. storage/catalogue-log.ts says why a reader of that log misses
 * nothing.
 *
 * The SuperNode remembers nothing about its readers. An answer is one page, and the position in it says all that is needed for
 * the next one. So a slow reader costs nothing, and may stay away for a long time. A position is `LOG-SEQUENCE` when everything
 * was read, and `LOG-SEQUENCE-BASE-TOLD` on the way there:
 *
 * * LOG is the id of the log. It changes when the catalogue is rebuilt. The reader is then notified of a gap, and starts over.
 * * SEQUENCE: the log was read up to here. All entries are about chosen heads, because nothing else is listed (P20).
 * * BASE: the end of the log when everything was last read. Entries move to the end with each new version. So a file that was at
 *   90 may be at 130 when the reader reaches 120. The reader has certainly seen the versions up to BASE, and gets the others.
 * * TOLD: a file that was deleted and erased (P14) leaves the log. If this happens before the reader reaches its deletion, the
 *   reader is notified of a gap. For entries up to TOLD, it has already been notified, or it started later.
 *
 * One thing leaves no trace: a file that was written, deleted and erased while no SuperNode ran, for longer than the trash keeps
 * it.
 */

import { QdfsError } from "../../base/errors.ts";
import { checkedDirectory, isAtOrBelow } from "../../base/register-name.ts";
import { WATCH_WAIT_MS } from "../../limits.ts";
import type { Cancel, Runtime } from "../../ports.ts";
import type { CatalogueFile, CatalogueStore, ListedChange } from "../../supernode-ports.ts";
import type { WatchedFile, WatchReply, WatchRequest } from "../../wire/messages.ts";
import { Kind } from "../../wire/messages.ts";
import type { Catalogue } from "./catalogue.ts";

/** Entries of the log in one answer. */
const PAGE_MAX = 1_000;
/** How many requests may wait at once. Each commit of the catalogue that has something new wakes them all. */
const WATCHERS_MAX = 1_000;

interface Position {
  readonly log: string;
  readonly sequence: number;
  readonly base: number;
  readonly told: number;
}

interface Page {
  readonly after: number;
  readonly base: number;
  /** The end of the log. */
  readonly end: number;
  readonly changes: readonly ListedChange[];
}

const POSITION = /^([0-9a-f]{1,16})-(\d{1,16})(?:-(\d{1,16})-(\d{1,16}))?$/;

const REBUILT =
  "the SuperNode has made a new list of all files. All versions that are kept follow again, but deletions may be missing";
const ERASED = "some files that were deleted since then are not in the trash any more. Their deletions are missing";

export class Watching {
  readonly #runtime: Runtime;
  readonly #catalogue: Pick<Catalogue, "watch">;
  readonly #store: CatalogueStore;
  readonly #pageMax: number;
  /** Ends the waits in progress. */
  readonly #waiting = new Set<() => void>();
  /** The last page that was read. Readers that are up to date all want the same one. */
  #page: Page | undefined;
  #isOver = false;

  constructor(runtime: Runtime, catalogue: Pick<Catalogue, "watch">, store: CatalogueStore, pageMax = PAGE_MAX) {
    this.#runtime = runtime;
    this.#catalogue = catalogue;
    this.#store = store;
    this.#pageMax = pageMax;
  }

  /**
   * Answers when there is something new, or after WATCH_WAIT_MS.
   * @throws QdfsError BAD_PATH, BAD_USAGE, OVERLOADED, SHUTTING_DOWN
   */
  async watch({ prefix, after }: WatchRequest): Promise<WatchReply> {
    const directory = checkedDirectory(prefix);
    const { id, sequence } = this.#store.log;
    if (after === "") return nothing(caughtUp(id, sequence));
    const start: Position = { log: id, sequence: 0, base: 0, told: sequence };
    let cursor = after === "start" ? start : parsePosition(after);
    if (cursor.log !== id || cursor.sequence > sequence) return nothing(start, REBUILT);
    const endMs = this.#runtime.clock.monotonicMs() + WATCH_WAIT_MS;
    for (;;) {
      if (this.#isOver) throw new QdfsError("SHUTTING_DOWN", "the SuperNode is stopping");
      const log = this.#store.log;
      if (log.erased > Math.max(cursor.sequence, cursor.told)) return nothing({ ...cursor, told: log.sequence }, ERASED);
      const page = this.#read(cursor);
      const isEnd = page.changes.length < this.#pageMax;
      const next = isEnd ? caughtUp(id, page.end) : { ...cursor, sequence: page.changes.at(-1)?.sequence ?? cursor.sequence };
      const found = page.changes.filter(({ file }) => isAtOrBelow(file.path, directory));
      const leftMs = endMs - this.#runtime.clock.monotonicMs();
      if (found.length > 0 || !isEnd || leftMs <= 0) {
        const files = found.map((change, at) =>
          watchedFile(change, cursor, at === found.length - 1 ? next : { ...cursor, sequence: change.sequence }),
        );
        return { files, position: textOf(next), gap: "" };
      }
      cursor = next;
      await this.#change(leftMs);
    }
  }

  /** Ends all waits, and refuses new ones. */
  stop(): void {
    this.#isOver = true;
    for (const end of [...this.#waiting]) end();
  }

  #read({ sequence: after, base }: Position): Page {
    const end = this.#store.log.sequence;
    const known = this.#page;
    if (known !== undefined && known.after === after && known.base === base && known.end === end) return known;
    const changes = after === end ? [] : this.#store.changes(after, base, this.#pageMax);
    this.#page = { after, base, end, changes };
    return this.#page;
  }

  /** Resolves when the log has grown, or after `waitMs`. @throws QdfsError OVERLOADED */
  async #change(waitMs: number): Promise<void> {
    if (this.#waiting.size >= WATCHERS_MAX) throw new QdfsError("OVERLOADED", `${WATCHERS_MAX} others are watching already`);
    const end = this.#store.log.sequence;
    let cancel: Cancel = () => undefined;
    let unwatch: () => void = () => undefined;
    let wake: () => void = () => undefined;
    await new Promise<void>((resolve) => {
      wake = resolve;
      this.#waiting.add(wake);
      cancel = this.#runtime.timers.after(waitMs, resolve);
      unwatch = this.#catalogue.watch(() => {
        if (this.#store.log.sequence > end) resolve();
      });
    });
    this.#waiting.delete(wake);
    cancel();
    unwatch();
  }
}

/** The facts about a file for a reader at this position. `next`: where the reader continues. */
function watchedFile({ file, first }: ListedChange, { base }: Position, next: Position): WatchedFile {
  const { path, version, tombstone: deleted, writtenAtMs, by } = file;
  return { path, version, first: base === 0 ? 0 : first, deleted, writtenAtMs, by, ...contentOf(file), position: textOf(next) };
}

/** For a deletion, the catalogue has the facts of what was deleted. */
function contentOf({ tombstone, writtenAtMs, sizeBytes, modifiedAtMs, checksum, kind }: CatalogueFile) {
  if (tombstone) return { sizeBytes: 0, modifiedAtMs: writtenAtMs, checksum: "", link: false };
  return { sizeBytes, modifiedAtMs, checksum, link: kind === Kind.LINK };
}

function nothing(next: Position, gap = ""): WatchReply {
  return { files: [], position: textOf(next), gap };
}

function caughtUp(log: string, sequence: number): Position {
  return { log, sequence, base: sequence, told: sequence };
}

function textOf({ log, sequence, base, told }: Position): string {
  const isCaughtUp = base === sequence && told === sequence;
  return isCaughtUp ? `${log}-${sequence}` : `${log}-${sequence}-${base}-${told}`;
}

/** @throws QdfsError BAD_USAGE */
function parsePosition(position: string): Position {
  const [, log, sequence, base = sequence, told = sequence] = POSITION.exec(position) ?? [];
  if (log !== undefined) return { log, sequence: Number(sequence), base: Number(base), told: Number(told) };
  throw new QdfsError(
    "BAD_USAGE",
    `${JSON.stringify(position.slice(0, 80))} is not a position. Use one that \`qdfs watch\` has printed`,
  );
}
