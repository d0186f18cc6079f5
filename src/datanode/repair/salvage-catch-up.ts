/**
 * A salvaged replica may lack writes that it has acknowledged, so a quorum that counts it could report existing files as absent.
 * It therefore serves only DataNodes until it has caught up with the other replicas. It must serve those, because they may be
 * salvaged, too, and wait for it in the same way.
 */
import { deadline } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { isReplica } from "../../core/cluster/map/map.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import type { Runtime } from "../../core/ports.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { CatchUp } from "./catch-up.ts";

/** No new attempt begins after this time, because the other replica may be lost. An attempt that is under way is completed. */
export const SALVAGE_RETRY_MS = 15_000;
const PAUSE_MS = 200;

export interface SalvageCatchUpParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly maps: AdoptedMap;
  readonly catchUp: CatchUp;
}

export class SalvageCatchUp {
  readonly #parts: SalvageCatchUpParts;
  #isRunning = false;

  constructor(parts: SalvageCatchUpParts) {
    this.#parts = parts;
  }

  /** The error with which a request of a client or a SuperNode must be refused now, if any. */
  get refusal(): QdfsError | undefined {
    if (!this.#isRunning) return undefined;
    const name = nodeName(this.#parts.maps.self);
    return new QdfsError("CLUSTER_WAITING", `${name} was salvaged or restored, and first copies what the other replicas have`);
  }

  /** Call this before the first request arrives. It does nothing unless a salvage or restore is still unconfirmed. */
  async run(): Promise<void> {
    const { runtime, store } = this.#parts;
    const peers = store.diskState.restoredAsOfMs === undefined ? [] : this.#otherReplicas();
    if (peers.length === 0) return;
    this.#isRunning = true;
    runtime.log.info("not serving clients yet", { why: this.refusal?.message });
    await Promise.all(peers.map((peer) => this.#catchUpWith(peer)));
    // A stopping DataNode has not caught up, but still gets requests.
    this.#isRunning = this.#parts.catchUp.isStopped;
  }

  #otherReplicas(): NodeNumber[] {
    const { map, self } = this.#parts.maps;
    const own = map.partitions.filter((configuration) => isReplica(configuration, self));
    const others = map.nodes.filter((node) => node.number !== self && !isGone(node)).map(({ number }) => number);
    return others.filter((number) => own.some((configuration) => isReplica(configuration, number)));
  }

  async #catchUpWith(peer: NodeNumber): Promise<void> {
    const { catchUp, runtime } = this.#parts;
    const isLate = deadline(runtime.clock, SALVAGE_RETRY_MS);
    while (this.#otherReplicas().includes(peer) && !catchUp.isStopped && !(await catchUp.with(peer))) {
      if (isLate()) {
        const what = `this DataNode was salvaged or restored, and could not copy everything from ${nodeName(peer)}`;
        return runtime.log.warn(`${what}. It serves anyway, so files that only ${nodeName(peer)} has may be missing or outdated`);
      }
      await sleep(runtime.timers, PAUSE_MS);
    }
  }
}
