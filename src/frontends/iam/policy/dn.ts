/** The distinguished names (DNs) of an LDAP directory, as in RFC 4514. One DN has many spellings. Pure. */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";

/** The components of a DN, each with its pairs of type and value. Types are in lower case, and values are not escaped. */
type Parsed = readonly (readonly (readonly [type: string, value: string])[])[];

const DN_LENGTH_MAX = 2_048;
const PAIR = /^ *([a-z][a-z\d-]*|\d+(?:\.\d+)+) *= *((?:\\.|[^\\,+])*)([,+]|$)/is;

/** Each change of the users makes a gateway compare the same DNs again. */
const keys = new BoundedCache<string, { readonly key: string }>(50_000);

function parsed(text: string): Parsed | undefined {
  if (text.length > DN_LENGTH_MAX || !text.isWellFormed()) return undefined;
  const components: [string, string][][] = [[]];
  for (let rest = text; ;) {
    const [whole, type = "", value = "", separator] = PAIR.exec(rest) ?? [];
    if (whole === undefined) return undefined;
    components.at(-1)?.push([type.toLowerCase(), unescaped(value)]);
    if (separator === "") return components;
    if (separator === ",") components.push([]);
    rest = rest.slice(whole.length);
  }
}

/** Spaces at the end count only if they are escaped. */
function unescaped(value: string): string {
  return value.replace(/((?:\\[\da-f]{2})+)|\\(.)| +$/gis, (_, hex?: string, character = "") =>
    hex === undefined ? character : Buffer.from(hex.replaceAll("\\", ""), "hex").toString(),
  );
}

function escaped(value: string): string {
  return value.replace(/["+,;<>\\]|^[ #]| $/g, "\\$&").replace(/\p{Cc}/gu, inHex);
}

function inHex(text: string): string {
  return Buffer.from(text).toString("hex").replace(/../g, "\\$&");
}

function written(dn: Parsed, spell: (value: string) => string): string[] {
  return dn.map((pairs) =>
    pairs
      .map(([type, value]) => `${type}=${spell(value)}`)
      .sort()
      .join("+"),
  );
}

/** Directories compare most texts without regard to case, to the form of Unicode, and to repeated spaces. */
export function folded(text: string): string {
  return text.normalize("NFKC").toLowerCase().replace(/\s+/g, " ").trim();
}

/** The spelling that is stored and shown. It keeps the case of the values. Undefined: the text is not a DN. */
export function normalDn(text: string): string | undefined {
  const dn = parsed(text);
  return dn && written(dn, escaped).join(",");
}

/** MinIO's spelling, which also escapes every byte beyond ASCII. Folders that are named after a DN have it. */
export function minioDn(dn: string): string {
  return (normalDn(dn) ?? dn).replace(/\P{ASCII}+/gu, inHex);
}

function keyParts(text: string): string[] {
  const dn = parsed(text);
  return dn === undefined ? [folded(text)] : written(dn, (value) => escaped(folded(value)));
}

/** All spellings of a DN have the same key. */
export function dnKey(text: string): string {
  const known = keys.get(text);
  if (known !== undefined) return known.key;
  const key = keyParts(text).join(",");
  if (text.length <= DN_LENGTH_MAX) keys.set(text, { key });
  return key;
}

/** Whether `dn` is `base`, or lies below it. */
export function isWithin(dn: string, base: string): boolean {
  const above = keyParts(base);
  return keyParts(dn).slice(-above.length).join(",") === above.join(",");
}

/** The values of the first component, such as "anna" in `uid=anna,dc=example`. */
export function ownValues(dn: string): readonly string[] {
  return parsed(dn)?.[0]?.map(([, value]) => value) ?? [];
}
