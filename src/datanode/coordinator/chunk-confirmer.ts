/**
 * P21: after phase 1 and before a head is proposed, W stores of every chunk in it must confirm that they hold the chunk on disk
 * for this file, and have not doomed it. If the chunks come from another file or from an unfinished upload, the stores first make
 * this file an owner, too. A chunk is confirmed in the configuration of its own partition (P16). If fewer than W stores hold a
 * chunk, those that lack it are asked to fetch it from the others. They may have been slow, or have just joined.
 */

import { sumBy } from "../../core/base/arithmetic.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { messageOf, QdfsError, withDetails } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { isStaleMapError } from "../../core/cluster/map/stale.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { confirmsOf } from "../../core/register/holdings.ts";
import { fullCode, Tally, writeNeed } from "../../core/register/quorum.ts";
import { chunkCountOf, chunkId, chunksOf, extentsOf, type NamedChunk, type VersionExtents } from "../../core/wire/extents.ts";
import type { Configuration, Confirm } from "../../core/wire/generated/messages.ts";
import { TimeSlice } from "../../core/workers/time-slice.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";

/** A large version is confirmed in portions, so that neither its requests nor their commits block a DataNode for long. */
export const PORTION_CHUNKS = 512;
export const PORTIONS_IN_FLIGHT = 4;

/** One chunk of the new version, with the DataNodes that have confirmed that they hold it. */
interface Wanted extends NamedChunk {
  readonly partition: number;
  readonly configuration: Configuration;
  readonly tally: Tally;
  /** The DataNodes that have reported that they lack the chunk. */
  readonly lacking: NodeNumber[];
  /** Whether a DataNode that may hold the chunk has given no answer. */
  hasSilentNode?: boolean;
}

/** Whether a confirmation has failed because all stores of a chunk have answered that they lack it. */
export function isChunkLost(error: unknown): boolean {
  return error instanceof QdfsError && error.details.isLost === true;
}

export class ChunkConfirmer {
  readonly #maps: AdoptedMap;
  readonly #peers: Peers;
  readonly #slice: TimeSlice;

  constructor(maps: AdoptedMap, peers: Peers, runtime: Runtime) {
    this.#slice = new TimeSlice(runtime);
    this.#maps = maps;
    this.#peers = peers;
  }

  /**
   * Resolves when W DataNodes have confirmed each chunk of the version. `from` is the register that has owned the chunks so far,
   * such as the source of a copy, or undefined if the file already owns them.
   * @throws QdfsError CHUNKS_MISSING with the counts of the chunk that has too few copies; STORAGE_FULL
   */
  confirm(path: Path, version: VersionExtents, from: Path | undefined): Promise<void> {
    // A new owner takes a commit, for which a hung disk would make every copy wait long.
    if (chunkCountOf(version) <= PORTION_CHUNKS) return this.#confirm(path, version, from, from !== undefined);
    return forEachConcurrently(portionsOf(version), PORTIONS_IN_FLIGHT, (portion) =>
      this.#slice.run(() => this.#confirm(path, portion, from, true)),
    );
  }

  /** With `endsAtQuorum`, it does not wait for the DataNodes whose answers are not needed. */
  async #confirm(path: Path, version: VersionExtents, from: Path | undefined, endsAtQuorum: boolean): Promise<void> {
    const { map } = this.#maps;
    const wanted = new Map<string, Wanted>();
    for (const named of chunksOf(version)) {
      const partition = chunkPartitionOf(map, named.chunk);
      const configuration = configurationOf(map, partition);
      const tally = new Tally(configuration, writeNeed);
      wanted.set(named.chunk, { ...named, partition, configuration, tally, lacking: [] });
    }
    const enough = Promise.withResolvers<void>();
    const open = [...wanted.values()];
    const asking = confirmsOf(map, path, version).map(async ({ node, confirm }) => {
      await this.#ask(node, { ...confirm, from }, wanted);
      while (open.at(-1)?.tally.vote() === "won") open.pop();
      if (endsAtQuorum && open.length === 0) enough.resolve();
    });
    await Promise.race([Promise.all(asking), enough.promise]);
    const short = [...wanted.values()].filter(({ tally }) => tally.vote() !== "won");
    // At least one DataNode must already hold the chunk for this file. Otherwise a client could get any chunk by naming it.
    const owned = short.filter(({ tally }) => tally.count > 0);
    await Promise.all(owned.flatMap((one) => one.lacking.map((node) => this.#take(node, path, one))));
    const missing = short.find(({ tally }) => tally.vote() !== "won");
    if (missing === undefined) return;
    const error = missing.tally.unavailable(`chunk ${missing.chunk} of ${path}`);
    const isLost = short.some(({ lacking, configuration }) => replicasOf(configuration).every((node) => lacking.includes(node)));
    if (error.code !== "STORAGE_FULL")
      throw new QdfsError("CHUNKS_MISSING", error.message, { ...error.details, ...(isLost && { isLost }) });
    // If a holder is only restarting, the full disk is not needed once it is back.
    throw missing.hasSilentNode ? withDetails(error, { expectsRoom: true }) : error;
  }

  async #ask(node: NodeNumber, confirm: Confirm, wanted: ReadonlyMap<string, Wanted>): Promise<void> {
    const asked = confirm.indexes.map((index) => ({ index, one: wanted.get(chunkId(confirm.upload, index)) }));
    try {
      const { confirmed } = await this.#peers.call(node, 0, { confirm }, QUORUM_TIMEOUT_MS);
      const missing = new Set(confirmed?.missing ?? confirm.indexes);
      for (const { index, one } of asked) {
        if (!missing.has(index)) one?.tally.yes(node);
        else {
          one?.tally.no(node, "does not hold it");
          one?.lacking.push(node);
        }
      }
    } catch (error) {
      this.#failed(error);
      for (const { one } of asked) {
        if (one === undefined) continue;
        one.tally.no(node, messageOf(error), fullCode(error));
        one.hasSilentNode ||= fullCode(error) === undefined;
      }
    }
  }

  async #take(node: NodeNumber, owner: Path, { chunk, checksum, partition, configuration, tally }: Wanted): Promise<void> {
    try {
      const take = { of: { partition, number: configuration.number }, chunks: [{ chunk, owner, checksum }] };
      const { taken } = await this.#peers.call(node, 0, { take }, QUORUM_TIMEOUT_MS);
      if (taken && taken.missing.length + taken.lost.length === 0) tally.yes(node);
    } catch (error) {
      this.#failed(error);
      if (fullCode(error)) tally.no(node, messageOf(error), "STORAGE_FULL");
    }
  }

  #failed(error: unknown): void {
    if (!(error instanceof QdfsError)) throw error;
    if (isStaleMapError(error)) void this.#maps.seekNewer();
  }
}

function* portionsOf(version: VersionExtents): Generator<VersionExtents, undefined> {
  const chunks: NamedChunk[] = [];
  const take = (): VersionExtents => {
    const taken = chunks.splice(0);
    return { extents: extentsOf(taken, 0), sizeBytes: sumBy(taken, ({ sizeBytes }) => sizeBytes) };
  };
  for (const chunk of chunksOf(version)) if (chunks.push(chunk) === PORTION_CHUNKS) yield take();
  if (chunks.length > 0) yield take();
}
