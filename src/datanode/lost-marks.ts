/**
 * With two replicas and R=1, either one serves reads alone, but only of values that it has marked as chosen (P11). A crash or a
 * lost hint leaves the last values unmarked, and nothing else marks them later. So they are settled while both replicas are up.
 */

import { codeOf } from "../core/base/errors.ts";
import { isReplica } from "../core/cluster/map/map.ts";
import type { NodeStore } from "../core/datanode-ports.ts";
import { CONTROL_CALL_MS } from "../core/limits.ts";
import type { Worker } from "../core/workers/worker.ts";
import type { Workers } from "../core/workers/workers.ts";
import type { Coordinator } from "./coordinator/coordinator.ts";
import type { AdoptedMap } from "./membership/adopted-map.ts";
import type { Peers } from "./membership/peers.ts";
import type { Replica } from "./replica/replica.ts";

/** A value has at least this long to get its mark in the usual way. */
const ROUND_MS = 2_000;

export interface LostMarksParts {
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly coordinator: Coordinator;
  readonly workers: Workers;
}

export class LostMarks {
  readonly #parts: LostMarksParts;
  readonly #worker: Worker;
  /** The next round settles the unmarked values whose sequences are above `#after`, and at most `#through`. */
  #after = 0;
  #through = 0;
  #dueMs = 0;

  constructor(parts: LostMarksParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({ name: "lost-marks", unit: "files", step: () => this.#round() });
  }

  /** Begins a round if one is due. An idle store reads nothing from its disk for that. */
  tick(nowMs: number): void {
    const { maps, peers, store } = this.#parts;
    const { policy, nodes } = maps.map;
    if (policy.n !== 2 || policy.r !== 1 || this.#after === store.sequence || nowMs < this.#dueMs || this.#worker.isRunning)
      return;
    this.#dueMs = nowMs + ROUND_MS;
    if (nodes.every(({ number }) => number === maps.self || peers.session(number).state === "ready")) this.#worker.wake();
  }

  async #round(): Promise<void> {
    const { store } = this.#parts;
    const [after, through] = [this.#after, this.#through];
    this.#through = store.sequence;
    for (const sequence of store.unmarkedSequences().filter((one) => one > after && one <= through)) {
      if (this.#worker.isStopped) return;
      try {
        await this.#settle(sequence);
      } catch (error) {
        this.#worker.recordOrThrow(error);
        if (codeOf(error) !== "CORRUPT") return; // the next round tries again; damage is left to the repair
      }
    }
    this.#after = through;
  }

  async #settle(sequence: number): Promise<void> {
    const { store, replica, maps, coordinator } = this.#parts;
    const [change] = await replica.readBetweenCommits(() => store.changesAfter(sequence - 1, 1).changes);
    if (change?.sequence !== sequence || change.chosen || !isReplica(maps.configurationOf(change.path), maps.self)) return;
    const { ballot } = await coordinator.settle(change.path, CONTROL_CALL_MS);
    replica.chosen({ path: change.path, ballot });
    this.#worker.advance();
  }
}
