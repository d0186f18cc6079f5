import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { compareUtf8 } from "../../../src/core/base/utf8-order.ts";
import { codePoint } from "../../fuzz/texts.ts";

const byBytes = (a: string, b: string): number => Math.sign(Buffer.compare(Buffer.from(a), Buffer.from(b)));

test("texts are ordered by their UTF-8 bytes, with astral characters after the basic plane", () => {
  const texts = [
    "",
    "/",
    "/a",
    "/a/b",
    "/é",
    "/\u{d7ff}",
    "/\u{e000}",
    "/\u{ffff}",
    "/\u{10000}",
    "/\u{1f600}",
    "/\u{1f600}x",
    "/\u{1f601}",
  ];
  for (const a of texts) for (const b of texts) expect(Math.sign(compareUtf8(a, b))).toBe(byBytes(a, b));
});

test("any two texts are ordered by their UTF-8 bytes", async () => {
  const text = fc.string({ unit: codePoint, maxLength: 6 });
  await fc.assert(
    fc.property(text, text, text, (head, a, b) => Math.sign(compareUtf8(head + a, head + b)) === byBytes(head + a, head + b)),
  );
});
