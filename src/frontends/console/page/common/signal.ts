/** Tells components about changes of state that outlives them, such as uploads, which continue in other views. */
import { useEffect, useState } from "preact/hooks";

export class Signal {
  readonly #listeners = new Set<() => void>();
  readonly #delayMs: number;
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** How often the listeners have been called. */
  count = 0;

  /** Changes within `delayMs` are reported together. */
  constructor(delayMs: number) {
    this.#delayMs = delayMs;
  }

  soon(): void {
    this.#timer ??= setTimeout(() => this.now(), this.#delayMs);
  }

  now(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.count += 1;
    for (const listener of this.#listeners) listener();
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Renders the component again after each change. Returns a number that grows with each. */
export function useSignal(signal: Signal): number {
  const [, setCount] = useState(signal.count);
  useEffect(() => {
    setCount(signal.count);
    return signal.subscribe(() => setCount(signal.count));
  }, [signal]);
  return signal.count;
}

/** This browser has changed stored files, so listings are outdated. */
export const filesChanged = new Signal(1_000);

/** Makes the browser ask before it closes the tab while `isBusy` returns true. */
export function warnBeforeLeaving(isBusy: () => boolean): void {
  addEventListener("beforeunload", (event) => isBusy() && event.preventDefault());
}
