/** Decides when a scheduled backup is due. Times of day are in the machine's time zone. */
import { QdfsError } from "../../core/base/errors.ts";
import { CLOCK_SKEW_MS_MAX, type TargetRecord } from "../../frontends/buckets/backup-runs.ts";

/** The pause after the first failure. It triples with each further one, so that a day has at most six attempts. */
const FIRST_RETRY_MS = 5 * 60_000;
const TIMES_MAX = 24;

/** Parses `03:00` or `03:00,15:00` into minutes after midnight. @throws QdfsError BAD_USAGE */
export function parseTimesOfDay(text: string): readonly number[] {
  const times = text.split(",").map((time) => /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(time.trim()));
  if (times.length <= TIMES_MAX && times.every((time) => time !== null))
    return times.map(([, hours, minutes]) => 60 * Number(hours) + Number(minutes));
  const expected = `up to ${TIMES_MAX} times of day, as in 03:00 or 03:00,15:00`;
  throw new QdfsError("BAD_USAGE", `--backup-at takes ${expected}, not ${JSON.stringify(text)}`);
}

/** The latest scheduled time up to now. When daylight saving time begins or ends, each time still occurs once on that day. */
export function latestSlotMs(times: readonly number[], nowMs: number): number {
  const now = new Date(nowMs);
  const slots = [0, 1, 2].flatMap((daysAgo) =>
    times.map((minutes) => new Date(now.getFullYear(), now.getMonth(), now.getDate() - daysAgo, 0, minutes).getTime()),
  );
  return Math.max(...slots.filter((slotMs) => slotMs <= nowMs));
}

/**
 * The number of the attempt that is due for the latest scheduled time, or undefined if none is. A run by hand counts, too.
 * `delayMs` postpones every attempt.
 */
export function dueAttempt(record: TargetRecord, times: readonly number[], nowMs: number, delayMs = 0): number | undefined {
  const slotMs = latestSlotMs(times, nowMs - delayMs);
  // A time in the future comes from a wrong clock, and must not suspend the backups until then.
  const isInSlot = (atMs: number | undefined): boolean =>
    atMs !== undefined && atMs >= slotMs && atMs <= nowMs + CLOCK_SKEW_MS_MAX;
  const { successAtMs, attempt } = record;
  if (isInSlot(successAtMs)) return undefined;
  if (attempt === undefined || !isInSlot(attempt.atMs)) return 1;
  return nowMs - delayMs >= attempt.atMs + FIRST_RETRY_MS * 3 ** (attempt.number - 1) ? attempt.number + 1 : undefined;
}
