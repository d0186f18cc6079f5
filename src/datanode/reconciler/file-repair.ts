/**
 * Checks single files on this node, and repairs them: first the register (register-repair.ts), then the chunks that its head
 * names (chunk-repair.ts). Reads, the scrub and `qdfs repair` name the files. A check is repeated until nothing is wrong.
 *
 * If this node has left the file's partition, it will drop the register. Then that is not checked, and its alarms end.
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, Path } from "../../core/base/ids.ts";
import { isReplica, partitionOf } from "../../core/cluster/map/map.ts";
import { CATCH_UP_GRACE_MS, SUSPECTED_FILES_MAX } from "../../core/limits.ts";
import { holdingsOf, roleIn, versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { chunksOf } from "../../core/wire/extents.ts";
import { type Configuration, type Head, type Version, Want } from "../../core/wire/generated/messages.ts";
import { WorkQueue } from "../../core/workers/work-queue.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { CopyFault } from "../health/copy-faults.ts";
import type { ChunkRepair } from "./chunk-repair.ts";
import { otherCopies } from "./other-copies.ts";
import { RegisterRepair, type RegisterRepairParts } from "./register-repair.ts";

/** The number of files that a DataNode repairs at a time. It is low, so that repairs leave room for clients. */
const FILE_REPAIRS_IN_FLIGHT = 4;
/** The number of index look-ups between two pauses. Each takes about 10 µs, and a huge file has tens of thousands of chunks. */
const CHUNK_LOOKUPS = 256;

export interface FileRepairParts extends RegisterRepairParts {
  readonly chunkRepair: ChunkRepair;
  readonly workers: Workers;
}

export class FileRepair {
  readonly #parts: FileRepairParts;
  readonly #queue: WorkQueue<Path>;
  /** Files that need a deep check, which also reads their chunks and compares their heads. */
  readonly #deep = new Set<Path>();

