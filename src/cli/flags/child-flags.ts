/** Flags of SuperNodes and DataNodes that `qdfs up` and `qdfs server` take too, and pass on to their child processes. */
import { Option } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { isZone, parseDuration, parseSeconds, parseSize } from "../../core/base/units.ts";
import { REPLACE_AFTER_MS, ZONE_CHARS_MAX } from "../../core/limits.ts";
import { auditOf } from "./audit-flags.ts";
import { parseRebalanceRate } from "./rebalance-rate-flag.ts";
import { type RetentionFlags, retentionOf } from "./retention-flags.ts";
import { parseScrubPeriod } from "./scrub-period-flag.ts";
import { typedDuration } from "./typed-values.ts";

/** The flags themselves, as fields of a command. */
export const childOptions = {
  replaceAfter: () =>
    Option.String("--replace-after", {
      description: `DURATION re-replicate a DataNode's data after it has been down this long; off: never (default: ${typedDuration(REPLACE_AFTER_MS)})`,
    }),
  auditAnchor: () =>
    Option.String("--audit-anchor", {
      description: "URL|FILE where to send the hash of the audit log every minute (see `qdfs help audit`)",
    }),
  zone: () =>
    Option.String("--zone", { description: "ZONE failure domain, such as a rack; the copies of a file go to different zones" }),
  capacity: () =>
    Option.String("--capacity", {
      description:
        "SIZE planned size of a DataNode, as in 100GiB; `qdfs doctor` warns near and above it, but writes continue (default: the size of the disk)",
    }),
};

/** Returns milliseconds, null for "never", or undefined for the default. @throws QdfsError BAD_USAGE */
export function parseReplaceAfter(text: string | undefined): number | null | undefined {
  if (text === undefined) return undefined;
  return text === "off" ? null : parseDuration(text);
}

/** @throws QdfsError BAD_USAGE */
export function parseZone(text = ""): string {
  if (isZone(text)) return text;
  throw new QdfsError("BAD_USAGE", `--zone takes at most ${ZONE_CHARS_MAX} characters, and no control characters`);
}

type ChildFlag =
  keyof typeof childOptions | "scrubPeriod" | "rebalanceRate" | "audit" | "auditSize" | "adaptiveCalm" | "adaptiveDwell";

export type ChildFlags = RetentionFlags & Readonly<Record<ChildFlag, string | undefined>>;

/** Reports a bad value once, before anything is created, and not in each child. @throws QdfsError BAD_USAGE */
export function checkChildFlags(flags: ChildFlags): void {
  if (flags.scrubPeriod !== undefined) parseScrubPeriod(flags.scrubPeriod);
  if (flags.capacity !== undefined) parseSize(flags.capacity);
  for (const duration of [flags.adaptiveCalm, flags.adaptiveDwell]) if (duration !== undefined) parseSeconds(duration);
  parseRebalanceRate(flags.rebalanceRate);
  parseReplaceAfter(flags.replaceAfter);
  parseZone(flags.zone);
  retentionOf(flags);
  auditOf(flags);
}
