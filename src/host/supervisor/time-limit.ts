import type { QdfsError } from "../../core/base/errors.ts";

/** Waits for `working`, but rejects with the error from `late` after `limitMs`. The work itself continues. */
export async function within<Result>(limitMs: number, working: Promise<Result>, late: () => QdfsError): Promise<Result> {
  const limit = Promise.withResolvers<never>();
  const timer = setTimeout(() => limit.reject(late()), limitMs);
  try {
    return await Promise.race([working, limit.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** Whether `working` ends within `limitMs`. The work itself continues. */
export async function settlesWithin(limitMs: number, working: Promise<unknown>): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => resolve(false), limitMs);
  void Promise.allSettled([working]).then(() => resolve(true));
  return await promise.finally(() => clearTimeout(timer));
}
