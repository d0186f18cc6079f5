/**
 * The mark in the settings of a bucket that is being deleted. A deletion sets it, waits until no cache lacks it (P64), checks
 * that the bucket is empty, and removes exactly that version of the settings. A writer that sees the mark, before or after its
 * write, clears it. Both are conditional changes of one register, so only one of them succeeds.
 */
import type { Client } from "../../client/client.ts";
import type { VersionId } from "../../client/objects.ts";
import { deadline, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf } from "../../core/base/errors.ts";
import { BucketError } from "../../core/bucket-settings/bucket-error.ts";
import { type BucketSettings, isBeingDeleted } from "../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../core/ports.ts";
import type { StoredValue, VersionedValue } from "./stored-value.ts";
import { storedId } from "./versions.ts";

/** A second deletion shares a mark of at most this age, so that it does not make the first one fail. */
const SHARED_MS = 5_000;
/** How long a writer that may not change settings waits for the end of a deletion, and its pause between two reads. */
const WAIT = { timeoutMs: 5_000, pauseMs: 250 };

/** Returns the marked version. If the settings have changed since `before`, the error satisfies `lostRace`. */
export async function setMark(
  register: StoredValue<BucketSettings>,
  before: VersionedValue<BucketSettings> | undefined,
  settings: BucketSettings,
  { nowMs, by }: { readonly nowMs: number; readonly by: string },
): Promise<VersionId> {
  const sinceMs = before?.value.deletingSinceMs;
  if (before && sinceMs !== undefined && Math.abs(nowMs - sinceMs) < SHARED_MS) return storedId(before.version);
  return await register.replace(before, { ...settings, deletingSinceMs: nowMs }, { by });
}

/**
 * Makes a running deletion fail, and returns the settings, or undefined if the deletion has already succeeded. A client that may
 * not change settings waits for the outcome instead. @throws BucketError ServiceUnavailable
 */
export async function clearMark(
  register: StoredValue<BucketSettings>,
  client: Client,
  { clock, timers }: Pick<Runtime, "clock" | "timers">,
): Promise<BucketSettings | undefined> {
  try {
    return await register.update<BucketSettings | undefined>((now) =>
      now?.deletingSinceMs === undefined ? now : { ...now, deletingSinceMs: undefined },
    );
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
  }
  const running = new BucketError("ServiceUnavailable", "The bucket is being deleted. Please try again.");
  const between = () => sleep(timers, WAIT.pauseMs);
  return await retry({ limit: deadline(clock, WAIT.timeoutMs), on: (error) => error === running, between }, async () => {
    const settings = (await register.read())?.value;
    if (isBeingDeleted(settings, client.timeMs())) throw running;
    return settings;
  });
}
