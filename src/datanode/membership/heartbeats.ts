/**
 * Heartbeats send this node's load and alarms to the SuperNode, and return newer maps and the loads of the others. Puts and gets
 * do not depend on them: a member serves even if no SuperNode answers.
 */

import { deadline } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { HEARTBEAT_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { SUPERNODE_HEDGE_MS } from "../../core/routing/hedged-request.ts";
import type { HeartbeatRequest, JoinRequest, NodeLoad } from "../../core/wire/generated/messages.ts";
import { Worker } from "../../core/workers/worker.ts";
import type { AdoptedMap } from "./adopted-map.ts";
import { withOperatorAdvice } from "./enrollment.ts";
import { isAway, isForeignServer, type SuperNodes } from "./supernodes.ts";

/** The report that a node sends with every heartbeat. */
export type NodeReport = Omit<HeartbeatRequest, "clusterId" | "mapVersion" | "mapGeneration" | "life" | "leaving">;

const QUIET_FAILURES_MS = 10_000;

/** Who may have a newer map while no leader answers. A peer may know of a SuperNode that was rebuilt elsewhere. */
const MAP_SOURCES = ["peer", "standby"] as const;
type MapSource = (typeof MAP_SOURCES)[number];

/** Whether the SuperNode has permanently refused this node. In a secure cluster, a removed DataNode's key is simply unknown. */
function isPermanentRefusal(error: QdfsError): boolean {
  return error.code === "DISK_REFUSED" || (error.code === "ACCESS_DENIED" && !isForeignServer(error));
}

export class Heartbeats {
  readonly #runtime: Runtime;
  readonly #supernodes: SuperNodes;
  readonly #maps: AdoptedMap;
  readonly #joined: JoinRequest;
  readonly #report: (wasHeard: boolean) => NodeReport;
  readonly #onFatal: (error: unknown) => void;
  /** This worker is not stopped with the DataNode's other workers, because heartbeats go on while operations drain. */
  readonly #worker: Worker;
  #serial = 0;
  #lost = false;
  #isFailureLasting = (): boolean => false;
  /** The codes of the failures that were logged since the last heartbeat that succeeded. */
  readonly #logged = new Set<string>();
  /** The sources from which a map has been requested, and which have not answered yet. */
  readonly #asking = new Set<MapSource>();
  /** The loads of the other nodes, from the last heartbeat. */
  loads: readonly NodeLoad[] = [];
  /** Whether the leader has said that the current rebalancing follows from a command (trash-first.ts). */
  areMovesRequested = false;

  /**
   * `joined` is the request with which this node joined. `report` is told whether the previous heartbeat reached a SuperNode.
   * `onFatal` is called when a SuperNode refuses this node's disk or key, or when a heartbeat hits a bug.
   */
  constructor(
    runtime: Runtime,
    supernodes: SuperNodes,
    maps: AdoptedMap,
    joined: JoinRequest,
    report: (wasHeard: boolean) => NodeReport,
    onFatal: (error: unknown) => void,
  ) {
    this.#runtime = runtime;
    this.#supernodes = supernodes;
    this.#maps = maps;
    this.#joined = joined;
    this.#report = report;
    this.#onFatal = onFatal;
    this.#worker = new Worker(
      { runtime, onFatal },
      { name: "heartbeat", unit: "heartbeats", step: () => this.send(false), intervalMs: () => HEARTBEAT_MS },
    );
  }

  start(): void {
    this.#worker.wake();
  }

  /** Operations in progress at another node, from the last heartbeat; 0 if unknown. */
  waitingAt(number: NodeNumber): number {
    return this.loads.find((load) => load.number === number)?.inFlight ?? 0;
  }

  /** Whether the last heartbeat reported that a DataNode is serving clients. False while the SuperNode does not answer. */
  get clusterHasClients(): boolean {
    return !this.#lost && this.loads.some(({ servesClients }) => servesClients);
  }

  /** Sends one heartbeat now, and adopts the map in the answer. Never rejects. */
  async send(leaving: boolean): Promise<void> {
    const { map, generation, incarnation } = this.#maps;
    // A node that follows a generation but has no map of it accepts any version.
    const mapVersion = generation > map.generation ? 0 : map.version;
    const held = {
      clusterId: map.clusterId,
      mapVersion,
      mapGeneration: generation,
      life: incarnation,
    };
    const { encrypted } = this.#joined;
    const { rest } = this.#runtime;
    this.#serial += 1;
    const request = {
      ...this.#report(!this.#lost),
      ...held,
      encrypted,
      mapEncrypted: map.encrypted,
      leaving,
      serial: this.#serial,
      wantsRest: !leaving && rest.isUnused,
    };
    try {
      const answering = this.#supernodes.call((supernode) => supernode.heartbeat(request), SUPERNODE_HEDGE_MS);
      rest.expect(answering, "the leader does not answer");
      const answer = await answering;
      rest.follow(answer.restMs);
      this.loads = answer.loads;
      this.areMovesRequested = answer.movesRequested === true;
      // The count goes back if a virtual machine is restored with its memory.
      this.#serial = Math.max(this.#serial, answer.newestSerial ?? 0);
      if (answer.map !== null) await this.#maps.adopt(answer.map);
      if (!leaving && this.#hasWrongAddressInMap()) await this.#joinAgain();
      else if (!leaving && this.#lost && this.#isWithoutHost()) await this.#joinAgain();
      if (this.#lost) this.#runtime.log.info("the SuperNode is back");
      this.#lost = false;
      this.#logged.clear();
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      rest.use("a heartbeat has failed");
      if (isPermanentRefusal(error)) this.#onFatal(error);
      if (error.code === "NOT_ALLOWED" && !leaving) void this.announceIncarnation();
      if (this.#lost && !leaving) for (const source of MAP_SOURCES) void this.#adoptMapOf(source);
      this.#logFailure(error);
      this.#lost = true;
    }
  }

  /** Every restart and every failover makes a few heartbeats fail, so such failures are only logged once they last. */
  #logFailure(error: QdfsError): void {
    if (!this.#lost) this.#isFailureLasting = deadline(this.#runtime.clock, QUIET_FAILURES_MS);
    const isOrdinary = isAway(error) || error.code === "NOT_ALLOWED";
    if (this.#logged.has(error.code) || (isOrdinary && !this.#isFailureLasting())) return;
    this.#runtime.log.warn("the heartbeat to the SuperNode failed", { why: messageOf(withOperatorAdvice(error)) });
    this.#logged.add(error.code);
  }

  /**
   * Whether the map has another address for this node. A delayed Join of an earlier incarnation may have arrived while this
   * incarnation did not answer at its address. Without a new Join, no other node would reach this one.
   */
  #hasWrongAddressInMap(): boolean {
    const own = this.#maps.map.nodes.find(({ number }) => number === this.#maps.self);
    return own !== undefined && (own.grpc !== this.#joined.grpc || own.http !== this.#joined.http);
  }

  /**
   * Joins, because the map does not name this incarnation. If another incarnation has taken this node's place, the disk is
   * refused. After any other failure, the next heartbeat tries again.
   */
  async announceIncarnation(): Promise<void> {
    try {
      await this.#joinAgain();
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      if (error.code === "DISK_REFUSED") this.#onFatal(error);
      else this.#runtime.log.debug("could not join again", { why: error.message });
    }
  }

  /** Whether the map lacks this node's host id: the SuperNode that it joined may have been a version without host ids. */
  #isWithoutHost(): boolean {
    const own = this.#maps.map.nodes.find(({ number }) => number === this.#maps.self);
    return own !== undefined && !own.hostId && Boolean(this.#joined.hostId);
  }

  async #joinAgain(): Promise<void> {
    const { generation: mapGeneration, incarnation, self: number, map } = this.#maps;
    const request = {
      ...this.#joined,
      clusterId: map.clusterId,
      number,
      mapGeneration,
      mapVersion: map.version,
      life: incarnation,
    };
    const reply = await this.#supernodes.call((supernode) => supernode.join(request));
    await this.#maps.adopt(reply.map);
  }

  async #adoptMapOf(source: MapSource): Promise<void> {
    if (this.#asking.has(source)) return;
    this.#asking.add(source);
    const { map: own, self } = this.#maps;
    try {
      const map = await (source === "peer" ? this.#supernodes.newerMap(own, self) : this.#supernodes.mapOfStandby(own));
      if (map !== undefined) await this.#maps.adopt(map);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#runtime.log.debug("could not adopt the map of another member", { why: messageOf(error) });
    } finally {
      this.#asking.delete(source);
    }
  }

  /** Ends the regular heartbeats, and sends a last one. That is repeated for up to `retryMs` while no SuperNode takes it. */
  async signOff(retryMs: number): Promise<void> {
    const isLate = deadline(this.#runtime.clock, retryMs);
    this.#worker.stop();
    await this.send(true);
    while (this.#lost && !isLate()) {
      await sleep(this.#runtime.timers, HEARTBEAT_MS);
      await this.send(true);
    }
  }

  async stop(): Promise<void> {
    await this.signOff(0);
    this.#supernodes.close();
  }
}
