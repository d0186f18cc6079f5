/**
 * Capitalizes a message that the CLI prints in mid-sentence. Leading names stay as they are, as in `dn-3 does not answer` or
 * `alpha (dn-1 and dn-2): …`.
 */
export function capital(text: string): string {
  return text.replace(/^[a-z](?=[a-z]* [^(])/, (letter) => letter.toUpperCase());
}
