/** How a DataNode calls a SuperNode. There may be several, and one may have moved or been rebuilt elsewhere. */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { NEVER_GIVE_UP, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { detailsOf, isAwaitingFence } from "../../core/base/error-details.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { RECONNECT_BASE_MS, RECONNECT_MAX_MS } from "../../core/limits.ts";
import type { ControlConnection, ControlDialer, Runtime, SuperNodeApi } from "../../core/ports.ts";
import { HedgedRequest } from "../../core/routing/hedged-request.ts";
import type { ClusterMap, MapReply, Node } from "../../core/wire/generated/messages.ts";
import { isAhead } from "./adopted-map.ts";

/** How often a DataNode logs that it is still waiting to be admitted. */
export const JOIN_REMINDER_MS = 30_000;

/**
 * The delay before a join is also sent to the next SuperNode. It is long, because a join may wait for probes of other servers.
 */
const JOIN_HEDGE_MS = 2_000;

/** Sends calls to a SuperNode that answers. */
export class SuperNodes {
  readonly #runtime: Pick<Runtime, "clock" | "timers" | "log">;
  readonly #dialer: ControlDialer;
  readonly #given: readonly string[];
  /** SuperNode addresses from the newest map, or from the SuperNode itself. */
  #known: readonly string[];
  /** The open connections, by address. `close` replaces the whole map. */
  #connections = new Map<string, ControlConnection>();
  /** The addresses at which another cluster has answered, and was logged. */
  readonly #foreign = new Set<string>();
  #next: number;
  #peersAsked = 0;
  #standbysAsked = 0;
  #hasAnswered = false;

  /**
   * The first call goes to the address given by the operator. So a disk of another cluster is refused there (WRONG_CLUSTER), and
   * does not silently return to its own cluster. If no SuperNode answers there, and after `know`, the known addresses come first.
   */
  constructor(
    runtime: Pick<Runtime, "clock" | "timers" | "log">,
    dialer: ControlDialer,
    given: readonly string[],
    known: readonly string[],
  ) {
    this.#runtime = runtime;
    this.#dialer = dialer;
    this.#given = given;
    this.#known = known;
    this.#next = Math.max(0, this.#addresses().indexOf(given[0] ?? ""));
  }

  /** Whether any call has succeeded yet. */
  get hasAnswered(): boolean {
    return this.#hasAnswered;
  }

  /** Updates the known addresses. A rebuilt SuperNode may no longer be at the address that the operator gave. */
  know(addresses: readonly string[]): void {
    if (addresses.join() === this.#known.join()) return;
    this.#known = addresses;
    this.close();
    this.#next = 0;
  }

  /**
   * Asks the SuperNode that answered last. If there are several, it asks the next when one is away, or silent for `hedgeMs`,
   * and gives up after `limitMs`.
   * @throws QdfsError CLUSTER_UNREACHABLE, SUPERSEDED (another SuperNode took its place): the next call tries the next address.
   * CLUSTER_WAITING: it is being rebuilt, and will soon answer there. Or the error that the SuperNode returned
   */
  async call<T>(run: (supernode: SuperNodeApi) => Promise<T>, hedgeMs = JOIN_HEDGE_MS, limitMs = Infinity): Promise<T> {
    const addresses = this.#addresses();
    const at = this.#next % addresses.length;
    const address = addresses[at];
    if (address === undefined) throw new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode is known");
    if (this.#known.length <= 1 && this.#given.length <= 1) return await this.#callAt(address, run);
    return await this.#callAny([...addresses.slice(at), ...addresses.slice(0, at)], run, hedgeMs, limitMs);
  }

  async #callAny<T>(
    addresses: readonly string[],
    run: (supernode: SuperNodeApi) => Promise<T>,
    hedgeMs: number,
    limitMs: number,
  ): Promise<T> {
    const endMs = this.#runtime.clock.monotonicMs() + limitMs;
    const connections = this.#connections;
    const failures: unknown[] = [];
    const hedged = new HedgedRequest({
      runtime: this.#runtime,
      ask: (address) => this.#callAt(address, run),
      onFailure: (error) => {
        if (connections !== this.#connections || !(isAway(error) || codeOf(error) === "SHUTTING_DOWN")) throw error;
        failures.push(error);
      },
    });
    const isLeaderless = (): boolean => failures.some((error) => codeOf(error) === "SUPERSEDED");
    // While no SuperNode leads, do not wait for an unresponsive one, because it is probably the former leader.
    const answered =
      (await hedged.round(addresses, hedgeMs, endMs)) ??
      (await hedged.wait(endMs, () => hedged.open.size > 0 && !isLeaderless()));
    if (answered === undefined) {
      const decided = failures.find(isAwaitingFence);
      throw (
        decided ??
        new QdfsError("CLUSTER_UNREACHABLE", [...new Set(failures.map(messageOf))].join("; ") || "no SuperNode answers")
      );
    }
    if (connections === this.#connections) this.#next = this.#addresses().indexOf(answered.address);
    return answered.answer;
  }

  async #callAt<T>(address: string, run: (supernode: SuperNodeApi) => Promise<T>): Promise<T> {
    const connection = this.#connections.get(address) ?? this.#dialer.connect(address);
    this.#connections.set(address, connection);
    try {
      const answer = await run(connection);
      this.#hasAnswered = true;
      this.#foreign.delete(address);
      return answer;
    } catch (error) {
      // Another server now uses our SuperNode's address. If the operator gave this address, the error is returned unchanged,
      // unless another of several SuperNodes has already answered.
      const isGiven = this.#given.includes(address) && !(this.#hasAnswered && this.#known.length > 1);
      const moved = isForeignServer(error) && !isGiven;
      if ((moved || this.#hasAnswered) && codeOf(error) === "WRONG_CLUSTER" && !this.#foreign.has(address)) {
        this.#foreign.add(address);
        this.#runtime.log.warn(`another cluster runs at ${address}. This DataNode stays in its own`, { why: messageOf(error) });
      }
      const gone = moved || (isAway(error) && codeOf(error) !== "CLUSTER_WAITING");
      if (gone && this.#connections.get(address) === connection) {
        this.#connections.delete(address);
        connection.close();
        const addresses = this.#addresses();
        if (addresses[this.#next % addresses.length] === address) this.#next += 1;
      }
      throw moved ? new QdfsError("CLUSTER_UNREACHABLE", `the SuperNode is not at ${address} any more`) : error;
    }
  }

  #addresses(): readonly string[] {
    return [...new Set([...this.#known, ...this.#given])];
  }

  /**
   * Asks one of the other members for its map, a different one each time. That map may name a SuperNode that has moved, or that
   * was rebuilt, while this node was away. Returns undefined if the map is not newer than ours.
   */
  async newerMap(map: ClusterMap, self: NodeNumber): Promise<ClusterMap | undefined> {
    const peers = map.nodes.filter(({ number }) => number !== self);
    const peer = peers[this.#peersAsked % peers.length];
    this.#peersAsked += 1;
    const found = peer && (await this.askMember(peer, map.clusterId))?.map;
    return found && isNewerMap(found, map) ? found : undefined;
  }

  /**
   * Asks one of several SuperNodes for its map, a different one each time. If the leader has died just after a change, only a
   * standby may have the map that it gives to clients. A later generation is ignored, because it has to admit this node first.
   */
  async mapOfStandby({ clusterId, generation }: ClusterMap): Promise<ClusterMap | undefined> {
    const addresses = this.#addresses();
    const grpc = addresses[this.#standbysAsked % addresses.length];
    if (grpc === undefined || addresses.length === 1) return undefined;
    this.#standbysAsked += 1;
    const found = (await this.askMember({ grpc }, clusterId))?.map;
    return found?.generation === generation ? found : undefined;
  }

  /** Asks another server for its map. Undefined if it does not answer, or belongs to another cluster. */
  async askMember(peer: Pick<Node, "grpc">, clusterId: string): Promise<MapReply | undefined> {
    const connection = this.#dialer.connect(peer.grpc);
    try {
      const reply = await connection.getMap();
      return reply.map.clusterId === clusterId ? reply : undefined;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return undefined;
    } finally {
      connection.close();
    }
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
    this.#connections = new Map();
  }
}

/** The SuperNode addresses stored on this disk. Empty if there are none. */
export function knownSuperNodes(store: NodeStore): readonly string[] {
  const [map, followed] = [store.diskState.map, store.diskState.followed];
  if (followed !== undefined && isAhead(followed, map)) return [followed.supernode];
  return map?.supernodes ?? [];
}

/**
 * Whether the server belongs to another cluster or is not a SuperNode. A SuperNode of ours that refuses this node sends no
 * address.
 */
export function isForeignServer(error: unknown): boolean {
  if (!(error instanceof QdfsError)) return false;
  const isRefusal = error.code === "NOT_ALLOWED" || error.code === "ACCESS_DENIED";
  return error.code === "WRONG_CLUSTER" || (isRefusal && detailsOf(error).address !== undefined);
}

/** Whether an error means that this SuperNode cannot decide now, so that the call should be retried later or elsewhere. */
export function isAway(error: unknown): boolean {
  const code = codeOf(error);
  return code === "CLUSTER_UNREACHABLE" || code === "SUPERSEDED" || code === "CLUSTER_WAITING";
}

/**
 * Calls until a SuperNode decides. `search` runs after each call that has reached none, and may find another one. A long wait is
 * logged again and again, because nothing else explains why this node does not serve. A short one is normal when servers start
 * together.
 * @throws QdfsError WRONG_CLUSTER, NOT_ALLOWED, … if it refuses
 */
export async function retryUntilAnswered<T>(
  runtime: Runtime,
  call: () => Promise<T>,
  search: () => Promise<unknown> = async () => undefined,
): Promise<T> {
  let toldAtMs = Number.NEGATIVE_INFINITY;
  const between = async (tries: number, error: unknown): Promise<void> => {
    const delayMs = exponentialMs(RECONNECT_BASE_MS, tries - 1, RECONNECT_MAX_MS);
    const nowMs = runtime.clock.monotonicMs();
    if (delayMs === RECONNECT_MAX_MS && nowMs - toldAtMs >= JOIN_REMINDER_MS) {
      toldAtMs = nowMs;
      runtime.log.warn("no SuperNode has admitted this DataNode yet", { why: messageOf(error) });
    }
    await search();
    await sleep(runtime.timers, delayMs);
  };
  return await retry<T>({ limit: NEVER_GIVE_UP, on: isAway, between }, call);
}
