/**
 * One machine of `qdfs server` with a list. Once it is a member (entering.ts), three loops run until it stops. One restarts its
 * servers, and never waits for the network. One does what needs the cluster: it lets new directories join, completes the
 * founding, and adds copies when the list has grown. The third ends the machine if the others have gone on without it.
 */
import { codeOf, QdfsError } from "../../base/errors.ts";
import { andList } from "../../base/text.ts";
import { formatCopies } from "../../base/units.ts";
import { type Client, connect } from "../../client/connect.ts";
import { ROOT_ACCOUNT } from "../../cluster/accounts.ts";
import { isWildcard } from "../../cluster/hosts.ts";
import { parseQuorumSpec } from "../../cluster/quorum-spec.ts";
import { isLeaderless } from "../../cluster/supernodes.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import type { Ready } from "../child-protocol.ts";
import { MACHINE_PORT_OFFSET } from "../machine-route.ts";
import { isMember } from "./directories.ts";
import { incompleteMachines, machinesWithoutVote, slotsInMap } from "./disk-plan.ts";
import { askOthers, Entering, enrollMachine, withAddresses } from "./entering.ts";
import { noteGivenUp, refuseIfGivenUp } from "./given-up.ts";
import { parseToken } from "./machine-accounts.ts";
import { copiesFor, type ListedMachine, LOCAL_MACHINE, superNodeMachines } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import { type MachineReport, serveMachinePort } from "./machine-port.ts";
import type { MachineRecord } from "./machine-record.ts";
import { MachineServers } from "./machine-servers.ts";
import { type MachineState, placesOf } from "./machine-state.ts";
import type { RepairRequest } from "./repair-requests.ts";
import { checkRivals, reportsIn, rivalsOf } from "./start-plan.ts";
import { WaitingLog } from "./waiting-log.ts";

const POLL_MS = 500;
/** How often a machine that waits for nothing reads the map. */
const IDLE_MS = 30_000;
/** Servers that start together need a moment to find each other, which is not worth a message. */
const QUIET_MS = 3_000;
/** S3 waits this long at most for the machine's own servers, so that its first requests need not be retried. */
const OWN_SERVERS_MS = 5_000;
/** How often a machine asks those with SuperNodes whether it still belongs to their cluster. */
const WATCH_MS = 2_000;

/** The parts that exist once the machine is a member. */
interface Member {
  readonly state: MachineState;
  readonly servers: MachineServers;
}

export class Machine {
  readonly #options: MachineOptions;
  readonly #log: WaitingLog;
  readonly #entering: Entering;
  readonly #closePorts: (() => void)[] = [];
  readonly #opened = Promise.withResolvers<void>();
  #member: Member | undefined;
  #client: Client | undefined;
  /** Undefined once it has succeeded. */
  #onComplete: MachineOptions["onComplete"];
  #isStopped = false;

  /** Checks the directories, and changes nothing. @throws QdfsError as Entering */
  constructor(options: MachineOptions) {
    this.#options = options;
    this.#onComplete = options.own === options.list[0] ? options.onComplete : undefined;
    this.#log = new WaitingLog(options.say);
    this.#entering = new Entering(options, this.#log);
  }

  /** Resolves when the machine may serve S3: it has reached its cluster, and that has been founded completely. */
  get opened(): Promise<void> {
    return this.#opened.promise;
  }

  /** Undefined until the machine is a member. */
  get record(): MachineRecord | undefined {
    return this.#member?.state.record;
  }

  get serving(): readonly Ready[] {
    return this.#member?.servers.serving ?? [];
  }

