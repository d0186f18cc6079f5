/**
 * How stale this replica's answer to an eventual read may be. Such a read asks no other replica.
 *
 * A put that was acknowledged by W replicas (`--ack` not below W) is in the logs of W replicas of each set. This replica has
 * fetched everything in the logs of N-W others. Any W replicas include this one or one of those. So whatever was acknowledged
 * before it asked them is here, or something newer is. CatchUp reports when it asked.
 */

import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { joinedWith, partitionOf } from "../../core/cluster/map/map.ts";
import type { Clock } from "../../core/ports.ts";
import { chosenNeed, upToDateSince } from "../../core/register/quorum.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";

export class Freshness {
  readonly #clock: Clock;
  readonly #maps: AdoptedMap;
  readonly #caughtUpMs = new Map<NodeNumber, number>();

  constructor(clock: Clock, maps: AdoptedMap) {
    this.#clock = clock;
    this.#maps = maps;
  }

  /** Partitions have changed. What was read of the peers' logs before says nothing about new ones. */
  forget(): void {
    this.#caughtUpMs.clear();
  }

  /** This replica holds everything that was in the peer's log at `askedMs`. */
  caughtUp(peer: NodeNumber, askedMs: number): void {
    this.#caughtUpMs.set(peer, askedMs);
  }

  /** Every put of the file that was acknowledged at least this long ago is visible in this replica. Undefined if unknown. */
  ageMs(path: Path): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    let sinceMs = nowMs;
    const configuration = this.#maps.map.partitions[partitionOf(this.#maps.map, path)];
    if (configuration === undefined) return undefined;
    // While the configuration is joint, a joining replica has not received the existing data yet.
    if (configuration.sets.length > 1 && joinedWith(configuration, this.#maps.self) === configuration.number) return undefined;
    const knownMs = (node: NodeNumber) => (node === this.#maps.self ? nowMs : this.#caughtUpMs.get(node));
    for (const set of configuration.sets) {
      const decisive = upToDateSince(set, chosenNeed, knownMs);
      if (decisive === undefined) return undefined;
      sinceMs = Math.min(sinceMs, decisive);
    }
    return Math.ceil(nowMs - sinceMs);
  }
}
