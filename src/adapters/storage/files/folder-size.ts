/** The size of the files in a folder, counted in the background, so that asking for it never waits for the disk. */
import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../../../core/ports.ts";

/** The pause between two counts is at least this long, and so long that counting takes at most a hundredth of the time. */
const PAUSE_MS_MIN = 2_000;
const PAUSE_PER_MS = 100;

export class FolderSize {
  readonly #path: string;
  readonly #clock: Clock;
  #sizeBytes = 0;
  #countedStamp: string | undefined;
  #dueMs = 0;

  constructor(path: string, clock: Clock) {
    this.#path = path;
    this.#clock = clock;
  }

  /**
   * The result of the last count. So that an idle disk is left alone, a new one begins only after one of the server's own
   * `changes`, or if the owner may have deleted files. On a shared volume, `usedBytes` changes all the time.
   */
  bytes(changes: number, usedBytes: number): number {
    const stamp = `${changes} ${this.#sizeBytes > 0 && usedBytes}`;
    if (stamp !== this.#countedStamp && this.#clock.monotonicMs() >= this.#dueMs) {
      this.#countedStamp = stamp;
      void this.#count();
    }
    return this.#sizeBytes;
  }

  /** What cannot be read counts as nothing: the size is only for advice, and the owner may be deleting the files just now. */
  async #count(): Promise<void> {
    const beganMs = this.#clock.monotonicMs();
    this.#dueMs = Number.POSITIVE_INFINITY;
    let sizeBytes = 0;
    for (const name of await readdir(this.#path).catch(() => []))
      sizeBytes += (await lstat(join(this.#path, name)).catch(() => undefined))?.size ?? 0;
    this.#sizeBytes = sizeBytes;
    const endedMs = this.#clock.monotonicMs();
    this.#dueMs = endedMs + Math.max(PAUSE_MS_MIN, PAUSE_PER_MS * (endedMs - beganMs));
  }
}
