import { expect, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { ANYONE } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

test("a refused DataNode answers nothing more, and reports the refusal to a SuperNode that leads a moment later", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: 1 });
  const client = await cluster.client();
  const { node } = cluster.member(1);
  cluster.crashSuperNode();
  node.end(new QdfsError("DISK_REFUSED", "dn-1 is refused"));
  cluster.runtime.advance(100);
  const answer = new Promise((resolve) => node.request({ id: 1, configuration: 0, sequence: {} }, resolve, ANYONE));
  expect(await cluster.until(answer)).toMatchObject({ failure: { code: "SHUTTING_DOWN" } });
  cluster.restartSuperNode();
  cluster.runtime.advance(3_000);
  expect((await cluster.until(client.status())).raised).toMatchObject([
    { alarm: { kind: "down" } },
    { alarm: { kind: "refused" } },
  ]);
});
