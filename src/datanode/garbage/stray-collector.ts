/**
 * Collects stray files: chunk and shard files without a row in the index. A crash leaves them between writing a file and
 * committing its row, and between dropping a row and deleting its file. But a database that has lost rows leaves them, too, and
 * such a file may be the last copy. So the lack of a row is never the reason for a deletion.
 *
 * A file is a suspect until it has lacked a row for the policy's orphan age. Then:
 * * A shard gets its row back. The shard collector deletes it if no replica needs it (P42).
 * * For chunks, every DataNode searches all its heads (head-search.ts). A chunk gets a row back for each head that names it. The
 *   others are deleted. If a DataNode does not answer, a head cannot be read or replicas change meanwhile, nothing is deleted.
 *
 * A head that begins to name the chunk later does not depend on this file: W stores have confirmed the chunk for it (P21), and
 * a store confirms only chunks with a row.
 *
 * The search runs after each start, and once a day.
 */

import { assert, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { configurationOf, isReplica, partitionOf } from "../../core/cluster/map/map.ts";
import { orphanAgeMs } from "../../core/cluster/retention/retention.ts";
import type { ChunkFiles, ChunkRow } from "../../core/datanode-ports.ts";
import { CONTROL_CALL_MS, GARBAGE_OWNERS_PER_SEC, SCAN_PAGE_MAX } from "../../core/limits.ts";
import { isAbsent } from "../../core/register/ballot.ts";
import { versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { chunksOf, type NamedChunk, partsOfId } from "../../core/wire/extents.ts";
import { type ClusterMap, type Scan, type Scanned, Want } from "../../core/wire/messages.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { ChunkRepair } from "../reconciler/chunk-repair.ts";
import type { Stripes } from "../stripes/stripes.ts";
import type { ChunkCollectorParts } from "./chunk-collector.ts";
import { searchHeads } from "./head-search.ts";
import { roundIntervalMs } from "./scheduling.ts";

/** The maximum number of unindexed files that are tracked at a time. If there are more, the next listing follows at once. */
const SUSPECTS_MAX = 16_384;
/**
 * The files are listed after every start, and then once in this many orphan ages: by default, in time for the daily maintenance.
 */
const LIST_EVERY_AGES = 23;
const LISTED_FILES_PER_SEC = 20_000;

export interface StrayCollectorParts extends ChunkCollectorParts {
  readonly files: ChunkFiles;
  readonly chunkRepair: ChunkRepair;
  readonly stripes: Stripes;
}

/** For each chunk, the rows that it should have, by owner. */
type Owners = Map<ChunkId, Map<Path, ChunkRow>>;

export class StrayCollector {
  readonly #parts: StrayCollectorParts;
  readonly worker: Worker;
  readonly #listing: RateLimit;
  readonly #reading: RateLimit;
  #suspects: readonly ChunkId[] = [];
  /** When the suspects were found (monotonic). */
  #listedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StrayCollectorParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "stray-collector",
      unit: "files",
      step: () => this.#round(),
      intervalMs: () => roundIntervalMs(orphanAgeMs(parts.maps.map.policy)),
      remaining: () => this.#suspects.length,
    });
    this.#listing = new RateLimit(this.worker, LISTED_FILES_PER_SEC);
    this.#reading = new RateLimit(this.worker, GARBAGE_OWNERS_PER_SEC);
  }

  /** Answers the stray collector of any DataNode. @throws as searchHeads */
  search(scan: Scan, partitions: () => ReadonlySet<number>): Promise<Scanned> {
    return searchHeads(this.#parts, scan, () => {
      this.#requireRunning();
      return partitions();
    });
  }

  async #round(): Promise<void> {
    const { maps, runtime, workers } = this.#parts;
    const ages = (runtime.clock.monotonicMs() - this.#listedMs) / orphanAgeMs(maps.map.policy);
    try {
      if (this.#suspects.length === 0 && ages >= LIST_EVERY_AGES && workers.maintenance.isAwake) await this.#list();
      else if (this.#suspects.length > 0 && ages >= 1) await this.#collect();
    } catch (error) {
      this.worker.recordOrThrow(error);
      if (!this.worker.isStopped) runtime.log.info("files without an index row are kept for now", { why: messageOf(error) });
    }
  }

  async #list(): Promise<void> {
    const { files, runtime } = this.#parts;
    const suspects: ChunkId[] = [];
    for await (const names of files.list()) {
      for (const name of names) {
        await this.#listing.spend(1);
        this.worker.advance();
        if (this.#isStray(name) && suspects.length < SUSPECTS_MAX) suspects.push(name);
      }
      if (suspects.length >= SUSPECTS_MAX) break;
    }
    if (suspects.length >= SUSPECTS_MAX)
      runtime.log.warn("many files have no index row, so they are examined in several rounds", { filesPerRound: SUSPECTS_MAX });
    this.#suspects = suspects;
    this.#listedMs = runtime.clock.monotonicMs();
  }

  /** @throws QdfsError SHUTTING_DOWN, because the database may be closed by now */
  #isStray(name: ChunkId): boolean {
    const { chunks, store } = this.#parts;
    this.#requireRunning();
    if (isShardName(name)) return store.shardBytes(name) === undefined;
    return store.rowsOfChunk(name).length === 0 && !chunks.isArriving(name);
  }

  #requireRunning(): void {
    if (this.worker.isStopped) throw new QdfsError("SHUTTING_DOWN", "this DataNode is stopping");
  }

  async #collect(): Promise<void> {
    const { chunkRepair, chunks, runtime, stripes } = this.#parts;
    const strays: ChunkId[] = [];
    for (const name of this.#suspects) {
      await this.worker.yieldIfDue();
      if (this.#isStray(name)) strays.push(name);
    }
    const strayChunks = new Set(strays.filter((name) => !isShardName(name)));
    const owners: Owners = strayChunks.size === 0 ? new Map() : await this.#ownersOf(strayChunks);
    // Unreferenced files are deleted first, because indexing the others again needs disk space.
    for (const chunk of strayChunks) {
      if (owners.has(chunk) || !this.#isStray(chunk)) continue;
      assert(!isShardName(chunk), "no head names a shard, so only the shard collector may delete one");
      await chunks.dropCopy(chunk);
      runtime.log.info("deleted a chunk file that has no index row, and that no version names", { chunk });
    }
    for (const rows of owners.values()) await chunkRepair.adopt([...rows.values()]);
    for (const shard of strays) if (isShardName(shard) && this.#isStray(shard)) await stripes.shards.adopt(shard);
    const mayHaveMore = this.#suspects.length >= SUSPECTS_MAX;
    this.#suspects = [];
    if (mayHaveMore) await this.#list();
  }

  /** The files in the whole cluster that name these chunks. @throws QdfsError if that is not known for sure */
  async #ownersOf(wanted: ReadonlySet<ChunkId>): Promise<Owners> {
    const { maps, peers } = this.#parts;
    const { map } = maps;
    const nodes = map.nodes.map(({ number }) => number).filter((node) => map.partitions.some((one) => isReplica(one, node)));
    if (nodes.length === 0) throw new QdfsError("CLUSTER_WAITING", "the partitions have no replicas yet");
    for (const node of nodes) await peers.call(node, 0, { sequence: {} }, CONTROL_CALL_MS); // fail before the long work
    const owners: Owners = new Map();
    const uploads = [...new Set(wanted.values().map((chunk) => partsOfId(chunk).upload))];
    for (const node of nodes) {
      for await (const owner of this.#pathsAt(node, map, uploads)) {
        for (const { chunk, sizeBytes, checksum } of await this.#chunksAt(node, map, owner)) {
          if (!wanted.has(chunk)) continue;
          owners.set(chunk, (owners.get(chunk) ?? new Map()).set(owner, { chunk, owner, sizeBytes, checksum }));
        }
      }
    }
    if (maps.map.partitions.some(({ number }, partition) => number !== map.partitions[partition]?.number))
      throw new QdfsError("CONFIGURATION_STALE", "replicas have changed during the search");
    return owners;
  }

  /** The files at a DataNode that may name one of the uploads. A release before 0.8.0 lists all its files. */
  async *#pathsAt(node: NodeNumber, map: ClusterMap, naming: readonly string[]): AsyncGenerator<Path, undefined> {
    const { clock } = this.#parts.runtime;
    const of = map.partitions.flatMap((one, partition) => (isReplica(one, node) ? [{ partition, number: one.number }] : []));
    let after = "";
    do {
      this.#requireRunning();
      const beganMs = clock.monotonicMs();
      const scan = { of, chunks: false, after, limit: SCAN_PAGE_MAX, naming };
      const { scanned } = await this.#parts.peers.call(node, 0, { scan }, CONTROL_CALL_MS);
      if (!scanned) throw new QdfsError("BAD_REQUEST", `${nodeName(node)} has not listed its files`);
      await this.worker.pause(clock.monotonicMs() - beganMs); // this leaves half of its time to clients
      yield* scanned.paths;
      after = scanned.next;
    } while (after !== "");
  }

  /** The chunks that the head of a file names at this replica. */
  async #chunksAt(node: NodeNumber, map: ClusterMap, path: Path): Promise<readonly NamedChunk[]> {
    await this.#reading.spend(1);
    this.#requireRunning();
    const { number } = configurationOf(map, partitionOf(map, path));
    const { held } = await this.#parts.peers.call(node, number, { read: { path, want: Want.HEAD, version: 0 } }, CONTROL_CALL_MS);
    if (held && isAbsent(held.ballot)) return [];
    const head = held && readableHead(held.head);
    if (!head) throw new QdfsError("CORRUPT", `the head of ${path} cannot be read at ${nodeName(node)}`);
    return versionsOf(head).flatMap((version) => [...chunksOf(version)]);
  }
}
