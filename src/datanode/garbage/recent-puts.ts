/**
 * The puts whose chunks have lately arrived at this store, or were confirmed by it (P21). No head names the chunks of a put that
 * is under way, so they look like garbage. A purge would not lose data by collecting them (P22), but the put would fail.
 */
import type { Clock } from "../../ports.ts";

const KNOWN_MAX = 32_768;

export interface RecentPut {
  /** For how long this store has heard nothing of it. */
  readonly quietMs: number;
  /** All its chunks are stored, and a coordinator has begun to propose it. */
  readonly isConfirmed: boolean;
}

export class RecentPuts {
  readonly #clock: Clock;
  /** By upload and owner, the quietest first. */
  readonly #known = new Map<string, { readonly atMs: number; readonly isConfirmed: boolean }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The third copy of a chunk may arrive after the put was confirmed. It stays confirmed. */
  note(key: string, isConfirmed: boolean): void {
    const wasConfirmed = this.#known.get(key)?.isConfirmed ?? false;
    this.#known.delete(key);
    this.#known.set(key, { atMs: this.#clock.monotonicMs(), isConfirmed: isConfirmed || wasConfirmed });
    if (this.#known.size <= KNOWN_MAX) return;
    const [quietest = ""] = this.#known.keys();
    this.#known.delete(quietest);
  }

  of(key: string): RecentPut | undefined {
    const known = this.#known.get(key);
    return known && { quietMs: this.#clock.monotonicMs() - known.atMs, isConfirmed: known.isConfirmed };
  }
}
