/**
 * Reads a chunk from its shards, for clients and DataNodes. The data shards are fetched straight into the chunk's memory, so
 * usually nothing is decoded or copied. For each one that is late, missing or damaged, a parity shard is fetched. The chunk is
 * verified against the stripe (P44). Single shards are verified only to find a damaged one, and before they are decoded.
 */
import { NO_BYTES } from "../base/bytes.ts";
import { checksumOf } from "../base/checksum.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../base/errors.ts";
import type { ChunkId } from "../base/ids.ts";
import type { BufferPool } from "../base/memory/buffer-pool.ts";
import type { CachedFile, ChunkRequest, Timers } from "../ports.ts";
import { EventQueue } from "../routing/event-queue.ts";
import type { Stripe } from "../wire/generated/messages.ts";
import { shardBytesOf } from "../wire/stripe.ts";
import { decodeData } from "./reed-solomon.ts";

type Allocate = (sizeBytes: number) => Uint8Array;

/** Gets the files of a chunk that is in this machine's page cache: one copy, or the data shards in order. */
export type OnCached = (files: readonly CachedFile[]) => void;

export interface ShardSource {
  readonly timers: Timers;
  /** If no shard arrives for this long, other shards are requested in place of the late ones. */
  readonly hedgeMs: number;
  /**
   * The shard of a place, in memory from `allocate`. Rejects with NOT_FOUND or CORRUPT only if it is certainly not there.
   * `onCached`: see ChunkRequest.
   */
  readonly fetch: (
    place: number,
    allocate: Allocate,
    signal: AbortSignal,
    onCached?: ChunkRequest["onCached"],
  ) => Promise<Uint8Array>;
  /** If all data shards are in the page cache, this is called, and the result is empty. The caller reads and verifies them. */
  readonly onCached?: OnCached | undefined;
  /** Whether the holder of this place is unlikely to answer. Such holders are asked last. */
  readonly isDoubtful: (place: number) => boolean;
  /** Called when the shard of this place is missing or damaged. */
  readonly onBad: (place: number) => void;
  /** Memory for k shards. After a failure, or if the result is elsewhere, late transfers may still write to it. */
  readonly allocate?: Allocate | undefined;
  /** Lends the memory for parity shards. The page faults of new memory would cost more than the decoding. */
  readonly parityBuffers?: Pick<BufferPool, "take" | "give"> | undefined;
  /** Aborts the transfers, so that the read fails. */
  readonly signal?: AbortSignal;
}

type Shard = readonly [place: number, bytes: Uint8Array];

type Event = { readonly place: number } & (
  | { readonly bytes: Uint8Array }
  | { readonly file: CachedFile }
  | { readonly error: unknown }
);

/**
 * The verified bytes of the chunk.
 * @throws QdfsError CORRUPT: fewer than k good shards exist; QUORUM_UNAVAILABLE: fewer than k are within reach
 */
