/**
 * Stores one chunk as shards, without copies (P57). The writer encodes the chunk and sends each shard to its holder. When all
 * holders have confirmed, it sends the stripe to the chunk's replicas. The chunk is durable when W of them have recorded it.
 *
 * After a failure, a long silence or a refusal of its parity (P68), the chunk is sent as copies, and the DataNodes collect the
 * shards that are left. Only a writer that saves space first sends shards again, if a holder asks it to wait or the replicas
 * have not recorded them.
 */

import { deadline, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { type Code, codeFor, directCodeFor, shardHoldersOf } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, nodeOf, replicasOf } from "../../core/cluster/map/map.ts";
import { type EncodedStripe, encodeStripe, shardsMatchChunk } from "../../core/erasure/encode-stripe.ts";
import { FREEING_WAIT_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { reaches, writeNeed } from "../../core/register/quorum.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import { type ClusterMap, NodeState, type Stripe } from "../../core/wire/messages.ts";
import { checksumOfShard, digestOfTicket, NO_HOLDER, shardName, TICKET_DIGITS } from "../../core/wire/stripe.ts";
import { ChunkPut, type ChunkToPut, type StoringChunk } from "./chunk-put.ts";
import type { ChunkStores } from "./chunk-stores.ts";
import type { TransferLimits } from "./transfer-limits.ts";

/** A node that lags behind the others is given up when it has stored nothing for this client for this long. */
const SILENCE_MS = 2_500;
/**
 * A node is given up after lagging for this long, even if it is busy with other shards. A writer that saves space always waits so
 * long.
 */
const LAG_MS_MAX = 60_000;
/** A holder may delete a shard that has waited long for its stripe (P42), and replicas refuse wrong parity (P68). */
const SAVING_ATTEMPTS = 3;

export interface ShardTarget {
  readonly code: Code;
  /** The holder of each shard, in order. */
  readonly holders: readonly NodeNumber[];
  readonly savesSpace: boolean;
}

/** How a chunk is written as shards. Undefined if it has to be written as copies. */
export function shardTargetOf(
  map: ClusterMap,
  { stores, limits }: DirectPutPorts,
  put: ChunkToPut,
  savesSpace = false,
): ShardTarget | undefined {
  const code = (savesSpace && map.storage?.directShards ? codeFor : directCodeFor)(map, put.bytes.length);
  if (code === undefined || put.configuration.sets.length > 1) return undefined;
  const holders = shardHoldersOf(map, chunkPartitionOf(map, put.chunk));
  const isAway = (node: NodeNumber): boolean =>
    savesSpace ? nodeOf(map, node).state === NodeState.DOWN : stores.lags(node) || limits.holderHistory.hasFailed(node);
  const isReady = (node: NodeNumber): boolean => node !== NO_HOLDER && !nodeOf(map, node).full && !isAway(node);
  return holders.length > 0 && holders.every(isReady) ? { code, holders, savesSpace } : undefined;
}

export interface DirectPutPorts {
  readonly stores: ChunkStores;
  readonly runtime: Runtime;
  readonly limits: TransferLimits;
}

/** The outcome of a request to one node. `error` is set only for a bug. */
interface Outcome {
  readonly node: NodeNumber;
  readonly isDone: boolean;
  readonly error?: unknown;
}

export class DirectPut implements StoringChunk {
  readonly durable: Promise<void>;
  readonly ended: Promise<boolean>;
  readonly #ports: DirectPutPorts;
  readonly #put: ChunkToPut;
  readonly #startedMs: number;
  readonly #savesSpace: boolean;
  /** Aborts the transfers of shards. An aborted transfer may still read its buffer. */
  readonly #abort = new AbortController();
  #copies: ChunkPut | undefined;
  #isDurable = false;
  #isAbandoned = false;

  constructor(ports: DirectPutPorts, put: ChunkToPut, target: ShardTarget) {
    this.#ports = ports;
    this.#put = put;
    this.#savesSpace = target.savesSpace;
    this.#startedMs = ports.runtime.clock.monotonicMs();
    this.durable = this.#store(target);
    const ended = async (): Promise<boolean> => ((await this.#copies?.ended) ?? true) && !this.#abort.signal.aborted;
    this.ended = this.durable.then(ended, ended);
  }

  get isDurable(): boolean {
    return this.#isDurable;
  }

  get ageMs(): number {
    return this.#copies?.ageMs ?? this.#ports.runtime.clock.monotonicMs() - this.#startedMs;
  }

  abandon(): void {
    this.#isAbandoned = true;
    this.#abort.abort();
    this.#copies?.abandon();
  }

  async #store(target: ShardTarget): Promise<void> {
    const { runtime, stores } = this.#ports;
    const { what } = this.#put;
    const ticket = runtime.random.hex(TICKET_DIGITS);
    const attempts = this.#savesSpace ? SAVING_ATTEMPTS : 1;
    let isStored = false;
    for (let attempt = 0; attempt < attempts && !isStored && !this.#abort.signal.aborted; attempt++)
      isStored = await this.#storeShards(target, ticket);
    if (!isStored) {
      if (this.#isAbandoned) throw new QdfsError("INTERRUPTED", `${what} was not stored, because its upload has ended`);
      // A replica that has recorded the stripe confirms the chunk without storing the copy.
      this.#copies = new ChunkPut(stores, runtime, this.#put);
      await this.#copies.durable;
    }
    this.#isDurable = true;
  }

  /** Resolves with true if the chunk is durable. If a holder fails, the transfers are aborted. */
  async #storeShards({ code, holders }: ShardTarget, ticket: string): Promise<boolean> {
    const buffers = this.#ports.limits.parityBuffers;
    const { bytes, checksum } = this.#put;
    const taken: Uint8Array[] = [];
    const allocate = (sizeBytes: number): Uint8Array<ArrayBuffer> => {
      const buffer = buffers.take(sizeBytes);
      taken.push(buffer);
      return buffer;
    };
    const encoded = encodeStripe(bytes, code, { allocate, checksum, digest: digestOfTicket(ticket) });
    const stripe = { ...encoded.stripe, holders };
    // If the chunk has changed in memory, its copies are refused, too, and the put fails.
    const isSent = shardsMatchChunk(encoded, bytes) && (await this.#sendShards({ ...encoded, stripe }, ticket));
    if (!isSent) this.#abort.abort();
    for (const buffer of taken) isSent ? buffers.give(buffer) : buffers.abandon(buffer);
    return isSent && (await this.#record(stripe, ticket));
  }

  /** Resolves with true if all holders have their shards on disk, and with false as soon as one fails or is late. */
  async #sendShards({ stripe, shards }: EncodedStripe, ticket: string): Promise<boolean> {
    const { limits, runtime, stores } = this.#ports;
    const { chunk, owner } = this.#put;
    const outcomes = new EventQueue<Outcome>(runtime.timers);
    for (const [place, bytes] of shards.entries()) {
      const [node, shard] = [stripe.holders[place] ?? NO_HOLDER, shardName(chunk, stripe, place)];
      this.#whenHolderHasRoom(() =>
        stores.put(node, shard, owner, bytes, checksumOfShard(shard), this.#abort.signal, ticket),
      ).then(
        () => this.#noteOutcome(outcomes, { node, isDone: true }),
        (error: unknown) => {
          runtime.log.debug("a shard was not stored", { node, shard, why: messageOf(error) });
          if (!this.#abort.signal.aborted) limits.holderHistory.noteFailure(node);
          outcomes.push({ node, isDone: false, ...(!isOperatingFailure(error) && { error }) });
        },
      );
    }
    const pending = new Set(stripe.holders);
    let lagsSinceMs = Number.POSITIVE_INFINITY;
    while (pending.size > 0) {
      const outcome = await this.#next(outcomes, pending, lagsSinceMs);
      if (outcome === undefined) for (const node of pending) stores.markLaggard(node);
      if (!outcome?.isDone) return false;
      pending.delete(outcome.node);
      if (pending.size === stripe.m) lagsSinceMs = runtime.clock.monotonicMs();
    }
    return true;
  }

  /** A nearly full holder asks writers to wait while it looks for space. Copies would need even more of that space. */
  #whenHolderHasRoom(send: () => Promise<unknown>): Promise<unknown> {
    if (!this.#savesSpace) return send();
    const { clock, timers } = this.#ports.runtime;
    const on = (error: unknown): boolean => detailsOf(error, "OVERLOADED").isFreeing === true && !this.#abort.signal.aborted;
    const between = (): Promise<void> => sleep(timers, RETRY_MAX_MS);
    return retry({ limit: deadline(clock, FREEING_WAIT_MS), on, between }, send);
  }

  /** Resolves with true if W replicas have the stripe on disk. The requests to the others continue. */
  async #record(stripe: Stripe, ticket: string): Promise<boolean> {
    const { runtime, stores } = this.#ports;
    const { chunk, owner, configuration } = this.#put;
    const outcomes = new EventQueue<Outcome>(runtime.timers);
    const replicas = replicasOf(configuration);
    for (const node of replicas) {
      stores.record(node, configuration, { chunk, path: owner, stripe, ticket, shardsMatchChunk: true }).then(
        (isDone) => this.#noteOutcome(outcomes, { node, isDone }),
        (error: unknown) => outcomes.push({ node, isDone: false, error }),
      );
    }
    const [pending, recorded] = [new Set(replicas), new Set<NodeNumber>()];
    let lagsSinceMs = Number.POSITIVE_INFINITY;
    while (pending.size > 0) {
      const outcome = await this.#next(outcomes, pending, lagsSinceMs);
      if (outcome === undefined) return false;
      pending.delete(outcome.node);
      if (outcome.isDone) recorded.add(outcome.node);
      if (reaches(configuration, writeNeed, recorded)) return true;
      lagsSinceMs = Math.min(lagsSinceMs, runtime.clock.monotonicMs());
    }
    return false;
  }

  #noteOutcome(outcomes: EventQueue<Outcome>, outcome: Outcome): void {
    if (outcome.isDone) this.#ports.limits.holderHistory.noteAnswer(outcome.node);
    outcomes.push(outcome);
  }

  /** The next outcome, or undefined if the pending nodes are given up. They lag behind the others since `lagsSinceMs`. */
  async #next(
    outcomes: EventQueue<Outcome>,
    pending: ReadonlySet<NodeNumber>,
    lagsSinceMs: number,
  ): Promise<Outcome | undefined> {
    const leftMs = (): number => this.#deadlineMs(pending, lagsSinceMs) - this.#ports.runtime.clock.monotonicMs();
    let outcome = await outcomes.next(Math.max(0, leftMs()));
    while (outcome === undefined && leftMs() > 0) outcome = await outcomes.next(leftMs());
    if (outcome?.error === undefined) return outcome;
    this.#abort.abort();
    throw outcome.error;
  }

  /** When the pending nodes are given up, monotonic. Each shard that they store for other chunks postpones it. */
  #deadlineMs(pending: ReadonlySet<NodeNumber>, lagsSinceMs: number): number {
    const latestMs = lagsSinceMs + LAG_MS_MAX;
    if (this.#savesSpace) return latestMs;
    const answeredAtMs = Math.min(...[...pending].map((node) => this.#ports.limits.holderHistory.answeredAtMs(node)));
    return Math.min(latestMs, Math.max(lagsSinceMs, answeredAtMs) + SILENCE_MS);
  }
}
