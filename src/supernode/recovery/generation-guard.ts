/**
 * Finds out whether another SuperNode has replaced this one (P17). A SuperNode that was replaced must end, because its
 * map is no longer the cluster's. It must also end if its directory was put back to an older state, because it would
 * issue other maps with numbers that are already used.
 *
 * DataNodes report the generation that they follow with every answer about their change logs and with every heartbeat. A
 * newer generation is only a reason to check, because its recovery may have been interrupted. A SuperNode ends when a member
 * has a map of a newer generation, because such a map is issued only after enough members follow it. Until then it may
 * continue: the followers accept none of its changes, and its listings do not count them (listing-wait.ts).
 *
 * One report is enough if it names one of our own incarnations, and a map version that this incarnation never reached according
 * to our directory. Only a DataNode that was given such a map can say that. It may have joined after the copy was made, so our
 * map need not list it. In a secure cluster, one report is not enough, because a compromised DataNode could end every SuperNode.
 * There, the signed maps of the members decide.
 *
 * One of several SuperNodes need not end if a newer map continues its own and lists it. Another member has issued that map, so
 * this one takes it (P26).
 */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { otherLevelIn } from "../../core/cluster/levels/store-level.ts";
import { isAnotherIncarnation } from "../../core/cluster/map/lineage.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { hasSeveral, isRemovedMember, memberWith } from "../../core/cluster/map/supernodes.ts";
import { continues, isVotedOn } from "../../core/cluster/map/votes.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { ControlDialer, Runtime } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { replacedBy, validateOwnIncarnation } from "../membership/incarnations.ts";
import { copied, forked, outdated, removed, superseded, unknownLeader } from "../membership/replaced.ts";

const ELSEWHERE_MAX = 100;

/** What the guard needs if this SuperNode is one of several. */
interface Member {
  readonly diskId: string;
  /** Takes a map of another member. */
  readonly take: (map: ClusterMap) => void;
}

export class GenerationGuard {
  readonly #member: Member | undefined;
  readonly #runtime: Runtime;
  readonly #control: ControlDialer;
  readonly #map: () => ClusterMap;
  readonly #onReplaced: (error: QdfsError) => void;
  /** HOST:PORT of DataNodes that follow another SuperNode and tried to join. They may have moved since our map was made. */
  readonly #elsewhere = new Set<string>();
  #error: QdfsError | undefined;
  /** The check in progress, which all callers share. */
  #looking: Promise<void> | undefined;

  /** `onReplaced` is called once, and then this SuperNode must end. */
  constructor(
    runtime: Runtime,
    control: ControlDialer,
    map: () => ClusterMap,
    onReplaced: (error: QdfsError) => void,
    member?: Member,
  ) {
    this.#member = member;
    this.#runtime = runtime;
    this.#control = control;
    this.#map = map;
    this.#onReplaced = onReplaced;
  }

