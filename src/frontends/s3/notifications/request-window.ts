/**
 * Limits how many notifications one target is sent at a time.
 *
 * A receiver may work on one request after the other. With many at a time, the later ones would time out in its queue, and their
 * repetitions would keep that queue full for ever. So each timeout narrows the window, and each quick answer widens it again.
 */

/**
 * The runtime has at most 256 HTTP requests of a process under way, and queues the others. Slow receivers must not take them all
 * from the other webhooks and from sign-on. Above this total, each webhook's window admits only one request.
 */
const PROCESS_IN_FLIGHT_MAX = 128;
let processInFlight = 0;

export type Pace = "quick" | "slow" | "timed out";

export class RequestWindow {
  readonly #waiting: (() => void)[] = [];
  readonly #widthMax: number;
  readonly #usesFetch: boolean;
  #width: number;
  #inFlight = 0;

  constructor(widthMax: number, usesFetch: boolean) {
    this.#widthMax = widthMax;
    this.#usesFetch = usesFetch;
    this.#width = widthMax;
  }

  /** Resolves when a request may begin. The caller must then call `leave`. */
  enter(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#admit();
    });
  }

  leave(pace: Pace): void {
    this.#inFlight -= 1;
    if (this.#usesFetch) processInFlight -= 1;
    if (pace === "quick") this.#width = Math.min(this.#width + 1, this.#widthMax);
    if (pace === "timed out") this.#width = Math.ceil(this.#width / 2);
    this.#admit();
  }

  #admit(): void {
    const hasRoom = (): boolean =>
      this.#inFlight === 0 || (this.#inFlight < this.#width && (!this.#usesFetch || processInFlight < PROCESS_IN_FLIGHT_MAX));
    while (this.#waiting.length > 0 && hasRoom()) {
      this.#inFlight += 1;
      if (this.#usesFetch) processInFlight += 1;
      this.#waiting.shift()?.();
    }
  }
}