  constructor(parts: FileRepairParts) {
    this.#parts = parts;
    this.#queue = new WorkQueue(parts.workers, {
      name: "file-repair",
      unit: "files",
      run: (path) => this.#run(path),
      inFlight: FILE_REPAIRS_IN_FLIGHT,
      sizeMax: SUSPECTED_FILES_MAX,
    });
  }

  /**
   * Reports a file that seems to be missing, outdated or damaged here. It is checked soon, after writes under way have arrived.
   */
  suspect(path: Path): void {
    this.#queue.add(path, CATCH_UP_GRACE_MS);
  }

  /** Call this after the current value of a file was fetched. Its earlier versions may be missing. */
  async checkAfterFetch(path: Path): Promise<void> {
    const { replica, store } = this.#parts;
    const newest = replica.isWriting(path) ? undefined : store.acceptedRow(path);
    const head = newest && (await this.#decode(newest.head));
    if (head === undefined || !(await this.holdsAll(head, path, newest?.held ?? []))) this.suspect(path);
  }

  /**
   * Whether the indexes show that this node has all of the head's content that it should have. `held` lists the operations whose
   * inline bytes are stored for the file.
   */
  async holdsAll(head: Head, path: Path, held: readonly string[]): Promise<boolean> {
    const { chunkRepair, maps } = this.#parts;
    const { register, contents, chunks } = holdingsOf(maps.map, maps.self, path, head);
    const isHeld = ({ sizeBytes, operation }: Version): boolean => sizeBytes === 0 || held.includes(operation.random);
    if (register === "serving" && !contents.every(isHeld)) return false;
    for await (const { role, ...chunk } of this.#paced(chunks)) {
      if (role === "serving" && !chunkRepair.holds({ ...chunk, owner: path })) return false;
    }
    return true;
  }

  /** Whether the repair queue has room for more files. */
  get hasRoom(): boolean {
    return this.#queue.hasRoom;
  }

  /**
   * Compares everything that this node holds of the file, chunks included, with its head and with the other replicas, and repairs
   * it. True if nothing is wrong any more. False if repairs continue in the background.
   */
  async repair(path: Path): Promise<boolean> {
    this.#deep.add(path);
    const repaired = await this.#queue.now(path);
    const chunks = await this.#chunksOf(path);
    const all = await Promise.all((chunks ?? []).map((chunk) => this.#parts.chunkRepair.replaceNow(chunk)));
    return repaired && chunks !== undefined && all.every(Boolean);
  }

  /** The chunks of every kept version. Undefined if no replica answers. */
  async #chunksOf(path: Path): Promise<readonly ChunkId[] | undefined> {
    try {
      const head = await this.#headOf(path);
      if (head === undefined) return [];
      return versionsOf(head).flatMap((version) => [...chunksOf(version)].map(({ chunk }) => chunk));
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    }
  }

  /** The number of queued files whose first check has not ended. */
  get untried(): number {
    return this.#queue.untried;
  }

  /** Retries all failed repairs now. Call this when a peer is reachable again. */
  retryNow(): void {
    this.#queue.retryNow();
  }

  /** Makes one repair attempt. Returns true if the file's register has no faults left. Chunks are repaired in their own queue. */
  async #run(path: Path): Promise<boolean> {
    const deep = this.#deep.delete(path);
    try {
      const left = await this.#check(path, deep);
      this.#parts.copyFaults.checked(path, left);
      if (left[0] !== undefined) this.#queue.worker.recordFailure(`a copy could not be repaired: ${left[0].why}`);
      return left.length === 0;
    } catch (error) {
      this.#queue.worker.recordOrThrow(error);
      this.#parts.runtime.log.debug("a file could not be checked yet", { path, why: messageOf(error) });
      if (deep) this.#deep.add(path);
      return false;
    }
  }

  /** Checks and repairs a file, and returns the faults that could not be repaired. */
  async #check(path: Path, deep: boolean): Promise<readonly CopyFault[]> {
    const { chunkRepair, maps } = this.#parts;
    const configuration = this.#configurationOf(path);
    const mine = configuration !== undefined && isReplica(configuration, maps.self);
    const left = mine ? await new RegisterRepair(this.#parts, path, configuration).run(deep) : [];
    const head = await this.#headOf(path);
    if (head === undefined) return left;
    const { chunks } = holdingsOf(maps.map, maps.self, path, head);
    for await (const { role, ...chunk } of this.#paced(chunks))
      if (role !== "none") await chunkRepair.check({ ...chunk, owner: path }, deep);
    return left;
  }

  /** Pauses after every few chunks, so that a file with 100,000 of them does not hold up everything else. */
  async *#paced<T>(all: Iterable<T>): AsyncGenerator<T> {
    let count = 0;
    for (const one of all) {
      if (++count % CHUNK_LOOKUPS === 0) await sleep(this.#parts.runtime.timers, 1);
      yield one;
    }
  }

  #configurationOf(path: Path): Configuration | undefined {
    const { map } = this.#parts.maps;
    return map.partitions[partitionOf(map, path)];
  }

  /**
   * The file's head from this node, or else from the replicas that answer. Undefined if there is none that can be read.
   * @throws QdfsError QUORUM_UNAVAILABLE if no replica answers
   */
  async #headOf(path: Path): Promise<Head | undefined> {
    const { maps, peers, replica } = this.#parts;
    const configuration = this.#configurationOf(path);
    if (configuration === undefined) return undefined;
    if (roleIn(configuration, maps.self) === "serving") return await this.#decode(replica.accepted(path).head);
    const others = await otherCopies(peers, path, configuration, Want.HEAD);
    if (others.length === 0) throw new QdfsError("QUORUM_UNAVAILABLE", `no replica of ${path} answers`);
    for (const other of others) {
      const head = await this.#decode(other.head);
      if (head !== undefined) return head;
    }
    return undefined;
  }

  #decode(head: Uint8Array): Promise<Head | undefined> {
    return this.#queue.worker.slice.run(() => readableHead(head));
  }
}
