/** A DataNode on a file system that compresses. */
import { expect, test } from "bun:test";
import { readFileSync, statfsSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { usedBytesIn } from "../../../src/adapters/storage/files/disk-space.ts";
import { MIB } from "../../../src/core/limits.ts";
import { scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const canMount = () =>
  process.getuid() === 0 && Bun.which("mkfs.btrfs") !== null && readFileSync("/proc/filesystems", "utf8").includes("btrfs");

test.if(LONG && canMount())(
  "Btrfs compresses large files, and the DataNode reports the space that they really take",
  async () => {
    using directory = scratch();
    const [image, disk] = [join(directory.path, "image"), join(directory.path, "disk")];
    await $`truncate -s 1G ${image} && mkdir ${disk} && mkfs.btrfs -q ${image}`.quiet();
    await $`mount -o loop,compress=zstd:1 ${image} ${disk}`;
    using _ = { [Symbol.dispose]: () => void Bun.spawnSync(["umount", "-l", disk]) };
    await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", dataDirs: { 0: join(disk, "dn") } });
    await cluster.ok(["put", "-", "/log"], { stdin: Buffer.alloc(96 * MIB, "GET /index.html 200\n") });
    await $`sync -f ${disk}`;
    expect(usedBytesIn(statfsSync(disk))).toBeLessThan(48 * MIB);
    const reported = async () => JSON.parse((await cluster.run(["nodes", "--json"])).stdout.toString()).usedBytes;
    await until(async () => (await reported()) === usedBytesIn(statfsSync(disk)), "the compressed size");
  },
);
