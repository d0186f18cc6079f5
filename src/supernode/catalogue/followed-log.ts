/**
 * How far the change log of one disk is included in the catalogue. There are three marks in its sequence numbers:
 *
 * * `through`: the log was read up to here. The next request asks for what follows.
 * * `resolved`: every entry up to here is listed, superseded or settled. Only this mark is stored as the cursor, so a
 *   restart reads the pending entries again.
 * * `covered`: every accept up to here was read, or a later accept of the same file was. `through` does not guarantee
 *   this. A log lists each file once, at its latest sequence number. So while there is more to read, a file may have moved
 *   from 90 to 130, and an answer that ends at 120 lacks it. An answer that reaches the end of the log lacks nothing.
 */
import type { Path } from "../../core/base/ids.ts";
import type { Ballot } from "../../core/wire/generated/messages.ts";

interface Waiting {
  readonly sequence: number;
  readonly path: Path;
  readonly ballot: Ballot;
}

export class FollowedLog {
  readonly diskId: string;
  through: number;
  covered = 0;
  resolved: number;
  /** When an answer last reached the end of the log, monotonic; undefined: not since this process started. */
  coveredAtMs: number | undefined;
  /** The number of erasures read since an answer last reached the end of the log. */
  erasures = 0;
  /** Entries that were read and are not known to be resolved, by sequence number, from #first on. */
  #waiting: Waiting[] = [];
  #first = 0;

  constructor(diskId: string, cursor: number) {
    this.diskId = diskId;
    this.through = cursor;
    this.resolved = cursor;
  }

  get waiting(): number {
    return this.#waiting.length - this.#first;
  }

  push(sequence: number, path: Path, ballot: Ballot): void {
    this.#waiting.push({ sequence, path, ballot });
  }

  /** Whether `test` holds for an entry up to `sequence` that is not known to be resolved. */
  hasWaiting(sequence: number, test: (path: Path, ballot: Ballot) => boolean): boolean {
    return this.#waiting.some((entry, at) => at >= this.#first && entry.sequence <= sequence && test(entry.path, entry.ballot));
  }

  /** Records that one batch from the change log was processed completely. */
  readThrough(through: number, current: number, complete: boolean, nowMs: number): void {
    this.through = Math.max(this.through, through);
    if (!complete || through < current) return;
    this.covered = Math.max(this.covered, current);
    this.coveredAtMs = nowMs;
    this.erasures = 0;
  }

  /** Moves `resolved` past all resolved entries. Returns true if it has moved. */
  advance(isResolved: (path: Path, ballot: Ballot) => boolean): boolean {
    for (let entry = this.#waiting[this.#first]; entry !== undefined; entry = this.#waiting[this.#first]) {
      if (!isResolved(entry.path, entry.ballot)) break;
      this.#first += 1;
    }
    if (this.#first > 1024 && this.#first * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#first);
      this.#first = 0;
    }
    const next = this.#waiting[this.#first];
    const resolved = next === undefined ? this.through : next.sequence - 1;
    const moved = resolved > this.resolved;
    if (moved) this.resolved = resolved;
    return moved;
  }

  /** Forgets the resolved entries behind the first one that is not resolved. */
  dropResolved(isResolved: (path: Path, ballot: Ballot) => boolean): void {
    this.#waiting = this.#waiting.filter(({ path, ballot }, at) => at >= this.#first && !isResolved(path, ballot));
    this.#first = 0;
  }

  /** The log has started over, so its earlier sequence numbers mean nothing. Reads it from the start. */
  restart(): void {
    this.through = 0;
    this.covered = 0;
    this.resolved = 0;
    this.coveredAtMs = undefined;
    this.#waiting = [];
    this.#first = 0;
  }
}
