/**
 * How a DataNode gets its place among the others: they hear of its disk first, and can refuse it (P33, P34). A refused disk
 * records that, so its next start is refused, too.
 */
import { QdfsError } from "../base/errors.ts";
import type { NodeNumber } from "../base/ids.ts";
import { sleep } from "../base/sleep.ts";
import { nodeOf } from "../cluster/map.ts";
import { PROBE_MS } from "../limits.ts";
import type { Runtime } from "../ports.ts";
import type { JoinRequest } from "../wire/messages.ts";
import type { Alarms } from "./health/alarms.ts";
import type { AdoptedMap } from "./membership/adopted-map.ts";
import type { Heartbeats } from "./membership/heartbeats.ts";
import { join } from "./membership/joining.ts";
import type { Peers } from "./membership/peers.ts";
import type { SuperNodes } from "./membership/supernodes.ts";
import type { CatchUp } from "./repair/catch-up.ts";
import type { Replica } from "./replica/replica.ts";
import type { Witness } from "./replica/witness.ts";

export interface StartupParts {
  readonly runtime: Runtime;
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
  readonly heartbeats: Heartbeats;
  readonly onFatal: (error: unknown) => void;
}

export class Startup {
  readonly #parts: StartupParts;
  /** Why this disk must not serve any more. `noted` resolves when the disk has recorded it, or takes too long. */
  #refusal: { readonly error: QdfsError; readonly noted: Promise<unknown> } | undefined;

  constructor(parts: StartupParts) {
    this.#parts = parts;
  }

  /**
   * A DataNode that has moved also fetches what its disk may lack (P35). The others record its incarnation only if nobody has
   * refused the disk.
   * @throws QdfsError DISK_REFUSED
   */
  async enter(): Promise<void> {
    const { maps, replica, self, witness } = this.#parts;
    if (nodeOf(maps.map, self).entering) await replica.write({ moved: true });
    await this.#greetOthers();
    await this.#announceIncarnation();
    await this.#fetchLacking();
    witness.serve();
    await this.#greetOthers(); // our messages now carry the commit count, so the others record this incarnation
    await this.#requireAccepted();
  }

  /** Ends the process. If its disk was refused, it first records that, and tells the SuperNode. */
  end(error: unknown): void {
    const { alarms, heartbeats, onFatal, replica, runtime } = this.#parts;
    if (!(error instanceof QdfsError) || error.code !== "DISK_REFUSED") {
      onFatal(error);
      return;
    }
    if (this.#refusal !== undefined) return;
    const patience = sleep(runtime.timers, PROBE_MS);
    // If the disk is full or broken, nothing is recorded. The next start is then refused by the others.
    const written = replica.write({ refused: error.message }).catch(() => undefined);
    alarms.raise("refused", "", error.message);
    const noted = Promise.race([Promise.all([written, heartbeats.send(true)]), patience]);
    this.#refusal = { error, noted };
    void noted.then(() => onFatal(error));
  }

  /** Every message to another DataNode carries information about our disk. */
  async #greetOthers(): Promise<void> {
    const { maps, peers, self } = this.#parts;
    const others = maps.map.nodes.filter(({ number }) => number !== self);
    await Promise.all(others.map(({ number }) => peers.probe(number, PROBE_MS)));
  }

  /**
   * Completes a tentative join (P33), so that the SuperNode chooses between two copies before the others record one. It may wait
   * for a probe of its own. If it takes much longer, this node starts anyway.
   */
  async #announceIncarnation(): Promise<void> {
    const { heartbeats, joined, maps, runtime, self, supernodes } = this.#parts;
    if (!supernodes.hasAnswered) return; // we have already waited for a SuperNode, so the heartbeats join later
    const { run } = nodeOf(maps.map, self);
    if (this.#refusal !== undefined || !run || run.id === joined.runs.at(-1)?.id) return;
    const announced = heartbeats.announceIncarnation().catch((error) => this.end(error));
    await Promise.race([announced, sleep(runtime.timers, 2 * PROBE_MS)]);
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
