import { expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { idOf, NULL } from "../../../src/frontends/buckets/versions.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

const WRITES = 20;

test.if(LONG)("no version is lost if the clocks of DataNodes are wrong when versioning is turned on or off", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  cluster.skewClock(1, -60_000);
  cluster.skewClock(2, 60_000);
  const client = await cluster.client();
  const buckets = new Buckets(client, cluster.runtime);
  const writeAll = async (path: string) => {
    for (let count = 0; count < WRITES; count += 1) await cluster.until(client.put(path, Buffer.from(`${count}`)));
  };
  // Each has another DataNode as its home.
  const paths = Array.from({ length: 12 }, (_, index) => `/bucket/${index}`);
  await cluster.until(buckets.create("bucket", "me"));
  await cluster.until(buckets.setVersioning("bucket", true, "me"));
  for (const path of paths) await writeAll(path);
  await cluster.until(buckets.setVersioning("bucket", false, "me"));
  for (const path of paths) await writeAll(path);
  const periods = await cluster.until(buckets.versioned("bucket"));
  for (const path of paths) {
    const versions = await cluster.until(client.versions(path));
    const own = versions.filter((version) => idOf(periods, version) !== NULL && version.version <= WRITES);
    expect(own).toHaveLength(WRITES);
  }
});
