/** The service Files during an upgrade from version 0.4.0. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { loadFiles } from "../../../src/cli/serve/served-files.ts";
import { SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { serveDataNode } from "../../../src/datanode/serve.ts";
import { startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { PlainFiles } from "./plain-files.ts";

test.if(LONG)("a new DataNode serves Files in an open cluster of older servers", async () => {
  await using cluster = await startCluster({ binary: releaseOf(RELEASE_0_4_0.commit), nodes: 1, quorum: "n=1,w=1,r=1" });
  const listening = { host: "127.0.0.1", port: 0, httpPort: 0, runtime: realRuntime("quiet"), openFiles: loadFiles };
  const disk = { dataDir: join(cluster.dir, "new"), zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const node = await serveDataNode({ ...listening, ...disk, supernodes: [cluster.address] });
  await using _ = { [Symbol.asyncDispose]: node.drain };
  using files = new PlainFiles(node.grpc);
  const content = Buffer.from("hello");
  const puts = await Promise.all(Array.from({ length: 30 }, (_, at) => files.call("Put", { path: `/${at}`, content })));
  expect(puts).toContainEqual(expect.objectContaining({ version: 1, coordinator: "dn-1", datanodes: [] }));
  expect((await files.call("List", {})).entries).toHaveLength(30);
  expect(await files.call("Get", { path: "/0" })).toMatchObject({ content });
  expect(await textOf(cluster, "/0")).toBe("hello");
});
