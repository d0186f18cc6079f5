/** Predicts from daily samples of its free space when a disk will be full. Pure. */
import { DAY_MS } from "../../base/units.ts";
import { FREE_BYTES_MIN } from "../../limits.ts";

/** The least and the most free space on one day. Days are counted from the Unix epoch, in UTC. */
export type DaySample = readonly [day: number, lowBytes: number, highBytes: number];

/** A new store grows for a week just because its trash fills up. After this many days, that has visibly ended. */
const DAYS_NEEDED = 12;
/** Growth is measured over a whole week, so that a weekly clean-up cancels out. */
const WEEK_DAYS = 7;
/** Growth has ended if it pauses for longer than a weekend. */
const PAUSE_DAYS = 3;
/** Older samples are dropped, and a disk that lasts longer is not reported. */
const HORIZON_DAYS = 30;

export interface Forecast {
  readonly days: number;
  readonly bytesPerDay: number;
}

/** Adds a measurement. The last sample of the result is today's. Samples from the future, after a clock step, are dropped. */
export function withMeasurement(samples: readonly DaySample[], nowMs: number, freeBytes: number): readonly DaySample[] {
  const today = Math.floor(nowMs / DAY_MS);
  const [, lowBytes = freeBytes, highBytes = freeBytes] = samples.find(([day]) => day === today) ?? [];
  const earlier = samples.filter(([day]) => day < today && day >= today - HORIZON_DAYS).slice(-DAYS_NEEDED);
  return [...earlier, [today, Math.min(lowBytes, freeBytes), Math.max(highBytes, freeBytes)]];
}

/**
 * Compares the fullest moments of whole days, so that space which is taken and freed every night does not count as growth. The
 * disk must have filled both over the week and on most of its days, which a single large upload does not do.
 */
export function forecastOf(samples: readonly DaySample[]): Forecast | undefined {
  const week = samples.slice(0, -1).slice(-WEEK_DAYS - 1);
  const [first, recent, last, today] = [week[0], week.at(-PAUSE_DAYS - 1), week.at(-1), samples.at(-1)];
  if (samples.length <= DAYS_NEEDED || !first || !recent || !last || !today) return undefined;
  const daily = week.slice(1).map((sample, index) => fallPerDay(week[index] ?? sample, sample));
  const typical = daily.toSorted((a, b) => a - b)[Math.floor(daily.length / 2)] ?? 0;
  const bytesPerDay = Math.min(typical, fallPerDay(first, last), PAUSE_DAYS * fallPerDay(recent, last));
  if (bytesPerDay <= 0) return undefined;
  const [[, lastLow, lastHigh], [, todayLow, todayHigh]] = [last, today];
  // Room that was made today or yesterday counts at once, although the lows of these days may be from before it.
  const earlierHigh = Math.min(lastHigh, week.at(-2)?.[2] ?? lastHigh);
  const leftBytes = Math.min(lastLow, todayLow) + Math.max(0, todayHigh - earlierHigh) - FREE_BYTES_MIN;
  const days = Math.max(1, Math.round(leftBytes / bytesPerDay));
  return days <= HORIZON_DAYS ? { days, bytesPerDay } : undefined;
}

function fallPerDay([fromDay, fromBytes]: DaySample, [toDay, toBytes]: DaySample): number {
  return (fromBytes - toBytes) / (toDay - fromDay);
}

export function encodeSamples(samples: readonly DaySample[]): string {
  return samples.map((sample) => sample.map(Math.floor).join(",")).join(" ");
}

/** Damaged samples are skipped, which only delays a forecast. */
export function decodeSamples(text = ""): readonly DaySample[] {
  const found = [...text.matchAll(/(?<=^| )(\d+),(\d+),(\d+)(?= |$)/g)];
  return found.map(([, day, low, high]) => [Number(day), Number(low), Number(high)]);
}
