import { expect, test } from "bun:test";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { MIB } from "../../../src/core/limits.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { LONG } from "../../support/long.ts";
import { type Figures, missedTargets } from "./targets.ts";

const TENTH = {
  row: "scrub",
  done: "",
  cpuMs: 100,
  readBytes: MIB,
  writtenBytes: MIB,
  stretchMs: 1,
  memoryBytes: 1,
  virtualMs: 1,
};

test.each<[Partial<Figures>, string[]]>([
  [{ cpuMs: 1_500, readBytes: 15 * MIB, writtenBytes: 15 * MIB, stretchMs: 250, memoryBytes: MIB }, []],
  [{ cpuMs: 1_600, writtenBytes: 16 * MIB, memoryBytes: MIB + 1 }, ["CPU", "writes", "memory"]],
  [{ readBytes: 16 * MIB, stretchMs: 251 }, ["reads", "stretch"]],
  [{ row: "start", readBytes: 10 * MIB }, ["scan"]],
  [{ row: "start", readBytes: 2 * MIB }, []],
  [{ row: "first-space", virtualMs: 60_000 }, ["wait"]],
])("a row that grows to %j misses the targets %j", (whole, missed) => {
  expect(missedTargets(TENTH, { ...TENTH, ...whole }, 10_000, MIB)).toEqual(missed);
});

test.if(LONG)("every worker that the manual lists is part of a scenario", async () => {
  const { SCENARIOS } = await import("./scenarios/all.ts");
  const page = await Bun.file(join(ROOT, "docs/reference/background-work.md")).text();
  const listed = page.match(/^\| `[^|]+/gm).flatMap((cell) => cell.match(/[a-z-]+/g));
  const measured = SCENARIOS.flatMap(({ rows, includes = [] }) => [...rows, ...includes]);
  expect(listed).toContain("scrub");
  expect(listed.filter((name) => !measured.includes(name))).toEqual([]);
});

/** Whether the targets are met depends on the machine, so only the work is checked. */
test.if(LONG && process.platform === "linux")("every row does its work on a small fabricated store", async () => {
  const { SCENARIOS } = await import("./scenarios/all.ts");
  const args = [join(import.meta.dir, "main.ts"), "--scale", "0.01", "--store", "dumps", "--limit", "1m"];
  const { exit, stdout, stderr } = await runCommand(process.execPath, args, { env: process.env, timeoutMs: 600_000 });
  expect([Exit.DONE, Exit.VIOLATION], `${stdout}${stderr}`).toContain(exit);
  for (const row of SCENARIOS.flatMap(({ rows }) => rows)) expect(String(stdout)).toMatch(new RegExp(`\\| ${row} \\| \\d`));
});
