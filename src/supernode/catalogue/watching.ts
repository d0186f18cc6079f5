/**
 * Answers `qdfs watch` from the catalogue's own change log. storage/catalogue-log.ts says why a reader of that log misses
 * nothing.
 *
 * The SuperNode remembers nothing about its readers. An answer is one page, and the position in it says all that is needed for
 * the next one (cluster/map/position.ts). So a slow reader costs nothing, and may stay away for a long time. All entries are
 * about chosen heads, because nothing else is listed (P20).
 *
 * A position in another log is continued from its bookmark for ours (P31). Without one, the reader is notified of a gap, and
 * starts over. That happens when the catalogue was rebuilt.
 *
 * One thing leaves no trace: a file that was written, deleted and erased while no SuperNode ran, for longer than the trash keeps
 * it.
 */

import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { checkedDirectory, isAtOrBelow, markerOf, topOf } from "../../core/base/register-name.ts";
import {
  bookmarkAt,
  caughtUp,
  findBookmark,
  formatPosition,
  type Position,
  parsePosition,
} from "../../core/cluster/map/position.ts";
import { WATCH_WAIT_MS } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { CatalogueFile, CatalogueLog, CatalogueStore, ListedChange } from "../../core/supernode-ports.ts";
import type { WatchedFile, WatchReply, WatchRequest } from "../../core/wire/generated/messages.ts";
import { Kind } from "../../core/wire/generated/messages.ts";
import type { Bookmarks } from "./bookmarks.ts";
import type { Catalogue } from "./catalogue.ts";
import type { Freshness } from "./freshness.ts";

/** The maximum number of log entries in one reply. */
const PAGE_MAX = 1_000;
/** How many requests may wait at once. Each commit of the catalogue that has something new wakes them all. */
const WATCHERS_MAX = 1_000;
/** A watcher that has got its answer is expected to ask again within this time. */
const RETURNS_MS = 1_000;

interface Page {
  readonly log: string;
  readonly after: number;
  readonly base: number;
  /** The end of the log. */
  readonly end: number;
  readonly changes: readonly ListedChange[];
}

const REBUILT =
  "the SuperNode has made a new list of all files. All versions that are kept follow again, but deletions may be missing";
const ERASED = "some files that were deleted since then are not in the trash any more. Their deletions are missing";

export interface WatchServiceParts {
  readonly runtime: Runtime;
  readonly catalogue: Pick<Catalogue, "watch">;
  readonly store: CatalogueStore;
  readonly freshness: Pick<Freshness, "isBuilt" | "isCurrent">;
  readonly bookmarks: Pick<Bookmarks, "isAlone" | "atEnd" | "mayContinue">;
}

export class WatchService {
  readonly #parts: WatchServiceParts;
  readonly #runtime: Runtime;
  readonly #store: CatalogueStore;
  readonly #pageMax: number;
  /** One callback for each waiting watcher, which ends its wait. */
  readonly #waiting = new Set<() => void>();
  /** The last page that was read. Readers that are up to date all want the same one. */
  #page: Page | undefined;
  #isOver = false;
  /** When a watcher last ended a wait, monotonic. */
  #wokenMs = Number.NEGATIVE_INFINITY;

  constructor(parts: WatchServiceParts, pageMax = PAGE_MAX) {
    this.#parts = parts;
    this.#runtime = parts.runtime;
    this.#store = parts.store;
    this.#pageMax = pageMax;
  }

  /** Whether somebody waits for changes, or is about to. */
  get isWatched(): boolean {
    return this.#waiting.size > 0 || this.#runtime.clock.monotonicMs() - this.#wokenMs < RETURNS_MS;
  }

