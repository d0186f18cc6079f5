/** The part of the port `Timers` that a timeout needs. In the simulator, the timers are virtual. */
export interface CancellableTimers {
  after(delayMs: number, run: () => void): () => void;
}

/**
 * Waits for `work` for at most `timeoutMs`. After that time, the result is undefined, or whatever `onTimeout` returns or throws.
 * The timer is cancelled as soon as the work settles, so it keeps the process alive only during the wait.
 *
 * The work is not aborted. If it settles after the timeout, its result or error is dropped, and is no unhandled rejection.
 */
export function withTimeout<Result>(
  timers: CancellableTimers,
  timeoutMs: number,
  work: Promise<Result>,
): Promise<Result | undefined>;
export function withTimeout<Result, Fallback>(
  timers: CancellableTimers,
  timeoutMs: number,
  work: Promise<Result>,
  onTimeout: () => Fallback,
): Promise<Result | Fallback>;
export function withTimeout(
  timers: CancellableTimers,
  timeoutMs: number,
  work: Promise<unknown>,
  onTimeout?: () => unknown,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const cancel = timers.after(timeoutMs, () => {
      try {
        resolve(onTimeout?.());
      } catch (error) {
        reject(error);
      }
    });
    void work.then(cancel, cancel);
    work.then(resolve, reject);
  });
}
