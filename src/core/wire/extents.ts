/** The bytes of a version as a list of extents, each from an upload of its own. */
import { CHECKSUM_BYTES, formatChecksum, parseChecksum } from "../base/checksum.ts";
import type { ChunkId } from "../base/ids.ts";
import { CHUNK_BYTES_MAX, CHUNKS_MAX, EXTENT_BYTES, EXTENTS_MAX } from "../limits.ts";
import type { Extent, Version } from "./generated/messages.ts";

export interface NamedChunk {
  readonly chunk: ChunkId;
  /** The size of its content. */
  readonly sizeBytes: number;
  /** The checksum of its stored bytes. */
  readonly checksum: string;
  /** The size of its stored bytes, if they are compressed. */
  readonly compressedBytes?: number | undefined;
}

/** A chunk as DataNodes see it: they do not know whether its bytes are compressed. */
export interface StoredChunk {
  readonly chunk: ChunkId;
  readonly sizeBytes: number;
  readonly checksum: string;
  readonly compressedBytes?: never;
}

export function asStored({ chunk, sizeBytes, checksum, compressedBytes }: NamedChunk): StoredChunk {
  return { chunk, sizeBytes: compressedBytes ?? sizeBytes, checksum };
}

/** The size of an entry of `Extent.compressedSizes`. */
export const COMPRESSED_SIZE_BYTES = 4;

export type VersionExtents = Pick<Version, "extents" | "sizeBytes">;

/** The name of a chunk: the upload that stored it, and its place there. */
export function chunkId(upload: string, index: number): ChunkId {
  return `${upload}-${index}`;
}

/** The index in the id of a chunk that holds only zeros, for the holes of a file. No other chunk has it. */
export const ZEROS_INDEX = CHUNKS_MAX;

/** Whether this is the id of a chunk of zeros, or the name of one of its shards. */
export function hasZerosIndex(name: string): boolean {
  return Number.parseInt(name.slice(name.indexOf("-") + 1), 10) === ZEROS_INDEX;
}

/** The reverse of `chunkId`. */
export function partsOfId(chunk: ChunkId): { readonly upload: string; readonly index: number } {
  const dash = chunk.indexOf("-");
  return { upload: chunk.slice(0, dash), index: Number(chunk.slice(dash + 1)) };
}

/** The extents of a version, each with its own size. */
export function sizedExtents({ extents, sizeBytes }: VersionExtents): readonly Extent[] {
  let left = sizeBytes;
  return extents.map((extent) => {
    const own = extent.sizeBytes || left;
    left -= own;
    return { ...extent, sizeBytes: own };
  });
}

/** Chunk `index` of the upload, if the extent has it. `extent` must be sized. */
export function chunkIn(extent: Extent, index: number): NamedChunk | undefined {
  const { upload, chunkSizeBytes, checksums, first, sizeBytes, compressedSizes } = extent;
  const at = index - first;
  if (at < 0 || (at + 1) * CHECKSUM_BYTES > checksums.length) return undefined;
  const named = {
    chunk: chunkId(upload, index),
    sizeBytes: Math.min(chunkSizeBytes, sizeBytes - at * chunkSizeBytes),
    checksum: formatChecksum(viewOf(checksums).getBigUint64(at * CHECKSUM_BYTES)),
  };
  const compressedBytes = compressedSizes?.length ? viewOf(compressedSizes).getUint32(at * COMPRESSED_SIZE_BYTES) : 0;
  return compressedBytes === 0 ? named : { ...named, compressedBytes };
}

function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}

/** The chunks of a version, in order; none if its content is inline. They are worked out one by one: a file can have 32,768. */
export function* chunksOf(version: VersionExtents): Generator<NamedChunk, undefined> {
  for (const extent of sizedExtents(version)) {
    for (let index = extent.first; ; index += 1) {
      const chunk = chunkIn(extent, index);
      if (chunk === undefined) break;
      yield chunk;
    }
  }
}

/** The size of one copy of a version's bytes, after compression. */
export function storedSizeOf(version: VersionExtents): number {
  if (!version.extents.some(({ compressedSizes }) => compressedSizes?.length)) return version.sizeBytes;
  return chunksOf(version).reduce((sum, chunk) => sum + asStored(chunk).sizeBytes, 0);
}