  /**
   * Answers when there is something new, or after WATCH_WAIT_MS.
   * @throws QdfsError BAD_PATH, BAD_USAGE, OVERLOADED, SHUTTING_DOWN; CLUSTER_WAITING: ask another SuperNode
   */
  async watch({ prefix, after }: WatchRequest): Promise<WatchReply> {
    const { bookmarks } = this.#parts;
    const directory = checkedDirectory(prefix);
    if (after === "" || after === "start") this.#require("isBuilt");
    if (after === "") return nothing(caughtUp(this.#store.log.id, this.#store.log.sequence, bookmarks.atEnd([])));
    let place = after === "start" ? this.#start() : parsePosition(after);
    const endMs = this.#runtime.clock.monotonicMs() + WATCH_WAIT_MS;
    for (;;) {
      if (this.#isOver) throw new QdfsError("SHUTTING_DOWN", "the SuperNode is stopping");
      const log = this.#store.log;
      if (place.log !== log.id) return this.#takeOver(place);
      if (place.sequence > log.sequence) return nothing(this.#start(), REBUILT);
      if (erasedAtOrBelow(log, directory) > Math.max(place.sequence, place.told))
        return nothing({ ...place, told: log.sequence }, ERASED);
      const page = this.#read(place);
      const isEnd = page.changes.length < this.#pageMax;
      const next = isEnd
        ? caughtUp(log.id, page.end, bookmarks.atEnd(place.bookmarks))
        : { ...place, sequence: page.changes.at(-1)?.sequence ?? place.sequence };
      const found = page.changes.filter(({ file }) => isAtOrBelow(file.path, directory));
      const leftMs = endMs - this.#runtime.clock.monotonicMs();
      if (found.length > 0 || !isEnd || leftMs <= 0) {
        if (found.length === 0 && isEnd) this.#require("isCurrent"); // otherwise the watcher would wait here forever
        const files = found.map((change, at) =>
          watchedFile(change, place, at === found.length - 1 ? next : { ...place, sequence: change.sequence }),
        );
        return { files, position: formatPosition(next), gap: "" };
      }
      place = next;
      await this.#change(leftMs);
    }
  }

  #start(): Position {
    const { id, sequence } = this.#store.log;
    return { log: id, sequence: 0, base: 0, told: sequence, bookmarks: [] };
  }

  /**
   * Translates a position in another SuperNode's log into a position in ours, for a watcher that has failed over.
   * @throws QdfsError CLUSTER_WAITING
   */
  #takeOver(place: Position): WatchReply {
    this.#require("isCurrent");
    const { id, sequence } = this.#store.log;
    const ours = findBookmark(place.bookmarks, id);
    if (ours !== undefined && ours.sequence <= sequence) {
      const left = place.base === 0 ? [] : [bookmarkAt(place.log, place.base)];
      return nothing(caughtUp(id, ours.sequence, [...left, ...place.bookmarks.filter((bookmark) => bookmark !== ours)]));
    }
    if (ours === undefined && this.#parts.bookmarks.mayContinue(place))
      throw new QdfsError("CLUSTER_WAITING", "only another SuperNode knows this position");
    return nothing(this.#start(), REBUILT);
  }

  /** @throws QdfsError CLUSTER_WAITING: the catalogue is not in this state, and that of another SuperNode may be */
  #require(state: "isBuilt" | "isCurrent"): void {
    const { bookmarks, freshness } = this.#parts;
    if (bookmarks.isAlone || freshness[state]) return;
    throw new QdfsError("CLUSTER_WAITING", "a SuperNode has not read the latest changes from enough DataNodes");
  }

  /** Ends all waits, and refuses new ones. */
  stop(): void {
    this.#isOver = true;
    for (const end of [...this.#waiting]) end();
  }

  #read({ log, sequence: after, base }: Position): Page {
    const end = this.#store.log.sequence;
    const known = this.#page;
    if (known?.log === log && known.after === after && known.base === base && known.end === end) return known;
    const changes = after === end ? [] : this.#store.changes(after, base, this.#pageMax);
    this.#page = { log, after, base, end, changes };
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
      unwatch = this.#parts.catalogue.watch(() => {
        if (this.#store.log.sequence > end) resolve();
      });
    });
    this.#waiting.delete(wake);
    this.#wokenMs = this.#runtime.clock.monotonicMs();
    cancel();
    unwatch();
  }
}

/** A watcher of this path that is before the returned sequence number may have missed a deletion. */
function erasedAtOrBelow({ erased }: CatalogueLog, path: Path): number {
  const tops = path === ROOT ? [...erased.keys()] : ["", topOf(markerOf(path)), topOf(path)];
  return tops.reduce((latest, top) => Math.max(latest, erased.get(top) ?? 0), 0);
}

/** Describes a changed file for a watcher at this position. `next` is the position at which the watcher resumes. */
function watchedFile({ file, first }: ListedChange, { base }: Position, next: Position): WatchedFile {
  const { path, version, tombstone: deleted, writtenAtMs, by } = file;
  return {
    path,
    version,
    first: base === 0 ? 0 : first,
    deleted,
    writtenAtMs,
    by,
    ...contentOf(file),
    position: formatPosition(next),
  };
}

/** The content fields of a watch event. They are blank for a deletion, where the catalogue describes the deleted content. */
function contentOf({ tombstone, writtenAtMs, sizeBytes, modifiedAtMs, checksum, kind }: CatalogueFile) {
  if (tombstone) return { sizeBytes: 0, modifiedAtMs: writtenAtMs, checksum: "", link: false };
  return { sizeBytes, modifiedAtMs, checksum, link: kind === Kind.LINK };
}

function nothing(next: Position, gap = ""): WatchReply {
  return { files: [], position: formatPosition(next), gap };
}
