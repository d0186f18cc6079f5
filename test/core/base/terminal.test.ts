import { expect, test } from "bun:test";
import { fitProse } from "../../../src/core/base/terminal.ts";

test("prose breaks between words, below its mark, and not inside a command", () => {
  expect(fitProse("ok\n\n!  one file is left out by `qdfs get -r`", 20)).toBe(
    "ok\n\n!  one file is left\n   out by\n   `qdfs get -r`",
  );
});

test.each(["   > qdfs mv -T /old /old.file", "dn-1    up    22.2 MiB    202 MiB"])("%j stays whole", (line) => {
  expect(fitProse(line, 20)).toBe(line);
});
