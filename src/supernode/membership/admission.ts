/**
 * Decides which DataNodes may join. A number belongs to one disk for ever. A wiped disk joins as a new node. A node that
 * has a member's number but another disk, or that belongs to another cluster, is refused (I2).
 *
 * Two processes can claim the same identity, because a data directory was copied, or the same address, because --host is
 * wrong. Then the SuperNode asks at the address in question, and the process that answers keeps its place. Joins are
 * handled one at a time.
 */
import { isSigned } from "../../access/keys.ts";
import { countIn } from "../../access/signed-count.ts";
import { codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { isAddress, isZone } from "../../base/units.ts";
import { accountsIn, isOpen } from "../../cluster/accounts.ts";
import { levelOf, tooOldWords } from "../../cluster/format-level.ts";
import { areRuns, flawOf, flawWords, heardOf, isId } from "../../cluster/lineage.ts";
import { isReplica, NO_ADDRESS } from "../../cluster/map.ts";
import { isUntouched, refuseLaterSnapshot } from "../../cluster/snapshot.ts";
import { standingOf } from "../../cluster/standing.ts";
import { NODE_NUMBERS_LOST_MAX, NODE_WEIGHT_MAX, PROBE_MS, ZONE_CHARS_MAX } from "../../limits.ts";
import type { SessionDialer } from "../../ports.ts";
import type { CatalogueStore } from "../../supernode-ports.ts";
import type { Heard, HeardDisk } from "../../wire/lineage-messages.ts";
import type { JoinReply, JoinRequest } from "../../wire/membership-messages.ts";
import { type ClusterMap, type Node, NodeState, type SequenceAt, Standing } from "../../wire/messages.ts";
import { renumberedFor } from "./entering.ts";
import type { MapInForce } from "./map-in-force.ts";
import { declaredDead, type Membership, removedForGood, requireCluster } from "./membership.ts";

/** Everything in the map is shown in terminals, and addresses are parts of commands. @throws QdfsError BAD_REQUEST */
function checkJoin({ diskId, grpc, http, zone, hostId = "", runs }: JoinRequest): void {
  const isComplete = diskId !== "" && isId(diskId) && areRuns(runs) && isAddress(grpc) && isAddress(http);
  if (!isComplete) throw new QdfsError("BAD_REQUEST", "a Join names the disk and the gRPC and HTTP addresses of its DataNode");
  if (!isZone(zone) || !isZone(hostId))
    throw new QdfsError("BAD_REQUEST", `a zone or host id has at most ${ZONE_CHARS_MAX} characters, and no control characters`);
}

export class Admission {
  readonly #maps: MapInForce;
  readonly #membership: Membership;
  readonly #dialer: SessionDialer;
  readonly #catalogue: CatalogueStore;
  #last: Promise<unknown> = Promise.resolve();

  constructor(maps: MapInForce, membership: Membership, dialer: SessionDialer, catalogue: CatalogueStore) {
    this.#maps = maps;
    this.#membership = membership;
    this.#dialer = dialer;
    this.#catalogue = catalogue;
  }

  /**
   * Admits a new or returning DataNode; durable before it resolves. Repeating the same request gives the same number. `enrolled`:
   * the number that a DataNode of a secure cluster got before it joins (accounts.ts); 0: none.
   * @throws QdfsError WRONG_CLUSTER, DISK_REFUSED, NOT_ALLOWED, BAD_REQUEST, STORAGE_FULL, CLUSTER_WAITING (it has moved: P35)
   */
  join(request: JoinRequest, enrolled: NodeNumber = 0): Promise<JoinReply> {
    const joined = this.#last.then(() => this.#join(request, enrolled));
    this.#last = joined.catch((error) => this.#noteRefusal(request, error));
    return joined;
  }

  #noteRefusal({ diskId }: JoinRequest, error: unknown): void {
    const member = this.#maps.map.nodes.find((node) => node.diskId === diskId && standingOf(node) !== Standing.DEAD);
    if (member !== undefined && codeOf(error) === "DISK_REFUSED") this.#membership.refused(member, messageOf(error));
  }

  async #join(request: JoinRequest, enrolled: NodeNumber): Promise<JoinReply> {
    checkJoin(request);
    const { map } = this.#maps;
    const { member, number } = this.#identify(map, request, enrolled);
    if (member !== undefined && member.grpc !== request.grpc) await this.#refuseTwin(member, request);
    if (member !== undefined && !isUntouched(map, member)) {
      const haveAllAnswered = await this.#askWitnesses(map, member, request);
      const newest = this.#maps.map;
      if (!haveAllAnswered && mayPutOff(newest, member.number, request)) return { number: member.number, map: newest };
    }
    const place = map.nodes.find((node) => node.grpc === request.grpc && node.number !== number);
    if (place !== undefined) await this.#refuseNeighbour(place);
    if (member !== undefined) await this.#maps.change((newest) => ({ map: this.#displaced(newest, request, enrolled) }));
    const admitted = await this.#maps.change((newest) => this.#admitted(newest, request, enrolled));
    return { number: admitted.number, map: this.#maps.map };
  }

  /**
   * The member that asks, and its number; undefined: it is none, or gets a new number.
   * @throws QdfsError WRONG_CLUSTER, DISK_REFUSED, NOT_ALLOWED
   */
  #identify(
    map: ClusterMap,
    request: JoinRequest,
    enrolled: NodeNumber,
  ): { readonly member?: Node; readonly number?: NodeNumber | undefined } {
    requireCluster(map, request.clusterId);
    refuseOld(map, request);
    refuseGone(map, request);
    const member = enrolled === 0 ? memberOf(map, request) : enrolledMember(map, request, enrolled);
    if (member === undefined) return { number: forgottenNumber(map, request) };
    if (standingOf(member) === Standing.DEAD) throw declaredDead(member.number);
    this.#refuseFlawed(member, request);
    if (isUntouched(map, member)) refuseLaterSnapshot(map, request);
    return { member, number: member.number };
  }

  /** @throws QdfsError DISK_REFUSED: the directory is a copy, or was put back to an older state (P33, P34) */
  #refuseFlawed(member: Node, { runs }: JoinRequest): void {
    if (runs.length === 0) return; // a program version that does not report runs
    for (const heard of this.#heardOf(member)) {
      const flaw = flawOf(heard, runs);
      if (flaw !== undefined) throw new QdfsError("DISK_REFUSED", flawWords(member, flaw));
    }
  }

  /** What the disk has told this SuperNode: in its last heartbeat, when it joined, and with its change log. */
  #heardOf({ number, run, diskId }: Node): readonly (Heard | undefined)[] {
    const logged = this.#catalogue.heard(diskId);
    // The map may have gone on to a later run, or have forgotten all runs (P39).
    return [this.#membership.liveness(number)?.heartbeat, heardOf(run), logged?.run === run?.id ? logged : undefined];
  }

  /**
   * This SuperNode may have forgotten what it knew of the disk, or may never have known. So before the map names a new run, it
   * asks the other DataNodes. Otherwise an older copy would take the place of the disk, and then both would be refused.
   * Returns false if an answer is missing.
   * @throws QdfsError DISK_REFUSED
   */
  async #askWitnesses(map: ClusterMap, member: Node, { runs }: JoinRequest): Promise<boolean> {
    if (runs.length === 0 || runs.at(-1)?.id === member.run?.id) return true;
    const others = map.nodes.filter(({ number }) => number !== member.number);
    const ask = async ({ grpc, state }: Node) => (state === NodeState.DOWN ? undefined : await this.#ask(grpc, member.number));
    const answers = await Promise.all(others.map(ask));
    for (const answer of answers) {
      const flaw = answer?.heard?.diskId === member.diskId ? flawOf(believed(map, answer.heard), runs) : undefined;
      if (flaw !== undefined) throw new QdfsError("DISK_REFUSED", flawWords(member, flaw));
    }
    return !answers.includes(undefined);
  }

  /**
   * The map in which a DataNode that has moved has its new address. This fences its old process (P35).
   * @throws QdfsError CLUSTER_WAITING if too few DataNodes are up for that
   */
  #displaced(map: ClusterMap, request: JoinRequest, enrolled: NodeNumber): ClusterMap {
    const { member } = this.#identify(map, request, enrolled);
    if (member === undefined) return map;
    const hasMoved = member.grpc !== request.grpc && !request.alone && !isUntouched(map, member);
    const mayVote = map.partitions.some((configuration) => isReplica(configuration, member.number));
    if (!hasMoved || !mayVote || this.#membership.isVouched(member.number)) return map;
    const moved = { ...member, ...describe(request), entering: map.version + 1 };
    this.#membership.requireFenceToCome(map, moved);
    return { ...map, nodes: withNode(map, moved), partitions: renumberedFor(map, moved.number) };
  }

  /**
   * The map with the DataNode as it is now. It stays the same while the DataNode must fetch what the others hold before it
   * votes (P35).
   * @throws QdfsError CLUSTER_WAITING until its old process is fenced
   */
  #admitted(
    map: ClusterMap,
    request: JoinRequest,
    enrolled: NodeNumber,
  ): { readonly map: ClusterMap; readonly number: NodeNumber } {
    const { member, number = enrolled || map.nextNode } = this.#identify(map, request, enrolled);
    if (member?.entering && request.entered !== member.entering) {
      this.#membership.requireFenced(map, member);
      return { map, number };
    }
    const described = { ...describe(request), number, state: NodeState.UP, standing: member?.standing ?? Standing.MEMBER };
    const node = this.#membership.joined(described, member);
    return { map: { ...map, nodes: withNode(map, node), nextNode: Math.max(map.nextNode, number + 1) }, number };
  }

  async #refuseTwin(member: Node, request: JoinRequest): Promise<void> {
    if ((await this.#diskAt(member.grpc)) !== member.diskId) return;
    throw new QdfsError(
      "DISK_REFUSED",
      `${nodeName(member.number)} is already running at ${member.grpc}. The data directory at ${request.grpc} is a copy. Start the DataNode there with an empty directory: it then joins as a new one`,
    );
  }

  async #refuseNeighbour(place: Node): Promise<void> {
    if ((await this.#diskAt(place.grpc)) !== place.diskId) return;
    throw new QdfsError(
      "NOT_ALLOWED",
      `${nodeName(place.number)} answers at ${place.grpc}. Give the new DataNode an address of its own (--host, --port)`,
    );
  }

  /** The disk of the DataNode at an address; undefined: none answers. */
  async #diskAt(address: string): Promise<string | undefined> {
    return (await this.#ask(address))?.diskId;
  }

  /** `about`: the DataNode of whose disk we want to know more. */
  async #ask(address: string, about?: NodeNumber): Promise<SequenceAt | undefined> {
    try {
      // A session that has failed to connect pauses before it tries again. But this DataNode may have started meanwhile.
      const last = this.#dialer.session(address);
      if (last.state === "unreachable") last.close();
      const { sequence } = await this.#dialer.session(address).call(0, { sequence: { about } }, PROBE_MS);
      return sequence ?? undefined;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return undefined;
    }
  }
}

