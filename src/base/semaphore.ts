/** A counting semaphore. Waiting callers are served in order. */
export class Semaphore {
  readonly #count: number;
  #free: number;
  readonly #waiting: { readonly count: number; readonly go: () => void }[] = [];

  constructor(count: number) {
    this.#count = count;
    this.#free = count;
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

  /** Runs `work` while holding one slot. With a single slot, this is a mutex. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    await this.wait();
    try {
      return await work();
    } finally {
      this.give();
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
