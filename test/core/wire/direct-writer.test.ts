/** The direct writer must write the same bytes as the writer of protobufjs. */
import { expect, test } from "bun:test";
import protobuf from "protobufjs";
import { DirectWriter } from "../../../src/core/wire/direct-writer.ts";

test("lengths of every width precede what they count, whatever came before", () => {
  const sizes = [0, 1, 11, 12, 13, 47, 48, 49, 127, 128, 129, 16_383, 16_384, 16_385, 2_097_151, 2_097_152];
  for (const first of sizes) {
    const [ours, theirs] = [new DirectWriter(), protobuf.Writer.create()];
    for (const size of [first, 3, first, 200, first]) {
      const text = "x".repeat(size);
      ours.uint32(10).fork().uint32(18).fork().uint32(26).bytes(Buffer.from(text)).ldelim().uint32(34).string(text).ldelim();
      theirs.uint32(10).fork().uint32(18).fork().uint32(26).bytes(Buffer.from(text)).ldelim().uint32(34).string(text).ldelim();
    }
    expect(ours.finish().equals(theirs.finish())).toBe(true);
  }
});

test("numbers at every edge are written as protobufjs writes them", () => {
  const edges = [0, 1, 127, 128, 2 ** 14, 2 ** 21 - 1, 2 ** 28, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 35, 2 ** 53 - 1];
  for (const edge of edges) {
    expect(new DirectWriter().uint64(edge).int64(edge).finish()).toEqual(
      Buffer.from(protobuf.Writer.create().uint64(edge).int64(edge).finish()),
    );
    expect(new DirectWriter().int64(-edge).finish()).toEqual(Buffer.from(protobuf.Writer.create().int64(-edge).finish()));
  }
});

test("a number that does not fit into 64 bits is refused", () => {
  for (const value of [2 ** 65, Number.POSITIVE_INFINITY]) expect(() => new DirectWriter().uint64(value)).toThrow("too large");
});

test("strings of one to four bytes a character, short and long", () => {
  for (const character of ["a", "\u00e9", "\u20ac", "\u{1f600}", "\u0000"]) {
    for (const count of [0, 1, 12, 24, 25, 48, 49, 200]) {
      const text = `x${character.repeat(count)}`;
      expect(new DirectWriter(1).string(text).finish()).toEqual(Buffer.from(protobuf.Writer.create().string(text).finish()));
    }
  }
});
