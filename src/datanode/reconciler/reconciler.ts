/**
 * Gives this node everything that it should hold of a file (register/holdings.ts): the register's value, and the inline bytes of
 * every version that the head names. Apart from accepts, nothing else writes them.
 * The change log, anti-entropy, the scrub, readers' reports and migrations only name the files. ChunkRepair does the same for
 * chunks.
 *
 * A value is written only if it is known to be chosen, which is not a vote (Acceptor.learns). A peer may hold a value that was
 * never chosen. Such a file is settled first. The settle makes this value chosen, or finds another one (P6, P11).
 *
 * Inline bytes are written only if they match the checksum in the head. Every write names the configuration that was in force
 * when the work began, and the replica refuses it if another one is in force by then (P5, P15).
 */

import { checksumOf } from "../../core/base/checksum.ts";
import { assert, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { thinPiecesIn } from "../../core/cluster/capacity/thin-rows.ts";
import { piecesNeeded } from "../../core/erasure/row-shard.ts";
import { CONTROL_CALL_MS, OPERATION_BUDGET_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { ballotIn, compareBallots, isAbsent, sameBallot } from "../../core/register/ballot.ts";
import { headAlone, isInline } from "../../core/register/head.ts";
import { holdingsOf } from "../../core/register/holdings.ts";
import { decodeHeld } from "../../core/register/reader.ts";
import { headCodec, readableHead } from "../../core/wire/codec.ts";
import type { Complete, Completed } from "../../core/wire/generated/messages.ts";
import {
  type Ballot,
  type Configuration,
  type Head,
  type Settled,
  type Version,
  Want,
} from "../../core/wire/generated/messages.ts";
import { operationsNamed } from "../../core/wire/head-summary.ts";
import { TimeSlice } from "../../core/workers/time-slice.ts";
import type { ContentSource } from "../coordinator/content-source.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { RepairSpace } from "../health/repair-space.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import type { ChunkRepair } from "./chunk-repair.ts";
import { mostCommonHead, type OtherCopy } from "./other-copies.ts";

export interface ReconcilerParts {
  readonly runtime: Runtime;
  readonly repairSpace: RepairSpace;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly contents: ContentSource;
  readonly chunkRepair: ChunkRepair;
}

/** The result of restoring one version's inline bytes, which were missing or damaged on this node. */
export interface RestoredContent {
  readonly version: Version;
  readonly wasMissing: boolean;
  /** Why the bytes could not be fetched and written. Undefined on success. */
  readonly failure?: QdfsError;
  /** Whether all other replicas answered, and their pieces do not give the bytes. */
  readonly isLost: boolean;
}

export class Reconciler {
  readonly #parts: ReconcilerParts;
  /** Many files are fetched at once, and each may have a large head. */
  readonly #slice: TimeSlice;
  /** The number of files that were fetched since the process started. */
  takenCount = 0;
  /** Set while this node may not serve before it has caught up (P35). Waiting for disk space would be an outage then. */
  mayUseHeadroom = false;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
    this.#slice = new TimeSlice(parts.runtime);
  }

  /**
   * Resolves when the file's accepted value, at `ballot` or above, and all its inline bytes are on disk. `configuration` is the
   * one in which this must be true.
   * @throws QdfsError CONFIGURATION_STALE, QUORUM_UNAVAILABLE, or any error of a settle, if this is not the case yet
   */
  async complete({ path, ballot }: Complete, configuration: Configuration): Promise<Completed> {
    const { maps, replica } = this.#parts;
    let sizeBytes = compareBallots(replica.accepted(path).ballot, ballot) < 0 ? await this.takeSettled(path) : 0;
    const accepted = replica.accepted(path).ballot;
    if (compareBallots(accepted, ballot) < 0)
      throw new QdfsError("QUORUM_UNAVAILABLE", `${nodeName(maps.self)} holds an older value of ${path}`);
    maps.checkPartition(maps.partitionOf(path), configuration.number); // the replicas may have changed during the settle
    if (isAbsent(accepted)) return { sizeBytes: 0, lost: 0 };
    let lost = 0;
    for await (const { version, failure, isLost } of this.contents(path, configuration, "fitting")) {
      if (failure === undefined) sizeBytes += version.sizeBytes;
      else if (isLost) lost += 1;
      else throw failure; // at once: the caller waits for a limited time, and asks again
    }
    return { sizeBytes, lost };
  }

  // --------------------------------------------------------------------------------------------------------- value

  /** Fetches the value that a peer holds. If the file must be settled first, the DataNode `settledBy` does that. */
  async takeFrom(peer: NodeNumber, path: Path, settledBy: NodeNumber = this.#parts.maps.self): Promise<void> {
    const { maps, peers } = this.#parts;
    const { number } = maps.configurationOf(path);
    const { held } = await peers.call(peer, number, { read: { path, want: Want.CONTENT, version: 0 } }, CONTROL_CALL_MS);
    if (!held || held.head.length === 0) return;
    const head = await this.#slice.run(() => headCodec.decode(held.head));
    const inline = isInline(head.current);
    const intact = !inline || (held.contentHeld && checksumOf(held.content) === head.current.checksum);
    await this.#takeChunks(path, head); // chunks first: once the head is here, nothing shows that its chunks are missing
    if (!held.chosen || !intact) await this.takeSettled(path, settledBy);
    else if (this.#isErased(path, held.ballot)) {
      // The erase floor may come from another file of the partition, so this one is settled. But if exactly this ballot was
      // erased here, the peer is about to erase it, too.
      if (!sameBallot(held.ballot, this.#floorOf(path))) await this.takeSettled(path, settledBy);
    } else await this.#learn(path, number, held.ballot, held.head, inline ? held.content : null);
    this.takenCount += 1;
  }

  /**
   * Has the file settled and fetches the result. The settle may find a value that was chosen without this node. Then nothing
   * was written here, and the value is learned. Resolves with the size of the inline bytes that were learned with it.
   * @throws as Coordinator.settle
   */
  async takeSettled(path: Path, settledBy: NodeNumber = this.#parts.maps.self): Promise<number> {
    const { number } = this.#parts.maps.configurationOf(path);
    let settled = await this.#settle(path, settledBy, false);
    // Nothing at or below the erase floor is learned (P14), so the value needs a new ballot.
    if (this.#isNew(path, settled) && this.#isErased(path, settled.ballot)) settled = await this.#settle(path, settledBy, true);
    return await this.learnSettled(path, number, settled);
  }

  /**
   * Stores the result of a settle that began in configuration `number`, unless this replica's value is as new, or the ballot is
   * at or below the erase floor (P14). Resolves with the size of the inline bytes that were learned with it.
   * @throws QdfsError CONFIGURATION_STALE, QUORUM_UNAVAILABLE, STORAGE_FULL
   */
  async learnSettled(path: Path, number: number, settled: Settled): Promise<number> {
    if (!this.#isNew(path, settled) || this.#isErased(path, settled.ballot)) return 0;
    const { current } = await this.#slice.run(() => headCodec.decode(settled.head));
    const content = await this.#bytesOf(path, current);
    await this.#learn(path, number, settled.ballot, settled.head, content);
    return content?.length ?? 0;
  }

  /** The bytes to store with a head whose current version this is. */
  async #bytesOf(path: Path, version: Version): Promise<Uint8Array | null> {
    const { contents, maps } = this.#parts;
    return isInline(version) ? await contents.bytesUnlessLost(path, maps.configurationOf(path), version) : null;
  }

  #isNew(path: Path, { ballot }: Settled): boolean {
    return compareBallots(ballot, this.#parts.replica.accepted(path).ballot) > 0;
  }

  /**
   * Replaces a damaged head by the one that the other replicas hold at the same ballot, once the value is known to be chosen.
   * False if this is not possible now.
   */
  async replaceHead(path: Path, { number }: Configuration, ballot: Ballot, others: readonly OtherCopy[]): Promise<boolean> {
    const { coordinator, replica } = this.#parts;
    const settled = await coordinator.settle(path, OPERATION_BUDGET_MS);
    if (compareBallots(replica.accepted(path).ballot, ballot) > 0) return true; // it was replaced by a newer value
    if (!sameBallot(settled.ballot, ballot)) return false;
    const usual = mostCommonHead(
      others.filter((other) => readableHead(other.head) !== undefined),
      ballot,
    );
    if (usual === undefined) return false;
    const { current } = headCodec.decode(usual.head);
    const content = await this.#bytesOf(path, current);
    const { random } = current.operation;
    await replica.learn({ path, ballot, head: usual.head, operationId: random, content, repairs: true, configuration: number });
    return true;
  }

  async #settle(path: Path, by: NodeNumber, anew: boolean): Promise<Settled> {
    const { coordinator, maps, peers } = this.#parts;
    if (by === maps.self) return await coordinator[anew ? "settleAnew" : "settle"](path, OPERATION_BUDGET_MS);
    const { number } = maps.configurationOf(path);
    const request = { settle: { path, budgetMs: OPERATION_BUDGET_MS, anew } };
    const { settled } = await peers.call(by, number, request, OPERATION_BUDGET_MS);
    assert(settled !== undefined && settled !== null, "a settle is answered with what it found");
    return settled;
  }

  #floorOf(path: Path): Ballot {
    const { maps, replica } = this.#parts;
    return replica.erasureOf(maps.partitionOf(path)).floor;
  }

  /** Whether the ballot is at or below the erase floor of the file's partition. */
  #isErased(path: Path, ballot: Ballot): boolean {
    return compareBallots(ballot, this.#floorOf(path)) <= 0;
  }

  /** Stores a chosen value on this replica. `number` is the number of the configuration in which the value was requested. */
  async #learn(path: Path, number: number, ballot: Ballot, head: Uint8Array, content: Uint8Array | null): Promise<void> {
    const [random = ""] = operationsNamed(head, 1);
    const value = { path, ballot: ballotIn(ballot), head, operationId: random, content };
    const { repairSpace, replica } = this.#parts;
    const addedBytes = this.mayUseHeadroom ? 0 : (content?.length ?? 0);
    await repairSpace.use(addedBytes, "inline", () => replica.learn({ ...value, configuration: number }));
  }

  /** Fetches the chunks of the current version that belong on this node. */
  async #takeChunks(path: Path, { current }: Head): Promise<void> {
    const { chunkRepair, maps } = this.#parts;
    for (const { role, ...chunk } of holdingsOf(maps.map, maps.self, path, headAlone(current)).chunks)
      if (role !== "none") await this.#slice.run(() => chunkRepair.want({ ...chunk, owner: path }));
  }

  // ------------------------------------------------------------------------------------------------------ contents

  /**
   * Verifies the inline bytes of every version that the accepted head names. Fetches those that are damaged, and those that are
   * missing unless `brings` is "damaged". With "fitting", it also makes a shard whole whose k is not that of the configuration's
   * last set (P76). Yields what was wrong.
   */
  async *contents(
    path: Path,
    configuration: Configuration,
    brings: "all" | "damaged" | "fitting" = "all",
  ): AsyncGenerator<RestoredContent> {
    const { maps, peers } = this.#parts;
    const { head } = this.#parts.replica.accepted(path);
    const { contents } = await this.#slice.run(() => holdingsOf(maps.map, maps.self, path, decodeHeld(head)));
    for (const version of contents) {
      const { random } = version.operation;
      // Send a request to the local replica, so that the answer comes after any write of the file that is waiting for the disk.
      const { fetched } = await peers.call(maps.self, configuration.number, { fetch: { path, random } }, QUORUM_TIMEOUT_MS);
      const isHeld = fetched?.held === true;
      const k = isHeld ? piecesNeeded(fetched.content, version) : undefined;
      const fits = k === 1 || (k !== undefined && (brings !== "fitting" || k === thinPiecesIn(maps.map, configuration)));
      if (isHeld ? fits : brings === "damaged") continue;
      // The file may be written meanwhile. If a newer head has dropped the version, its bytes are gone, and nothing is wrong.
      if (!this.#isNamed(path, version)) continue;
      const failed = await this.#fetch(path, configuration, version, isHeld && k === undefined ? 0 : version.sizeBytes);
      if (this.#isNamed(path, version)) yield { version, wasMissing: !isHeld, isLost: false, ...failed };
    }
  }

  /** Replaces this replica's shard of a version by the whole bytes (P76). @throws QdfsError */
  async makeWhole(path: Path, configuration: Configuration, version: Version): Promise<void> {
    const failed = await this.#fetch(path, configuration, version, version.sizeBytes);
    if (failed?.failure) throw failed.failure;
  }

  /** Fetches a version's inline bytes from other replicas and stores them. Returns the failure, or undefined on success. */
  async #fetch(
    path: Path,
    configuration: Configuration,
    version: Version,
    addedBytes: number,
  ): Promise<Pick<RestoredContent, "failure" | "isLost"> | undefined> {
    const { contents, repairSpace } = this.#parts;
    const found = await contents.find(path, configuration, version);
    if ("error" in found) return { failure: found.error, isLost: found.lost };
    try {
      await repairSpace.use(addedBytes, "inline", () => this.storeContent(path, configuration, version, found.bytes));
      return undefined;
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      return { failure: error, isLost: false }; // for example, the disk is full
    }
  }

  /** Stores the inline bytes of a version, which the caller has verified. With `thinsAt`, they are a shard (ContentWrite). */
  storeContent(path: Path, configuration: Configuration, version: Version, content: Uint8Array, thinsAt?: Ballot): Promise<void> {
    const head = headCodec.encode(headAlone(version));
    const { random } = version.operation;
    return this.#parts.replica.fill({ path, operationId: random, head, content, thinsAt, configuration: configuration.number });
  }

  /** Whether the accepted head names the version. False if the file was erased. */
  #isNamed(path: Path, { operation }: Version): boolean {
    const { ballot, head } = this.#parts.replica.accepted(path);
    return !isAbsent(ballot) && operationsNamed(head).includes(operation.random);
  }
}
