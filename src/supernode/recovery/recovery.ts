/**
 * Recovers the map of a SuperNode that lost it, or has only a backup, from the DataNodes (P17; cluster/map/generation.ts
 * has the argument). It asks every DataNode that it finds for its newest map, and to follow a new generation. When enough
 * replicas of every replica set in the newest map follow, it begins with that map. The catalogue is not recovered here.
 * It is derived data, and is rebuilt from the change logs after any start (I11).
 *
 * A backup is just another map that was once issued. It names DataNodes to ask, and its state counts only if no DataNode has
 * a newer map. Otherwise this could happen: the SuperNode continues from version 7, which the backup holds. It issues a version 8
 * that differs from the DataNodes' version 8, and reuses the number of a DataNode that has joined since.
 *
 * Nothing is stored before enough replicas follow, so an interrupted recovery can begin again, here or elsewhere. If two
 * recoveries run at once, each replica follows only one of them per generation, and the one that is refused tries a
 * higher generation.
 */

import { again, backoff, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { followNeed, GENERATION_MAX, openGeneration } from "../../core/cluster/map/generation.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { GENERATION_LEAP_MAX, RECOVERY_RETRY_MS } from "../../core/limits.ts";
import type { ControlConnection, ControlDialer, Runtime } from "../../core/ports.ts";
import type { ClusterMap, FollowReply, ReplicaSet } from "../../core/wire/generated/messages.ts";
import { askToFollow, Followers } from "../membership/followers.ts";
import { requireEnded } from "../membership/incarnations.ts";

/** How long one try of a recovery waits for answers. Later answers count for the next try. */
const RECOVERY_ANSWER_MS = 1_000;

export interface RecoveryParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  /** HOST:PORT of DataNodes, from the operator. */
  readonly addresses: readonly string[];
  /** The map from a backup, if there is one. */
  readonly backup: ClusterMap | undefined;
  /**
   * DataNodes that the operator has given up permanently (P18). Where a set has too few other replicas, all of those must follow.
   * What only the lost ones knew, including newer maps, is lost with them.
   */
  readonly lostNodes?: readonly NodeNumber[] | undefined;
  /** The identity of this recovery: the disk of this SuperNode. */
  readonly id: string;
  /** HOST:PORT of this SuperNode. */
  readonly address: string;
  /** Timeout for reaching enough DataNodes. */
  readonly timeoutMs: number;
  /** Called with each newer map that is found. */
  readonly onMap?: ((map: ClusterMap) => void) | undefined;
}

/** How many replica sets an error describes. */
const SETS_SHOWN = 3;

/**
 * Returns the recovered map, which is not stored yet.
 * @throws QdfsError CLUSTER_UNREACHABLE (no DataNode answers), QUORUM_UNAVAILABLE (too few follow, with the numbers),
 * WRONG_CLUSTER, CLUSTER_WAITING (no partitions were assigned, as far as is known), SUPERSEDED (the previous SuperNode still
 * runs)
 */
export async function recoverMap(parts: RecoveryParts): Promise<ClusterMap> {
  const recovery = new Recovery(parts);
  try {
    return await recovery.run();
  } finally {
    recovery.close();
  }
}

const REFUSALS_BELIEVED = 10;

class Recovery {
  readonly #parts: RecoveryParts;
  readonly #connections = new Map<string, ControlConnection>();
  readonly #clusterId: string | undefined;
  #newest: ClusterMap | undefined;
  #nextNode: NodeNumber;
  /** The generation that DataNodes are asked to follow now, and the disks that do. */
  #generation = 0;
  readonly #followers = new Followers();
  /** The disk that answered, by address. */
  readonly #disks = new Map<string, string>();
  /** The highest generation that a DataNode already follows, and for which it refused ours. */
  #taken = 0;
  /** How often a DataNode refused although enough others followed. */
  #refusals = 0;
  /** Addresses with an unanswered request. */
  readonly #asking = new Set<string>();
  /** The reason why the request to an address failed, keyed by address. */
  readonly #causes = new Map<string, string>();
  /** Set if the operator gave an address of another cluster. */
  #foreign: QdfsError | undefined;
  #said = "";

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
    this.#newest = parts.backup;
    this.#clusterId = parts.backup?.clusterId;
    this.#nextNode = parts.backup?.nextNode ?? 1;
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  async run(): Promise<ClusterMap> {
    const { runtime, control, timeoutMs, address } = this.#parts;
    const between = (tries: number, failure: unknown): Promise<void> => {
      this.#say(messageOf(failure));
      // Jitter, so that two concurrent recoveries do not keep colliding.
      return backoff(runtime, RECOVERY_RETRY_MS, RECOVERY_RETRY_MS)(tries);
    };
    return await retry({ limit: deadline(runtime.clock, timeoutMs - RECOVERY_RETRY_MS), between }, async () => {
      await this.#findMaps();
      const newest = this.#newest;
      // A DataNode that follows us takes no more maps from the previous SuperNode. So ask only if this can lead to a new map.
      if (newest !== undefined && newest.partitions.length > 0) {
        await requireEnded(newest, address, runtime, control); // somebody may only want to try a backup
        await this.#gather(newest);
      }
      if (this.#newest !== undefined && this.#isFollowed(this.#newest)) {
        const map = openGeneration(this.#newest, this.#generation, this.#parts.id, address, this.#nextNode);
        runtime.log.info("the cluster map is recovered", { generation: map.generation, mapVersion: map.version });
        return map;
      }
      return again(this.#failure());
    });
  }

  /** Asks all known DataNodes for their maps, and then those that these maps name, until there are no new ones. */
  async #findMaps(): Promise<void> {
    const asked = new Set<string>();
    for (;;) {
      const open = this.#addresses().filter((address) => !asked.has(address));
      if (open.length === 0) return;
      for (const address of open) asked.add(address);
      await this.#askAll(open, async (server, address) => {
        const { map } = await server.getMap();
        this.#take(address, map);
      });
      if (this.#foreign !== undefined) throw this.#foreign;
    }
  }

