/**
 * Stores the bytes of a put. Small content stays inline. Larger content is cut into chunks, and each must be durable on W
 * replicas before the head that names it may be proposed (I6). Memory use does not depend on the size: a fixed set of buffers is
 * filled, sent to all replicas of a chunk, and reused when every copy has ended.
 */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf, type StreamingChecksum, streamingChecksum } from "../../core/base/checksum.ts";
import { unlessAborted } from "../../core/base/concurrency/abort.ts";
import { assert, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../core/base/ids.ts";
import { fileOf } from "../../core/base/register-name.ts";
import { inlineLimitOf } from "../../core/cluster/capacity/inline-limit.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import {
  CHUNK_BYTES_DEFAULT,
  CHUNK_BYTES_MAX,
  CHUNK_STRAGGLE_MS,
  CHUNKS_IN_FLIGHT,
  CHUNKS_MAX,
  LARGE_CHUNK_FACTOR,
  TRANSFER_BUFFER_BYTES_MAX,
} from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { reaches, writeNeed } from "../../core/register/quorum.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import { extentsOf, type NamedChunk, type VersionExtents } from "../../core/wire/extents.ts";
import type { Extent } from "../../core/wire/generated/messages.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Content } from "../types.ts";
import { needsRoomCheck, requireRoom, type SizePorts } from "./announced-size.ts";
import { ChunkChooser } from "./chunk-chooser.ts";
import { ChunkFiller } from "./chunk-filler.ts";
import { abandonStragglers, ChunkPut, type ChunkToPut, type StoringChunk } from "./chunk-put.ts";
import type { ChunkStores, Comparison } from "./chunk-stores.ts";
import { compressInPlace, isWorthCompressing } from "./compression.ts";
import { ContentReader } from "./content-reader.ts";
import { DirectPut, shardTargetOf } from "./direct-put.ts";
import { KeepAlive } from "./keep-alive.ts";
import { SINGLE_COPY_FACTOR, SLOTS_PER_CHUNK, type TransferLimits } from "./transfer-limits.ts";

/** With compression, the room for the rest of a put is checked after this many chunks, since its beginning may shrink better. */
const ROOM_CHECK_CHUNKS = 16;

export interface UploadPorts extends SizePorts {
  readonly stores: ChunkStores;
  readonly limits: TransferLimits;
  readonly holder: MapHolder;
  readonly runtime: Runtime;
  /** See `Client.savingSpace`. */
  readonly savesSpace?: boolean;
}

export interface UploadRequest {
  readonly path: Path;
  readonly content: Content;
  /** The content may be joined with other chunks, so it is never stored inline. */
  readonly isPart?: boolean;
  /** Only content within the policy's limit is stored inline, even where a higher limit applies (inline-limit.ts). */
  readonly prefersChunks?: boolean;
  /** See `ObjectPutOptions.isRarelyEdited`. */
  readonly isRarelyEdited?: boolean | undefined;
  /** If false, content in chunks gets "" as its checksum. Each chunk has its own in any case. */
  readonly needsChecksum?: boolean;
  readonly sizeHintBytes: number;
  /** The content is no longer than a positive `sizeHintBytes`, so its last chunk is sent before the stream has ended. */
  readonly isSizeExact?: boolean;
  /** The size of the file that the chunks must be large enough for, if the content is only a part of it. */
  readonly fileHintBytes?: number;
  /** Ends the upload with INTERRUPTED, or with the signal's reason if that is a QdfsError. */
  readonly signal?: AbortSignal;
  /** Called with the number of bytes that are durable so far. */
  readonly onProgress?: (bytes: number) => void;
  /** Called once, before the first chunk is sent. If it rejects, the upload ends. */
  beforeChunks(): Promise<StoredBefore>;
}

/** Data that the cluster already has, and that the upload need not send again. */
export interface StoredBefore {
  /** The current version of the file. Chunks with the same bytes at the same place are shared. */
  readonly current?: VersionExtents | undefined;
  /** The unfinished upload that this upload resumes. Its register owns the chunks until the file does. */
  readonly unfinished?: { readonly register: Path; readonly upload: string; readonly isOld: boolean } | undefined;
}

