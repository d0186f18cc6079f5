/** For tests that need a full disk. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mountSmallDisk, type SmallDisk } from "../../src/verify/chaos/processes/small-disk.ts";
import { LONG } from "./long.ts";

/** Mounts a small disk while `run` uses it. If nothing can be mounted here (no root, no tmpfs), stderr says so instead. */
export async function onSmallDisk(sizeBytes: number, run: (disk: SmallDisk) => Promise<void>): Promise<void> {
  const mounted = mountSmallDisk(mkdtempSync(join(tmpdir(), "qdfs-small-disk-")), sizeBytes);
  if ("refused" in mounted) {
    if (LONG) throw new Error(`this test could not run: it needs to mount a tmpfs: ${mounted.refused}`);
    process.stderr.write(`\n*** SKIPPED: this test needs to mount a tmpfs, which failed here: ${mounted.refused}\n`);
    return;
  }
  using disk = mounted;
  await run(disk);
}
