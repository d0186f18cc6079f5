/**
 * The uncommitted next version of a file: a stored version plus local changes. A commit sends only the chunks that have changed,
 * split as draft-layout.ts decides. Chunks that were written from beginning to end are uploaded while the writer goes on. Reads
 * may run at any time, but the caller must serialize changes and commits.
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { type DetailsOf, detailsOf } from "../../core/base/error-details.ts";
import { assert, codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { CHUNK_BYTES_MAX, CHUNKS_IN_FLIGHT, CHUNKS_MAX, MIB } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import { refuseCustomerKey } from "../../core/register/customer-key.ts";
import { isInline } from "../../core/register/head.ts";
import { extentsBytesMax } from "../../core/register/history-room.ts";
import { chunksOf, extentsBytes, type NamedChunk } from "../../core/wire/extents.ts";
import type { ClusterMap, Version } from "../../core/wire/generated/messages.ts";
import type { ChunkRead } from "../chunks/download.ts";
import { isZeros } from "../chunks/zeros.ts";
import type { ObjectPutOptions } from "../objects.ts";
import type { Content, PutResult } from "../types.ts";
import type { ChunkUpload } from "./chunk-upload.ts";
import { Block, type BlockPorts } from "./draft-block.ts";
import { compactLayout, holeBytesMaxOf, plainLayout, type Span, sliceBytesOf } from "./draft-layout.ts";
import type { DraftSpace } from "./draft-space.ts";
import { newVersion } from "./new-version.ts";

/** What a draft needs of a Client. */
export interface DraftClient {
  readonly map: ClusterMap;
  head(path: string, options: { readonly version: number }): Promise<Version | undefined>;
  put(path: string, content: Content, options: ObjectPutOptions): Promise<PutResult>;
  readChunk(path: string, chunk: NamedChunk, read: ChunkRead): Promise<Uint8Array>;
  chunkUpload(path: string, by: string): ChunkUpload;
}

export interface DraftPorts {
  readonly client: DraftClient;
  readonly space: DraftSpace;
  readonly clock: Clock;
  readonly by: string;
  /**
   * Makes a *plain* draft, which is stored right after it is written, as by `patch`. It keeps the chunk
   * boundaries of its base, fills the last chunk, and then adds chunks of this size. It makes no slices and no holes.
   */
  readonly plainChunkBytes?: number;
}

/** A version, and its content if that is inline. */
export interface Base {
  readonly version: Version;
  readonly inline?: Uint8Array | undefined;
}

/** The maximum number of concurrent uploads of one draft. A sequential writer blocks when it is this far ahead. */
const UPLOADS_MAX = CHUNKS_IN_FLIGHT + 2;
/** The final size of a file is unknown, so the size of new chunks doubles each time this many have been added. */
const CHUNKS_OF_ONE_SIZE = CHUNKS_MAX / 4;

export class Draft {
  readonly #ports: DraftPorts;
  readonly #path: Path;
  readonly #blockPorts: BlockPorts;
  readonly #blocks: Block[] = [];
  readonly #uploads = new Set<Promise<void>>();
  readonly #base: Version | undefined;
  readonly #chunkSizeBytes: number;
  readonly #isPlain: boolean;
  /** The chunks of zeros that the file owns, by their size. */
  readonly #zeros = new Map<number, NamedChunk>();
  /** Chunks that a failed commit has already stored, keyed by start and size. Cleared by the next change. */
  readonly #sent = new Map<string, NamedChunk>();
  #isClosed = false;
  /** The content of the base, if it is inline. */
  readonly inline: Uint8Array | undefined;

  /**
   * `base` is the stored version to start from. Without one, the draft is empty.
   * @throws QdfsError NOT_ALLOWED: it has a client's key
   */
  constructor(ports: DraftPorts, path: Path, base?: Base) {
    if (base !== undefined) refuseCustomerKey(path, base.version);
    const { client, space, by, plainChunkBytes } = ports;
    this.#ports = ports;
    this.#path = path;
    const upload = client.chunkUpload(path, by);
    this.#isPlain = plainChunkBytes !== undefined;
    this.#chunkSizeBytes = plainChunkBytes ?? client.map.policy.chunkSizeBytes;
    const sliceBytes = sliceBytesOf(this.#chunkSizeBytes);
    this.#blockPorts = {
      space,
      upload,
      sliceBytes,
      isEarly: !this.#isPlain,
      readChunk: (chunk, range) => client.readChunk(path, chunk, range),
    };
    this.#base = base?.version;
    this.inline = base?.inline;
    if (base === undefined || base.version.sizeBytes === 0) return;
    if (base.inline !== undefined) this.#blocks.push(this.#newBlock(base.inline));
    else
      for (const chunk of chunksOf(base.version)) {
        this.#addChunk(chunk);
        if (chunk.sizeBytes === base.version.sizeBytes) upload.noteContent(chunk.chunk, base.version.checksum);
      }
    assert(this.sizeBytes === base.version.sizeBytes, "a small version comes with its content");
  }

