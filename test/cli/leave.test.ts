/** How `drain` and `remove --dead` wait for the cluster. */
import { expect, spyOn, test } from "bun:test";
import { QdfsError } from "../../src/base/errors.ts";
import { untilEmpty } from "../../src/cli/leave.ts";
import { Output } from "../../src/cli/output/output.ts";
import type { StatusReply } from "../../src/wire/messages.ts";
import { Standing } from "../../src/wire/messages.ts";
import { observationsOf } from "../doctor/fakes.ts";

/** dn-4 is being drained. */
function draining(partitions: number): StatusReply {
  const { status } = observationsOf({ statuses: { 4: { partitions } } });
  if (status === undefined) throw new Error("the SuperNode answers");
  const nodes = status.nodes.map((row) =>
    row.node.number === 4 ? { ...row, node: { ...row.node, standing: Standing.DRAINING } } : row,
  );
  return { ...status, nodes };
}

test("a drain has begun, so its command goes on waiting while the SuperNode restarts", async () => {
  const answers = [draining(5), new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode answers"), draining(0)];
  const status = async () => {
    const next = answers.shift();
    if (next === undefined || next instanceof QdfsError) throw next ?? new Error("over");
    return next;
  };
  const output = new Output({ json: false, quiet: true, verbose: false });
  expect((await untilEmpty({ status }, output, 4, Standing.DRAINING)).nodes[3]?.partitions).toBe(0);
});

test("a drain that waits for the last shard of a lost chunk says so, and where to look", async () => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  const notice = spyOn(output, "notice");
  const empty = draining(0);
  const counts = { k: 2, m: 2, copyBytes: 0, shardBytes: 9, waitingBytes: 0, restoringBytes: 0, moving: 1, unreadable: 1 };
  const stuck = {
    ...empty,
    nodes: empty.nodes.map((row) => ({ ...row, mayHoldShards: true, shards: 1, shardBytes: 9 })),
    storage: { ...counts, spares: [], waitsFor: [], collectingWaitsFor: [] },
  };
  const answers = [stuck, empty];
  await untilEmpty({ status: async () => answers.shift() }, output, 4, Standing.DRAINING);
  expect(notice.mock.calls.join()).toMatch(/1 shard .* left\n {2}cannot be read: 1 chunk.*\n.*may not end; `qdfs doctor`/);
});
