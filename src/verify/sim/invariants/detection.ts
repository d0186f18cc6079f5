/**
 * Checks that flapping DataNodes are held back, judged by the messages that reach the SuperNode and by its maps. If a node has
 * vanished more than FLAPS_FREE times, no map may list it as up and stable before it has stayed for FLAP_HOLD_MS, and no data may
 * be moved to it. Whether it is used again in the end is checked at the end of a run (`unsteady`).
 */
import { type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { joiningIn } from "../../../core/cluster/map/rebalance-plan.ts";
import { FLAP_HOLD_MS, FLAPS_FREE, HEARTBEAT_MS } from "../../../core/limits.ts";
import type { Clock } from "../../../core/ports.ts";
import { type ClusterMap, type Node, NodeState } from "../../../core/wire/generated/messages.ts";
import type { Violations } from "../violation.ts";
import type { DetectionObserver } from "../watched-super-node.ts";
import type { DiskView } from "./disk-view.ts";

interface Seen {
  vanished: number;
  away: boolean;
  backMs: number;
  /** When the present run was first heard after it joined. */
  heardMs: number | undefined;
  incarnation: string;
}

export class DetectionInvariants implements DetectionObserver {
  readonly #violations: Violations;
  readonly #clock: Clock;
  readonly #seen = new Map<NodeNumber, Seen>();
  #map: ClusterMap | undefined;

  constructor(violations: Violations, clock: Clock) {
    this.#violations = violations;
    this.#clock = clock;
  }

  begins(map: ClusterMap): void {
    this.#seen.clear();
    this.#map = map;
    for (const node of map.nodes) {
      const seen = this.#of(node.number);
      seen.away = isAway(node);
      seen.incarnation = node.run?.id ?? "";
    }
  }

  mapped(map: ClusterMap): void {
    const before = this.#map;
    this.#map = map;
    if (before === undefined) return;
    for (const node of map.nodes) {
      const was = before.nodes.find(({ number }) => number === node.number);
      const seen = this.#of(node.number);
      if (was === undefined || isAway(was) || !isAway(node) || seen.away) continue;
      // A node cannot be suspected before its next heartbeat is due. So this map was decided before its return, and stored late.
      if (seen.vanished > 0 && this.#clock.monotonicMs() - seen.backMs < HEARTBEAT_MS) continue;
      seen.vanished += 1;
      seen.away = true;
    }
    map.partitions.forEach((configuration, partition) => {
      if (configuration.recovered || configuration.number === before.partitions[partition]?.number) return;
      const unsteady = joiningIn(configuration).find((joining) =>
        map.nodes.some(({ number, held }) => number === joining && held),
      );
      if (unsteady !== undefined)
        this.#violations.found("detection", `partition ${partition} begins to move to ${nodeName(unsteady)}, which is flapping`);
    });
  }

  joined(node: NodeNumber, incarnation: string, atMs: number): void {
    const seen = this.#of(node);
    // What was heard while this join waited for its map may count for either run.
    if (!seen.away && seen.heardMs !== undefined && seen.heardMs < atMs && seen.incarnation !== incarnation) {
      seen.vanished += 1;
      seen.away = true;
    }
    // After a repeated join, only a heartbeat shows that the node is back.
    if (seen.incarnation === incarnation) return;
    seen.heardMs = undefined;
    seen.incarnation = incarnation;
    this.#present(node, seen, atMs);
  }

  /** The SuperNode does not listen to an incarnation that its map does not name. */
  left(node: NodeNumber, incarnation: string): void {
    const named = this.#map?.nodes.find(({ number }) => number === node)?.run;
    if (!named || named.id === incarnation) this.#of(node).away = true;
  }

  heard(node: NodeNumber, atMs: number): void {
    const seen = this.#of(node);
    seen.heardMs ??= atMs;
    this.#present(node, seen, atMs);
  }

  #present(node: NodeNumber, seen: Seen, atMs: number): void {
    if (seen.away) {
      seen.away = false;
      seen.backMs = atMs;
    }
    const known = this.#map?.nodes.find(({ number }) => number === node);
    if (known === undefined || isAway(known) || known.held || seen.vanished <= FLAPS_FREE) return;
    const stayedMs = this.#clock.monotonicMs() - seen.backMs;
    if (stayedMs >= FLAP_HOLD_MS) return;
    this.#violations.found(
      "detection",
      `${nodeName(node)} has vanished ${seen.vanished} times, but counts as stable after ${stayedMs.toFixed(0)} ms`,
    );
  }

  #of(node: NodeNumber): Seen {
    let seen = this.#seen.get(node);
    if (seen === undefined) {
      seen = { vanished: 0, away: false, backMs: 0, heardMs: undefined, incarnation: "" };
      this.#seen.set(node, seen);
    }
    return seen;
  }
}

function isAway({ state }: Node): boolean {
  return state === NodeState.DOWN || state === NodeState.SUSPECT;
}

/** Describes a node that has its disk, but does not count as up and stable in the map. Undefined if there is none. */
export function unsteady(view: DiskView): string | undefined {
  const node = view.map.nodes.find(
    ({ number, state, held }) => view.diskOfNode(number) !== undefined && (state !== NodeState.UP || held),
  );
  return node === undefined ? undefined : `${nodeName(node.number)} is ${isAway(node) ? "not up" : "held back"}`;
}