  /** Only a plain draft appends to a stored chunk, which stores all of it again. Neighbouring chunks of zeros make one hole. */
  #addChunk(chunk: NamedChunk): void {
    if (this.#isPlain || !isZeros(chunk)) {
      const mayGrow = this.#isPlain && this.sizeBytes + chunk.sizeBytes === this.#base?.sizeBytes;
      const capacityBytes = Math.max(chunk.sizeBytes, mayGrow ? this.#chunkSizeBytes : 0);
      this.#blocks.push(new Block(this.#blockPorts, this.#blocks.length, this.sizeBytes, capacityBytes, chunk));
      return;
    }
    this.#zeros.set(chunk.sizeBytes, chunk);
    const end = this.sizeBytes + chunk.sizeBytes;
    if (this.#blocks.at(-1)?.isHole) this.#blocks.pop();
    this.#blocks.push(this.#hole(this.sizeBytes, end));
  }

  get sizeBytes(): number {
    return this.#blocks.at(-1)?.end ?? 0;
  }

  /** Whether this range can be read without the cluster. */
  isLocal(offset: number, sizeBytes: number): boolean {
    return this.#within(offset, offset + sizeBytes).every(({ isLocal }) => isLocal);
  }

  /**
   * Returns the current bytes of a range, which is short only at the end of the file. The buffers may be borrowed from the cache,
   * so the caller must not modify them, and releases them with `freeBytes`. See ChunkRead for `isIsolated`.
   */
  read(offset: number, sizeBytes: number, isIsolated = false): Promise<readonly Uint8Array[]> {
    assert(!this.#isClosed, "a closed draft is not read");
    const end = offset + sizeBytes;
    const read = (block: Block) =>
      block.read(Math.max(0, offset - block.start), Math.min(block.sizeBytes, end - block.start), { isIsolated });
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

  /** The chunk of a plain draft that holds `offset`, or will after an append. It can grow up to `end`. */
  chunkAt(offset: number): { index: number; start: number; end: number; stored?: NamedChunk | undefined } {
    const index = this.#indexAt(offset);
    const { start = 0, capacityBytes = this.#chunkSizeBytes, chunk } = this.#blocks[index] ?? {};
    const added = Math.max(0, Math.ceil((offset + 1 - start - capacityBytes) / this.#chunkSizeBytes));
    const end = start + capacityBytes + added * this.#chunkSizeBytes;
    return added === 0 ? { index, start, end, stored: chunk } : { index: index + added, start: end - this.#chunkSizeBytes, end };
  }

  /**
   * `isScratch`: the draft will never be committed, so its chunks are uploaded only if the spool is full. The same goes for a
   * plain draft, because the checksum of the whole file is known only if the chunks are uploaded in order.
   * @throws QdfsError BAD_USAGE: the file would be too large; what the spool, and uploads or downloads of chunks, throw
   */
  async write(offset: number, bytes: Uint8Array, { isScratch = this.#isPlain } = {}): Promise<void> {
    if (bytes.length === 0) return;
    this.#sent.clear();
    if (offset > this.sizeBytes) await this.resize(offset);
    for (let done = 0; done < bytes.length;) {
      const at = offset + done;
      const block = this.#blockToWrite(at);
      const isLast = block.end === this.sizeBytes;
      const piece = bytes.subarray(done, done + block.start + (isLast ? block.capacityBytes : block.sizeBytes) - at);
      await block.write(at - block.start, piece);
      if (isLast && block !== this.#blocks.at(-1)) this.#blocks.push(block);
      done += piece.length;
      if (!isScratch && block.isFilled && block.sizeBytes >= this.#chunkSizeBytes) await this.#uploadEarly(block);
    }
  }

  /** Truncates the file, or extends it with zeros. @throws as `write` */
  async resize(sizeBytes: number): Promise<void> {
    this.#sent.clear();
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
      // An emptied file may be stored on top of any version, and the chunks of the base may be gone by then.
      if (sizeBytes === 0) this.#zeros.clear();
      return;
    }
    if (this.#isPlain) {
      const zeros = new Uint8Array(Math.min(sizeBytes - this.sizeBytes, this.#chunkSizeBytes));
      while (this.sizeBytes < sizeBytes) await this.write(this.sizeBytes, zeros.subarray(0, sizeBytes - this.sizeBytes));
      return;
    }
    const holeBytes = this.#blocks.reduce((sum, block) => sum + (block.isHole ? block.sizeBytes : 0), 0);
    const sizeBytesMax = this.sizeBytes + holeBytesMaxOf(this.#chunkSizeBytes) - holeBytes;
    if (sizeBytes > sizeBytesMax) throw this.#tooLarge(sizeBytesMax);
    const last = this.#blocks.at(-1);
    // Zeros are added to a block only if that needs no download, and stores no chunk again.
    if (last !== undefined && last.chunk === undefined)
      await last.resize(Math.min(last.isHole ? sizeBytes : last.capacityBytes, sizeBytes - last.start));
    if (sizeBytes > this.sizeBytes) this.#blocks.push(this.#hole(this.sizeBytes, sizeBytes));
  }

  /** Stores the draft as a new version. After a failure, it may be changed and committed again. @throws QdfsError as a put */
  async commit(options: ObjectPutOptions): Promise<Base> {
    if (this.sizeBytes <= this.#ports.client.map.policy.inlineLimitBytes) return await this.putWhole(this.#path, options);
    try {
      return { version: await this.#blockPorts.upload.commit(await this.storeChunks(), options) };
    } catch (error) {
      if (codeOf(error) === "CHUNKS_MISSING") {
        this.#sent.clear();
        this.#zeros.clear();
      }
      // The version has too many extents even with the largest chunks, so upload the whole file again.
      if (detailsOf(error, "BAD_USAGE").extents === undefined) throw error;
      return await this.putWhole(this.#path, options);
    }
  }

  /** Stores what has changed, and returns all chunks of the new version. The changes stay in the spool, in case that fails. */
  async storeChunks(): Promise<readonly NamedChunk[]> {
    await Promise.allSettled(this.#blocks.flatMap(({ uploading }) => uploading ?? [])); // what they have not stored is sent again
    if (this.#isPlain) return await this.#store(this.#blocks.flatMap((block) => block.spans(false)));
    const base = this.#base;
    const rules = {
      chunkSizeBytes: this.#chunkSizeBytes,
      headBytesMax: extentsBytesMax(this.#ports.client.map.policy.keepVersions, base),
      zerosBytes: Math.max(0, ...this.#zeros.keys()),
      compresses: this.#ports.client.map.policy.compress,
      hasGrown: this.sizeBytes > (base?.sizeBytes ?? 0),
    };
    const maySlice = extentsBytes(base?.extents ?? []) <= rules.headBytesMax;
    const spans = this.#blocks.flatMap((block) => block.spans(maySlice));
    try {
      return await this.#store(compactLayout(spans, rules));
    } catch (error) {
      // A chunk to be merged is gone, perhaps with its version. Skip merging, and let the commit's precondition decide.
      if (codeOf(error) !== "CORRUPT") throw error;
      return await this.#store(plainLayout(spans, rules));
    }
  }

  async #store(layout: readonly Span[]): Promise<readonly NamedChunk[]> {
    const { upload } = this.#blockPorts;
    for (const { kind, sizeBytes } of layout)
      if (kind === "zeros" && !this.#zeros.has(sizeBytes)) this.#zeros.set(sizeBytes, await upload.putZeros(sizeBytes));
    const stored = ({ kind, start, sizeBytes, chunk }: Span): NamedChunk | undefined =>
      chunk ?? (kind === "zeros" ? this.#zeros.get(sizeBytes) : this.#sent.get(`${start} ${sizeBytes}`));
    const unsent = [...layout.entries()].filter(([, span]) => stored(span) === undefined);
    await forEachConcurrently(unsent, UPLOADS_MAX, async ([index, { start, sizeBytes, kind }]) => {
      const pieces = await this.read(start, sizeBytes);
      const fill = (buffer: Uint8Array): void => {
        let at = 0;
        for (const piece of pieces) {
          buffer.set(piece, at);
          at += piece.length;
          freeBytes(piece);
        }
      };
      const chunk = await upload.put(index, sizeBytes, fill, { isEarly: false, isCached: kind !== "copied" });
      this.#sent.set(`${start} ${sizeBytes}`, chunk);
    });
    return layout.map((span) => {
      const chunk = stored(span);
      assert(chunk !== undefined, "a draft does not change during a commit");
      return chunk;
    });
  }

  /** Uploads the draft's whole content to `path`, which may be another file. @throws QdfsError as a put */
  async putWhole(path: Path, options: ObjectPutOptions): Promise<Base> {
    const { client, clock } = this.#ports;
    const { sizeBytes } = this;
    if (sizeBytes > client.map.policy.inlineLimitBytes) {
      // Disable the timeout: a large upload may take any time as long as it makes progress.
      const put = await client.put(path, this.stream(), { ...options, sizeHintBytes: sizeBytes, timeoutMs: undefined });
      const version = await client.head(path, { version: put.version });
      if (version?.operation.random !== put.random)
        throw new QdfsError("CONFLICT", `${path} was stored, and replaced at once`, { path });
      // A put may have a higher inline limit than the policy.
      return isInline(version) ? { version, inline: await this.#readWhole() } : { version };
    }
    const inline = await this.#readWhole();
    return { version: await putInline(client, clock, path, inline, options), inline };
  }

  async #readWhole(): Promise<Uint8Array> {
    const pieces = await this.read(0, this.sizeBytes);
    return pieces.length > 1 ? Buffer.concat(pieces) : (pieces[0] ?? NO_BYTES);
  }

  /** Discards the draft's bytes, but keeps its size. Reads in progress still complete. */
  close(): void {
    this.#isClosed = true;
    for (const block of this.#blocks) block.discard();
    void this.#blockPorts.upload.close();
  }

  /**
   * Uploads a full block in the background. An error is thrown only if the writer has to wait; otherwise the commit resends it.
   */
  async #uploadEarly(block: Block): Promise<void> {
    const upload = block.evict();
    const ended = (): void => void this.#uploads.delete(upload);
    this.#uploads.add(upload);
    upload.then(ended, ended);
    if (this.#uploads.size >= UPLOADS_MAX) await Promise.race(this.#uploads);
  }

  /** The block that takes a write at `at`, which is within the file or at its end. A new last one is not in the list yet. */
  #blockToWrite(at: number): Block {
    const index = this.#indexAt(at);
    const block = this.#blocks[index];
    if (block === undefined) return this.#newBlock(0);
    if (!block.isHole) return at < block.end || block.sizeBytes < block.capacityBytes ? block : this.#newBlock(0);
    // One chunk is cut out of the hole. Its id follows from its place, so a hole that is filled in any order becomes one extent.
    const capacityBytes = this.#capacityAt(index);
    const start = at - ((at - block.start) % capacityBytes);
    if (start === block.end) return this.#newBlock(0);
    const end = Math.min(block.end, start + capacityBytes);
    const cut = new Block(this.#blockPorts, Math.floor(start / capacityBytes) % CHUNKS_MAX, start, capacityBytes, end - start);
    const blocks = [this.#hole(block.start, start), cut, this.#hole(end, block.end)];
    this.#blocks.splice(index, 1, ...blocks.filter(({ sizeBytes }) => sizeBytes > 0));
    return cut;
  }

  /** A block that begins at the end of the file. */
  #newBlock(content: Uint8Array | 0): Block {
    const index = this.#blocks.length;
    if (index >= CHUNKS_MAX) throw this.#tooLarge(this.sizeBytes);
    return new Block(this.#blockPorts, index, this.sizeBytes, this.#capacityAt(index), content);
  }

  #hole(start: number, end: number): Block {
    return new Block(this.#blockPorts, 0, start, 0, end - start);
  }

  #capacityAt(index: number): number {
    if (this.#isPlain) return this.#chunkSizeBytes;
    return Math.min(this.#chunkSizeBytes * 2 ** Math.floor(index / CHUNKS_OF_ONE_SIZE), CHUNK_BYTES_MAX);
  }

  #tooLarge(sizeBytesMax: number): QdfsError {
    return new QdfsError("BAD_USAGE", `${this.#path} cannot grow beyond ${sizeBytesMax} bytes`, {
      sizeBytesMax,
    } satisfies DetailsOf<"BAD_USAGE">);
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
