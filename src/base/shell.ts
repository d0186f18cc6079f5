/** Quotes a word for a shell, if needed: people copy commands that contain file names, which anybody may have chosen. */
export function quoted(word: string): string {
  return /^[\w./:=,@%+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
