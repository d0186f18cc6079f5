/** The puts of a store with one DataNode need few flushes: their content is inline, or their rows wait for the head (P70). */

import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { localChunkFiles } from "../../src/adapters/same-machine/own-files.ts";
import { keyOf } from "../../src/adapters/storage/data-dir.ts";
import { chunkPath, stagingDirectory } from "../../src/adapters/storage/datanode/chunk-files.ts";
import { SqliteNodeStore } from "../../src/adapters/storage/datanode/node-store.ts";
import { KEY_BYTES } from "../../src/adapters/storage/files/sealing-key.ts";
import { WAL_AGE_MS_MAX } from "../../src/adapters/storage/sqlite/sqlite.ts";
import { connect } from "../../src/client/connect.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import { CHUNK_BYTES_DEFAULT, KIB, LARGE_INLINE_BYTES_MAX } from "../../src/core/limits.ts";
import type { LocalChunkFiles } from "../../src/core/ports.ts";
import { acceptOf, writes } from "../adapters/conformance/node-writes.ts";
import { bytesOf, scratch, startCluster, until } from "../support/harness.ts";
import { canLosePower, dropClaim, PowerDisks } from "./power-disks.ts";

const rowOf = (digit: string) => ({
  chunk: `${digit.repeat(16)}-0`,
  owner: "/a",
  sizeBytes: 1,
  checksum: "xxh3:0000000000000000",
});
const [FIRST, SECOND] = [rowOf("a"), rowOf("b")];

/** Returns each state that a power loss has left while `work` ran, and after it: whether it was done, and what was stored. */
async function statesOf(disks: PowerDisks, work: (store: SqliteNodeStore, clock: { ms: number }) => Promise<void>) {
  const disk = disks.add("disk");
  const clock = { ms: 0 };
  const store = SqliteNodeStore.open(join(disk, "node.db"), "id", { nowMs: () => clock.ms });
  await store.commit(writes({ ceiling: 1 }));
  const states = new Set<string>();
  await disks.atManyMoments({
    disk: "disk",
    chance: 1,
    seed: 1,
    work: async (note) => {
      await work(store, clock);
      note("done");
      for (let moment = 0; moment < 8; moment++) writeFileSync(join(disk, "moment"), "x");
    },
    judge: (path, note) => {
      const found = SqliteNodeStore.open(join(path, "node.db"), "id");
      const rows = [FIRST, SECOND].filter(({ chunk }) => found.rowsOfChunk(chunk).length > 0).length;
      states.add(`${note || "running"}: ${rows} rows, ${found.register("/a") ? "a" : "no"} head`);
      found.close();
    },
  });
  store.close();
  return [...states];
}

const whenDone = (states: readonly string[]) => states.filter((state) => state.startsWith("done"));

