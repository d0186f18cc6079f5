/** The background scans that would read all files of a DataNode after each start. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { CATCH_UP_BATCH, LEFT_PARTITION_MS } from "../../src/core/limits.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { TombstoneCollector } from "../../src/datanode/garbage/expiry/tombstone-collector.ts";
import { UnownedDataSweep } from "../../src/datanode/migration/unowned-data-sweep.ts";
import { NODE_MAP } from "../adapters/conformance/node-writes.ts";

function partsOf(hasClients: boolean) {
  const runtime = new FakeRuntime();
  const onFatal = (error: unknown): never => {
    throw error;
  };
  const workers = new Workers({ runtime, hasClients: () => hasClients, onFatal });
  return { runtime, workers, replica: { readBetweenCommits: async (read) => read() } };
}

test("only a DataNode that lacks a partition scans for data of other nodes", () => {
  const scansWithout = (lacking?: number): number => {
    const parts = partsOf(false);
    let scans = 0;
    const pathsAfter = () => {
      scans += 1;
      return [];
    };
    const maps = { map: NODE_MAP, numberOfPartition: (partition) => (partition === lacking ? undefined : 1) };
    new UnownedDataSweep({ ...parts, maps, store: { pathsAfter, chunksAfter: () => [], damage: () => [] } }).later();
    parts.runtime.advance(LEFT_PARTITION_MS + 1);
    return scans;
  };
  expect([scansWithout(), scansWithout(7)]).toEqual([0, 1]);
});

test("the search for tombstones rests between batches only while clients are active", () => {
  const batchesIn100Ms = (hasClients: boolean): number => {
    const parts = partsOf(hasClients);
    let batches = 0;
    const changesAfter = (after: number) => {
      batches += 1;
      return { changes: [], through: after + CATCH_UP_BATCH };
    };
    const collector = new TombstoneCollector({
      ...parts,
      runtime: { clock: { monotonicMs: () => 10 * batches } }, // each batch takes 10 ms, so the rest after it takes 30 ms
      store: { changesAfter, sequence: 20 * CATCH_UP_BATCH },
      maps: { map: NODE_MAP },
      clusterTime: { passedMs: () => 0 },
    });
    collector.worker.wake();
    parts.runtime.advance(100);
    return batches;
  };
  expect([batchesIn100Ms(false), batchesIn100Ms(true)]).toEqual([20, 4]);
});
