/**
 * One machine of `qdfs server` with a list. Once it is a member (entering.ts), three loops run until it stops. One restarts its
 * servers, and never waits for the network. One does what needs the cluster (cluster-tasks.ts). The third ends the machine if
 * the others have gone on without it.
 */
import { Agent } from "node:http";
import { isDeepStrictEqual } from "node:util";
import { routinePause } from "../../../core/base/concurrency/rest.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { formatDiskProblem } from "../../../core/cluster/health/disk-problem.ts";
import { isWildcard } from "../../../core/cluster/map/hosts.ts";
import type { ReadyLine } from "../child-protocol.ts";
import { type LocalAnswer, MACHINE_PORT_OFFSET } from "../machine-route.ts";
import type { Servers } from "../servers.ts";
import { WaitingLog } from "../waiting-log.ts";
import { ClusterTasks, type Member } from "./cluster-tasks.ts";
import { askOthers, EnteringMachine } from "./entering.ts";
import { noteGivenUp, refuseIfGivenUp } from "./given-up.ts";
import { parseToken } from "./machine-accounts.ts";
import { copiesFor, type ListedMachine, LOCAL_MACHINE, superNodeMachines } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import { type MachineReport, serveMachinePort } from "./machine-port.ts";
import type { MachineRecord } from "./machine-record.ts";
import { MachineServers } from "./machine-servers.ts";
import { mergeRenames, type Renames, renamesIn } from "./renames.ts";
import type { RepairRequest } from "./repair-requests.ts";
import { checkRivals, rivalsOf } from "./start-plan.ts";

const POLL_MS = 500;
/** How often a machine asks those with SuperNodes whether it still belongs to their cluster. */
const WATCH_MS = 2_000;

export class Machine implements Servers {
  readonly #options: MachineOptions;
  readonly #log: WaitingLog;
  readonly #entering: EnteringMachine;
  readonly #closePorts: (() => void)[] = [];
  readonly #opened = Promise.withResolvers<void>();
  #member: Member | undefined;
  #tasks: ClusterTasks | undefined;
  #isStopped = false;

  /** Checks the directories, and changes nothing. @throws QdfsError as EnteringMachine */
  constructor(options: MachineOptions) {
    this.#options = options;
    this.#log = new WaitingLog(options.say);
    this.#entering = new EnteringMachine(options, this.#log);
  }

  /** Resolves when the machine may serve S3: it has reached its cluster, and that has been founded completely. */
  get opened(): Promise<void> {
    return this.#opened.promise;
  }

  /** Undefined until the machine is a member. */
  get record(): MachineRecord | undefined {
    return this.#member?.state.record;
  }

  get address(): string {
    return this.record?.token ?? "";
  }

  get serving(): readonly ReadyLine[] {
    return this.#member?.servers.group.serving ?? [];
  }

