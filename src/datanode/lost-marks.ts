/**
 * With quorums such as R=2 of four, or R=1 of two, R replicas serve reads alone, but only of values that they have marked as
 * chosen (P11). A crash or a lost hint leaves the last values unmarked, and nothing else marks them later. So they are settled
 * while W replicas are still up (P74).
 */

import { codeOf } from "../core/base/errors.ts";
import { configurationOf, isReplica, partitionOf, replicasOf } from "../core/cluster/map/map.ts";
import type { NodeStore } from "../core/datanode-ports.ts";
import { CONTROL_CALL_MS } from "../core/limits.ts";
import { reaches, readsNeedMarks, writeNeed } from "../core/register/quorum.ts";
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
    if (!readsNeedMarks(policy) || this.#after === store.sequence || nowMs < this.#dueMs || this.#worker.isRunning) return;
    this.#dueMs = nowMs + ROUND_MS;
    if (nodes.filter(({ number }) => peers.ready(number)).length >= policy.w) this.#worker.wake();
  }

  async #round(): Promise<void> {
    const { store } = this.#parts;
    const [after, through] = [this.#after, this.#through];
    this.#through = store.sequence;
    let isDone = true;
    for (const sequence of store.unmarkedSequences().filter((one) => one > after && one <= through)) {
      if (this.#worker.isStopped) return;
      try {
        if (!(await this.#settle(sequence))) isDone = false;
      } catch (error) {
        this.#worker.recordOrThrow(error);
        if (codeOf(error) !== "CORRUPT") return; // the next round tries again; damage is left to the repair
      }
    }
    if (isDone) this.#after = through;
  }

  /** Returns false if too few replicas of the file are up. */
  async #settle(sequence: number): Promise<boolean> {
    const { store, replica, maps, peers, coordinator } = this.#parts;
    const [change] = await replica.readBetweenCommits(() => store.changesAfter(sequence - 1, 1).changes);
    if (change?.sequence !== sequence || change.chosen) return true;
    const configuration = configurationOf(maps.map, partitionOf(maps.map, change.path));
    if (!isReplica(configuration, maps.self)) return true;
    if (!reaches(configuration, writeNeed, new Set(replicasOf(configuration).filter((node) => peers.ready(node))))) return false;
    const { ballot } = await coordinator.settle(change.path, CONTROL_CALL_MS);
    replica.chosen({ path: change.path, ballot });
    this.#worker.advance();
    return true;
  }
}
