/**
 * Keeps the servers of one machine running: a DataNode for each directory, and its SuperNodes. Members start without asking
 * anybody. An empty directory starts only when the cluster's map shows that it takes no member's place. "The SuperNode" is the
 * one at --port; a machine may have further ones (further-supernodes.ts).
 */

import { createHash } from "node:crypto";
import type { Client } from "../../../client/client.ts";
import { ignoreFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { formatAddress, isLoopback, parseAddress } from "../../../core/base/units.ts";
import { type DiskProblem, formatDiskProblem } from "../../../core/cluster/health/disk-problem.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import { lineageErrorIn } from "../../../core/cluster/map/lineage.ts";
import { standingOf } from "../../../core/cluster/map/standing.ts";
import { parseQuorumSpec } from "../../../core/cluster/quorum/quorum-spec.ts";
import { ZONE_CHARS_MAX } from "../../../core/limits.ts";
import { type ClusterMap, Standing } from "../../../core/wire/generated/messages.ts";
import { type ReadyLine, SECRET_ENV } from "../child-protocol.ts";
import { vouchFor } from "../closing.ts";
import type { KeptServer } from "../kept-server.ts";
import type { RestartPolicy } from "../restart-loop.ts";
import { isFinalFailure, ServerGroup } from "../server-group.ts";
import type { WaitingLog } from "../waiting-log.ts";
import { type Directory, FURTHER_OFFSETS, isMember, type ServerDirectory } from "./directories.ts";
import { formatHeld, formatRemoved, formatUnlisted, whyNotReplaced, withoutTokenAdvice } from "./directory-advice.ts";
import { dataNodeAddress, dataNodePort, displacedBy, needsSuperNode } from "./disk-plan.ts";
import { hasFurtherMember } from "./further-plan.ts";
import { FurtherSuperNodes } from "./further-supernodes.ts";
import { isLeaving, isRemovedSuperNode } from "./leaving-plan.ts";
import { addJoinAccount, parseToken } from "./machine-accounts.ts";
import { copiesFor, countDisks, superNodeMachines } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import type { MachineState } from "./machine-state.ts";
import { mergeRenames } from "./renames.ts";
import type { RepairRequest } from "./repair-requests.ts";
import { chooseRestoreSource } from "./restore-source.ts";
import { findSetAside, moveSuperNode, setAside } from "./supernode-directory.ts";

/** The pause after a failed move of the SuperNode, because each attempt stops it. */
const MOVE_RETRY_MS = 600_000;
const RESTARTS: RestartPolicy = { pauseMs: 500, pauseMsMax: 30_000, steadyMs: 60_000 };

export class MachineServers {
  readonly group: ServerGroup;
  readonly further: FurtherSuperNodes;
  readonly #options: MachineOptions;
  readonly #state: MachineState;
  readonly #log: WaitingLog;
  /** Whether a SuperNode has yet to start with --restored, and which one that is. */
  #isRestoring: boolean;
  #restoreSource: ServerDirectory | undefined;
  /** The disk ID of the first SuperNode, if a restore begins from a further one. It stays down until it is set aside. */
  #passedOver: string | undefined;
  /** Set while the SuperNode's directory is being moved, which keeps it from starting. */
  #moving: Promise<void> | undefined;
  #moveDueMs = 0;
  /** The ports of the SuperNodes that must stay down while another one starts without them. */
  #heldPorts: readonly number[] = [];

  constructor(options: MachineOptions, state: MachineState, log: WaitingLog) {
    this.#options = options;
    this.#state = state;
    this.#log = log;
    this.#isRestoring = options.restored;
    const wake = (): void => options.runtime.rest.use("a server has ended, or is due to start");
    this.group = new ServerGroup({
      policy: RESTARTS,
      isFinal,
      prepare: () => state.persist(),
      onEnd: wake,
      onDue: wake,
      explain: withoutTokenAdvice,
      say: options.say,
    });
    const serverOf = (directory: ServerDirectory): KeptServer => this.#serverOf(directory);
    this.further = new FurtherSuperNodes({ options, state, log, serverOf, start: (...args) => this.#startSuperNode(...args) });
  }

  get isStarting(): boolean {
    return this.group.all().some(({ isRunning, serving }) => isRunning && serving === undefined);
  }

  /** Whether a SuperNode of this machine is moving, starting, joining or leaving. */
  get isChangingSuperNodes(): boolean {
    const servers = this.#state.directories.map(({ superNode }) => this.#serverOf(superNode));
    return (
      this.#moving !== undefined || this.further.isChanging || servers.some(({ isRunning, serving }) => isRunning && !serving)
    );
  }

  /** Whether some server cannot start without `admitNewcomers`. */
  get hasNewcomers(): boolean {
    const { list, own } = this.#options;
    const mayRunSuperNode = this.#state.record.superNodeIn !== undefined || superNodeMachines(list).includes(own);
    const usable = this.#usable();
    if (this.further.isChanging || this.further.current.some((one) => !this.#serverOf(one).serving)) return true;
    if (mayRunSuperNode && usable.every(({ superNode }) => !this.#serverOf(superNode).serving)) return true;
    return usable.some(({ dataNodes }) => dataNodes.some((directory) => this.#serverOf(directory).serving === undefined));
  }

  /** Inspects the directories whose servers do not run, and starts the members among them. */
  startMembers(): void {
    const mayChange = (one: ServerDirectory): boolean => !isMember(one) || !this.#serverOf(one).isRunning;
    const hasSuperNode = ({ path, superNode }: Directory): boolean =>
      isMember(superNode) || path === this.#state.record.superNodeIn;
    const isChosen = (one: Directory): boolean =>
      one.dataNodes.some(mayChange) || (hasSuperNode(one) && mayChange(one.superNode));
    this.#state.inspect(isChosen, this.#options.runtime.rest.isResting);
    const usable = this.#usable();
    this.#watchDisks();
    const superNode = this.#superNodeAmong(usable);
    if (superNode !== undefined && this.#isRestoring && this.#restore(superNode)) return;
    if (superNode && superNode.identity?.diskId !== this.#passedOver && this.#moving === undefined && this.#isDue(superNode))
      void this.#startSuperNode(superNode, ["--existing"]);
    this.further.startMembers();
    for (const directory of usable.flatMap(({ dataNodes }) => dataNodes))
      if (isMember(directory) && this.#isDue(directory) && !this.#lacksKeys(directory)) void this.#startDataNode(directory);
  }

  /** Returns true during the first attempt. The other servers wait for it, because a restore is refused while one serves. */
  #restore(first: ServerDirectory): boolean {
    if (this.#restoreSource === undefined) {
      this.#restoreSource = chooseRestoreSource(first, this.further.current, this.#options);
      if (this.#restoreSource !== first) {
        this.#passedOver = first.identity?.diskId;
        this.#options.say(`the restore uses the cluster map of ${this.#restoreSource.path}, which is the newest one`);
      }
    }
    const source = this.#restoreSource.portOffset ? this.#restoreSource : first;
    if (this.#serverOf(source).failure !== undefined) {
      this.#passedOver = undefined;
      return false;
    }
    if (this.#isDue(source)) void this.#startSuperNode(source, ["--existing"]);
    return true;
  }

  /** Starts the servers that need the cluster's leader. `mayAddSuperNode` is asked last. @throws QdfsError as the client */
  async admitNewcomers(client: Client, map: ClusterMap, mayAddSuperNode: () => Promise<boolean>): Promise<void> {
    const dataNodes = this.#usable().flatMap((directory) => directory.dataNodes);
    for (const directory of dataNodes) await this.#admitDataNode(client, map, directory);
    const starting = dataNodes.filter((directory) => this.#serverOf(directory).serving === undefined);
    const { name, renames } = this.#state.record;
    // Only a cluster that comes from one machine has addresses on loopback, and then its SuperNode is here.
    const isFormer = (host: string): boolean => (isLoopback(host) && !isLoopback(name)) || renames?.[host] === name;
    // A DataNode that is `entering` has its new address already, but may wait for others that have moved, too.
    const isRenamed = Object.values(renames ?? {}).includes(name);
    const moved = map.nodes.filter(({ grpc, entering }) => isFormer(hostOf(grpc)) || (isRenamed && entering));
    await vouchFor(
      client,
      moved.filter(({ diskId }) => starting.some(({ identity }) => identity?.diskId === diskId)),
    );
    const { port } = this.#options;
    if (this.further.wanted > 1 && map.supernodes.includes(formatAddress(name, port))) this.#state.update({ mappedPort: port });
    await this.#dropRemovedSuperNode(map);
    await this.#admitSuperNode(map, mayAddSuperNode);
    if (this.#moving === undefined) await this.further.tend(client, map);
    if (performance.now() < this.#moveDueMs || this.#moving !== undefined) return;
    void this.releaseDisks(map).catch((error: unknown) => {
      this.#moveDueMs = performance.now() + MOVE_RETRY_MS;
      this.#options.say(`the SuperNode stays on a disk that leaves the cluster: ${messageOf(error)}`);
    });
  }

  /** Moves the SuperNode off a disk that is being drained or was removed. @throws QdfsError WRONG_STATE, or as moveSuperNode */
  async releaseDisks(map: ClusterMap): Promise<void> {
    if (this.#moving !== undefined) return await this.#moving;
    const current = this.#superNodeAmong(this.#usable());
    const from = this.#usable().find(({ superNode }) => superNode === current);
    if (from === undefined || !isLeaving(map, from)) return;
    const [to] = this.#possibleHomes(map);
    if (to === undefined) throw new QdfsError("WRONG_STATE", "this machine has no other disk for it");
    await this.#whileStopped(async () => {
      await moveSuperNode(from.superNode, to.superNode);
      this.#state.update({ superNodeIn: to.path });
      this.#options.say(`the SuperNode has moved from ${from.path} to ${to.path}`);
    });
  }

  /** The disks to which the SuperNode can go. Those without a further SuperNode come first. */
  #possibleHomes(map: ClusterMap): readonly Directory[] {
    const staying = this.#servingDisks().filter((directory) => !isLeaving(map, directory));
    return staying.toSorted((a, b) => Number(hasFurtherMember(map, a)) - Number(hasFurtherMember(map, b)));
  }

  /** Ends all SuperNodes, which `startMembers` then starts again. */
  async endSuperNodes(): Promise<void> {
    await Promise.all([this.#endSuperNode(), ...this.further.current.map((one) => this.#serverOf(one).end())]);
  }

  async #endSuperNode(): Promise<void> {
    await Promise.all(this.#state.directories.map(({ superNode }) => this.#serverOf(superNode).end()));
  }

  async #whileStopped(move: () => Promise<void>): Promise<void> {
    if (this.#moving !== undefined) throw new QdfsError("WRONG_STATE", "the directory of the SuperNode is being moved");
    this.#moving = this.#endSuperNode()
      .then(move)
      .finally(() => this.#state.refresh());
    await this.#moving.finally(() => {
      this.#moving = undefined;
    });
  }

  async #setAside(superNode: ServerDirectory): Promise<void> {
    await this.#whileStopped(async () => {
      this.#options.say(`the cluster continues without the SuperNode whose data is now in ${await setAside(superNode)}`);
    });
  }

  /** The directory of a removed SuperNode would keep this machine from starting a new one. */
  async #dropRemovedSuperNode(map: ClusterMap): Promise<void> {
    const { own, port } = this.#options;
    const superNode = this.#superNodeAmong(this.#usable());
    if (superNode === undefined || this.#serverOf(superNode).isRunning || this.#moving !== undefined) return;
    if (isRemovedSuperNode(map, superNode, formatAddress(own.name, port))) await this.#setAside(superNode);
  }

  /** The directories whose DataNodes serve, which shows that the right disks are mounted. That of the SuperNode comes first. */
  #servingDisks(): readonly Directory[] {
    const rank = ({ path }: Directory): number => Number(path === this.#state.record.superNodeIn);
    const serving = this.#usable().filter(({ dataNodes }) => dataNodes.some((one) => this.#serverOf(one).serving));
    return serving.toSorted((a, b) => rank(b) - rank(a));
  }

  /**
   * Restarts the SuperNodes that serve, or else the first. The arguments apply to this one attempt, so that a refused start is
   * never repeated later, unasked.
   * @throws QdfsError WRONG_STATE, or why it did not start
   */
  async restartSuperNodes(onceArgs: readonly string[]): Promise<void> {
    const all = this.#superNodes();
    if (all.length === 0) throw new QdfsError("WRONG_STATE", "this machine has no SuperNode");
    const serving = all.filter((one) => this.#serverOf(one).serving);
    if (serving.length > 1 && onceArgs.length > 0)
      throw new QdfsError("WRONG_STATE", "several SuperNodes run on this machine, so none of them can continue alone");
    for (const directory of serving.length > 0 ? serving : all.slice(0, 1)) {
      await this.#serverOf(directory).end();
      await this.#requireStart(directory, ["--existing", ...onceArgs]);
    }
  }

  /** Lets the surviving SuperNode continue without the others (P32). @throws QdfsError as restartSuperNodes */
  async continueAlone(request: Extract<RepairRequest, { step: "continue-alone" }>): Promise<void> {
    const { lost = [], replaced = [], rejoining = [] } = request;
    for (const address of lost)
      this.#replacedHome(replaced, `the SuperNode at ${address}`, parseAddress(address).port - this.#options.port);
    this.#heldPorts = rejoining.map((address) => parseAddress(address).port);
    try {
      for (const one of this.#superNodes()) if (this.#isHeld(one)) await this.#serverOf(one).end();
      await this.restartSuperNodes(["--without-others"]);
    } finally {
      this.#heldPorts = [];
    }
  }

  #superNodes(): readonly ServerDirectory[] {
    return [this.#superNodeAmong(this.#usable()) ?? [], this.further.current].flat();
  }

  #isHeld({ portOffset = 0 }: ServerDirectory): boolean {
    return this.#heldPorts.includes(this.#options.port + portOffset);
  }

  /** Rebuilds a SuperNode from the DataNodes, after all were lost. @throws QdfsError WRONG_STATE, or why it did not start */
  async rebuildSuperNode({
    from,
    replaced,
    lostNodes = [],
  }: Extract<RepairRequest, { step: "rebuild-supernode" }>): Promise<void> {
    const home = replaced === undefined ? this.#servingDisks()[0] : this.#replacedHome(replaced, "the only SuperNode", 0);
    if (home === undefined)
      throw new QdfsError("WRONG_STATE", "no DataNode runs on this machine. Run the command on another one");
    const given = this.#options.secret() ?? this.#state.record.secret;
    if (given === undefined) throw new QdfsError("WRONG_STATE", "a new SuperNode needs the cluster secret on this machine");
    for (const { superNode } of this.#usable()) if (isMember(superNode)) await this.#setAside(superNode);
    await this.endSuperNodes();
    this.#state.update({ superNodeIn: home.path });
    const wayIn = ["--recover-from", from.join(","), ...lostNodes.map((number) => `--lost-node=${nodeName(number)}`)];
    await this.#requireStart({ ...home.superNode, identity: undefined }, wayIn, { [SECRET_ENV]: given });
  }

  /**
   * The former directory of a silent SuperNode. That may only be unmounted, so the operator must have given up the DataNode of
   * the same disk: its address must be in `replaced`.
   * @throws QdfsError WRONG_STATE
   */
  #replacedHome(replaced: readonly string[], name: string, portOffset: number): Directory {
    const { record, directories } = this.#state;
    const disk = record.furtherOn?.[portOffset];
    const hadDisk = ({ dataNodes }: Directory): boolean => dataNodes.some(({ place }) => disk && record.disks?.[place] === disk);
    const former = portOffset === 0 ? record.superNodeIn : directories.find(hadDisk)?.path;
    const refusal = (why: string): QdfsError => new QdfsError("WRONG_STATE", `${name} does not answer, and ${why}`);
    const home = directories.find(({ path }) => path === former);
    if (home === undefined) throw refusal(formatUnlisted(former));
    const isNamed = home.dataNodes.some((one) => replaced.includes(this.#addressOf(one)));
    const why = whyNotReplaced(home, isNamed);
    if (why !== undefined) throw refusal(why);
    return home;
  }

  async #requireStart(directory: ServerDirectory, wayIn: readonly string[], env: Record<string, string> = {}): Promise<void> {
    await this.#startSuperNode(directory, wayIn, env);
    const { serving, failure } = this.#serverOf(directory);
    if (serving === undefined)
      throw failure ?? new QdfsError("WRONG_STATE", "the SuperNode did not start; see the log of the server");
  }

  /** Stops the servers whose disks are gone, and logs why directories are not used. */
  #watchDisks(): void {
    for (const directory of this.#state.directories) {
      const { path, failure, fault, dataNodes, superNode, further } = directory;
      const isKnown = failure === undefined || fault === "unmounted" || fault === "foreign";
      if (isKnown) for (const one of [superNode, ...further, ...dataNodes]) this.#serverOf(one).seeDisk(one.identity?.diskId);
      const problem = this.#problemOf(directory);
      // Servers that end, and empty directories, have messages of their own.
      this.#log.note(path, problem && (failure || problem.fault === "hung") ? formatDiskProblem(problem) : undefined);
    }
  }

  get diskProblems(): readonly DiskProblem[] {
    return this.#state.directories.flatMap((directory) => this.#problemOf(directory) ?? []);
  }

  #problemOf({ path, failure, fault = "failed", dataNodes, superNode, further }: Directory): DiskProblem | undefined {
    const addresses = dataNodes.map((one) => this.#addressOf(one));
    const disk = { machine: this.#options.own.name, directory: path, addresses };
    if (failure !== undefined) return { ...disk, fault, error: failure.message };
    const servers = [...dataNodes, ...[superNode, ...further].filter(isMember)].map((one) => this.#serverOf(one));
    if (servers.some(({ isBlocked }) => isBlocked))
      return { ...disk, fault: "hung", error: "a call on its disk does not return" };
    const isOutdated = (server: KeptServer): boolean => lineageErrorIn(server.failure?.message ?? "") !== undefined;
    if (dataNodes.some((one) => isOutdated(this.#serverOf(one))))
      return { ...disk, fault: "failed", outdated: "datanode", error: "it is an older copy, which lacks later changes" };
    if (servers.some(isOutdated))
      return {
        ...disk,
        fault: "failed",
        outdated: "supernode",
        error: "its SuperNode is an older copy, which lacks later changes",
      };
    const ended = servers.find((server) => server.failure?.code === "DATA_DIR_UNUSABLE")?.failure;
    if (ended !== undefined) return { ...disk, fault: "failed", error: ended.message };
    const isEmpty = !dataNodes.some(isMember) && !servers.some(({ isRunning }) => isRunning);
    return isEmpty ? { ...disk, fault: "empty", error: "it is empty" } : undefined;
  }

  /** The directories that can be read, and are the machine's own. */
  #usable(): readonly Directory[] {
    return this.#state.directories.filter(({ failure }) => failure === undefined);
  }

  /** If a disk comes back with a SuperNode that has been replaced, the record says which one is current. */
  #superNodeAmong(directories: readonly Directory[]): ServerDirectory | undefined {
    const holders = directories.filter(({ superNode }) => isMember(superNode));
    return (holders.find(({ path }) => path === this.#state.record.superNodeIn) ?? holders[0])?.superNode;
  }

  async #admitDataNode(client: Client, map: ClusterMap, directory: ServerDirectory): Promise<void> {
    const { own, port } = this.#options;
    const { path, place, identity } = directory;
    if (isMember(directory) || !this.#isDue(directory)) this.#log.note(place, formatRemoved(map, directory));
    if (!this.#isDue(directory) || (isMember(directory) && !this.#lacksKeys(directory))) return;
    const { slots, token } = this.#state.record;
    const slot = slots[place] ?? 0;
    if (isMember(directory)) {
      const isRemoved = map.nodes.every((node) => node.diskId !== identity?.diskId || standingOf(node) === Standing.DEAD);
      if (isRemoved) return;
    } else {
      const member = displacedBy(map, dataNodeAddress({ name: own.name, port }, slot), identity?.diskId);
      this.#log.note(place, member && formatHeld(path, nodeName(member.number)));
      if (member !== undefined) return;
      if (directory.hasKeys && !this.#lacksKeys(directory)) return void this.#startDataNode(directory);
    }
    const account = await addJoinAccount(client, parseToken(token), own.name, slot);
    // Whoever has such a token can add DataNodes, so it is revoked once it has been used. Otherwise it expires.
    void this.#startDataNode(directory, account.token).then(async (ready) => {
      if (ready !== undefined) await client.removeAccount(account.name).catch(ignoreFailure);
    });
  }

  /**
   * The disk for a new SuperNode. It waits for the usual one while that starts, or while the map has both the old SuperNode and
   * the DataNode of that disk, because the disk may then only be unmounted.
   */
  #newHome(map: ClusterMap): Directory | undefined {
    const { own, port } = this.#options;
    const { directories, record } = this.#state;
    const usual = directories.find(({ path }) => path === record.superNodeIn) ?? directories[0];
    const [home] = this.#possibleHomes(map);
    // It takes the disk of a further SuperNode only if that helps: no other disk can come, or it replaces a lost member.
    const mayCome = this.further.wanted > 1 && directories.some((one) => !isLeaving(map, one) && !hasFurtherMember(map, one));
    if (home && hasFurtherMember(map, home) && mayCome && !map.supernodes.includes(formatAddress(own.name, port)))
      return undefined;
    if (usual === undefined || home === usual || isLeaving(map, usual)) return home;
    const isInMap = (one: ServerDirectory): boolean => map.nodes.some(({ grpc }) => grpc === this.#addressOf(one));
    const mayReturn = map.supernodes.includes(formatAddress(own.name, port)) && usual.dataNodes.some(isInMap);
    const isStarting = record.superNodeIn === undefined && usual.dataNodes.some((one) => this.#serverOf(one).isRunning);
    return mayReturn || isStarting ? undefined : home;
  }

  async #admitSuperNode(map: ClusterMap, mayAdd: () => Promise<boolean>): Promise<void> {
    const { list, own, port, secret } = this.#options;
    const { directories, record } = this.#state;
    if (this.#moving !== undefined || directories.some(({ superNode }) => this.#serverOf(superNode).isRunning)) return;
    const home = this.#newHome(map);
    if (home === undefined || this.#superNodeAmong(this.#usable()) !== undefined || !this.#isDue(home.superNode)) return;
    const further = this.further.current.find((one) => this.#serverOf(one).serving);
    if (further === undefined && !needsSuperNode(map, list, { name: own.name, port })) return;
    const given = secret() ?? record.secret;
    const former = given === undefined ? (further?.path ?? (await findSetAside(home))) : undefined;
    const lacking = "this machine should run a SuperNode, which needs the cluster secret to join: give --cluster-secret-file";
    this.#log.note("secret", (given ?? former) === undefined ? lacking : undefined);
    if ((given ?? former) === undefined || !(await mayAdd())) return;
    this.#state.update({ superNodeIn: home.path });
    const wayIn = ["--join", map.supernodes.join(","), ...(former === undefined ? [] : ["--keys-from", former])];
    void this.#startSuperNode(home.superNode, wayIn, given === undefined ? {} : { [SECRET_ENV]: given });
  }

  async #startDataNode(directory: ServerDirectory, joinToken?: string): Promise<ReadyLine | undefined> {
    const { own, port, nodeFlags } = this.#options;
    const { slots, token } = this.#state.record;
    // If the directory of a member is empty by the time the DataNode opens it, the disk has been unmounted.
    const existing = isMember(directory) ? ["--existing"] : [];
    return await this.#serverOf(directory).start(directory.identity?.diskId, {
      role: "datanode",
      port: dataNodePort(port, slots[directory.place] ?? 0),
      args: [...this.#commonArgs(directory), "--host-id", hostIdFor(own.name), ...existing, ...nodeFlags],
      supernode: joinToken ?? parseToken(token).addresses.join(","),
    });
  }

  async #startSuperNode(directory: ServerDirectory, wayIn: readonly string[], env: Record<string, string> = {}): Promise<void> {
    if (this.#isHeld(directory)) return;
    const { list, port, quorum, superFlags } = this.#options;
    const { portOffset = 0 } = directory;
    const restores = this.#isRestoring && isMember(directory) && portOffset === (this.#restoreSource?.portOffset ?? 0);
    const onceArgs = restores ? ["--restored"] : [];
    // A recovery moves partitions, so it must not wait for the cluster to grow.
    const isGrowing =
      this.#state.record.copies < copiesFor(list) && !wayIn.some((arg) => /^--(without-others|lost-node)/.test(arg));
    const growing = isGrowing ? [`--grow-to=${parseQuorumSpec(quorum).n}`] : [];
    const expect = ["--expect", String(countDisks(list))];
    const moves = this.#moveArgs();
    const args = [...this.#commonArgs(directory), ...wayIn, ...moves, ...expect, ...growing, ...onceArgs, ...superFlags];
    const launch = { role: "supernode", port: port + portOffset, args: [...args, ...this.#diskArgs(directory)], env } as const;
    const ready = await this.#serverOf(directory).start(directory.identity?.diskId, launch);
    if (ready !== undefined && restores) this.#isRestoring = false;
  }

  /** The old and new addresses of SuperNodes whose machine has a new name, or another --port. */
  #moveArgs(): readonly string[] {
    const { list, own, port } = this.#options;
    const { renames, mappedPort = port } = this.#state.record;
    const moved = (from: string, fromPort: number, to: string): readonly string[] =>
      [0, ...FURTHER_OFFSETS].map(
        (offset) => `--moved=${formatAddress(from, fromPort + offset)},${formatAddress(to, port + offset)}`,
      );
    const renamed = Object.entries(mergeRenames(list, renames)).flatMap(([from, to]) => moved(from, port, to));
    return mappedPort === port || list.length > 1 ? renamed : [...renamed, ...moved(own.name, mappedPort, own.name)];
  }

  /** Tells a SuperNode which DataNode shares its disk and, on a single machine, which DataNodes start with it. */
  #diskArgs({ place, portOffset }: ServerDirectory): readonly string[] {
    const home = this.#usable().find(({ superNode, further }) => [superNode, ...further].some((one) => one.place === place));
    const beside = home?.dataNodes.length === 1 ? home.dataNodes : [];
    const hasWitnesses = portOffset !== undefined || this.#options.list.length === 1;
    const witnesses = hasWitnesses ? this.#usable().flatMap(({ dataNodes }) => dataNodes.filter(isMember)) : [];
    return [
      ...beside.map((one) => `--beside=${this.#addressOf(one)}`),
      ...witnesses.map((one) => `--witness=${this.#addressOf(one)}`),
    ];
  }

  /** HOST:PORT of the DataNode of this directory. */
  #addressOf({ place }: ServerDirectory): string {
    const { own, port } = this.#options;
    return dataNodeAddress({ name: own.name, port }, this.#state.record.slots[place] ?? 0);
  }

  #commonArgs({ path }: ServerDirectory): readonly string[] {
    const { own, listenHost } = this.#options;
    return ["--data", path, "--listed", "--host", listenHost, ...(listenHost === own.name ? [] : ["--advertise", own.name])];
  }

  #isDue(directory: ServerDirectory): boolean {
    return this.#serverOf(directory).isDue;
  }

  /** Whether the DataNode has ended because its keys were revoked. */
  #lacksKeys(directory: ServerDirectory): boolean {
    return this.#serverOf(directory).failure?.code === "ACCESS_DENIED";
  }

  #serverOf({ place, path }: ServerDirectory): KeptServer {
    return this.group.at(path, place);
  }
}

function isFinal(failure: QdfsError, { diskId }: KeptServer): boolean {
  // The machine gets new keys for an empty directory, and for a DataNode whose keys were revoked.
  if (diskId === undefined || failure.code === "ACCESS_DENIED") return false;
  // Each start of an older copy adds an incarnation to its bounded list, and so displaces the evidence against it.
  return isFinalFailure(failure) || lineageErrorIn(failure.message) !== undefined;
}

/** The disks of one listed machine form one failure domain. A host name can be longer than a host ID. */
function hostIdFor(name: string): string {
  if (name.length <= ZONE_CHARS_MAX) return name;
  return `${name.slice(0, ZONE_CHARS_MAX - 13)}-${createHash("sha256").update(name).digest("hex").slice(0, 12)}`;
}
