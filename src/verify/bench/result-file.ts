/** Reads results that `qdfs bench --json` printed. Fields are read by name, so that results of other versions work, too. */
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { KINDS } from "./mix.ts";

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly lowerIsBetter: boolean;
}

/** The parts of a result that can be compared. */
export interface ResultFigures {
  /** The conditions of the run, by name, in words. */
  readonly conditions: ReadonlyMap<string, string>;
  readonly figures: readonly Figure[];
}

const CONDITIONS = [
  "mix",
  "clients",
  "procs",
  "inFlight",
  "ratePerSec",
  "warmUpSec",
  "count",
  "sizeBytes",
  "sizes",
  "files",
  "keys",
  "s3",
  "grpc",
  "quorum",
  "requestQuorum",
  "fsync",
  "machine",
  "version",
] as const;

/** Values for results of older versions, which lack these fields. */
const UNSAID: Readonly<Record<string, unknown>> = {
  grpc: false,
  count: null,
  requestQuorum: null,
  procs: 1,
  warmUpSec: 0,
  keys: "uniform",
};

const FIGURES = [
  ["perSec", false],
  ["bytesPerSec", false],
  ["meanMs", true],
  ["p50Ms", true],
  ["p90Ms", true],
  ["p95Ms", true],
  ["p99Ms", true],
  ["p999Ms", true],
  ["maxMs", true],
  ["errors", true],
] as const;

/**
 * Reads the results from the lines of a file. Skips other lines (a trace).
 * @throws QdfsError BAD_USAGE if there are none, or a line is not JSON
 */
export function resultsOf(lines: Iterable<string>, name: string): readonly ResultFigures[] {
  const results: ResultFigures[] = [];
  let number = 0;
  for (const line of lines) {
    number++;
    if (line.trim() === "") continue;
    const result = fieldsOf(parsed(line, `${name}, line ${number}`));
    if (typeof result.mix === "string" && "operations" in result) results.push(resultFigures(result));
  }
  if (results.length === 0) throw new QdfsError("BAD_USAGE", `${name} has no result of \`qdfs bench --json\``);
  return results;
}

function resultFigures(result: Readonly<Record<string, unknown>>): ResultFigures {
  const conditions = new Map<string, string>();
  for (const name of CONDITIONS) {
    const said = result[name] === undefined ? UNSAID[name] : result[name];
    if (said !== undefined) conditions.set(name, formatValue(said));
  }
  const seconds = result.durationSec;
  // The duration is measured, so it always differs by some milliseconds. With --count, it is a result and not a condition.
  if (typeof seconds === "number" && result.count === undefined) conditions.set("durationSec", String(Math.round(seconds)));
  return { conditions, figures: [...totalOf(result), ...KINDS.flatMap((kind) => figuresOf(kind, result))] };
}

/** A single kind needs no total. */
function totalOf(result: Readonly<Record<string, unknown>>): readonly Figure[] {
  const operations = fieldsOf(result.operations);
  const rates = KINDS.map((kind) => numberOf(fieldsOf(operations[kind]).perSec)).filter((rate) => rate > 0);
  if (rates.length < 2) return [];
  return [{ name: "all perSec", value: rates.reduce((sum, rate) => sum + rate, 0), lowerIsBetter: false }];
}

function figuresOf(kind: string, result: Readonly<Record<string, unknown>>): readonly Figure[] {
  const counted = fieldsOf(fieldsOf(result.operations)[kind]);
  if (numberOf(counted.count) + numberOf(counted.errors) === 0) return [];
  return FIGURES.flatMap(([figure, lowerIsBetter]) => {
    const value = counted[figure];
    return typeof value === "number" ? [{ name: `${kind} ${figure}`, value, lowerIsBetter }] : [];
  });
}

/** `{"n":3,"w":2}` as `n=3 w=2`. */
function formatValue(value: unknown): string {
  if (value === null) return "none";
  if (typeof value !== "object") return String(value);
  if (Array.isArray(value)) return value.map(formatValue).join(",");
  return Object.entries(value)
    .map(([name, inner]) => `${name}=${formatValue(inner)}`)
    .join(" ");
}

function parsed(line: string, where: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw new QdfsError("BAD_USAGE", `${where}: ${messageOf(error)}`);
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? Object.fromEntries(Object.entries(value)) : {};
}

function numberOf(value: unknown): number {
  return typeof value === "number" ? value : 0;
}
