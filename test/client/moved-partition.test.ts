/** A writer's map may be seconds old, so its chunks can reach a DataNode after a migration has listed what that node holds. */

import { expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { partitionsOf } from "../../src/core/cluster/membership/leave.ts";
import { LEFT_PARTITION_MS } from "../../src/core/limits.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { someBytes } from "./fakes.ts";

const CHUNK_BYTES = 4096;

test.each([[{ n: 1, w: 1, r: 1, nodes: 2 }, [1]], ...(LONG ? [[{ n: 3, w: 2, r: 2, nodes: 6 }, [1, 2, 3]]] : [])])(
  "with %j, chunks that are sent before and after their partitions move can be committed",
  async (shape, leaving) => {
    await warmUpChecksums(8);
    const cluster = new MemoryCluster(shape);
    const client = await cluster.client();
    const upload = client.chunkUpload("/a", "");
    const pieces = Array.from({ length: 64 }, (_, index) => someBytes(CHUNK_BYTES, index + 1));
    const put = (index: number) => upload.put(index, CHUNK_BYTES, (buffer) => buffer.set(pieces[index]), { isEarly: false });
    const putAll = (from: number, to: number) => cluster.until(Promise.all([...pieces.keys()].slice(from, to).map(put)));

    const before = await putAll(0, 8);
    for (const node of leaving)
      await cluster.until(cluster.superNode.leave({ node, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    const haveLeft = () => leaving.every((node) => partitionsOf(cluster.map, node).length === 0);
    expect(cluster.runtime.advanceUntil(haveLeft, 60_000)).toBe(true);
    expect(partitionsOf(client.map, 1)).not.toEqual([]);
    const after = await putAll(8, 64);

    cluster.runtime.advance(LEFT_PARTITION_MS);
    await cluster.until(upload.commit([...before, ...after], {}));
    for (const node of leaving) cluster.crash(node);
    expect(Buffer.from((await cluster.until(client.read("/a"))).bytes)).toEqual(Buffer.concat(pieces));
  },
);
