/**
 * Serves ranges of chunks and shards, with the checksums of their blocks (I10).
 *
 * The first read of a chunk reads all of it, verifies it against the checksum in the index, and derives the list of its block
 * checksums. Later reads take only their blocks from the disk. The lists are a cache in memory, so nothing new is stored, and a
 * list that was evicted is derived again.
 *
 * An encrypted chunk is authenticated as a whole. So it is read whole every time, and only the range is sent.
 */
import { checkChunk, checkShard } from "../../access/table.ts";
import { BoundedCache } from "../../base/bounded-cache.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { CHECKSUM_BYTES, checksumOf } from "../../base/checksum.ts";
import { QdfsError } from "../../base/errors.ts";
import { Semaphore } from "../../base/semaphore.ts";
import type { ChunkFiles } from "../../datanode-ports.ts";
import { MIB } from "../../limits.ts";
import type { BulkHandler, Caller, OpenedChunk } from "../../ports.ts";
import { areIntact, blockBytesOf, blockChecksums, RANGE_REQUEST_BYTES_MAX } from "../../wire/blocks.ts";
import type { Blocks, ReadBlocks } from "../../wire/messages.ts";
import { isShardName } from "../../wire/stripe.ts";

/** The memory for lists. A chunk of 4 MiB has a list of 2 KiB, so this covers the 56 to 110 GiB that were used last. */
const LISTS_BYTES_MAX = 64 * MIB;
/** The memory that a cached list takes for its key and its objects. */
const LIST_OVERHEAD_BYTES = 256;
/** The total size of the chunks that are read whole at the same time. Further reads wait. */
const WHOLE_READS_BYTES_MAX = 16 * MIB;

/** A chunk or shard that has been verified, and its block checksums. */
interface Verified {
  readonly bytes: Uint8Array;
  readonly list: Uint8Array;
}

export class BlockReads {
  readonly #stores: Pick<BulkHandler, "openChunk">;
  readonly #files: Pick<ChunkFiles, "read">;
  /** The lists by name and checksum, because a name can be used for other bytes after its chunk was deleted. */
  readonly #lists: BoundedCache<string, Uint8Array>;
  /** The whole reads in progress, by the same key. Concurrent requests for one chunk share a read. */
  readonly #wholeReads = new Map<string, Promise<Verified>>();
  readonly #memory = new Semaphore(WHOLE_READS_BYTES_MAX);

  constructor(stores: Pick<BulkHandler, "openChunk">, files: Pick<ChunkFiles, "read">, listsBytesMax = LISTS_BYTES_MAX) {
    this.#stores = stores;
    this.#files = files;
    this.#lists = new BoundedCache(listsBytesMax, (list) => list.length + LIST_OVERHEAD_BYTES);
  }

  /**
   * As with whole chunks, it is the reader that reports a damaged copy, which is then quarantined and replaced.
   * @throws QdfsError BAD_REQUEST, NOT_FOUND, ACCESS_DENIED, CORRUPT, OVERLOADED
   */
  async read(asked: ReadBlocks, caller: Caller): Promise<Blocks> {
    const { name, checksum, start, sizeBytes } = asked;
    const opened = await this.#open(asked, caller);
    if (opened.stripe !== undefined) return { blockBytes: 0, content: NO_BYTES, checksums: NO_BYTES, stripe: opened.stripe };

    const key = `${name} ${checksum}`;
    const blockBytes = blockBytesOf(opened.sizeBytes);
    const [firstBlock, endBlock] = [Math.floor(start / blockBytes), Math.ceil((start + sizeBytes) / blockBytes)];
    const [from, to] = [firstBlock * blockBytes, Math.min(opened.sizeBytes, endBlock * blockBytes)];
    const blocksOf = (content: Uint8Array, list: Uint8Array): Blocks => ({
      blockBytes,
      content,
      checksums: list.subarray(firstBlock * CHECKSUM_BYTES, endBlock * CHECKSUM_BYTES),
    });
    const cached = this.#lists.get(key);
    if (cached !== undefined && opened.blob instanceof Blob) {
      const blocks = blocksOf(await readPart(opened.blob, from, to), cached);
      if (areIntact(blocks)) return blocks;
      this.#lists.delete(key); // reading the whole file shows whether the file or the list is at fault
    }
    const { bytes, list } = await this.#verified(key, name, opened);
    return blocksOf(new Uint8Array(bytes.subarray(from, to)), list); // a copy, so that a waiting answer does not hold the chunk
  }

  /** Checks the request and the caller's permissions. */
  async #open({ name, checksum, start, sizeBytes }: ReadBlocks, caller: Caller): Promise<OpenedChunk> {
    if (sizeBytes < 1 || sizeBytes > RANGE_REQUEST_BYTES_MAX)
      throw new QdfsError("BAD_REQUEST", `a range must have from 1 to ${RANGE_REQUEST_BYTES_MAX} bytes`);
    const opened = await this.#stores.openChunk(name);
    if (opened === undefined) throw new QdfsError("NOT_FOUND", `no chunk ${JSON.stringify(name.slice(0, 80))} here`);
    if (isShardName(name)) checkShard("read", caller);
    else checkChunk("read", opened.owners, caller);
    if (opened.checksum !== checksum) throw new QdfsError("CORRUPT", `the copy of ${name} here has another checksum`);
    if (start + sizeBytes > opened.sizeBytes) throw new QdfsError("BAD_REQUEST", `${name} has only ${opened.sizeBytes} bytes`);
    return opened;
  }

  #verified(key: string, name: string, opened: OpenedChunk): Promise<Verified> {
    let reading = this.#wholeReads.get(key);
    if (reading === undefined) {
      reading = this.#readWhole(key, name, opened).finally(() => this.#wholeReads.delete(key));
      this.#wholeReads.set(key, reading);
    }
    return reading;
  }

  async #readWhole(key: string, name: string, { blob, checksum, sizeBytes }: OpenedChunk): Promise<Verified> {
    await this.#memory.wait(sizeBytes);
    try {
      const bytes = await this.#files.read(name);
      if (bytes === undefined) throw new QdfsError("NOT_FOUND", `${name} was deleted in the meantime`);
      if (checksumOf(bytes) !== checksum) throw new QdfsError("CORRUPT", `the bytes of ${name} do not match their checksum`);
      const list = blockChecksums(bytes, blockBytesOf(sizeBytes));
      if (blob instanceof Blob) this.#lists.set(key, list);
      return { bytes, list };
    } finally {
      this.#memory.give(sizeBytes);
    }
  }
}

/** Returns no bytes if the file cannot be read. The read of the whole file that follows reports the reason with an error code. */
async function readPart(blob: Blob, from: number, to: number): Promise<Uint8Array> {
  try {
    return new Uint8Array(await blob.slice(from, to).arrayBuffer());
  } catch {
    return NO_BYTES;
  }
}
