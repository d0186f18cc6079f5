/**
 * The messages of qdfs.v1 as protobufjs reads them from the .proto files. codecs.ts generates code from them.
 *
 * Tags in the comment of a field say what proto3 cannot. Options would make every outside compiler need their definitions.
 *
 *   `@optional`  A message to be encoded may leave the field out. So may the fields of a oneof.
 *   `@required`  The sub-message is never null: the decoder refuses a message that lacks it.
 *   `@assumed`   The type says that the sub-message is never null, but the decoder leaves the check to its caller.
 *   `@open`      The decoder lets an enum have values that it does not know, because the message is stored or passed on. Code
 *                that reads the field must expect them. Without the tag, such a value is refused.
 *   `@Path`      The field has this type of base/ids.ts, or any other that is named so. `@AccessRole|""` also allows the default.
 *                Fields named `path` and `node`, and lists named `paths` and `nodes`, need no tag.
 */
import protobuf from "protobufjs";
import clusterText from "../../proto/qdfs/v1/cluster.proto" with { type: "text" };
import filesText from "../../proto/qdfs/v1/files.proto" with { type: "text" };
import headText from "../../proto/qdfs/v1/head.proto" with { type: "text" };
import maintenanceText from "../../proto/qdfs/v1/maintenance.proto" with { type: "text" };
import sessionText from "../../proto/qdfs/v1/session.proto" with { type: "text" };
import { assert } from "../core/base/errors.ts";

export const TAG = /(?<=^|\s)@([A-Za-z]\S*)\s*/g;
const KNOWN_TAG = /^(optional|required|assumed|open|[A-Z]\w*(\|"")?)$/;
/** What the codecs can read and write, besides maps of strings, and the messages and single enums of the package's top level. */
const LIST_SCALARS: readonly string[] = ["string", "bytes", "uint32", "uint64"];
const SCALARS: readonly string[] = [...LIST_SCALARS, "bool", "int32", "int64", "double"];

/** The tags of a field, without "@". */
export function tagsOf({ comment }: protobuf.Field): readonly string[] {
  return [...(comment ?? "").matchAll(TAG)].map(([, tag = ""]) => tag);
}

/** Parses the files of qdfs.v1, with their comments. Field names are in camelCase. */
export function parseProtos(texts: readonly string[]): protobuf.Root {
  const parsed = new protobuf.Root();
  for (const text of texts) protobuf.parse(text, parsed, { alternateCommentMode: true });
  const fields = messageTypes(parsed).flatMap(({ fieldsArray }) => fieldsArray);
  for (const field of fields) {
    for (const tag of tagsOf(field)) assert(KNOWN_TAG.test(tag), `@${tag} of ${field.fullName} is a tag that protos.ts explains`);
    // A rule of proto2, which the type does not mention.
    if (tagsOf(field).includes("required")) Object.assign(field, { rule: "required" });
  }
  const written = texts.flatMap((text) => text.match(TAG) ?? []);
  assert(written.length === fields.flatMap(tagsOf).length, "tags stand in the one comment of a field, above it or after it");
  parsed.resolveAll();
  for (const field of fields.filter((any) => tagsOf(any).some((tag) => tag === "required" || tag === "assumed"))) {
    const isSingle = field.resolvedType instanceof protobuf.Type && !field.repeated && field.partOf === null;
    assert(isSingle, `${field.fullName} is a single sub-message, as its tag demands`);
  }
  for (const field of fields) {
    const isEnum = field.resolvedType instanceof protobuf.Enum;
    assert(isEnum || !tagsOf(field).includes("open"), `${field.fullName} is an enum, as its tag demands`);
    assert(isSupported(field), `${field.fullName} has a type that protos.ts lists`);
  }
  return parsed;
}

function isSupported(field: protobuf.Field): boolean {
  const { type, resolvedType, repeated } = field;
  if (field instanceof protobuf.MapField) return field.keyType === "string" && type === "string";
  if (resolvedType === null) return (repeated ? LIST_SCALARS : SCALARS).includes(type);
  const isNested = resolvedType.parent instanceof protobuf.Type;
  return !isNested && (resolvedType instanceof protobuf.Type || !repeated);
}

export const PROTO_TEXTS: readonly string[] = [headText, sessionText, clusterText, maintenanceText, filesText];
export const root = parseProtos(PROTO_TEXTS);

/** The messages, enums and services of qdfs.v1, in the order of the .proto files. */
export function definitions(of: protobuf.Root): readonly protobuf.ReflectionObject[] {
  const all = of.lookup("qdfs.v1");
  assert(all instanceof protobuf.Namespace, "qdfs.v1 is a package");
  return all.nestedArray;
}

export function messageTypes(of: protobuf.Root = root): readonly protobuf.Type[] {
  return definitions(of).filter((nested) => nested instanceof protobuf.Type);
}
