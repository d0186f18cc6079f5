/** Reads the content of compressed chunks. Their stored bytes are fetched and verified like those of any other chunk. */

import type { BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { RANGE_BYTES_MAX } from "../../core/wire/blocks.ts";
import { asStored } from "../../core/wire/extents.ts";
import { FrameTable, tableBytesOf } from "./compression.ts";
import { type ChunkRange, type RangePorts, readRange } from "./range-read.ts";

interface CompressedRange extends ChunkRange {
  /** How an error message begins: `chunk 3 of /big`. */
  readonly what: string;
}

/**
 * The content of the whole chunk, in one of `buffers` or in new memory. `fetch` provides the verified stored bytes.
 * @throws QdfsError CORRUPT; what `fetch` throws
 */
export async function readCompressedChunk<Wanted extends CompressedRange>(
  ports: RangePorts,
  wanted: Wanted,
  buffers: BufferPool | undefined,
  fetch: (stored: Wanted, into: BufferPool) => Promise<Uint8Array>,
): Promise<Uint8Array> {
  const { what, sizeBytes } = wanted;
  const stored = await fetch({ ...wanted, ...asStored(wanted) }, ports.limits.downloads.buffers);
  return await decompressed(ports, new FrameTable(what, sizeBytes, stored.length, stored), stored, 0, sizeBytes, buffers);
}

/** Like `readRange`. It reads the chunk's table unless the client knows it, and then the frames. @throws QdfsError CORRUPT */
export async function readCompressedRange(
  ports: RangePorts,
  wanted: CompressedRange,
  buffers: BufferPool | undefined,
): Promise<Uint8Array | undefined> {
  const { start, end } = wanted;
  const table = await tableOf(ports, wanted);
  if (table === undefined) return undefined;
  const frames = table.storedRangeOf(start, end);
  if (frames.end - frames.start >= RANGE_BYTES_MAX) return undefined;
  const stored = await readRange(ports, { ...wanted, ...asStored(wanted), ...frames }, ports.limits.downloads.buffers);
  return stored && (await decompressed(ports, table, stored, start, end + 1 - start, buffers));
}

/** All callers of a client share the tables. That grants nothing, because DataNodes check each request for frames. */
async function tableOf(ports: RangePorts, wanted: CompressedRange): Promise<FrameTable | undefined> {
  const { frameTables } = ports.limits;
  const stored = asStored(wanted);
  const key = `${wanted.owner} ${stored.chunk} ${stored.checksum} ${stored.sizeBytes} ${wanted.sizeBytes}`;
  const known = frameTables.get(key);
  if (known !== undefined) return known;
  const start = Math.max(0, stored.sizeBytes - tableBytesOf(wanted.sizeBytes));
  const tail = await readRange(ports, { ...wanted, ...stored, start, end: stored.sizeBytes - 1 });
  if (tail === undefined) return undefined;
  const table = new FrameTable(wanted.what, wanted.sizeBytes, stored.sizeBytes, tail);
  frameTables.set(key, table);
  return table;
}

/** Gives `stored` back to the pool of downloads. */
async function decompressed(
  { limits, runtime }: RangePorts,
  table: FrameTable,
  stored: Uint8Array,
  start: number,
  sizeBytes: number,
  buffers: BufferPool | undefined,
): Promise<Uint8Array> {
  const target = buffers?.take(sizeBytes) ?? new Uint8Array(sizeBytes);
  await table.decompress(runtime.timers, stored, start, target);
  limits.downloads.buffers.give(stored);
  return target;
}
