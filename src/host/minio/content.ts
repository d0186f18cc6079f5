/**
 * Reads the content of a version. Each block is split into k shards, and each drive stores one shard or one parity shard after
 * its hash. Any k intact shards give the block. On a single drive, k is 1. No block is returned unverified.
 */
import { statSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { interpolateShards } from "../../core/erasure/reed-solomon.ts";
import type { Pieces } from "./frames.ts";
import { HASH_BYTES, highwayHash } from "./highway-hash.ts";
import { decodePart } from "./transform.ts";
import { asReadFailure, damaged, reasonOf } from "./unreadable.ts";
import type { Part, Shard, StoredContent } from "./xl-meta.ts";

/** A block, and the place of each of its shards, with their hash, in the files of the part. */
interface Block {
  readonly sizeBytes: number;
  readonly storedAt: number;
  readonly storedBytes: number;
}

export interface ReadOptions {
  /** Compares each block of a part with one more shard, if there is one. A hash does not show that a shard belongs there. */
  readonly checksParity?: boolean;
}

/** The bytes that clients see. `directory`: that of the object's `xl.meta`. @throws QdfsError CORRUPT, LOCAL_FILE */
export async function* blocksOf(
  directory: string,
  content: StoredContent,
  options: ReadOptions = {},
): AsyncGenerator<Uint8Array> {
  const { inline, parts, transform } = content;
  const decode = (stored: Pieces, index: number): Pieces => (transform ? decodePart(stored, transform, index) : stored);
  if (inline !== undefined) yield* decode([inlineContent(content)], 0);
  for (const [index, part] of parts.entries()) yield* decode(partBlocks(directory, content, part, options), index);
}

/** The bytes that MinIO has stored in `xl.meta`, which may be compressed or encrypted. @throws QdfsError CORRUPT */
export function inlineContent(content: StoredContent): Uint8Array {
  const sizeBytes = content.transform?.encodedBytes ?? content.sizeBytes;
  const totalBytes = storedBytesOf(content, sizeBytes);
  const shards = shardsOf("", content);
  const blocks = Array.from(splitIntoBlocks(content, sizeBytes), (block) =>
    joinShards(
      collectShards(shards, content.code.k, (shard) => readInline(shard, totalBytes, block)),
      block,
    ),
  );
  return blocks.length === 1 && blocks[0] !== undefined ? blocks[0] : Buffer.concat(blocks);
}

/** The bytes that MinIO has stored for one part. @throws QdfsError CORRUPT, LOCAL_FILE */
async function* partBlocks(
  directory: string,
  content: StoredContent,
  part: Part,
  { checksParity }: ReadOptions,
): AsyncGenerator<Uint8Array> {
  const { k } = content.code;
  const wanted = checksParity ? k + 1 : k;
  const totalBytes = storedBytesOf(content, part.sizeBytes);
  const readers = new Set(shardsOf(directory, content).map((shard) => new ShardReader(shard, part, totalBytes)));
  try {
    for (const block of splitIntoBlocks(content, part.sizeBytes))
      yield joinShards(await readShards(readers, k, wanted, block), block);
  } finally {
    await Promise.all([...readers].map((reader) => reader.close()));
  }
}

/** Checks, without reading them, that each part has enough files of the right size. @throws QdfsError CORRUPT, LOCAL_FILE */
export function requirePartFiles(directory: string, content: StoredContent): void {
  for (const { file, sizeBytes } of content.parts.filter((part) => part.sizeBytes > 0))
    collectShards(shardsOf(directory, content), content.code.k, (shard) => {
      if (shard.inline === undefined) requireSize(`${shard.directory}/${file}`, storedBytesOf(content, sizeBytes));
    });
}

function shardsOf(directory: string, { shards, inline }: StoredContent): readonly Shard[] {
  return shards ?? [{ directory, index: 0, inline }];
}

/** What one drive stores for a part of this size. */
function storedBytesOf({ blockBytes, code }: StoredContent, sizeBytes: number): number {
  const ofBlock = (bytes: number): number => (bytes === 0 ? 0 : HASH_BYTES + Math.ceil(bytes / code.k));
  return Math.floor(sizeBytes / blockBytes) * ofBlock(blockBytes) + ofBlock(sizeBytes % blockBytes);
}

function* splitIntoBlocks(content: StoredContent, partBytes: number): Generator<Block> {
  for (let at = 0; at < partBytes; at += content.blockBytes) {
    const sizeBytes = Math.min(content.blockBytes, partBytes - at);
    yield { sizeBytes, storedAt: storedBytesOf(content, at), storedBytes: storedBytesOf(content, sizeBytes) };
  }
}

/** The results for the first k different shards that can be read, by index. */
function collectShards<Value>(shards: readonly Shard[], k: number, read: (shard: Shard) => Value): Map<number, Value> {
  const intact = new Map<number, Value>();
  let failure: unknown;
  for (const shard of shards)
    try {
      if (intact.set(shard.index, read(shard)).size === k) return intact;
    } catch (error) {
      reasonOf(error);
      failure ??= error;
    }
  throw failure ?? tooFewShards(intact.size, k);
}

/**
 * Reads from `wanted` drives at once, and returns k shards. A reader that fails moves to the end of `readers`, because a bad disk
 * is slow.
 */
async function readShards(readers: Set<ShardReader>, k: number, wanted: number, block: Block): Promise<Map<number, Uint8Array>> {
  const intact = new Map<number, Uint8Array>();
  const untried = [...readers];
  const failures: unknown[] = [];
  const attempt = async (reader: ShardReader): Promise<void> => {
    try {
      intact.set(reader.shard.index, await reader.read(block));
    } catch (error) {
      failures.push(error);
      readers.delete(reader);
      readers.add(reader);
    }
  };
  while (intact.size < wanted && untried.length > 0) await Promise.all(untried.splice(0, wanted - intact.size).map(attempt));
  for (const failure of failures) reasonOf(failure);
  if (intact.size < k) throw failures[0] ?? tooFewShards(intact.size, k);
  if (intact.size > k) checkAndDropLastShard(intact);
  return intact;
}

function checkAndDropLastShard(shards: Map<number, Uint8Array>): void {
  const [index, stored] = [...shards].reduce((last, entry) => (entry[0] > last[0] ? entry : last));
  const computed = Buffer.allocUnsafe(stored.length);
  shards.delete(index);
  interpolateShards(shards, new Map([[index, computed]]));
  if (!computed.equals(stored)) throw damaged("its shards do not fit together, so a drive has an outdated or misplaced one");
}

function tooFewShards(count: number, k: number): Error {
  return damaged(`the drives have only ${count} of the ${k} shards that it needs`);
}

/** `known`: exactly k shards by index. The last data shard is padded. */
function joinShards(known: ReadonlyMap<number, Uint8Array>, { sizeBytes, storedBytes }: Block): Uint8Array {
  const [first] = known.values();
  if (known.size === 1 && first !== undefined) return first;
  const shardBytes = storedBytes - HASH_BYTES;
  const joined = Buffer.allocUnsafe(known.size * shardBytes);
  const lacking = new Map<number, Uint8Array>();
  for (let index = 0; index < known.size; index += 1) {
    const [shard, place] = [known.get(index), joined.subarray(index * shardBytes, (index + 1) * shardBytes)];
    if (shard === undefined) lacking.set(index, place);
    else place.set(shard);
  }
  if (lacking.size > 0) interpolateShards(known, lacking);
  return joined.subarray(0, sizeBytes);
}

/** One drive's shards of a part. The file is opened when it is first needed. */
class ShardReader {
  readonly shard: Shard;
  readonly #file: string;
  readonly #totalBytes: number;
  #handle: FileHandle | undefined;

  constructor(shard: Shard, part: Part, totalBytes: number) {
    this.shard = shard;
    this.#file = `${shard.directory}/${part.file}`;
    this.#totalBytes = totalBytes;
  }

  async read(block: Block): Promise<Uint8Array> {
    if (this.shard.inline !== undefined) return readInline(this.shard, this.#totalBytes, block);
    try {
      if (this.#handle === undefined) requireSize(this.#file, this.#totalBytes);
      this.#handle ??= await open(this.#file);
      const stored = Buffer.allocUnsafe(block.storedBytes);
      for (let filled = 0; filled < stored.length;) {
        const { bytesRead } = await this.#handle.read(stored, filled, stored.length - filled, block.storedAt + filled);
        if (bytesRead === 0) throw damaged(`${this.#file} ends too early`);
        filled += bytesRead;
      }
      return verifyShard(stored, this.#file);
    } catch (error) {
      throw asReadFailure(error, this.#file);
    }
  }

  async close(): Promise<void> {
    await this.#handle?.close();
  }
}

function readInline({ inline }: Shard, totalBytes: number, { storedAt, storedBytes }: Block): Uint8Array {
  if (inline?.length !== totalBytes) throw damaged("the content in xl.meta has a wrong size");
  return verifyShard(inline.subarray(storedAt, storedAt + storedBytes), "xl.meta");
}

function requireSize(file: string, sizeBytes: number): void {
  try {
    if (statSync(file).size !== sizeBytes) throw damaged(`${file} has a wrong size`);
  } catch (error) {
    throw asReadFailure(error, file);
  }
}

function verifyShard(stored: Uint8Array, file: string): Uint8Array {
  const shard = stored.subarray(HASH_BYTES);
  if (Buffer.compare(highwayHash(shard), stored.subarray(0, HASH_BYTES)) === 0) return shard;
  throw damaged(`a block in ${file} does not match its hash`);
}
