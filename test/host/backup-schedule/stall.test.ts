/** A backup that hangs is stopped, and a slow one is not. */
import { expect, test } from "bun:test";
import { runBackupProcess } from "../../../src/host/backup-schedule/backup-process.ts";
import { reportingProgress, STALLED } from "../../../src/host/backup-schedule/stall.ts";
import { LONG } from "../../support/long.ts";
import { MemoryTarget } from "../backup/save/memory-target.ts";

const { signal } = new AbortController();
const run = (script: string, stallMs: number) =>
  runBackupProcess({ program: ["sh", "-c", script], flags: [], address: "", signal, stallMs, say() {} });

test("a process without heartbeats is stopped", async () => {
  expect(await run("exec sleep 600", 20)).toBe(STALLED);
});

test("a backup that is saved, but not as of one moment, is not a failure that the schedule repeats", async () => {
  expect(await Promise.all([run("exit 13", 60_000), run("exit 11", 60_000)])).toEqual([undefined, expect.any(String)]);
});

test.if(LONG)("a frozen process is killed, and a slow one may take longer than the limit", async () => {
  const slow = "for i in $(seq 30); do echo; sleep 0.2; done";
  expect(await Promise.all([run("kill -STOP $$", 1_000), run(slow, 4_000)])).toEqual([STALLED, undefined]);
});

test("every operation on the target is progress, except those of the lock", async () => {
  const counts = { "locks/": 0, "packs/": 0 };
  for (const folder of Object.keys(counts)) {
    const target = reportingProgress(new MemoryTarget(), "locks/", () => counts[folder]++);
    await target.put(`${folder}a`, Buffer.from("a"));
    await target.get(`${folder}a`);
    await Array.fromAsync(target.list(folder));
    await target.delete(`${folder}a`);
  }
  expect(counts).toEqual({ "locks/": 0, "packs/": 4 });
});
