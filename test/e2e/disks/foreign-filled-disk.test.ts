/** Another program has taken the last byte of the disk that all servers use, and takes whatever becomes free. */
import { expect, test } from "bun:test";
import { appendFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { diskSpace } from "../../../src/adapters/storage/files/disk-space.ts";
import { bytesOf, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

const MIB = 2 ** 20;

function fill(path) {
  for (const size of [MIB, 4096]) {
    try {
      for (;;) appendFileSync(join(path, "log"), Buffer.alloc(size));
    } catch (error) {
      expect(error.code).toBe("ENOSPC");
    }
  }
}

test.if(LONG).each(["SIGTERM", "SIGKILL"])("after %s, a DataNode starts, reads, deletes and purges on a full disk", (signal) =>
  onSmallDisk(180 * MIB, async (disk) => {
    const dataDir = join(disk.path, "dn");
    await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", dataDirs: { 0: dataDir } });
    using files = scratch();
    writeFileSync(join(files.path, "large"), bytesOf(80 * MIB));
    await cluster.ok(["put", join(files.path, "large"), "/large"]);
    await putText(cluster, "/kept", "text");
    await cluster.node(0).stop(signal);
    fill(disk.path);
    await cluster.node(0).start();
    fill(disk.path);
    expect(await textOf(cluster, "/kept")).toBe("text");
    const refused = await cluster.run(["put", join(files.path, "large"), "/more"]);
    expect([refused.exit, refused.stderr.toString()]).toEqual([10, expect.stringContaining("the disk of dn-1 is full")]);
    await cluster.ok(["rm", "/large"]);
    fill(disk.path);
    await cluster.ok(["purge", "/"]);
    await until(async () => diskSpace(disk.path).freeBytes > 70 * MIB, "free space");
    await until(async () => statSync(join(dataDir, "reserve")).size === 16 * MIB, "a full reserve");
  }),
);
