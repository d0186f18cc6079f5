import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { DELTA_BASE_BYTES_MAX, Deltas } from "../../../src/core/wire/delta.ts";

test("any series of messages arrives unchanged", async () => {
  const message = fc.tuple(fc.constantFrom("a", "b"), fc.uint8Array({ max: 1, maxLength: 80, size: "max" }));
  await fc.assert(
    fc.property(fc.array(message), (messages) => {
      const [sender, receiver] = [new Deltas(), new Deltas()];
      return messages.every(([kind, bytes]) => receiver.decode(kind, sender.encode(kind, bytes)).equals(bytes));
    }),
  );
});

test("only changes are sent, unless the previous messages are too large to keep", () => {
  const [sender, receiver] = [new Deltas(), new Deltas()];
  const sentBytes = (kind: string, message: Buffer): number => {
    const delta = sender.encode(kind, message);
    expect(receiver.decode(kind, delta).equals(message)).toBe(true);
    return delta.length;
  };
  const [largest, huge] = [Buffer.alloc(DELTA_BASE_BYTES_MAX, "abc"), Buffer.alloc(200_000, "xyz")];
  sentBytes("a", largest);
  expect([sentBytes("a", largest), sentBytes("a", largest.fill(0, 500, 502))]).toEqual([6, 14]);
  expect(sentBytes("a", Buffer.concat([largest.subarray(0, 900), largest.subarray(901)]))).toBe(12);
  expect([sentBytes("b", Buffer.alloc(100)), sentBytes("b", Buffer.alloc(100))]).toEqual([106, 106]);
  expect([sentBytes("a", huge), sentBytes("a", huge)]).toEqual([200_024, 200_024]);
});

test.each(["00", "010001000000", "000000000200ff", "000001000000".repeat(3)])("the malformed delta %s is refused", (hex) => {
  const receiver = new Deltas();
  receiver.decode("a", new Deltas().encode("a", Buffer.of(1)));
  expect(() => receiver.decode("a", Buffer.from(hex, "hex"))).toThrow("does not fit");
});
