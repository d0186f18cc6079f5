/** Remembers who has recently read settings at this DataNode, and so may still have them in a cache (P64). */
import { SETTINGS_KNOWN_MS, USERS_KNOWN_MS } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";

/** A reader counts for the lifetime of its cache, and as long again for the requests that began with the cached value. */
export const READER_COUNTS_MS: number = 2 * Math.max(SETTINGS_KNOWN_MS, USERS_KNOWN_MS);

export class SettingsReaders {
  readonly #clock: Clock;
  #lastGroup = "";
  #lastMs = -Infinity;
  /** The time of the last read that did not come from `#lastGroup`. */
  #otherMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a read by this cache group. Without a group, the reader is somebody whose cache nobody can drop. */
  note(group = ""): void {
    if (group !== this.#lastGroup) this.#otherMs = this.#lastMs;
    this.#lastGroup = group;
    this.#lastMs = this.#clock.monotonicMs();
  }

  /** Whether all recent reads came from this cache group. */
  areAllOf(group: string): boolean {
    const otherMs = group !== "" && group === this.#lastGroup ? this.#otherMs : this.#lastMs;
    return this.#clock.monotonicMs() - otherMs > READER_COUNTS_MS;
  }
}
