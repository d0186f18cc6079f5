/**
 * The promises of a replica, in memory (P2): a bounded table by file, and one floor for each bucket of files. An evicted promise
 * raises the floor of its bucket, which refuses slightly too much, never too little. A restart loses the promises, but they were
 * all below the durable ceiling (counter.ts), which is then a floor for every file.
 *
 * A bucket holds files of several partitions, and each partition numbers its own configurations. So the floor of a bucket has no
 * configuration. Like the ceiling, it is compared as if it belonged to the configuration of the given ballot. Otherwise an
 * evicted promise of configuration 2 in one partition would block another partition that is still in configuration 1, whatever
 * its counters.
 */

import { assert } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import type { Ballot } from "../wire/generated/messages.ts";
import { ABSENT, compareBallots, highestBallot, isAbsent } from "./ballot.ts";

/** Promises that are kept one by one (P2) until an accept follows. An evicted promise raises the floor of its bucket. */
const PROMISES_MAX = 65_536;
const PROMISE_BUCKETS = 4096;

export class PromiseTable {
  readonly #promises = new Map<Path, Ballot>();
  /** Stored with configuration 0. */
  readonly #floors: Ballot[] = new Array<Ballot>(PROMISE_BUCKETS).fill(ABSENT);
  readonly #max: number;

  constructor(max: number = PROMISES_MAX) {
    this.#max = max;
  }

  /** The highest ballot that this process may have promised for the file, placed in this configuration. */
  floor(path: Path, configuration: number): Ballot {
    const evicted = this.#floors[bucketOf(path)] ?? ABSENT;
    const bucket = isAbsent(evicted) ? ABSENT : { ...evicted, configuration };
    const promise = this.#promises.get(path);
    return promise === undefined ? bucket : highestBallot(promise, bucket);
  }

  /** Records a promise. The caller has checked that it is above the floor. */
  promise(path: Path, ballot: Ballot): void {
    assert(compareBallots(ballot, this.#promises.get(path) ?? ABSENT) >= 0, "a promise only rises (P2)");
    this.#promises.delete(path); // moves it to the end, as the newest
    this.#promises.set(path, ballot);
    if (this.#promises.size <= this.#max) return;
    const oldest = this.#promises.entries().next().value;
    if (oldest === undefined) return;
    const bucket = bucketOf(oldest[0]);
    this.#floors[bucket] = highestBallot(this.#floors[bucket] ?? ABSENT, { ...oldest[1], configuration: 0 });
    this.#promises.delete(oldest[0]);
  }

  /** Drops a promise that an accepted ballot covers. The accepted ballot is a floor itself, on disk. */
  covered(path: Path, accepted: Ballot): void {
    const promise = this.#promises.get(path);
    if (promise !== undefined && highestBallot(accepted, promise) === accepted) this.#promises.delete(path);
  }

  get size(): number {
    return this.#promises.size;
  }
}

function bucketOf(path: Path): number {
  return Bun.hash.xxHash32(path, 1) % PROMISE_BUCKETS;
}
