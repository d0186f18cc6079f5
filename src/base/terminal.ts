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
