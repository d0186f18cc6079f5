/**
 * What a migration asks of the replicas of the new set: to copy files, chunks, and what the old replicas remember of
 * absent files. A change of configurations counts a replica only once it has answered all of it (P16).
 */

import { codeOf } from "../../core/base/errors.ts";
import { partitionOf } from "../../core/cluster/map/map.ts";
import { TAKE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ChunkAt, Complete, Completed, Remember, Take, Taken } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { ChunkRepair } from "../reconciler/chunk-repair.ts";
import type { Reconciler } from "../reconciler/reconciler.ts";
import type { Repairs } from "../repair/repairs.ts";
import type { Replica } from "../replica/replica.ts";
import { CopyVerifier, type CopyVerifierParts } from "./copy-verifier.ts";
import { LostChunks, type LostChunksParts } from "./lost-chunks.ts";

/** As the result of ChunkRepair.take. `garbage` is a lost chunk that no file needs. */
type Outcome =
  "held" | "rebuilding" | "unavailable" | "lost" | "garbage" | { readonly sizeBytes: number; readonly verifiedBytes?: number };

export interface BackfillParts extends CopyVerifierParts, LostChunksParts {
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  readonly repairs: Pick<Repairs, "files">;
  readonly maps: AdoptedMap;
  readonly replica: Replica;
  readonly reconciler: Reconciler;
  readonly chunkRepair: ChunkRepair;
}

export class Backfill {
  readonly #parts: BackfillParts;
  readonly #verifier: CopyVerifier;
  readonly #lost: LostChunks;

  constructor(parts: BackfillParts) {
    this.#parts = parts;
    this.#verifier = new CopyVerifier(parts);
    this.#lost = new LostChunks(parts);
  }

  /** `number` is the configuration number of the file's partition. @throws as Reconciler.complete */
  async complete(wanted: Complete, number: number): Promise<Completed> {
    const { maps, reconciler, repairs } = this.#parts;
    const configuration = maps.checkPartition(partitionOf(maps.map, wanted.path), number);
    // The repair of files replaces a damaged head, and raises the alarm for content that is lost.
    const completed = await reconciler.complete(wanted, configuration).catch((error: unknown) => {
      if (codeOf(error) === "CORRUPT") repairs.files.suspect(wanted.path);
      throw error;
    });
    if (completed.lost > 0) repairs.files.suspect(wanted.path);
    return completed;
  }

  /** Stores the old replicas' deduplication watermark for absent files (P14). @throws QdfsError CONFIGURATION_STALE */
  async storeForgottenFloor({ of: { partition, number }, forgotten }: Remember): Promise<void> {
    this.#parts.maps.checkPartition(partition, number);
    await this.#parts.replica.storeForgottenFloor({ partition, number, forgotten });
  }

  /**
   * Fetches chunks of a partition. With `verify`, it also reads those that are here already (P65).
   * @throws QdfsError CONFIGURATION_STALE, STORAGE_FULL
   */
  async take({ of: { partition, number }, chunks, verify = false }: Take): Promise<Taken> {
    this.#parts.maps.checkPartition(partition, number);
    const { clock } = this.#parts.runtime;
    // the caller asks for the rest again, and its throttle needs answers in time (migration-throttle.ts)
    const endMs = clock.monotonicMs() + TAKE_MS / 2;
    const [missing, lost]: [string[], string[]] = [[], []];
    let [sizeBytes, verifiedBytes] = [0, 0];
    for (const wanted of chunks) {
      const taken = clock.monotonicMs() < endMs ? await this.#takeOne(wanted, verify) : "unavailable";
      if (taken === "unavailable" || taken === "rebuilding") missing.push(wanted.chunk);
      else if (taken === "lost") lost.push(wanted.chunk);
      else if (typeof taken !== "string") {
        sizeBytes += taken.sizeBytes;
        verifiedBytes += taken.verifiedBytes ?? 0;
      }
    }
    return { missing, lost, sizeBytes, verified: verify, verifiedBytes };
  }

  async #takeOne(wanted: ChunkAt, verify: boolean): Promise<Outcome> {
    const taken = await (verify ? this.#takeVerified(wanted) : this.#parts.chunkRepair.take(wanted));
    if (taken !== "lost") return taken;
    const isNeeded = await this.#lost.report(wanted);
    if (isNeeded === false) return "garbage";
    return isNeeded || !verify ? "lost" : "unavailable";
  }

  async #takeVerified(wanted: ChunkAt): Promise<Outcome> {
    const { chunkRepair, chunks } = this.#parts;
    // Unlike `take`, this repair may use the space that is kept for clients.
    await chunkRepair.replaceNow(wanted.chunk);
    const taken = await chunkRepair.take(wanted);
    // A new copy was verified on its way here, but a stripe that was taken over has not been read.
    const needsRead = typeof taken === "string" ? taken === "held" : taken.sizeBytes === 0;
    if (!needsRead) return taken;
    const row = chunks.rowOf(wanted);
    const isIntact = row !== undefined && (await this.#verifier.isIntact(row));
    return isIntact ? { sizeBytes: 0, verifiedBytes: row.sizeBytes } : "unavailable";
  }
}