describe.skipIf(!canLosePower)("after a power loss", () => {
  test("a row that has skipped its flush may be gone", async () => {
    await using disks = new PowerDisks();
    const states = await statesOf(disks, (store) => store.commit(writes({ chunks: [FIRST], skipsFlush: true })));
    expect(states).toContain("done: 0 rows, no head");
  });

  test("such a row is there whenever the next head is", async () => {
    await using disks = new PowerDisks();
    const states = await statesOf(disks, async (store) => {
      await store.commit(writes({ chunks: [FIRST], skipsFlush: true }));
      await store.commit(writes({ accepts: [acceptOf("/a", 1)], chunks: [SECOND] }));
    });
    expect(whenDone(states)).toEqual(["done: 2 rows, a head"]);
    expect(states.filter((state) => /[01] rows, a head/.test(state))).toEqual([]);
  });

  test("a commit that was followed by a checkpoint is in the log", async () => {
    await using disks = new PowerDisks();
    const states = await statesOf(disks, async (store, clock) => {
      disks.flushes(/^disk.*node\.db$/, "lies"); // the power fails before the checkpoint has ended
      clock.ms += WAL_AGE_MS_MAX;
      await store.commit(writes({ chunks: [FIRST], skipsFlush: true }));
    });
    expect(whenDone(states)).toEqual(["done: 1 rows, no head"]);
  });

  test.each(["plain", "encrypted"])("a sole %s DataNode has every put and part acknowledged to a local gateway", async (kind) => {
    await using disks = new PowerDisks();
    using home = scratch();
    const keyFile = join(home.path, "key");
    writeFileSync(keyFile, bytesOf(KEY_BYTES, 1), { mode: 0o600 });
    const env = kind === "encrypted" ? { QDFS_ENCRYPT: "true", QDFS_KEY_FILE: keyFile } : {};
    const dataDir = join(disks.add("dn1"), "data");
    await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", dataDirs: [dataDir], env });
    const key = kind === "encrypted" ? keyOf(dataDir, { current: keyFile }) : undefined;
    const runtime = realRuntime("quiet");
    /** The staged file of each chunk that the DataNode has answered. */
    const answered = new Map<string, Buffer>();
    const localFiles = (disk: string): LocalChunkFiles | undefined => {
      const files = localChunkFiles(dataDir, disk, runtime, { key });
      const stage: LocalChunkFiles["stage"] = async (bytes, chunk) => {
        const file = await files?.stage(bytes, chunk);
        const written = file && readFileSync(join(stagingDirectory(dataDir, disk, key), file.name));
        return file && { ...file, release: () => void [file.release(), answered.set(chunk, written)] };
      };
      return files && { ...files, stage };
    };
    await using cleanup = new AsyncDisposableStack();
    const client = await connect({ addresses: [cluster.address], cacheDir: null, runtime, localFiles });
    cleanup.defer(() => client.close());
    const cutPower = async (): Promise<void> => {
      await cluster.node(0).stop("SIGKILL");
      disks.losePower("dn1", null);
      dropClaim(dataDir);
      await cluster.node(0).start();
    };
    const has = async (path: string, bytes: Buffer): Promise<boolean> => bytes.equals((await client.read(path)).bytes);

    // The first chunk of a client is never staged.
    const files = [300 * KIB, 100 * KIB, LARGE_INLINE_BYTES_MAX, 600 * KIB].map((size) => bytesOf(size, size));
    for (const [at, bytes] of files.entries()) await client.put(`/${at}`, bytes);
    expect(answered.size).toBe(1);
    await cutPower();
    // Each encryption has another salt, so a chunk that was sent again through the socket would differ from its staged file.
    for (const [chunk, written] of answered) {
      expect(written.equals(readFileSync(chunkPath(dataDir, chunk)))).toBe(true);
      expect(written.equals(files[3])).toBe(kind === "plain");
    }
    for (const [at, bytes] of files.entries()) expect(await has(`/${at}`, bytes)).toBe(true);

    // The DataNode loses power between the two chunks of a put and of a part, whose writer goes on.
    const large = bytesOf(CHUNK_BYTES_DEFAULT + 300 * KIB, 1);
    const restarted = Promise.withResolvers<void>();
    async function* content(): AsyncGenerator<Uint8Array> {
      yield large.subarray(0, CHUNK_BYTES_DEFAULT);
      await restarted.promise;
      yield large.subarray(CHUNK_BYTES_DEFAULT);
    }
    const upload = await client.uploads.begin("/parts", {}, "");
    const part = client.uploads.put(upload, 1, content(), { headers: () => ({}) });
    const put = client.put("/0", content()).then(() => "acknowledged", codeOf);
    await until(() => answered.size === 3, "both first chunks are stored");
    await cutPower();
    restarted.resolve();
    const [outcome, parts] = await Promise.all([put, Promise.all([part])]);
    await cutPower();
    // Any other commit may have flushed the row of the put's first chunk.
    const possible: Readonly<Record<string, readonly Buffer[]>> = {
      acknowledged: [large],
      CHUNKS_MISSING: [files[0]],
      // A DataNode that gets no CPU time leaves an attempt unanswered.
      OUTCOME_UNKNOWN: [large, files[0]],
    };
    expect(Object.keys(possible)).toContain(String(outcome));
    const { bytes } = await client.read("/0");
    expect(possible[String(outcome)].some((one) => one.equals(bytes))).toBe(true);
    await client.uploads.complete(upload, parts, {}, {});
    expect(await has("/parts", large)).toBe(true);
  });
});