export interface UploadedContent {
  readonly sizeBytes: number;
  readonly checksum: string;
  /** Empty if the content is in chunks. */
  readonly inline: Uint8Array;
  readonly extents: readonly Extent[];
}

/** @throws QdfsError QUORUM_UNAVAILABLE, STORAGE_FULL, INTERRUPTED, BAD_USAGE (too large), and whatever the content throws */
export async function upload(ports: UploadPorts, request: UploadRequest): Promise<UploadedContent> {
  const { content, isPart = false } = request;
  const { map } = ports.holder;
  const { chunkSizeBytes } = map.policy;
  const sizeHintBytes = content instanceof Uint8Array ? content.length : request.sizeHintBytes;
  // The higher limit is only for content that is expected to fit, so that a long stream does not hold so much outside the pools.
  const fittingBytes = !isPart && !request.prefersChunks && sizeHintBytes <= inlineLimitOf(map) ? sizeHintBytes : 0;
  const inlineLimitBytes = Math.max(map.policy.inlineLimitBytes, fittingBytes);
  if (!isPart && content instanceof Uint8Array && content.length <= inlineLimitBytes) return inlined(content);
  const reader = new ContentReader(content);
  try {
    const { beginning, filled } = await beginningOf(reader, inlineLimitBytes, request.sizeHintBytes);
    if (filled === 0 || (!isPart && filled <= inlineLimitBytes)) return inlined(beginning.subarray(0, filled));
    assert(chunkSizeBytes > inlineLimitBytes, "a chunk is larger than any inline content");
    const before = await prepareChunks(request);
    const newBytes = sizeHintBytes - (before.current?.sizeBytes ?? 0); // the current version may have the other chunks
    // The space that compressed content needs is only known once some of it has been compressed.
    const uncheckedBytes = map.policy.compress ? newBytes : 0;
    if (uncheckedBytes === 0 && needsRoomCheck(ports, newBytes)) await requireRoom(ports, request.path, newBytes);
    reader.unread(beginning.subarray(0, filled));
    const chosenBytes = chunkSizeFor(
      request.fileHintBytes ?? sizeHintBytes,
      leastChunkBytes(ports, request, sizeHintBytes, before),
    );
    return await new Uploading(ports, request, chosenBytes, before).run(reader, sizeHintBytes, uncheckedBytes);
  } finally {
    await reader.close();
  }
}

/** `beforeChunks` may wait for a quorum, so the signal ends that wait, too. It carries the time limit of a put. */
function prepareChunks(request: UploadRequest): Promise<StoredBefore> {
  const { signal } = request;
  if (signal === undefined) return request.beforeChunks();
  return unlessAborted(request.beforeChunks(), signal).catch((error: unknown) => {
    throw signal.aborted && error === signal.reason ? interruptionOf(signal) : error;
  });
}

function interruptionOf(signal: AbortSignal | undefined): QdfsError {
  return signal?.reason instanceof QdfsError ? signal.reason : new QdfsError("INTERRUPTED", "interrupted");
}

/** Reads the whole content, or just more than the inline limit. Small files get small buffers, which saves CPU time. */
async function beginningOf(reader: ContentReader, inlineLimitBytes: number, sizeHintBytes: number) {
  const small = new Uint8Array(sizeHintBytes > 0 && sizeHintBytes < inlineLimitBytes ? sizeHintBytes + 1 : 0);
  const filled = await reader.fill(small, 0);
  if (filled < small.length) return { beginning: small, filled };
  const beginning = new Uint8Array(inlineLimitBytes + 1);
  beginning.set(small);
  return { beginning, filled: await reader.fill(beginning, filled) };
}

function inlined(inline: Uint8Array): UploadedContent {
  return { sizeBytes: inline.length, checksum: checksumOf(inline), inline, extents: [] };
}

