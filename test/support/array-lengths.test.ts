import { expect, test } from "bun:test";

test.each([
  [["a", undefined], ["a"]],
  [[], [undefined]],
  [{ names: [undefined] }, { names: [] }],
  [new Map([["a", [1, undefined]]]), new Map([["a", [1]]])],
])("toEqual tells arrays of different lengths apart (case %#)", (received, expected) => {
  expect(() => expect(received).toEqual(expected)).toThrow("expect(received).toEqual(expected)");
  expect(received).not.toEqual(expected);
});

test("toEqual still ignores undefined properties, and takes asymmetric matchers", async () => {
  expect({ a: [1, 2], b: undefined }).toEqual({ a: expect.arrayContaining([1]) });
  await expect(Promise.resolve([1])).resolves.toEqual([expect.any(Number)]);
  expect(() => expect([1]).not.toEqual([1])).toThrow("Expected: not");
});

test("a failure of toEqual still shows its label and the difference", () => {
  expect(() => expect({ a: 1 }, "the label").toEqual({ a: 2 })).toThrow(/the label.*"a": 2/s);
});
