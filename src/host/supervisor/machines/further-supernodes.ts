/** Runs the further SuperNodes of a machine, so that the cluster keeps a majority of them when disks fail (further-plan.ts). */

import type { Client } from "../../../client/client.ts";
import { isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { memberWith, SUPERNODES_MAX, superNodeName, votersOf, wantedVoters } from "../../../core/cluster/map/supernodes.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { SECRET_ENV } from "../child-protocol.ts";
import type { KeptServer } from "../kept-server.ts";
import { settlesWithin } from "../time-limit.ts";
import type { WaitingLog } from "../waiting-log.ts";
import { type Directory, FURTHER_OFFSETS, isMember, type ServerDirectory } from "./directories.ts";
import { diskIdIn, type FurtherStep, furtherIn, planFurther } from "./further-plan.ts";
import { countOwnSuperNodes, ownSuperNodesMax } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import type { MachineState } from "./machine-state.ts";
import { setAside } from "./supernode-directory.ts";

/** How long the machine's other work waits for the rename of a directory, whose disk may have begun to hang. */
const RENAME_MS = 5_000;

export interface FurtherParts {
  readonly options: MachineOptions;
  readonly state: MachineState;
  readonly log: WaitingLog;
  readonly serverOf: (directory: ServerDirectory) => KeptServer;
  readonly start: (directory: ServerDirectory, wayIn: readonly string[], env?: Record<string, string>) => Promise<void>;
}

export class FurtherSuperNodes {
  readonly #parts: FurtherParts;
  /** A map that was read while a SuperNode joined may lack it, so nothing is planned with the first map after a join. */
  #join: "running" | "ended" | undefined;
  /** How many SuperNodes the map asks of one machine of several, as far as its memory allows. */
  #share = 1;
  /** How many it may keep of those that it runs already. */
  #keptMax = SUPERNODES_MAX;
  #isChanging = false;
  #isSettingAside = false;

  constructor(parts: FurtherParts) {
    this.#parts = parts;
  }

  /** How many SuperNodes the machine should run, including the first. */
  get wanted(): number {
    const { options, state } = this.#parts;
    if (options.list.length === 1) return state.record.superNodes ?? 1;
    // A member stays when the list or the memory changes, because the machine that would take over may not have started yet.
    const counts = Object.keys(state.record.furtherOn ?? {}).map((portOffset) => Number(portOffset) + 1);
    return Math.max(this.#share, ...counts.filter((count) => count <= this.#keptMax));
  }

  /** Takes on this machine's share of the SuperNodes that the map asks for, unless the owner has chosen a number. */
  #followMap(map: ClusterMap): void {
    const { options, state, log } = this.#parts;
    const share = countOwnSuperNodes(options.list, options.own, map.policy.supernodes ?? 0);
    const fits = share <= options.superNodes.withMemory;
    if (options.list.length > 1) {
      this.#share = fits ? Math.max(1, share) : 1;
      this.#keptMax = ownSuperNodesMax(options.list, map.policy.supernodes ?? 0);
      const isShort = share > this.wanted && map.supernodes.length < SUPERNODES_MAX;
      const advice =
        "this machine should run a second SuperNode, so that more disks may fail. Restart it with 40 MiB more --memory";
      log.note("share", isShort ? advice : undefined);
      return;
    }
    const { superNodes, hasDefaultSuperNodes = superNodes === undefined } = state.record;
    if (fits && hasDefaultSuperNodes && share > this.wanted) state.update({ superNodes: share, hasDefaultSuperNodes });
  }

  /** Whether the last `tend` has left a join, a removal or a change of the voters to be completed. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  /** The directory of each further SuperNode that has joined. If a disk comes back with a former one, the record decides. */
  get current(): readonly ServerDirectory[] {
    const { directories, record } = this.#parts.state;
    return FURTHER_OFFSETS.flatMap((portOffset) => {
      const rank = (one: Directory): number => Number(diskIdIn(one) === record.furtherOn?.[portOffset]);
      const found = directories.toSorted((a, b) => rank(b) - rank(a)).flatMap((one) => furtherIn(one, portOffset) ?? []);
      return found.find(isMember) ?? [];
    });
  }

  startMembers(): void {
    for (const directory of this.current) if (this.#mayStart(directory)) void this.#parts.start(directory, ["--existing"]);
  }

  /** Takes the next step towards the wanted SuperNodes. `map` must be the leader's. A failure is logged, and tried again. */
  async tend(client: Client, map: ClusterMap): Promise<void> {
    if (this.#join !== undefined) {
      if (this.#join === "ended") this.#join = undefined;
      return;
    }
    this.#followMap(map);
    try {
      const hasActed = (await this.#setAsideRemoved(map)) || (await this.#takeStep(client, map));
      this.#isChanging = hasActed || this.#awaitsVoters(map);
      this.#parts.log.note("further", undefined);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#isChanging = true;
      this.#parts.log.note("further", `the SuperNodes of this machine cannot change yet: ${messageOf(error)}`);
    }
  }

  /** Whether a SuperNode has yet to start, or to get its vote. */
  #awaitsVoters(map: ClusterMap): boolean {
    const servers = this.current.map(this.#parts.serverOf);
    if (servers.length === 0 || servers.some(({ failure }) => failure !== undefined)) return false;
    const [voters = [], next] = votersOf(map);
    return (
      next !== undefined ||
      voters.length < wantedVoters(map, () => true).length ||
      servers.some(({ isRunning, serving }) => isRunning && !serving)
    );
  }

  /** Returns false if there is nothing to do now. */
  async #takeStep(client: Client, map: ClusterMap): Promise<boolean> {
    const { options, state, serverOf } = this.#parts;
    const { directories, record } = state;
    const usable = directories.filter(({ failure }) => failure === undefined);
    const steps = planFurther({
      map,
      machine: { name: options.own.name, port: options.port },
      wanted: this.wanted,
      isOneOfSeveral: options.list.length > 1,
      record,
      directories,
      serving: usable.filter(({ dataNodes }) => dataNodes.some((one) => serverOf(one).serving)),
      isFirstServing: usable.some(({ superNode }) => serverOf(superNode).serving),
    });
    // The disks are used in the order of the list, not in the order in which their DataNodes become ready.
    const isNew = (one: ServerDirectory): boolean => serverOf(one).isRunning && (!serverOf(one).serving || !isMember(one));
    if (record.isFounding && this.wanted > 1 && usable.some(({ dataNodes }) => dataNodes.some(isNew))) return true;
    for (const step of steps) {
      if (step.step === "remove") await this.#remove(client, step);
      if (step.step === "remove" || this.#beginJoin(map, step)) return true;
    }
    return false;
  }

  async #remove(client: Client, { number, portOffset }: Extract<FurtherStep, { step: "remove" }>): Promise<void> {
    const { options, state, serverOf } = this.#parts;
    await client.removeSuperNode(number);
    const { [portOffset]: _, ...furtherOn } = state.record.furtherOn ?? {};
    state.update({ furtherOn });
    options.say(`the SuperNode ${superNodeName(number)} was removed, because this machine no longer needs it on that disk`);
    for (const directory of this.current) if (directory.portOffset === portOffset) void serverOf(directory).end();
  }

  /** Returns false if the SuperNode cannot be started now, as during the pause after a failed attempt. */
  #beginJoin(map: ClusterMap, { home, portOffset }: Extract<FurtherStep, { step: "join" }>): boolean {
    const { options, state, serverOf, start } = this.#parts;
    const [directory, disk] = [furtherIn(home, portOffset), diskIdIn(home)];
    if (directory === undefined || disk === undefined || !this.#mayStart(directory)) return false;
    const secret = options.secret() ?? state.record.secret;
    const member = [...state.directories.map(({ superNode }) => superNode), ...this.current].find((one) => serverOf(one).serving);
    const keys = secret === undefined && member !== undefined ? ["--keys-from", member.path] : [];
    state.update({ furtherOn: { ...state.record.furtherOn, [portOffset]: disk } });
    this.#join = "running";
    void start(directory, ["--join", map.supernodes.join(","), ...keys], secret === undefined ? {} : { [SECRET_ENV]: secret })
      .then(() => state.refresh())
      .finally(() => {
        this.#join = "ended";
      });
    return true;
  }

  /** Renames the directory of a SuperNode that the cluster has gone on without. Returns false if there is none. */
  async #setAsideRemoved(map: ClusterMap): Promise<boolean> {
    const { options, state, serverOf } = this.#parts;
    const hasJoined = (one: ServerDirectory): boolean => isMember(one) || serverOf(one).failure?.code === "SUPERSEDED";
    const removed = state.directories
      .flatMap(({ further }) => further)
      .find((one) => one.identity !== undefined && hasJoined(one) && memberWith(map, one.identity.diskId) === undefined);
    if (removed === undefined) return false;
    this.#isSettingAside = true;
    try {
      await serverOf(removed).end();
      const renamed = setAside(removed);
      if (await settlesWithin(RENAME_MS, renamed))
        options.say(`the cluster continues without the SuperNode whose data is now in ${await renamed}`);
      await state.refresh();
      serverOf(removed).seeDisk(undefined);
    } finally {
      this.#isSettingAside = false;
    }
    return true;
  }

  #mayStart(directory: ServerDirectory): boolean {
    const { options, log, serverOf } = this.#parts;
    const port = options.port + (directory.portOffset ?? 0);
    const isTaken = options.superNodes.takenPorts.includes(port);
    if (isTaken)
      log.note(`port ${port}`, `no SuperNode runs at port ${port}, because S3 or the web console has one of its ports`);
    return !isTaken && !this.#isSettingAside && serverOf(directory).isDue;
  }
}
