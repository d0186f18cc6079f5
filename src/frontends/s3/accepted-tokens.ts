/** Without a quorum, the users cannot be read. Alerts matter most then, so a metrics token that is in use keeps working. */
import { DAY_MS } from "../../core/base/units.ts";
import type { Clock } from "../../core/ports.ts";

const TOKENS_MAX = 64;
/** A token that has not been used for this long may have been revoked well before the outage. */
const UNUSED_MS_MAX = 15 * 60_000;
const UNCHECKED_MS_MAX = DAY_MS;

interface Acceptance {
  /** These two times are monotonic. */
  readonly checkedMs: number;
  usedMs: number;
  /** The wall time at which the signer expires, or 0 if it never does. */
  readonly expiresAtMs: number;
}

export class AcceptedTokens {
  readonly #clock: Clock;
  /** The least recently checked token is first. */
  readonly #tokens = new Map<string, Acceptance>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(token: string, expiresAtMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#tokens.delete(token);
    this.#tokens.set(token, { checkedMs: nowMs, usedMs: nowMs, expiresAtMs });
    const [oldest = ""] = this.#tokens.keys();
    if (this.#tokens.size > TOKENS_MAX) this.#tokens.delete(oldest);
  }

  delete(token: string): void {
    this.#tokens.delete(token);
  }

  /** Returns whether the token's last check still holds, and notes the use if it does. */
  use(token: string): boolean {
    const [found, nowMs] = [this.#tokens.get(token), this.#clock.monotonicMs()];
    if (found === undefined || nowMs - found.usedMs > UNUSED_MS_MAX || nowMs - found.checkedMs >= UNCHECKED_MS_MAX) return false;
    found.usedMs = nowMs;
    return found.expiresAtMs === 0 || this.#clock.wallMs() < found.expiresAtMs;
  }
}
