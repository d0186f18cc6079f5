/** A replacement of DataNodes whose SuperNode is slow. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { nodesFor } from "../../src/cli/flags/node-flag.ts";
import { replaceNodes } from "../../src/client/admin/replace.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { NO_ADDRESS } from "../../src/core/cluster/map/map.ts";
import { Standing } from "../../src/core/wire/generated/messages.ts";

const REPLACED = [1, 2].map((number) => ({ number, grpc: NO_ADDRESS, vacated: `node${number}:7101` }));

test("the replacement finishes although every other answer is lost", async () => {
  const runtime = new FakeRuntime(1);
  const members = new Set([1, 2, 3]);
  let calls = 0;
  const lossy = (serve) => async (request) => {
    calls += 1;
    const answer = serve(request);
    if (calls % 2 === 1) throw new QdfsError("CLUSTER_UNREACHABLE", "timed out");
    return answer;
  };
  const client = {
    vacate: lossy(({ cancel }) => expect(cancel).toBe(false)),
    status: lossy(() => ({ nodes: REPLACED.map((node) => ({ node })) })),
    leave: lossy(({ node }) => {
      if (!members.delete(node)) throw new QdfsError("NOT_FOUND", "no such DataNode");
    }),
  };
  await runtime.until(replaceNodes({ client, runtime }, REPLACED, true), 10_000);
  expect([...members]).toEqual([3]);
});

test("repair and scrub leave out the DataNodes that were given up", async () => {
  const nodes = [...REPLACED, { number: 3, grpc: "node3:7101" }, { number: 4, grpc: "node4:7101", standing: Standing.DEAD }];
  expect(await nodesFor({ map: { nodes } }, undefined)).toEqual([3]);
});
