/** How far the catalogue is behind the DataNodes. */

import type { NodeNumber } from "../../core/base/ids.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { CATALOGUE_BEHIND_MS } from "../../core/limits.ts";
import type { Clock } from "../../core/ports.ts";
import { chosenNeed, upToDateSince } from "../../core/register/quorum.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { Catalogue } from "./catalogue.ts";

export class Freshness {
  readonly #clock: Clock;
  readonly #catalogue: Catalogue;
  readonly #map: () => ClusterMap;
  readonly #startedMs: number;

  constructor(clock: Clock, catalogue: Catalogue, map: () => ClusterMap) {
    this.#clock = clock;
    this.#catalogue = catalogue;
    this.#map = map;
    this.#startedMs = clock.monotonicMs();
  }

  /**
   * The age of an eventual listing: it shows every put that had returned this long ago. The logs were read since then, and no
   * change that was read has waited longer. A log that was not read since the start counts from the start.
   */
  get ageMs(): number {
    const nowMs = this.#clock.monotonicMs();
    return Math.ceil(nowMs - Math.min(this.#catalogue.pendingSinceMs ?? nowMs, this.#readSinceMs(this.#startedMs)));
  }

  /** False while a catalogue that began empty has not read enough logs to their end. */
  get isBuilt(): boolean {
    return !this.#catalogue.beganEmpty || this.#readSinceMs(-Infinity) > -Infinity;
  }

  /** False while the catalogue is catching up, or is cut off from too many DataNodes. */
  get isCurrent(): boolean {
    return this.#clock.monotonicMs() - this.#readSinceMs(-Infinity) < CATALOGUE_BEHIND_MS;
  }

  /** The time since which N-W+1 logs of every replica set were read to their end. A log never read counts as `neverMs`. */
  #readSinceMs(neverMs: number): number {
    const map = this.#map();
    const diskOf = new Map(map.nodes.map((node) => [node.number, node.diskId]));
    const readMs = (node: NodeNumber) => this.#catalogue.log(diskOf.get(node) ?? "").coveredAtMs ?? neverMs;
    let sinceMs = this.#clock.monotonicMs();
    for (const set of distinctSets(map)) sinceMs = Math.min(sinceMs, upToDateSince(set, chosenNeed, readMs) ?? neverMs);
    return sinceMs;
  }
}
