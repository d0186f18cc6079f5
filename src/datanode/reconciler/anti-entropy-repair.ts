/**
 * Repairs the differences that a comparison of replicas found (anti-entropy.ts): files and chunks that a peer holds, and that
 * this node lacks or holds differently. Each node repairs only itself. What it holds and the peer lacks is for the peer to find.
 *
 * A file's value is never taken just because a peer holds it. A peer may hold a value that was never chosen. So a coordinator
 * settles the file with R promises, and this node learns the result (P6, P11, Reconciler.takeSettled). The settle finds another
 * value, or makes this one chosen.
 *
 * Erased files do not come back this way. A tombstone that a peer has not erased yet is not a difference (P14). If the peer does
 * not answer, we cannot tell such a tombstone from a lost file. Nothing is reported then, and the next comparison decides.
 *
 * A file counts as lost only if it is still missing here when the peer has confirmed that it holds it. It may have been written
 * again while we waited for the peer.
 *
 * A chunk is fetched only if the settled head of its owner names it, and with the checksum from there. A chunk that no version
 * names belongs to an upload under way, or is garbage. The chunks of a large file are scattered over the whole comparison, so all
 * that are missing are fetched when the first one is found.
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, Path } from "../../core/base/ids.ts";
import type { ChunkRow, NodeStore } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { compareBallots } from "../../core/register/ballot.ts";
import { hasManyChunks, holdingsOf, namedIn, roleForChunk, roleIn } from "../../core/register/holdings.ts";
import { decodeHeld } from "../../core/register/reader.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { type Ballot, type Configuration, type Head, type Version, Want } from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import { rowOfOwner } from "../chunks/chunk-owners.ts";
import type { Coordinator } from "../coordinator/coordinator.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import type { Replica } from "../replica/replica.ts";
import type { ChunkRepair } from "./chunk-repair.ts";
import { absenceHere } from "./erased-here.ts";
import type { Reconciler } from "./reconciler.ts";

/** A file that a peer holds, and this node lacks or holds differently. */
export interface FileDifference {
  readonly path: Path;
  readonly peer: number;
  /** The ballot that the peer has accepted, and whether the peer knows it is chosen. */
  readonly ballot: Ballot;
  readonly chosen: boolean;
  /** Whether this node has read the peer's change log past that accept. If so, it once held this value or a newer one. */
  readonly followed: boolean;
}

/** A chunk that a peer holds. */
export interface ChunkDifference {
  readonly chunk: ChunkId;
  readonly peer: number;
  readonly owner: Path;
  readonly checksum: string;
}

/**
 * * `none`: there is nothing to repair, or not any more.
 * * `late`: this node had never received the item, and has it now.
 * * `lost`: this node had held the item, had lost it, and has it again.
 * * `damaged`: two replicas hold different data where only one can be right, and this node cannot tell which.
 */
export interface RepairOutcome {
  readonly kind: "none" | "late" | "lost" | "damaged";
  /** A description of the file or chunk, for logs and alarms. */
  readonly what: string;
  readonly sizeBytes: number;
}

/** The comparison that has found a difference. */
export interface Comparison {
  readonly worker: Worker;
  /** The large files whose chunks were repaired since the comparison began, each with the last failure if there was one. */
  readonly largeFiles: Map<Path, Promise<QdfsError | undefined>>;
  /** Counts a further chunk that was fetched, and pauses for the rate limit. */
  readonly fetched: (outcome: RepairOutcome) => Promise<void>;
}

/** Chunks of a large file that are fetched at a time. */
const CHUNKS_IN_FLIGHT = 8;

const NOTHING: RepairOutcome = { kind: "none", what: "", sizeBytes: 0 };

export interface AntiEntropyRepairParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly coordinator: Coordinator;
  readonly reconciler: Reconciler;
  readonly chunkRepair: ChunkRepair;
}

export class AntiEntropyRepair {
  readonly #parts: AntiEntropyRepairParts;
  readonly #oneLargeFile = new Semaphore(1);

  constructor(parts: AntiEntropyRepairParts) {
    this.#parts = parts;
  }

