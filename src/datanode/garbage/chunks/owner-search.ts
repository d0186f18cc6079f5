/** Asks all DataNodes which of their heads name some chunks (P66). head-search.ts gives the answers. */
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName, type Path } from "../../../core/base/ids.ts";
import { configurationOf, isReplica, partitionOf } from "../../../core/cluster/map/map.ts";
import type { ChunkRow } from "../../../core/datanode-ports.ts";
import { CHUNKS_MAX, CONTROL_CALL_MS, QUORUM_TIMEOUT_MS, SCAN_PAGE_MAX } from "../../../core/limits.ts";
import { isAbsent } from "../../../core/register/ballot.ts";
import { versionsOf } from "../../../core/register/holdings.ts";
import { type QuorumRule, reaches } from "../../../core/register/quorum.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import { asStored, chunksOf, partsOfId, type StoredChunk } from "../../../core/wire/extents.ts";
import { type ClusterMap, Want } from "../../../core/wire/generated/messages.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import type { AdoptedMap } from "../../membership/adopted-map.ts";
import type { Peers } from "../../membership/peers.ts";

export interface OwnerSearchParts {
  readonly maps: AdoptedMap;
  readonly peers: Peers;
}

export class OwnerSearch {
  readonly #parts: OwnerSearchParts;
  readonly #worker: Worker;
  readonly #need: QuorumRule;

  /** `need` says how many replicas of each partition must answer. */
  constructor(parts: OwnerSearchParts, worker: Worker, need: QuorumRule) {
    this.#parts = parts;
    this.#worker = worker;
    this.#need = need;
  }

  /**
   * Yields the row that a wanted chunk should have for each head that names it, once for each replica of that head.
   * @throws QdfsError if the rows may be incomplete; CORRUPT if that is because a database is damaged
   */
  async *rowsFor(wanted: ReadonlySet<ChunkId>): AsyncGenerator<ChunkRow, undefined> {
    const { maps, peers } = this.#parts;
    const { map } = maps;
    const nodes = map.nodes.map(({ number }) => number).filter((node) => map.partitions.some((one) => isReplica(one, node)));
    if (nodes.length === 0) throw new QdfsError("CLUSTER_WAITING", "the partitions have no replicas yet");
    const answering = new Set(nodes);
    const leaveOut = (node: NodeNumber, error: unknown): void => {
      if (!isOperatingFailure(error)) throw error;
      if (codeOf(error) === "CORRUPT") throw new QdfsError("CORRUPT", `${nodeName(node)}: ${messageOf(error)}`);
      answering.delete(node);
      if (!map.partitions.every((one) => reaches(one, this.#need, answering))) throw error;
    };
    const probe = (node: NodeNumber): Promise<unknown> =>
      peers.call(node, 0, { sequence: {} }, peers.doubtful(node) ? QUORUM_TIMEOUT_MS : CONTROL_CALL_MS);
    await Promise.all(nodes.map((node) => probe(node).catch((error) => leaveOut(node, error)))); // fail before the long work
    for (const node of answering) {
      try {
        yield* this.#rowsAt(node, map, wanted);
      } catch (error) {
        leaveOut(node, error);
      }
    }
    if (maps.map.partitions.some(({ number }, partition) => number !== map.partitions[partition]?.number))
      throw new QdfsError("CONFIGURATION_STALE", "replicas have changed during the search");
  }

  async *#rowsAt(node: NodeNumber, map: ClusterMap, wanted: ReadonlySet<ChunkId>): AsyncGenerator<ChunkRow, undefined> {
    const uploads = [...new Set(wanted.values().map((chunk) => partsOfId(chunk).upload))];
    while (uploads.length > 0) {
      for await (const owner of this.#pathsAt(node, map, uploads.splice(0, CHUNKS_MAX))) {
        const named = await this.#chunksAt(node, map, owner);
        yield* named.filter(({ chunk }) => wanted.has(chunk)).map((one) => ({ ...one, owner }));
      }
    }
  }

  /** The files at a DataNode that may name one of the uploads. */
  async *#pathsAt(node: NodeNumber, map: ClusterMap, naming: readonly string[]): AsyncGenerator<Path, undefined> {
    const of = map.partitions.flatMap((one, partition) => (isReplica(one, node) ? [{ partition, number: one.number }] : []));
    let after = "";
    do {
      const scan = { of, chunks: false, after, limit: SCAN_PAGE_MAX, naming };
      const { scanned } = await this.#paced(() => this.#parts.peers.call(node, 0, { scan }, CONTROL_CALL_MS));
      if (!scanned) throw new QdfsError("BAD_REQUEST", `${nodeName(node)} has not listed its files`);
      yield* scanned.paths;
      after = scanned.next;
    } while (after !== "");
  }

  /** The chunks that the head of a file names at this replica. */
  async #chunksAt(node: NodeNumber, map: ClusterMap, path: Path): Promise<readonly StoredChunk[]> {
    const { number } = configurationOf(map, partitionOf(map, path));
    const read = { path, want: Want.HEAD, version: 0 };
    const { held } = await this.#paced(() => this.#parts.peers.call(node, number, { read }, CONTROL_CALL_MS));
    if (held && isAbsent(held.ballot)) return [];
    const head = held && readableHead(held.head);
    if (!head) throw new QdfsError("CORRUPT", `the record of ${path} is damaged`);
    return versionsOf(head).flatMap((version) => Array.from(chunksOf(version), asStored));
  }

  /** Leaves half of the other DataNode's time to clients. @throws QdfsError SHUTTING_DOWN */
  async #paced<Answer>(call: () => Promise<Answer>): Promise<Answer> {
    const worker = this.#worker;
    const beganMs = worker.runtime.clock.monotonicMs();
    const answer = await call();
    await worker.pause(worker.runtime.clock.monotonicMs() - beganMs);
    if (worker.isStopped) throw new QdfsError("SHUTTING_DOWN", "this DataNode is stopping");
    return answer;
  }
}
