/** The TypeScript types of the messages, with the comments of the .proto files. protos.ts explains the tags. */
import protobuf from "protobufjs";
import { definitions, messageTypes, TAG, tagsOf } from "./protos.ts";

const COLUMNS_MAX = 130;
const HEADER = `The messages of proto/qdfs/v1 as types. In a decoded message, every scalar is set (to protobuf's default if it was
absent), an absent list is an empty array, and an absent sub-message is null, or undefined if it belongs to a oneof. A message to
be encoded may leave out the optional fields.`;

/** Messages whose name is that of a global type which the code needs, too. */
const RENAMED: Readonly<Record<string, string>> = { Event: "ClusterEvent" };
const SCALARS: Readonly<Record<string, string>> = { string: "string", bytes: "Uint8Array", bool: "boolean" };
/** Fields that have a type of base/ids.ts without a tag. */
const IDS: Readonly<Record<string, string>> = {
  "string path": "Path",
  "repeated string paths": "Path",
  "uint32 node": "NodeNumber",
  "repeated uint32 nodes": "NodeNumber",
};

export function typeSource(root: protobuf.Root): string {
  const types = messageTypes(root);
  const ids = new Set(types.flatMap(({ fieldsArray }) => fieldsArray.flatMap((field) => idOf(field)?.match(/^\w+/) ?? [])));
  return [
    `${formatComment(HEADER)}import type { ${[...ids].sort().join(", ")} } from ${JSON.stringify("../../base/ids.ts")};\n`,
    ...definitions(root).flatMap((definition) => {
      if (definition instanceof protobuf.Enum) return formatEnum(definition);
      return definition instanceof protobuf.Type ? formatMessage(definition) : [];
    }),
    "/** The type of each message, by its name in the .proto files. */\n" +
      `export interface Messages {\n${types.map(({ name }) => `  readonly ${name}: ${typeName(name)};\n`).join("")}}\n`,
    "export type MessageName = keyof Messages;\n",
  ].join("\n");
}

function typeName(name: string): string {
  return RENAMED[name] ?? name;
}

function formatEnum({ name, comment, values, comments }: protobuf.Enum): string {
  const members = Object.entries(values).map(([key, value]) => `${formatComment(comments[key], "  ")}  ${key}: ${value},\n`);
  return `${formatComment(comment)}export const ${name} = {\n${members.join("")}} as const;
export type ${name} = (typeof ${name})[keyof typeof ${name}];\n`;
}

/** A message with a oneof `body` is an envelope. The transport sets its plain fields, and callers give it the rest. */
function formatMessage({ name, comment, fieldsArray: fields, oneofs }: protobuf.Type): string {
  const start = `${formatComment(comment)}export`;
  if (fields.length === 0) return `${start} type ${typeName(name)} = Readonly<Record<never, never>>;\n`;
  if (oneofs?.body === undefined) return `${start} interface ${typeName(name)} ${formatFields(fields)}`;
  return `/** Exactly one of the sub-messages is set. */
export interface ${name}Body ${formatFields(fields.filter(isOptional))}
${start} interface ${name} extends ${name}Body ${formatFields(fields.filter((field) => !isOptional(field)))}`;
}

function formatFields(fields: readonly protobuf.Field[]): string {
  const lines = fields.map(
    (field) =>
      `${formatComment(field.comment, "  ")}  readonly ${field.name}${isOptional(field) ? "?" : ""}: ${typeOf(field)};\n`,
  );
  return `{\n${lines.join("")}}\n`;
}

function isOptional(field: protobuf.Field): boolean {
  return field.partOf !== null || tagsOf(field).includes("optional");
}

function idOf(field: protobuf.Field): string | undefined {
  const tagged = tagsOf(field).find((tag) => /^[A-Z]/.test(tag));
  return tagged?.replace("|", " | ") ?? IDS[`${field.repeated ? "repeated " : ""}${field.type} ${field.name}`];
}

function typeOf(field: protobuf.Field): string {
  const one = idOf(field) ?? (field.resolvedType ? typeName(field.type) : (SCALARS[field.type] ?? "number"));
  if (field.map) return `Readonly<Record<string, ${one}>>`;
  if (field.repeated) return `readonly ${one.includes("|") ? `(${one})` : one}[]`;
  const mayBeNull = field.resolvedType instanceof protobuf.Type && !field.required && !tagsOf(field).includes("assumed");
  return mayBeNull ? `${one} | null` : one;
}

/** A doc comment without the tags, and with quoted field names in camelCase. Empty if there is nothing to say. */
function formatComment(comment: string | null | undefined, indent = ""): string {
  const text = (comment ?? "")
    .replaceAll(TAG, "")
    .replaceAll(/`[a-z0-9_]+`/g, (name) => protobuf.util.camelCase(name))
    .replaceAll("*/", "*\\/")
    .replaceAll(/\s+/g, " ")
    .trim();
  if (text === "") return "";
  const short = `${indent}/** ${text} */`;
  if (short.length <= COLUMNS_MAX) return `${short}\n`;
  const lines = text.match(new RegExp(`\\S.{0,${COLUMNS_MAX - indent.length - 4}}(?= |$)|\\S+`, "g")) ?? [];
  return `${indent}/**\n${lines.map((line) => `${indent} * ${line}\n`).join("")}${indent} */\n`;
}
