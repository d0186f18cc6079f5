/**
 * Introduces a starting DataNode's disk to the other DataNodes, which refuse it if it is a copy or an older state (P33, P34). A
 * refusal is recorded on the disk, so that the next start is refused, too, unless the cluster has been restored (P39).
 */

import { withTimeout } from "../core/base/concurrency/timeout.ts";
import { QdfsError } from "../core/base/errors.ts";
import type { NodeNumber } from "../core/base/ids.ts";
import { nodeOf } from "../core/cluster/map/map.ts";
import type { NodeStore } from "../core/datanode-ports.ts";
import { PROBE_MS } from "../core/limits.ts";
import type { Runtime } from "../core/ports.ts";
import type { JoinRequest } from "../core/wire/generated/messages.ts";
import type { Workers } from "../core/workers/workers.ts";
import type { Alarms } from "./health/alarms.ts";
import type { ClockCheck } from "./health/clock-check.ts";
import type { AdoptedMap } from "./membership/adopted-map.ts";
import type { Heartbeats } from "./membership/heartbeats.ts";
import { join } from "./membership/joining.ts";
import type { Peers } from "./membership/peers.ts";
import type { SuperNodes } from "./membership/supernodes.ts";
import type { CatchUp } from "./repair/catch-up.ts";
import type { Replica } from "./replica/replica.ts";
import type { Witness } from "./replica/witness.ts";

/**
 * A refused DataNode waits this long for a leader, because nobody else may know of the refusal, and an election is likely when
 * machines have just come back. It answers no requests meanwhile (dispatcher.ts).
 */
const REPORT_REFUSAL_MS = 2_000;

export interface StartupParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly supernodes: SuperNodes;
  /** This node's request to join. */
  readonly joined: JoinRequest;
  readonly self: NodeNumber;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly replica: Replica;
  readonly witness: Witness;
  readonly catchUp: CatchUp;
  readonly alarms: Alarms;
  readonly clockCheck: ClockCheck;
  readonly heartbeats: Heartbeats;
  readonly workers: Workers;
  readonly onFatal: (error: unknown) => void;
}

export class Startup {
  readonly #parts: StartupParts;
  /** Why this disk must not serve any more. `noted` resolves when the refusal is recorded on the disk, or after a timeout. */
  #refusal: { readonly error: QdfsError; readonly noted: Promise<unknown> } | undefined;

  constructor(parts: StartupParts) {
    this.#parts = parts;
  }

  /**
   * Introduces this disk to the other DataNodes. A DataNode whose address has changed also fetches what its disk may lack (P35).
   * The others record the new incarnation only if none of them has refused the disk.
   * @throws QdfsError DISK_REFUSED
   */
  async enter(): Promise<void> {
    const { maps, replica, self, witness } = this.#parts;
    await this.#endStoredRefusal();
    if (nodeOf(maps.map, self).entering) await replica.write({ moved: true });
    await this.#greetOthers();
    await this.#announceIncarnation();
    await this.#fetchLacking();
    witness.serve();
    // Our messages now carry the commit count, so the others record this incarnation. The first write needs the cluster time.
    await Promise.all([this.#greetOthers(), this.#parts.clockCheck.round(PROBE_MS)]);
    await this.#requireAccepted();
  }

  /** Ends the process. If the disk was refused, this first records the refusal, and reports it to the SuperNode. */
  end(error: unknown): void {
    const { alarms, heartbeats, onFatal, replica, runtime, witness, workers } = this.#parts;
    if (!(error instanceof QdfsError) || error.code !== "DISK_REFUSED") {
      onFatal(error);
      return;
    }
    if (this.#refusal !== undefined) return;
    // If the disk is full or broken, nothing is recorded. The next start is then refused by the others.
    const written = replica.write({ refused: error.message }).catch(() => undefined);
    alarms.raise("refused", "", error.message);
    witness.withdraw();
    workers.stop();
    const noted = withTimeout(runtime.timers, REPORT_REFUSAL_MS, Promise.all([written, heartbeats.signOff(REPORT_REFUSAL_MS)]));
    this.#refusal = { error, noted };
    void noted.then(() => onFatal(error));
  }

  /**
   * A disk with a stored refusal gets here only if a restored cluster has admitted it (P39). The refusal ends after the restored
   * map is stored, so that no crash lets the disk serve with its old map.
   * @throws QdfsError DISK_REFUSED
   */
  async #endStoredRefusal(): Promise<void> {
    const { joined, maps, replica, self, store } = this.#parts;
    const { refused } = store.diskState;
    if (refused === undefined || this.#refusal !== undefined) return;
    if (nodeOf(maps.map, self).run?.id !== joined.runs.at(-1)?.id) throw new QdfsError("DISK_REFUSED", refused);
    await replica.write({ refused: "" });
  }

  /** Sends a request to every other DataNode, because each message carries this disk's incarnation and commit count. */
  async #greetOthers(): Promise<void> {
    const { maps, peers, self } = this.#parts;
    const others = maps.map.nodes.filter(({ number }) => number !== self);
    await Promise.all(others.map(({ number }) => peers.probe(number, PROBE_MS)));
  }

  /**
   * Completes a tentative join (P33), so that the SuperNode chooses between two copies of a disk before the other DataNodes
   * record one. The SuperNode may need time to probe the other copy. If it takes much longer, this node starts anyway.
   */
  async #announceIncarnation(): Promise<void> {
    const { heartbeats, joined, maps, runtime, self, supernodes } = this.#parts;
    if (!supernodes.hasAnswered) return; // we have already waited for a SuperNode, so the heartbeats join later
    const { run } = nodeOf(maps.map, self);
    if (this.#refusal !== undefined || !run || run.id === joined.runs.at(-1)?.id) return;
    const announced = heartbeats.announceIncarnation().catch((error) => this.end(error));
    await withTimeout(runtime.timers, 2 * PROBE_MS, announced);
  }

  /** @throws QdfsError DISK_REFUSED */
  async #requireAccepted(): Promise<void> {
    if (this.#refusal === undefined) return;
    await this.#refusal.noted;
    throw this.#refusal.error;
  }

  async #fetchLacking(): Promise<void> {
    const { catchUp, joined, maps, runtime, self, supernodes } = this.#parts;
    for (;;) {
      await this.#requireAccepted();
      const { map } = maps;
      const { entering = 0 } = nodeOf(map, self);
      if (entering === 0) return;
      await catchUp.enter();
      const request = { ...joined, number: self, mapGeneration: map.generation, life: maps.incarnation, entered: entering };
      await maps.adopt((await join(runtime, supernodes, request, map)).map);
    }
  }
}