export async function readStripe(chunk: ChunkId, stripe: Stripe, source: ShardSource): Promise<Uint8Array> {
  const { k } = stripe;
  const shardBytes = shardBytesOf(stripe);
  let memory: Uint8Array | undefined;
  const whole = (): Uint8Array => (memory ??= source.allocate?.(k * shardBytes) ?? new Uint8Array(k * shardBytes));
  const partOf = (place: number): Uint8Array => whole().subarray(place * shardBytes, (place + 1) * shardBytes);
  const unasked = [...stripe.holders.keys()].sort((a, b) => Number(source.isDoubtful(a)) - Number(source.isDoubtful(b)));
  const events = new EventQueue<Event>(source.timers);
  const abort = new AbortController();
  const pending = new Set<number>();
  const good = new Map<number, Uint8Array>();
  /** The shards that have arrived, and have not been compared with their checksums. */
  const unverified = new Map<number, Uint8Array>();
  /** The data shards that are in the page cache, and have not been read. */
  const cached = new Map<number, CachedFile>();
  const failures = new Map<number, unknown>();

  const fetch = (place: number, mayDefer: boolean): void => {
    const allocate: Allocate = (sizeBytes) => {
      if (sizeBytes !== shardBytes) return new Uint8Array(sizeBytes);
      return place < k ? partOf(place) : (source.parityBuffers?.take(sizeBytes) ?? new Uint8Array(sizeBytes));
    };
    let file: CachedFile | undefined;
    const onCached = (found: CachedFile): void => {
      file = found;
    };
    pending.add(place);
    source.fetch(place, allocate, abort.signal, mayDefer ? onCached : undefined).then(
      (bytes) => events.push(file === undefined ? { place, bytes } : { place, file }),
      (error: unknown) => events.push({ place, error }),
    );
  };
  const ask = (count: number): void => {
    for (const place of unasked.splice(0, count)) fetch(place, place < k && source.onCached !== undefined);
  };
  const lackingCount = (): number => k - good.size - unverified.size - cached.size;
  const readCached = (): void => {
    for (const [place, file] of cached) {
      if (file.read(partOf(place))) unverified.set(place, partOf(place));
      else fetch(place, false);
    }
    cached.clear();
  };
  const failed = (place: number, error: unknown): void => {
    if (!isOperatingFailure(error)) throw error;
    failures.set(place, error);
    if (isCertain(error)) source.onBad(place);
    if (!abort.signal.aborted) ask(1);
  };
  const note = (event: Event): void => {
    pending.delete(event.place);
    if ("error" in event) failed(event.place, event.error);
    else if ("file" in event) cached.set(event.place, event.file);
    else unverified.set(event.place, event.bytes);
  };
  const verifyShards = (): void => {
    for (const [place, bytes] of unverified) {
      if (isIntact(stripe, place, bytes)) good.set(place, bytes);
      else failed(place, new QdfsError("CORRUPT", "the bytes do not match their checksum"));
    }
    unverified.clear();
  };
  const cancel = (): void => abort.abort();

  try {
    if (source.signal?.aborted) cancel();
    source.signal?.addEventListener("abort", cancel);
    ask(k);
    while (good.size < k && pending.size > 0) {
      const event = await events.next(source.hedgeMs);
      if (event === undefined) {
        ask(lackingCount());
        continue;
      }
      note(event);
      if (lackingCount() > 0 && pending.size > 0) continue;
      if (cached.size === k) {
        source.onCached?.([...cached].sort(([one], [other]) => one - other).map(([, file]) => file));
        return NO_BYTES;
      }
      readCached();
      const joined = areDataShards(stripe, unverified) ? assemble(stripe, unverified, whole()) : undefined;
      if (joined !== undefined) return joined;
      verifyShards();
    }
  } finally {
    source.signal?.removeEventListener("abort", cancel);
    if (pending.size > 0) cancel();
  }
  if (good.size < k) throw tooFewShards(chunk, stripe, good.size, failures);

  const mayBeOverwritten = [...pending].some((place) => place < k); // by a late transfer
  const bytes = assemble(stripe, good, mayBeOverwritten ? new Uint8Array(k * shardBytes) : whole());
  for (const [place, shard] of good) if (place >= k) source.parityBuffers?.give(shard);
  if (bytes !== undefined) return bytes;
  if (stripe.unchecked && [...good.keys()].some((place) => place >= k)) return await readAroundParity(chunk, stripe, source);
  throw wrongShards(chunk);
}

/**
 * Reads a chunk whose unchecked parity has given wrong bytes (P58). The data shard that it replaced may only have been late or
 * out of reach, and other parity shards may be right, so the chunk is not lost yet.
 */
