/** Writes the XML documents of S3. */

/** A list becomes several elements with the same name. An undefined value is left out. */
export type XmlValue = string | number | boolean | undefined | XmlElements | readonly XmlValue[];
/** A name may include attributes, as in `Grantee xsi:type="Group"`. They are not escaped. */
export interface XmlElements {
  readonly [name: string]: XmlValue;
}

const DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
const ESCAPES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

/** XML 1.0 does not allow these characters, not even as references. Most parsers refuse a whole document that has one. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const FORBIDDEN = /[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g;
const FORBIDDEN_REFERENCE = /&#(?!9;|10;|13;)\d+;/g;
/**
 * These documents keep forbidden characters, because clients act on the names in them, and a changed name could be that of
 * another object. Clients that cannot parse them list with `encoding-type=url`.
 */
const WITH_EXACT_NAMES: ReadonlySet<string> = new Set([
  "ListBucketResult",
  "ListVersionsResult",
  "ListMultipartUploadsResult",
  "ChangesResult",
  "Delete",
  "DeleteResult",
]);

/** Replaces each character that XML does not allow with U+FFFD. */
export function asXmlText(text: string): string {
  return text.replace(FORBIDDEN, "\ufffd");
}

function documentOf(root: string, name: string, content: string): string {
  return DECLARATION + enclosed(name, WITH_EXACT_NAMES.has(root) ? content : content.replace(FORBIDDEN_REFERENCE, "\ufffd"));
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: names of objects may contain them
const SPECIAL = /[&<>"\x00-\x1f\ufffe\uffff]/g;

function referenceTo(character: string): string {
  return ESCAPES[character] ?? `&#${character.charCodeAt(0)};`;
}

function element(name: string, value: XmlValue): string {
  if (value === undefined) return "";
  if (isList(value)) return value.map((each) => element(name, each)).join("");
  return enclosed(name, contentOf(value));
}

function contentOf(value: string | number | boolean | XmlElements): string {
  if (typeof value === "string") return value.replace(SPECIAL, referenceTo);
  return typeof value === "object" ? elements(value) : String(value);
}

function enclosed(name: string, content: string): string {
  const space = name.indexOf(" ");
  return `<${name}>${content}</${space === -1 ? name : name.slice(0, space)}>`;
}

function elements(value: XmlElements): string {
  let text = "";
  for (const name in value) text += element(name, value[name]);
  return text;
}

/** `Array.isArray` does not narrow readonly arrays. */
function isList(value: XmlValue): value is readonly XmlValue[] {
  return Array.isArray(value);
}

/** A complete document, whose parts follow each other. Clients expect errors without a namespace. */
export function xml(root: string, ...parts: readonly (XmlElements | string)[]): string {
  const name = root === "Error" ? root : `${root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/"`;
  return documentOf(root, name, parts.map(contentOf).join(""));
}

/** A document of STS, such as an AssumeRoleResponse. */
export function stsXml(root: string, content: XmlElements): string {
  return documentOf(root, `${root} xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`, elements(content));
}
