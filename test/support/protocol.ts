/** The pages of the manual that define the rules (P1 …) and the invariants (I1 …) of the protocol. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";

export const PROTOCOL_INDEX = "docs/internals/protocol.md";
const PROTOCOL_PAGES = [PROTOCOL_INDEX, ...[...new Bun.Glob("docs/internals/protocol/*.md").scanSync(ROOT)].sort()];
export const PROTOCOL_TEXT = PROTOCOL_PAGES.map((page) => readFileSync(join(ROOT, page), "utf8")).join("\n");

/** The numbers of all rules and invariants that have a heading, such as "P12". */
export const PROTOCOL_NUMBERS = [...PROTOCOL_TEXT.matchAll(/^### ([PI]\d+) \S/gm)].map((match) => match[1] ?? "");
