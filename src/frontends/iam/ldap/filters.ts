/** The search filters of the configuration, as in RFC 4515. Pure. */

/** A comparison of an attribute with the login name, as in `(mail=%s@example.org)`. */
export interface NameTerm {
  /** In lower case. */
  readonly attribute: string;
  readonly prefix: string;
  readonly suffix: string;
}

const NAME_TERM = /\(([a-z][\w;-]*)(?::[\w.:]*:|:)?=([^()*\\]*)%s([^()*\\]*)\)/gi;

export function escapedValue(text: string): string {
  return text.replace(/[*()\\\0]/g, (character) => `\\${character.charCodeAt(0).toString(16).padStart(2, "0")}`);
}

/** Both placeholders are replaced in one pass, because a name may itself contain `%d`. */
export function filled(filter: string, name: string, dn = ""): string {
  return filter.replace(/%[sd]/g, (placeholder) => escapedValue(placeholder === "%s" ? name : dn));
}

/** The user filter for any name. */
export function forAnyName(filter: string): string {
  return filter.replace(/\**%s\**/g, "*");
}

export function anyOf(filters: readonly string[]): string {
  const distinct = [...new Set(filters)];
  return distinct.length === 1 ? distinct.join("") : `(|${distinct.join("")})`;
}

/** In the order in which the filter has them. */
export function nameTermsIn(filter: string): readonly NameTerm[] {
  return [...filter.matchAll(NAME_TERM)].map(([, attribute = "", prefix = "", suffix = ""]) => ({
    attribute: attribute.toLowerCase(),
    prefix,
    suffix,
  }));
}

export const USER_FILTER_RULE = "a search filter that compares an attribute with %s, such as (uid=%s), and has no %d";
export const GROUP_FILTER_RULE = "a search filter with %d or %s, such as (member=%d)";

export function withParentheses(text: string): string {
  return text.trim().startsWith("(") ? text.trim() : `(${text.trim()})`;
}

export function isUserFilter(text: string): boolean {
  return isFilter(text) && nameTermsIn(text).length > 0 && !text.includes("%d");
}

/** A filter without a placeholder would give everybody the same groups. */
export function isGroupFilter(text: string): boolean {
  return isFilter(text) && /%[sd]/.test(text);
}

/** Replaces each comparison by an empty pair of parentheses, and then each combination of such pairs, until one is left. */
function isFilter(text: string): boolean {
  if (text.includes("()")) return false;
  let rest = text.replace(/\([\w.;:-]+[~<>]?=(?:[^()\\]|\\[\da-f]{2})*\)/gi, "()");
  for (let before = ""; rest !== before;) [before, rest] = [rest, rest.replace(/\([&|](?:\(\))+\)|\(!\(\)\)/g, "()")];
  return rest === "()";
}
