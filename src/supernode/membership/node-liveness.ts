/** What the SuperNode knows of a DataNode from its heartbeats: whether it is up, and whether it stays up. Kept in memory only. */
import type { Rest } from "../../core/base/concurrency/rest.ts";
import { FlapDamping } from "../../core/cluster/health/flap-damping.ts";
import { DOWN_PHI, PhiDetector, SUSPECT_PHI } from "../../core/cluster/health/phi-detector.ts";
import { reportsRefusedFiles } from "../../core/cluster/health/refused-files.ts";
import { FREE_BYTES_MIN, HEARTBEAT_MS } from "../../core/limits.ts";
import type { HeartbeatRequest } from "../../core/wire/generated/messages.ts";
import { type Node, NodeState } from "../../core/wire/generated/messages.ts";

export interface NodeLiveness {
  readonly heardMs: number;
  /** The latest heartbeat. */
  readonly heartbeat: HeartbeatRequest | undefined;
  /** The suspicion level (phi) of the accrual failure detector in cluster/health/phi-detector.ts. */
  readonly suspicion: number;
  readonly flaps: number;
  readonly heldForMs: number;
  /** The node's state. The map shows the same state, unless the SuperNode cannot store a new map. */
  readonly state: NodeState;
  readonly isFull: boolean;
}

/** Whether `newest` is the same heartbeat, or a later one of the same process. */
export function isOutdatedBy({ run, serial = 0 }: HeartbeatRequest, newest: HeartbeatRequest): boolean {
  return serial > 0 && run === newest.run && serial <= (newest.serial ?? 0);
}

export class LivenessWatch {
  readonly #detector: PhiDetector;
  readonly #damping: FlapDamping;
  readonly #rest: Rest;
  #heartbeat: HeartbeatRequest | undefined;
  /** The node was shut down, or was down when this SuperNode started, and has not been heard since. So it is down. */
  #gone: boolean;
  #isDown: boolean;
  #heardSinceJoin = false;
  #state: NodeState;
  #isHeld: boolean;
  #isFull: boolean;

  /** Starts with what the map says, and as if the node had been heard now. All times here are monotonic. */
  constructor(nowMs: number, { state, held = false, full = false }: Node, rest: Rest) {
    this.#rest = rest;
    this.#detector = new PhiDetector(nowMs);
    this.#damping = new FlapDamping(nowMs, state !== NodeState.UP);
    this.#gone = state === NodeState.DOWN;
    this.#isDown = this.#gone;
    this.#state = state;
    this.#isHeld = held;
    this.#isFull = full;
  }

  /** The state at the last call of `look`. */
  get state(): NodeState {
    return this.#state;
  }

  /** Whether the node was held back at the last call of `look` (flap-damping.ts). */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  /** Whether the DataNode's disk is full, as last reported. */
  get isFull(): boolean {
    return this.#isFull;
  }

  get heartbeat(): HeartbeatRequest | undefined {
    return this.#heartbeat;
  }

  /**
   * The node joins. `again`: the same process joins once more. Otherwise its previous process vanished, which counts as a flap.
   */
  joined(nowMs: number, again: boolean): void {
    if (!again && this.#heardSinceJoin && !this.#gone) this.#damping.vanished(nowMs);
    if (!again) this.#heardSinceJoin = false;
    this.#present(nowMs);
    // A node repeats a slow join, and sends no heartbeats in between. These pauses are no further flaps.
    if (!again) this.#damping.back(nowMs);
  }

  heard(nowMs: number, heartbeat: HeartbeatRequest): void {
    this.#heartbeat = heartbeat;
    this.#isFull =
      heartbeat.freeBytes < FREE_BYTES_MIN || heartbeat.lacksInodes === true || heartbeat.alarms.some(reportsRefusedFiles);
    this.#heardSinceJoin = true;
    this.#present(nowMs);
    this.#damping.back(nowMs);
    if (!heartbeat.leaving) return;
    this.#gone = true;
    this.#damping.left();
  }

  #present(nowMs: number): void {
    this.#detector.heard(nowMs, this.#restedMs > 0);
    this.#gone = false;
    this.#isDown = false;
  }

  get heardMs(): number {
    return this.#detector.heardMs;
  }

  /** The part of the node's silence that the cluster's rest explains (P71). */
  get #restedMs(): number {
    return this.#rest.excusedMs(this.#detector.heardMs, HEARTBEAT_MS);
  }

  /** Subtracts `ms` from the time that the node has been silent, because the delay was not the node's fault. */
  excuse(ms: number): void {
    this.#detector.excuse(ms);
  }

  /** Re-evaluates the node's state. A node that is down stays down until it is heard from again. */
  look(nowMs: number): void {
    const phi = this.#detector.phi(nowMs - this.#restedMs);
    this.#isDown ||= this.#gone || phi >= DOWN_PHI;
    if (this.#isDown || phi >= SUSPECT_PHI) this.#damping.vanished(nowMs);
    this.#state = this.#isDown ? NodeState.DOWN : phi >= SUSPECT_PHI ? NodeState.SUSPECT : NodeState.UP;
    this.#isHeld = this.#damping.heldForMs(nowMs) > 0;
  }

  liveness(nowMs: number): NodeLiveness {
    return {
      heardMs: this.#detector.heardMs,
      heartbeat: this.#heartbeat,
      suspicion: this.#detector.phi(nowMs - this.#restedMs),
      flaps: this.#damping.flaps(nowMs),
      heldForMs: this.#damping.heldForMs(nowMs),
      state: this.#state,
      isFull: this.#isFull,
    };
  }
}
