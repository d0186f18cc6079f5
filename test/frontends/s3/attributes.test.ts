import { expect, test } from "bun:test";
import { PARTS_MAX } from "../../../src/core/limits.ts";
import { PARTS, partSizes, partsHeader } from "../../../src/frontends/s3-protocol/attributes.ts";

const sizesIn = (text: string) => partSizes({ headers: { [PARTS]: text }, sizeBytes: 1 });

test("the sizes of parts are stored in a short header", () => {
  const sizes = [5, 5, 5, 7, 5];
  expect(partsHeader(sizes)).toBe("5*3,7,5");
  expect(sizesIn(partsHeader(sizes))).toEqual(sizes);
});

test("a gateway does not believe in more parts than an object can have", () => {
  expect(sizesIn("1*4000000000,1*4000000000")).toHaveLength(PARTS_MAX);
  expect(sizesIn("1*-1,2*x,3")).toEqual([3]);
});