export function savedBytesOf(version: VersionExtents): number {
  return version.sizeBytes - storedSizeOf(version);
}

/** A chunk with its number and its offset in a version. */
export interface PlacedChunk extends NamedChunk {
  readonly index: number;
  readonly startByte: number;
}

/** The chunks of a version in order, beginning with the one that holds the byte at `offset`. Earlier ones are not worked out. */
export function* chunksFrom({ extents, sizeBytes }: VersionExtents, offset: number): Generator<PlacedChunk, undefined> {
  let [index, startByte] = [0, 0];
  for (const extent of extents) {
    const { chunkSizeBytes, checksums, first } = extent;
    const ownBytes = extent.sizeBytes || sizeBytes - startByte;
    if (offset < startByte + ownBytes) {
      const sized = { ...extent, sizeBytes: ownBytes };
      for (let at = Math.floor(Math.max(offset - startByte, 0) / chunkSizeBytes); ; at += 1) {
        const chunk = chunkIn(sized, first + at);
        if (chunk === undefined) break;
        yield { ...chunk, index: index + at, startByte: startByte + at * chunkSizeBytes };
      }
    }
    index += checksums.length / CHECKSUM_BYTES;
    startByte += ownBytes;
  }
}

/** The chunk that holds the byte at `offset`, and where it begins. Undefined beyond the end, and if the content is inline. */
export function chunkAt(
  version: VersionExtents,
  offset: number,
): { readonly chunk: NamedChunk; readonly startByte: number } | undefined {
  const [found] = chunksFrom(version, offset);
  if (found === undefined) return undefined;
  const { index: _, startByte, ...chunk } = found;
  return { chunk, startByte };
}

/** A range of a version as content of its own. Undefined unless the range consists of whole chunks of one extent. */
export function sliceOf(version: VersionExtents, startByte: number, sizeBytes: number): VersionExtents | undefined {
  let start = startByte;
  for (const extent of sizedExtents(version)) {
    if (start >= extent.sizeBytes) {
      start -= extent.sizeBytes;
      continue;
    }
    const { upload, chunkSizeBytes, first } = extent;
    const end = start + sizeBytes;
    const endsWithChunk = end === extent.sizeBytes || (end < extent.sizeBytes && end % chunkSizeBytes === 0);
    if (sizeBytes === 0 || start % chunkSizeBytes !== 0 || !endsWithChunk) return undefined;
    const [from, to] = [start / chunkSizeBytes, Math.ceil(end / chunkSizeBytes)];
    const checksums = extent.checksums.subarray(from * CHECKSUM_BYTES, to * CHECKSUM_BYTES);
    const compressedSizes = extent.compressedSizes?.subarray(from * COMPRESSED_SIZE_BYTES, to * COMPRESSED_SIZE_BYTES);
    const slice = { upload, chunkSizeBytes, checksums, first: first + from, sizeBytes: 0 };
    return { sizeBytes, extents: [compressedSizes ? { ...slice, compressedSizes } : slice] };
  }
  return undefined;
}

/**
 * The extents of a version with these chunks, in order. They may have any sizes. A one-chunk extent records the larger of its
 * size and `chunkSizeBytes` as its chunk size.
 */
export function extentsOf(chunks: readonly NamedChunk[], chunkSizeBytes: number): readonly Extent[] {
  const runs: { upload: string; first: number; chunks: NamedChunk[]; fullBytes: number; sizeBytes: number }[] = [];
  for (const named of chunks) {
    const { chunk, sizeBytes } = named;
    const { upload, index } = partsOfId(chunk);
    const last = runs.at(-1);
    const follows = last?.upload === upload && last.first + last.chunks.length === index;
    // Only the last chunk of an extent may be shorter than the first.
    if (follows && last.sizeBytes === last.chunks.length * last.fullBytes && sizeBytes <= last.fullBytes) {
      last.chunks.push(named);
      last.sizeBytes += sizeBytes;
    } else runs.push({ upload, first: index, chunks: [named], fullBytes: sizeBytes, sizeBytes });
  }
  return runs.map(({ upload, first, chunks: own, fullBytes, sizeBytes }, at) => ({
    upload,
    chunkSizeBytes: own.length > 1 ? fullBytes : Math.max(fullBytes, chunkSizeBytes),
    checksums: checksumBytes(own),
    first,
    sizeBytes: at === runs.length - 1 ? 0 : sizeBytes,
    ...(own.some(({ compressedBytes }) => compressedBytes) && { compressedSizes: compressedSizesOf(own) }),
  }));
}

