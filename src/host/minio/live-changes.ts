/** Tells damage from the changes of a running MinIO, which replaces the files of an object in several steps, drive by drive. */
import { statSync } from "node:fs";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, systemCode } from "../../core/base/errors.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Drives } from "./drives.ts";
import { XL_META } from "./metadata-file.ts";

/** MinIO takes the next step of a change within this time. */
const STEP_MS = 2_000;
const POLL_MS = 20;
const TRIES_MAX = 5;

export interface LiveParts {
  readonly drives: Drives;
  readonly runtime: Runtime;
  /** If set, MinIO may be running. It is called with the path of each object that is skipped because it has changed. */
  readonly onChanged?: ((path: string) => void) | undefined;
}

/**
 * Runs `read`, and repeats it if it finds damage while MinIO changes the object. Returns undefined if that happens every time.
 * @throws the error of `read`, if no change explains it
 */
export async function readSteadily<Value>(
  parts: LiveParts,
  path: string,
  read: () => Promise<Value>,
): Promise<Value | undefined> {
  if (parts.onChanged === undefined) return await read();
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const before = changeTimesOf(parts.drives, path);
    try {
      return await read();
    } catch (error) {
      if (codeOf(error) !== "CORRUPT" || !(await awaitChange(parts, path, before))) throw error;
    }
  }
  parts.onChanged(path);
  return undefined;
}

/** Waits only if the object was changed a moment ago, so that old damage costs no time. */
async function awaitChange({ drives, runtime }: LiveParts, path: string, before: readonly number[]): Promise<boolean> {
  const waitMs = STEP_MS - Math.abs(runtime.clock.wallMs() - Math.max(...before));
  for (let waitedMs = 0; changeTimesOf(drives, path).every((atMs, index) => atMs === before[index]); waitedMs += POLL_MS) {
    if (waitedMs >= waitMs) return false;
    await sleep(runtime.timers, POLL_MS);
  }
  return true;
}

/** The times of the object's directory and `xl.meta` on each drive, or 0 where they are missing. */
function changeTimesOf({ roots }: Drives, path: string): readonly number[] {
  return roots
    .flatMap((root) => [`${root}/${path}`, `${root}/${path}/${XL_META}`])
    .map((file) => {
      try {
        return statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0;
      } catch (error) {
        if (systemCode(error) === "") throw error;
        return 0;
      }
    });
}
