/**
 * Sends one chunk to the N replicas of its partition, all at once. The chunk is durable when W of them (in each replica set, P10)
 * have confirmed it. The other copies continue until they are done, or until their buffer is needed.
 */

import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, ERRORS, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../core/base/ids.ts";
import { withComingSpace } from "../../core/cluster/capacity/coming-space.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { CHUNK_STALL_MS, CHUNK_STRAGGLE_MS, FREEING_WAIT_MS, RETRY_BASE_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { reaches, Tally, writeNeed } from "../../core/register/quorum.ts";
import type { Configuration } from "../../core/wire/generated/messages.ts";
import type { ChunkStores } from "./chunk-stores.ts";

export interface ChunkToPut {
  readonly chunk: ChunkId;
  readonly owner: Path;
  readonly bytes: Uint8Array;
  readonly checksum: string;
  /** Set if `bytes` are compressed. */
  readonly compressedBytes?: number | undefined;
  readonly configuration: Configuration;
  /** How an error message begins: `chunk 3 of /big`. */
  readonly what: string;
}

/** A chunk that is being stored, as copies or as shards (direct-put.ts). `ChunkPut` documents the members. */
export type StoringChunk = Pick<ChunkPut, "durable" | "ended" | "isDurable" | "ageMs" | "abandon">;

/** Aborts late copies of chunks that are already durable. Repair brings these copies to the slow replicas later. */
export function abandonStragglers(puts: Iterable<StoringChunk>): void {
  for (const put of puts) if (put.isDurable && put.ageMs >= CHUNK_STRAGGLE_MS) put.abandon();
}

export class ChunkPut {
  /**
   * Resolves when W replicas hold the chunk durably. Rejects with STORAGE_FULL if only space is missing, otherwise with
   * QUORUM_UNAVAILABLE and the counts.
   */
  readonly durable: Promise<void>;
  /** Resolves when all transfers have ended: with true if none was aborted, so that the buffer can be reused. */
  readonly ended: Promise<boolean>;
  readonly #stores: ChunkStores;
  readonly #runtime: Runtime;
  readonly #put: ChunkToPut;
  #tally: Tally;
  /** The number of the configuration in which the copies are counted. */
  #number: number;
  readonly #abort = new AbortController();
  readonly #startedMs: number;
  readonly #underWay = new Set<NodeNumber>();
  /** The replicas that have not refused the chunk for lack of space. */
  readonly #mayHaveRoom: Set<NodeNumber>;
  #heldBack: NodeNumber[];
  #isDurable = false;
  /** The replicas that have said that they are making room, and their words. That takes longer than other failures last. */
  readonly #makingRoom = new Map<NodeNumber, string>();
  /** What a full replica has said about the space that erasure coding will free. */
  #comingSpace: string | undefined;
  #resolve: () => void = () => {};
  #reject: (error: unknown) => void = () => {};
  #end: (clean: boolean) => void = () => {};