/**
 * Whether the map can do without the new run until the DataNode has greeted the others itself (P33). That is safe at its old
 * address, where it may even start without a SuperNode. A DataNode that has moved needs its fence first (P35). An older program
 * must be in the map at once, or the format level could rise.
 */
function mayPutOff({ nodes }: ClusterMap, number: NodeNumber, request: JoinRequest): boolean {
  const member = nodes.find((node) => node.number === number);
  if (!request.tentative || !member?.run) return false;
  return member.grpc === request.grpc && !member.entering && levelOf(request) >= levelOf(member);
}

/** In a secure cluster, only what the disk's own DataNode has signed, because another one may have been broken into. */
function believed(map: ClusterMap, heard: HeardDisk): Heard | undefined {
  if (isOpen(map)) return heard;
  const key = accountsIn(map).find(({ name }) => name === nodeName(heard.node))?.key;
  const count = key && countIn(heard.signed, (text, signature) => isSigned(text, signature, key));
  return count?.restoredBy === (map.restoredBy ?? "") ? count : undefined;
}

/** The code is one that old programs know, too. @throws QdfsError NOT_ALLOWED: it cannot write the formats in force */
function refuseOld(map: ClusterMap, request: JoinRequest): void {
  const known = levelOf(request);
  if (known < levelOf(map)) throw new QdfsError("NOT_ALLOWED", tooOldWords(map, request.version, known));
}

