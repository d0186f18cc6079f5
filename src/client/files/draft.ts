/**
 * The next version of a file: a stored version, and changes that only this process has. A commit sends only the chunks that have
 * changed. Chunks that were written from beginning to end are uploaded while the writer goes on.
 *
 * Reads may run at any time. Changes and the commit must take turns.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { assert, QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { several } from "../../base/parallel.ts";
import { CHUNK_BYTES_MAX, CHUNKS_IN_FLIGHT, CHUNKS_MAX, MIB } from "../../limits.ts";
import type { Clock } from "../../ports.ts";
import { chunksOf, type NamedChunk } from "../../wire/extents.ts";
import type { ClusterMap, Version } from "../../wire/messages.ts";
import type { ObjectPutOptions } from "../objects.ts";
import type { Content, PutResult } from "../types.ts";
import type { ChunkUpload } from "./chunk-upload.ts";
import { Block, type BlockPorts } from "./draft-block.ts";
import type { DraftSpace } from "./draft-space.ts";
import { newVersion } from "./new-version.ts";

/** What a draft needs of a Client. */
export interface DraftClient {
  readonly map: ClusterMap;
  head(path: string, options: { readonly version: number }): Promise<Version | undefined>;
  put(path: string, content: Content, options: ObjectPutOptions): Promise<PutResult>;
  readChunk(path: string, chunk: NamedChunk, range: { readonly start: number; readonly end: number }): Promise<Uint8Array>;
  chunkUpload(path: string, by: string): ChunkUpload;
}

export interface DraftPorts {
  readonly client: DraftClient;
  readonly space: DraftSpace;
  readonly clock: Clock;
  readonly by: string;
}

/** A version, and its content if that is inline. */
export interface Base {
  readonly version: Version;
  readonly inline?: Uint8Array | undefined;
}

/** Uploads of one draft at a time. A sequential writer waits when it is this far ahead. */
const UPLOADS_MAX = CHUNKS_IN_FLIGHT + 2;
/** The size of a file is not known in advance. So new chunks double in size after each so many. */
const CHUNKS_OF_ONE_SIZE = CHUNKS_MAX / 4;

export class Draft {
  readonly #ports: DraftPorts;
  readonly #path: Path;
  readonly #blockPorts: BlockPorts;
  readonly #blocks: Block[] = [];
  readonly #uploads = new Set<Promise<void>>();
  #isClosed = false;
  /** The content of the base, if it is inline. */
  readonly inline: Uint8Array | undefined;

  /** Without a base, it is empty. */
  constructor(ports: DraftPorts, path: Path, base?: Base) {
    const { client, space, by } = ports;
    this.#ports = ports;
    this.#path = path;
    const upload = client.chunkUpload(path, by);
    this.#blockPorts = { space, upload, readChunk: (chunk, range) => client.readChunk(path, chunk, range) };
    this.inline = base?.inline;
    if (base === undefined || base.version.sizeBytes === 0) return;
    for (const stored of base.inline === undefined ? chunksOf(base.version) : [base.inline])
      this.#blocks.push(this.#newBlock(this.#blocks.length, this.sizeBytes, stored));
    assert(this.sizeBytes === base.version.sizeBytes, "a small version comes with its content");
  }

  get sizeBytes(): number {
    const last = this.#blocks.at(-1);
    return last === undefined ? 0 : last.start + last.sizeBytes;
  }

