import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Child } from "../../../src/host/supervisor/child.ts";

const directory = mkdtempSync(join(tmpdir(), "qdfs-child-"));
afterAll(() => rmSync(directory, { recursive: true }));
const quiet = { env: process.env, stdout: () => {}, stderr: () => {} };

test("all lines of a child arrive before its end, which comes with that of its input", async () => {
  const said = { stdout: [] as string[], stderr: [] as string[] };
  const child = new Child(["sh", "-c", "cat; printf last >&2; exit 3"], {
    env: process.env,
    endsWithInput: true,
    stdout: (line) => said.stdout.push(line),
    stderr: (line) => said.stderr.push(line),
  });
  child.tell("one");
  child.tell("two");
  child.closeInput();
  expect(await child.exited).toBe("exit code 3");
  expect(said).toEqual({ stdout: ["one", "two"], stderr: ["last"] });
  expect([child.running, child.exitCode]).toEqual([false, 3]);
});

test("a child that writes to a file is waited for and stopped, and the next one appends", async () => {
  const log = join(directory, "log");
  for (const expected of ["up\n", "up\nup\n"]) {
    const child = new Child(["sh", "-c", "echo up; exec sleep 600"], { env: process.env, stdout: log, stderr: log });
    expect(await child.until(() => readFileSync(log, "utf8") === expected || undefined)).toBe(true);
    expect(await child.until(() => undefined, 1)).toBeUndefined();
    await child.stop("SIGTERM");
    expect([await child.exited, child.exitCode]).toEqual(["SIGTERM", null]);
  }
});

test("waiting ends with the child", async () => {
  expect(await new Child(["true"], quiet).until(() => undefined)).toBeUndefined();
});

test("a program that does not exist ends at once, and says why", async () => {
  const child = new Child([join(directory, "missing")], { ...quiet, endsWithInput: true });
  expect([child.pid, child.running]).toEqual([undefined, false]);
  await child.stop("SIGKILL");
  expect(await child.exited).toContain("ENOENT");
});
