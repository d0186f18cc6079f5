/** Repeats a search for garbage until it is stopped. The shorter garbage is kept, the more often the search runs. */

import type { Cancel, Runtime } from "../../ports.ts";

/** How often a DataNode looks for garbage: every quarter of the time that garbage is left alone, within these bounds. */
const GARBAGE_LOOK_MS_MIN = 200;
export const GARBAGE_LOOK_MS_MAX = 600_000;

export interface GarbageRoundsParts {
  readonly runtime: Runtime;
  /** How long this kind of garbage is left alone. */
  readonly leftAloneMs: () => number;
  /** Looks for garbage once. Ends early after `stop`. */
  readonly round: () => Promise<void>;
  readonly onFatal: (error: unknown) => void;
}

export class GarbageRounds {
  readonly #parts: GarbageRoundsParts;
  #cancel: Cancel = () => undefined;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(parts: GarbageRoundsParts) {
    this.#parts = parts;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  start(): void {
    const { runtime, leftAloneMs, round, onFatal } = this.#parts;
    const everyMs = Math.min(GARBAGE_LOOK_MS_MAX, Math.max(GARBAGE_LOOK_MS_MIN, leftAloneMs() / 4));
    this.#cancel = runtime.timers.after(everyMs, () => {
      this.#running = round()
        .then(() => {
          if (!this.#stopped) this.start();
        })
        .catch(onFatal);
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  /** Resolves when no round is under way. */
  async idle(): Promise<void> {
    await this.#running;
  }
}
