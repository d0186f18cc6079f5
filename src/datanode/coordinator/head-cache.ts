/**
 * The heads that this coordinator proposed recently, decoded. If phase 1 shows the same ballot again, the next operation need not
 * decode the bytes, because one ballot has one value (I3). The size is bounded; the file that was written least recently is
 * dropped first.
 */
import type { Path } from "../../base/ids.ts";
import { MIB } from "../../limits.ts";
import { sameBallot } from "../../register/ballot.ts";
import type { Ballot, Head } from "../../wire/messages.ts";

/** Encoded size of the heads that a coordinator caches in decoded form, which take several times as much. */
const HEADS_CACHE_BYTES = 4 * MIB;

interface Entry {
  readonly ballot: Ballot;
  readonly head: Head;
  readonly sizeBytes: number;
}

export class HeadCache {
  /** A Map keeps the order of insertion. */
  readonly #entries = new Map<Path, Entry>();
  #bytes = 0;

  get(path: Path, ballot: Ballot): Head | undefined {
    const entry = this.#entries.get(path);
    return entry !== undefined && sameBallot(entry.ballot, ballot) ? entry.head : undefined;
  }

  /** `sizeBytes` is the size of the encoded head. */
  set(path: Path, ballot: Ballot, head: Head, sizeBytes: number): void {
    this.#drop(path);
    this.#entries.set(path, { ballot, head, sizeBytes });
    this.#bytes += sizeBytes;
    if (this.#bytes <= HEADS_CACHE_BYTES) return;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= HEADS_CACHE_BYTES) return;
      this.#drop(oldest);
    }
  }

  #drop(path: Path): void {
    this.#bytes -= this.#entries.get(path)?.sizeBytes ?? 0;
    this.#entries.delete(path);
  }
}
