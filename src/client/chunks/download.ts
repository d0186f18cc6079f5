/**
 * Downloads the chunks of a version, in order. A few are fetched ahead (download-window.ts).
 * Each is verified against its checksum in the head
 * before any of it is passed on (I10). If a copy is missing, slow or corrupt, the next replica is asked, and the store with the
 * bad copy is told. Of a chunk that is only needed in part, just that range is read (range-read.ts). A large chunk with
 * an erasure code is read as several ranges. A compressed chunk is decompressed before the cache or the reader gets it.
 */

import type { ByteRange } from "../../core/base/byte-range.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { assert, codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { type BufferPool, copyOf } from "../../core/base/memory/buffer-pool.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import type { OnCached } from "../../core/erasure/read-stripe.ts";
import { KIB, RETRY_BASE_MS, RETRY_MAX_MS, TRANSFER_BUFFER_BYTES_MAX, UNAVAILABLE_TIMEOUT_MS } from "../../core/limits.ts";
import type { CachedChunk, CacheUse, ZeroCopyBytes, ZeroCopySource } from "../../core/ports.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import { chunksFrom, type NamedChunk } from "../../core/wire/extents.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { CHUNK_HEDGE_MS } from "./chunk-stores.ts";
import { readCompressedChunk, readCompressedRange } from "./compressed-read.ts";
import { type DeferredSpan, DownloadWindow } from "./download-window.ts";
import {
  type ChunkRange,
  isWorthRanging,
  type RangePorts,
  readRange,
  reportBadCopy,
  saysItHasNone,
  spanBytesMax,
} from "./range-read.ts";
import { isZeros } from "./zeros.ts";

export type DownloadPorts = RangePorts;

/** A range of one chunk, and how its reader uses the cache. */
export interface ChunkRead extends ByteRange, CacheUse {
  /** The reader is not expected to need the rest of the chunk, so only the range may be fetched. */
  readonly isIsolated?: boolean;
}

/** Each shard takes its own pipe and mapping, which cost more than copying a smaller one. */
const ZERO_COPY_SHARD_BYTES_MIN = 256 * KIB;

/** A placeholder signal for reads that cannot be aborted. */
const NEVER_ABORTED = new AbortController().signal;

/** A chunk to download. `start` and `end` select the wanted bytes within the chunk. */
interface ChunkToGet extends ChunkRange, ChunkRead {
  readonly onCached?: OnCached;
  /** How an error message begins: `chunk 3 of /big`. */
  readonly what: string;
}

export interface DownloadOptions<Pages extends ZeroCopyBytes = never> {
  readonly range?: ByteRange;
  /** Reuse memory: a yielded piece is overwritten once the next one is requested, also if there is none. */
  readonly passing?: boolean;
  /** With `passing`: chunks in the page cache are yielded as zero-copy bytes, of which the reader takes all that are left. */
  readonly zeroCopy?: ZeroCopySource<Pages> | undefined;
}

/**
 * The verified content, or a range of it. Only the chunks in the range are fetched. The checksum of the whole file is not
 * computed again: the head has a checksum for every chunk, and the writer computed both from the same bytes.
 * @throws QdfsError CORRUPT: no replica has a valid copy; QUORUM_UNAVAILABLE: a replica or the newest map is out of reach;
 * ACCESS_DENIED
 */
