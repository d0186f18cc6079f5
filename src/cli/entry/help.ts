/** The help of commands, and the layout of all texts of `qdfs help`. */
import type { Usage } from "clipanion";
import { assert } from "../../base/errors.ts";
import { shellCommand } from "../../base/shell.ts";
import { definitionsOf, lastWordOf, type Selection } from "./subcommands.ts";
import type { CommandGroup, Runnable, Verb } from "./verb.ts";

const WIDTH = 100;
const TERM_WIDTH_MAX = 28;

/** How a command is called, and its flags. */
export function syntaxOf(runnable: Runnable): { readonly usage: string; readonly flags: readonly Term[] } {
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

/** The help of one command: usage, details, flags and examples, all from its class. */
function commandHelp(runnable: Runnable): string {
  const { usage, flags } = syntaxOf(runnable);
  const lines = [`qdfs ${runnable.name}: ${runnable.summary}`, "", `  ${usage} [FLAGS]`];
  const { details = "", examples = [] } = runnable.command.usage ?? {};
  if (details !== "") lines.push("", ...paragraphs(details));
  return [...lines, "", "Flags", ...termList(flags), ...exampleLines(examples)].join("\n");
}

function groupHelp({ name, summary }: Verb, { details, examples, subcommands, byDefault }: CommandGroup): string {
  const terms = subcommands.map((one) => ({
    name: lastWordOf(one),
    text: one.name === byDefault ? `${one.summary} (default)` : one.summary,
  }));
  return [
    `qdfs ${name}: ${summary}`,
    "",
    `  qdfs ${name} ${byDefault === undefined ? "<SUBCOMMAND>" : "[SUBCOMMAND]"} [FLAGS]`,
    "",
    ...paragraphs(details),
    "",
    "Subcommands",
    ...termList(terms),
    ...exampleLines(examples),
    "",
    `\`${shellCommand`qdfs help ${name} SUBCOMMAND`}\` shows its flags and more examples.`,
  ].join("\n");
}

function exampleLines(examples: NonNullable<Usage["examples"]>): string[] {
  const lines = examples.flatMap(([what, how]) => [`  # ${what}`, `  ${how.replaceAll("$0", "qdfs")}`]);
  return lines.length === 0 ? [] : ["", "Examples", ...lines];
}

export interface Term {
  readonly name: string;
  readonly text: string;
}

/** If a flag takes a value, the first word of its description is the value's name. */
function flagLine(definition: string, description: string): Term {
  const text = description.trim();
  if (!definition.includes(" #")) return { name: definition, text };
  const [value = "", ...words] = text.split(" ");
  return { name: `${definition.split(" ")[0]} ${value}`, text: words.join(" ") };
}

/** Two columns: the terms, and what they mean. */
export function termList(terms: readonly Term[]): string[] {
  const width = Math.min(TERM_WIDTH_MAX, Math.max(...terms.map(({ name }) => name.length)));
  const indent = " ".repeat(width + 4);
  return terms.flatMap(({ name, text }) => {
    const [first = "", ...rest] = wrap(text, indent);
    if (name.length > width) return [`  ${name}`, first, ...rest];
    return [`  ${name.padEnd(width)}  ${first.trimStart()}`, ...rest];
  });
}

/** Paragraphs are separated by an empty line, and may end with a list. */
export function paragraphs(text: string): string[] {
  return text
    .trim()
    .split(/\n\s*\n/)
    .flatMap((paragraph, index) => [...(index === 0 ? [] : [""]), ...withList(paragraph)]);
}

/** Lines that begin with `*` are the items of a list. */
function withList(paragraph: string): string[] {
  const [words = "", ...items] = paragraph.split(/\n\s*\* /);
  return [
    ...wrap(words, ""),
    ...items.flatMap((item) => wrap(item, "    ").map((line, at) => (at === 0 ? `  * ${line.trim()}` : line))),
  ];
}

function wrap(text: string, indent: string): string[] {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.trim().split(/\s+/)) {
    if (line.length + word.length > WIDTH && line.trim() !== "") {
      lines.push(line.trimEnd());
      line = indent;
    }
    line += `${word} `;
  }
  return [...lines, line.trimEnd()];
}
