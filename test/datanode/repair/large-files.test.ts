/** Repairs read the head of a large file a few times, not once for each of its chunks. */
import { beforeAll, expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { reportMissingContent } from "../../../src/datanode/chunks/missing-content.ts";
import { COMMIT_BYTES, CommitQueue } from "../../../src/datanode/replica/commit-queue.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const CHUNKS = 80;

async function withLargeFile(repairedBy: "scrub" | "comparing") {
  const cluster = new MemoryCluster({ n: 3, w: 3, r: 1 }, 1, repairedBy);
  const client = await cluster.client();
  await cluster.until(client.put("/large", new Uint8Array(CHUNKS * 4096).fill(7)));
  cluster.runtime.advance(500);
  const rows = cluster.member(1).store.chunksAfter("", CHUNKS);
  const lose = async (number: number, lost = rows): Promise<void> => {
    const { store, files } = cluster.member(number);
    await cluster.until(store.commit(writes({ droppedChunks: lost })));
    await cluster.until(Promise.all(lost.map(({ chunk }) => files.remove(chunk))));
  };
  const held = (): number => rows.filter(({ chunk }) => cluster.member(1).store.rowsOfChunk(chunk).length > 0).length;
  return { cluster, client, rows, lose, held };
}

test("anti-entropy fetches a large file's chunks together, also if one of them is lost everywhere", async () => {
  const { cluster, rows, lose, held } = await withLargeFile("comparing");
  await lose(1);
  for (const number of [2, 3]) await lose(number, rows.slice(0, 1));
  using decode = spyOn(headCodec, "decode");
  cluster.crash(1);
  cluster.restart(1);
  cluster.runtime.advanceUntil(() => held() === CHUNKS - 1, 60_000);
  expect(held()).toBe(CHUNKS - 1);
  expect(decode.mock.calls.length).toBeLessThan(CHUNKS / 4);
  expect(cluster.fatal).toEqual([]);
});

test.if(LONG)("the lost chunks of a large file are examined together, and each raises its alarm", async () => {
  const { cluster, lose } = await withLargeFile("scrub");
  for (const number of [1, 2, 3]) await lose(number);
  using decode = spyOn(headCodec, "decode");
  cluster.runtime.advance(60_000);
  expect(cluster.member(1).node.metrics()).toContain(`qdfs_alarms{kind="corrupt"} ${CHUNKS}`);
  expect(decode.mock.calls.length / 3).toBeLessThan(CHUNKS);
  expect(cluster.fatal).toEqual([]);
});

test("the check after a restore reports each missing chunk of a large file, and decodes its head once", async () => {
  const { cluster, rows } = await withLargeFile("scrub");
  const reported: string[] = [];
  using decode = spyOn(headCodec, "decode");
  const checked = reportMissingContent({
    runtime: cluster.runtime,
    store: cluster.member(1).store,
    replica: { readBetweenCommits: async (read) => read() },
    files: { blob: (chunk) => (chunk === rows[5].chunk ? new Blob() : undefined) },
    chunks: { hasCopy: () => true, readCopy: async ({ chunk }) => reported.push(chunk) },
  });
  await cluster.until(checked);
  expect(reported.sort()).toEqual(rows.toSpliced(5, 1).map(({ chunk }) => chunk));
  expect(decode).toHaveBeenCalledTimes(1);
});

test("large heads that are learned together are split into several commits", () => {
  const queue = new CommitQueue();
  for (const path of ["/a", "/b", "/c"]) queue.push({ kind: "learn", request: { path, head: { length: COMMIT_BYTES / 2 } } });
  expect([queue.take().length, queue.writes("/c"), queue.take().length]).toEqual([2, true, 1]);
});
