/** The rules of the protobuf encoding that our own writers never use. */
import { expect, test } from "bun:test";
import protobuf from "protobufjs";
import { codecOf } from "../../../src/core/wire/codec.ts";
import { refusalOf } from "../../support/refusal.ts";

const hex = (text) => Buffer.from(text.replaceAll(" ", ""), "hex");
const field = (number, ...pieces) =>
  protobuf.Writer.create()
    .uint32((number << 3) | 2)
    .bytes(Buffer.concat(pieces))
    .finish();
const suspect = codecOf("Suspect");

test.each([
  ["a varint with the field number 0", "00 01"],
  ["bytes with the field number 0", "02 00"],
  ["the field number 0 within a group", "13 00 01 14"],
  ["a group that another one's tag ends", "13 1c"],
  ["groups that end in the wrong order", "13 1b 14 1c"],
  ["a string's length of 2^32 + 1", "0a 81 80 80 80 10 61"],
  ["an unknown field's length of 2^35", "12 80 80 80 80 80 01"],
  ["a tag of 2^32 + 10", "8a 80 80 80 10 01 61"],
  ["an unknown number of eleven bytes", "10 80 80 80 80 80 80 80 80 80 80 00"],
])("refuses %s", (_, bytes) => {
  expect(refusalOf(() => suspect.decode(hex(bytes)))).toBe("BAD_REQUEST");
});

test("skips nested groups, and takes a length with needless zeros", () => {
  expect(suspect.decode(hex("13 1b 08 01 1c 14 0a 81 80 80 80 80 00 61"))).toEqual({ path: "a" });
});

test("a bool is true if any of its 64 bits is set", () => {
  expect(codecOf("Scan").decode(hex("10 80 80 80 80 10")).chunks).toBe(true);
});

test("merges the pieces of a sub-message, even if a required part is in a later one", () => {
  expect(codecOf("Take").decode(Buffer.concat([field(1, hex("08 07")), field(1, hex("10 09"))])).of).toEqual({
    partition: 7,
    number: 9,
  });
  // Request.accept is a part of a oneof. Its ballot comes in its second and third piece.
  const request = [
    field(4, field(1, hex("2f 61"))),
    hex("08 05"),
    field(4, field(2, hex("08 01"))),
    field(4, field(2, hex("10 02"))),
  ];
  expect(codecOf("Request").decode(Buffer.concat(request))).toMatchObject({
    id: 5,
    accept: { path: "/a", ballot: { configuration: 1, counter: 2 } },
  });
});

test("pieces count against the limit of parts", () => {
  const pieces = (count) => Buffer.concat(Array(count).fill(field(1, hex("08 07"))));
  expect(codecOf("Take", 100).decode(pieces(100)).of.partition).toBe(7);
  expect(() => codecOf("Take", 100).decode(pieces(101))).toThrow("too many parts");
});
