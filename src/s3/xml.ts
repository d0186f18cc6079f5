/** Writes the XML documents of S3. */

/** A list becomes several elements with the same name. An undefined value is left out. */
export type XmlValue = string | number | boolean | undefined | XmlElements | readonly XmlValue[];
/** A name may include attributes, as in `Grantee xsi:type="Group"`. They are not escaped. */
export interface XmlElements {
  readonly [name: string]: XmlValue;
}

const DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
const ESCAPES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

function escaped(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: names of objects may contain them
  return text.replace(/[&<>"\x00-\x1f\ufffe\uffff]/g, (found) => ESCAPES[found] ?? `&#${found.charCodeAt(0)};`);
}

function element(name: string, value: XmlValue): string {
  if (value === undefined) return "";
  if (isList(value)) return value.map((each) => element(name, each)).join("");
  return enclosed(name, contentOf(value));
}

function contentOf(value: string | number | boolean | XmlElements): string {
  return typeof value === "object" ? elements(value) : escaped(String(value));
}

function enclosed(name: string, content: string): string {
  return `<${name}>${content}</${name.split(" ", 1)[0]}>`;
}

function elements(value: XmlElements): string {
  return Object.entries(value)
    .map(([name, each]) => element(name, each))
    .join("");
}

/** `Array.isArray` does not narrow readonly arrays. */
function isList(value: XmlValue): value is readonly XmlValue[] {
  return Array.isArray(value);
}

/** A complete document, whose parts follow each other. Clients expect errors without a namespace. */
export function xml(root: string, ...parts: readonly (XmlElements | string)[]): string {
  const name = root === "Error" ? root : `${root} xmlns="http://s3.amazonaws.com/doc/2006-03-01/"`;
  return DECLARATION + enclosed(name, parts.map(contentOf).join(""));
}

/** A document of STS, such as an AssumeRoleResponse. */
export function stsXml(root: string, content: XmlElements): string {
  return DECLARATION + enclosed(`${root} xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`, elements(content));
}
