/** Converts between the JSON of `aws s3api` and the XML that the gateway's parsers and printers work with. */
import { jsonMistakeIn, placeIn } from "../../core/base/json-mistake.ts";
import { XmlNode } from "../../frontends/s3-protocol/parse-xml.ts";
import { hintFor, requireXmlText, type XmlShape } from "../../frontends/s3-protocol/xml-shape.ts";
import type { Place } from "../../host/provisioning/parsed-file.ts";
import { isTable, type Table } from "../config/toml-file.ts";
import { nearestOf } from "../parsing/nearest.ts";
import { textAt } from "./spelling.ts";

const RENAMED: ReadonlyMap<string, string> = new Map(Object.entries({ Queue: "QueueArn", S3Key: "Key" }));
/** The elements that are numbers or booleans in JSON. */
const NOT_TEXT = /Days|Years|Seconds|ObjectSize|NewerNoncurrentVersions|ExpiredObjectDeleteMarker/;
/** `aws s3api` prints this beside the lifecycle rules. It concerns transitions, which no rule here has. */
const IGNORED = "TransitionDefaultMinimumObjectSize";
/** `mc admin policy info` prints these beside the policy. */
const BESIDE_POLICY: readonly string[] = ["PolicyName", "CreateDate", "UpdateDate"];

/** A document, given as a table or as a string with JSON. `wrapper` is the key in which `aws s3api get-…` prints it. */
export function documentIn(given: unknown, place: Place, wrapper: string): Table {
  return unwrapped(given, place, wrapper)[0];
}

function parsed(text: string, place: Place): unknown {
  const mistake = jsonMistakeIn(text);
  if (mistake === undefined) return JSON.parse(text);
  const { kind, offset, why } = mistake;
  throw place.mistake(
    kind === "syntax" ? `the string must be JSON or "off". In the string, ${placeIn(text, offset)}: ${why}` : why,
  );
}

function unwrapped(given: unknown, place: Place, wrapper: string): readonly [Table, Place] {
  const document = typeof given === "string" ? parsed(given, place) : given;
  if (!isTable(document)) throw place.mistake('this takes a table, a string with a JSON object, or "off"');
  const isWrapped =
    Object.keys(document)
      .filter((key) => !BESIDE_POLICY.includes(key))
      .join() === wrapper;
  return isWrapped ? unwrapped(document[wrapper], place.at(wrapper), "") : [document, place];
}

export function xmlIn(given: unknown, shape: XmlShape, place: Place): XmlNode {
  const [document, within] = unwrapped(given, place, shape.name);
  const node = nodeOf(document, shape, within);
  requireXmlText(node);
  return node;
}

function nodeOf(value: unknown, shape: XmlShape, place: Place): XmlNode {
  // A template writes null for a value that is not set. Without its prefix, a rule would apply to the whole bucket.
  if (value === null) throw place.mistake(`${shape.name} is null. Give it a value, or leave it out`);
  const node = new XmlNode(shape.name);
  if (shape.children.length === 0) {
    if (isTable(value) || Array.isArray(value)) throw place.mistake(`${shape.name} takes a single value`);
    if (shape.name === "Date") node.text = timeText(value);
    else node.text = NOT_TEXT.test(shape.name) ? String(value) : textAt(value, place);
    return node;
  }
  if (!isTable(value)) throw place.mistake(`${shape.name} takes a table`);
  const children = new Map(shape.children.map((child) => [jsonName(child, shape), child]));
  for (const [key, part] of Object.entries(value)) {
    if (key === IGNORED) continue;
    const child = children.get(key);
    if (child === undefined) throw place.at(key).mistake(formatUnknownField(shape, key, [...children.keys()]));
    if (!isList(child, shape) || !Array.isArray(part)) node.children.push(nodeOf(part, child, place.at(key)));
    else for (const [index, item] of part.entries()) node.children.push(nodeOf(item, child, place.at(key, String(index))));
  }
  return node;
}

function formatUnknownField(shape: XmlShape, key: string, fields: readonly string[]): string {
  const near = nearestOf(key, fields);
  const advice = hintFor(key.replace(/s$/, "")) || (near ? ` Did you mean ${near}?` : ` It has ${fields.join(", ")}`);
  return `${shape.name} has no field ${JSON.stringify(key)}.${advice}`;
}

/** A time in ISO 8601. TOML has values of its own for times, and people write a space for the T. */
export function timeText(value: unknown): string {
  return value instanceof Date ? value.toISOString() : String(value).replace(/(?<=^[\d-]{10}) /, "T");
}

export function jsonOf(node: XmlNode, shape: XmlShape): unknown {
  if (shape.children.length === 0) return NOT_TEXT.test(shape.name) ? JSON.parse(node.text) : node.text;
  return Object.fromEntries(
    shape.children.flatMap((child) => {
      const values = node.all(child.name).map((one) => jsonOf(one, child));
      return values.length === 0 ? [] : [[jsonName(child, shape), isList(child, shape) ? values : values[0]]];
    }),
  );
}

/** A filter has one `Tag`, or `And` with several `Tags`. */
function isList(child: XmlShape, parent: XmlShape): boolean {
  return child.mayRepeat && parent.name !== "Filter";
}

function jsonName(child: XmlShape, parent: XmlShape): string {
  return RENAMED.get(child.name) ?? (isList(child, parent) ? `${child.name}s` : child.name);
}