  /**
   * Repairs a file that differs from the peer's copy.
   * @throws QdfsError if it cannot be repaired now
   */
  async file(difference: FileDifference): Promise<RepairOutcome> {
    const { maps, replica, reconciler } = this.#parts;
    const { path, ballot, chosen, followed } = difference;
    const configuration = maps.configurationOf(path);
    const order = compareBallots(replica.accepted(path).ballot, ballot);
    if (order > 0) return NOTHING;
    if (order === 0) return await this.#sameValue(difference, configuration);
    if ((await absenceHere(this.#parts, difference)) !== "missing") return NOTHING;
    if (compareBallots(replica.accepted(path).ballot, ballot) >= 0) return NOTHING; // it arrived while the peer was asked
    const sizeBytes = await reconciler.complete({ path, ballot }, configuration).then(
      (completed) => completed.sizeBytes,
      (error) => {
        // A value that was never chosen need not be here. A settle may have found another one.
        if (codeOf(error) === "QUORUM_UNAVAILABLE" && !chosen) return undefined;
        throw error;
      },
    );
    if (sizeBytes === undefined) return NOTHING;
    // A joining replica begins with nothing (P15), even if it has read the peer's log in an earlier membership. The migration
    // will bring the data.
    const isJoining = roleIn(configuration, maps.self) === "joining";
    return { kind: chosen && followed && !isJoining ? "lost" : "late", what: `the current version of ${path}`, sizeBytes };
  }

  /** Handles a file for which both nodes have the same ballot: fetches missing inline bytes, or else compares the two heads. */
  async #sameValue({ path, peer, ballot }: FileDifference, configuration: Configuration): Promise<RepairOutcome> {
    const { reconciler, replica } = this.#parts;
    const { current } = decodeHeld(replica.accepted(path).head); // it may be replaced while the bytes are fetched
    const restored: Version[] = [];
    for await (const { version, failure } of reconciler.contents(path, configuration)) {
      if (failure !== undefined) throw failure;
      restored.push(version);
    }
    const [first] = restored;
    if (first === undefined) return (await this.#sameHead(path, peer, ballot, configuration.number)) ? NOTHING : twoHeads(path);
    const what = `the content of ${restored.map(({ version }) => `${path}@${version}`).join(", ")}`;
    const sizeBytes = restored.reduce((sum, version) => sum + version.sizeBytes, 0);
    // The current version's bytes are accepted with the head, so they were lost. Those of an earlier version may never have
    // arrived.
    return { kind: first.operation.random === current.operation.random ? "lost" : "late", what, sizeBytes };
  }

  /** False if the peer holds a different head at the same ballot. A head that cannot be decoded is left to its own scrub. */
  async #sameHead(path: Path, peer: number, ballot: Ballot, number: number): Promise<boolean> {
    const { peers, replica } = this.#parts;
    const request = { read: { path, want: Want.HEAD, version: 0 } };
    const { held } = await peers.call(peer, number, request, QUORUM_TIMEOUT_MS);
    const own = replica.accepted(path);
    if (!held || compareBallots(held.ballot, ballot) !== 0 || compareBallots(own.ballot, ballot) !== 0) return true;
    return Buffer.compare(held.head, own.head) === 0 || !readableHead(held.head) || !readableHead(own.head);
  }

  /**
   * Fetches a chunk that the peer holds, if the head of its file names it.
   * @throws QdfsError if it cannot be repaired now
   */
  async chunk({ chunk, owner, checksum }: ChunkDifference, comparison: Comparison): Promise<RepairOutcome> {
    const row = this.#rowOf(chunk, owner);
    if (row !== undefined) {
      if (row.checksum === checksum) return NOTHING;
      return { kind: "damaged", what: `two replicas hold chunk ${chunk} of ${owner} with different checksums`, sizeBytes: 0 };
    }
    const { largeFiles } = comparison;
    if (!largeFiles.has(owner)) {
      const head = await this.#parts.coordinator.settledHead(owner, "settle", CONTROL_CALL_MS);
      if (!hasManyChunks(head)) {
        const named = namedIn(head)(chunk);
        return named === undefined ? NOTHING : await this.#take({ ...named, owner });
      }
      const takeAll = (): Promise<QdfsError | undefined> => this.#takeAll(owner, head, comparison);
      if (!largeFiles.has(owner)) largeFiles.set(owner, this.#oneLargeFile.run(takeAll));
    }
    const failure = await largeFiles.get(owner);
    if (failure !== undefined && this.#rowOf(chunk, owner) === undefined) throw failure;
    return NOTHING;
  }

  #rowOf(chunk: ChunkId, owner: Path): ChunkRow | undefined {
    return rowOfOwner(this.#parts.store, { chunk, owner });
  }

  /** Fetches all chunks of the head that are missing here. Returns the last failure, if there was one. */
  async #takeAll(owner: Path, head: Head, { worker, fetched }: Comparison): Promise<QdfsError | undefined> {
    const { maps } = this.#parts;
    const { chunks } = holdingsOf(maps.map, maps.self, owner, head);
    let failure: QdfsError | undefined;
    await forEachConcurrently(chunks, CHUNKS_IN_FLIGHT, async ({ chunk, sizeBytes, checksum }) => {
      await worker.yieldIfDue();
      // A large file takes a while, so the role comes from the current map.
      if (worker.isStopped || failure?.code === "STORAGE_FULL" || roleForChunk(maps.map, maps.self, chunk) !== "serving") return;
      try {
        if (this.#rowOf(chunk, owner) === undefined) await fetched(await this.#take({ chunk, owner, sizeBytes, checksum }));
      } catch (error) {
        if (!(error instanceof QdfsError)) throw error;
        failure = error;
      }
    });
    return failure;
  }

  async #take(wanted: ChunkRow): Promise<RepairOutcome> {
    const { chunk, owner } = wanted;
    const taken = await this.#parts.chunkRepair.take(wanted);
    if (taken === "held") return NOTHING;
    if (taken === "rebuilding") throw new QdfsError("QUORUM_UNAVAILABLE", `a shard of chunk ${chunk} has to be rebuilt first`);
    if (taken === "unavailable" || taken === "lost")
      throw new QdfsError("QUORUM_UNAVAILABLE", `no replica that answers holds an intact copy of chunk ${chunk} of ${owner}`);
    return { kind: "late", what: `chunk ${chunk} of ${owner}`, sizeBytes: taken.sizeBytes };
  }
}

function twoHeads(path: Path): RepairOutcome {
  return { kind: "damaged", what: `two replicas hold different heads of ${path} at the same ballot`, sizeBytes: 0 };
}
