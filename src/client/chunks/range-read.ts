/**
 * Reads a range of a chunk without the rest of it. The blocks that contain the range arrive on the session, and each is verified
 * against the checksum that its DataNode has derived from the whole chunk (I10).
 *
 * A replica without a copy sends its stripe, and the range is read from the data shards that contain it. If such a shard is
 * unavailable, the same range of k other shards is decoded.
 *
 * Each node is asked only once. If that is not enough, the caller downloads the whole chunk. That path has the retries and the
 * error messages, and it works with DataNodes of earlier releases, which do not know this request.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import { codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../base/ids.ts";
import { replicasOf } from "../../cluster/map.ts";
import { decodeData } from "../../erasure/reed-solomon.ts";
import { MIB } from "../../limits.ts";
import type { Runtime } from "../../ports.ts";
import { areIntact, RANGE_REQUEST_BYTES_MAX } from "../../wire/blocks.ts";
import type { NamedChunk } from "../../wire/extents.ts";
import type { ReadBlocks, Stripe } from "../../wire/messages.ts";
import { checksumOfShard, isValidStripe, NO_HOLDER, shardBytesOf, shardName } from "../../wire/stripe.ts";
import { askWithHedging } from "../cluster/ask.ts";
import type { BadCopyReports } from "../cluster/bad-copy-reports.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { Peers } from "../cluster/peers.ts";
import type { Router } from "../cluster/router.ts";
import type { ChunkStores } from "./chunk-stores.ts";

/** A longer range of one chunk is read as the whole chunk. This limits the requests that one range has in flight. */
const RANGE_BYTES_MAX = 4 * MIB;
/** If a replica has not answered within this time, the next one is asked, too. */
const HEDGE_MS = 250;
/** How long all replicas together may take. */
const REPLICAS_TIMEOUT_MS = 3_000;
/** How long the holder of a shard may take, before another shard is used. */
const SHARD_TIMEOUT_MS = 1_000;

export interface RangePorts {
  readonly stores: ChunkStores;
  readonly peers: Peers;
  readonly router: Router;
  readonly holder: MapHolder;
  readonly runtime: Runtime;
  readonly badCopies: BadCopyReports;
}

/** Bytes start … end (inclusive) of a chunk that the file `owner` names. */
interface ChunkRange extends NamedChunk {
  readonly owner: Path;
  readonly start: number;
  readonly end: number;
}

/** Whether the range is at most half of its chunk. A longer one takes less CPU time as a whole chunk over HTTP. */
export function isWorthRanging({ start, end, sizeBytes }: ChunkRange): boolean {
  return end + 1 - start <= Math.min(sizeBytes / 2, RANGE_BYTES_MAX);
}

/** The verified range, in one of `buffers` or in new memory. Returns undefined if the whole chunk has to be read instead. */
export async function readRange(ports: RangePorts, wanted: ChunkRange, buffers?: BufferPool): Promise<Uint8Array | undefined> {
  const order = ports.router.readOrder(replicasOf(await ports.holder.configurationOfChunk(wanted.chunk)));
  const sizeBytes = wanted.end + 1 - wanted.start;
  const target = buffers?.take(sizeBytes) ?? new Uint8Array(sizeBytes);
  const reads: Promise<void>[] = [];
  for (let at = 0; at < sizeBytes; at += RANGE_REQUEST_BYTES_MAX)
    reads.push(readPiece(ports, wanted, order, wanted.start + at, target.subarray(at, at + RANGE_REQUEST_BYTES_MAX)));
  try {
    await Promise.all(reads);
    return target;
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    ports.runtime.log.debug("a range could not be read without its chunk", { chunk: wanted.chunk, why: messageOf(error) });
    return undefined; // `target` is not reused, because the other pieces may still write to it
  }
}

/** Fills `target` with the chunk's bytes from `start` on. */
async function readPiece(
  ports: RangePorts,
  wanted: ChunkRange,
  order: readonly NodeNumber[],
  start: number,
  target: Uint8Array,
): Promise<void> {
  const asked = { name: wanted.chunk, checksum: wanted.checksum, start, sizeBytes: target.length };
  const { node, answer } = await askWithHedging({
    order,
    hedge: HEDGE_MS,
    budgetMs: REPLICAS_TIMEOUT_MS,
    runtime: ports.runtime,
    what: "the ranged read",
    ask: (replica, timeoutMs) =>
      requestRange(ports, replica, asked, timeoutMs).catch((error: unknown) => {
        reportBadCopy(ports, replica, wanted, error);
        throw error;
      }),
  });
  if (answer instanceof Uint8Array) return target.set(answer);
  if (!isValidStripe(answer) || answer.sizeBytes !== wanted.sizeBytes || answer.checksum !== wanted.checksum)
    throw new QdfsError("CORRUPT", "the stripe does not match the file's head");
  // Only the whole chunk shows whether a writer's shards match the file's head (P58).
  if (answer.unchecked) throw new QdfsError("WRONG_STATE", "the shards of the chunk are not checked yet");
  await new StripeRanges(ports, wanted.chunk, answer, node).fill(start, target);
}

