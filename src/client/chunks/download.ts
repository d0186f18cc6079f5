/**
 * Downloads the chunks of a version, in order. A few chunks are fetched ahead. Each is verified against its checksum in the head
 * before any of it is passed on (I10). If a copy is missing, slow or corrupt, the next replica is asked, and the store with the
 * bad copy is told. Of a chunk that is only needed in part, just that range is read (range-read.ts).
 */

import { backoffMs } from "../../base/backoff.ts";
import type { BufferPool } from "../../base/buffer-pool.ts";
import { checksumOf } from "../../base/checksum.ts";
import { assert, codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../base/ids.ts";
import { sleep } from "../../base/sleep.ts";
import { replicasOf } from "../../cluster/map.ts";
import {
  CHUNK_BYTES_DEFAULT,
  CHUNKS_IN_FLIGHT,
  RETRY_BASE_MS,
  RETRY_MAX_MS,
  TRANSFER_BUFFER_BYTES_MAX,
  UNAVAILABLE_TIMEOUT_MS,
} from "../../limits.ts";
import type { CacheUse } from "../../ports.ts";
import { EventQueue } from "../../routing/event-queue.ts";
import { chunksOf, type NamedChunk } from "../../wire/extents.ts";
import type { Version } from "../../wire/messages.ts";
import type { CallerCache } from "./chunk-cache.ts";
import { isWorthRanging, type RangePorts, readRange, reportBadCopy, saysItHasNone } from "./range-read.ts";
import type { TransferLimits } from "./transfer-limits.ts";
import { isZeros } from "./zeros.ts";

/** A chunk read that is unanswered for this long, or four times the usual time if longer, is repeated at another replica. */
const CHUNK_HEDGE_MS = 500;

export interface DownloadPorts extends RangePorts {
  readonly limits: TransferLimits;
  readonly chunkCache?: CallerCache | undefined;
}

/** Bytes start … end, inclusive. Both must be inside the content. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** A range of one chunk, and how its reader uses the cache. */
export interface ChunkRead extends ByteRange, CacheUse {
  /** The reader is not expected to need the rest of the chunk, so only the range may be fetched. */
  readonly isIsolated?: boolean;
}

/** A placeholder signal for reads that cannot be aborted. */
const NEVER_ABORTED = new AbortController().signal;

/** A chunk to download. `start` and `end` select the wanted bytes within the chunk. */
interface ChunkToGet extends NamedChunk, ChunkRead {
  readonly owner: Path;
  /** How an error message begins: `chunk 3 of /big`. */
  readonly what: string;
}

export interface DownloadOptions {
  readonly range?: ByteRange;
  /** Reuse memory: a yielded piece is overwritten once the next one is requested, also if there is none. */
  readonly passing?: boolean;
}

/**
 * The verified content, or a range of it. Only the chunks in the range are fetched. The checksum of the whole file is not
 * computed again: the head has a checksum for every chunk, and the writer computed both from the same bytes.
 * @throws QdfsError CORRUPT: no replica has a valid copy; QUORUM_UNAVAILABLE: a replica or the newest map is out of reach;
 * ACCESS_DENIED
 */
export async function* download(
  ports: DownloadPorts,
  path: Path,
  version: Version,
  { range, passing = false }: DownloadOptions,
): AsyncGenerator<Uint8Array, undefined> {
  assert(version.extents.length > 0, "what is downloaded is in chunks");
  const start = range?.start ?? 0;
  const end = range?.end ?? version.sizeBytes - 1;
  const largestBytes = Math.min(version.sizeBytes, Math.max(...version.extents.map((extent) => extent.chunkSizeBytes)));
  const ahead = Math.max(1, Math.min(CHUNKS_IN_FLIGHT, Math.floor(TRANSFER_BUFFER_BYTES_MAX / largestBytes)));
  const buffers = passing ? ports.limits.downloadBuffers : undefined;
  const abort = new AbortController();
  const wanted = chunksWithin(path, version, start, end);
  const fetching: { readonly bytes: Promise<Uint8Array>; readonly isAhead: boolean }[] = [];
  const { readAhead } = ports.limits;
  try {
    for (;;) {
      while (fetching.length < ahead) {
        const isAhead = fetching.length > 0;
        if (isAhead && !readAhead.take()) break;
        const { value: chunk } = wanted.next();
        if (chunk === undefined) {
          if (isAhead) readAhead.give();
          break;
        }
        const bytes = getChunk(ports, chunk, abort.signal, buffers);
        // A prefetch may fail while we wait for an earlier chunk. Its error is thrown when this chunk is awaited.
        bytes.catch(() => {});
        fetching.push({ bytes, isAhead });
      }
      const [next] = fetching;
      if (next === undefined) return;
      const bytes = await next.bytes;
      fetching.shift();
      if (next.isAhead) readAhead.give();
      yield bytes;
      buffers?.give(bytes);
    }
  } finally {
    if (fetching.length > 0) abort.abort(); // only if needed, because aborting creates an exception
    for (const { isAhead } of fetching) if (isAhead) readAhead.give();
  }
}

/**
 * One verified chunk of a file, or a range within it, in a buffer of its own unless the reader borrows it. The head is not read.
 * @throws QdfsError as `download`
 */
export function readChunk(ports: DownloadPorts, path: Path, chunk: NamedChunk, read?: ChunkRead): Promise<Uint8Array> {
  const wanted = { ...chunk, start: 0, end: chunk.sizeBytes - 1, ...read, owner: path, what: `chunk ${chunk.chunk} of ${path}` };
  return getChunk(ports, wanted, NEVER_ABORTED, undefined);
}

/** The chunks that hold bytes start … end of the version, in order. */
function* chunksWithin(path: Path, version: Version, start: number, end: number): Generator<ChunkToGet, undefined> {
  let [index, startByte] = [0, 0];
  for (const chunk of chunksOf(version)) {
    if (startByte > end) return;
    if (startByte + chunk.sizeBytes > start) {
      const last = Math.min(chunk.sizeBytes - 1, end - startByte);
      // A large chunk of zeros is generated in parts, which takes less memory.
      const stepBytes = isZeros(chunk) ? CHUNK_BYTES_DEFAULT : chunk.sizeBytes;
      const what = `chunk ${index} of ${path}`;
      for (let at = Math.max(0, start - startByte); at <= last; at += stepBytes)
        yield { ...chunk, start: at, end: Math.min(last, at + stepBytes - 1), isIsolated: true, owner: path, what };
    }
    index += 1;
    startByte += chunk.sizeBytes;
  }
}

/** The wanted part of a chunk, through the cache if there is one. */
async function getChunk(
  ports: DownloadPorts,
  wanted: ChunkToGet,
  signal: AbortSignal,
  buffers: BufferPool | undefined,
): Promise<Uint8Array> {
  const { owner, start, end, mayBorrow, isStreamed } = wanted;
  if (isZeros(wanted)) return buffers?.take(end + 1 - start).fill(0) ?? new Uint8Array(end + 1 - start);
  const fetch = (into: BufferPool | undefined) => fetchChunk(ports, wanted, signal, into);
  const isRanged = wanted.isIsolated && isWorthRanging(wanted);
  const fetchRange = isRanged ? (into: BufferPool | undefined) => readRange(ports, wanted, into) : undefined;
  if (ports.chunkCache !== undefined)
    return await ports.chunkCache.read(owner, wanted, { start, end, mayBorrow, isStreamed, buffers, signal, fetch, fetchRange });
  return (fetchRange && (await fetchRange(buffers))) ?? (await fetch(buffers)).subarray(start, end + 1);
}

/** Fetches one valid copy from any replica. Unreachable replicas are retried until the client's retry timeout. */
async function fetchChunk(
  ports: DownloadPorts,
  wanted: ChunkToGet,
  signal: AbortSignal,
  buffers: BufferPool | undefined,
): Promise<Uint8Array> {
  const { holder, runtime } = ports;
  const startedMs = runtime.clock.monotonicMs();
  for (let tries = 0; ; tries += 1) {
    const configuration = await holder.configurationOfChunk(wanted.chunk);
    const getting = new ChunkGet(ports, wanted, replicasOf(configuration), signal, buffers);
    const bytes = await getting.run();
    if (bytes !== undefined) return bytes;
    if (getting.hopeless && !signal.aborted) {
      // The chunk may have moved since we fetched the map. Chunk requests carry no configuration number, so no replica tells us.
      const isMapCurrent = await holder.refreshAnew();
      if ((await holder.configurationOfChunk(wanted.chunk)).number !== configuration.number) continue;
      if (isMapCurrent) throw getting.failure("CORRUPT");
    }
    // Replicas that deny access may just not have the map with our new token yet. They get it within seconds.
    const { isDenied } = getting;
    const retryTimeoutMs = isDenied ? Math.min(holder.retryTimeoutMs, UNAVAILABLE_TIMEOUT_MS) : holder.retryTimeoutMs;
    const late = runtime.clock.monotonicMs() - startedMs >= retryTimeoutMs;
    if (late || signal.aborted) throw getting.failure(isDenied ? "ACCESS_DENIED" : "QUORUM_UNAVAILABLE");
    await sleep(runtime.timers, backoffMs(runtime.random, RETRY_BASE_MS, tries, RETRY_MAX_MS));
    await holder.refresh();
  }
}

type Event = { readonly node: NodeNumber } & ({ readonly bytes: Uint8Array } | { readonly error: unknown });

/** One round over the replicas of a chunk. */
class ChunkGet {
  readonly #ports: DownloadPorts;
  readonly #wanted: ChunkToGet;
  readonly #order: readonly NodeNumber[];
  readonly #events: EventQueue<Event>;
  readonly #buffers: BufferPool | undefined;
  readonly #causes = new Map<NodeNumber, unknown>();
  readonly #abort = new AbortController();
  readonly #signal: AbortSignal;
  #next = 0;
  #underWay = 0;

  constructor(
    ports: DownloadPorts,
    wanted: ChunkToGet,
    replicas: readonly NodeNumber[],
    signal: AbortSignal,
    buffers: BufferPool | undefined,
  ) {
    this.#buffers = buffers;
    this.#ports = ports;
    this.#wanted = wanted;
    this.#order = ports.stores.readOrder(replicas, ports.runtime.random);
    this.#events = new EventQueue(ports.runtime.timers);
    this.#signal = signal;
  }

  /** A valid copy, or undefined if no replica had one. */
  async run(): Promise<Uint8Array | undefined> {
    const cancel = (): void => this.#abort.abort();
    if (this.#signal.aborted) cancel();
    this.#signal.addEventListener("abort", cancel);
    try {
      this.#askNext();
      while (this.#causes.size < this.#order.length) {
        const event = await this.#events.next(this.#hedgeMs());
        if (event !== undefined) this.#underWay -= 1;
        if (event === undefined) this.#askNext();
        else if ("bytes" in event && this.#isValid(event.node, event.bytes)) return event.bytes;
        else if ("error" in event) this.#failed(event.node, event.error);
      }
      return undefined;
    } finally {
      this.#signal.removeEventListener("abort", cancel);
      if (this.#underWay > 0) cancel();
    }
  }

  /** Every replica says that it has no valid copy, so asking again would not help. */
  get hopeless(): boolean {
    return this.#causes.size === this.#order.length && [...this.#causes.values()].every(saysItHasNone);
  }

  /** At least one replica denied access, and all other failures were "missing" or "corrupt". */
  get isDenied(): boolean {
    const others = [...this.#causes.values()].filter((cause) => !saysItHasNone(cause));
    return others.length > 0 && others.every((cause) => codeOf(cause) === "ACCESS_DENIED");
  }

  failure(code: "ACCESS_DENIED" | "CORRUPT" | "QUORUM_UNAVAILABLE"): QdfsError {
    const causes = this.#order.map((node) => {
      const cause = this.#causes.get(node);
      return `${nodeName(node)}: ${cause === undefined ? "no answer yet" : messageOf(cause)}`;
    });
    const message = `no replica has sent a valid copy of ${this.#wanted.what} (${causes.join("; ")})`;
    return new QdfsError(code, message, { chunk: this.#wanted.chunk, causes });
  }

  #hedgeMs(): number {
    const latest = this.#order[this.#next - 1];
    return Math.max(CHUNK_HEDGE_MS, latest === undefined ? 0 : 4 * this.#ports.stores.readMs(latest));
  }

  #askNext(): void {
    const node = this.#order[this.#next];
    if (node === undefined) return;
    this.#next += 1;
    this.#underWay += 1;
    const buffers = this.#buffers;
    const allocate = buffers === undefined ? undefined : (sizeBytes: number) => buffers.take(sizeBytes);
    this.#ports.stores.get(node, this.#wanted, this.#abort.signal, allocate).then(
      (bytes) => this.#events.push({ node, bytes }),
      (error: unknown) => this.#events.push({ node, error }),
    );
  }

  #isValid(node: NodeNumber, bytes: Uint8Array): boolean {
    const { sizeBytes, checksum } = this.#wanted;
    if (bytes.length === sizeBytes && checksumOf(bytes) === checksum) return true;
    const what =
      bytes.length === sizeBytes ? "the bytes do not match their checksum" : `it sent ${bytes.length} of ${sizeBytes} bytes`;
    this.#failed(node, new QdfsError("CORRUPT", what));
    return false;
  }

  #failed(node: NodeNumber, error: unknown): void {
    if (codeOf(error) === undefined) throw error;
    this.#causes.set(node, error);
    reportBadCopy(this.#ports, node, this.#wanted, error);
    this.#askNext();
  }
}
