/** Writes to the target in the background. The first failure is thrown by every later call. */
export class WriteQueue {
  readonly #running = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;

  start(write: Promise<void>): void {
    const running: Promise<void> = write
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  async untilAtMost(count: number): Promise<void> {
    while (this.#running.size > count) await Promise.race(this.#running);
    this.throwIfFailed();
  }

  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}