/** The verified range from one node, or the stripe that it has instead of a copy. @throws QdfsError CORRUPT; as Session.call */
async function requestRange(
  { peers }: RangePorts,
  node: NodeNumber,
  asked: ReadBlocks,
  timeoutMs: number,
): Promise<Uint8Array | Stripe> {
  const { blocks } = await peers.call(node, { number: 0 }, { blocks: asked }, timeoutMs);
  if (blocks?.stripe) return blocks.stripe;
  if (blocks && areIntact(blocks)) {
    const from = asked.start % blocks.blockBytes;
    const bytes = blocks.content.subarray(from, from + asked.sizeBytes);
    if (bytes.length === asked.sizeBytes) return bytes;
  }
  throw new QdfsError("CORRUPT", "the blocks are incomplete, or do not match their checksums");
}

/** Reads ranges of an erasure-coded chunk from its shards. */
class StripeRanges {
  readonly #ports: RangePorts;
  readonly #chunk: ChunkId;
  readonly #stripe: Stripe;
  /** The replica that has sent the stripe. */
  readonly #replica: NodeNumber;

  constructor(ports: RangePorts, chunk: ChunkId, stripe: Stripe, replica: NodeNumber) {
    this.#ports = ports;
    this.#chunk = chunk;
    this.#stripe = stripe;
    this.#replica = replica;
  }

  /** Fills `target` with the chunk's bytes from `start` on. @throws QdfsError QUORUM_UNAVAILABLE: too few shards were read */
  async fill(start: number, target: Uint8Array): Promise<void> {
    const shardBytes = shardBytesOf(this.#stripe);
    const reads: Promise<void>[] = [];
    for (let at = 0; at < target.length; ) {
      const offset = (start + at) % shardBytes;
      const part = target.subarray(at, at + shardBytes - offset);
      reads.push(this.#fillFrom(Math.floor((start + at) / shardBytes), offset, part));
      at += part.length;
    }
    await Promise.all(reads);
  }

  /** Fills `target` with a range of the data shard at `place`. The code works byte by byte, so a range can be decoded alone. */
  async #fillFrom(place: number, offset: number, target: Uint8Array): Promise<void> {
    const direct = await this.#read(place, offset, target.length);
    if (direct !== undefined) return target.set(direct);
    const unasked = [...this.#stripe.holders.keys()].filter((other) => other !== place);
    const known = new Map<number, Uint8Array>();
    const readAnother = async (): Promise<void> => {
      for (let other = unasked.shift(); other !== undefined; other = unasked.shift()) {
        const bytes = await this.#read(other, offset, target.length);
        if (bytes !== undefined) return void known.set(other, bytes);
      }
      throw new QdfsError("QUORUM_UNAVAILABLE", `fewer than ${this.#stripe.k} shards could be read`);
    };
    await Promise.all(Array.from({ length: this.#stripe.k }, readAnother));
    decodeData(known, new Map([[place, target]]));
  }

  /** A verified range of one shard, or undefined if its holder does not provide it. */
  async #read(place: number, start: number, sizeBytes: number): Promise<Uint8Array | undefined> {
    const { holder, peers, stores } = this.#ports;
    const node = this.#stripe.holders[place] ?? NO_HOLDER;
    if (!holder.map.nodes.some(({ number }) => number === node)) {
      if (node !== NO_HOLDER) void holder.refresh(); // the node may have joined since we fetched the map
      return undefined;
    }
    if (peers.session(node).state === "silent") return undefined;
    const name = shardName(this.#chunk, this.#stripe, place);
    try {
      const asked = { name, checksum: checksumOfShard(name), start, sizeBytes };
      const answer = await requestRange(this.#ports, node, asked, SHARD_TIMEOUT_MS);
      return answer instanceof Uint8Array ? answer : undefined;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      if (saysItHasNone(error)) {
        stores.report(node, name);
        stores.report(this.#replica, this.#chunk); // a holder that has never heard of the shard tells nobody
      }
      return undefined;
    }
  }
}

/**
 * If the error means that a replica's copy is damaged or missing, tells the replica to check it. If the replica does not know the
 * chunk, it is also told to check the file that owns the chunk.
 */
export function reportBadCopy({ stores, badCopies }: RangePorts, node: NodeNumber, wanted: ChunkRange, error: unknown): void {
  if (saysItHasNone(error)) stores.report(node, wanted.chunk);
  if (codeOf(error) === "NOT_FOUND") badCopies.bad(node, wanted.owner);
}

export function saysItHasNone(error: unknown): boolean {
  const code = codeOf(error);
  return code === "CORRUPT" || code === "NOT_FOUND";
}