  /** @throws QdfsError as ClusterTasks.mayChangeRootKey */
  async mayChangeRootKey(): Promise<boolean> {
    return (await this.#tasks?.mayChangeRootKey()) ?? false;
  }

  /** Resolves after `stop`. @throws QdfsError why the machine cannot become a member, or cannot complete the founding */
  async run(): Promise<void> {
    this.#listen();
    while (!this.#isStopped) {
      const state = await this.#entering.attempt();
      if (state !== undefined && !this.#isStopped) {
        const member = { state, servers: new MachineServers(this.#options, state, this.#log) };
        this.#member = member;
        this.#tasks = new ClusterTasks(this.#options, member, this.#entering.machineKey, this.#log);
        await Promise.all([this.#keepServers(member), this.#tasks.run(this.#opened.resolve), this.#watchOthers(member)]);
      } else await Bun.sleep(POLL_MS);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#options.runtime.rest.use("the machine stops");
    for (const close of this.#closePorts) close();
    await Promise.all([this.#entering.stop(), this.#member?.servers.group.stop(), this.#tasks?.stop()]);
    await this.#member?.state.persist();
  }

  kill(): void {
    this.#isStopped = true;
    void this.#tasks?.stop();
    this.#member?.servers.group.kill();
  }

  /** @throws QdfsError CLUSTER_WAITING, or why the step has failed */
  async #repair(request: RepairRequest): Promise<void> {
    this.#options.runtime.rest.use("a command");
    if (this.#member === undefined && request.step === "renumber") return this.#entering.confirm(request.renames);
    if (this.#member === undefined) throw new QdfsError("CLUSTER_WAITING", "this machine is not a member of a cluster yet");
    const { state, servers } = this.#member;
    await state.refresh();
    switch (request.step) {
      case "continue-alone":
        return await servers.continueAlone(request);
      case "give-up":
        return noteGivenUp(state, request.diskIds);
      case "await-copies":
        if (request.copies >= Math.min(state.record.copies, copiesFor(this.#options.list))) return;
        state.update({ copies: request.copies });
        return await servers.restartSuperNodes([]); // they now hold back rebalancing until N has risen
      case "rebuild-supernode":
        return await servers.rebuildSuperNode(request);
      case "release-disks":
        return await this.#tasks?.releaseDisks();
      case "renumber":
        return await this.#adoptRenames(this.#member, [request.renames]);
    }
  }

  /** A SuperNode learns new addresses only when it starts. */
  async #adoptRenames({ state, servers }: Member, more: readonly Renames[]): Promise<void> {
    const renames = mergeRenames(this.#options.list, state.record.renames, ...more);
    if (isDeepStrictEqual(renames, state.record.renames ?? {})) return;
    state.update({ renames });
    await servers.endSuperNodes();
  }

  /** The machines that were silent at the start may answer at any time. @throws QdfsError as refuseIfGivenUp and checkRivals */
  async #watchOthers({ state, servers }: Member): Promise<void> {
    const ask = (among?: readonly ListedMachine[], agent?: Agent) =>
      askOthers(this.#options, this.#entering.machineKey, among, agent);
    // A kept connection may have broken. Its machine then seems silent for one round, from which nothing is concluded.
    const kept = new Agent({ keepAlive: true });
    this.#closePorts.push(() => kept.destroy());
    for (; !this.#isStopped; await routinePause(this.#options.runtime, WATCH_MS)) {
      const answers = await ask(superNodeMachines(this.#options.list), kept);
      refuseIfGivenUp(state, answers);
      await this.#adoptRenames({ state, servers }, renamesIn(answers, state.record.clusterId));
      const own = this.#report();
      this.#log.note("rivals", rivalsOf(own, answers).length === 0 ? undefined : checkRivals(own, await ask()));
    }
  }

  #listen(): void {
    const { listenHost, port } = this.#options;
    const local = async (): Promise<LocalAnswer> => ({
      directories: (await this.#member?.state.recordRoots()) ?? this.#entering.renamedRoots,
      problems: this.#report().diskProblems?.map(formatDiskProblem) ?? [],
    });
    const served = {
      port: port + MACHINE_PORT_OFFSET,
      machineKey: this.#entering.machineKey,
      report: () => this.#report(),
      local,
    };
    // Commands on this machine look for the port on loopback.
    const hosts = isWildcard(listenHost) || listenHost.startsWith("127.") ? [listenHost] : [listenHost, LOCAL_MACHINE];
    for (const host of hosts)
      this.#closePorts.push(
        serveMachinePort({
          ...served,
          host,
          repair: (request) => this.#repair(request).finally(() => this.#member?.state.persist()),
        }),
      );
  }

  #report(): MachineReport {
    const { record } = this;
    if (record === undefined) return this.#entering.report();
    const { clusterId, token, isFounding, copies, givenUp, renames } = record;
    const { fingerprint, addresses } = parseToken(token);
    const cluster = { fingerprint: Buffer.from(fingerprint).toString("base64"), supernodes: [...addresses] };
    const member = { ...cluster, isFounding, copies, listedCopies: copiesFor(this.#options.list) };
    return {
      ...this.#entering.report(),
      clusterId,
      givenUp,
      renames,
      formerName: undefined,
      member,
      diskProblems: this.#member?.servers.diskProblems,
    };
  }

  async #keepServers({ servers }: Member): Promise<void> {
    for (; !this.#isStopped; await routinePause(this.#options.runtime, POLL_MS)) servers.startMembers();
  }
}
