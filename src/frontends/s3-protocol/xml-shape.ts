/** The elements allowed in a request's XML. Unknown ones are rejected, because ignoring them would ignore part of the request. */
import { assert } from "../../core/base/errors.ts";
import type { XmlNode } from "./parse-xml.ts";
import { refused, S3Error } from "./s3-error.ts";
import { asXmlText } from "./xml.ts";

export interface XmlShape {
  readonly name: string;
  readonly mayRepeat: boolean;
  /** Empty: the element has only text. */
  readonly children: readonly XmlShape[];
}

/** Reads a notation such as `Delete(Object*(Key VersionId) Quiet)`, where `*` marks an element that may be repeated. */
export function xmlShape(notation: string): XmlShape {
  const open: XmlShape[][] = [[]];
  for (const [token, name, star, opens] of notation.matchAll(/([\w-]+)(\*?)(\(?)|\)/g)) {
    const children: XmlShape[] = [];
    if (name !== undefined) open.at(-1)?.push({ name, mayRepeat: star === "*", children });
    if (opens === "(") open.push(children);
    if (token === ")") open.pop();
  }
  const root = open[0]?.[0];
  assert(root !== undefined && open.length === 1, "the brackets of a shape match");
  return root;
}

/**
 * Validates a document against its shape. Clients name root elements differently, so the root's name is checked only if it is
 * empty.
 * @throws S3Error MalformedXML; NotImplemented: the shape has no such element
 */
export function validateXml(root: XmlNode, shape: XmlShape): void {
  if (root.children.length === 0 && !root.name.endsWith(shape.name))
    throw new S3Error("MalformedXML", `The XML must be a ${shape.name}, but it is a ${root.name}.`);
  validateElement(root, shape);
}

function validateElement(node: XmlNode, { name, children }: XmlShape): void {
  if (children.length > 0 && node.text.trim() !== "") throw new S3Error("MalformedXML", `${name} has elements, not text.`);
  const seen = new Set<string>();
  for (const child of node.children) {
    const shape = children.find((one) => one.name === child.name);
    if (shape === undefined) throw refused(`${child.name} in ${name}`, hintFor(child.name));
    if (seen.has(child.name) && !shape.mayRepeat) throw new S3Error("MalformedXML", `${name} has at most one ${child.name}.`);
    seen.add(child.name);
    validateElement(child, shape);
  }
}

/**
 * Refuses settings that an XML answer could not return. It checks every string in `value`, which is a parsed document or form.
 * @throws S3Error MalformedXML
 */
export function requireXmlText(value: unknown): void {
  if (typeof value === "object" && value !== null) for (const part of Object.entries(value).flat()) requireXmlText(part);
  else if (typeof value === "string" && asXmlText(value) !== value)
    throw new S3Error("MalformedXML", `XML does not allow the control character in ${JSON.stringify(value)}.`);
}

/** Advice about an element that is not supported. It is empty, or begins with a space. */
export function hintFor(element: string): string {
  if (element.endsWith("Transition")) return " There is only one kind of storage.";
  const isTarget = /^(?:Topic|CloudFunction|EventBridge)Configuration$/.test(element);
  return isTarget ? " Use a QueueConfiguration with the ARN of a webhook or a queue, as in arn:minio:sqs::NAME:webhook" : "";
}
