/** The kinds of findings of `qdfs doctor`. */
import { FINDING_KINDS } from "../../core/doctor/kinds.ts";
import { type Block, code, markdownTable, wrap } from "../markdown.ts";

export function findingsPage(): readonly Block[] {
  const rows = Object.entries(FINDING_KINDS).sort(([a], [b]) => (a < b ? -1 : 1));
  return [
    ["# Findings of the doctor"],
    wrap(`With \`--json\`, each finding of \`qdfs doctor\` has one of these values in its field \`kind\`. Scripts should test that
      field, and not the wording of \`what\`. An alarm of a newer server keeps its own kind, even if it is not listed here.`),
    markdownTable(
      ["kind", "meaning"],
      rows.map(([kind, meaning]) => [code(kind), meaning]),
    ),
  ];
}