  /** @throws QdfsError SUPERSEDED, DATA_DIR_UNUSABLE: this SuperNode no longer answers */
  check(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  /** A member reports the generation and incarnation that it follows. */
  heard(generation: number, incarnation: string): void {
    const own = this.#map();
    // A sole SuperNode may lack a map of an earlier incarnation. Among several, DataNodes often hear of a new leader a moment
    // later.
    const goesByOther = hasSeveral(own)
      ? isAnotherIncarnation(own, incarnation)
      : incarnation !== "" && incarnation !== own.lives?.at(-1)?.id;
    if (generation > own.generation || (generation === own.generation && goesByOther)) void this.#look();
  }

  /**
   * A caller reports the generation and incarnation that it follows, and its map version. `address`: where it answers, HOST:PORT.
   * @throws QdfsError SUPERSEDED: the caller must use another SuperNode
   */
  claimed(generation: number, version: number, incarnation = "", address?: string): void {
    this.check();
    const own = this.#map();
    const problem = generation === own.generation ? validateOwnIncarnation(own, incarnation, version) : undefined;
    const isAhead = isNewerMap({ ...own, generation, version }, own);
    if (address !== undefined && (problem !== undefined || isAhead) && this.#elsewhere.size < ELSEWHERE_MAX)
      this.#elsewhere.add(address);
    if (problem !== undefined) {
      const errors = isVotedOn(own) ? { older: forked, copied: unknownLeader } : { older: outdated, copied };
      const error = errors[problem](own);
      if (problem === "older" && !own.security) this.end(error);
      else void this.#look();
      throw error;
    }
    if (!isAhead) return;
    void this.#look();
    if (generation > own.generation) throw superseded(own, generation);
  }

  /** Asks the DataNodes now whether another SuperNode has replaced this one. @throws QdfsError like `check` */
  async lookNow(): Promise<void> {
    await this.#look();
    this.check();
  }

  #look(): Promise<void> {
    this.#looking ??= this.#askMembers().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  async #askMembers(): Promise<void> {
    if (this.#error !== undefined) return;
    for (const [, map] of await mapsAt(this.#runtime, this.#control, this.#map(), this.#elsewhere)) this.learn(map);
    this.#elsewhere.clear();
  }

  /** Handles a validated map from another server: this SuperNode adopts it, shuts down because it was replaced, or ignores it. */
  learn(other: ClusterMap): void {
    const own = this.#map();
    if (this.#error !== undefined || other.clusterId !== own.clusterId) return;
    const member = this.#member;
    const self = member && memberWith(own, member.diskId);
    if (member !== undefined && self === undefined && own.members?.length) return; // it has removed itself, and is about to end
    if (self !== undefined && isNewerMap(other, own) && other.generation === own.generation && isRemovedMember(other, self)) {
      this.end(removed(own, self.number));
      return;
    }
    const isTaken = self !== undefined && hasSeveral(own) && continues(other, own);
    const error = isTaken ? undefined : replacedBy(own, other);
    if (error !== undefined) this.end(error);
    else if (isTaken) member?.take(other);
  }

  /** Marks this SuperNode as replaced. From now on, it answers no calls. */
  end(error: QdfsError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#onReplaced(error);
  }
}

/**
 * Checks at startup that this SuperNode is still a member. Otherwise a removed standby would report ready, and then exit.
 * @throws QdfsError SUPERSEDED: another member has opened a new generation without this one, as `--restored` does
 */
export async function refuseIfLeftOut(runtime: Runtime, control: ControlDialer, own: ClusterMap, diskId: string): Promise<void> {
  const others = (own.members ?? []).filter((member) => member.diskId !== diskId).map(({ address }) => address);
  if (others.length === 0) return;
  for (const [, map] of await mapsAt(runtime, control, { ...own, nodes: [] }, others))
    if (map.generation > own.generation && memberWith(map, diskId) === undefined) throw superseded(own, map.generation);
}

/**
 * Checks that a snapshot may be restored, which requires that no DataNode runs.
 * @throws QdfsError WRONG_STATE: a member of the map answers, even if only to refuse this store level
 */
export async function refuseIfServed(runtime: Runtime, control: ControlDialer, map: ClusterMap): Promise<void> {
  const running: string[] = [];
  const maps = await mapsAt(runtime, control, map, [], (name) => running.push(name));
  running.push(...maps.map(([name]) => name));
  if (running.length === 0) return;
  throw new QdfsError(
    "WRONG_STATE",
    `--restored is for disks that were all put back from a snapshot, but ${andList(running)} ${running.length === 1 ? "is" : "are"} already running. If the disks were put back, stop all DataNodes first. Otherwise start the SuperNode without --restored`,
  );
}

/**
 * The maps of the members that answer within PROBE_MS, and of the DataNodes at further addresses. Ignores nodes of other clusters
 * that use a member's address now. `onOtherLevel` gets the names of those that run, but have another store level (P45).
 */
export async function mapsAt(
  runtime: Runtime,
  control: ControlDialer,
  { clusterId, nodes }: ClusterMap,
  elsewhere: Iterable<string> = [],
  onOtherLevel?: (name: string) => void,
): Promise<readonly (readonly [string, ClusterMap])[]> {
  const names = new Map([...elsewhere].map((address) => [address, address]));
  for (const { number, grpc } of nodes) names.set(grpc, nodeName(number));
  const answers = [...names].map(async ([address, name]) => {
    const asking = mapAt(runtime, control, address, () => onOtherLevel?.(name));
    const map = await withTimeout(runtime.timers, PROBE_MS, asking);
    return map?.clusterId === clusterId ? [[name, map] as const] : [];
  });
  return (await Promise.all(answers)).flat();
}

async function mapAt(
  runtime: Runtime,
  control: ControlDialer,
  address: string,
  onOtherLevel: () => void,
): Promise<ClusterMap | undefined> {
  const connection = control.connect(address);
  try {
    return (await connection.getMap()).map;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    if (otherLevelIn(error) !== undefined) onOtherLevel();
    runtime.log.debug(`${address} did not report its map`, { error });
    return undefined;
  } finally {
    connection.close();
  }
}
