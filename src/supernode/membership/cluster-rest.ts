/**
 * The leader's decision that the cluster rests (P71). Servers ask for it in their heartbeats, and learn of it from the leader's
 * answers and heartbeats. When the leader wakes, it wakes the DataNodes. The standbys wake with its next heartbeat.
 */
import { Pauses } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { HEARTBEAT_MS, QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import { type HeartbeatRequest, type Node, NodeState } from "../../core/wire/generated/messages.ts";
import type { NodeLiveness } from "./node-liveness.ts";
import type { Nodes } from "./nodes.ts";

export interface ClusterRestParts {
  readonly runtime: Runtime;
  readonly nodes: Nodes;
  readonly liveness: (node: NodeNumber) => NodeLiveness | undefined;
  /** Whether all other SuperNodes are up, and have asked to rest. */
  readonly standbysWantRest: () => boolean;
}

export class ClusterRest {
  readonly #parts: ClusterRestParts;
  /** The DataNodes that were allowed to rest, and have not sent a heartbeat since. */
  readonly #resting = new Set<NodeNumber>();
  readonly #waking: Pauses;
  #unwatch: Cancel | undefined;
  #cancelRepeat: Cancel | undefined;

  constructor(parts: ClusterRestParts) {
    this.#parts = parts;
    this.#waking = new Pauses(parts.runtime.timers);
  }

  start(): void {
    this.#unwatch = this.#parts.runtime.rest.onWake(() => this.#wakeDataNodes());
  }

  stop(): void {
    this.#unwatch?.();
    this.#cancelRepeat?.();
    this.#waking.end();
  }

  /** Call this regularly. The cluster rests while all its servers want to, and no partition is moving. */
  review(): void {
    const { runtime, nodes, standbysWantRest } = this.#parts;
    const { rest } = runtime;
    if (!rest.isUnused) return;
    const map = nodes.map();
    if (!map.nodes.every((node) => this.#wantsRest(node)) || !standbysWantRest()) rest.end("a server is in use, or silent");
    else if (!rest.isResting && map.partitions.every(({ sets }) => sets.length === 1)) rest.begin();
  }

  /** Call this before a heartbeat is handled. */
  heard({ wantsRest }: HeartbeatRequest): void {
    if (!wantsRest) this.#parts.runtime.rest.end("a DataNode is in use");
  }

  /** For the answer to a heartbeat: how long the DataNode may wait with its next one. 0 means as usual. */
  consent(node: NodeNumber): number {
    const periodMs = this.#parts.runtime.rest.periodMs;
    if (periodMs > 0) this.#resting.add(node);
    else if (this.#resting.delete(node) && this.#resting.size === 0) this.#waking.end();
    return periodMs;
  }

  /**
   * Just after a rest, resolves when all DataNodes have sent a new heartbeat, or after HEARTBEAT_MS. Commands wait for that, so
   * that they decide on reports as recent as ever. Otherwise it returns undefined.
   */
  untilAwake(): Promise<void> | undefined {
    return this.#resting.size > 0 ? this.#waking.for(HEARTBEAT_MS) : undefined;
  }

  #wantsRest({ number, state, held }: Node): boolean {
    const { heartbeat } = this.#parts.liveness(number) ?? {};
    const hasMap = heartbeat?.mapVersion === this.#parts.nodes.map().version;
    return state === NodeState.UP && !held && hasMap && heartbeat.wantsRest === true;
  }

  /** A DataNode that slept on would be suspected. So the call is repeated until the DataNode is heard, or is suspected anyway. */
  #wakeDataNodes(): void {
    const { runtime, nodes } = this.#parts;
    this.#cancelRepeat?.();
    if (runtime.rest.isResting) return;
    for (const number of this.#resting) {
      if (!nodes.isUp(number)) this.#resting.delete(number);
      else nodes.call(number, 0, { sequence: { wakes: true } }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    }
    if (this.#resting.size > 0) this.#cancelRepeat = runtime.timers.after(HEARTBEAT_MS, () => this.#wakeDataNodes());
  }
}
