/** Real programs lock files on two mounts. locks.py has the scenarios. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { PATIENCE_MS } from "../../../support/harness.ts";
import { TestMount } from "../harness.ts";
import { startTwoMounts, type TwoMounts } from "../two-mounts.ts";
import { canRun } from "./install.ts";

describe.if(await canRun("python3"))("locks on two real mounts", () => {
  let mounts: TwoMounts;
  let runs = 0;
  beforeAll(async () => {
    mounts = await startTwoMounts();
  });
  afterAll(() => mounts?.[Symbol.asyncDispose]());

  async function run(scenario: string, a = mounts.a, b = mounts.b): Promise<void> {
    runs += 1;
    const [A, B] = [a, b].map(({ path }) => join(path, `${scenario}-${runs}`));
    await mkdir(A);
    const args = [join(import.meta.dir, "locks.py"), scenario, A, B, String(a.pid)];
    const { exit, stderr } = await runCommand("python3", args, { env: process.env, timeoutMs: PATIENCE_MS });
    expect({ exit, stderr }, a.log + b.log).toEqual({ exit: 0, stderr: "" });
  }

  test("flock is shared or exclusive, also on a file that both mounts create", () => run("whole_files"));
  test("fcntl locks byte ranges, reports them, and keeps the writes of both mounts", () => run("ranges"));
  test("a wait ends with the lock or with a signal, and blocks no other call", () => run("waits"));
  test("a counter that is read and written under a lock loses no step", () => run("counter"));
  test("a mapped file is locked by one mount at a time, and its pages follow the lock", () => run("mappings"));
  test("a lock stays with its file through a rename and a removal", () => run("names"));
  test("SQLite loses no commit with a rollback journal", () => run("rollback_journals"));
  test("SQLite loses no commit with a write-ahead log", () => run("write_ahead_log"));
  test("SQLite's connections on one mount agree, whenever they have opened its files", () => run("opened_around_a_change"));
  test("SQLite can create one database on both mounts", () => run("new_database"));

  test.each(["local_locks", "ro"])("stay within a mount that has the option %s", async (option) => {
    await using local = await TestMount.start(mounts.cluster, "/", ["-o", option]);
    await run("local", mounts.a, local);
  });

  test("a frozen mount loses its lock, and cannot append afterwards", () => run("frozen"));
  test("the lock of a killed mount ends within 30 s", async () => {
    await using victim = await TestMount.start(mounts.cluster);
    await run("killed", victim);
  });
});