  /** Resolves after `stop`. @throws QdfsError why the machine cannot become a member, or cannot complete the founding */
  async run(): Promise<void> {
    this.#listen();
    while (!this.#isStopped) {
      const state = await this.#entering.attempt();
      if (state !== undefined && !this.#isStopped) {
        const member = { state, servers: new MachineServers(this.#options, state, this.#log) };
        this.#member = member;
        await Promise.all([this.#keepServers(member), this.#followCluster(member), this.#watchOthers(member)]);
      } else await Bun.sleep(POLL_MS);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const close of this.#closePorts) close();
    await Promise.all([this.#entering.stop(), this.#member?.servers.stop(), this.#client?.close()]);
  }

  kill(): void {
    this.#isStopped = true;
    this.#member?.servers.kill();
  }

  /** @throws QdfsError CLUSTER_WAITING, or why the step has failed */
  async #repair(request: RepairRequest): Promise<void> {
    if (this.#member === undefined) throw new QdfsError("CLUSTER_WAITING", "this machine is not a member of a cluster yet");
    const { state, servers } = this.#member;
    switch (request.step) {
      case "continue-alone":
        return await servers.restartSuperNode(["--without-others"]);
      case "give-up":
        return noteGivenUp(state, request.diskIds);
      case "await-copies":
        if (request.copies >= Math.min(state.record.copies, copiesFor(this.#options.list))) return;
        state.update({ copies: request.copies });
        return await servers.restartSuperNode([]); // it now holds back rebalancing until N has risen
      case "rebuild-supernode":
        return await servers.rebuildSuperNode(request.from, request.replaced);
    }
  }

  /** The machines that were silent at the start may answer at any time. @throws QdfsError as refuseIfGivenUp and checkRivals */
  async #watchOthers({ state }: Member): Promise<void> {
    const ask = (among?: readonly ListedMachine[]) => askOthers(this.#options, this.#entering.machineKey, among);
    for (; !this.#isStopped; await Bun.sleep(WATCH_MS)) {
      const answers = await ask(superNodeMachines(this.#options.list));
      refuseIfGivenUp(state, answers);
      const own = this.#report();
      this.#log.note("rivals", rivalsOf(own, answers).length === 0 ? undefined : checkRivals(own, await ask()));
    }
  }

  #listen(): void {
    const { listenHost, port } = this.#options;
    const roots = () => (this.#member?.state.directories ?? []).flatMap(({ root, record }) => (record ? [root] : []));
    const served = {
      port: port + MACHINE_PORT_OFFSET,
      machineKey: this.#entering.machineKey,
      report: () => this.#report(),
      roots,
    };
    // Commands on this machine look for the port on loopback.
    const hosts = isWildcard(listenHost) || listenHost.startsWith("127.") ? [listenHost] : [listenHost, LOCAL_MACHINE];
    for (const host of hosts)
      this.#closePorts.push(serveMachinePort({ ...served, host, repair: (request) => this.#repair(request) }));
  }

  #report(): MachineReport {
    const { record } = this;
    if (record === undefined) return this.#entering.report();
    const { clusterId, token, isFounding, copies, givenUp } = record;
    const { fingerprint, addresses } = parseToken(token);
    const cluster = { fingerprint: Buffer.from(fingerprint).toString("base64"), supernodes: [...addresses] };
    const member = { ...cluster, isFounding, copies, listedCopies: copiesFor(this.#options.list) };
    return { ...this.#entering.report(), clusterId, givenUp, member };
  }

  async #keepServers({ servers }: Member): Promise<void> {
    for (; !this.#isStopped; await Bun.sleep(POLL_MS)) servers.startMembers();
  }

  async #followCluster(member: Member): Promise<void> {
    const { state, servers } = member;
    const startedMs = performance.now();
    let reachedMs = startedMs;
    let isOpen = false;
    for (; !this.#isStopped; await Bun.sleep(POLL_MS)) {
      const isBusy =
        !isOpen || this.#onComplete !== undefined || servers.hasNewcomers || state.record.copies < copiesFor(this.#options.list);
      if (!isBusy && performance.now() - reachedMs < IDLE_MS) continue;
      try {
        const client = await this.#connected(state);
        // This comes first, because S3 can serve without a leader.
        isOpen ||= !state.record.isFounding && (!servers.isStarting || performance.now() - startedMs >= OWN_SERVERS_MS);
        if (isOpen) this.#opened.resolve();
        await this.#tend(member, client);
        reachedMs = performance.now();
        this.#log.note("cluster", undefined);
      } catch (error) {
        if (this.#isStopped) return;
        if (!(error instanceof QdfsError)) throw error;
        if (performance.now() - reachedMs >= QUIET_MS)
          this.#log.note("cluster", formatMissingSuperNode(state) ?? formatUnreached(error));
        if (error.code === "ACCESS_DENIED") await this.#disconnect();
      }
    }
  }

  /** @throws QdfsError as the client */
  async #tend({ state, servers }: Member, client: Client): Promise<void> {
    const { list, own, port } = this.#options;
    // Without a leader, the map may be outdated, and an empty directory could take the place of a member that it lacks.
    if (isLeaderless(await client.status({ eventual: true }))) throw new QdfsError("CLUSTER_WAITING", "no SuperNode leads");
    const map = await client.refreshMap();
    const [places, taken] = [placesOf(state.directories), slotsInMap(map, { name: own.name, port })];
    const slots = Object.entries(state.record.slots).filter(([place, slot]) => places.includes(place) || taken.includes(slot));
    const token = withAddresses(this.#options, parseToken(state.record.token), map.supernodes);
    state.update({ token, slots: Object.fromEntries(slots) });
    if (map.accounts?.some(({ name }) => name === ROOT_ACCOUNT)) state.update({ isFounding: false });
    await servers.admitNewcomers(client, map, () => this.#isNobodyGrowing());
    const incomplete = incompleteMachines(map, list, port);
    const missing = state.record.isFounding && incomplete.length === 0 ? machinesWithoutVote(map, list, port) : incomplete;
    const isGrowing = state.record.copies < copiesFor(list);
    const what = state.record.isFounding ? "S3 starts" : isGrowing ? "the cluster adds copies" : "--storage is applied";
    const isWaiting = missing.length > 0 && (state.record.isFounding || isGrowing || this.#onComplete !== undefined);
    this.#log.note(
      "missing",
      isWaiting ? `${what} when all servers have joined. Waiting for those of ${andList(missing)}` : undefined,
    );
    if (missing.length > 0) return;
    if (isGrowing) await this.#addCopies(state, client, map);
    await this.#onComplete?.(client);
    this.#onComplete = undefined;
    if (own === list[0]) state.update({ isFounding: false });
  }

  async #addCopies(state: MachineState, client: Client, { policy }: ClusterMap): Promise<void> {
    const { list, quorum, say } = this.#options;
    const wanted = parseQuorumSpec(quorum);
    if (policy.n < wanted.n) {
      await client.setQuorum({ ...wanted, dryRun: false });
      say(`the cluster now makes ${formatCopies(wanted.n)} of every file. \`qdfs status\` shows the progress`);
    }
    state.update({ copies: copiesFor(list) });
  }

  /** Until the number of copies is raised, only the SuperNode that holds back rebalancing may lead (--grow-to). */
  async #isNobodyGrowing(): Promise<boolean> {
    const reports = reportsIn(await askOthers(this.#options, this.#entering.machineKey));
    return reports.every(({ member }) => member === undefined || member.copies >= member.listedCopies);
  }

  /** If the machine's token has been revoked, it gets a new one with the cluster secret. @throws QdfsError as `connect` */
  async #connected(state: MachineState): Promise<Client> {
    const { runtime, secret, say } = this.#options;
    const open = () => connect({ addresses: [state.record.token], runtime, cacheDir: null });
    this.#client ??= await open().catch(async (error: unknown) => {
      const given = codeOf(error) === "ACCESS_DENIED" ? (secret() ?? state.record.secret) : undefined;
      if (given === undefined) throw error;
      state.update({ token: (await enrollMachine(this.#options, parseToken(state.record.token), given)).token });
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

/** Undefined unless the cluster has only one SuperNode, and its directory on this machine is empty or unusable. */
function formatMissingSuperNode({ record, directories }: MachineState): string | undefined {
  const { superNodeIn, token } = record;
  if (superNodeIn === undefined || directories.some(({ superNode }) => isMember(superNode))) return undefined;
  if (parseToken(token).addresses.length > 1) return undefined;
  const way = "If its disk is not mounted, mount it. If the disk is new, run the `qdfs replace` that `qdfs doctor` prints";
  return `${superNodeIn} should hold the only SuperNode, without which S3 cannot start. ${way}`;
}

function formatUnreached({ code, message }: QdfsError): string {
  if (code === "ACCESS_DENIED")
    return "the cluster refuses the token of this machine. With the cluster secret, it gets a new one";
  return code === "CLUSTER_UNREACHABLE" ? "waiting for a majority of the SuperNodes" : `waiting for the cluster: ${message}`;
}
