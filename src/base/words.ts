/** `a`, `a and b`, `a, b and c`. */
export function andList(words: readonly string[]): string {
  if (words.length < 2) return words.join("");
  return `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/** Escapes control characters, because names may contain line breaks and terminal sequences. */
export function oneLine(text: string): string {
  return text.replace(/\p{Cc}/gu, escaped);
}

/** All control characters but the line break. \p{Cc} takes three times as long. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this finds them in order to escape them
const CONTROLS = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f]/g;

/** Escapes all control characters but line breaks, so that a terminal obeys none of them. For long texts. */
export function harmless(text: string): string {
  return text.replace(CONTROLS, escaped);
}

function escaped(character: string): string {
  const inJson = JSON.stringify(character).slice(1, -1);
  return inJson === character ? `\\u00${character.charCodeAt(0).toString(16)}` : inJson; // JSON leaves those above 0x7e
}
