/** The man page qdfs(1). It is generated from the command classes, like `qdfs help` and docs/reference. */

import { CATEGORIES, VERBS } from "../../cli/entry/verbs.ts";
import { syntaxOf } from "../../cli/help/help.ts";
import type { Term } from "../../cli/help/layout.ts";
import { runnablesOf } from "../../cli/parsing/subcommands.ts";
import { ERRORS } from "../../core/base/errors.ts";
import { VERSION } from "../../core/base/version.ts";

/** Escapes text for roff, in which a backslash begins an escape, and a line that begins with "." or "'" is a request. */
function escaped(text: string): string {
  const hex = (character: string): string => (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return text
    .replaceAll("\\", "\\e")
    .replaceAll("-", "\\-")
    .replaceAll(/[^\n -~]/gu, (character) => `\\[u${hex(character)}]`)
    .replaceAll(/^[.']/gm, "\\&$&");
}

function item({ name, text }: Term): string {
  return `.TP\n\\fB${escaped(name)}\\fR\n${escaped(text)}`;
}

export async function manPage(): Promise<string> {
  const commands = await Promise.all(VERBS.map(async (verb) => ({ verb, runnables: await runnablesOf(verb) })));
  const byExit = Map.groupBy(Object.values(ERRORS), ({ exit }) => exit);
  return [
    `.TH QDFS 1 "" "qdfs ${VERSION}" "User Commands"`,
    ".SH NAME",
    `qdfs \\- ${escaped("replicated, versioned, distributed file system and S3-compatible object store")}`,
    ".SH SYNOPSIS",
    "\\fBqdfs\\fR \\fICOMMAND\\fR [\\fIARGUMENT\\fR...]",
    ".SH DESCRIPTION",
    "One executable is the server and the client. \\fBqdfs help\\fR \\fICOMMAND\\fR shows the flags and examples of a command.",
    ".SH COMMANDS",
    ...CATEGORIES.flatMap((category) => [
      `.SS ${escaped(category)}`,
      ...commands
        .filter(({ verb }) => verb.category === category)
        .flatMap(({ runnables }) => runnables.map((one) => item({ name: syntaxOf(one).usage, text: one.summary }))),
    ]),
    ".SH EXIT STATUS",
    item({ name: "0", text: "success" }),
    ...[...byExit].map(([exit, rows]) => item({ name: String(exit), text: rows.map(({ meaning }) => meaning).join("; ") })),
    ".SH FILES",
    item({ name: "/etc/qdfs/server.toml", text: "the configuration of the systemd unit qdfs-server" }),
    item({ name: "/etc/qdfs/qdfs.toml", text: "the configuration of the other systemd units" }),
    item({ name: "/var/lib/qdfs", text: "their data directories" }),
    item({ name: "/usr/share/doc/qdfs", text: "the manual, the Prometheus alert rules and the Grafana dashboard" }),
    "",
  ].join("\n");
}
