/** A place in the queue of a semaphore. */
export interface SlotRequest {
  /** Resolves with true when the slots have been taken, and with false if the request has timed out or was cancelled before. */
  readonly granted: Promise<boolean>;
  cancel(): void;
}

/** A counting semaphore. Waiting callers are served in order. */
export class Semaphore {
  readonly #count: number;
  #free: number;
  readonly #waiting: { readonly count: number; readonly go: () => void }[] = [];

  constructor(count: number) {
    this.#count = count;
    this.#free = count;
  }

  get free(): number {
    return this.#free;
  }

  get used(): number {
    return this.#count - this.#free;
  }

  /** The number of callers in the queue. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /** Takes slots. Returns false if too few are free. A caller that wants more than there are takes all of them. */
  take(count = 1): boolean {
    const taken = Math.min(count, this.#count);
    if (this.#waiting.length > 0 || this.#free < taken) return false;
    this.#free -= taken;
    return true;
  }

  /** Takes slots as soon as they are free. */
  wait(count = 1): Promise<void> {
    return this.take(count) ? Promise.resolve() : new Promise((go) => this.#waiting.push({ count, go }));
  }

  /** Like `wait`, but gives up after `timeoutMs`, which may be infinite. */
  request(count: number, timers: { after(delayMs: number, run: () => void): () => void }, timeoutMs: number): SlotRequest {
    let cancel = (): void => {};
    const granted = new Promise<boolean>((resolve) => {
      if (this.take(count)) return resolve(true);
      const stopTimer = Number.isFinite(timeoutMs) ? timers.after(timeoutMs, () => cancel()) : undefined;
      const end = (isGranted: boolean): void => {
        cancel = () => {};
        stopTimer?.();
        resolve(isGranted);
      };
      const waiter = { count, go: () => end(true) };
      this.#waiting.push(waiter);
      cancel = () => {
        this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
        end(false);
        this.give(0); // the callers behind this one may need fewer slots
      };
    });
    return { granted, cancel: () => cancel() };
  }

  /** Runs `work` while holding `count` slots. With a single slot, this is a mutex. */
  async run<T>(work: () => Promise<T>, count = 1): Promise<T> {
    await this.wait(count);
    try {
      return await work();
    } finally {
      this.give(count);
    }
  }

  give(count = 1): void {
    this.#free += Math.min(count, this.#count);
    for (
      let [next] = this.#waiting;
      next !== undefined && this.#free >= Math.min(next.count, this.#count);
      [next] = this.#waiting
    ) {
      this.#free -= Math.min(next.count, this.#count);
      this.#waiting.shift();
      next.go();
    }
  }
}
