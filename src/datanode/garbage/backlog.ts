/** Work that is done after a delay, a few pieces at a time. It may be lost: the regular rounds find the same garbage later. */
import { codeOf, messageOf } from "../../base/errors.ts";
import { Semaphore } from "../../base/semaphore.ts";
import type { Cancel, Runtime } from "../../ports.ts";

const WAITING_MAX = 32_768;
const RUNNING_MAX = 8;

export class Backlog {
  readonly #runtime: Runtime;
  readonly #onFatal: (error: unknown) => void;
  readonly #slots = new Semaphore(RUNNING_MAX);
  readonly #waiting = new Set<Cancel>();
  readonly #due = new Set<Promise<void>>();
  #stopped = false;

  constructor({ runtime, onFatal }: { readonly runtime: Runtime; readonly onFatal: (error: unknown) => void }) {
    this.#runtime = runtime;
    this.#onFatal = onFatal;
  }

  /** False if the work is dropped, because too much waits already. */
  add(delayMs: number, work: () => Promise<void>): boolean {
    if (this.#stopped || this.#waiting.size + this.#due.size >= WAITING_MAX) return false;
    const cancel = this.#runtime.timers.after(delayMs, () => {
      this.#waiting.delete(cancel);
      const running: Promise<void> = this.#run(work).then(() => void this.#due.delete(running));
      this.#due.add(running);
    });
    this.#waiting.add(cancel);
    return true;
  }

  async #run(work: () => Promise<void>): Promise<void> {
    await this.#slots.wait();
    try {
      if (!this.#stopped) await work();
    } catch (error) {
      if (codeOf(error) === undefined) this.#onFatal(error);
      else this.#runtime.log.debug("garbage is left for a later round", { why: messageOf(error) });
    } finally {
      this.#slots.give();
    }
  }

  stop(): void {
    this.#stopped = true;
    for (const cancel of this.#waiting) cancel();
    this.#waiting.clear();
  }

  /** Resolves when the work that is due now has ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#due);
  }
}
