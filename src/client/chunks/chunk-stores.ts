/** Transfers chunks to and from DataNodes, and measures each node to decide which to read from first and which to avoid. */
import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf, sha256 } from "../../core/base/checksum.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { AllocateBytes, BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { fileOf } from "../../core/base/register-name.ts";
import { chunkPartitionOf, configurationOf, nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { requireStoredBy } from "../../core/cluster/map/receipts.ts";
import { type OnCached, readStripe, type ShardSource } from "../../core/erasure/read-stripe.ts";
import { CONTROL_CALL_MS, HEDGE_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type {
  BulkClient,
  CachedFile,
  Cancel,
  ChunkRequest,
  FindLocalFiles,
  LocalChunkFiles,
  Random,
  Receipt,
  Runtime,
} from "../../core/ports.ts";
import { type NamedChunk, partsOfId } from "../../core/wire/extents.ts";
import {
  type Configuration,
  NodeState,
  type RecordStripe,
  type Release,
  type Stripe,
} from "../../core/wire/generated/messages.ts";
import { isValidStripe, NO_HOLDER, shardName } from "../../core/wire/stripe.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Peers } from "../cluster/peers.ts";
import { HolderHistory } from "./holder-history.ts";

/** For this long, a DataNode that exceeded CHUNK_STRAGGLE_MS gets only chunks needed to reach W. Repair copies the rest later. */
const CHUNK_LAGGARD_MS = 10_000;
/** How long a closing client waits for the remaining copies of chunks that are durable at W. */
const CLOSE_TIMEOUT_MS = 1_000;
/** A chunk read that is unanswered for this long, or four times the usual time if longer, is repeated at another replica. */
export const CHUNK_HEDGE_MS = 500;
/** A shard that is unanswered for this long, or twice the usual time of a chunk if longer, is replaced by a parity shard. */
const SHARD_HEDGE_MS = 250;
/** The chunks of a failed upload are freed after this long, so that the writes in progress have ended. */
const RELEASE_AFTER_MS = 2_000;
/** The weight of the latest transfer in the smoothed time. */
const WEIGHT = 1 / 4;
/** The assumed read latency of a DataNode that has not been read from yet. */
const UNMEASURED_MS = 1;
/** The copy on this machine needs no network, so it is read unless that takes this many times as long as reading another. */
const LOCAL_ADVANTAGE = 2;
/** If a DataNode on this machine has not been read from for this long, one read measures it anew. */
const LOCAL_STALE_MS = 2_000;
/** The replica that has loaded a chunk into this machine's page cache is remembered for this many chunks. */
const CACHED_CHUNKS_MAX = 16_384;

type ShardRequest = Pick<ChunkRequest, "range" | "allocate" | "onCached">;

interface Measured {
  inFlight: number;
  /** Smoothed time of one chunk read, ms. 0 means none yet. */
  readMs: number;
  readAtMs: number;
  readsInFlight: number;
  failedAtMs: number;
  lagsUntilMs: number;
}

/**
 * How a stored chunk compares with given bytes. `too-few`: the bytes are the same, but too few replicas have them. The result is
 * also `missing` if no replica answers.
 */
export type Comparison = "same" | "too-few" | "other" | "missing";

export class ChunkStores {
  readonly #bulk: BulkClient;
  readonly #peers: Peers;
  #isClosing = false;
  readonly #holder: MapHolder;
  readonly #runtime: Runtime;
  readonly #isLocal: ((http: string) => boolean) | undefined;
  readonly #findFiles: FindLocalFiles | undefined;
  #history: HolderHistory;
  #copies = new Set<Promise<unknown>>();
  #measured = new Map<NodeNumber, Measured>();
  #cachedAt = new BoundedCache<ChunkId, NodeNumber>(CACHED_CHUNKS_MAX);
  /** The `traceparent` of the operation that moves the chunks; undefined: it is not traced. */
  #trace: string | undefined;

  constructor(
    bulk: BulkClient,
    peers: Peers,
    holder: MapHolder,
    runtime: Runtime,
    isLocal?: (http: string) => boolean,
    findFiles?: FindLocalFiles,
  ) {
    this.#bulk = bulk;
    this.#peers = peers;
    this.#holder = holder;
    this.#runtime = runtime;
    this.#isLocal = isLocal;
    this.#findFiles = findFiles;
    this.#history = new HolderHistory(runtime.clock);
  }

  get history(): HolderHistory {
    return this.#history;
  }

  /** A view of this object whose transfers carry the given trace context. */
  within(trace: string): ChunkStores {
    const stores = new ChunkStores(this.#bulk, this.#peers, this.#holder, this.#runtime, this.#isLocal, this.#findFiles);
    stores.#history = this.#history;
    stores.#copies = this.#copies;
    stores.#measured = this.#measured;
    stores.#cachedAt = this.#cachedAt;
    stores.#trace = trace;
    return stores;
  }

  /** The newest known configuration of a chunk's partition. */
  knownConfiguration(chunk: ChunkId): Configuration {
    const { map } = this.#holder;
    return configurationOf(map, chunkPartitionOf(map, chunk));
  }

  /** The same after trying to fetch number `wanted`, which `node` has adopted. */
  async seekConfiguration(chunk: ChunkId, wanted: number, node: NodeNumber): Promise<Configuration> {
    const holder = this.#holder;
    const known = () => this.knownConfiguration(chunk);
    const address = holder.map.nodes.find(({ number }) => number === node)?.grpc;
    // The first call may only join a refresh that began before the change.
    for (let tries = 0; tries < 2 && known().number < wanted; tries += 1) await holder.refresh(address);
    return known();
  }

  /** Stores one chunk, or with a `ticket` one shard, durably on one node; rejects as BulkClient.putChunk does. */
  async put(
    node: NodeNumber,
    chunk: ChunkId,
    owner: Path,
    bytes: Uint8Array,
    checksum: string,
    signal: AbortSignal,
    ticket?: string,
  ): Promise<Receipt> {
    const sentAtMs = this.#runtime.clock.monotonicMs();
    const copying = this.#counted(node, signal, () =>
      this.#traced(ticket === undefined ? "send chunk" : "send shard", node, chunk, (trace) =>
        this.#bulk.putChunk(this.#peers.http(node), chunk, owner, bytes, checksum, signal, trace, ticket),
      ),
    );
    this.#copies.add(copying);
    try {
      const receipt = await copying;
      requireStoredBy(this.#holder.map, node, receipt);
      this.#history.noteAnswer(node, "bytes", sentAtMs);
      return receipt;
    } catch (error) {
      // The node may have restarted at another address. The next try then uses it.
      if (codeOf(error) === "NODE_UNREACHABLE" || codeOf(error) === "CONFIGURATION_STALE") void this.#holder.refresh();
      throw error;
    } finally {
      this.#copies.delete(copying);
    }
  }

  /** Gives a replica the stripe of a chunk instead of its bytes (P57). Resolves with whether the replica has it on disk. */
  async record(node: NodeNumber, configuration: Configuration, record: RecordStripe): Promise<boolean> {
    const sentAtMs = this.#runtime.clock.monotonicMs();
    const recording = this.#peers.call(node, configuration, { record }, CONTROL_CALL_MS);
    this.#copies.add(recording);
    try {
      const { noted } = await recording;
      if (noted) this.#history.noteAnswer(node, "stripe", sentAtMs);
      return Boolean(noted);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      if (codeOf(error) === "CONFIGURATION_STALE") void this.#holder.refresh();
      this.#runtime.log.debug("a stripe was not recorded", { node, chunk: record.chunk, why: messageOf(error) });
      return false;
    } finally {
      this.#copies.delete(recording);
    }
  }

  /** Asks the replicas to free the chunks of an upload that has failed. If one misses this, it waits for the orphan age. */
  release(owner: Path, chunks: readonly ChunkId[]): void {
    this.#tellReplicas(chunks, { path: fileOf(owner), uploads: uploadsOf(chunks), afterMs: RELEASE_AFTER_MS });
  }

  /** Tells the replicas that the put of these chunks is still running. Returns false if the client is closing. */
  keepAlive(path: Path, chunks: readonly ChunkId[]): boolean {
    if (this.#isClosing) return false;
    if (this.#holder.map.policy.autoPurge)
      this.#tellReplicas(chunks, { path, uploads: [], afterMs: 0, running: uploadsOf(chunks) });
    return true;
  }

  #tellReplicas(chunks: readonly ChunkId[], release: Release): void {
    const { map } = this.#holder;
    const tell = async (node: NodeNumber): Promise<unknown> =>
      await this.#peers.call(node, { number: 0 }, { release }, CONTROL_CALL_MS);
    const nodes = new Set(chunks.flatMap((chunk) => replicasOf(configurationOf(map, chunkPartitionOf(map, chunk)))));
    const told = Promise.allSettled([...nodes].map(tell));
    this.#copies.add(told);
    void told.then(() => this.#copies.delete(told));
  }

  /** Waits up to CLOSE_TIMEOUT_MS for the copies in progress. Puts do not wait for their copies beyond W. */
  async finishCopies(): Promise<void> {
    this.#isClosing = true;
    if (this.#copies.size === 0) return;
    const copies = Promise.allSettled(this.#copies);
    await withTimeout(this.#runtime.timers, CLOSE_TIMEOUT_MS, copies);
  }

  /**
   * Reads a whole chunk into memory from `allocate`, and verifies it (I10): from one replica, or from the shards that the replica
   * points to. If the shards cannot be read, the replica is asked to reconstruct the chunk, because it may know their locations
   * better. Rejects as BulkClient.getChunk does, and with CORRUPT if the bytes are wrong.
   */
  async get(
    node: NodeNumber,
    wanted: NamedChunk,
    signal: AbortSignal,
    allocate?: ChunkRequest["allocate"],
    onCached?: OnCached,
    parityBuffers?: BufferPool,
  ): Promise<Uint8Array> {
    const { chunk } = wanted;
    let verified: Uint8Array | undefined;
    const fromShards = async (stripe: Stripe): Promise<Uint8Array> => {
      try {
        verified = await this.#readShards(node, wanted, stripe, { signal, allocate, onCached, parityBuffers });
        return verified;
      } catch (error) {
        if (!isOperatingFailure(error) || signal.aborted) throw error;
        this.#runtime.log.debug("the shards of a chunk could not be read", { node, chunk, why: messageOf(error) });
        return await this.#fetch("fetch chunk", node, chunk, { signal, allocate });
      }
    };
    const noteCopy = (file: CachedFile): void => {
      this.#cachedAt.set(chunk, node);
      onCached?.([file]);
    };
    const bytes = await this.#timed(node, signal, () =>
      this.#fetch("fetch chunk", node, chunk, { signal, allocate, onCached: onCached && noteCopy, readStripe: fromShards }),
    );
    const isDeferred = onCached !== undefined && bytes.length === 0; // the caller reads and verifies the cached chunk later
    if (bytes !== verified && !isDeferred) requireIntact(wanted, bytes);
    return bytes;
  }

  /** Runs the read of a chunk, and records how long it took. */
  async #timed(node: NodeNumber, signal: AbortSignal, read: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const { clock } = this.#runtime;
    const measured = this.#of(node);
    const startedMs = clock.monotonicMs();
    const isLocal = this.#isOnThisMachine(node);
    const isFirst = isLocal && this.#isStale(node);
    measured.readsInFlight += 1;
    try {
      const bytes = await this.#counted(node, signal, read);
      measured.readAtMs = clock.monotonicMs();
      measured.readMs += (measured.readAtMs - startedMs - measured.readMs) * (isFirst || measured.readMs === 0 ? 1 : WEIGHT);
      return bytes;
    } catch (error) {
      // A read that another replica has overtaken is cancelled. Without this, a hung disk would stay the first choice.
      if (isLocal && clock.monotonicMs() - startedMs >= CHUNK_HEDGE_MS) measured.failedAtMs = clock.monotonicMs();
      throw error;
    } finally {
      measured.readsInFlight -= 1;
    }
  }

  /** The files of the node, if this client can read any range of this chunk from them. */
  plainFilesOf(node: NodeNumber, name: string): LocalChunkFiles | undefined {
    const files = this.#findFiles?.(this.#peers.http(node));
    return files?.cachedFile(name, 0).path === undefined ? undefined : files;
  }

  /**
   * Reads a range of a chunk or shard, without verifying it. The node must have just allowed the caller to read it, because it is
   * not asked again if the file can be read directly. Rejects as BulkClient.getChunk does.
   */
  async getRange(
    node: NodeNumber,
    name: string,
    range: NonNullable<ChunkRequest["range"]>,
    allocate: AllocateBytes,
  ): Promise<Uint8Array> {
    const files = this.plainFilesOf(node, name);
    if (files !== undefined) {
      const bytes = allocate(range.end + 1 - range.start);
      if (files.cachedFile(name, range.start).read(bytes) || (await files.read(name, bytes, range.start))) return bytes;
    }
    return await this.#fetch("fetch range", node, name, { range, allocate });
  }

  /** Reads a shard or a range of it, without verifying it. Undefined if that fails or is late; the holder is then doubtful. */
  async getOfShard(node: NodeNumber, shard: string, request: ShardRequest): Promise<Uint8Array | undefined> {
    if (this.#offersCached(node, shard, request)) return NO_BYTES;
    const abort = new AbortController();
    const reading = this.#timed(node, abort.signal, () =>
      this.#fetch("fetch shard", node, shard, { ...request, signal: abort.signal }),
    );
    const timeoutMs = Math.max(CHUNK_HEDGE_MS, 4 * this.readMs(node));
    return await withTimeout(this.#runtime.timers, timeoutMs, reading.catch(ignoreFailure), () => {
      this.#of(node).failedAtMs = this.#runtime.clock.monotonicMs();
      abort.abort();
      return undefined;
    });
  }

  /** Calls the request's `onCached` if its bytes can be read from this machine's page cache without asking their holder. */
  #offersCached(node: NodeNumber, shard: string, { range, onCached }: ShardRequest): boolean {
    const http = onCached && this.#holder.map.nodes.find(({ number }) => number === node)?.http;
    const file = http === undefined ? undefined : this.#bulk.cachedShard?.(http, shard, range?.start ?? 0);
    if (file !== undefined) onCached?.(file);
    return file !== undefined;
  }

  /** The verified chunk, from its shards (P44). @throws as readStripe; CORRUPT also if the stripe belongs to another chunk */
  async #readShards(
    replica: NodeNumber,
    { chunk, sizeBytes, checksum }: NamedChunk,
    stripe: Stripe,
    into: Pick<ShardSource, "signal" | "allocate" | "onCached" | "parityBuffers">,
  ): Promise<Uint8Array> {
    if (!isValidStripe(stripe) || stripe.sizeBytes !== sizeBytes || stripe.checksum !== checksum)
      throw new QdfsError("CORRUPT", "the stripe does not match the file's head");
    const holderOf = (place: number): NodeNumber => stripe.holders[place] ?? NO_HOLDER;
    const hedgeMs = Math.max(SHARD_HEDGE_MS, 2 * this.readMs(replica));
    return await readStripe(chunk, stripe, {
      timers: this.#runtime.timers,
      hedgeMs,
      ...into,
      fetch: async (place, allocate, signal, onCached) => {
        const [node, shard] = [holderOf(place), shardName(chunk, stripe, place)];
        if (this.#offersCached(node, shard, { onCached })) return NO_BYTES;
        return await this.#getShard(node, shard, hedgeMs, signal, { allocate, onCached });
      },
      isDoubtful: (place) => this.isDoubtful(holderOf(place)),
      onBad: (place) => {
        this.report(holderOf(place), shardName(chunk, stripe, place));
        this.report(replica, chunk); // a holder that has never heard of the shard tells nobody
      },
    });
  }

  async #getShard(
    node: NodeNumber,
    shard: string,
    hedgeMs: number,
    signal: AbortSignal,
    into: ShardRequest,
  ): Promise<Uint8Array> {
    const { clock } = this.#runtime;
    if (!this.#holder.map.nodes.some(({ number }) => number === node)) {
      if (node !== NO_HOLDER) void this.#holder.refresh(); // the node may have joined since we fetched the map
      throw new QdfsError("NODE_UNREACHABLE", "it has no holder in the map");
    }
    const startedMs = clock.monotonicMs();
    try {
      return await this.#counted(node, signal, () => this.#fetch("fetch shard", node, shard, { signal, ...into }));
    } catch (error) {
      // Mark a slow shard holder as failed. Otherwise every chunk would wait for a hung node.
      if (clock.monotonicMs() - startedMs >= hedgeMs) this.#of(node).failedAtMs = clock.monotonicMs();
      throw error;
    }
  }

  #fetch(span: string, node: NodeNumber, name: string, request: ChunkRequest): Promise<Uint8Array> {
    return this.#traced(span, node, name, (trace) => this.#bulk.getChunk(this.#peers.http(node), name, { ...request, trace }));
  }

  /** Whether a stored chunk has exactly these bytes, by SHA-256. It asks the stores until enough of them have it. */
  async compare(
    order: readonly NodeNumber[],
    chunk: ChunkId,
    bytes: Uint8Array,
    signal: AbortSignal,
    areEnough: (holders: ReadonlySet<NodeNumber>) => boolean,
  ): Promise<Comparison> {
    const holders = new Set<NodeNumber>();
    let wanted: string | undefined;
    for (const node of order) {
      try {
        const digest = await this.#bulk.chunkDigest(this.#peers.http(node), chunk, signal);
        wanted ??= sha256(bytes);
        if (digest !== wanted) return "other";
        if (areEnough(holders.add(node))) return "same";
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
      }
    }
    return holders.size > 0 ? "too-few" : "missing";
  }

  /** Reports a bad or missing chunk to a node. Best effort: the caller does not wait for the result. */
  report(node: NodeNumber, chunk: ChunkId): void {
    this.#runtime.log.debug("the copy of a chunk is bad or missing", { node, chunk });
    this.#bulk.reportChunk(this.#peers.http(node), chunk).catch(() => {});
  }

  /**
   * Sorts `replicas` by latency and requests in flight, best first. Nodes that failed or lagged recently come last. Of several
   * replicas on this machine, the one that has cached `chunk` comes first, or the page cache would hold each of its copies.
   */
  readOrder(replicas: readonly NodeNumber[], random: Random, chunk?: ChunkId): readonly NodeNumber[] {
    const nowMs = this.#runtime.clock.monotonicMs();
    const local = replicas.filter((node) => this.#isOnThisMachine(node));
    const cachedAt = chunk !== undefined && local.length > 1 ? this.#cachedAt.get(chunk) : undefined;
    const scored = replicas.map((node) => {
      const { inFlight, readMs, lagsUntilMs } = this.#of(node);
      const bad = this.#hasFailed(node) || nowMs < lagsUntilMs;
      if (local.length === 1 && node === local[0]) return { node, bad: bad || this.lags(node), score: this.#localScore(node) };
      if (node === cachedAt) return { node, bad: bad || this.lags(node), score: 0 };
      // The random factor spreads chunks over equally good stores, and makes sure that each is asked now and then.
      const score = (readMs || UNMEASURED_MS) * (1 + inFlight + this.#holder.inFlightHint(node)) * (0.75 + random.unit() / 2);
      return { node, bad, score };
    });
    return scored.sort((a, b) => Number(a.bad) - Number(b.bad) || a.score - b.score).map(({ node }) => node);
  }

  /** Requests in flight do not count here: the page cache has no queue, and a disk's queue shows in the time of its reads. */
  #localScore(node: NodeNumber): number {
    const { readMs, readAtMs, readsInFlight, failedAtMs } = this.#of(node);
    if (readsInFlight === 0 && this.#isStale(node)) return 0;
    // After a failure, only one read at a time tries the node.
    return failedAtMs > readAtMs ? Number.POSITIVE_INFINITY : readMs / LOCAL_ADVANTAGE;
  }

  #isStale(node: NodeNumber): boolean {
    const { readMs, readAtMs } = this.#of(node);
    // The reads that measure a slow disk take at most a twentieth of the time.
    return this.#runtime.clock.monotonicMs() - readAtMs >= Math.max(LOCAL_STALE_MS, 20 * readMs);
  }

  #isOnThisMachine(node: NodeNumber): boolean {
    return this.#isLocal?.(this.#peers.http(node)) ?? false;
  }

  /** How long failed transfers are retried. It can change during a transfer. */
  get retryTimeoutMs(): number {
    return this.#holder.retryTimeoutMs;
  }

  readMs(node: NodeNumber): number {
    return this.#of(node).readMs;
  }

  /** Marks a node as slow. For CHUNK_LAGGARD_MS it then receives a chunk only if that is needed to reach W. */
  markLaggard(node: NodeNumber): void {
    this.#of(node).lagsUntilMs = this.#runtime.clock.monotonicMs() + CHUNK_LAGGARD_MS;
  }

  lags(node: NodeNumber): boolean {
    if (nodeOf(this.#holder.map, node).state === NodeState.DOWN) return true;
    return this.#runtime.clock.monotonicMs() < this.#of(node).lagsUntilMs;
  }

  /** Whether the node is down, or has recently been slow or failed a transfer. */
  isDoubtful(node: NodeNumber): boolean {
    return this.lags(node) || this.#hasFailed(node);
  }

  #hasFailed(node: NodeNumber): boolean {
    return this.#runtime.clock.monotonicMs() < this.#of(node).failedAtMs + CHUNK_LAGGARD_MS;
  }

  async #counted<Result>(node: NodeNumber, signal: AbortSignal, transfer: () => Promise<Result>): Promise<Result> {
    const measured = this.#of(node);
    measured.inFlight += 1;
    const startedMs = this.#runtime.clock.monotonicMs();
    const check = (): Cancel => {
      const dueMs = this.#runtime.clock.monotonicMs() + QUORUM_TIMEOUT_MS;
      return this.#runtime.timers.after(QUORUM_TIMEOUT_MS, () => {
        // A late timer shows that this machine is overloaded, even before any transfer has succeeded.
        if (this.#runtime.clock.monotonicMs() - dueMs >= HEDGE_MS) this.#holder.noteSlow();
        this.#holder.suspectNode(node);
        cancel = check();
      });
    };
    let cancel = check();
    try {
      const result = await transfer();
      if (this.#runtime.clock.monotonicMs() - startedMs >= QUORUM_TIMEOUT_MS) this.#holder.noteSlow();
      return result;
    } catch (error) {
      if (signal.aborted) throw error;
      measured.failedAtMs = this.#runtime.clock.monotonicMs();
      this.#holder.suspectNode(node);
      throw error;
    } finally {
      cancel();
      measured.inFlight -= 1;
    }
  }

  #traced<Result>(
    name: string,
    node: NodeNumber,
    chunk: ChunkId,
    transfer: (trace?: string) => Promise<Result>,
  ): Promise<Result> {
    const { tracer, rest } = this.#runtime;
    rest.use("a chunk is transferred");
    if (this.#trace === undefined || tracer === undefined) return transfer(this.#trace);
    const attributes = { "qdfs.node": nodeName(node), "qdfs.chunk": chunk };
    return tracer.during({ name, kind: "client", parent: this.#trace, attributes }, transfer);
  }

  #of(node: NodeNumber): Measured {
    let measured = this.#measured.get(node);
    if (measured === undefined) {
      const never = Number.NEGATIVE_INFINITY;
      measured = { inFlight: 0, readMs: 0, readAtMs: never, readsInFlight: 0, failedAtMs: never, lagsUntilMs: 0 };
      this.#measured.set(node, measured);
    }
    return measured;
  }
}

/** @throws QdfsError CORRUPT unless the bytes have the size and the checksum that the head gives for the chunk */
function requireIntact({ sizeBytes, checksum }: NamedChunk, bytes: Uint8Array): void {
  if (bytes.length !== sizeBytes) throw new QdfsError("CORRUPT", `it sent ${bytes.length} of ${sizeBytes} bytes`);
  if (checksumOf(bytes) !== checksum) throw new QdfsError("CORRUPT", "the bytes do not match their checksum");
}

function uploadsOf(chunks: readonly ChunkId[]): readonly string[] {
  return [...new Set(chunks.map((chunk) => partsOfId(chunk).upload))];
}