  /** Asks the DataNodes that do not follow yet. If one follows another SuperNode, asks all again with the next generation. */
  async #gather(newest: ClusterMap): Promise<void> {
    if (newest.generation >= this.#generation) this.#openNext(newest.generation);
    const { id: incarnation, address: supernode } = this.#parts;
    const request = { clusterId: newest.clusterId, generation: this.#generation, life: incarnation, supernode };
    await this.#askAll(this.#addresses(), async (server, address) => {
      try {
        const reply = await askToFollow(server, request);
        this.#take(address, reply.map);
        if (request.generation === this.#generation) this.#followed(address, reply);
      } catch (error) {
        const taken = error instanceof QdfsError && error.code === "SUPERSEDED" ? generationIn(error) : 0;
        // No DataNode follows a generation that is further away (check-request.ts).
        if (taken < newest.generation + GENERATION_LEAP_MAX) this.#taken = Math.max(this.#taken, taken);
        throw error;
      }
    });
    if (this.#taken >= this.#generation && this.#believes(newest)) this.#openNext(this.#taken);
  }

  /**
   * Whether to ask all again because a DataNode refuses. An honest one follows another SuperNode, and could never follow our
   * generation. But a compromised one could refuse for ever. So if enough others follow, refusals are believed only a few
   * times.
   */
  #believes(newest: ClusterMap): boolean {
    if (!this.#isFollowed(this.#newest ?? newest)) return true;
    this.#refusals += 1;
    return this.#refusals <= REFUSALS_BELIEVED;
  }

  #openNext(above: number): void {
    if (above >= GENERATION_MAX) throw new QdfsError("BAD_REQUEST", `no generation is left after ${above}`);
    this.#generation = above + 1;
    this.#followers.clear();
    this.#disks.clear();
  }