/**
 * Refuses a removed DataNode for ever, by its number and its disk, which may hold files that were deleted since. A new disk may
 * serve at its address, as a new node. Clients that still look for the old node there notice that the number differs (I2).
 */
function refuseGone(map: ClusterMap, { number, diskId }: JoinRequest): void {
  const gone = map.gone?.find((one) => one.number === number || one.diskId === diskId);
  if (gone !== undefined) throw removedForGood(gone.number);
}

/** The member that the request belongs to; undefined: none. */
function memberOf({ nodes }: ClusterMap, { number, diskId }: JoinRequest): Node | undefined {
  // Without a number, it may be a member that never got the answer to its first Join.
  if (number === 0) return nodes.find((node) => node.diskId === diskId);
  const member = nodes.find((node) => node.number === number);
  if (member === undefined || member.diskId === diskId) return member;
  throw new QdfsError(
    "DISK_REFUSED",
    `${nodeName(number)} has another disk in this cluster (${member.diskId}, not ${diskId}). Start this one with an empty data directory: it then joins as a new DataNode`,
  );
}

/**
 * As memberOf, in a secure cluster. There a DataNode has proved its number, which belongs to one disk (I2). So its keys are
 * refused with another disk, and so are the keys of another DataNode with its disk.
 */
function enrolledMember({ nodes }: ClusterMap, { diskId }: JoinRequest, enrolled: NodeNumber): Node | undefined {
  const member = nodes.find((node) => node.number === enrolled || node.diskId === diskId);
  if (member === undefined || (member.number === enrolled && member.diskId === diskId)) return member;
  throw new QdfsError(
    "DISK_REFUSED",
    `this data directory has the keys of ${nodeName(enrolled)}, but not its disk. Start with an empty directory: it then joins as a new DataNode`,
  );
}

