import { expect, test } from "bun:test";
import { SALVAGE_RETRY_MS } from "../../../src/datanode/repair/salvage-catch-up.ts";
import { markRestored } from "../../../src/datanode/unconfirmed-restore.ts";
import { codeFrom } from "../../support/refusal.ts";
import { MemoryCluster } from "../memory-cluster.ts";

/** Two replicas, of which only the first runs. If they are salvaged, each has lost the file that is named after it. */
async function startFirstOfTwo({ isSalvaged }) {
  const cluster = new MemoryCluster({ n: 2, w: 2, r: 1 });
  const client = await cluster.client();
  for (const path of ["/1", "/2"]) await cluster.until(client.put(path, new Uint8Array(3)));
  cluster.runtime.advance(5_000);
  for (const { number, store } of cluster.members) {
    if (isSalvaged) {
      await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], dropped: [`/${number}`] }));
      const cursors = [1, 2].map((each) => ({ diskId: cluster.map.nodes[each - 1].diskId, sequence: 0 }));
      await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], cursors }));
      await cluster.until(markRestored(store));
    }
    cluster.crash(number);
  }
  cluster.restart(1);
  cluster.runtime.advance(2_000);
  const stat = (path) => cluster.until(codeFrom(client.stat(path)));
  const incomplete = async () => (await cluster.until(client.names("/", {}))).incomplete;
  return { cluster, stat, incomplete };
}

test("a salvaged replica reports no file as absent before it has copied what the other one has", async () => {
  const { cluster, stat, incomplete } = await startFirstOfTwo({ isSalvaged: true });
  expect([await stat("/1"), await incomplete()]).toEqual(["QUORUM_UNAVAILABLE", expect.stringContaining("may be missing")]);
  cluster.restart(2);
  cluster.runtime.advance(2_000);
  expect([await stat("/1"), await stat("/2"), await incomplete()]).toEqual([undefined, undefined, ""]);
  expect(cluster.fatal).toEqual([]);
});

test("a salvaged replica serves what it has if the other one stays away", async () => {
  const { cluster, stat } = await startFirstOfTwo({ isSalvaged: true });
  cluster.runtime.advance(SALVAGE_RETRY_MS);
  expect([await stat("/1"), await stat("/2")]).toEqual(["NOT_FOUND", undefined]);
});

test("a replica that was only restarted does not wait for the other one", async () => {
  const { stat, incomplete } = await startFirstOfTwo({ isSalvaged: false });
  expect([await stat("/1"), await incomplete()]).toEqual([undefined, ""]);
});
