/**
 * `npm run codecs`: writes the types of the messages of proto/qdfs/v1, and the code that reads and writes them. If a command read
 * the .proto files itself, it would take much longer to start. With --check, it writes nothing, and fails if a file is stale.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import protobuf from "protobufjs";
import { typeSource } from "./codecs-types.ts";
import { definitions, messageTypes, root, tagsOf } from "./protos.ts";
import { ROOT } from "./repository.ts";

const NOTICE = "// Made by `npm run codecs` from proto/qdfs/v1. Do not edit.\n";

const IMPORTS = Object.entries({
  "../as-received.ts": "asReceived",
  "../direct-writer.ts": "type DirectWriter",
  "../interned.ts": "interned, type MessageType",
  "./messages.ts": "type MessageName, type Messages",
  "../strict-reader.ts": "MayBeInPieces, NO_BYTES, type StrictReader",
}).map(([file, names]) => `import { ${names} } from ${JSON.stringify(file)};\n`);

/** Types that are read and written in a special way, and the function that does it. */
const SPECIAL: Readonly<Record<string, string>> = { Configuration: "interned", ClusterMap: "asReceived" };
const [VARINT, FIXED64, DELIMITED] = [0, 1, 2];
const DEFAULTS: Readonly<Record<string, string>> = { string: '""', bytes: "NO_BYTES", bool: "false" };

/** The text of each generated file, by its path in the repository. */
export function generate(protos: protobuf.Root): Readonly<Record<string, string>> {
  return {
    "src/core/wire/generated/messages.ts": NOTICE + typeSource(protos),
    "src/core/wire/generated/codecs.ts": NOTICE + codecSource(messageTypes(protos)),
    "src/core/wire/generated/rpcs.ts": NOTICE + rpcSource(protos),
  };
}

/** The generated files that do not match these definitions. */
export function staleFiles(protos: protobuf.Root): readonly string[] {
  return Object.entries(generate(protos))
    .filter(([file, text]) => !existsSync(join(ROOT, file)) || readFileSync(join(ROOT, file), "utf8") !== text)
    .map(([file]) => file);
}

/**
 * The control calls: the unary methods of all services but Files. Code calls them by their names alone, so the type checker
 * refuses a name used twice.
 */
function rpcSource(protos: protobuf.Root): string {
  const services = definitions(protos)
    .filter((nested) => nested instanceof protobuf.Service)
    .filter(({ name }) => name !== "Files");
  const rows = services.flatMap(({ name: service, methodsArray }) =>
    methodsArray
      .filter(({ requestStream, responseStream }) => !requestStream && !responseStream)
      .map(({ name, requestType, responseType }) => {
        const row = `service: "${service}", method: "${name}", request: "${requestType}", answer: "${responseType}"`;
        return `  ${name.charAt(0).toLowerCase()}${name.slice(1)}: { ${row} },\n`;
      }),
  );
  return `export const RPCS = {\n${rows.join("")}} as const;\n`;
}

function codecSource(types: readonly protobuf.Type[]): string {
  const table = types.map(({ name }) => (SPECIAL[name] ? `  ${name},\n` : `  ${name}: ${pairOf(name)},\n`));
  return [
    IMPORTS.join(""),
    "// The types of messages.ts come from the same definitions as these functions.\ntype Message = any;\n",
    ...types.flatMap((type) => [readerOf(type), writerOf(type)]),
    ...Object.entries(SPECIAL).map(([name, how]) => `const ${name} = ${how}(${pairOf(name)});\n`),
    `export const MESSAGES: { readonly [Name in MessageName]: MessageType<Messages[Name]> } = {\n${table.join("")}};\n`,
  ].join("\n");
}

function pairOf(name: string): string {
  return `{ read: read${name}, write: write${name} }`;
}

/** Undefined unless the field is an enum whose unknown values are refused. */
function closedEnumOf(field: protobuf.Field): protobuf.Enum | undefined {
  return field.resolvedType instanceof protobuf.Enum && !tagsOf(field).includes("open") ? field.resolvedType : undefined;
}

function isMessage(field: protobuf.Field): boolean {
  return field.resolvedType instanceof protobuf.Type;
}

/** The name of the methods that read and write a value of this field. The field is not a message. */
function scalarOf(field: protobuf.Field): string {
  return field.resolvedType instanceof protobuf.Enum ? "int32" : field.type;
}

function wireTypeOf(field: protobuf.Field): number {
  if (isMessage(field) || ["string", "bytes"].includes(field.type)) return DELIMITED;
  return field.type === "double" ? FIXED64 : VARINT;
}

/** Lists of numbers are packed into one field. */
function isPacked(field: protobuf.Field): boolean {
  return field.repeated && wireTypeOf(field) !== DELIMITED;
}

function tagOf(field: protobuf.Field, wireType = wireTypeOf(field)): number {
  return (field.id << 3) | wireType;
}

// ------------------------------------------------------------------------------------------------------- reading