  /** A copy of the bytes as they are at the call. There are fewer only at the end. */
  read(offset: number, sizeBytes: number): Promise<readonly Uint8Array[]> {
    assert(!this.#isClosed, "a closed draft is not read");
    const end = offset + sizeBytes;
    const read = (block: Block) => block.read(Math.max(0, offset - block.start), Math.min(block.sizeBytes, end - block.start));
    return Promise.all(this.#within(offset, end).map(read));
  }

  /** Everything from `offset` on, piece by piece. */
  async *stream(offset = 0): AsyncGenerator<Uint8Array, undefined> {
    for (let at = offset; at < this.sizeBytes; at += MIB) yield* await this.read(at, MIB);
  }

  /** The stored chunks that begin after `offset`, with their places. */
  *chunksAfter(offset: number): Generator<{ readonly start: number; readonly chunk: NamedChunk }, undefined> {
    for (let index = this.#indexAt(offset) + 1; index < this.#blocks.length; index += 1) {
      const { start, chunk } = this.#blockAt(index);
      if (chunk !== undefined) yield { start, chunk };
    }
  }

  /** @throws QdfsError BAD_USAGE: the file would be too large; what the spool, and uploads or downloads of chunks, throw */
  async write(offset: number, bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    if (offset > this.sizeBytes) await this.resize(offset);
    for (let done = 0; done < bytes.length; ) {
      const at = offset + done;
      const block = at < this.sizeBytes ? this.#blockAt(this.#indexAt(at)) : this.#growingBlock();
      const isLast = block.start + block.sizeBytes === this.sizeBytes;
      const piece = bytes.subarray(done, done + block.start + (isLast ? block.capacityBytes : block.sizeBytes) - at);
      await block.write(at - block.start, piece);
      if (isLast && block !== this.#blocks.at(-1)) this.#blocks.push(block);
      done += piece.length;
      if (block.isFilled) await this.#uploadEarly(block);
    }
  }

  /** What is added is zeros. @throws as `write` */
  async resize(sizeBytes: number): Promise<void> {
    if (sizeBytes <= this.sizeBytes) {
      const kept = sizeBytes === 0 ? 0 : this.#indexAt(sizeBytes - 1) + 1;
      const last = this.#blocks[kept - 1];
      const cut = this.#blocks.splice(kept);
      try {
        await last?.resize(sizeBytes - last.start);
      } catch (error) {
        for (const block of cut) this.#blocks.push(block);
        throw error;
      }
      for (const block of cut) block.discard();
      return;
    }
    const last = this.#blocks.at(-1);
    const added: Block[] = [];
    for (let start = last === undefined ? 0 : last.start + last.capacityBytes; start < sizeBytes; ) {
      const block = this.#newBlock(this.#blocks.length + added.length, start);
      await block.resize(Math.min(block.capacityBytes, sizeBytes - start));
      added.push(block);
      start += block.capacityBytes;
    }
    await last?.resize(Math.min(last.capacityBytes, sizeBytes - last.start));
    for (const block of added) this.#blocks.push(block);
  }

  /** Stores the draft as a new version. If a condition fails, it may be called again with another. @throws QdfsError as a put */
  async commit(options: ObjectPutOptions): Promise<Base> {
    if (this.sizeBytes <= this.#ports.client.map.policy.inlineLimitBytes) return await this.putWhole(this.#path, options);
    const chunks: NamedChunk[] = [];
    await several(this.#blocks.entries(), UPLOADS_MAX, async ([index, block]) => {
      chunks[index] = await block.store();
    });
    try {
      return { version: await this.#blockPorts.upload.commit(chunks, options) };
    } catch (error) {
      // Very many scattered changes have cut the file into more extents than a version can have.
      if (!(error instanceof QdfsError) || error.details.extents === undefined) throw error;
      return await this.putWhole(this.#path, options);
    }
  }

  /** Sends all its bytes to any file. @throws QdfsError as a put */
  async putWhole(path: Path, options: ObjectPutOptions): Promise<Base> {
    const { client, clock } = this.#ports;
    const { sizeBytes } = this;
    if (sizeBytes > client.map.policy.inlineLimitBytes) {
      // The client's time limit is meant for waiting. A large file takes as long as its bytes are moving.
      const put = await client.put(path, this.stream(), { ...options, sizeHintBytes: sizeBytes, timeoutMs: undefined });
      const version = await client.head(path, { version: put.version });
      if (version?.operation.random === put.random) return { version };
      throw new QdfsError("CONFLICT", `${path} was stored, and replaced at once`, { path });
    }
    const pieces = await this.read(0, sizeBytes);
    const inline = pieces.length > 1 ? Buffer.concat(pieces) : (pieces[0] ?? NO_BYTES);
    return { version: await putInline(client, clock, path, inline, options), inline };
  }

  /** Writes the changed chunks that are still in the spool into a local file, each at its place. Undefined: there are none. */
  keep(name: string): string | undefined {
    return this.#blocks.map((block) => block.keep(name)).find((path) => path !== undefined);
  }

  /** Forgets its bytes, but not its size. Reads in progress still end. */
  close(): void {
    this.#isClosed = true;
    for (const block of this.#blocks) block.discard();
    void this.#blockPorts.upload.close();
  }

  /** A failure reaches the writer only if it has to wait. Otherwise the block stays in the spool, and the commit sends it. */
  async #uploadEarly(block: Block): Promise<void> {
    const upload = block.evict();
    const ended = (): void => void this.#uploads.delete(upload);
    this.#uploads.add(upload);
    upload.then(ended, ended);
    if (this.#uploads.size >= UPLOADS_MAX) await Promise.race(this.#uploads);
  }

  /** The block that takes the next byte at the end. A new one is not in the list yet. */
  #growingBlock(): Block {
    const last = this.#blocks.at(-1);
    return last !== undefined && last.sizeBytes < last.capacityBytes ? last : this.#newBlock(this.#blocks.length, this.sizeBytes);
  }

  #newBlock(index: number, start: number, stored?: NamedChunk | Uint8Array): Block {
    if (index >= CHUNKS_MAX)
      throw new QdfsError("BAD_USAGE", `${this.#path} cannot grow beyond ${start} bytes`, { sizeBytesMax: start });
    const grown = this.#ports.client.map.policy.chunkSizeBytes * 2 ** Math.floor(index / CHUNKS_OF_ONE_SIZE);
    return new Block(this.#blockPorts, index, start, Math.min(grown, CHUNK_BYTES_MAX), stored);
  }

  #within(from: number, to: number): readonly Block[] {
    return from >= Math.min(to, this.sizeBytes) ? [] : this.#blocks.slice(this.#indexAt(from), this.#indexAt(to - 1) + 1);
  }

  /** The last block that begins at or before the offset. */
  #indexAt(offset: number): number {
    let [low, high] = [0, this.#blocks.length - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.#blockAt(middle).start <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #blockAt(index: number): Block {
    const block = this.#blocks[index];
    assert(block !== undefined, "the index is that of a block");
    return block;
  }
}

/** A put of small content that returns the new version, without reading it. Its time of writing is by our clock. */
export async function putInline(
  client: DraftClient,
  clock: Clock,
  path: Path,
  content: Uint8Array,
  options: ObjectPutOptions,
): Promise<Version> {
  const { version, random, sizeBytes, checksum } = await client.put(path, content, options);
  const made = newVersion(
    { sizeBytes, checksum, extents: [] },
    { ...options, headers: options.headers?.() ?? {} },
    clock.wallMs(),
  );
  return { ...made, version, operation: { stamp: 0, random } };
}
