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
