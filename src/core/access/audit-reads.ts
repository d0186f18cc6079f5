/**
 * What callers have read since the last seal of an audit log (audit-log.ts). Most requests of a busy server are reads, so noting
 * one must cost next to nothing: it only counts. A line has many files, because it takes longer to write a line than a name.
 *
 *   {"time":"…","who":"anna","from":"10.0.0.5","what":"read","outcome":"done","paths":["/a","/b"],"times":[1,3]}
 */
import type { Path } from "../base/ids.ts";
import { isoTime } from "../base/units.ts";
import type { Caller, Clock } from "../ports.ts";
import { lineOf } from "./audit-entry.ts";

/** Maximum number of distinct files between two seals. Further files are only counted. */
const FILES_MAX = 10_000;
/** Maximum number of files per line, so that a line fits into one response (storage/files/audit-files.ts). */
const FILES_OF_LINE = 100;

/** The reads with the same caller name, address and action. */
interface Reader {
  /** The time of the first read. */
  readonly time: string;
  readonly fields: { readonly who: string; readonly from: string; readonly what: string };
  readonly times: Map<Path | undefined, { count: number }>;
}

export class GatheredReads {
  readonly #clock: Clock;
  #readers = new Map<string, Reader>();
  /** The last reader. On a session, all requests have the same caller, so it need not be looked up again. */
  #last: { readonly caller: Caller; readonly reader: Reader } | undefined;
  #files = 0;
  #otherTimes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(caller: Caller, what: string, path: Path | undefined): void {
    const last = this.#last;
    const reader = last?.caller === caller && last.reader.fields.what === what ? last.reader : this.#readerOf(caller, what);
    const times = reader.times.get(path);
    if (times !== undefined) times.count += 1;
    else if (this.#files < FILES_MAX) {
      reader.times.set(path, { count: 1 });
      this.#files += 1;
    } else this.#otherTimes += 1;
  }

  #readerOf(caller: Caller, what: string): Reader {
    const { address: from, grant } = caller;
    const who = grant?.name ?? "";
    const key = `${who} ${from} ${what}`;
    let reader = this.#readers.get(key);
    if (reader === undefined) {
      reader = { time: isoTime(this.#clock.wallMs()) ?? "", fields: { who, from, what }, times: new Map() };
      if (this.#files < FILES_MAX) this.#readers.set(key, reader);
    }
    this.#last = { caller, reader };
    return reader;
  }

  /** Returns the lines so far, and starts over. */
  take(now: string): string {
    let text = "";
    for (const { time, fields, times: all } of this.#readers.values()) {
      const [paths, times] = [[...all.keys()], Array.from(all.values(), ({ count }) => count)];
      for (let at = 0; at < paths.length; at += FILES_OF_LINE) {
        const end = at + FILES_OF_LINE;
        text += lineOf(time, { ...fields, outcome: "done", paths: paths.slice(at, end), times: times.slice(at, end) });
      }
    }
    if (this.#otherTimes > 0) text += lineOf(now, { who: "", from: "", what: "other reads", outcome: "done" }, this.#otherTimes);
    this.#readers = new Map();
    this.#last = undefined;
    this.#files = 0;
    this.#otherTimes = 0;
    return text;
  }
}