export async function* download<Pages extends ZeroCopyBytes = never>(
  ports: DownloadPorts,
  path: Path,
  version: Version,
  { range, passing = false, zeroCopy }: DownloadOptions<Pages>,
): AsyncGenerator<Uint8Array | Pages, undefined> {
  assert(version.extents.length > 0, "what is downloaded is in chunks");
  const start = range?.start ?? 0;
  const end = range?.end ?? version.sizeBytes - 1;
  const { downloads: memory, wholeChunks } = ports.limits;
  const buffers = passing ? memory.buffers : undefined;
  const isDirect = buffers !== undefined && ports.chunkCache === undefined;
  const window: DownloadWindow<Pages> = new DownloadWindow({
    memory,
    buffers,
    start,
    end,
    clock: ports.runtime.clock,
    timers: ports.runtime.timers,
    mayExceedWindow: isDirect,
    chunks: chunksFrom(version, start),
    spanBytesMax: (chunk, from) => spanBytesMax(ports, chunk, from, { start, end }),
    fetch: (chunk, start, end, signal) => {
      const what = `chunk ${chunk.index} of ${path}`;
      const wanted = { ...chunk, start, end, isIsolated: true, owner: path, what, download: window };
      const mayDefer = isDirect && chunk.sizeBytes <= TRANSFER_BUFFER_BYTES_MAX && chunk.compressedBytes === undefined;
      return mayDefer ? getOrDefer(ports, wanted, signal, buffers, zeroCopy) : getChunk(ports, wanted, signal, buffers);
    },
  });
  try {
    yield* window.pieces();
  } finally {
    wholeChunks.forget(window);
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

/**
 * Like `getChunk`, but a chunk in this machine's page cache is read only when the reader reaches it. It is then read, verified
 * and sent while it is in the CPU's cache, which takes a third less CPU time than reading ahead.
 */
async function getOrDefer<Pages>(
  ports: DownloadPorts,
  wanted: ChunkToGet,
  signal: AbortSignal,
  buffers: BufferPool,
  zeroCopy: ZeroCopySource<Pages> | undefined,
): Promise<Uint8Array | DeferredSpan<Pages>> {
  let found: readonly [cached: CachedChunk, start: number] | undefined;
  const onCachedSections = (cached: CachedChunk, start: number): void => {
    found = [cached, start];
  };
  const onCached: OnCached = (files) => {
    const isIntact = (bytes: Uint8Array): boolean => checksumOf(bytes) === wanted.checksum;
    found = [{ files, fileStart: 0, sizeBytes: wanted.sizeBytes, isIntact }, wanted.start];
  };
  const fetched = await getChunk(
    ports,
    { ...wanted, ...(isWorthRanging(wanted) ? { onCachedSections } : { onCached }) },
    signal,
    buffers,
  );
  if (fetched.length > 0 || found === undefined) return fetched;
  const [cached, start] = found;
  const { files, sizeBytes } = cached;
  const end = start + wanted.end - wanted.start;
  const read = async (): Promise<Uint8Array> => {
    const bytes = buffers.take(sizeBytes);
    const fileBytes = Math.ceil(sizeBytes / files.length);
    const isRead = files.every((file, place) => file.read(bytes.subarray(place * fileBytes, (place + 1) * fileBytes)));
    if (isRead && cached.isIntact(bytes)) return bytes.subarray(start, end + 1);
    buffers.give(bytes);
    return await getChunk(ports, wanted, signal, buffers); // it also reports a damaged copy
  };
  const hasSmallShards = files.length > 1 && sizeBytes / files.length < ZERO_COPY_SHARD_BYTES_MIN;
  return { read, zeroCopy: () => (hasSmallShards ? undefined : zeroCopy?.(cached, start, end)) };
}

/** The wanted part of a chunk, through the cache if there is one. */
async function getChunk(
  ports: DownloadPorts,
  wanted: ChunkToGet,
  signal: AbortSignal,
  buffers: BufferPool | undefined,
): Promise<Uint8Array> {
  const { owner, start, end, mayBorrow, isStreamed, isLastUse, download } = wanted;
  if (isZeros(wanted)) return buffers?.take(end + 1 - start).fill(0) ?? new Uint8Array(end + 1 - start);
  const isCompressed = wanted.compressedBytes !== undefined;
  const fetchStored = (stored: ChunkToGet, into: BufferPool | undefined) => fetchChunk(ports, stored, signal, into);
  const fetch = (into: BufferPool | undefined) =>
    isCompressed ? readCompressedChunk(ports, wanted, into, fetchStored) : fetchStored(wanted, into);
  const isRanged = wanted.isIsolated && isWorthRanging(wanted);
  const readPart = isCompressed ? readCompressedRange : readRange;
  const fetchRange = isRanged ? (into: BufferPool | undefined) => readPart(ports, wanted, into) : undefined;
  const { wholeChunks } = ports.limits;
  // A download has taken memory only for its range. If the whole chunk has to be fetched, that needs more.
  const isLimited = isRanged && download !== undefined;
  if (ports.chunkCache !== undefined) {
    const limited = isLimited ? (into: BufferPool) => wholeChunks.during(wanted.sizeBytes, () => fetch(into)) : fetch;
    return await ports.chunkCache.read(owner, wanted, {
      start,
      end,
      mayBorrow,
      isStreamed,
      isLastUse,
      buffers,
      signal,
      fetch: limited,
      fetchRange,
    });
  }
  const isKept = isLimited && wholeChunks.has(download, wanted.chunk);
  const range = fetchRange === undefined || isKept ? undefined : await fetchRange(buffers);
  if (range !== undefined) return range;
  if (!isLimited) return (await fetch(buffers)).subarray(start, end + 1);
  const copy = (whole: Uint8Array) => copyOf(whole.subarray(start, end + 1), buffers?.take.bind(buffers));
  return await wholeChunks.get({ ...wanted, download, signal }, () => fetch(undefined), copy);
}

/** After this many retries at all replicas of a chunk, they are asked once to check their copies. */
const ROUNDS_BEFORE_REPORT = 3;

/** Fetches one valid copy from any replica. Unreachable replicas are retried until the client's retry timeout. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this retry loop handles each kind of failure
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
    // A DataNode does not notice a read error while the kernel sends its file: the connection just ends. So it is asked to check.
    if (tries === ROUNDS_BEFORE_REPORT && !signal.aborted)
      for (const node of replicasOf(configuration)) ports.stores.report(node, wanted.chunk);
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
    this.#order = ports.stores.readOrder(replicas, ports.runtime.random, wanted.chunk);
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
        else if ("bytes" in event) return event.bytes;
        else this.#failed(event.node, event.error);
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
    const leastMs = CHUNK_HEDGE_MS * Math.ceil(this.#wanted.sizeBytes / TRANSFER_BUFFER_BYTES_MAX);
    return Math.max(leastMs, latest === undefined ? 0 : 4 * this.#ports.stores.readMs(latest));
  }

  #askNext(): void {
    const node = this.#order[this.#next];
    if (node === undefined) return;
    this.#next += 1;
    this.#underWay += 1;
    const buffers = this.#buffers;
    const allocate = buffers === undefined ? undefined : (sizeBytes: number) => buffers.take(sizeBytes);
    const { onCached } = this.#wanted;
    this.#ports.stores.get(node, this.#wanted, this.#abort.signal, allocate, onCached, this.#ports.limits.downloads.buffers).then(
      (bytes) => this.#events.push({ node, bytes }),
      (error: unknown) => this.#events.push({ node, error }),
    );
  }

  #failed(node: NodeNumber, error: unknown): void {
    if (!isOperatingFailure(error)) throw error;
    this.#causes.set(node, error);
    reportBadCopy(this.#ports, node, this.#wanted, error);
    this.#askNext();
  }
}
