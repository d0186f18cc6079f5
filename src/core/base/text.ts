/** `a`, `a and b`, `a, b and c`. */
export function andList(words: readonly string[]): string {
  if (words.length < 2) return words.join("");
  return `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/**
 * Characters that a terminal interprets instead of displaying: control characters, and those that change the text direction or
 * separate lines, but not "\n". A class such as \p{Cc} would take three times as long.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this finds them in order to escape them
const CONTROLS = /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Whether `oneLine` would change the text. */
export function hasControls(text: string): boolean {
  return text.includes("\n") || text.search(CONTROLS) !== -1;
}

/** Escapes control characters, because names may contain line breaks and terminal sequences. */
export function oneLine(text: string): string {
  return escapeControls(text).replaceAll("\n", "\\n");
}

/** Escapes all control characters except line breaks, so that a terminal interprets none of them. JSON stays valid. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, escaped);
}

function escaped(character: string): string {
  const inJson = JSON.stringify(character).slice(1, -1);
  // JSON.stringify does not escape control characters above 0x7e.
  return inJson === character ? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}` : inJson;
}

/** A value without the space and the quotes around it, which `docker --env-file` and word processors leave there. */
export function stripQuotes(text: string): string {
  return text
    .trim()
    .replace(/^["'`“‘](.*)["'`”’]$/s, "$1")
    .trim();
}

/** For a text that a client has read from a file, and has sent as it was. */
export function withoutByteOrderMark(text: string): string {
  return text.replace(/^\ufeff/, "");
}
