/**
 * Reads a chunk from its shards, for clients and DataNodes. The data shards are fetched straight into the chunk's memory, so
 * usually nothing is decoded or copied. For each one that is late, missing or damaged, a parity shard is fetched. Every shard is
 * verified against the stripe, and so is the chunk (P44).
 */
import { checksumOf } from "../base/checksum.ts";
import { codeOf, messageOf, QdfsError } from "../base/errors.ts";
import type { ChunkId } from "../base/ids.ts";
import type { Timers } from "../ports.ts";
import { EventQueue } from "../routing/event-queue.ts";
import type { Stripe } from "../wire/messages.ts";
import { shardBytesOf } from "../wire/stripe.ts";
import { decodeData } from "./reed-solomon.ts";

type Allocate = (sizeBytes: number) => Uint8Array;

export interface ShardSource {
  readonly timers: Timers;
  /** If no shard arrives for this long, other shards are requested in place of the late ones. */
  readonly hedgeMs: number;
  /** The shard of a place, in memory from `allocate`. Rejects with NOT_FOUND or CORRUPT only if it is certainly not there. */
  readonly fetch: (place: number, allocate: Allocate, signal: AbortSignal) => Promise<Uint8Array>;
  /** Whether the holder of this place is unlikely to answer. Such holders are asked last. */
  readonly isDoubtful: (place: number) => boolean;
  /** Called when the shard of this place is missing or damaged. */
  readonly onBad: (place: number) => void;
  /** Memory for k shards. After a failure, or if the result is elsewhere, late transfers may still write to it. */
  readonly allocate?: Allocate | undefined;
  /** Aborts the transfers, so that the read fails. */
  readonly signal?: AbortSignal;
}

type Event = { readonly place: number } & ({ readonly bytes: Uint8Array } | { readonly error: unknown });

/**
 * The verified bytes of the chunk.
 * @throws QdfsError CORRUPT: fewer than k good shards exist; QUORUM_UNAVAILABLE: fewer than k are within reach
 */
export async function readStripe(chunk: ChunkId, stripe: Stripe, source: ShardSource): Promise<Uint8Array> {
  const { k, m } = stripe;
  const shardBytes = shardBytesOf(stripe);
  let whole = source.allocate?.(k * shardBytes) ?? new Uint8Array(k * shardBytes);
  const partOf = (place: number): Uint8Array => whole.subarray(place * shardBytes, (place + 1) * shardBytes);
  const unasked = [...stripe.holders.keys()].sort((a, b) => Number(source.isDoubtful(a)) - Number(source.isDoubtful(b)));
  const events = new EventQueue<Event>(source.timers);
  const abort = new AbortController();
  const pending = new Set<number>();
  const good = new Map<number, Uint8Array>();
  const failures = new Map<number, unknown>();

  const ask = (count: number): void => {
    for (const place of unasked.splice(0, count)) {
      const part = place < k ? partOf(place) : undefined;
      pending.add(place);
      source
        .fetch(place, (sizeBytes) => (sizeBytes === part?.length ? part : new Uint8Array(sizeBytes)), abort.signal)
        .then(
          (bytes) => events.push({ place, bytes }),
          (error: unknown) => events.push({ place, error }),
        );
    }
  };
  const failed = (place: number, error: unknown): void => {
    if (codeOf(error) === undefined) throw error;
    failures.set(place, error);
    if (isCertain(error)) source.onBad(place);
    if (!abort.signal.aborted) ask(1);
  };
  const cancel = (): void => abort.abort();

  try {
    if (source.signal?.aborted) cancel();
    source.signal?.addEventListener("abort", cancel);
    ask(k);
    while (good.size < k && pending.size > 0) {
      const event = await events.next(source.hedgeMs);
      if (event === undefined) {
        ask(k - good.size);
        continue;
      }
      pending.delete(event.place);
      if ("error" in event) failed(event.place, event.error);
      else if (event.bytes.length === shardBytes && checksumOf(event.bytes) === stripe.checksums[event.place])
        good.set(event.place, event.bytes);
      else failed(event.place, new QdfsError("CORRUPT", "the bytes do not match their checksum"));
    }
  } finally {
    source.signal?.removeEventListener("abort", cancel);
    if (pending.size > 0) cancel();
  }
  if (good.size < k) {
    const causes = [...failures].map(([place, error]) => `shard ${place}: ${messageOf(error)}`);
    const code = [...failures.values()].filter(isCertain).length > m ? "CORRUPT" : "QUORUM_UNAVAILABLE";
    throw new QdfsError(code, `chunk ${chunk} needs ${k} shards, and ${good.size} were read (${causes.join("; ")})`, { chunk });
  }

  if ([...pending].some((place) => place < k)) whole = new Uint8Array(k * shardBytes); // use fresh memory, because a late transfer may still write to the first buffer
  const lacking = new Map<number, Uint8Array>();
  for (let place = 0; place < k; place += 1) {
    const [bytes, part] = [good.get(place), partOf(place)];
    if (bytes === undefined) lacking.set(place, part);
    else if (bytes.buffer !== part.buffer) part.set(bytes);
  }
  if (lacking.size > 0) decodeData(good, lacking);
  const bytes = whole.subarray(0, stripe.sizeBytes);
  if (checksumOf(bytes) !== stripe.checksum)
    throw new QdfsError("CORRUPT", `the shards of chunk ${chunk} do not give its checksum`, { chunk });
  return bytes;
}

function isCertain(error: unknown): boolean {
  const code = codeOf(error);
  return code === "NOT_FOUND" || code === "CORRUPT";
}