/**
 * A field of a oneof is undefined unless it is sent. A message with two of them is refused. Otherwise, somebody could show one
 * request to the access check (access/table.ts), and have another one carried out.
 *
 * A tag holds the number of a field and its wire type. A field with an unexpected type is skipped like an unknown field. So all
 * readers divide a message into the same fields. The signature of the map depends on that (access/map-signature.ts).
 */
function readerOf({ name, fieldsArray: fields, oneofsArray: oneofs }: protobuf.Type): string {
  const always = fields.filter(({ partOf }) => partOf === null).map((field) => `${field.name}: ${defaultOf(field)}`);
  const cases = fields.map((field) => `      ${casesOf(field)} ${countOf(field)}${readOf(field)}; break;\n`);
  const counts = oneofs.map((oneof) => `  let ${oneof.name} = 0;\n`);
  const alone = oneofs.map((oneof) => `  if (${oneof.name} > 1) throw new RangeError("more than one '${oneof.name}'");\n`);
  const checks = fields
    .filter(({ required }) => required)
    .map((field) => `  if (m.${field.name} === null) throw new MayBeInPieces("missing required '${field.name}'");\n`);
  return `function read${name}(r: StrictReader, outer: number): Message {
  const m: Message = { ${always.join(", ")} };
${counts.join("")}  while (r.pos < r.len) {
    const tag = r.exact32();
    switch (tag) {
${cases.join("")}      default: r.skip(tag);
    }
  }
  r.len = outer;
${alone.join("")}${checks.join("")}  return m;
}`;
}

/** Counts the different fields of a oneof. */
function countOf({ name, partOf }: protobuf.Field): string {
  return partOf ? `if (m.${name} === undefined) ${partOf.name} += 1; ` : "";
}

/** A list of numbers may come in one field, or with a field for each number. */
function casesOf(field: protobuf.Field): string {
  return `${isPacked(field) ? `case ${tagOf(field, DELIMITED)}: ` : ""}case ${tagOf(field)}:`;
}

function defaultOf(field: protobuf.Field): string {
  if (field.map) return "{}";
  if (field.repeated) return "[]";
  return isMessage(field) ? "null" : (DEFAULTS[field.type] ?? "0");
}

function readOf(field: protobuf.Field): string {
  const place = `m.${field.name}`;
  if (field.map) return `r.entry(${place})`;
  if (isPacked(field)) return `r.${scalarOf(field)}s(tag, ${place})`;
  const closed = closedEnumOf(field);
  if (closed) return `${place} = r.enum("${closed.name}", ${JSON.stringify(Object.values(closed.values))})`;
  const value = isMessage(field) ? `${functionOf("read", field)}(r, r.enter())` : `r.${scalarOf(field)}()`;
  if (field.repeated) return `${place}.push(${value})`;
  if (!isMessage(field)) return `${place} = ${value}`;
  return `${place} = ${place} == null && !r.merges ? ${value} : r.merged(tag, ${place}, ${functionOf("read", field)})`;
}

function functionOf(verb: "read" | "write", { type }: protobuf.Field): string {
  return SPECIAL[type] ? `${type}.${verb}` : `${verb}${type}`;
}

// ------------------------------------------------------------------------------------------------------- writing

function writerOf({ name, fieldsArray }: protobuf.Type): string {
  if (fieldsArray.length === 0) return `function write${name}(_w: DirectWriter, _m: Message): void {}`;
  const fields = [...fieldsArray].sort((a, b) => a.id - b.id);
  return `function write${name}(w: DirectWriter, m: Message): void {
${fields.map((field) => `  ${writeOf(field)}\n`).join("")}}`;
}

function writeOf(field: protobuf.Field): string {
  const place = `m.${field.name}`;
  const present = `if (${place} != null)`;
  if (field instanceof protobuf.MapField) {
    const entry = `w.uint32(${tagOf(field)}).fork().uint32(10).string(key).uint32(18).string(${place}[key]).ldelim()`;
    return `${present} for (const key in ${place}) ${entry};`;
  }
  if (isPacked(field)) {
    const values = `for (const value of ${place}) w.${scalarOf(field)}(value);`;
    return `if (${place}?.length > 0) { w.uint32(${tagOf(field, DELIMITED)}).fork(); ${values} w.ldelim(); }`;
  }
  if (field.repeated) return `${present} for (const value of ${place}) ${writeOne(field, "value")}`;
  return field.required ? writeOne(field, place) : `${present} ${writeOne(field, place)}`;
}

function writeOne(field: protobuf.Field, value: string): string {
  if (!isMessage(field)) return `w.uint32(${tagOf(field)}).${scalarOf(field)}(${value});`;
  return `{ w.uint32(${tagOf(field)}).fork(); ${functionOf("write", field)}(w, ${value}); w.ldelim(); }`;
}

if (import.meta.main && process.argv.includes("--check")) {
  for (const file of staleFiles(root)) {
    process.stderr.write(`${file} does not match proto/qdfs/v1. Run \`npm run codecs\`.\n`);
    process.exitCode = 1;
  }
} else if (import.meta.main) {
  for (const [file, text] of Object.entries(generate(root))) writeFileSync(join(ROOT, file), text);
}
