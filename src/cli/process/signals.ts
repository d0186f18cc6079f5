/** SIGINT and SIGTERM end a command at once (130), unless it handles them: servers drain, and bench prints its result so far. */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { Exit, QdfsError } from "../../core/base/errors.ts";
import { removeTemporaries } from "../../host/local/replace-file.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import { type FailureFormat, reportFailure } from "../output/failure.ts";

export type Stop = "SIGINT" | "SIGTERM";
const STOPS: readonly Stop[] = ["SIGINT", "SIGTERM"];

let advice: string | undefined;
let isStopExpected = false;
let cleanUp: (() => Promise<void>) | undefined;
const CLEAN_UP_MS_MAX = 3_000;

/** Sets work that may briefly delay the exit after an interruption, such as releasing a lock. */
export function cleanUpIfInterrupted(work: () => Promise<void>): void {
  cleanUp = work;
}

/** A server runs until it is stopped, so SIGTERM is no failure, even while the server still waits to start. */
export function expectStop(): void {
  isStopExpected = true;
}

/** Sets the advice that is printed after an interruption or when --timeout expires; undefined: none. */
export function adviseIfInterrupted(text: string | undefined): void {
  advice = text;
}

export function adviceIfInterrupted(): string | undefined {
  return advice;
}

/** Call this once, before a command runs. */
export function watchSignals(format: () => FailureFormat): void {
  for (const signal of STOPS) {
    process.on(signal, async () => {
      if (process.listenerCount(signal) > 1) return;
      if (cleanUp !== undefined) await withTimeout(processTimers, CLEAN_UP_MS_MAX, cleanUp());
      removeTemporaries();
      if (isStopExpected && signal === "SIGTERM") process.exit(Exit.DONE);
      reportFailure(new QdfsError("INTERRUPTED", `interrupted by ${signal}`, { hint: advice }), format());
      process.exit(Exit.INTERRUPTED);
    });
  }
}

/** Under `npm start` or `npx`, one Ctrl-C arrives twice within this time: from the terminal, and from npm. */
const REPEATED_MS = 500;

/** From now on `handler` handles the signals, until the process ends. A signal that is repeated at once counts only once. */
export function takeSignals(handler: (signal: Stop) => void): void {
  for (const signal of STOPS) {
    let takenMs = Number.NEGATIVE_INFINITY;
    process.on(signal, () => {
      if (performance.now() - takenMs < REPEATED_MS) return;
      takenMs = performance.now();
      handler(signal);
    });
  }
}

/** Resolves on the first signal. The second one calls `kill` and ends the process at once. */
export function stopSignal(kill: () => void): Promise<void> {
  return new Promise((resolve) => {
    let signals = 0;
    takeSignals(() => {
      signals += 1;
      if (signals > 1) {
        kill();
        process.exit(Exit.INTERRUPTED);
      }
      resolve();
    });
  });
}
