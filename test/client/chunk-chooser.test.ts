import { expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { ChunkChooser } from "../../src/client/chunks/chunk-chooser.ts";
import { newVersion } from "../../src/client/files/new-version.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { EXTENTS_MAX } from "../../src/core/limits.ts";
import { chunkId, extentsOf, type NamedChunk } from "../../src/core/wire/extents.ts";

const SIZE = 4;
const [OLD, NEW] = [new Uint8Array(SIZE), new Uint8Array(SIZE).fill(1)];

/** Chooses the chunks of new content. The current version has as many parts as there can be, each of one chunk. */
async function chosen(content: readonly Uint8Array[]): Promise<{ chunks: NamedChunk[]; shared: number }> {
  const random = seededRandom(1);
  const part = () => ({ chunk: chunkId(random.hex(16), 0), sizeBytes: SIZE, checksum: checksumOf(OLD) });
  const extents = extentsOf(Array.from({ length: EXTENTS_MAX }, part), SIZE);
  const current = newVersion({ sizeBytes: EXTENTS_MAX * SIZE, checksum: "", extents }, {}, 0);
  const chooser = new ChunkChooser({ random, chunkSizeBytes: SIZE, current, compare: async () => "same" });
  const choices = await Promise.all(content.map((bytes, index) => chooser.choose(index, bytes)));
  return { chunks: choices.map(({ chunk }) => chunk), shared: choices.filter(({ isStored }) => isStored).length };
}

test("an append to a version with the most extents shares most of it, and stays within the limit", async () => {
  const { chunks, shared } = await chosen([...Array<Uint8Array>(EXTENTS_MAX).fill(OLD), NEW]);
  expect(extentsOf(chunks, SIZE).length).toBeLessThanOrEqual(EXTENTS_MAX);
  expect(shared).toBeGreaterThan(0.99 * EXTENTS_MAX);
});
