/** Repeats a step, one at a time, until it has nothing left to do. `wake` begins again. */
export class BackgroundWork {
  readonly #step: () => Promise<boolean>;
  readonly #onFatal: (error: unknown) => void;
  #running: Promise<void> | undefined;
  #isStopped = false;

  /** `step` resolves with false if nothing is left to do now. */
  constructor(step: () => Promise<boolean>, onFatal: (error: unknown) => void) {
    this.#step = step;
    this.#onFatal = onFatal;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  wake(): void {
    this.#running ??= this.#run()
      .catch(this.#onFatal)
      .finally(() => {
        this.#running = undefined;
      });
  }

  /** Begins no more steps. Resolves when none is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped && (await this.#step()));
  }
}
