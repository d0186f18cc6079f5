/** Real DataNodes on six small file systems, which run full with copies. Mounting them needs root. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { mountSmallDisk } from "../../../src/verify/chaos/processes/small-disk.ts";
import { bytesOf, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const MIB = 2 ** 20;
/** Each disk keeps about 90 MiB for itself, so smaller ones cannot reach 60 %. */
const DISK_BYTES = 1_100 * MIB;
const FILE_BYTES = 64 * MIB;

test.if(LONG)(
  "a full store of six disks reaches 60 % of its raw space after `storage set 4+2`, without waiting for the hour",
  async () => {
    await using stack = new AsyncDisposableStack();
    const dir = stack.use(scratch());
    const disks = Array.from({ length: 6 }, (_, at) => {
      const disk = mountSmallDisk(join(dir.path, `disk${at}`), DISK_BYTES);
      if ("refused" in disk) throw new Error(`this test needs to mount a tmpfs: ${disk.refused}`);
      return stack.use(disk).path;
    });
    const dataDirs = Object.fromEntries(disks.map((path, at) => [at, join(path, "dn")]));
    // Without --expect, the first three disks would get all partitions, and keep the first files even after the rebalancing.
    const cluster = stack.use(await startCluster({ nodes: disks.length, dataDirs, superFlags: ["--expect", "6"] }));
    const [source, copy] = [join(dir.path, "source"), join(dir.path, "copy")];
    writeFileSync(source, bytesOf(FILE_BYTES, 1));
    let files = 0;
    const share = () => (files * FILE_BYTES) / (disks.length * DISK_BYTES);
    /** Stores files until the goal is reached. Returns the message of the put that was refused before that, if any. */
    const fill = async (): Promise<string> => {
      for (; share() < 0.6; files += 1) {
        const { exit, stderr } = await cluster.run(["put", source, `/${files}`]);
        if (exit === Exit.DONE) continue;
        expect({ exit, stderr }).toMatchObject({ exit: Exit.FULL });
        return stderr;
      }
      return "";
    };

    expect(await fill()).toContain("STORAGE_FULL");
    expect(share()).toBeWithin(0.25, 0.34);
    await cluster.ok(["storage", "set", "4+2"]);
    await until(async () => (await cluster.run(["storage"])).stdout.includes("to be coded"), "the copies are counted");
    expect(await fill()).toBe("");
    for (const file of [0, files - 1]) {
      await cluster.ok(["get", `/${file}`, `${copy}${file}`]);
      expect(readFileSync(`${copy}${file}`).equals(readFileSync(source))).toBe(true);
    }
  },
);
