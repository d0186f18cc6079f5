/**
 * The puts whose chunks have lately arrived at this store, or were confirmed by it (P21). No head names the chunks of a put that
 * is under way, so they look like garbage. A purge would not lose data by collecting them (P22), but the put would fail.
 */
import type { Clock } from "../../core/ports.ts";

const KNOWN_MAX = 32_768;

export interface RecentPut {
  /** For how long this store has heard nothing of it. */
  readonly quietMs: number;
  /** All its chunks are stored, and a coordinator has begun to propose it. */
  readonly isConfirmed: boolean;
}

export class RecentPuts {
  readonly #clock: Clock;
  /** When each put was last heard of, by upload and owner, the quietest first. Finished puts never displace unfinished ones. */
  readonly #confirmed = new Map<string, number>();
  readonly #unconfirmed = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The third copy of a chunk may arrive after the put was confirmed. It stays confirmed. */
  note(key: string, isConfirmed: boolean): void {
    const known = this.#confirmed.delete(key) || isConfirmed ? this.#confirmed : this.#unconfirmed;
    this.#unconfirmed.delete(key);
    known.set(key, this.#clock.monotonicMs());
    if (known.size <= KNOWN_MAX) return;
    const [quietest = ""] = known.keys();
    known.delete(quietest);
  }

  of(key: string): RecentPut | undefined {
    const atMs = this.#confirmed.get(key) ?? this.#unconfirmed.get(key);
    return atMs === undefined ? undefined : { quietMs: this.#clock.monotonicMs() - atMs, isConfirmed: this.#confirmed.has(key) };
  }
}
