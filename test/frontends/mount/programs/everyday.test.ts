/** Everyday programs write on one mount and read on the other, all at the same time. everyday.sh has their commands. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { lchownSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { exists, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../../src/tools/run-command.ts";
import type { ServerProcess } from "../../../../src/tools/server-process.ts";
import { makeTree, PATIENCE_MS, until } from "../../../support/harness.ts";
import { startTwoMounts, type TwoMounts } from "../two-mounts.ts";
import { canRun } from "./install.ts";

const PROGRAMS = ["tar", "rsync", "git", "sqlite", "touch", "appends", "lock_files"];
const GIT_CONFIG = "[user]\nname = test\nemail = test@example.com\n[maintenance]\nauto = false\n";

describe.if(await canRun("git", "rsync", "sqlite3"))("everyday programs on two mounts", () => {
  let mounts: TwoMounts;
  let source: string;

  beforeAll(async () => {
    mounts = await startTwoMounts({ supernodes: 3 });
    source = join(mounts.cluster.dir, "source");
    makeTree(source, 16);
    writeFileSync(join(source, "script"), "#!/bin/sh\n", { mode: 0o750 });
    symlinkSync("d1/e1", join(source, "link"));
    if (process.getuid() === 0) for (const name of ["d3", "at@3"]) lchownSync(join(source, name), 1234, 5678);
    writeFileSync(join(mounts.cluster.dir, ".gitconfig"), GIT_CONFIG);
  });
  afterAll(() => mounts?.[Symbol.asyncDispose]());

  async function run(round: string, program: string) {
    const { cluster, a, b } = mounts;
    const [A, B] = [a, b].map(({ path }) => join(path, round, program));
    await mkdir(A);
    const env = { PATH: process.env.PATH, HOME: cluster.dir, LC_ALL: "C", GIT_CONFIG_NOSYSTEM: "1", A, B, SOURCE: source };
    const args = ["-C", mkdtempSync(join(cluster.dir, "local-")), "bash", join(import.meta.dir, "everyday.sh"), program];
    const { exit, stdout, stderr } = await runCommand("env", args, { env, timeoutMs: PATIENCE_MS });
    return { program, exit, said: stdout + stderr };
  }

  /** `victim` is killed in the middle of the work, and comes back after it. */
  async function runAll(round: string, victim?: ServerProcess): Promise<void> {
    const { cluster, a, b } = mounts;
    await mkdir(join(a.path, round));
    let isOver = false;
    const results = Promise.all(PROGRAMS.map((program) => run(round, program))).finally(() => (isOver = true));
    if (victim !== undefined) {
      await until(async () => isOver || (await exists(join(a.path, round, "lock_files/12"))), "the programs are at work");
      await victim.stop("SIGKILL");
    }
    const wasAtWork = !isOver;
    const found = await results;
    if (victim !== undefined) {
      await victim.start();
      await cluster.waitFor(({ state, supernodesMayFail }) => state === "ok" && supernodesMayFail === 1);
    }
    expect(found, a.log + b.log).toEqual(PROGRAMS.map((program) => ({ program, exit: 0, said: "" })));
    expect(wasAtWork).toBe(true);
  }

  test("work in a healthy cluster", () => runAll("healthy"));
  test("notice nothing when a DataNode is killed", () => runAll("datanode", mounts.cluster.node(0)));
  test("notice nothing when the leader of three SuperNodes is killed", async () => {
    await runAll("supernode", await mounts.cluster.leader());
  });
});
