/**
 * Chooses which replicas to ask, and in which order. Reads go to the replica that is expected to answer first, judged by this
 * client's own reads and by the load hints in the map (routing/replica-choice.ts). Writes go to the file's home, so that its
 * writers queue in one place instead of competing. Nodes that flap (Node.held) come after stable ones, and for writes full nodes
 * come after these. Silent, suspect and unreachable nodes come last, but are never left out.
 */
import type { NodeNumber } from "../../core/base/ids.ts";
import { nodeOf } from "../../core/cluster/map/map.ts";
import { mapRank, writeRank } from "../../core/cluster/map/map-rank.ts";
import { READ_HEDGE_MS } from "../../core/limits.ts";
import type { Runtime, Session } from "../../core/ports.ts";
import type { ReadPace } from "../../core/register/reader.ts";
import { type Candidate, ReplicaChoice } from "../../core/routing/replica-choice.ts";
import type { MapHolder } from "./map-holder.ts";
import type { Peers } from "./peers.ts";

export class Router implements ReadPace {
  readonly #peers: Peers;
  readonly #holder: MapHolder;
  readonly #choice: ReplicaChoice;

  constructor(peers: Peers, holder: MapHolder, { clock, random }: Pick<Runtime, "clock" | "random">) {
    this.#peers = peers;
    this.#holder = holder;
    this.#choice = new ReplicaChoice(clock, random, READ_HEDGE_MS);
  }

  /** Sorts `replicas` for a read. The first one is asked for the content. */
  readOrder(replicas: readonly NodeNumber[]): readonly NodeNumber[] {
    return this.#choice.order(replicas.map((node) => this.#candidate(node)));
  }

  /** Sorts `replicas` for a write. The file's home (its first replica) comes first, unless it is down or full. */
  writeOrder(replicas: readonly NodeNumber[]): readonly NodeNumber[] {
    const ranked = replicas.map((node, index) => ({ node, index, rank: this.#writeRank(node) }));
    return ranked.sort((a, b) => a.rank - b.rank || a.index - b.index).map(({ node }) => node);
  }

  /**
   * At most one node that reads have not used for a while, from `order` after the first `asked`. It should be asked as well, to
   * measure how fast it is now.
   */
  toMeasure(order: readonly NodeNumber[], asked: number): NodeNumber | undefined {
    for (let index = asked; index < order.length; index += 1) {
      const node = order[index];
      if (node !== undefined && this.#peers.session(node).state === "ready" && this.#choice.claimProbe(node)) return node;
    }
    return undefined;
  }

  // -------------------------------------------------------------------------------------------------------- ReadPace

  get hedgeMs(): number {
    return this.#choice.hedgeMs;
  }

  /** Called at the start of each read. */
  began(): void {
    this.#choice.began();
  }

  mayReplace(late: readonly NodeNumber[]): boolean {
    return late.some((node) => this.#peers.session(node).state === "silent") || this.#choice.mayHedge();
  }

  answered(node: NodeNumber, tookMs: number): void {
    this.#choice.answered(node, tookMs);
  }

  /** Records the latency of a probe that no read was waiting for. */
  measured(node: NodeNumber, tookMs: number): void {
    this.#choice.measured(node, tookMs);
  }

  overdue(node: NodeNumber, tookMs: number): void {
    this.#choice.overdue(node, tookMs);
  }

  #candidate(node: NodeNumber): Candidate {
    const session = this.#peers.session(node);
    // The load that the node reported includes our own requests.
    const waiting = Math.max(session.inFlight, this.#holder.inFlightHint(node));
    return { node, rank: this.#rank(node, session), waiting };
  }

  #writeRank(node: NodeNumber): number {
    return writeRank(this.#rank(node, this.#peers.session(node)), nodeOf(this.#holder.map, node));
  }

  /** Ranks a node on the scale of mapRank (lower is better). The state of our own session overrides the state in the map. */
  #rank(node: NodeNumber, session: Session): number {
    switch (session.state) {
      case "ready":
        return nodeOf(this.#holder.map, node).held ? 1 : 0;
      case "connecting":
        return mapRank(nodeOf(this.#holder.map, node));
      case "silent":
        return 4;
      case "unreachable":
        return 5;
    }
  }
}
