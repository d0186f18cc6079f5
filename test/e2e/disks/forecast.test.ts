import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { join } from "node:path";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { encodeSamples } from "../../../src/core/cluster/capacity/forecast.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("status and doctor announce a full disk from the samples that a DataNode has stored", async () => {
  using dir = scratch();
  const dataDir = join(dir.path, "dn1");
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", dataDirs: [dataDir] });
  await cluster.node(0).stop("SIGTERM");
  const firstDay = Math.floor(Date.now() / DAY_MS) - 12;
  const samples = Array.from({ length: 13 }, (_, day) => [firstDay + day, FREE_BYTES_MIN + (24 - day) * MIB, 2 ** 52]);
  const database = new Database(join(dataDir, "node.db"));
  database.run("INSERT OR REPLACE INTO meta VALUES ('space', ?)", [encodeSamples(samples)]);
  database.close();
  await cluster.node(0).start();
  const warning = "the disk will be full in about 12 days";
  await until(async () => (await cluster.run(["status"])).stdout.toString().includes(`): ${warning}`), "the forecast");
  expect((await cluster.run(["doctor"])).stdout.toString()).toContain(warning);
});
