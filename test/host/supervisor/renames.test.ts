import { expect, test } from "bun:test";
import { withLaterRenames } from "../../../src/host/supervisor/machines/renames.ts";

test("`qdfs renumber` does not wait for an address to vanish that a machine takes again", () => {
  expect(withLaterRenames({ a: "b", x: "y" }, { b: "a" })).toEqual({ b: "a", x: "y" });
  expect(withLaterRenames({ a: "b" }, { c: "a" })).toEqual({ c: "a" });
  expect(withLaterRenames({ a: "b" }, {})).toEqual({ a: "b" });
});
