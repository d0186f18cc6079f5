/** Keeps the latest result of a read for status pages and metrics, which must answer even while the cluster does not. */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { messageOf } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";

type Ports = Pick<Runtime, "clock" | "timers" | "log">;

export class BackgroundRead<Value> {
  readonly #runtime: Ports;
  #known: { readonly value: Value; readonly atMs: number } | undefined;
  #triedAtMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;

  constructor(runtime: Ports) {
    this.#runtime = runtime;
  }

  /** The result of the last read that succeeded, unless it is older than `ageMsMax`. */
  latest(ageMsMax = Number.POSITIVE_INFINITY): { readonly value: Value; readonly ageMs: number } | undefined {
    if (this.#known === undefined) return undefined;
    const ageMs = this.#runtime.clock.monotonicMs() - this.#known.atMs;
    return ageMs < ageMsMax ? { value: this.#known.value, ageMs } : undefined;
  }

  /** Starts `read` if the last one ended `everyMs` ago, and waits at most `waitMs` for it. It returns undefined on failure. */
  async refresh(read: () => Promise<Value | undefined>, everyMs: number, waitMs: number): Promise<void> {
    const { clock, timers } = this.#runtime;
    if (clock.monotonicMs() - this.#triedAtMs < everyMs) return;
    this.#reading ??= this.#read(read);
    if (waitMs === 0) return;
    await withTimeout(timers, waitMs, this.#reading);
  }

  async #read(read: () => Promise<Value | undefined>): Promise<void> {
    const { clock, log } = this.#runtime;
    const value = await read().catch((error: unknown) => {
      log.warn("a status cannot be read because of a bug in qdfs", { why: messageOf(error) });
      return undefined;
    });
    this.#triedAtMs = clock.monotonicMs();
    if (value !== undefined) this.#known = { value, atMs: this.#triedAtMs };
    this.#reading = undefined;
  }
}
