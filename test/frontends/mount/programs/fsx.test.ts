/** fsx changes one file at random in every way that the kernel has, and compares each read with what it expects. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { CHUNK_BYTES_DEFAULT, INLINE_BYTES_MAX } from "../../../../src/core/limits.ts";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { PATIENCE_MS, scratch } from "../../../support/harness.ts";
import { SEED } from "../../../support/seed.ts";
import { startTwoMounts, type TwoMounts } from "../two-mounts.ts";
import { canRun } from "./install.ts";

/** `invalidate` and `posix_fadvise` drop the kernel's pages, so that reads reach the mount. */
const WEIGHTS = `read = 10
write = 10
mapread = 6
mapwrite = 3
truncate = 4
close_open = 2
fsync = 1
fdatasync = 1
invalidate = 2
posix_fadvise = 12
posix_fallocate = 1
sendfile = 2
copy_file_range = 2`;

const FILES = [
  { name: "small", what: "around the inline limit", sizeBytes: 2 * INLINE_BYTES_MAX, stepBytes: 20_000, steps: 3_000 },
  { name: "large", what: "of up to four chunks", sizeBytes: 3.25 * CHUNK_BYTES_DEFAULT, stepBytes: 1_000_000, steps: 300 },
];

describe.if(await canRun("fsx"))("fsx", () => {
  let mounts: TwoMounts;
  beforeAll(async () => {
    mounts = await startTwoMounts();
  });
  afterAll(() => mounts?.[Symbol.asyncDispose]());

  test.each(FILES)("finds no wrong byte in a file $what, and the other mount has the result", async (file) => {
    const { a, b } = mounts;
    const { name, sizeBytes, stepBytes, steps } = file;
    using dir = scratch();
    const settings = join(dir.path, "fsx.toml");
    await writeFile(settings, `flen = ${sizeBytes}\n[opsize]\nmax = ${stepBytes}\n[weights]\n${WEIGHTS}\n`);
    const replay = `replay: QDFS_LONG=1 QDFS_SEED=${SEED} bun test --timeout 600000 test/frontends/mount/programs/fsx.test.ts`;
    // The same seed makes the same file on the local disk.
    for (const place of [dir, a]) {
      const args = ["-f", settings, "-S", String(SEED), "-N", String(steps), "-P", dir.path, join(place.path, name)];
      const { exit, stderr } = await runCommand("fsx", args, { env: process.env, timeoutMs: PATIENCE_MS });
      expect(exit, `${replay}\n${stderr.slice(0, 2_000)}\n…\n${stderr.slice(-4_000)}\n${a.log}`).toBe(0);
    }
    const [expected, found] = await Promise.all([dir, b].map(({ path }) => readFile(join(path, name))));
    expect(found.equals(expected), replay).toBe(true);
    expect(a.log + b.log, replay).toBe("");
  });
});