  #followed(address: string, follower: FollowReply): void {
    const { diskId, number } = follower;
    this.#followers.add(follower);
    this.#disks.set(address, diskId);
    this.#nextNode = Math.max(this.#nextNode, number + 1);
  }

  /** Waits for at most RECOVERY_ANSWER_MS. Addresses with an unanswered request are skipped. */
  async #askAll(addresses: readonly string[], run: (server: ControlConnection, address: string) => Promise<void>): Promise<void> {
    const free = addresses.filter((address) => !this.#asking.has(address));
    const asked = Promise.all(free.map((address) => this.#ask(address, run)));
    await withTimeout(this.#parts.runtime.timers, RECOVERY_ANSWER_MS, asked);
  }

  async #ask(address: string, run: (server: ControlConnection, address: string) => Promise<void>): Promise<void> {
    this.#asking.add(address);
    const connection = this.#connections.get(address) ?? this.#parts.control.connect(address);
    this.#connections.set(address, connection);
    try {
      await run(connection, address);
      this.#causes.delete(address);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#causes.set(address, messageOf(error));
    } finally {
      this.#asking.delete(address);
    }
  }

  /** @throws QdfsError WRONG_CLUSTER. If the operator gave this address, the recovery ends. */
  #take(address: string, map: ClusterMap): void {
    const clusterId = this.#clusterId ?? this.#newest?.clusterId;
    if (clusterId !== undefined && map.clusterId !== clusterId) {
      const words = `the server at ${address} belongs to cluster ${map.clusterId}, not to cluster ${clusterId}, which is being recovered`;
      if (this.#parts.addresses.includes(address)) this.#foreign ??= new QdfsError("WRONG_CLUSTER", words, { address });
      throw new QdfsError("WRONG_CLUSTER", words);
    }
    if (isNewerMap(map, this.#newest)) {
      this.#newest = map;
      this.#parts.onMap?.(map);
    }
    const named = [...map.nodes, ...(map.gone ?? [])]; // numbers of removed nodes are not reused either
    this.#nextNode = Math.max(this.#nextNode, map.nextNode, ...named.map(({ number }) => number + 1));
  }

  #addresses(): readonly string[] {
    return [...new Set([...this.#parts.addresses, ...(this.#newest?.nodes ?? []).map(({ grpc }) => grpc)])];
  }

  #isFollowed(newest: ClusterMap): boolean {
    return newest.generation < this.#generation && newest.partitions.length > 0 && this.#short(newest).length === 0;
  }

  #follows(newest: ClusterMap, number: NodeNumber): boolean {
    const node = newest.nodes.find((member) => member.number === number);
    return node !== undefined && this.#followers.has(node);
  }

  /** The replica sets with too few followers. */
  #short(newest: ClusterMap): readonly ReplicaSet[] {
    return distinctSets(newest).filter(
      (set) => set.nodes.filter((number) => this.#follows(newest, number)).length < this.#need(set),
    );
  }

  #need(set: ReplicaSet): number {
    const { lostNodes = [] } = this.#parts;
    return Math.min(followNeed(set), set.nodes.filter((number) => !lostNodes.includes(number)).length);
  }

  #say(words: string): void {
    if (words === this.#said) return;
    this.#said = words;
    this.#parts.runtime.log.warn(`recovering the cluster map: ${words}`);
  }

  #failure(): QdfsError {
    const newest = this.#newest;
    const causes = Object.fromEntries(this.#causes);
    if (newest === undefined) {
      const shown = this.#addresses().map((address) => this.#causes.get(address) ?? `no answer from ${address}`);
      return new QdfsError("CLUSTER_UNREACHABLE", `no DataNode answers (${shown.join("; ")})`, { causes });
    }
    if (newest.partitions.length === 0) {
      return new QdfsError(
        "CLUSTER_WAITING",
        `the newest map found, ${newest.generation}.${newest.version} of cluster ${newest.clusterId}, assigns no partitions, so it has no files. Give the addresses of more DataNodes, which may have a newer map, or create a new cluster`,
        { causes },
      );
    }
    const short = this.#short(newest);
    const shown = short.slice(0, SETS_SHOWN).map((set) => this.#formatShortSet(newest, set));
    const more = short.length > SETS_SHOWN ? `; and ${short.length - SETS_SHOWN} more sets like these` : "";
    return new QdfsError(
      "QUORUM_UNAVAILABLE",
      `too few DataNodes follow the new generation ${this.#generation}: ${shown.join("; ")}${more}`,
      { generation: this.#generation, clusterId: newest.clusterId, sets: short.map(({ nodes }) => nodes), causes },
    );
  }

  /** `of dn-1, dn-2 and dn-3 (512 partitions, w=2, r=2) 2 are needed, and 1 follows (dn-2: …; dn-3: …)`. */
  #formatShortSet(newest: ClusterMap, set: ReplicaSet): string {
    const missing = set.nodes.filter((number) => !this.#follows(newest, number));
    const got = set.nodes.length - missing.length;
    const why = missing.map((number) => `${nodeName(number)}: ${this.#whyNot(newest, number)}`).join("; ");
    const names = [...set.nodes].sort((a, b) => a - b).map(nodeName);
    const count = newest.partitions.filter(({ sets }) => sets.some((other) => sameNodes(other, set))).length;
    const follow = got === 1 ? "1 follows" : `${got} follow`;
    return `of ${andList(names)} (${count} partitions, w=${set.w}, r=${set.r}) ${this.#need(set)} are needed, and ${follow} (${why})`;
  }

  #whyNot(newest: ClusterMap, number: NodeNumber): string {
    const address = newest.nodes.find((node) => node.number === number)?.grpc;
    if (address === undefined) return "unknown address";
    const told = this.#causes.get(address);
    if (told !== undefined) return told;
    if (this.#asking.has(address) || !this.#disks.has(address)) return `no answer from ${address} yet`;
    return `the DataNode at ${address} has a different disk`;
  }
}

function sameNodes(a: ReplicaSet, b: ReplicaSet): boolean {
  return a.nodes.length === b.nodes.length && a.nodes.every((node) => b.nodes.includes(node));
}

/** The generation that the DataNode says it follows. */
function generationIn({ details }: QdfsError): number {
  return typeof details.generation === "number" ? details.generation : 0;
}
