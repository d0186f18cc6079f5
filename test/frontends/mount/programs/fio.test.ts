/** fio writes blocks with checksums on one mount, and verifies them on the other. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { PATIENCE_MS } from "../../../support/harness.ts";
import type { TestMount } from "../harness.ts";
import { startTwoMounts, type TwoMounts } from "../two-mounts.ts";
import { canRun } from "./install.ts";

const MIB = 2 ** 20;

/** The spool has 16 MiB. Blocks of 96 KiB and 768 KiB lie across the ends of chunks. */
const JOBS = [
  { what: "in order", sizeMiB: 9, flags: "--rw=write --bs=96k" },
  { what: "at random", sizeMiB: 9, flags: "--rw=randwrite --bs=4k --fsync=1000" },
  { what: "at random, past the kernel's pages", sizeMiB: 9, flags: "--rw=randwrite --bs=96k --direct=1" },
  { what: "through mmap", sizeMiB: 9, flags: "--rw=randwrite --bs=4k --ioengine=mmap" },
  { what: "in order, larger than the spool", sizeMiB: 48, flags: "--rw=write --bs=768k" },
  { what: "at random, larger than the spool", sizeMiB: 27, flags: "--rw=randwrite --bs=768k" },
  { what: "through mmap, larger than the spool", sizeMiB: 27, flags: "--rw=randwrite --bs=768k --ioengine=mmap" },
];

describe.if(await canRun("fio"))("fio", () => {
  let mounts: TwoMounts;
  beforeAll(async () => {
    mounts = await startTwoMounts({}, ["--spool-size", "16MiB"]);
  });
  afterAll(() => mounts?.[Symbol.asyncDispose]());

  function fio(mount: TestMount, { what, sizeMiB, flags }, ...more: string[]) {
    const file = ["--name=job", `--filename=${join(mount.path, what)}`, `--size=${sizeMiB * MIB}`];
    const verify = ["--verify=crc32c", "--verify_fatal=1", "--verify_state_save=0", "--output-format=json"];
    return runCommand("fio", [...file, ...verify, ...flags.split(" "), ...more], { env: process.env, timeoutMs: PATIENCE_MS });
  }

  async function writeAndVerify(job): Promise<void> {
    const { a, b } = mounts;
    const written = await fio(a, job, "--do_verify=0", "--end_fsync=1");
    expect(written.exit, written.stderr + a.log).toBe(0);
    const { exit, stdout, stderr } = await fio(b, job, "--verify_only");
    expect(exit, stderr + b.log).toBe(0);
    expect(JSON.parse(stdout.toString()).jobs[0].read.io_bytes).toBe(job.sizeMiB * MIB);
    expect(a.log + b.log).toBe("");
  }

  test.each(JOBS)("finds no wrong byte in a file that was written $what", (job) => writeAndVerify(job));

  test("does find a byte that the first mount changes afterwards", async () => {
    const job = { what: "changed", sizeMiB: 1, flags: "--rw=write --bs=4k" };
    await writeAndVerify(job);
    {
      await using file = await open(join(mounts.a.path, job.what), "r+");
      const { buffer } = await file.read(Buffer.alloc(1), 0, 1, 500_000);
      await file.write(Buffer.of(~buffer[0]), 0, 1, 500_000);
    }
    expect((await fio(mounts.b, job, "--verify_only")).stderr).toContain("verify failed");
  });
});
