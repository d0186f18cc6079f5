/** The result of a run in words. */
import { formatCount, formatMany, formatSize } from "../../core/base/units.ts";
import { s3CheckLines } from "../s3/check-report.ts";
import type { ChaosResult } from "./run.ts";

/** Lines without line ends. */
export function reportOf(result: ChaosResult): readonly string[] {
  const { seed, durationSec, nodes, quorum, storage, faults, faultsTotal, skipped, operations, recoverySec, check } = result;
  const { reports, s3 } = result;
  const made = Object.entries(faults).map(([kind, count]) => `${kind} ${count}`);
  const several = result.supernodes > 1 ? `${result.supernodes} SuperNodes and ` : "";
  return [
    `${durationSec.toFixed(1)} s of chaos on ${several}${nodes} DataNodes, N=${quorum.n} W=${quorum.w} R=${quorum.r}, seed ${seed}`,
    ...(storage
      ? [
          `erasure code ${storage.code}, ${formatMany(storage.changes, "change")}; ${formatSize(storage.shardBytes)} of shards at the end`,
        ]
      : []),
    `${formatCount(faultsTotal)} faults: ${made.join(", ")}`,
    ...(skipped.length === 0 ? [] : [`not possible here: ${skipped.join(", ")}`]),
    ...Object.entries(operations).map(
      ([kind, { ok, failed, unknown, errorCodes }]) =>
        `${kind.padEnd(3)}  ${formatCount(ok)} done, ${formatCount(failed)} failed, ${formatCount(unknown)} with unknown outcome${codes(errorCodes)}`,
    ),
    `healthy again ${recoverySec.toFixed(1)} s after the last fault`,
    ...(reports
      ? [`reports checked in ${formatMany(reports.outages.length, "outage")}; commands checked: ${reports.commands.join(", ")}`]
      : []),
    ...(s3 ? ["", `through ${formatMany(s3.gateways, "S3 gateway")}:`, ...s3CheckLines(s3)] : []),
    "",
    `verdict: ${check.verdict}: ${formatCount(check.operationsChecked)} operations on ${formatCount(check.files)} files in ${check.rounds} rounds, ${formatCount(check.operationsOpen)} with unknown outcome; ${formatCount(check.listingsChecked)} listings`,
    ...(check.filesGivenUp === 0 ? [] : [`the checker gave up on ${check.filesGivenUp} files`]),
    ...check.violations.map((violation) => `  ${violation}`),
    ...(check.violationsCount > check.violations.length ? [`  and ${check.violationsCount - check.violations.length} more`] : []),
  ];
}

function codes(errorCodes: Readonly<Record<string, number | undefined>>): string {
  const counts = Object.entries(errorCodes).map(([code, count]) => `${code} ${count}`);
  return counts.length === 0 ? "" : ` (${counts.join(", ")})`;
}