/** The policy's chunk size, or that of large chunks. They save most of the requests, files and flushes of direct shards. */
function leastChunkBytes(
  { holder, limits }: UploadPorts,
  request: UploadRequest,
  sizeHintBytes: number,
  { current }: StoredBefore,
): number {
  const { policy, storage } = holder.map;
  const [ordinaryBytes, largeBytes] = [policy.chunkSizeBytes, LARGE_CHUNK_FACTOR * policy.chunkSizeBytes];
  const isPossible = storage?.directShards && ordinaryBytes <= CHUNK_BYTES_DEFAULT && limits.memory.fitsLargeChunks;
  if (!isPossible || sizeHintBytes <= ordinaryBytes) return ordinaryBytes;
  // Only chunks of the same size can be shared with the current version.
  const currentBytes =
    current !== undefined && current.sizeBytes > ordinaryBytes ? current.extents[0]?.chunkSizeBytes : undefined;
  if (currentBytes === ordinaryBytes || currentBytes === largeBytes) return currentBytes;
  return request.isRarelyEdited ? largeBytes : ordinaryBytes;
}

/** The policy's chunk size, doubled until `sizeBytes` fit into CHUNKS_MAX chunks. */
export function chunkSizeFor(sizeBytes: number, policyBytes: number): number {
  let chunkSizeBytes = policyBytes;
  while (chunkSizeBytes * CHUNKS_MAX < sizeBytes && chunkSizeBytes < CHUNK_BYTES_MAX) chunkSizeBytes *= 2;
  return chunkSizeBytes;
}

/**
 * Starts sending a chunk, as copies or as shards, as soon as the client's limits allow. The bytes must not change until
 * the put has `ended`. `check` is called after the wait, and throws if the upload has been cancelled.
 */
export async function sendChunk(
  { stores, limits, holder, runtime, savesSpace }: UploadPorts,
  chunk: Omit<ChunkToPut, "configuration">,
  chunkSizeBytes: number,
  check: () => void,
): Promise<StoringChunk> {
  const configuration = await holder.configurationOfChunk(chunk.chunk);
  const slots = Math.ceil((SLOTS_PER_CHUNK * chunk.bytes.length) / (windowFactor(holder) * chunkSizeBytes));
  const sent = () => limits.sending.give(slots);
  if (!limits.sending.take(slots)) await limits.sending.wait(slots);
  try {
    check();
  } catch (error) {
    sent();
    throw error;
  }
  const toPut = { ...chunk, configuration };
  const target = shardTargetOf(holder.map, stores, toPut, savesSpace);
  const put =
    target === undefined ? new ChunkPut(stores, runtime, toPut) : new DirectPut({ stores, runtime, limits }, toPut, target);
  put.durable.then(sent, sent);
  limits.memory.lend(put);
  return put;
}

function windowFactor({ map }: MapHolder): number {
  return map.nodes.length === 1 ? SINGLE_COPY_FACTOR : 1;
}

type Event = { readonly kind: "ended" | "failed" };

class Uploading {
  readonly #ports: UploadPorts;
  readonly #request: UploadRequest;
  readonly #chunkSizeBytes: number;
  readonly #chooser: ChunkChooser;
  /** The register that owns the new chunks. */
  readonly #owner: Path;
  readonly #events: EventQueue<Event>;
  /** Chunks that are still being copied, oldest first. */
  readonly #puts = new Set<StoringChunk>();
  /** Buffers that this upload has to give back. */
  readonly #taken = new Set<Uint8Array>();
  readonly #durable: Promise<void>[] = [];
  /** The chunks of the new version, in order. */
  readonly #chunks: NamedChunk[] = [];
  /** Those of them that this upload has sent itself. */
  readonly #sent: KeepAlive;
  readonly #abort = new AbortController();
  #buffers: number;
  #durableBytes = 0;
  #failure: unknown;
  /** Rejects with the first failure, so that it is reported even while the content stream is stalled. */
  readonly #failed: Promise<never>;
  #rejectFailed: (error: unknown) => void = () => {};

