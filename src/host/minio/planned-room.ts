/** Predicts whether a start in place fits on each of MinIO's drives, before there is a cluster. Pure. */

import type { DriveSpace } from "../../adapters/storage/files/drive-space.ts";
import { sumBy } from "../../core/base/arithmetic.ts";
import { withHolders } from "../../core/cluster/capacity/holders.ts";
import { type Code, DROP_COPIES_AFTER_MS } from "../../core/cluster/capacity/storage.ts";
import { fitWeights, weightOfSize } from "../../core/cluster/capacity/weights.ts";
import { STORE_LEVEL } from "../../core/cluster/levels/store-level.ts";
import { firstAssignment } from "../../core/cluster/map/placement.ts";
import { DATANODE_RESERVE_BYTES, FREE_BYTES_MIN, MIB, SUPERNODE_RESERVE_BYTES } from "../../core/limits.ts";
import { type ClusterMap, NodeState } from "../../core/wire/generated/messages.ts";
import { headroomBytes } from "./headroom.ts";
import { SpaceEstimate } from "./room.ts";

/** What a new server takes besides its reserve file: empty databases, their logs, and directories. */
const EMPTY_SERVER_BYTES = 4 * MIB;
const ORDERS_MAX = 32;

export interface MeasuredDrive extends DriveSpace {
  readonly root: string;
  /** What a preparation or an interrupted move has stored here. The start uses or frees it. */
  readonly storedBytes: number;
}

export interface FileSystemRoom {
  readonly drives: readonly string[];
  readonly freeBytes: number;
  /** The free space that a start needs, including the reserves of its servers. */
  readonly neededBytes: number;
  /** `--prepare` also leaves room for MinIO's writes. */
  readonly neededToPrepareBytes: number;
}

export class PlannedRoom {
  /** The map of the cluster that a start creates. */
  readonly map: ClusterMap;
  /** The caller adds the versions. */
  readonly estimate: SpaceEstimate;
  readonly #drives: readonly MeasuredDrive[];
  /** DataNodes are numbered as they join, and their shares differ a little. So each drive is tried with each number. */
  readonly #placements: readonly ClusterMap[];

  /** `empty` is the map of a new cluster. A missing drive is taken to be replaced by one like the first. */
  constructor(empty: ClusterMap, code: Code, drives: readonly MeasuredDrive[], missing = 0) {
    const count = drives.length + missing;
    const known = new Map<string, ClusterMap>();
    this.#drives = drives;
    this.#placements = Array.from({ length: Math.min(count, ORDERS_MAX) }, (_, shift) => {
      const order = Array.from({ length: count }, (_, index) => drives[(index + count - shift) % count] ?? drives[0]);
      const weights = order.map((drive) => weightOfSize(drive?.totalBytes ?? 0));
      const placement = known.get(weights.join()) ?? place(empty, code, weights);
      known.set(weights.join(), placement);
      return placement;
    });
    this.map = this.#placements[0] ?? empty;
    this.estimate = new SpaceEstimate(this.map);
  }

  /** The list of the objects goes to the drive that is named first, and exists twice while the content is verified. */
  fileSystems(inventoryBytes: number): readonly FileSystemRoom[] {
    const { estimate } = this;
    return [...Map.groupBy(this.#drives, ({ device }) => device).values()].map((sharing) => {
      const peaks = this.#placements.map((placement, shift) => {
        const numbers = sharing.map((drive) => ((this.#drives.indexOf(drive) + shift) % placement.nodes.length) + 1);
        return estimate.bytesOn(numbers, placement);
      });
      const serverBytes =
        sharing.length * (DATANODE_RESERVE_BYTES + EMPTY_SERVER_BYTES) +
        estimate.superNodesBeside(sharing.length) * (SUPERNODE_RESERVE_BYTES + EMPTY_SERVER_BYTES);
      const wholeBytes = Math.max(...peaks) + estimate.logBytesOn(sharing.length) + serverBytes + 2 * inventoryBytes;
      const neededBytes = FREE_BYTES_MIN + Math.max(0, wholeBytes - sumBy(sharing, ({ storedBytes }) => storedBytes));
      const { freeBytes = 0, totalBytes = 0 } = sharing[0] ?? {};
      const neededToPrepareBytes = neededBytes + headroomBytes(totalBytes);
      return { drives: sharing.map(({ root }) => root), freeBytes, neededBytes, neededToPrepareBytes };
    });
  }
}

function place(empty: ClusterMap, code: Code, weights: readonly number[]): ClusterMap {
  const unset = { grpc: "", http: "", zone: "", diskId: "", hostId: "planned", state: NodeState.UP };
  const nodes = weights.map((weight, index) => ({ ...unset, number: index + 1, weight }));
  const storage =
    code.k === 0
      ? null
      : { ...code, directShards: true, codesSmallFiles: true, dropCopiesAfterMs: DROP_COPIES_AFTER_MS, holders: [] };
  // `qdfs server` creates a store with the newest formats.
  const plain = { ...empty, storeLevel: STORE_LEVEL, nodes, storage, partitions: firstAssignment(nodes, empty.policy) };
  const fitted = fitWeights(plain, new Map(nodes.map(({ number, weight }) => [number, weight])));
  return withHolders({ ...fitted, partitions: firstAssignment(fitted.nodes, empty.policy) });
}
