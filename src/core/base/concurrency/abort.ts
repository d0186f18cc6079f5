/**
 * Waits for `making`, unless the signal fires first. If the result comes later, it is passed to `letGo`.
 * @throws what `making` throws; the signal's reason
 */
export function unlessAborted<T>(making: Promise<T>, signal: AbortSignal, letGo: (made: T) => void = () => {}): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    if (signal.aborted) abort();
    making
      .then((made) => (signal.aborted ? letGo(made) : resolve(made)))
      .catch(reject)
      .finally(() => signal.removeEventListener("abort", abort));
  });
}
