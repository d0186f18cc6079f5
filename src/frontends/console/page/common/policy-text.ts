/** What the forms for policy documents have in common. */

/** Indents a document that is stored in one line. Only white space changes, so even a large number stays as it is written. */
export function indented(text: string): string {
  if (text.trim().includes("\n")) return text;
  let depth = 0;
  const newLine = (): string => `\n${"  ".repeat(Math.max(0, depth))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"|\[(?:"[^"\\]{0,60}")?\]|\s+|[{}[\],:]/g, (token) => {
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (token === "{" || token === "[" || token === ",") return token + newLine();
    if (token === "}" || token === "]") return newLine() + token;
    return token === ":" ? ": " : token.trim();
  });
}

/** `what`: as in "the policy of photos". */
export function replacementOf(what: string): { readonly title: string; readonly action: string; readonly undo: string } {
  return {
    title: `Replace ${what}?`,
    action: "Replace",
    undo: "The previous document is not kept. To undo this, you would have to enter it again.",
  };
}
