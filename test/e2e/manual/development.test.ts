/** Runs the commands of the pages for contributors, exactly as they are written there. */
import { expect, test } from "bun:test";
import { runCommand } from "../../../src/tools/run-command.ts";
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

test.if(LONG)("the demo shows what it promises", async () => {
  const { exit, stdout } = await runCommand(process.execPath, ["src/tools/demo.ts"], { timeoutMs: 900_000 });
  expect({ exit, stdout: stdout.toString() }).toEqual({ exit: 0, stdout: expect.not.stringContaining("FAILED") });
});
