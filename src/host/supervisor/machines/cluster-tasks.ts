/**
 * The work of a machine that needs its cluster. It lets new directories join, completes the founding, and adds copies when the
 * list has grown.
 */

import { type Client, connect } from "../../../client/connect.ts";
import { routinePause } from "../../../core/base/concurrency/rest.ts";
import { deadline } from "../../../core/base/concurrency/retry.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { andList } from "../../../core/base/text.ts";
import { formatCopies } from "../../../core/base/units.ts";
import { ROOT_ACCOUNT } from "../../../core/cluster/accounts.ts";
import { type DiskReport, formatPurging, purgingByMoves } from "../../../core/cluster/capacity/room.ts";
import { NO_ADDRESS } from "../../../core/cluster/map/map.ts";
import { isLeaderless, votersOf } from "../../../core/cluster/map/supernodes.ts";
import { accountLabel } from "../../../core/cluster/membership/machines.ts";
import { formatQuorumSpec, parseQuorumSpec } from "../../../core/cluster/quorum/quorum-spec.ts";
import { addedNodeNotices } from "../../../core/doctor/added-nodes.ts";
import { HEARTBEAT_MS } from "../../../core/limits.ts";
import type { ClusterMap, Node } from "../../../core/wire/generated/messages.ts";
import type { WaitingLog } from "../waiting-log.ts";
import { formatAddedDisks } from "./added-disks.ts";
import { isMember } from "./directories.ts";
import { formatAwaited } from "./directory-advice.ts";
import { dataNodeAddress, incompleteMachines, isSlotAddress, machinesWithoutVote, slotsInMap } from "./disk-plan.ts";
import { askOthers, enrollMachine, withAddresses } from "./entering.ts";
import { refuseIfGivenUp } from "./given-up.ts";
import { goneDirectories, hasTakenOver, refuseIfLeft } from "./leaving-plan.ts";
import { parseToken, predecessorAccounts, renameAccounts } from "./machine-accounts.ts";
import { copiesFor, countDisks, superNodePlaces } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import type { MachineServers } from "./machine-servers.ts";
import { type MachineState, placesOf } from "./machine-state.ts";
import { isUnlisted, reportsIn } from "./start-plan.ts";

const POLL_MS = 500;
/** How often a machine that waits for nothing reads the map. */
const IDLE_MS = 30_000;
/** Servers that start together need a moment to find each other, which is not worth a message. */
const QUIET_MS = 3_000;
/** S3 waits this long at most for the machine's own servers, so that its first requests need not be retried. */
const OWN_SERVERS_MS = 5_000;
/** How long a new store, or a command, waits at most for the further SuperNodes of a single machine. */
const FURTHER_MS = 30_000;

/** The parts that exist once the machine is a member. */
export interface Member {
  readonly state: MachineState;
  readonly servers: MachineServers;
}

export class ClusterTasks {
  readonly #options: MachineOptions;
  readonly #member: Member;
  readonly #machineKey: string;
  readonly #log: WaitingLog;
  #client: Client | undefined;
  /** Undefined once it has succeeded. */
  #onComplete: MachineOptions["onComplete"];
  /** Whether the accounts of an earlier machine with this name are still valid. */
  #hasPredecessor = false;
  /** The map up to which DataNodes from outside the list were reported. */
  #reported: ClusterMap | undefined;
  /** Whether the list has added disks, and the layout with them has not been described yet. */
  #hasAddedDisks = false;
  /** How many rounds have reached the leader, and up to which round a command waits. */
  #rounds = 0;
  #awaitedRounds = 0;
  /** The most SuperNodes that a new store has had, and since when. */
  #joined: { readonly count: number; readonly sinceMs: number } = { count: 0, sinceMs: 0 };
  /** Whether this start has given the new store its quorum and its code. */
  #hasLayout = false;
  #isStopped = false;

  constructor(options: MachineOptions, member: Member, machineKey: string, log: WaitingLog) {
    this.#options = options;
    this.#member = member;
    this.#machineKey = machineKey;
    this.#log = log;
    this.#onComplete = options.own === options.list[0] ? options.onComplete : undefined;
  }

