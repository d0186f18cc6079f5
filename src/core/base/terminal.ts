/** Layout for terminals, which break a line that is too long in the middle of a word. */

let terminal: { readonly columns?: number } | undefined;

/** Makes tables fit this stream from now on, if it is a terminal. */
export function fitTo(stream: { readonly columns?: number }): void {
  terminal = stream;
}

/** Without a terminal there is no limit, so that programs get one line for each row. */
export function terminalColumns(): number {
  return terminal?.columns || Number.POSITIVE_INFINITY;
}

/** Joins words into lines of at most `width` columns. A longer word gets a line of its own. */
export function fillLines(words: readonly string[], width: number): string[] {
  const lines: string[] = [];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && Bun.stringWidth(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}

/**
 * Breaks the long lines of a report between words, and indents their continuations. Suggested commands, which follow "> " or
 * stand in backticks, stay whole so that they can be copied. So do the rows of tables.
 */
export function fitProse(text: string, width: number = terminalColumns()): string {
  return text.replace(/^( *(?:[!-]+ +)?)(.*)$/gm, (line: string, margin: string, rest: string) => {
    if (Bun.stringWidth(line) <= width || rest.startsWith("> ") || rest.includes("  ")) return line;
    const lines = fillLines(rest.match(/(?:`[^`]*`|[^ ])+/g) ?? [], width - margin.length);
    return `${margin}${lines.join(`\n${" ".repeat(margin.length)}`)}`;
  });
}
