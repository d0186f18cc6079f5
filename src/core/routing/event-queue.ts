import type { Cancel, Timers } from "../ports.ts";

/**
 * A queue of events from several running requests. The reader takes one at a time and limits how long it waits. Used for hedging.
 */
export class EventQueue<Event> {
  readonly #timers: Timers;
  readonly #events: Event[] = [];
  #deliver: ((event: Event | undefined) => void) | undefined;
  #cancel: Cancel | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  push(event: Event): void {
    const deliver = this.#deliver;
    if (deliver === undefined) {
      this.#events.push(event);
      return;
    }
    this.#deliver = undefined;
    this.#cancel?.();
    deliver(event);
  }

  /** The next event, or undefined if none comes within `waitMs`, which may be infinite. Only one caller may wait at a time. */
  next(waitMs: number): Promise<Event | undefined> {
    const event = this.#events.shift();
    if (event !== undefined) return Promise.resolve(event);
    return new Promise((resolve) => {
      this.#deliver = resolve;
      this.#cancel = undefined;
      if (waitMs === Infinity) return;
      this.#cancel = this.#timers.after(waitMs, () => {
        this.#deliver = undefined;
        resolve(undefined);
      });
    });
  }
}