/**
 * The number of a DataNode that has one but is not a member; undefined: it has none. If this SuperNode has never
 * assigned the number, a SuperNode that lost its disk may have done so before anyone else heard of it (P17). Then the
 * DataNode keeps the number.
 */
function forgottenNumber({ clusterId, generation, nextNode }: ClusterMap, { number }: JoinRequest): NodeNumber | undefined {
  if (number === 0) return undefined;
  if (generation > 1 && number >= nextNode && number < nextNode + NODE_NUMBERS_LOST_MAX) return number;
  throw new QdfsError(
    "NOT_ALLOWED",
    `${nodeName(number)} is not a member of cluster ${clusterId}. Start it with an empty data directory: it then joins as a new DataNode`,
  );
}

/** The members with this one, which is new or has changed. If it is at the address of another one, that one has none now. */
function withNode({ nodes }: ClusterMap, node: Node): readonly Node[] {
  const others = nodes.filter(({ number }) => number !== node.number);
  const placed = others.map((other) => (other.grpc === node.grpc ? { ...other, grpc: NO_ADDRESS, http: NO_ADDRESS } : other));
  return [...placed, node].sort((a, b) => a.number - b.number);
}

function describe({ grpc, http, zone, diskId, weight, runs, format, hostId = "" }: JoinRequest): Omit<Node, "number" | "state"> {
  const latest = runs.at(-1);
  const run = latest ? { id: latest.id, from: latest.from } : null;
  return { grpc, http, zone, diskId, hostId, format, weight: Math.min(Math.max(1, weight), NODE_WEIGHT_MAX), run };
}
