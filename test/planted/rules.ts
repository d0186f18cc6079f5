/** `bun test/planted/rules.ts` prints which planted bugs break which protocol rule. The bugs cite the rules in `wrong`. */
import { PROTOCOL_NUMBERS } from "../support/protocol.ts";
import { PLANTED_BUGS } from "./planted-bugs.ts";
import { UNIT_TEST_BUGS } from "./planted-unit-test-bugs.ts";

const RULES = PROTOCOL_NUMBERS.filter((number) => number.startsWith("P"));

function rulesIn(text: string): readonly string[] {
  return text.match(/\bP\d+\b/g) ?? [];
}

/** For each protocol rule, the names of the planted bugs that break it. */
export function bugsByRule(): ReadonlyMap<string, readonly string[]> {
  const bugs = [...PLANTED_BUGS, ...UNIT_TEST_BUGS];
  return new Map(RULES.map((rule) => [rule, bugs.filter(({ wrong }) => rulesIn(wrong).includes(rule)).map(({ name }) => name)]));
}

if (import.meta.main) {
  const rows = [...bugsByRule()].map(([rule, names]) => `| ${rule} | ${names.join(", ")} |`);
  process.stdout.write(`${["| rule | planted bugs |", "|---|---|", ...rows].join("\n")}\n`);
}
