/** A put whose announced size cannot fit is refused before it fills a disk, which would purge the trash. */
import { expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { largestPutBytes } from "../../src/core/cluster/capacity/fitting-put.ts";
import { FREE_BYTES_MIN, KIB, MIB } from "../../src/core/limits.ts";
import { NodeState } from "../../src/core/wire/generated/messages.ts";
import { collectingCluster, newChunk } from "../datanode/garbage/collecting-cluster.ts";
import { logLines, noise } from "../support/mixed-content.ts";
import { codeFrom } from "../support/refusal.ts";

test("a put that cannot fit stores no chunk, and one that may fit begins", async () => {
  const { cluster, client, until, chunkFiles } = await collectingCluster({ autoPurge: true });
  await until(client.put("/old", newChunk()).then(() => client.remove("/old")));
  cluster.disk(1).files.bytesMax = FREE_BYTES_MIN + 500 * MIB;
  cluster.runtime.advance(5_000);
  async function* content() {
    for (let count = 0; count < 3; count += 1) yield newChunk();
    throw new QdfsError("INTERRUPTED", "the rest is not sent");
  }
  const put = (sizeHintBytes: number) => until(codeFrom(client.put("/new", content(), { sizeHintBytes })));
  expect([await put(2_000 * MIB), chunkFiles().length]).toEqual(["STORAGE_FULL", 1]);
  expect(await put(400 * MIB)).toBe("INTERRUPTED");
});

test("with compression, a put is judged by how its chunks have shrunk so far", async () => {
  const { cluster, client, until, chunkFiles } = await collectingCluster({ autoPurge: true, compress: true });
  await until(client.put("/old", newChunk()).then(() => client.remove("/old")));
  cluster.disk(1).files.bytesMax = FREE_BYTES_MIN + 500 * MIB;
  cluster.runtime.advance(5_000);
  const random = seededRandom(1);
  const put = (...runs: Uint8Array[]) => {
    async function* content() {
      yield* runs;
      throw new QdfsError("INTERRUPTED", "the rest is not sent");
    }
    return until(codeFrom(client.put("/new", content(), { sizeHintBytes: 2_000 * MIB })));
  };
  expect([await put(noise(random, 200 * KIB)), chunkFiles().length]).toEqual(["STORAGE_FULL", 1]);
  expect(await put(logLines(random, 1_200 * KIB))).toBe("INTERRUPTED");
  // A disk image can begin with zeros.
  expect(await put(new Uint8Array(200 * KIB), noise(random, 1_000 * KIB))).toBe("STORAGE_FULL");
});

const MAP = { policy: { n: 1 }, partitions: [], nodes: [] };
const disk = (number: number, usedBytes: number, roomBytes: number, more = {}) => ({
  node: { number, state: NodeState.UP },
  capacityBytes: 0,
  freeBytes: FREE_BYTES_MIN + roomBytes,
  usedBytes,
  ...more,
});
const DOWN = { node: { number: 2, state: NodeState.DOWN } };

test.each([
  ["current files keep their room", { nodes: [disk(1, 900, 100)], bytes: 850, oldBytes: 50 }, 150],
  ["copies that share chunks take none", { nodes: [disk(1, 900, 100)], bytes: 5_000, oldBytes: 50 }, 150],
  ["garbage that nobody has counted gives way", { nodes: [disk(1, 900, 100)], bytes: 100, oldBytes: 50 }, 900],
  [
    "compressed files keep only their stored size",
    { nodes: [disk(1, 900, 100)], bytes: 900, savedBytes: 800, oldBytes: 50 },
    900,
  ],
  [
    "a file system that compresses holds more",
    { nodes: [disk(1, 500, 100, { savedBytes: 500 })], bytes: 950, oldBytes: 50 },
    250,
  ],
  [
    "only the size of the disks counts while one is down",
    { nodes: [disk(1, 900, 100), disk(2, 9, 9, DOWN)], oldBytes: 1 },
    1_000,
  ],
  ["all may be old if nobody says", { nodes: [disk(1, 900, 100)], bytes: 900, oldBytes: Infinity }, 1_000],
])("the largest put: %s", (_, status, expected) => {
  expect(largestPutBytes(MAP as never, status as never, status.oldBytes)).toBe(expected);
});
