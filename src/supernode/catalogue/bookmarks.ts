/**
 * Finds out how far the logs of the other SuperNodes are covered by ours (P31). It asks each for the end of its log, and then
 * makes our catalogue complete. The other one had listed only chosen heads, and a complete catalogue has these or later ones
 * (P20). So from then on, whoever reads our log to its end has seen all that the other log had at that time.
 */

import { routinePause } from "../../core/base/concurrency/rest.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { ROOT } from "../../core/base/path.ts";
import { type Bookmark, bookmarkAt, findBookmark, type Position, parsePosition } from "../../core/cluster/map/position.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../core/ports.ts";
import type { Freshness } from "./freshness.ts";
import type { ListingWait } from "./listing-wait.ts";

/** The polling interval for each other SuperNode. A watcher that fails over sees about this much of the history again. */
export const BOOKMARK_MS = 2_000;
/** How long watchers wait for the only SuperNode that can resume their position. A gap would resend all kept versions. */
export const ABSENT_MEMBER_MS = 60_000;

export interface BookmarksParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  /** The addresses of the other SuperNodes. */
  readonly others: () => readonly string[];
  readonly freshness: Pick<Freshness, "isCurrent">;
  readonly listingWait: Pick<ListingWait, "untilComplete">;
}

interface Member {
  readonly connection: ControlConnection;
  readonly ended: AbortController;
  /** When the member last answered, or else when it was first polled, on the monotonic clock. */
  heardAtMs: number;
  /** The ID of the member's catalogue log; undefined until the member has answered. */
  log?: string;
  covered?: Bookmark;
}

export class Bookmarks {
  readonly #parts: BookmarksParts;
  /** The other SuperNodes, keyed by address. */
  readonly #members = new Map<string, Member>();
  #stopped = false;

  constructor(parts: BookmarksParts) {
    this.#parts = parts;
  }

  get isAlone(): boolean {
    return this.#members.size === 0;
  }

  /** Starts and stops polling, so that exactly the other SuperNodes in the current map are polled. */
  followMembers(): void {
    const { runtime, control } = this.#parts;
    const others = this.#stopped ? [] : this.#parts.others();
    for (const [address, { connection, ended }] of this.#members) {
      if (others.includes(address)) continue;
      ended.abort();
      connection.close();
      this.#members.delete(address);
    }
    for (const address of others) {
      if (this.#members.has(address)) continue;
      const member = {
        connection: control.connect(address),
        ended: new AbortController(),
        heardAtMs: runtime.clock.monotonicMs(),
      };
      this.#members.set(address, member);
      void this.#follow(member);
    }
  }

  stop(): void {
    this.#stopped = true;
    this.followMembers();
  }

  /** The bookmarks for a watcher that has reached the end of our log. `had` are its earlier bookmarks, which remain valid. */
  atEnd(had: readonly Bookmark[]): readonly Bookmark[] {
    const covered = [...this.#members.values()].flatMap((member) => member.covered ?? []);
    const furthest = covered.map(({ log, sequence }) => ({
      log,
      sequence: Math.max(sequence, findBookmark(had, log)?.sequence ?? 0),
    }));
    return [...furthest, ...had.filter(({ log }) => findBookmark(covered, log) === undefined)].slice(0, this.#members.size);
  }

  /** Whether another member may be able to continue this position, now or soon. */
  mayContinue({ log: own, bookmarks }: Position): boolean {
    const sinceMs = this.#parts.runtime.clock.monotonicMs() - ABSENT_MEMBER_MS;
    return [...this.#members.values()].some(
      ({ log, heardAtMs }) =>
        heardAtMs > sinceMs && (log === undefined || log === own || findBookmark(bookmarks, log) !== undefined),
    );
  }

  async #follow(member: Member): Promise<void> {
    const { signal } = member.ended;
    while (!signal.aborted) {
      await this.#cover(member).catch(ignoreFailure);
      await routinePause(this.#parts.runtime, BOOKMARK_MS, signal);
    }
  }

  async #cover(member: Member): Promise<void> {
    const { runtime, freshness, listingWait } = this.#parts;
    const { log, sequence } = parsePosition((await member.connection.watch({ prefix: ROOT, after: "" })).position);
    member.heardAtMs = runtime.clock.monotonicMs();
    member.log = log;
    const end = bookmarkAt(log, sequence);
    const isKnown = member.covered?.log === end.log && member.covered.sequence === end.sequence;
    if (isKnown || member.ended.signal.aborted || !freshness.isCurrent) return;
    if ((await listingWait.untilComplete()) === "") member.covered = end;
  }
}
