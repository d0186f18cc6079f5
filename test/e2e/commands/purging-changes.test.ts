/** A change of settings needs --yes exactly if it would purge something at once. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { fails, startSmallCluster } from "../../support/harness.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster());
});
afterAll(() => cluster?.stop());

const qdfs = (line: string) => cluster.ok(line.split(" "), { stdin: "text" });
const refusal = async (line: string) => (await fails(cluster, Exit.PRECONDITION, line.split(" "))).stderr;

test("the trash is turned off without --yes only if it is empty", async () => {
  for (const path of ["/fresh/a", "/replaced/a", "/replaced/a", "/deleted/a"]) await qdfs(`put - ${path}`);
  await qdfs("rm /deleted/a");
  await qdfs("bucket set fresh --trash off");
  expect(await refusal("bucket set replaced --trash off")).toContain("--yes");
  expect(await refusal("bucket create deleted --trash off")).toContain("--yes");
  await qdfs("restore /deleted/a");
  expect(await cluster.rows(["versions", "/replaced/a"])).toHaveLength(2);
  await qdfs("bucket set replaced --trash off --yes");
  expect(await cluster.rows(["versions", "/replaced/a"])).toHaveLength(1);
});

test("a history is shortened without --yes only if nothing in it expires", async () => {
  await qdfs("bucket create kept --keep 30d");
  for (const path of ["/kept/a", "/kept/a"]) await qdfs(`put - ${path}`);
  await qdfs("bucket set kept --keep 1d");
  for (let count = 0; count < 10; count++) await qdfs("put - /kept/a");
  expect(await refusal("bucket set kept --keep off")).toContain("history");
  await qdfs("purge /kept --versioned kept");
  await qdfs("bucket set kept --keep off");
});
