/** Stops one operation at a chosen call, so that a test can run another one at exactly that moment. */

/** Resolves when the call has been reached, with a function that lets it continue. */
type Pause = Promise<() => void>;

/** Pauses the next call of an asynchronous method, before or after it takes effect. */
export function pause<T>(when: "before" | "after", target: T, method: keyof T): Pause {
  const original = target[method];
  return new Promise((reached) => {
    target[method] = async function (...args) {
      target[method] = original;
      if (when === "before") await new Promise(reached);
      const result = await original.apply(this, args);
      if (when === "after") await new Promise(reached);
      return result;
    };
  });
}

/** Resolves when all work that needs neither I/O nor a timer has ended or is blocked. */
export function idle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Lets `first` run up to the pause, then `second` as far as it can, and then both finish. Returns the result of `first`. */
export async function overlap<T>(paused: Pause, first: Promise<T>, second: () => unknown): Promise<T> {
  const [result] = await Promise.all([first, paused.then((resume) => Promise.all([second(), idle().then(resume)]))]);
  return result;
}