function checksumBytes(chunks: readonly NamedChunk[]): Uint8Array {
  const bytes = new Uint8Array(chunks.length * CHECKSUM_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [at, { checksum }] of chunks.entries()) view.setBigUint64(at * CHECKSUM_BYTES, parseChecksum(checksum));
  return bytes;
}

function compressedSizesOf(chunks: readonly NamedChunk[]): Uint8Array {
  const bytes = new Uint8Array(chunks.length * COMPRESSED_SIZE_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [at, { compressedBytes = 0 }] of chunks.entries()) view.setUint32(at * COMPRESSED_SIZE_BYTES, compressedBytes);
  return bytes;
}

export function chunkCountOf({ extents }: Pick<Version, "extents">): number {
  return extents.reduce((sum, { checksums }) => sum + checksums.length / CHECKSUM_BYTES, 0);
}

/** Approximate encoded size. */
export function extentsBytes(extents: readonly Extent[]): number {
  return extents.reduce((sum, one) => sum + EXTENT_BYTES + one.checksums.length + (one.compressedSizes?.length ?? 0), 0);
}

/** Copies extents out of a decoded batch (codec.ts), so that they do not keep all of it in memory. */
export function plainExtents(extents: readonly Extent[]): readonly Extent[] {
  return extents.map(({ upload, chunkSizeBytes, checksums, first, sizeBytes, compressedSizes }) => ({
    upload,
    chunkSizeBytes,
    checksums: new Uint8Array(checksums),
    first,
    sizeBytes,
    ...(compressedSizes && { compressedSizes: new Uint8Array(compressedSizes) }),
  }));
}

/** Why these cannot be the extents of a version of this size; undefined: they can. */
export function validateExtents({ extents, sizeBytes }: VersionExtents): string | undefined {
  if (extents.length === 0) return undefined;
  if (extents.length > EXTENTS_MAX) return "too many extents";
  if (chunkCountOf({ extents }) > CHUNKS_MAX) return "a bad number of chunks";
  let left = sizeBytes;
  for (const [at, extent] of extents.entries()) {
    const isLast = at === extents.length - 1;
    if (isLast !== (extent.sizeBytes === 0)) return "only the last extent has no size";
    const problem = validateExtent(extent, extent.sizeBytes || left);
    if (problem !== undefined) return problem;
    left -= extent.sizeBytes;
  }
  return undefined;
}

function validateExtent(extent: Extent, sizeBytes: number): string | undefined {
  const { upload, chunkSizeBytes, checksums, compressedSizes } = extent;
  const chunkCount = checksums.length / CHECKSUM_BYTES;
  if (!/^[0-9a-f]{16}$/.test(upload)) return "an upload has 16 hex digits";
  if (!Number.isInteger(chunkCount) || chunkCount < 1) return "a bad number of chunks";
  if (chunkSizeBytes > CHUNK_BYTES_MAX) return `chunks of ${chunkSizeBytes} bytes`;
  if (chunkCount !== Math.ceil(sizeBytes / chunkSizeBytes)) return "the chunks do not add up to the size";
  if (!compressedSizes?.length) return undefined;
  if (compressedSizes.length !== chunkCount * COMPRESSED_SIZE_BYTES) return "a bad number of compressed sizes";
  const sizes = viewOf(compressedSizes);
  for (let at = 0; at < chunkCount; at += 1) {
    if (sizes.getUint32(at * COMPRESSED_SIZE_BYTES) >= Math.min(chunkSizeBytes, sizeBytes - at * chunkSizeBytes))
      return "a compressed chunk must be smaller than its content";
  }
  return undefined;
}
