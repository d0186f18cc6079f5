/** DataNodes of 0.8.0 know no fingerprints. They must still agree with the current ones on every stripe. */
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/connect.ts";
import { MIB } from "../../../src/core/limits.ts";
import { bytesOf, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_8_0, releaseOf } from "../../support/old-release.ts";

const FILES = 12;

test.if(LONG)("DataNodes of 0.8.0 and current ones store one set of shards, with and without direct shards", async () => {
  // Without --expect, partitions would move during the puts, and their former replicas would keep copies for another minute.
  await using cluster = await startCluster({ nodes: 4, superFlags: ["--expect", "4"] });
  for (const server of [cluster.node(0), cluster.node(1)]) {
    await server.stop("SIGTERM");
    server.binary = releaseOf(RELEASE_0_8_0.commit);
    await server.start();
  }
  const written = new Map<string, Buffer>();
  for (const flag of ["--no-direct-shards", "--direct-shards"]) {
    await cluster.ok(["storage", "set", "2+2", "--accept-risk", "--drop-copies-after", "0", flag]);
    const client = await connect({ addresses: [cluster.address], cacheDir: null });
    try {
      for (let count = 0; count < FILES; count += 1) {
        const [path, bytes] = [`/f${written.size}`, bytesOf(MIB, written.size)];
        written.set(path, bytes);
        await client.put(path, bytes);
      }
      await cluster.ok(["storage", "--until-done"]);
      expect((await client.status()).storage).toMatchObject({ shardBytes: 2 * MIB * written.size, copyBytes: 0 });
      if (flag === "--direct-shards") await cluster.node(3).stop();
      for (const [path, bytes] of written) expect(bytes.equals((await client.read(path)).bytes)).toBe(true);
    } finally {
      await client.close();
    }
  }
});
