/** The help of commands. */
import type { Usage } from "clipanion";
import { assert } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { SERVERS } from "../config/settings.ts";
import { definitionsOf, lastWordOf, type Selection } from "../parsing/subcommands.ts";
import type { CommandGroup, RunnableCommand, Verb } from "../parsing/verb.ts";
import { groupFlags, ownFirst } from "./flag-groups.ts";
import { commandLines, paragraphs, type Term, termList, wrap } from "./layout.ts";

/** How a command is called, and its flags. */
export function syntaxOf(runnable: RunnableCommand): { readonly usage: string; readonly flags: readonly Term[] } {
  const { name, args } = runnable;
  const [definition] = definitionsOf([runnable]);
  return {
    usage: (args === undefined ? definition?.usage : undefined) ?? `qdfs ${name} ${args ?? ""}`.trim(),
    flags: (definition?.options ?? []).map((option) => flagLine(option.definition, option.description ?? "")),
  };
}

/** The help of the selected command, or of its group if no subcommand is selected. */
export function helpOf(verb: Verb, { group, runnable }: Selection): string {
  if (runnable !== undefined) return commandHelp(runnable);
  assert(group !== undefined, "a verb is a command or a group");
  return groupHelp(verb, group);
}

/** The help of one command: usage, examples, flags and details, all from its class. */
function commandHelp(runnable: RunnableCommand): string {
  const { usage, flags } = syntaxOf(runnable);
  const { details = "", examples = [] } = runnable.command.usage ?? {};
  const groups = SERVERS.includes(runnable.name) ? groupFlags(flags) : [{ title: "Flags", flags: ownFirst(flags) }];
  return [
    ...wrap(`qdfs ${runnable.name}: ${runnable.summary}`),
    "",
    ...wrap(`${usage} [FLAGS]`, "  "),
    ...exampleLines(examples),
    ...groups.flatMap((group) => ["", group.title, ...termList(group.flags)]),
    ...detailLines(details),
  ].join("\n");
}

function groupHelp({ name, summary }: Verb, { details, examples, subcommands, byDefault }: CommandGroup): string {
  const terms = subcommands.map((one) => ({
    name: lastWordOf(one),
    text: one.name === byDefault ? `${one.summary} (default)` : one.summary,
  }));
  return [
    ...wrap(`qdfs ${name}: ${summary}`),
    "",
    `  qdfs ${name} ${byDefault === undefined ? "<SUBCOMMAND>" : "[SUBCOMMAND]"} [FLAGS]`,
    ...exampleLines(examples),
    "",
    "Subcommands",
    ...termList(terms),
    ...detailLines(details),
    "",
    `\`${shellCommand`qdfs help ${name} SUBCOMMAND`}\` shows its flags and more examples.`,
  ].join("\n");
}

function detailLines(details: string): string[] {
  return details === "" ? [] : ["", "Details", ...paragraphs(details)];
}

function exampleLines(examples: NonNullable<Usage["examples"]>): string[] {
  const lines = examples.flatMap(([what, how]) => [...wrap(what, "  # "), ...commandLines(how.replaceAll("$0", "qdfs"))]);
  return lines.length === 0 ? [] : ["", "Examples", ...lines];
}

/** If a flag takes a value, the first word of its description is the value's name. */
function flagLine(definition: string, description: string): Term {
  const text = description.trim();
  if (!definition.includes(" #")) return { name: definition, text };
  const [value = "", ...words] = text.split(" ");
  return { name: `${definition.split(" ")[0]} ${value}`, text: words.join(" ") };
}
