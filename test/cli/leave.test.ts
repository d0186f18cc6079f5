/** How `drain` and `remove --dead` wait for the cluster. */
import { expect, test } from "bun:test";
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
