import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestProgress } from "../../src/tools/test-progress.ts";

const FILES = {
  "quiet.test.ts": 'test.each([...Array(50).keys()])("quiet %d", () => {}); test.skip("quiet", () => {});',
  "broken.test.ts": 'console.warn("SKIPPED: no tool");\ntest("breaks", () => { throw new Error("first\\n\\nlast"); });',
};

test.each([{}, { GITHUB_ACTIONS: "true" }, { FORCE_COLOR: "1" }])(
  "the short report has progress, warnings, whole failures and the counts, but no passed test (%j)",
  async (env) => {
    const cwd = mkdtempSync(join(tmpdir(), "qdfs-progress-"));
    using _ = { [Symbol.dispose]: () => rmSync(cwd, { recursive: true }) };
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
    const { stderr } = Bun.spawn([process.execPath, "test", "--parallel=2"], { cwd, env, stdout: "ignore", stderr: "pipe" });
    const lines = (await new Response(stderr).text()).split("\n");
    const progress = new TestProgress();
    const report = Bun.stripANSI(lines.map((line) => progress.textFor(line, 6_000)).join(""));
    expect(report).not.toContain("quiet");
    expect(report.match(/^\[6 s\] passed so far: \d+/gm)).toEqual(["[6 s] passed so far: 1"]);
    for (const kept of [
      "broken.test.ts:\n",
      "\nSKIPPED: no tool\n",
      "first\n\nlast",
      "1 tests failed:",
      " 50 pass\n 1 skip\n 1 fail\n",
    ])
      expect(report).toContain(kept);
  },
);

test("the log of a file's servers is shown only if one of its tests fails", () => {
  const logged = (text) => `2030-01-01T00:00:00.000Z warn  ${text}`;
  const lines = ["a.test.ts:", logged("cause"), "b.test.ts:", logged("noise"), "(pass) b", "a.test.ts:", "(fail) a"];
  const progress = new TestProgress();
  expect(lines.map((line) => progress.textFor(line, 0)).join("")).toBe(`\na.test.ts:\n${logged("cause")}\n(fail) a\n`);
});
