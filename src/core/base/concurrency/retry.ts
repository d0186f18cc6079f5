/**
 * The retry loop. A caller says which failures are worth another attempt, when to give up, and how long to pause in between.
 * Attempts are numbered from 1.
 */
import { backoffMs } from "./backoff.ts";
import { pause, sleep } from "./sleep.ts";

export interface RetryPolicy {
  /** The maximum number of attempts, or a function that says after each failed attempt whether it was the last (`deadline`). */
  readonly limit: number | ((tries: number, failure: unknown) => boolean);
  /** Which thrown errors are retried. Without this predicate, only an attempt that returns `again` is repeated. */
  readonly on?: (error: unknown) => boolean;
  /** Runs between two attempts, usually to pause (`backoff`). Without it, the next attempt starts at once. */
  readonly between?: (tries: number, failure: unknown) => Promise<unknown>;
  /** Returns the error to throw at the limit, in place of the last failure. */
  readonly exhausted?: (failure: unknown, tries: number) => unknown;
}

/** The limit for work that must never be dropped, such as a notification. The attempt itself has to notice a shutdown. */
export const NEVER_GIVE_UP = Number.POSITIVE_INFINITY;

export class RetrySignal {
  readonly #failure: unknown;

  constructor(failure: unknown) {
    this.#failure = failure;
  }

  get failure(): unknown {
    return this.#failure;
  }
}

/** An attempt returns this to ask for another attempt. If it was the last one, `failure` is thrown. */
export function again(failure?: unknown): RetrySignal {
  return new RetrySignal(failure);
}

/** Repeats `attempt` until it returns a result, throws an error that the policy does not retry, or reaches the limit. */
export async function retry<Result>(
  policy: RetryPolicy,
  attempt: (tries: number) => Promise<Result | RetrySignal>,
): Promise<Result> {
  const { limit, on, between, exhausted } = policy;
  for (let tries = 1; ; tries += 1) {
    let failure: unknown;
    try {
      const result = await attempt(tries);
      if (!(result instanceof RetrySignal)) return result;
      failure = result.failure;
    } catch (error) {
      if (!on?.(error)) throw error;
      failure = error;
    }
    if (typeof limit === "number" ? tries >= limit : limit(tries, failure)) throw exhausted ? exhausted(failure, tries) : failure;
    if (between) await between(tries, failure);
  }
}

/** A limit that is reached `timeoutMs` from now. */
export function deadline(clock: { monotonicMs(): number }, timeoutMs: number): () => boolean {
  const endMs = clock.monotonicMs() + timeoutMs;
  return () => clock.monotonicMs() >= endMs;
}

interface Pausing {
  readonly timers: { after(delayMs: number, run: () => void): () => void };
  readonly random: { unit(): number };
}

/** Exponential backoff with jitter. The first pause is at most `baseMs`, none is above `maximumMs`, and `signal` ends a pause. */
export function backoff({ timers, random }: Pausing, baseMs: number, maximumMs: number, signal?: AbortSignal) {
  return (tries: number): Promise<void> => {
    const pauseMs = backoffMs(random, baseMs, tries - 1, maximumMs);
    return signal ? pause(timers, pauseMs, signal) : sleep(timers, pauseMs);
  };
}
