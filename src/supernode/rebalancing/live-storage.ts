/**
 * Changes how a running cluster stores chunks. Only the wish is stored, in the map. The DataNodes carry it out by themselves,
 * with old data as with new, and report how far they are (P40 to P43).
 */
import { QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { formatSize } from "../../base/units.ts";
import { isSameCode, roomToKeepBytes } from "../../cluster/storage.ts";
import { riskOf, schemeOf, withStorage } from "../../cluster/storage-plan.ts";
import type { CatalogueTotals } from "../../supernode-ports.ts";
import type { ClusterMap, HeartbeatRequest, SetStorageReply, SetStorageRequest } from "../../wire/messages.ts";
import type { MapInForce } from "../membership/map-in-force.ts";

export interface LiveStorageParts {
  readonly maps: MapInForce;
  /** Totals by partition. */
  readonly totals: () => ReadonlyMap<number, CatalogueTotals>;
  readonly heartbeat: (node: NodeNumber) => HeartbeatRequest | undefined;
  readonly tellAll: () => Promise<void>;
}

export class LiveStorage {
  readonly #parts: LiveStorageParts;

  constructor(parts: LiveStorageParts) {
    this.#parts = parts;
  }

  /**
   * Durable when it resolves. With `dryRun`, only reports the consequences.
   * @throws QdfsError like withStorage; WRONG_STATE: a risk is not accepted; STORAGE_FULL: there is no room for copies
   */
  async set(request: SetStorageRequest): Promise<SetStorageReply> {
    const { maps, totals, tellAll } = this.#parts;
    const { reply } = await maps.change((map) => {
      const next = withStorage(map, request);
      if (map.storage && !next.storage) this.#requireRoomForCopies(map);
      const risk = isSameCode(request, map.storage) ? "" : riskOf(next);
      if (risk !== "" && !request.acceptRisk && !request.dryRun)
        throw new QdfsError("WRONG_STATE", `${risk}. Use --accept-risk to continue`);
      const sizeBytes = totals()
        .values()
        .reduce((sum, held) => sum + held.sizeBytes, 0);
      return { map: request.dryRun ? map : next, reply: { before: schemeOf(map), after: schemeOf(next), risk, sizeBytes } };
    });
    if (!request.dryRun) await tellAll();
    return reply;
  }

  /** Each replica gets a copy of what it has only as stripes, and loses its shards. */
  #requireRoomForCopies({ nodes }: ClusterMap): void {
    for (const { number } of nodes) {
      const { storage, freeBytes = 0, usedBytes = 0 } = this.#parts.heartbeat(number) ?? {};
      if (!storage?.codedBytes) continue;
      const growthBytes = storage.codedBytes - storage.shardBytes;
      const needBytes = growthBytes + roomToKeepBytes(usedBytes + growthBytes);
      if (needBytes <= freeBytes) continue;
      const why = `${nodeName(number)} needs ${formatSize(needBytes)} of free space, and has ${formatSize(freeBytes)}`;
      throw new QdfsError("STORAGE_FULL", `there is no room for copies: ${why}. Add DataNodes or delete files first`, {
        node: nodeName(number),
        needBytes,
        freeBytes,
      });
    }
  }
}
