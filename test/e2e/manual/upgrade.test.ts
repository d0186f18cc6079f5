/** Runs the commands of the page on upgrades. test/e2e/upgrades tests them with earlier releases. */
import { expect, test } from "bun:test";
import { block } from "../../install/shell.ts";
import { startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("the commands that raise the store level work, and say that they rule out a rollback", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  for (const line of block("docs/operations/upgrade.md", "upgrade-store").trim().split("\n"))
    expect(String((await cluster.ok(line.split(" ").slice(1))).stdout)).toContain("cannot go back to 0.9.0");
  expect(await cluster.rows(["status"])).toMatchObject([{ storeLevel: 6 }]);
});
