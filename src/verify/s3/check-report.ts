/** Describes the result of the S3 check in words. */
import { QdfsError } from "../../core/base/errors.ts";
import { tableLines } from "../../core/base/table.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatMany } from "../../core/base/units.ts";
import type { FeatureResult, S3CheckResult, S3Violation } from "./check.ts";
import { type ErrorCount, isRead, type S3Operation } from "./history.ts";

const SUMMARIES = {
  ok: "ok: all responses are linearizable",
  violated: "VIOLATED: the responses are not linearizable",
  unknown: "unknown: no violation was found, but not everything could be checked",
} as const;

/** A table of the features, the errors, the requests that show each violation, and the verdict. */
export function s3CheckLines({
  verdict,
  requests,
  unknownOutcomes,
  failed,
  errors,
  features,
  violations,
}: S3CheckResult): string[] {
  const counts = `${formatMany(requests, "request")}, ${formatCount(unknownOutcomes)} with unknown outcome, ${formatCount(failed)} failed`;
  return [
    ...tableLines(features, [
      { title: "FEATURE", cell: (row) => row.title },
      { title: "REQUESTS", cell: (row) => formatCount(row.requests), right: true },
      { title: "EVIDENCE", cell: evidenceCell, right: true },
      { title: "VERDICT", cell: (row) => (row.reason === undefined ? row.verdict : `${row.verdict} (${row.reason})`) },
    ]),
    "Evidence counts the races of a condition, or the writes that were read back.",
    ...errorLines(errors),
    ...violations.flatMap(violationLines),
    "",
    `${SUMMARIES[verdict]} (${counts})`,
  ];
}

/** The failure that ends a command after it has printed the result. */
export function failureOfS3Check({ verdict, violations }: S3CheckResult): QdfsError | undefined {
  if (verdict === "ok") return undefined;
  if (verdict === "unknown") return new QdfsError("UNDECIDED", "no violation was found, but not everything could be checked");
  const found = violations.map((violation) => `${violation.title} (${violation.verdict})`);
  return new QdfsError("VIOLATION", `the responses are not linearizable: ${found.join(", ")}`);
}

function evidenceCell({ requests, evidence, evidenceWanted }: FeatureResult): string {
  if (requests === 0) return "-";
  return evidence < evidenceWanted ? `${evidence} of ${evidenceWanted}` : formatCount(evidence);
}

function errorLines(errors: readonly ErrorCount[]): readonly string[] {
  const table = tableLines(errors, [
    { title: "ERRORS", cell: (row) => formatCount(row.count), right: true },
    { title: "ENDPOINT", cell: (row) => row.endpoint },
    { title: "RESPONSE", cell: (row) => row.response },
  ]);
  return errors.length === 0 ? [] : ["", ...table];
}

function violationLines({ title, verdict, operations }: S3Violation): readonly string[] {
  const ms = (ns: number | null) => (ns === null ? "" : (ns / 1e6).toFixed(3));
  const table = tableLines(operations, [
    { title: "SENT (ms)", cell: (row) => ms(row.callNs), right: true },
    { title: "ANSWERED", cell: (row) => ms(row.returnNs), right: true },
    { title: "ENDPOINT", cell: (row) => row.endpoint },
    { title: "REQUEST", cell: requestOf },
    { title: "RESPONSE", cell: responseOf },
  ]);
  const heading = oneLine(`${title}: ${verdict}. No order explains these requests on ${operations[0]?.key}:`);
  return ["", heading, ...table.map((line) => `  ${line}`)];
}

function requestOf(operation: S3Operation): string {
  const { kind, value, expected } = operation;
  const content = isRead(operation) || value === null ? "" : ` ${value}`;
  const condition = expected === undefined ? "" : expected === null ? " If-None-Match: *" : ` If-Match: ${expected}`;
  return `${kind.toUpperCase()}${content}${condition}`;
}

function responseOf(operation: S3Operation): string {
  const { response, outcome, value } = operation;
  if (outcome === "unknown") return `outcome unknown (${response})`;
  return isRead(operation) ? `${response}, ${value ?? "no object"}` : response;
}
