/**
 * Limits how many notifications one webhook is sent at a time.
 *
 * A receiver may work on one request after the other. With many at a time, the later ones would time out in its queue, and their
 * repetitions would keep that queue full for ever. So each timeout narrows the window, and each quick answer widens it again.
 */

const IN_FLIGHT_MAX = 16;
/**
 * The runtime has at most 256 requests of a process under way, and queues the others. Slow receivers must not take them all from
 * the other webhooks and from sign-on. Above this total, each window admits only one request.
 */
const PROCESS_IN_FLIGHT_MAX = 128;
let processInFlight = 0;

export type Pace = "quick" | "slow" | "timed out";

export class RequestWindow {
  readonly #waiting: (() => void)[] = [];
  #width = IN_FLIGHT_MAX;
  #inFlight = 0;

  /** Resolves when a request may begin. The caller must then call `leave`. */
  enter(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#admit();
    });
  }

  leave(pace: Pace): void {
    this.#inFlight -= 1;
    processInFlight -= 1;
    if (pace === "quick") this.#width = Math.min(this.#width + 1, IN_FLIGHT_MAX);
    if (pace === "timed out") this.#width = Math.ceil(this.#width / 2);
    this.#admit();
  }

  #admit(): void {
    const hasRoom = (): boolean =>
      this.#inFlight === 0 || (this.#inFlight < this.#width && processInFlight < PROCESS_IN_FLIGHT_MAX);
    while (this.#waiting.length > 0 && hasRoom()) {
      this.#inFlight += 1;
      processInFlight += 1;
      this.#waiting.shift()?.();
    }
  }
}
