import { expect, test } from "bun:test";
import { partOf, withPart, wrap } from "../../src/tools/markdown.ts";

test("a part of a document is replaced, and nothing else", () => {
  const document = "before\n<!-- run -->\nold\n<!-- end of run -->\nafter\n";
  const once = withPart(document, "run", ["new", "lines"]);
  expect(once).toBe("before\n<!-- run -->\n\nnew\nlines\n\n<!-- end of run -->\nafter\n");
  expect(withPart(once, "run", ["new", "lines"])).toBe(once);
  expect(partOf(once, "run")).toEqual(["new", "lines"]);
  expect(() => withPart("<!-- run -->\nold\n", "run", [])).toThrow("has no part");
  expect(() => withPart("old\n<!-- end of run -->\n", "run", [])).toThrow("has no part");
});

test("text is wrapped at 130 columns, and the lines of a list item are indented", () => {
  const word = "x".repeat(64);
  expect(wrap(`${word}\n    ${word}y z`)).toEqual([`${word} ${word}y`, "z"]);
  expect(wrap(`* ${word} ${word}`)).toEqual([`* ${word}`, `  ${word}`]);
});