  constructor(ports: UploadPorts, request: UploadRequest, chunkSizeBytes: number, { current, unfinished }: StoredBefore) {
    this.#ports = ports;
    this.#request = request;
    this.#chunkSizeBytes = chunkSizeBytes;
    const compare = this.#compare.bind(this);
    this.#chooser = new ChunkChooser({ random: ports.runtime.random, chunkSizeBytes, current, unfinished, compare });
    this.#owner = unfinished?.register ?? request.path;
    this.#sent = new KeepAlive(ports.stores, ports.runtime.timers, fileOf(request.path));
    this.#events = new EventQueue(ports.runtime.timers);
    const factor = windowFactor(ports.holder);
    const fitting = Math.floor((factor * TRANSFER_BUFFER_BYTES_MAX) / chunkSizeBytes);
    this.#buffers = Math.max(2, Math.min(factor * CHUNKS_IN_FLIGHT + 1, fitting));
    this.#failed = new Promise((_, reject) => {
      this.#rejectFailed = reject;
    });
    this.#failed.catch(() => {});
  }

  /** `uncheckedBytes` is the announced content whose room has to be checked while it is compressed. */
  async run(reader: ContentReader, sizeHintBytes: number, uncheckedBytes: number): Promise<UploadedContent> {
    const { limits, runtime } = this.#ports;
    const sizes = { chunkSizeBytes: this.#chunkSizeBytes, sizeHintBytes };
    const filler = new ChunkFiller({ ...sizes, reader, memory: limits.memory, timers: runtime.timers, failed: this.#failed });
    const { signal } = this.#request;
    const onAbort = () => this.#fail(interruptionOf(signal));
    signal?.addEventListener("abort", onAbort);
    if (signal?.aborted) onAbort();
    try {
      const { sizeBytes, checksum: whole } = await this.#sendAll(filler, uncheckedBytes);
      // A stream may still fail after its last byte, for example if its digest is wrong.
      if ((await Promise.race([reader.next(1), this.#failed])) !== undefined)
        throw new QdfsError("BAD_USAGE", `${this.#request.path} has more than the announced ${sizeBytes} bytes`);
      await Promise.all(this.#durable);
      const checksum = whole ?? this.#chunks[0]?.checksum;
      assert(checksum !== undefined, "an upload has at least one chunk");
      return { sizeBytes, checksum, inline: NO_BYTES, extents: extentsOf(this.#chunks, this.#chunkSizeBytes) };
    } catch (error) {
      this.#fail(error);
      for (const put of this.#puts) put.abandon();
      for (const buffer of this.#taken) this.#give(buffer, false);
      this.#releaseSent();
      throw this.#failure;
    } finally {
      this.#sent.stop();
      filler.close();
      signal?.removeEventListener("abort", onAbort);
    }
  }

  /** Without this, one upload that is too large for a disk would keep it full for the orphan age (P60). */
  #releaseSent(): void {
    const { holder, stores } = this.#ports;
    const isResumable = this.#owner !== this.#request.path;
    if (holder.map.policy.autoPurge && !isResumable) stores.release(this.#owner, this.#sent.chunks);
  }

  /** The checksum is undefined if it is that of the only chunk's stored bytes. */
  async #sendAll(filler: ChunkFiller, uncheckedBytes: number): Promise<{ sizeBytes: number; checksum: string | undefined }> {
    let whole: StreamingChecksum | undefined;
    let ofOnlyChunk: string | undefined;
    const { needsChecksum = true, isSizeExact, sizeHintBytes } = this.#request;
    let [sizeBytes, storedBytes] = [0, 0];
    for (let index = 0; ; index += 1) {
      await this.#acquireBuffer();
      const restBytes = isSizeExact && sizeHintBytes > sizeBytes ? sizeHintBytes - sizeBytes : Infinity;
      const filled = await filler.next(Math.min(restBytes, this.#chunkSizeBytes));
      if (filled === undefined) break;
      const { buffer, bytes } = filled;
      this.#taken.add(buffer);
      if (index >= CHUNKS_MAX) throw this.#tooLarge();
      const isLast = bytes.length < this.#chunkSizeBytes;
      if (needsChecksum && !(index === 0 && isLast)) {
        whole ??= await streamingChecksum();
        whole.update(bytes);
      }
      sizeBytes += bytes.length;
      const keepChecksum = (): void => {
        if (needsChecksum && whole === undefined) ofOnlyChunk = checksumOf(bytes);
      };
      const isTried = isWorthCompressing(this.#ports.holder.map, bytes);
      const stored = isTried ? await compressInPlace(this.#ports, bytes, keepChecksum) : bytes;
      storedBytes += stored.length;
      const expectedBytes = stored.length + Math.floor((uncheckedBytes - sizeBytes) * (storedBytes / sizeBytes));
      if (uncheckedBytes > 0 && index % ROOM_CHECK_CHUNKS === 0 && needsRoomCheck(this.#ports, expectedBytes))
        await requireRoom(this.#ports, this.#request.path, expectedBytes);
      this.#note(this.#store(index, bytes.length, stored, buffer), bytes.length);
      if (isLast) break;
    }
    return { sizeBytes, checksum: needsChecksum ? (whole?.digest() ?? ofOnlyChunk) : "" };
  }

  /** Stores a chunk, unless it is stored already. */
  async #store(index: number, sizeBytes: number, bytes: Uint8Array, buffer: Uint8Array): Promise<void> {
    const { chunk, isStored } = await this.#chooser.choose(index, bytes, sizeBytes);
    this.#chunks[index] = chunk;
    if (!isStored) return await this.#send(index, chunk, bytes, buffer);
    this.#give(buffer, true);
    this.#events.push({ kind: "ended" });
  }

  async #compare(chunk: ChunkId, bytes: Uint8Array, needsQuorum: boolean): Promise<Comparison> {
    const { stores, holder, runtime } = this.#ports;
    const configuration = await holder.configurationOfChunk(chunk);
    const order = stores.readOrder(replicasOf(configuration), runtime.random);
    const areEnough = (holders: ReadonlySet<NodeNumber>): boolean => !needsQuorum || reaches(configuration, writeNeed, holders);
    return await stores.compare(order, chunk, bytes, this.#abort.signal, areEnough);
  }

  #note(durable: Promise<void>, sizeBytes: number): void {
    const noted = durable.then(() => {
      this.#durableBytes += sizeBytes;
      this.#request.onProgress?.(this.#durableBytes);
    });
    noted.catch((error: unknown) => this.#fail(error));
    this.#durable.push(noted);
  }

  /** Sends a chunk to its replicas. Resolves when the chunk is durable. */
  async #send(index: number, chunk: NamedChunk, bytes: Uint8Array, buffer: Uint8Array): Promise<void> {
    const toPut = { ...chunk, owner: this.#owner, bytes, what: `chunk ${index} of ${this.#request.path}` };
    const put = await sendChunk(this.#ports, toPut, this.#chunkSizeBytes, () => this.#check());
    if (this.#failure !== undefined) put.abandon();
    this.#sent.add(chunk.chunk);
    this.#puts.add(put);
    void put.ended.then((clean) => {
      this.#puts.delete(put);
      this.#give(buffer, clean); // an aborted transfer may still read it
      this.#events.push({ kind: "ended" });
    });
    await put.durable;
  }

  /** Waits until this upload may take another buffer. If that takes long, late copies of durable chunks are aborted. */
  async #acquireBuffer(): Promise<void> {
    for (;;) {
      this.#check();
      if (this.#buffers > 0) {
        this.#buffers -= 1;
        return;
      }
      const event = await this.#events.next(CHUNK_STRAGGLE_MS);
      if (event === undefined) abandonStragglers(this.#puts);
      else if (event.kind === "ended") this.#buffers += 1;
    }
  }

  #give(buffer: Uint8Array, isIdle: boolean): void {
    if (this.#taken.delete(buffer)) this.#ports.limits.memory.give(buffer, isIdle);
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#abort.abort();
    this.#rejectFailed(this.#failure);
    this.#events.push({ kind: "failed" });
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  #tooLarge(): QdfsError {
    const maxBytes = CHUNKS_MAX * this.#chunkSizeBytes;
    return new QdfsError(
      "BAD_USAGE",
      `${this.#request.path} has more than ${maxBytes} bytes: give its size in advance (sizeHintBytes)`,
    );
  }
}