  /**
   * Resolves after `stop`. `onOpen` is called once the machine may serve S3, and again after that.
   * @throws QdfsError DISK_REFUSED: the machine has left the cluster
   */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this polling loop handles each kind of failure
  async run(onOpen: () => void): Promise<void> {
    const { state, servers } = this.#member;
    const startedMs = performance.now();
    let reachedMs = startedMs;
    let isOpen = false;
    for (; !this.#isStopped; await routinePause(this.#options.runtime, POLL_MS)) {
      const isBusy =
        !isOpen ||
        this.#hasPredecessor ||
        this.#onComplete !== undefined ||
        servers.hasNewcomers ||
        (this.#hasAddedDisks && performance.now() - startedMs < IDLE_MS) ||
        this.#rounds < this.#awaitedRounds ||
        state.record.copies < copiesFor(this.#options.list);
      if (isBusy) this.#options.runtime.rest.use("the machine has a task");
      if (!isBusy && performance.now() - reachedMs < IDLE_MS) continue;
      try {
        const client = await this.#connected(state);
        if (!isOpen) refuseIfLeft(client.map, state, false);
        const isElecting = this.#rounds === 0 && servers.further.current.length > 1;
        const isStarting = servers.isStarting || isElecting;
        // This comes first, because S3 can serve without a leader.
        isOpen ||= !state.record.isFounding && (!isStarting || performance.now() - startedMs >= OWN_SERVERS_MS);
        if (isOpen) onOpen();
        await this.#tend(client);
        this.#rounds += 1;
        reachedMs = performance.now();
        this.#log.note("cluster", undefined);
      } catch (error) {
        if (this.#isStopped) return;
        // A machine that was given up must record that, so that it also refuses to run when no survivor answers.
        if (codeOf(error) === "DISK_REFUSED") refuseIfGivenUp(state, await askOthers(this.#options, this.#machineKey));
        if (!(error instanceof QdfsError) || error.code === "DISK_REFUSED") throw error;
        if (performance.now() - reachedMs >= QUIET_MS)
          this.#log.note("cluster", formatMissingSuperNode(state) ?? formatUnreached(error));
        if (error.code === "ACCESS_DENIED") await this.#disconnect();
      }
    }
  }

  /** The first map is not reported, because it may still have the addresses from before a change of the list. */
  #reportAddedNodes(map: ClusterMap): void {
    const { list, port, say } = this.#options;
    const isOwn = ({ grpc }: Node): boolean =>
      grpc === NO_ADDRESS || list.some(({ name }) => isSlotAddress({ name, port }, grpc));
    for (const line of addedNodeNotices(this.#reported ?? map, map, isOwn)) say(line);
    this.#reported = map;
  }

  /** `map` is the first one of this start, so this machine's new directories have not joined yet. */
  #reportAddedDisks(map: ClusterMap): void {
    const { nodes, policy } = map;
    const { list, quorum, say } = this.#options;
    const { record, directories } = this.#member.state;
    const count = countDisks(list) - nodes.length - goneDirectories(map, directories).length;
    if (record.isFounding || count <= 0) return;
    this.#hasAddedDisks = true;
    const dataNodes = directories.flatMap((directory) => directory.dataNodes);
    const wanted = Math.max(policy.n, parseQuorumSpec(quorum).n);
    const isGrowing = record.copies < copiesFor(list);
    // A new machine cannot tell whether the others are about to add copies.
    const isUnknown = !dataNodes.some(isMember) && wanted > policy.n;
    if (!isGrowing && (isUnknown || dataNodes.every(isMember))) return;
    say(formatAddedDisks({ count, copiesBefore: policy.n, copiesAfter: isGrowing ? wanted : policy.n, machines: list.length }));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#client?.close();
  }

  /** @throws QdfsError as the client, and as MachineServers.releaseDisks */
  async releaseDisks(): Promise<void> {
    const { state, servers } = this.#member;
    const client = await this.#connected(state);
    await servers.releaseDisks(await client.refreshMap());
    if (servers.further.wanted === 1) return;
    // The round in progress may have read the map before the command changed it.
    this.#awaitedRounds = this.#rounds + 2;
    const isLate = deadline(this.#options.runtime.clock, FURTHER_MS);
    while ((this.#rounds < this.#awaitedRounds || servers.isChangingSuperNodes) && !this.#isStopped) {
      if (isLate()) throw new QdfsError("CLUSTER_WAITING", "its SuperNodes are still changing; see its log");
      if (servers.isChangingSuperNodes) this.#awaitedRounds = this.#rounds + 2; // one change can make another possible
      await Bun.sleep(POLL_MS / 5);
    }
  }

  /**
   * False if the other machines have taken this one off their lists, so that it is the first only in its own outdated list.
   * @throws QdfsError DISK_REFUSED: the machine has left the cluster; or as the client
   */
  async mayChangeRootKey(): Promise<boolean> {
    const { state } = this.#member;
    refuseIfLeft(await leaderMap(await this.#connected(state)), state, false);
    return !isUnlisted(state.record.name, await askOthers(this.#options, this.#machineKey));
  }

  /** @throws QdfsError as the client */
  async #tend(client: Client): Promise<void> {
    const { state, servers } = this.#member;
    const { list, own, port } = this.#options;
    const map = await leaderMap(client);
    if (this.#reported === undefined) this.#reportAddedDisks(map);
    this.#reportAddedNodes(map);
    const [places, taken] = [placesOf(state.directories), slotsInMap(map, { name: own.name, port })];
    const slots = Object.entries(state.record.slots).filter(([place, slot]) => places.includes(place) || taken.includes(slot));
    const token = withAddresses(this.#options, parseToken(state.record.token), map.supernodes);
    state.update({ token, slots: Object.fromEntries(slots) });
    if (map.accounts?.some(({ name }) => name === ROOT_ACCOUNT)) state.update({ isFounding: false });
    await servers.admitNewcomers(client, map, () => this.#isNobodyGrowing());
    await this.#tendAccounts(client, map);
    const incomplete = incompleteMachines(map, list, port);
    const missing = state.record.isFounding && incomplete.length === 0 ? machinesWithoutVote(map, list, port) : incomplete;
    const isGrowing = state.record.copies < copiesFor(list);
    const addsCopies = isGrowing && map.policy.n < parseQuorumSpec(this.#options.quorum).n;
    const what = state.record.isFounding ? "S3 starts" : addsCopies ? "the cluster adds copies" : "--storage is applied";
    const isWaiting = missing.length > 0 && (state.record.isFounding || addsCopies || this.#onComplete !== undefined);
    this.#log.note("missing", isWaiting ? formatAwaited(what, missing, goneDirectories(map, state.directories)) : undefined);
    if (missing.length > 0 || this.#awaitsFurtherSuperNodes(map)) return;
    if (isGrowing) await this.#addCopies(state, client, map);
    else await this.#markChosenQuorum(client, map);
    await this.#onComplete?.(client);
    this.#onComplete = undefined;
    await this.#reportGrownLayout();
    if (own !== list[0] || !state.record.isFounding) return;
    if (!this.#hasLayout) {
      await this.#options.onFounding(client);
      this.#hasLayout = true;
      this.#joined = { ...this.#joined, sinceMs: performance.now() };
      if (list.length > 1) return; // the map may now ask the machines for more SuperNodes
    }
    state.update({ isFounding: false });
  }

  /** Earlier releases did not record that --quorum is the owner's choice. */
  async #markChosenQuorum(client: Client, { policy }: ClusterMap): Promise<void> {
    const { quorum, isQuorumChosen } = this.#options;
    if (!isQuorumChosen || policy.source || formatQuorumSpec(policy) !== quorum) return;
    await client.setQuorum({ ...parseQuorumSpec(quorum), dryRun: false });
  }

  async #reportGrownLayout(): Promise<void> {
    if (!this.#hasAddedDisks) return;
    this.#hasAddedDisks = false;
    for (const line of await this.#options.describeLayout()) this.#options.say(line);
  }

  /** A new store tolerates the loss of a disk from its first request on, unless a further SuperNode cannot start. */
  #awaitsFurtherSuperNodes(map: ClusterMap): boolean {
    const { state, servers } = this.#member;
    const { supernodes, policy } = map;
    const lacksVoters =
      this.#hasLayout && (votersOf(map)[0]?.length ?? 0) < superNodePlaces(this.#options.list, policy.supernodes ?? 0).length;
    // They join one after the other, so the time limit applies to each of them.
    if (supernodes.length > this.#joined.count) this.#joined = { count: supernodes.length, sinceMs: performance.now() };
    return (
      state.record.isFounding &&
      (servers.further.isChanging || lacksVoters) &&
      performance.now() - this.#joined.sinceMs < FURTHER_MS
    );
  }

  async #tendAccounts(client: Client, map: ClusterMap): Promise<void> {
    const { state } = this.#member;
    const { name, renames = {} } = state.record;
    const token = parseToken(state.record.token);
    const formerNames = Object.keys(renames).filter((from) => renames[from] === name);
    for (const from of [...formerNames, name]) await renameAccounts(client, map, token, from, name);
    const isAmbiguous = this.#options.list.some(
      (other) => other.name !== name && accountLabel(other.name) === accountLabel(name),
    );
    const former = isAmbiguous ? [] : predecessorAccounts(map, token, name);
    this.#hasPredecessor = former.length > 0;
    if (!this.#hasPredecessor || !hasTakenOver(map, state)) return;
    await state.persist(); // a disk that was mounted late still has one of those tokens
    for (const account of former) await client.removeAccount(account.name);
    this.#options.say(`revoked the former accounts of ${name}: ${andList(former.map((account) => account.name))}`);
  }

  async #addCopies(state: MachineState, client: Client, map: ClusterMap): Promise<void> {
    const { list, quorum, isQuorumChosen, say } = this.#options;
    const wanted = parseQuorumSpec(quorum);
    if (map.policy.n < wanted.n) {
      const purging = purgingByMoves(map, { ...map, policy: { ...map.policy, ...wanted } }, await diskReports(client));
      await client.setQuorum({ ...wanted, automatic: !isQuorumChosen, dryRun: false });
      say(`the cluster now makes ${formatCopies(wanted.n)} of every file. \`qdfs status\` shows the progress`);
      if (purging.length > 0) say(formatPurging(purging));
    }
    state.update({ copies: copiesFor(list) });
  }

  /** Until the number of copies is raised, only the SuperNode that holds back rebalancing may lead (--grow-to). */
  async #isNobodyGrowing(): Promise<boolean> {
    const reports = reportsIn(await askOthers(this.#options, this.#machineKey));
    return reports.every(({ member }) => member === undefined || member.copies >= member.listedCopies);
  }

  /**
   * If the machine's token has been revoked, it gets a new one with the cluster secret, unless it has left the cluster.
   * @throws QdfsError as `connect` and refuseIfLeft
   */
  async #connected(state: MachineState): Promise<Client> {
    const { runtime, secret, say, own, port } = this.#options;
    // The DataNodes know a SuperNode that was rebuilt on another machine.
    const dataNodes = Object.values(state.record.slots).map((slot) => dataNodeAddress({ name: own.name, port }, slot));
    const check = async (admin: Client): Promise<void> => refuseIfLeft(await leaderMap(admin), state, true);
    const open = () => connect({ addresses: [state.record.token, ...dataNodes], runtime, cacheDir: null });
    this.#client ??= await open().catch(async (error: unknown) => {
      const given = codeOf(error) === "ACCESS_DENIED" ? (secret() ?? state.record.secret) : undefined;
      if (given === undefined) throw error;
      state.update({ token: (await enrollMachine(this.#options, parseToken(state.record.token), given, check)).token });
      say("the token of this machine was revoked, so it has created a new one with the cluster secret");
      return await open();
    });
    if (this.#isStopped) await this.#client.close();
    return this.#client;
  }

  async #disconnect(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.close();
  }
}

/**
 * The leader's map. With an outdated one, an empty directory could take the place of a member that it lacks.
 * @throws QdfsError CLUSTER_WAITING, or as the client
 */
async function leaderMap(client: Client): Promise<ClusterMap> {
  const status = await client.status({ eventual: true });
  if (isLeaderless(status)) throw new QdfsError("CLUSTER_WAITING", "no SuperNode leads");
  const map = await client.refreshMap();
  if (map.version < status.mapVersion) throw new QdfsError("CLUSTER_WAITING", "the cluster map is outdated");
  return map;
}

/** A DataNode that has just joined reports its space only with its first heartbeat. */
async function diskReports(client: Client): Promise<readonly DiskReport[]> {
  const { nodes } = await client.status({ eventual: true });
  if (nodes.every(({ freeBytes }) => freeBytes > 0)) return nodes;
  await Bun.sleep(2 * HEARTBEAT_MS);
  return (await client.status({ eventual: true })).nodes;
}

/** Undefined unless the cluster has only one SuperNode, and its directory on this machine is empty or unusable. */
function formatMissingSuperNode({ record, directories }: MachineState): string | undefined {
  const { superNodeIn, token } = record;
  if (superNodeIn === undefined || directories.some(({ superNode }) => isMember(superNode))) return undefined;
  if (parseToken(token).addresses.length > 1) return undefined;
  const way = "If its disk is not mounted, mount it. If the disk is lost, run the command that `qdfs doctor` prints";
  return `${superNodeIn} should hold the only SuperNode, without which S3 cannot start. ${way}`;
}

function formatUnreached({ code, message }: QdfsError): string {
  if (code === "ACCESS_DENIED")
    return "the cluster refuses the token of this machine. With the cluster secret, it gets a new one";
  return code === "CLUSTER_UNREACHABLE" ? "waiting for a majority of the SuperNodes" : `waiting for the cluster: ${message}`;
}
