/** Only the pages of the protocol define the rules (P1 …) and invariants (I1 …). Everything else cites them by number. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROTOCOL_INDEX, PROTOCOL_NUMBERS, PROTOCOL_TEXT } from "./support/protocol.ts";

const ROOT = join(import.meta.dir, "..");

const read = (file: string) => readFileSync(join(ROOT, file), "utf8");
const find = (pattern: string) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })].sort();

const defined = new Set(PROTOCOL_NUMBERS);

const SOURCES = find("src/**/*.{ts,mjs,qnt}");
const DOCUMENTS = [...find("*.md"), ...find("docs/**/*.md")];
const CITING = [...SOURCES, ...find("proto/**/*.proto"), ...find("test/**/*.{ts,md}"), ...DOCUMENTS];

function citedIn(file: string): string[] {
  return [...read(file).matchAll(/\b[PI]\d+\b/g)].map((match) => match[0]);
}

test("every rule has one heading", () => {
  expect(PROTOCOL_NUMBERS.length).toBeGreaterThan(0);
  expect(PROTOCOL_NUMBERS.filter((rule, at) => PROTOCOL_NUMBERS.indexOf(rule) !== at)).toEqual([]);
});

test("the index links to every rule", () => {
  const index = read(PROTOCOL_INDEX);
  expect(PROTOCOL_NUMBERS.filter((rule) => rule.startsWith("P") && !index.includes(`[${rule}](`))).toEqual([]);
});

test("every rule that is cited is defined", () => {
  const unknown = CITING.flatMap((file) => citedIn(file).flatMap((rule) => (defined.has(rule) ? [] : [`${file}: ${rule}`])));
  expect(unknown).toEqual([]);
});

test("every rule that is defined is cited in src", () => {
  const cited = new Set(SOURCES.flatMap(citedIn));
  expect(PROTOCOL_NUMBERS.filter((rule) => !cited.has(rule))).toEqual([]);
});

// planted/planted.test.ts checks that every rule has a planted bug, and documents.test.ts that the named files exist.
test("every invariant is cited by a checker, a model or a test", () => {
  const checks = ["src/verify/**/*.ts", "src/**/*.qnt", "test/*/**/*.test.ts"].flatMap(find);
  const cited = new Set(checks.flatMap(citedIn));
  expect(PROTOCOL_NUMBERS.filter((rule) => rule.startsWith("I") && !cited.has(rule))).toEqual([]);
});

test("every rule and invariant says what enforces it", () => {
  const sections = PROTOCOL_TEXT.split(/^### /m).slice(1);
  expect(sections.filter((section) => !/^(Code|Enforced by): /m.test(section))).toEqual([]);
});
