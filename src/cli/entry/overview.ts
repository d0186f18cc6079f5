/** `qdfs help`: one line for each command. It loads only the list of commands, not the commands. */
import { VERSION } from "../../base/version.ts";
import { TOPICS } from "./topics.ts";
import { CATEGORIES, VERBS } from "./verbs.ts";

export function overview(): string {
  const lines = [
    `qdfs ${VERSION}: a quorum-replicated, versioned, distributed file system and S3-compatible object store`,
    "",
    "  qdfs COMMAND [ARGUMENTS] [--json] [-q] [-v] [--supernode HOST:PORT[,…]] [--timeout 30s]",
  ];
  for (const category of CATEGORIES) {
    lines.push("", category);
    for (const verb of VERBS) if (verb.category === category) lines.push(`  ${verb.name.padEnd(16)}${verb.summary}`);
  }
  lines.push(
    "",
    "Topics of `qdfs help`",
    ...TOPICS.map(({ name, summary }) => `  ${name.padEnd(16)}${summary}`),
    "",
    "To get started:",
    "  qdfs up --temp                      start a cluster of 1 SuperNode and 3 DataNodes; leave it running",
    "  echo hello | qdfs put - /hello.txt  in another terminal",
    "  qdfs cat /hello.txt",
    "",
    "`qdfs help COMMAND [SUBCOMMAND]` shows flags and examples.",
  );
  return lines.join("\n");
}
