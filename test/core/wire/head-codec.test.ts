/** For speed, parts of heads that were written before are reused. The bytes must be the same as without that. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { codecOf, headCodec } from "../../../src/core/wire/codec.ts";
import { head } from "../../fuzz/messages.ts";

const plain = codecOf("Head");

test("a head is written like any other message, also from parts that were written before", async () => {
  await fc.assert(
    fc.property(head, (value) => {
      const { forgotten, combined, leftOut, ...rest } = value;
      // The head's own encoder leaves these fields out if they are 0 or empty.
      const bytes = plain.encode({
        ...rest,
        ...(forgotten > 0 && { forgotten }),
        ...(combined && { combined }),
        ...(leftOut && { leftOut }),
      });
      expect(headCodec.encode(value).equals(bytes)).toBe(true);
      expect(headCodec.encode(value).equals(bytes)).toBe(true);
    }),
  );
});
