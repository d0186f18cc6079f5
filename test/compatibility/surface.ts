/**
 * A surface is what programs can rely on in one version of qdfs: lines of text, in several kinds. released/ has the lines that
 * are promised, a file for each kind. survey.ts finds those of the working tree.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const KINDS = ["commands", "flags", "json", "exit-codes", "metrics", "routes", "proto", "library"] as const;
export type Kind = (typeof KINDS)[number];
export type Surface = Readonly<Record<Kind, Set<string>>>;

export function emptySurface(): Surface {
  return Object.fromEntries(KINDS.map((kind) => [kind, new Set()])) as Surface;
}

/** Fields that depend on chance, or on the speed of the machine. */
const UNSTEADY = [
  /\b(ageMs|readMs|writeMs|storeMs|(read|write)P\d+Ms|used)$/,
  /\breplicas\[\]\.(opsPerSec|cause)$/,
  /\b(errorCodes|faults|perNode|rebalance|series\[\]\.operations)\./,
  /\b(alarms|raised|joint|thin|load|percentiles)\[/,
];

/** `owner → path` for every field of the value at any depth, and `owner → path: type` for every one that has a simple value. */
export function fieldsOf(owner: string, value: unknown, path = ""): string[] {
  if (value === undefined || UNSTEADY.some((pattern) => pattern.test(path))) return [];
  const line = `${owner} → ${path}`;
  const own = path === "" ? [] : [line];
  if (value === null || value instanceof Uint8Array) return own;
  if (typeof value !== "object") return [line, `${line}: ${typeof value}`];
  if (Array.isArray(value) || value instanceof Map)
    return [...own, ...[...value.values()].flatMap((item) => fieldsOf(owner, item, `${path}[]`))];
  return [...own, ...Object.entries(value).flatMap(([name, field]) => fieldsOf(owner, field, `${path}${path && "."}${name}`))];
}

function linesOf(file: string): string[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.filter((line) => line !== "" && !line.startsWith("#"));
}

const fileOf = (kind: Kind) => join(import.meta.dir, "released", `${kind}.txt`);

export function released(kind: Kind): string[] {
  return linesOf(fileOf(kind));
}

/** What is promised, and the surface lacks. */
export function lostIn(surface: Surface, kind: Kind): string[] {
  return released(kind).filter((line) => !surface[kind].has(line));
}

/** Adds lines, and returns how many were new. The line of a field is left out if a longer one implies it. */
export function addToReleased(kind: Kind, lines: Iterable<string>): number {
  const before = new Set(released(kind));
  const all = [...new Set([...before, ...lines])].sort();
  const isImplied = (line: string) =>
    line.includes(" → ") && all.some((other) => other.startsWith(line) && /^[.:[]/.test(other.slice(line.length)));
  const kept = all.filter((line) => !isImplied(line));
  writeFileSync(fileOf(kind), `${kept.join("\n")}\n`);
  return kept.filter((line) => !before.has(line)).length;
}
