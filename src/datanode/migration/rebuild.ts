/** A rebuild is a migration that restores missing copies. Every other migration is a rebalancing, which is not urgent. */
import { nodeOf } from "../../core/cluster/map/map.ts";
import { isGone, standingOf } from "../../core/cluster/map/standing.ts";
import { type ClusterMap, type Node, NodeState, Standing } from "../../core/wire/messages.ts";
import type { Change } from "./inventory.ts";

const CHUNKS_IN_FLIGHT_MIN = 8;
const CHUNKS_IN_FLIGHT_MAX = 64;
/** A chunk that takes longer than this has waited in a queue. It is far below the timeout of a transfer, CHUNK_STALL_MS. */
const CHUNK_TARGET_MS = 1_000;

/** Whether the partition has fewer copies than it will have after the change. */
export function isRebuild(map: ClusterMap, { from, to }: Pick<Change, "from" | "to">): boolean {
  return from.nodes.filter((node) => !isLost(nodeOf(map, node))).length < to.nodes.length;
}

/** A member that is down is expected back, so its restart does not turn a rebalancing into a rebuild. */
function isLost(node: Node): boolean {
  return isGone(node) || (node.state === NodeState.DOWN && standingOf(node) !== Standing.MEMBER);
}

/**
 * The number of chunks that a rebuild fetches at a time. Chunks that arrive together share their flushes. But on a slow link or
 * disk, many large transfers would all time out, so the window grows only while chunks arrive quickly.
 */
export class RebuildWindow {
  #size = CHUNKS_IN_FLIGHT_MIN;

  get size(): number {
    return this.#size;
  }

  /** Records an attempt to copy a chunk. A quick attempt that has copied no bytes says nothing about the capacity. */
  record(tookMs: number, sizeBytes: number): void {
    if (tookMs > CHUNK_TARGET_MS) this.#size = Math.max(CHUNKS_IN_FLIGHT_MIN, this.#size - 1);
    else if (sizeBytes > 0) this.#size = Math.min(CHUNKS_IN_FLIGHT_MAX, this.#size + 1);
  }
}
