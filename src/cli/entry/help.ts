/** The help of commands, and the layout of all texts of `qdfs help`. */
import { Cli, type CommandClass } from "clipanion";
import type { Verb } from "./verb.ts";

const WIDTH = 100;
const TERM_WIDTH_MAX = 28;

/** How a command is called, and its flags. */
export function syntaxOf(verb: Verb, command: CommandClass): { readonly usage: string; readonly flags: readonly Term[] } {
  const cli = new Cli({ binaryName: "qdfs" });
  cli.register(command);
  const [definition] = cli.definitions();
  return {
    usage: (verb.args === undefined ? definition?.usage : undefined) ?? `qdfs ${verb.name} ${verb.args ?? ""}`.trim(),
    flags: (definition?.options ?? []).map((option) => flagLine(option.definition, option.description ?? "")),
  };
}

/** The help of one command: usage, details, flags and examples, all from its class. */
export async function commandHelp(verb: Verb): Promise<string> {
  const command = await verb.load();
  const { usage, flags } = syntaxOf(verb, command);
  const lines = [`qdfs ${verb.name}: ${verb.summary}`, "", `  ${usage} [FLAGS]`];
  const { details = "", examples = [] } = command.usage ?? {};
  if (details !== "") lines.push("", ...paragraphs(details));
  lines.push("", "Flags", ...termList(flags));
  if (examples.length > 0) lines.push("", "Examples");
  for (const [what, how] of examples) lines.push(`  # ${what}`, `  ${how.replaceAll("$0", "qdfs")}`);
  return lines.join("\n");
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
