/**
 * The puts that have stored chunks here, and that no coordinator has confirmed yet. Automatic purging must not take their chunks
 * for those of a dropped version (P60). The list is committed together with each new chunk, so it survives a restart.
 */
import type { Clock } from "../../../core/ports.ts";

/** Further puts are listed as ANY, which stands for all puts. That only delays the collection of chunks. */
const LISTED_MAX = 256;
const ANY = "*";

export class UnfinishedPuts {
  readonly #clock: Clock;
  readonly #abandonedMs: () => number;
  /** When each upload ID was last heard of (monotonic). */
  readonly #heardAtMs: Map<string, number>;

  /** `stored` is undefined for the chunks of an old store. A put is given up after `abandonedMs` of silence. */
  constructor(clock: Clock, stored: string | undefined, abandonedMs: () => number) {
    this.#clock = clock;
    this.#abandonedMs = abandonedMs;
    const uploads = (stored ?? ANY).split(" ").filter((upload) => upload !== "");
    this.#heardAtMs = new Map(uploads.map((upload) => [upload, clock.monotonicMs()]));
  }

  add(upload: string): void {
    const fits = this.#heardAtMs.has(upload) || this.#heardAtMs.size < LISTED_MAX;
    this.#heardAtMs.set(fits ? upload : ANY, this.#clock.monotonicMs());
  }

  delete(upload: string): void {
    this.#heardAtMs.delete(upload);
  }

  mayHave(upload: string): boolean {
    this.#expire();
    return this.#heardAtMs.has(upload) || this.#heardAtMs.has(ANY);
  }

  /** The list in its stored form. */
  text(): string {
    this.#expire();
    return [...this.#heardAtMs.keys()].join(" ");
  }

  #expire(): void {
    const beforeMs = this.#clock.monotonicMs() - this.#abandonedMs();
    for (const [upload, atMs] of this.#heardAtMs) if (atMs < beforeMs) this.#heardAtMs.delete(upload);
  }
}
