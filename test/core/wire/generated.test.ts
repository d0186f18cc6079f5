/** The generated codecs write and read what protobufjs writes and reads with the .proto files. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { codecOf } from "../../../src/core/wire/codec.ts";
import { messageTypes } from "../../../src/tools/protos.ts";
import { anyFields, anyMessage } from "../../fuzz/messages.ts";
import { LONG } from "../../support/long.ts";
import { refusalOf } from "../../support/refusal.ts";

const TYPES = messageTypes().map((type) => [type.name, type] as const);

function wellFormed(fields: unknown): boolean {
  if (typeof fields === "string") return fields.isWellFormed();
  if (fields instanceof Uint8Array || typeof fields !== "object" || fields === null) return true;
  return Object.entries(fields).every(([name, value]) => name.isWellFormed() && wellFormed(value));
}

test("no call has the name of a message that its service uses, which other compilers would not find then", () => {
  const protos = [...new Bun.Glob("proto/qdfs/v1/*.proto").scanSync()].map((file) => readFileSync(file, "utf8")).join("\n");
  const services = [...protos.matchAll(/^service .*?^}/gms)].map(([text]) => text);
  expect(services.join()).toContain("rpc SigningKeys");
  for (const service of services) {
    const namesOf = (pattern: RegExp) => [...service.matchAll(pattern)].map(([, name]) => name);
    const messages = namesOf(/\((?:stream )?(\w+)\)/g);
    expect(namesOf(/^\s*rpc (\w+)/gm).filter((call) => messages.includes(call))).toEqual([]);
  }
});

describe("protobufjs writes the same of any", () => {
  test.each(TYPES)("%s", async (name, type) => {
    const sizes = fc.constantFrom(undefined, 1, 5_000);
    await fc.assert(
      fc.property(anyFields(name).filter(wellFormed), sizes, (fields, sizeBytes) => {
        let theirs: Uint8Array;
        try {
          theirs = type.encode(type.fromObject(fields)).finish();
        } catch {
          return; // a required part is missing
        }
        expect(codecOf(name).encode(fields, sizeBytes).equals(theirs)).toBe(true);
      }),
      { numRuns: LONG ? 60 : 2 },
    );
  });
});

describe("protobufjs reads the same of any", () => {
  test.each(TYPES)("%s", async (name, type) => {
    await fc.assert(
      fc.property(anyMessage(name), (bytes) => {
        if (refusalOf(() => codecOf(name).decode(bytes)) !== undefined) return; // a part is missing, or a number is too large
        const theirs = type.toObject(type.decode(bytes), { defaults: true, longs: Number });
        expect(codecOf(name).decode(bytes)).toEqual(theirs);
      }),
      { numRuns: LONG ? 60 : 2 },
    );
  });
});
