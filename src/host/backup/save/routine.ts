/** Tells a loss from the routine of a bucket whose files are replaced regularly, such as one with a nightly dump. Pure. */
import { numberOf, type Pin } from "../format/records.ts";
import type { Replacement } from "../format/retention.ts";
import type { Loss } from "./losses.ts";

/** Replacements that are further apart are no routine, unless no run lies between them. This allows for a weekly one. */
const INTERVAL_MS_MAX = 8 * 86_400_000;
/** An interval may be this many times as long as the one before, as over a weekend. */
const INTERVAL_GROWTH_MAX = 3;

export interface JudgedLosses {
  readonly unusual: readonly Loss[];
  /** What the next run needs as `earlier`. */
  readonly replacements: Replacement[];
}

/** The third regular replacement is routine. So is the second, if it follows at once, and the first is still pinned. */
export function judgeLosses(
  losses: readonly Loss[],
  earlier: readonly Replacement[],
  pins: readonly Pin[],
  { after, atMs }: Pick<Replacement, "after" | "atMs">,
): JudgedLosses {
  const recent = earlier.filter((one) => one.after === after - 1 || (one.after < after && atMs - one.atMs <= INTERVAL_MS_MAX));
  const latest = new Map(recent.map((one) => [one.bucket, one]));
  const unusual: Loss[] = [];
  for (const loss of losses) {
    const { bucket, hasShrunk } = loss;
    const last = latest.get(bucket);
    const intervalRuns = last === undefined ? 0 : after - last.after;
    const isRegular = last !== undefined && intervalRuns <= INTERVAL_GROWTH_MAX * last.intervalRuns;
    const followsPin = intervalRuns === 1 && pins.some(({ generation }) => numberOf(generation) === last?.after);
    if (hasShrunk || !(isRegular || followsPin)) unusual.push(loss);
    if (!hasShrunk) latest.set(bucket, { bucket, after, atMs, intervalRuns });
  }
  return { unusual, replacements: [...latest.values()] };
}
