/** Limits how fast secret keys and passwords can be guessed at a sign-in. */
import { isIPv6 } from "node:net";
import { QdfsError } from "../../core/base/errors.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { Clock } from "../../core/ports.ts";

const WINDOW_MS = 60_000;
/** Failures are counted per address, so that nobody can lock a user out from elsewhere by typing its name. */
export const FAILURES_PER_KEY = 5;
export const FAILURES_PER_ADDRESS = 50;
const COUNTERS_MAX = 20_000;

interface Counter {
  readonly untilMs: number;
  failures: number;
}

export class SignInLimit {
  readonly #clock: Clock;
  readonly #counters = new BoundedCache<string, Counter>(COUNTERS_MAX);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Counts an attempt as a failure before it is checked, so that concurrent attempts cannot exceed the limit. Returns the
   * function that takes it back. @throws QdfsError OVERLOADED
   */
  attempt(address: string, accessKey: string): () => void {
    const network = networkOf(address);
    const counters = [
      this.#withRoom(network, FAILURES_PER_ADDRESS),
      this.#withRoom(`${network} ${Bun.hash(accessKey)}`, FAILURES_PER_KEY),
    ];
    for (const counter of counters) counter.failures++;
    return () => {
      for (const counter of counters) counter.failures--;
    };
  }

  /** Only a session of this key gets here, so attempts from all addresses count together. @throws QdfsError OVERLOADED */
  attemptChange(accessKey: string): void {
    this.#withRoom(`change ${accessKey}`, FAILURES_PER_KEY, "You have tried to change your secret key too often.").failures++;
  }

  #withRoom(name: string, failuresMax: number, refusal = "Too many sign-ins have failed."): Counter {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#counters.get(name);
    const counter = known !== undefined && nowMs < known.untilMs ? known : { untilMs: nowMs + WINDOW_MS, failures: 0 };
    this.#counters.set(name, counter);
    if (counter.failures < failuresMax) return counter;
    const retryAfterSec = Math.ceil((counter.untilMs - nowMs) / 1_000);
    throw new QdfsError("OVERLOADED", `${refusal} Try again in ${retryAfterSec} s.`, { retryAfterSec });
  }
}

/** An IPv6 host usually has a whole /64 network to choose its address from. */
function networkOf(address: string): string {
  const canonical = isIPv6(address) ? URL.parse(`http://[${address}]`)?.hostname.slice(1, -1) : undefined;
  if (canonical === undefined) return address;
  const [before = [], after = []] = canonical.split("::").map((half) => half.split(":").filter((group) => group !== ""));
  const zeros = new Array<string>(8 - before.length - after.length).fill("0");
  return [...before, ...zeros, ...after].slice(0, 4).join(":");
}
