/**
 * Limits how often a DataNode calls `statfs` on a network or FUSE volume, where each call is a request to a server. A sample is
 * never used after the DataNode's own data has changed, so only the changes of other programs are seen late.
 */

import { closeSync, openSync, type StatsFs, statfsSync } from "node:fs";
import type { Clock } from "../../../core/ports.ts";

/** An idle DataNode notices a stalled volume only through this call, so readiness fails at most this much later. */
const IDLE_MS = 5_000;
/** Checkpoints and the file system itself free some space after a change. So samples are this short-lived for IDLE_MS. */
const SETTLING_MS = 250;

/**
 * Returns a function that measures the directory's volume through a descriptor, which stays open. By path, FUSE would send a
 * further request for each component. This needs Linux.
 */
export function statfsByDescriptor(directory: string): () => StatsFs {
  let descriptor = openSync(directory, "r");
  return () => {
    try {
      return statfsSync(`/proc/self/fd/${descriptor}`);
    } catch {
      // A mover may have replaced the directory. Any other failure happens again here.
      const stale = descriptor;
      descriptor = openSync(directory, "r");
      closeSync(stale);
      return statfsSync(directory);
    }
  };
}

export class SpaceSampler<Sample> {
  readonly #clock: Clock;
  readonly #measure: () => Sample;
  readonly #changeStamp: () => string;
  #last: { readonly sample: Sample; readonly stamp: string; readonly period: number } | undefined;
  #changedMs = 0;

  /** `changeStamp` returns another text after each change that may have taken or freed space. */
  constructor(clock: Clock, measure: () => Sample, changeStamp: () => string) {
    this.#clock = clock;
    this.#measure = measure;
    this.#changeStamp = changeStamp;
  }

  read(): Sample {
    const stamp = this.#changeStamp();
    const nowMs = this.#clock.monotonicMs();
    if (stamp !== this.#last?.stamp) this.#changedMs = nowMs;
    const period = Math.floor(nowMs / (nowMs - this.#changedMs < IDLE_MS ? SETTLING_MS : IDLE_MS));
    if (stamp !== this.#last?.stamp || period !== this.#last.period) this.#last = { sample: this.#measure(), stamp, period };
    return this.#last.sample;
  }
}