  constructor(stores: ChunkStores, runtime: Runtime, put: ChunkToPut) {
    this.#stores = stores;
    this.#runtime = runtime;
    this.#put = put;
    this.#tally = new Tally(put.configuration, writeNeed);
    this.#number = put.configuration.number;
    this.#startedMs = runtime.clock.monotonicMs();
    this.durable = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    const replicas = replicasOf(put.configuration);
    this.#mayHaveRoom = new Set(replicas);
    const responsive = replicas.filter((node) => !stores.lags(node));
    const enough = reaches(put.configuration, writeNeed, new Set(responsive));
    this.#heldBack = enough ? replicas.filter((node) => stores.lags(node)) : [];
    for (const node of enough ? responsive : replicas) this.#start(node);
    if (this.#heldBack.length === 0) return;
    // A DataNode whose disk hangs fails only after a long time, so the laggards do not wait for that.
    const cancel = runtime.timers.after(CHUNK_STALL_MS, () => this.#startHeldBack());
    this.durable.then(cancel, cancel);
  }

  get isDurable(): boolean {
    return this.#isDurable;
  }

  /** Time since the chunk was sent. */
  get ageMs(): number {
    return this.#runtime.clock.monotonicMs() - this.#startedMs;
  }

  /** Aborts the copies in progress. If the chunk is durable, their nodes were slower than W others and count as laggards. */
  abandon(): void {
    if (this.#isDurable) for (const node of this.#underWay) this.#stores.markLaggard(node);
    this.#abort.abort();
    this.#end(false);
  }

  #startHeldBack(): void {
    for (const node of this.#heldBack.splice(0)) this.#start(node);
  }

  #start(node: NodeNumber): void {
    this.#underWay.add(node);
    this.#copyTo(node).then(
      () => this.#copyEnded(node),
      (error: unknown) => {
        this.#reject(error);
        this.#copyEnded(node);
      },
    );
  }

  async #copyTo(node: NodeNumber): Promise<void> {
    const { chunk, owner, bytes, checksum } = this.#put;
    for (let tries = 0; ; tries += 1) {
      try {
        const receipt = await this.#stores.put(node, chunk, owner, bytes, checksum, this.#abort.signal);
        if (receipt.checksum !== checksum) throw new QdfsError("CORRUPT", "it acknowledged a different checksum");
        const { configuration = 0 } = receipt;
        if (configuration > this.#number && !this.#isDurable)
          this.#follow(await this.#stores.seekConfiguration(chunk, configuration, node));
        this.#copied(node);
        return;
      } catch (error) {
        if (!this.#failed(node, error)) return;
      }
      await sleep(this.#runtime.timers, backoffMs(this.#runtime.random, RETRY_BASE_MS, tries, RETRY_MAX_MS));
      if (!this.#wanted()) return;
      // A replica that is lost may have been replaced since the others answered.
      this.#follow(this.#stores.knownConfiguration(chunk));
      if (!this.#makingRoom.has(node)) this.#retryFull();
    }
  }

  /** While the chunk waits for a replica that does not answer, one that was full may get room, and can then take its place. */
  #retryFull(): void {
    const { configuration } = this.#put;
    if (this.#number !== configuration.number) return;
    for (const node of replicasOf(configuration))
      if (!this.#mayHaveRoom.has(node) && !this.#underWay.has(node)) this.#start(node);
  }

  /**
   * Sends the chunk to the replicas of a newer configuration, too. A migration is only certain to copy what the old replicas held
   * when they adopted the change (P16). A later chunk would stay behind, and the commit would be refused (P21).
   */
  #follow(configuration: Configuration): void {
    if (configuration.number <= this.#number || this.#isDurable || this.#abort.signal.aborted) return;
    const { voters } = this.#tally;
    this.#number = configuration.number;
    this.#tally = new Tally(configuration, writeNeed);
    this.#heldBack = [];
    for (const node of replicasOf(configuration)) {
      if (voters.has(node)) this.#tally.yes(node);
      else if (!this.#underWay.has(node)) this.#start(node);
    }
  }

  #copied(node: NodeNumber): void {
    this.#tally.yes(node);
    this.#mayHaveRoom.add(node);
    if (this.#isDurable || this.#tally.vote() !== "won") return;
    this.#isDurable = true;
    this.#resolve();
  }

  /** Records a failed copy. Returns true if it is worth another try. */
  #failed(node: NodeNumber, error: unknown): boolean {
    const code = codeOf(error);
    if (code === undefined) throw error;
    this.#tally.no(node, messageOf(error), code);
    if (detailsOf(error, "OVERLOADED").isFreeing) this.#makingRoom.set(node, messageOf(error));
    this.#comingSpace ??= detailsOf(error, "STORAGE_FULL").comingSpace;
    if (code === "STORAGE_FULL") this.#mayHaveRoom.delete(node);
    this.#startHeldBack();
    const retryable = code === "CORRUPT" || (code !== "STORAGE_FULL" && ERRORS[code].retry !== "never");
    return retryable && this.#wanted();
  }

  /** Whether so many replicas are full that waiting for the others is useless. */
  #areTooManyFull(): boolean {
    const { configuration } = this.#put;
    return this.#number === configuration.number && !reaches(configuration, writeNeed, this.#mayHaveRoom);
  }

  #wanted(): boolean {
    if (this.#areTooManyFull()) return false;
    const timeoutMs = Math.max(this.#stores.retryTimeoutMs, this.#makingRoom.size > 0 ? FREEING_WAIT_MS : 0);
    return !this.#isDurable && !this.#abort.signal.aborted && this.ageMs < timeoutMs;
  }

  #copyEnded(node: NodeNumber): void {
    this.#underWay.delete(node);
    if (this.#underWay.size > 0) return;
    // Otherwise a replica that was not waited for would turn a lack of space into an outage.
    if (this.#areTooManyFull())
      for (const [node, cause] of this.#makingRoom) if (this.#mayHaveRoom.has(node)) this.#tally.no(node, cause, "STORAGE_FULL");
    if (!this.#isDurable) this.#reject(withComingSpace(this.#tally.unavailable(this.#put.what), this.#comingSpace));
    this.#end(!this.#abort.signal.aborted);
  }
}
