/** Tables and parts of documents in Markdown. */

const COLUMNS_MAX = 130;

/** The lines of a heading, a paragraph, a list or a table, without line ends. */
export type Block = readonly string[];

export function joinBlocks(blocks: readonly Block[]): string {
  return `${blocks.map((lines) => lines.join("\n")).join("\n\n")}\n`;
}

export const code = (text: string): string => `\`${text}\``;

/** Makes text for a terminal read the same in Markdown. What is between backticks stays code. */
export function escapeText(text: string): string {
  return text.replaceAll(/`[^`]*`|[\\*<[]/g, (found) => (found.length === 1 ? `\\${found}` : found));
}

/** The lines of a paragraph, or of a list item if it begins with `* `. Any white space in the text counts as one space. */
export function wrap(text: string): readonly string[] {
  const indent = text.startsWith("* ") ? "  " : "";
  const [first = "", ...words] = text.trim().split(/\s+/);
  const lines: string[] = [];
  let line = first;
  for (const word of words) {
    const fits = [...line, ...word].length < COLUMNS_MAX;
    if (!fits) lines.push(line);
    line = fits ? `${line} ${word}` : `${indent}${word}`;
  }
  return [...lines, line];
}

export function markdownTable(titles: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return [titles, titles.map(() => "---"), ...rows].map(
    (cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`,
  );
}

/** An empty part, for `withPart` to fill. */
export const emptyPart = (name: string): readonly [string, string] => [`<!-- ${name} -->`, `<!-- end of ${name} -->`];

/** Replaces what is between `<!-- NAME -->` and `<!-- end of NAME -->`. @throws Error if the document has no such part */
export function withPart(document: string, name: string, lines: readonly string[]): string {
  const [from, to] = boundsOf(document, name);
  return `${document.slice(0, from)}\n${lines.join("\n")}\n\n${document.slice(to)}`;
}

/** The lines that `withPart` would replace. @throws Error if the document has no such part */
export function partOf(document: string, name: string): readonly string[] {
  const [from, to] = boundsOf(document, name);
  return document.slice(from, to).trim().split("\n");
}

function boundsOf(document: string, name: string): readonly [number, number] {
  const [begin, end] = emptyPart(name);
  const at = document.indexOf(`${begin}\n`);
  const to = document.indexOf(end, at);
  if (at === -1 || to === -1) throw new Error(`the document has no part between ${begin} and ${end}`);
  return [at + begin.length + 1, to];
}
