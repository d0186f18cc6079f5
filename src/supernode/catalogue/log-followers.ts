/** Follows the change logs of all members, with one LogFollower for each DataNode. */
import type { NodeNumber } from "../../core/base/ids.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState } from "../../core/wire/generated/messages.ts";
import type { Nodes } from "../membership/nodes.ts";
import type { GenerationGuard } from "../recovery/generation-guard.ts";
import type { Catalogue } from "./catalogue.ts";
import type { ListingWait } from "./listing-wait.ts";
import { LogFollower, type NodeReachability, type OtherLevel, type UnreachedLog } from "./log-follower.ts";

export interface LogFollowersParts {
  readonly runtime: Runtime;
  readonly nodes: Nodes;
  readonly catalogue: Catalogue;
  readonly listingWait: ListingWait;
  readonly generationGuard: GenerationGuard;
  /** True if the node has sent a heartbeat. */
  readonly isHeard: (node: NodeNumber) => boolean;
  readonly isWatched: () => boolean;
}

export class LogFollowers {
  readonly #parts: LogFollowersParts;
  readonly #followers = new Map<NodeNumber, LogFollower>();
  #stopped = false;

  constructor(parts: LogFollowersParts) {
    this.#parts = parts;
  }

  /** Follows exactly the members of the map. Wakes the followers of nodes that are up, which may just have returned. */
  followMembers(): void {
    if (this.#stopped) return;
    const { nodes } = this.#parts.nodes.map();
    const members = new Set(nodes.map((node) => node.number));
    for (const [number, follower] of this.#followers) {
      if (members.has(number)) continue;
      follower.stop();
      this.#followers.delete(number);
    }
    for (const number of members) if (!this.#followers.has(number)) this.#follow(number);
    for (const { number, state } of nodes) if (state === NodeState.UP) this.#followers.get(number)?.wake();
  }

  #follow(number: NodeNumber): void {
    const { runtime, nodes, catalogue, listingWait, isWatched } = this.#parts;
    const heard = (generation: number, incarnation: string): void => this.#heard(number, generation, incarnation);
    const follower = new LogFollower(number, runtime, nodes, catalogue, () => listingWait.hurried, heard, isWatched);
    this.#followers.set(number, follower);
    void follower.run();
  }

  /** A node has answered, and reports the generation and incarnation that it follows. */
  #heard(number: NodeNumber, generation: number, incarnation: string): void {
    const { nodes, generationGuard, isHeard } = this.#parts;
    generationGuard.heard(generation, incarnation);
    // Until its first heartbeat, the node may not know the address of this SuperNode.
    if (!isHeard(number) && incarnation !== nodes.map().lives?.at(-1)?.id) void nodes.tell([number]);
  }

  /** A listing waits, so read all logs now. */
  hurry(): void {
    for (const follower of this.#followers.values()) follower.wake();
  }

  /** A problem with the log of this node that an operator should know about; empty: none. */
  alarm(number: NodeNumber): string {
    return this.#followers.get(number)?.alarm ?? "";
  }

  /** The alarm text if the DataNode follows another SuperNode, or empty if it does not. */
  elsewhere(number: NodeNumber): string {
    return this.#followers.get(number)?.elsewhere ?? "";
  }

  unreached(number: NodeNumber): UnreachedLog | undefined {
    return this.#followers.get(number)?.unreached;
  }

  otherLevel(number: NodeNumber): OtherLevel | undefined {
    return this.#followers.get(number)?.otherLevel;
  }

  reachability(number: NodeNumber): NodeReachability | undefined {
    return this.#followers.get(number)?.reachability;
  }

  stop(): void {
    this.#stopped = true;
    for (const follower of this.#followers.values()) follower.stop();
  }
}
