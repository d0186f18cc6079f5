/** Flags that a release had in another form. They are rewritten before the parser sees them, and no help lists them. */

/** `scrub --wait` without a value means `--until-done`. With a value, it is the flag that all clients have. */
export function withoutOldFlags(verb: string, words: readonly string[]): readonly string[] {
  if (verb !== "scrub") return words;
  return words.map((word, index) => (word === "--wait" && (words[index + 1] ?? "-").startsWith("-") ? "--until-done" : word));
}
