/** The newest part of the change log, in memory: the files of the last accepts, by sequence. */
import { assert } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";

import { KIB } from "../../limits.ts";

/** Recent accepts whose files a DataNode keeps in memory (up to twice as many) for readers that follow its log closely. */
const RECENT_ACCEPTS = 32 * KIB;

export class RecentPaths {
  /** The first sequence that is kept. Sequences rise by 1. */
  #from: number;
  #paths: Path[] = [];

  /** `last` is the last sequence before this start. */
  constructor(last: number) {
    this.#from = last + 1;
  }

  push(path: Path): void {
    this.#paths.push(path);
    if (this.#paths.length < 2 * RECENT_ACCEPTS) return;
    this.#paths = this.#paths.slice(RECENT_ACCEPTS);
    this.#from += RECENT_ACCEPTS;
  }

  /** True if everything after `sequence` is kept. */
  covers(sequence: number): boolean {
    return sequence + 1 >= this.#from;
  }

  /** The file of this sequence, which must be covered. */
  at(sequence: number): Path {
    const path = this.#paths[sequence - this.#from];
    assert(path !== undefined, "only covered sequences are looked up");
    return path;
  }
}
