/**
 * Compares two results: a ratio per figure, and the conditions that differ. Several results on one side count as their median.
 */
import { medianOf } from "../../core/base/metrics/median.ts";
import { columnsOf, tableLines } from "../../core/base/table.ts";
import { formatCount, formatSize } from "../../core/base/units.ts";
import type { ResultFigures } from "./result-file.ts";

export interface ComparedFigure {
  readonly name: string;
  readonly a: number;
  readonly b: number;
  /** b / a. Null if a is 0. */
  readonly ratio: number | null;
  readonly lowerIsBetter: boolean;
}

/** A condition that differs between the two sides. It affects the ratios, too. */
export interface ComparedCondition {
  readonly condition: string;
  /** All values on that side, the most frequent first. */
  readonly a: string;
  readonly b: string;
}

export interface Comparison {
  readonly runsA: number;
  readonly runsB: number;
  readonly conditions: readonly ComparedCondition[];
  readonly figures: readonly ComparedFigure[];
  /** Figures that only one side has. */
  readonly missing: readonly string[];
}

/** Each side must have at least one result. */
export function compare(a: readonly ResultFigures[], b: readonly ResultFigures[]): Comparison {
  const figures: ComparedFigure[] = [];
  const missing: string[] = [];
  for (const { name, lowerIsBetter } of namesOf([...a, ...b])) {
    const [left, right] = [valuesOf(a, name), valuesOf(b, name)];
    if (left.length === 0 || right.length === 0) {
      missing.push(name);
      continue;
    }
    const [medianA, medianB] = [medianOf(left), medianOf(right)];
    const ratio = medianA === 0 ? (medianB === 0 ? 1 : null) : Math.round((medianB / medianA) * 1000) / 1000;
    figures.push({ name, a: medianA, b: medianB, ratio, lowerIsBetter });
  }
  return { runsA: a.length, runsB: b.length, conditions: differing(a, b), figures, missing };
}

/** Lines without line ends. */
export function comparisonLines(
  { runsA, runsB, conditions, figures, missing }: Comparison,
  a: string,
  b: string,
): readonly string[] {
  const side = (letter: string, file: string, runs: number) =>
    `${letter} = ${file}${runs === 1 ? "" : ` (median of ${runs} runs)`}`;
  const columns = columnsOf(["", "A", "B", "B / A", ""], (title) => title === "");
  return [
    side("A", a, runsA),
    side("B", b, runsB),
    "",
    ...(conditions.length === 0 ? ["the conditions are the same"] : ["the conditions differ, which also affects the ratios:"]),
    ...conditions.map(({ condition, a: left, b: right }) => `  ${labelOf(condition)}: A ${left}; B ${right}`),
    "",
    ...tableLines(figures.map(rowOf), columns),
    ...(missing.length === 0 ? [] : ["", `on one side only: ${missing.map(labelOf).join(", ")}`]),
  ];
}

/** What people read instead of the names of JSON fields. */
const LABELS: Readonly<Record<string, string>> = {
  perSec: "ops/s",
  bytesPerSec: "bytes/s",
  p999Ms: "p99.9 ms",
  procs: "processes",
  inFlight: "operations in flight",
  ratePerSec: "rate in ops/s",
  warmUpSec: "warm-up in seconds",
  durationSec: "duration in seconds",
  sizeBytes: "mean size in bytes",
  requestQuorum: "--quorum",
};

/** `get p99Ms` as `get p99 ms`. */
function labelOf(name: string): string {
  return name.replace(/\w+$/, (field) => LABELS[field] ?? field.replace(/Ms$/, " ms"));
}

/** Figures closer than this count as equal. */
const SAME_WITHIN = 0.03;

function rowOf({ name, a, b, ratio, lowerIsBetter }: ComparedFigure): readonly string[] {
  const text = name.endsWith(" bytesPerSec") ? formatSize : figureText;
  return [labelOf(name), text(a), text(b), ratio === null ? "-" : ratio.toFixed(2), judged(ratio, lowerIsBetter)];
}

function judged(ratio: number | null, lowerIsBetter: boolean): string {
  if (ratio !== null && Math.abs(ratio - 1) <= SAME_WITHIN) return "";
  const lower = ratio !== null && ratio < 1;
  return lower === lowerIsBetter ? "better" : "worse";
}

function figureText(value: number): string {
  return value >= 1000 ? formatCount(Math.round(value)) : String(Math.round(value * 1000) / 1000);
}

function namesOf(results: readonly ResultFigures[]): Iterable<{ readonly name: string; readonly lowerIsBetter: boolean }> {
  const names = new Map<string, { readonly name: string; readonly lowerIsBetter: boolean }>();
  for (const { figures } of results) {
    for (const { name, lowerIsBetter } of figures) if (!names.has(name)) names.set(name, { name, lowerIsBetter });
  }
  return names.values();
}

function valuesOf(results: readonly ResultFigures[], name: string): readonly number[] {
  return results.flatMap(({ figures }) => figures.filter((figure) => figure.name === name).map(({ value }) => value));
}

function differing(a: readonly ResultFigures[], b: readonly ResultFigures[]): readonly ComparedCondition[] {
  const names = new Set([...a, ...b].flatMap(({ conditions }) => [...conditions.keys()]));
  return [...names].flatMap((condition) => {
    const [left, right] = [saidOf(a, condition), saidOf(b, condition)];
    return left === right && !left.includes(" | ") ? [] : [{ condition, a: left, b: right }];
  });
}

function saidOf(results: readonly ResultFigures[], condition: string): string {
  const counts = new Map<string, number>();
  for (const { conditions } of results) {
    const said = conditions.get(condition) ?? "unknown";
    counts.set(said, (counts.get(said) ?? 0) + 1);
  }
  return [...counts]
    .sort(([, one], [, other]) => other - one)
    .map(([said]) => said)
    .join(" | ");
}
