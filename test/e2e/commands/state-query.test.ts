/** What commands and gRPC say about a DataNode that died before some of its files were written. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { PlainFiles } from "../../frontends/files-service/plain-files.ts";
import { putText, scratch, startCluster } from "../../support/harness.ts";
import { onTerminal } from "../../support/on-terminal.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startCluster({ quorum: "2" });
  await cluster.nodes[2]?.stop();
  await putText(cluster, "/after", "x");
  await cluster.waitFor(({ nodes }) => nodes[2]?.state === "down");
});
afterAll(() => cluster?.stop());

test("ls --node lists what a DataNode should hold, and says what it has not confirmed", async () => {
  const dead = await cluster.ok(["ls", "--node", "dn-3"]);
  expect(dead.stdout.toString()).toBe("/after\n");
  expect(dead.stderr).toContain("dn-3 should hold 1 file of this listing: 1 unconfirmed");
  expect(await onTerminal(["ls", "--node", "dn-3"], "should hold", cluster.env)).toContain("/after  (unconfirmed)");
  const alive = await cluster.ok(["ls", "--node", cluster.nodes[0]?.ready.grpc ?? "", "--json"]);
  expect([JSON.parse(alive.stdout.toString()), alive.stderr]).toMatchObject([{ path: "/after", copy: "current" }, ""]);
});

test("gRPC's List gives the state of each copy", async () => {
  using files = new PlainFiles(cluster.address);
  const list = (datanode: string) => files.call("List", { path: "/after", datanode });
  expect(await list("dn-1")).toMatchObject({ entries: [{ copy: "current" }], unconfirmed: "" });
  expect(await list("dn-3")).toMatchObject({ entries: [{ copy: "unknown" }], unconfirmed: expect.stringMatching(/./) });
});

test("status is brief, also in a pipe, and explains the rest with -v", async () => {
  const brief = (await cluster.ok(["status"])).stdout.toString();
  expect(brief).toContain("3 copies of each file; a write needs 2 and a read 2");
  expect(brief).toMatch(/^node +state +machine +disk +used +capacity$/m);
  expect(brief).not.toMatch(/ phi |flaps| home |map version|custom/);
  expect(await onTerminal(["status", "-v"], "whose writes it coordinates", cluster.env)).toMatch(/^node +state +phi +flaps/m);
  const { stdout, stderr } = await cluster.ok(["status", "-v"]);
  expect(stdout.toString()).toMatch(/^node +state +phi +flaps +address +files +bytes +capacity +home +ops\/s +disk$/m);
  expect(stdout.toString()).toContain("quorum majority (n=3, w=2, r=2)");
  expect(stderr).toContain("dn-3 should hold 1 file, but may have missed recent writes");
  expect((await cluster.status()).quorum.name).toBe("custom");
});

test("the state query of bench tells assigned files from held ones, and cleans up without the dead DataNode", async () => {
  const [result] = await cluster.rows<BenchResult>([
    "bench",
    "--mix",
    "state-query",
    "--files",
    "4",
    "--count",
    "4",
    "--cleanup",
  ]);
  expect(result?.found).toEqual({
    files: 5,
    perNode: { "dn-1": 5, "dn-2": 5, "dn-3": 5 },
    heldPerNode: { "dn-1": 5, "dn-2": 5, "dn-3": null },
  });
  expect(await cluster.rows(["trash"])).toEqual([]);
});

test("ls -l marks symbolic links only on a terminal, beside the state of the copy", async () => {
  using local = scratch();
  writeFileSync(`${local.path}/file`, "x");
  symlinkSync("file", `${local.path}/link`);
  await cluster.ok(["put", "-r", local.path, "/tree"]);
  expect(String((await cluster.ok(["ls", "-l", "/tree"])).stdout)).toMatch(/\/tree\/file\n.* \/tree\/link\n$/);
  expect(await onTerminal(["ls", "-l", "/tree"], ")", cluster.env)).toMatch(/\/tree\/file\n.* \/tree\/link {2}\(symbolic link\)/);
  const ofNode = await onTerminal(["ls", "-l", "/tree", "--node", "dn-3"], "should hold", cluster.env);
  expect(ofNode).toContain("/tree/link  (symbolic link, unconfirmed)");
});
