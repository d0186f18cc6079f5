/** Limits the wait for answers that a call can do without, such as the mtime of a directory or the size of a bucket. */
import { codeOf } from "../base/errors.ts";
import type { Runtime } from "../ports.ts";

export class Patience {
  readonly #timers: Runtime["timers"];
  readonly #limitMs: number;
  /** The requests that have outlasted the limit, and are still running. */
  readonly #late = new Set<Promise<unknown>>();

  constructor(timers: Runtime["timers"], limitMs: number) {
    this.#timers = timers;
    this.#limitMs = limitMs;
  }

  /** Undefined: the request has failed or is late. While one is late, no other is made, so only the first caller waits. */
  async ask<T>(request: () => Promise<T>): Promise<T | undefined> {
    if (this.#late.size > 0) return undefined;
    const answer = request().catch((error: unknown) => {
      if (codeOf(error) === undefined) throw error;
      return undefined;
    });
    const tooLate = Promise.withResolvers<undefined>();
    const cancel = this.#timers.after(this.#limitMs, () => {
      this.#late.add(answer);
      void answer.finally(() => this.#late.delete(answer));
      tooLate.resolve(undefined);
    });
    return await Promise.race([answer, tooLate.promise]).finally(cancel);
  }
}
