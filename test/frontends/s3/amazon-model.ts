/**
 * Amazon's model of S3, as the SDK for JavaScript has it. A schema there is an array: kind, namespace, name, traits, and so on.
 */
import * as sdk from "@aws-sdk/client-s3";

const [LIST, STRUCTURE, OPERATION] = [1, 3, 9];
const [LABEL, PAYLOAD] = [1, 16];

const resolved = (schema) => (typeof schema === "function" ? schema() : schema);

/** A member is a schema, or a schema with traits. Traits are an object, or bits. */
function member(reference) {
  const [schema, traits] = Array.isArray(reference) && reference.length === 2 ? reference : [reference, 0];
  const bits = typeof traits === "number" ? traits : 0;
  return { schema: resolved(schema), isLabel: (bits & LABEL) !== 0, httpPayload: bits & PAYLOAD, ...(bits === 0 && traits) };
}

export function membersOf(structure) {
  if (structure?.[0] !== STRUCTURE) return [];
  const [, , , , names, references, requiredCount = 0] = structure;
  return names.map((name, at) => ({ name, isRequired: at < requiredCount, ...member(references[at]) }));
}

export const itemOf = (schema) => (schema?.[0] === LIST ? member(schema[4]) : undefined);

/** The paths of all XML elements with text in a structure, such as `["Object", "Key"]`. */
function elementsOf(structure) {
  return membersOf(structure).flatMap(({ name, xmlName = name, xmlFlattened, xmlAttribute, schema }) => {
    if (xmlAttribute) return [];
    const item = itemOf(schema);
    const path = item === undefined || xmlFlattened ? [xmlName] : [xmlName, item.xmlName ?? "member"];
    const below = elementsOf(item?.schema ?? schema);
    return below.length === 0 ? [path] : below.map((rest) => [...path, ...rest]);
  });
}

export const MODEL = Object.entries(sdk)
  .filter(([name, schema]) => name.endsWith("$") && schema[0] === OPERATION)
  .map(([, [, , name, { http }, input, output]]) => {
    const [method, uri] = http;
    const members = membersOf(resolved(input));
    const inputs = members.flatMap(({ httpHeader, httpPrefixHeaders, httpQuery, httpPayload, schema, isRequired }) => {
      if (httpQuery) return [{ place: "query", name: httpQuery, isRequired }];
      const header = httpHeader ?? (httpPrefixHeaders && `${httpPrefixHeaders}a`);
      if (header) return [{ place: "header", name: header.toLowerCase(), isRequired }];
      return httpPayload ? elementsOf(schema).map((path) => ({ place: "xml", name: path.join("/") })) : [];
    });
    const has = (label) => members.some((one) => one.name === label);
    const query = [...new URLSearchParams(uri.split("?")[1])];
    return { name, method, hasBucket: has("Bucket"), hasKey: has("Key"), query, inputs, output: resolved(output) };
  });
