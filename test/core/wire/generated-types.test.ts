/** The types of the messages follow from the .proto files. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { generate, staleFiles } from "../../../src/tools/codecs.ts";
import { PROTO_TEXTS, parseProtos, root } from "../../../src/tools/protos.ts";

const TYPES = "src/core/wire/generated/messages.ts";
const typesOf = (text: string) => generate(parseProtos([`syntax = "proto3";\npackage qdfs.v1;\n${text}`]))[TYPES];

test("the generated files match the .proto files", () => {
  expect(staleFiles(root)).toEqual([]);
});

test("a field that is deleted from a .proto file leaves its type, and makes the generated files stale", () => {
  const without = parseProtos(PROTO_TEXTS.map((text) => text.replace(/^.* standstill_ms = .*\n/m, "")));
  expect(generate(root)[TYPES]).toContain("standstillMs");
  expect(generate(without)[TYPES]).not.toContain("standstillMs");
  expect(staleFiles(without)).toEqual([TYPES, "src/core/wire/generated/codecs.ts"]);
  expect(readFileSync("src/tools/check.ts", "utf8")).toContain('"src/tools/codecs.ts", "--check"');
});

test("comments, tags and names of fields shape the types", () => {
  const types = typesOf(`
message Part {}
// Waits for \`wait_ms\`.
message Whole {
  string path = 1;
  repeated uint32 nodes = 2;
  // @optional @NodeNumber Above,
  // in two lines.
  uint32 about = 3;
  uint64 wait_ms = 4; // after it
  Part always = 5;    // @required
  Part maybe = 6;
  string role = 7;    // @Role|""
  oneof choice { Part one = 8; }
}`);
  expect(types).toContain('import type { NodeNumber, Path, Role } from "../../base/ids.ts";');
  expect(types).toContain(`/** Waits for \`waitMs\`. */
export interface Whole {
  readonly path: Path;
  readonly nodes: readonly NodeNumber[];
  /** Above, in two lines. */
  readonly about?: NodeNumber;
  /** after it */
  readonly waitMs: number;
  readonly always: Part;
  readonly maybe: Part | null;
  readonly role: Role | "";
  readonly one?: Part | null;
}`);
});

test("a tag that would have no effect is refused", () => {
  expect(() => typesOf("message A {\n  bool a = 1; // @optinal\n}")).toThrow("@optinal of .qdfs.v1.A.a");
  expect(() => typesOf("message A {\n  bool a = 1; // @required\n}")).toThrow("single sub-message");
  expect(() => typesOf("message A {\n  bool a = 1; // @open\n}")).toThrow("is an enum");
  expect(() => typesOf("// @optional\nmessage A { bool a = 1; }")).toThrow("the one comment of a field");
  expect(() => typesOf("message A {\n  // Above.\n  bool a = 1; // @optional\n}")).toThrow("the one comment of a field");
});

test.each(["float", "sint32", "fixed64", "repeated bool", "repeated int64", "repeated E", "map<uint32, string>", "Inner"])(
  "a field of the type %s, which the codecs cannot read, is refused by its name",
  (type) => {
    expect(() => typesOf(`enum E { X = 0; }\nmessage A { message Inner {} ${type} a = 1; }`)).toThrow("A.a has a type that");
  },
);
