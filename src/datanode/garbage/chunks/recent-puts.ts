/**
 * The puts whose chunks have lately arrived at this store, or were confirmed by it (P21). No head names the chunks of a put that
 * is under way, so they look like garbage. A purge would not lose data by collecting them (P22), but the put would fail.
 */
import type { Clock } from "../../../core/ports.ts";

const KNOWN_MAX = 32_768;
/** Finding the first key of a Map walks over its deleted entries, so many are forgotten at once. */
const FORGOTTEN_AT_ONCE = 1_024;
/** The accept of a put follows the confirmation of its chunks within this time, or they are confirmed again. */
export const ACCEPT_MS = 3_000;

type PutStage =
  /** Chunks have arrived, but no coordinator has asked for their confirmation. */
  | "uploading"
  /** All chunks are stored, and a coordinator has begun to propose the version. */
  | "proposing"
  /** The time for the proposal is over. If no head names the chunks now, the put has failed or its version was dropped. */
  | "finished";

export interface RecentPut {
  /** For how long this store has heard nothing of it. */
  readonly quietMs: number;
  readonly stage: PutStage;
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
  note(key: string, event: "arrived" | "confirmed"): void {
    const known = this.#confirmed.delete(key) || event === "confirmed" ? this.#confirmed : this.#unconfirmed;
    this.#unconfirmed.delete(key);
    known.set(key, this.#clock.monotonicMs());
    if (known.size <= KNOWN_MAX + FORGOTTEN_AT_ONCE) return;
    for (const quietest of known.keys().take(FORGOTTEN_AT_ONCE)) known.delete(quietest);
  }

  of(key: string): RecentPut | undefined {
    const atMs = this.#confirmed.get(key) ?? this.#unconfirmed.get(key);
    if (atMs === undefined) return undefined;
    const quietMs = this.#clock.monotonicMs() - atMs;
    if (!this.#confirmed.has(key)) return { quietMs, stage: "uploading" };
    return { quietMs, stage: quietMs >= ACCEPT_MS ? "finished" : "proposing" };
  }
}
