/** `qdfs help`: one line for each command. It loads only the list of commands, not the commands. */
import { VERSION } from "../../core/base/version.ts";
import { type Term, termList, wrap } from "../help/layout.ts";
import { TOPICS } from "../help/topics.ts";
import { CATEGORIES, VERBS } from "./verbs.ts";

const FIRST_STEPS: readonly Term[] = [
  { name: "qdfs server ./data", text: "serve S3 and the web console to all machines" },
  { name: "qdfs up --temp", text: "or try a cluster of three DataNodes on this one" },
  { name: "qdfs put report.pdf", text: "store a file, in another terminal" },
  { name: "qdfs ls", text: "list the stored files" },
];

export function overview(): string {
  const width = Math.max(...VERBS.map(({ name }) => name.length));
  const section = (title: string, entries: readonly { readonly name: string; readonly summary: string }[]): string[] => {
    const terms = entries.map(({ name, summary }) => ({ name, text: summary }));
    return ["", title, ...termList(terms, width)];
  };
  const byCategory = Map.groupBy(VERBS, ({ category }) => category);
  return [
    ...wrap(`qdfs ${VERSION}: a quorum-replicated, versioned, distributed file system and S3-compatible object store`),
    "",
    "  qdfs COMMAND [ARGUMENTS] [--json] [-q] [-v] [--supernode HOST:PORT[,…]]",
    ...CATEGORIES.flatMap((category) => section(category, byCategory.get(category) ?? [])),
    ...section("Topics of `qdfs help`", TOPICS),
    "",
    "To get started:",
    ...termList(FIRST_STEPS),
    "",
    "`qdfs help COMMAND [SUBCOMMAND]` shows examples and flags.",
  ].join("\n");
}
