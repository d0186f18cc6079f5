/**
 * P23: inline bytes of versions that a head has dropped are deleted only once that head is known to be chosen. This class
 * remembers files whose new value may name fewer versions than the one before. Once that value is known to be chosen, the next
 * commit can delete the bytes.
 */
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import type { NodeStore, StoredRegister, Trim } from "../../core/datanode-ports.ts";
import type { Log } from "../../core/ports.ts";
import { operationsNamed, versionsNamed } from "../../core/wire/head-summary.ts";

/** The maximum number of overwritten files that a replica remembers until their new value is known to be chosen. */
const SUPERSEDED_MAX = 65_536;

export class VersionTrimmer {
  readonly #store: NodeStore;
  readonly #log: Log;
  readonly #waiting = new Set<Path>();
  readonly #trimmable = new Set<Path>();

  constructor(store: NodeStore, log: Log) {
    this.#store = store;
    this.#log = log;
  }

  /** Call this when a file's head is replaced, because the new head may name fewer versions. */
  replaced(path: Path, before: Uint8Array, after: Uint8Array): void {
    if (mayDrop(before, after)) this.#wait(path);
  }

  /** Call this when the file's accepted value becomes known to be chosen. */
  chosen(path: Path): void {
    if (this.#waiting.delete(path)) this.#trimmable.add(path);
  }

  /**
   * Checks a file that the scrub has read. `held` lists the operations whose inline bytes are on disk. A crash may have left
   * bytes of versions that the head no longer names, which would otherwise stay until the file changes.
   */
  found(path: Path, head: Uint8Array, held: readonly string[]): void {
    const kept = this.#kept(path, head);
    if (kept !== undefined && !held.every((operationId) => kept.includes(operationId))) this.#trimmable.add(path);
  }

  /** The files that keep bytes until their value is known to be chosen. */
  get waiting(): readonly Path[] {
    return [...this.#waiting];
  }

  /** Whether the next commit would delete something. */
  get hasTrims(): boolean {
    return this.#trimmable.size > 0;
  }

  /** Call this when all rows of a file are gone. */
  dropped(path: Path): void {
    this.#waiting.delete(path);
  }

  /** Queues these deletions again, because their commit has failed. */
  again(trims: readonly Trim[]): void {
    for (const { path } of trims) this.#trimmable.add(path);
  }

  /** Returns the pending deletions of inline bytes that chosen heads no longer name, and forgets them. */
  takeTrims(): Trim[] {
    const trims: Trim[] = [];
    for (const path of this.#trimmable) {
      const stored = this.#readable(path);
      if (stored !== undefined && !stored.chosen) this.#wait(path); // the hint was about the previous value
      const keep = stored?.chosen ? this.#kept(path, stored.head) : undefined;
      if (stored !== undefined && keep !== undefined) trims.push({ path, ballot: stored.ballot, keep });
    }
    this.#trimmable.clear();
    return trims;
  }

  /** The file's accepted value. Undefined also if its record is damaged; then all of its bytes are kept. */
  #readable(path: Path): StoredRegister | undefined {
    try {
      return this.#store.register(path);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    }
  }

  /** The operations whose bytes must be kept. Undefined if the head is damaged; then all are kept. */
  #kept(path: Path, head: Uint8Array): string[] | undefined {
    try {
      return operationsNamed(head);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#log.warn("a stored head cannot be read", { path, why: messageOf(error) });
      return undefined;
    }
  }

  /** Remembers a file until its value is chosen. A file that the limit makes it forget is found again by a search (wiper.ts). */
  #wait(path: Path): void {
    this.#waiting.add(path);
    if (this.#waiting.size <= SUPERSEDED_MAX) return;
    const [oldest] = this.#waiting;
    if (oldest !== undefined) this.#waiting.delete(oldest);
    if (this.#store.remains !== undefined) this.#store.remains.needsSearch = true;
  }
}

/** Whether the new head may name fewer versions. False if it directly follows the old one and names one more. */
function mayDrop(before: Uint8Array, after: Uint8Array): boolean {
  try {
    const standsOn = operationsNamed(after, 2)[1] === operationsNamed(before, 1)[0];
    return !standsOn || versionsNamed(after) <= versionsNamed(before);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return true; // damaged head: takeTrims handles it
  }
}
