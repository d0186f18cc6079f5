/** Only docs/internals/protocol.md defines the rules (P1 …) and invariants (I1 …). Everything else cites them by number. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MODELS } from "../src/tools/model-runs.ts";
import { PLANTED_BUGS } from "./verify/sim/planted-bugs.ts";
import { PART_BUGS } from "./verify/sim/planted-part-bugs.ts";

const ROOT = join(import.meta.dir, "..");
const PROTOCOL = "docs/internals/protocol.md";

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
const find = (pattern: string) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })].sort();

const protocol = read(PROTOCOL);
const headings = [...protocol.matchAll(/^### ([PI]\d+) \S/gm)].map((match) => match[1] ?? "");
const defined = new Set(headings);

const SOURCES = find("src/**/*.{ts,mjs,qnt}");
const DOCUMENTS = [...find("*.md"), ...find("docs/**/*.md")].filter((file) => file !== PROTOCOL);
const CITING = [...SOURCES, ...find("proto/**/*.proto"), ...find("test/**/*.{ts,md}"), ...DOCUMENTS];

function citedIn(file: string): string[] {
  return [...read(file).matchAll(/\b[PI]\d+\b/g)].map((match) => match[0]);
}

test("every rule has one heading", () => {
  expect(headings.length).toBeGreaterThan(0);
  expect(headings.filter((rule, at) => headings.indexOf(rule) !== at)).toEqual([]);
});

test("every rule that is cited is defined", () => {
  const unknown = CITING.flatMap((file) => citedIn(file).flatMap((rule) => (defined.has(rule) ? [] : [`${file}: ${rule}`])));
  expect(unknown).toEqual([]);
});

test("every rule that is defined is cited in src", () => {
  const cited = new Set(SOURCES.flatMap(citedIn));
  expect(headings.filter((rule) => !cited.has(rule))).toEqual([]);
});

test("every file, planted bug and weakened rule that the document names exists", () => {
  const known = new Set([...PLANTED_BUGS, ...PART_BUGS, ...MODELS.flatMap(({ weak }) => weak)].map(({ name }) => name));
  const quoted = (text: string) => [...text.matchAll(/`([^`]+)`/g)].map((match) => match[1] ?? "");
  const files = quoted(protocol).filter((name) => /^(src|proto|test|docs)\//.test(name));
  const guards = [...protocol.matchAll(/^\* Tests: (?:.+\n)+/gm)].flatMap(([tests]) => quoted(tests));
  expect(files.length).toBeGreaterThan(0);
  expect(guards.length).toBeGreaterThan(0);
  expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
  expect(guards.filter((name) => !files.includes(name) && !known.has(name))).toEqual([]);
});
