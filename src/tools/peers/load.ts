/** The load generator, the same for all systems. */
import { randomBytes } from "node:crypto";

/** The content of every object. It is random, because some systems compress. */
export function contentOf(sizeBytes: number): Uint8Array {
  return new Uint8Array(randomBytes(sizeBytes));
}

export interface Rate {
  /** Operations that succeeded. */
  readonly count: number;
  readonly failed: number;
  readonly perSec: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Keeps the given number of operations in flight for the given time, as a closed loop. Resolves after the last answer. */
export async function drive(inFlight: number, durationMs: number, operation: () => Promise<unknown>): Promise<Rate> {
  const answersMs: number[] = [];
  let failed = 0;
  const beganMs = performance.now();
  const loop = async () => {
    let nowMs = performance.now();
    while (nowMs - beganMs < durationMs) {
      const sentMs = nowMs;
      const succeeded = await operation().then(
        () => true,
        () => false,
      );
      nowMs = performance.now();
      if (succeeded) answersMs.push(nowMs - sentMs);
      else failed += 1;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
  return rateOf(answersMs, failed, performance.now() - beganMs);
}

export function rateOf(answersMs: readonly number[], failed: number, tookMs: number): Rate {
  const sorted = answersMs.toSorted((a, b) => a - b);
  const percentile = (share: number) => sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN;
  const count = sorted.length;
  return { count, failed, perSec: (count / tookMs) * 1000, p50Ms: percentile(0.5), p99Ms: percentile(0.99) };
}
