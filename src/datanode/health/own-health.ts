/** What this DataNode tells SuperNodes, gateways and `qdfs doctor` about its ability to serve (cluster/health/health.ts). */
import type { NodeNumber } from "../../core/base/ids.ts";
import type { Clock } from "../../core/ports.ts";
import type { NodeHealth } from "../../core/wire/generated/messages.ts";

/** A peer counts as unreachable once its session has not been ready for this long. A reconnect takes less time. */
const UNREACHED_MS = 3_000;

export type ShardHealth = Pick<NodeHealth, "lacksShards" | "outOfReach">;

export class OwnHealth {
  readonly #clock: Clock;
  readonly #isFull: () => boolean;
  readonly #ofShards: () => ShardHealth;
  readonly #device: string | undefined;
  /** For each peer whose session is not ready, the monotonic time at which that was first seen. */
  #notReadySinceMs: ReadonlyMap<NodeNumber, number> = new Map();

  constructor(clock: Clock, isFull: () => boolean, ofShards: () => ShardHealth, device: string | undefined) {
    this.#device = device;
    this.#clock = clock;
    this.#isFull = isFull;
    this.#ofShards = ofShards;
  }

  /** Records the peers whose sessions are not ready now. The sessions to all other peers are. */
  noteNotReady(peers: readonly NodeNumber[]): void {
    const nowMs = this.#clock.monotonicMs();
    this.#notReadySinceMs = new Map(peers.map((peer) => [peer, this.#notReadySinceMs.get(peer) ?? nowMs]));
  }

  report(): NodeHealth {
    const nowMs = this.#clock.monotonicMs();
    const unreached = [...this.#notReadySinceMs].flatMap(([peer, sinceMs]) => (nowMs - sinceMs >= UNREACHED_MS ? [peer] : []));
    return { full: this.#isFull(), unreached, ...this.#ofShards(), ...(this.#device && { device: this.#device }) };
  }
}
