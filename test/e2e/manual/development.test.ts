/** Runs the commands of the pages for contributors, exactly as they are written there. */
import { expect, test } from "bun:test";
import { LONG } from "../../support/long.ts";
import { TypedDocument } from "../typed.ts";

test.if(LONG)("docs/internals/testing.md works for a developer", async () => {
  await using guide = await TypedDocument.open("docs/internals/testing.md");
  expect(await guide.type("sim")).toContain("5 seeds, no violation");
  expect(await guide.type("planted")).toContain('"of":"I2"');
  expect(await guide.type("chaos")).toContain("verdict: ok");
  await guide.serve("qdfs up --temp");
  expect(await guide.type("check")).toContain("ok");
  expect(guide.left).toEqual([]);
});
