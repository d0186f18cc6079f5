/** Formats the result as tables that fit 80 columns, below the conditions of the run. */
import { columnsOf, tableLines } from "../../core/base/table.ts";
import { formatCount, formatSize } from "../../core/base/units.ts";
import { judgementLines } from "../check/format.ts";
import { conditionLines, foundColumns, nodeTitles } from "./conditions.ts";
import type { KindResult } from "./load-counts.ts";
import { hasContent, KINDS, type OperationKind } from "./mix.ts";
import { type BenchResult, errorsOf, kindsOf } from "./result.ts";
import type { SeriesRow } from "./series.ts";

type Row = readonly string[];

const TITLES = ["", "ops", "ops/s", "bytes/s", "p50 ms", "p95 ms", "p99 ms", "p99.9 ms", "max ms", "errors"];

/** Lines without line ends. */
export function reportOf(result: BenchResult): readonly string[] {
  const rows = kindsOf(result).map((kind) => rowOf(kind, result.operations[kind]));
  const titles = nodeTitles(result);
  const found = foundColumns(result);
  const nodes: Row[] = [];
  for (const [node, { puts, gets }] of Object.entries(result.perNode)) {
    nodes.push([node, formatCount(puts), formatCount(gets), ...found.map(({ cell }) => cell(node))]);
  }
  return [
    ...conditionLines(result),
    "",
    ...tableOf(TITLES, rows),
    "",
    ...tableOf([titles.node, titles.puts, titles.gets, ...found.map(({ title }) => title)], nodes),
    ...stabilityLines(result),
    ...foundLines(result),
    ...refusedLines(result),
    ...errorLines(result),
    ...checkLines(result),
  ];
}

/** One row of the series as a line. */
export function seriesLine(row: SeriesRow): string {
  const kinds = Object.entries(row.operations).map(
    ([kind, { perSec, p50Ms, p99Ms }]) => `${kind} ${formatCount(Math.round(perSec))}/s p50 ${ms(p50Ms)} p99 ${ms(p99Ms)} ms`,
  );
  const errors = row.errors === 0 ? [] : [`${formatCount(row.errors)} errors`];
  return `${row.fromSec.toFixed(0).padStart(4)} s  ${[...kinds, ...errors].join("; ") || "no operation ended"}`;
}

function rowOf(kind: OperationKind, result: KindResult): Row {
  const { count, perSec, bytesPerSec, p50Ms, p95Ms, p99Ms, p999Ms, maxMs, errors } = result;
  return [
    kind,
    formatCount(count),
    formatCount(Math.round(perSec)),
    hasContent(kind) ? formatSize(bytesPerSec) : "-",
    ...[p50Ms, p95Ms, p99Ms, p999Ms, maxMs].map(ms),
    formatCount(errors),
  ];
}

function stabilityLines({ stability }: BenchResult): readonly string[] {
  if (stability === undefined) return [];
  const { reached, windows, windowSec, withinPercent, spreadPercent, perSec } = stability;
  const rule = `the last ${windows} windows of ${windowSec} s within ${withinPercent} % of their mean`;
  const seen = perSec === null ? "too few windows" : `${formatCount(Math.round(perSec))} ops/s ± ${spreadPercent ?? "?"} %`;
  return ["", `${reached ? "stable" : "NOT stable within the time limit"} (${rule}): ${seen}`];
}

function foundLines({ found, s3 }: BenchResult): readonly string[] {
  return found === undefined ? [] : ["", `the ${s3 ? "prefix" : "file system"} holds ${formatCount(found.files)} files`];
}

function checkLines({ check }: BenchResult): readonly string[] {
  if (check === undefined) return [];
  const notKept = `${formatCount(check.notKept)} operations were not checked, because they did not fit into memory`;
  const [verdict = "", ...violations] = judgementLines(check);
  return ["", `check: ${verdict}`, ...(check.notKept > 0 ? [notKept] : []), ...violations];
}

function refusedLines(result: BenchResult): readonly string[] {
  const refused = kindsOf(result).filter((kind) => result.operations[kind].refused > 0);
  if (refused.length === 0) return [];
  const counts = refused.map((kind) => `${kind} ${formatCount(result.operations[kind].refused)}`);
  return ["", `refused because of the file's state: ${counts.join(", ")}`];
}

function errorLines(result: BenchResult): readonly string[] {
  if (errorsOf(result) === 0) return [];
  return ["", ...KINDS.flatMap((kind) => errorsOfKind(kind, result.operations[kind]))];
}

function errorsOfKind(kind: OperationKind, { errorCodes }: KindResult): readonly string[] {
  return Object.entries(errorCodes).map(
    ([code, count]) =>
      `${kind}: ${formatCount(count)} × ${code}${code === "OUTCOME_UNKNOWN" ? " (may or may not have been done)" : ""}`,
  );
}

/** The text columns. All others are figures. */
const TEXT_COLUMNS: readonly string[] = ["", "node", "endpoint"];

function tableOf(titles: readonly string[], rows: readonly Row[]): readonly string[] {
  return tableLines(
    rows,
    columnsOf(titles, (title) => TEXT_COLUMNS.includes(title)),
  );
}

function ms(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toFixed(2);
}
