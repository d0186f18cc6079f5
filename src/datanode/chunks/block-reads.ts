/**
 * Serves ranges of chunks and shards, with the checksums of their blocks (I10).
 *
 * The first read of a chunk reads all of it, verifies it against the checksum in the index, and derives the list of its block
 * checksums. Later reads take only their blocks from the disk. The lists are a cache in memory, so nothing new is stored, and a
 * list that was evicted is derived again. If the reader names a section of a shard, only that is read, and has a list (P72).
 *
 * A long range is answered with its checksums only. The reader fetches its blocks over HTTP. The gateway of a sole
 * DataNode reads the blocks of any range from the file.
 */
import { checkChunk, checkShard } from "../../core/access/table.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { CHECKSUM_BYTES } from "../../core/base/checksum.ts";
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import type { ChunkFiles } from "../../core/datanode-ports.ts";
import { CHUNK_BYTES_DEFAULT, MIB } from "../../core/limits.ts";
import type { BulkHandler, Caller, OpenedChunk } from "../../core/ports.ts";
import { areIntact, blockBytesOf, blockChecksums, RANGE_BYTES_MAX, RANGE_REQUEST_BYTES_MAX } from "../../core/wire/blocks.ts";
import type { Blocks, ReadBlocks, Section } from "../../core/wire/generated/messages.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { scanBytesOf, scanFile } from "./scan-file.ts";

/** The memory for lists. A chunk of 4 MiB has a list of 2 KiB, so this covers the 56 to 110 GiB that were used last. */
const LISTS_BYTES_MAX = 64 * MIB;
/** The memory that a cached list takes for its key and its objects. */
const LIST_OVERHEAD_BYTES = 256;
/** The memory for the pieces of chunks whose lists are being derived. Further chunks wait. */
const SCANS_BYTES_MAX = 16 * MIB;

export class BlockReads {
  readonly #stores: Pick<BulkHandler, "openChunk" | "noteClientBytes">;
  readonly #files: Pick<ChunkFiles, "readRange">;
  /** The lists by name and checksum, because a name can be used for other bytes after its chunk was deleted. */
  readonly #lists: BoundedCache<string, Uint8Array>;
  /** The whole reads in progress, by the same key. Concurrent requests for one chunk share a read. */
  readonly #wholeReads = new Map<string, Promise<Uint8Array>>();
  readonly #memory = new Semaphore(limitToBudget("backgroundWork", SCANS_BYTES_MAX));
  readonly #buffers = new BufferPool(CHUNK_BYTES_DEFAULT);

  constructor(
    stores: Pick<BulkHandler, "openChunk" | "noteClientBytes">,
    files: Pick<ChunkFiles, "readRange">,
    listsBytesMax = limitToBudget("blockChecksums", LISTS_BYTES_MAX),
  ) {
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

    const section = asked.section ?? { start: 0, sizeBytes: opened.sizeBytes, checksum };
    const key = `${name} ${checksum} ${section.start} ${section.sizeBytes} ${section.checksum}`;
    const blockBytes = blockBytesOf(section.sizeBytes);
    const [firstBlock, endBlock] = [Math.floor(start / blockBytes), Math.ceil((start + sizeBytes) / blockBytes)];
    const [from, to] = [firstBlock * blockBytes, Math.min(section.sizeBytes, endBlock * blockBytes)];
    const blocksOf = (content: Uint8Array, list: Uint8Array): Blocks => ({
      blockBytes,
      content,
      checksums: list.subarray(firstBlock * CHECKSUM_BYTES, endBlock * CHECKSUM_BYTES),
    });
    const list = this.#lists.get(key) ?? (await this.#derived(key, name, section));
    if (asked.checksumsOnly) this.#stores.noteClientBytes?.(sizeBytes);
    if (asked.checksumsOnly || sizeBytes > RANGE_REQUEST_BYTES_MAX) return blocksOf(NO_BYTES, list);
    const blocks = blocksOf(new Uint8Array(to - from), list);
    await this.#files.readRange(name, section.start + from, blocks.content);
    if (areIntact(blocks)) return blocks;
    this.#lists.delete(key); // in case the list is at fault, and not the file
    throw damaged(name);
  }

  /** Checks the request and the caller's permissions. */
  async #open({ name, checksum, start, sizeBytes, section }: ReadBlocks, caller: Caller): Promise<OpenedChunk> {
    if (sizeBytes < 1 || sizeBytes > RANGE_BYTES_MAX)
      throw new QdfsError("BAD_REQUEST", `a range must have from 1 to ${RANGE_BYTES_MAX} bytes`);
    const opened = await this.#stores.openChunk(name);
    if (opened === undefined) throw new QdfsError("NOT_FOUND", `no chunk ${JSON.stringify(name.slice(0, 80))} here`);
    if (isShardName(name)) checkShard("read", caller);
    else checkChunk("read", opened.owners, caller, opened.findOwner);
    if (opened.checksum !== checksum) throw new QdfsError("CORRUPT", `the copy of ${name} here has another checksum`);
    const endByte = section ? section.start + section.sizeBytes : start + sizeBytes;
    if (endByte > opened.sizeBytes) throw new QdfsError("BAD_REQUEST", `${name} has only ${opened.sizeBytes} bytes`);
    if (section && (start + sizeBytes > section.sizeBytes || section.checksum.length !== checksum.length))
      throw new QdfsError("BAD_REQUEST", "the section does not contain the range, or has no checksum");
    return opened;
  }

  #derived(key: string, name: string, section: Section): Promise<Uint8Array> {
    let reading = this.#wholeReads.get(key);
    if (reading === undefined) {
      reading = this.#readWhole(key, name, section).finally(() => this.#wholeReads.delete(key));
      this.#wholeReads.set(key, reading);
    }
    return reading;
  }

  /** Verifies the whole file or section, and returns the list of its block checksums. */
  async #readWhole(key: string, name: string, { start: fileStart, checksum, sizeBytes }: Section): Promise<Uint8Array> {
    await this.#memory.wait(scanBytesOf(sizeBytes));
    const buffer = this.#buffers.take(scanBytesOf(sizeBytes));
    try {
      const blockBytes = blockBytesOf(sizeBytes);
      const list = new Uint8Array(Math.ceil(sizeBytes / blockBytes) * CHECKSUM_BYTES);
      const found = await scanFile(sizeBytes, buffer, async (piece, start) => {
        await this.#files.readRange(name, fileStart + start, piece);
        list.set(blockChecksums(piece, blockBytes), (start / blockBytes) * CHECKSUM_BYTES);
      });
      if (found !== checksum) throw damaged(name);
      this.#lists.set(key, list);
      return list;
    } finally {
      this.#memory.give(buffer.length);
      this.#buffers.give(buffer);
    }
  }
}

function damaged(name: string): QdfsError {
  return new QdfsError("CORRUPT", `the bytes of ${name} do not match their checksum`);
}
