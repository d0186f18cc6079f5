/** `--scrub-period` of `qdfs datanode`, and of `qdfs up`, which passes it on to its DataNodes. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { parseDuration, parseSeconds } from "../../core/base/units.ts";
import { SCRUB_PERIOD_MS } from "../../core/limits.ts";
import { typedDuration } from "./typed-values.ts";

/** The shortest period of a scrub. */
const SCRUB_PERIOD_MS_MIN = 1_000;
/** One year. This keeps a period in ms exact, and longer ones make no sense. */
const SCRUB_PERIOD_MS_MAX = 365 * 24 * 3_600_000;

export function scrubPeriodOption() {
  return Option.String("--scrub-period", {
    description: `DURATION verify the checksums of all stored data once in this period (default: ${typedDuration(SCRUB_PERIOD_MS)})`,
  });
}

/** @throws QdfsError BAD_USAGE */
export function parseScrubPeriod(text: string): number {
  const periodMs = text.includes("M") ? parseDuration(text) : parseSeconds(text); // 1M may well be a month
  if (periodMs >= SCRUB_PERIOD_MS_MIN && periodMs <= SCRUB_PERIOD_MS_MAX) return periodMs;
  throw new QdfsError("BAD_USAGE", `--scrub-period takes 1s to 365d, not ${JSON.stringify(text)}`);
}