async function readAroundParity(chunk: ChunkId, stripe: Stripe, source: ShardSource): Promise<Uint8Array> {
  const { k } = stripe;
  const signal = source.signal ?? new AbortController().signal;
  const unreachable: string[] = [];
  const fetchAll = async (places: readonly number[]): Promise<readonly Shard[]> => {
    const fetch = async (place: number): Promise<Shard[]> => {
      try {
        const bytes = await source.fetch(place, (sizeBytes) => new Uint8Array(sizeBytes), signal);
        if (isIntact(stripe, place, bytes)) return [[place, bytes]];
      } catch (error) {
        if (!isOperatingFailure(error)) throw error;
        if (!isCertain(error)) unreachable.push(`shard ${place}: ${messageOf(error)}`);
      }
      return [];
    };
    return (await Promise.all(places.map(fetch))).flat();
  };
  const places = [...stripe.holders.keys()];
  const data = await fetchAll(places.slice(0, k));
  const parity = data.length < k ? await fetchAll(places.slice(k)) : [];
  const whole = new Uint8Array(k * shardBytesOf(stripe));
  for (const chosen of subsetsOf(parity, k - data.length)) {
    const bytes = assemble(stripe, new Map([...data, ...chosen]), whole);
    if (bytes !== undefined) return bytes;
  }
  if (unreachable.length === 0) throw wrongShards(chunk);
  const why = `chunk ${chunk} has wrong parity, and other shards cannot be read now (${unreachable.join("; ")})`;
  throw new QdfsError("QUORUM_UNAVAILABLE", why, { chunk });
}

/** Puts the chunk together in `whole` from exactly k shards. Undefined if the result does not match the chunk's checksum. */
function assemble(stripe: Stripe, shards: ReadonlyMap<number, Uint8Array>, whole: Uint8Array): Uint8Array | undefined {
  const shardBytes = shardBytesOf(stripe);
  const lacking = new Map<number, Uint8Array>();
  for (let place = 0; place < stripe.k; place += 1) {
    const [bytes, part] = [shards.get(place), whole.subarray(place * shardBytes, (place + 1) * shardBytes)];
    if (bytes === undefined) lacking.set(place, part);
    else if (bytes.buffer !== part.buffer) part.set(bytes);
  }
  if (lacking.size > 0) decodeData(shards, lacking);
  const bytes = whole.subarray(0, stripe.sizeBytes);
  return checksumOf(bytes) === stripe.checksum ? bytes : undefined;
}

/** All ways to choose `count` of the items. There are at most six for the parity shards of a stripe. */
function subsetsOf<T>(items: readonly T[], count: number): readonly (readonly T[])[] {
  if (count === 0) return [[]];
  return items.flatMap((item, at) => subsetsOf(items.slice(at + 1), count - 1).map((rest) => [item, ...rest]));
}

/** Whether these are exactly the k data shards, each with the right size. */
function areDataShards(stripe: Stripe, shards: ReadonlyMap<number, Uint8Array>): boolean {
  return (
    shards.size === stripe.k && [...shards].every(([place, { length }]) => place < stripe.k && length === shardBytesOf(stripe))
  );
}

function isIntact(stripe: Stripe, place: number, bytes: Uint8Array): boolean {
  return bytes.length === shardBytesOf(stripe) && checksumOf(bytes) === stripe.checksums[place];
}

function tooFewShards(chunk: ChunkId, { k, m }: Stripe, goodCount: number, failures: ReadonlyMap<number, unknown>): QdfsError {
  const causes = [...failures].map(([place, error]) => `shard ${place}: ${messageOf(error)}`);
  const code = [...failures.values()].filter(isCertain).length > m ? "CORRUPT" : "QUORUM_UNAVAILABLE";
  return new QdfsError(code, `chunk ${chunk} needs ${k} shards, and ${goodCount} were read (${causes.join("; ")})`, { chunk });
}

function wrongShards(chunk: ChunkId): QdfsError {
  return new QdfsError("CORRUPT", `the shards of chunk ${chunk} do not give its checksum`, { chunk });
}

function isCertain(error: unknown): boolean {
  const code = codeOf(error);
  return code === "NOT_FOUND" || code === "CORRUPT";
}
