/** Code units below this one sort like their UTF-8 bytes. Surrogates and what follows them do not. */
const SURROGATES_FROM = 0xd800;
const BEHIND_SURROGATES = 0xe000;
const LAST_CODE_POINT = 0x10ffff;
export const LAST_CHARACTER = String.fromCodePoint(LAST_CODE_POINT);

/**
 * Compares texts by their UTF-8 bytes, as SQLite does. JavaScript's order differs only where surrogates are compared with higher
 * code units. Only these cases are converted to bytes, because a page of a scan must be sorted quickly, between two requests.
 */
export function compareUtf8(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  if (at === length) return a.length - b.length;
  const [unit, other] = [a.charCodeAt(at), b.charCodeAt(at)];
  if (unit >= SURROGATES_FROM && other >= SURROGATES_FROM) return Buffer.compare(Buffer.from(a), Buffer.from(b));
  return unit - other;
}

/** The first text that sorts after all texts that begin with `prefix`. Undefined if there is none. */
export function prefixUpperBound(prefix: string): string | undefined {
  const characters = [...prefix];
  for (let last = characters.pop(); last !== undefined; last = characters.pop()) {
    const next = (last.codePointAt(0) ?? 0) + 1;
    if (next > LAST_CODE_POINT) continue;
    return characters.join("") + String.fromCodePoint(next === SURROGATES_FROM ? BEHIND_SURROGATES : next);
  }
  return undefined;
}
