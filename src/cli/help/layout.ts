/** The layout of all texts of `qdfs help`. They fit a terminal of 80 columns, also through a pager. */
import { fillLines } from "../../core/base/terminal.ts";

const WIDTH = 80;
const TERM_WIDTH_MAX = 26;

export interface Term {
  readonly name: string;
  readonly text: string;
}

/** Two columns: the terms, and what they mean. */
export function termList(
  terms: readonly Term[],
  width: number = Math.min(TERM_WIDTH_MAX, Math.max(...terms.map(({ name }) => name.length))),
): string[] {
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
    ...wrap(words),
    ...items.flatMap((item) => wrap(item, "    ").map((line, at) => (at === 0 ? `  * ${line.trim()}` : line))),
  ];
}

export function wrap(text: string, indent = ""): string[] {
  return fillLines(text.trim().split(/\s+/), WIDTH - indent.length).map((line) => `${indent}${line}`.trimEnd());
}

/** An indented shell command. A long one continues after a backslash, but never inside quotes or between a flag and its value. */
export function commandLines(command: string): string[] {
  if (command.length + 2 <= WIDTH) return [`  ${command}`];
  const [indent, continued] = ["      ", " \\"];
  const words = command.match(/(?:--[\w-]+ (?!-))?(?:'[^']*'|"[^"]*"|\\.|\S)+/g) ?? [];
  const lines = fillLines(words, WIDTH - indent.length - continued.length);
  return `  ${lines.join(`${continued}\n${indent}`)}`.split("\n");
}
