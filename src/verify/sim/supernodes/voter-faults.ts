/** Faults of one of several SuperNodes, most often of the leader, and what their operator does with them. */
import { codeOf, messageOf } from "../../../core/base/errors.ts";
import { isNewerMap } from "../../../core/cluster/map/map.ts";
import { isMajority, memberWith, SUPERNODES_MAX, superNodeName, votersOf } from "../../../core/cluster/map/supernodes.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { SimCluster, SuperHost } from "../cluster.ts";
import type { ChosenMaps } from "../invariants/chosen-maps.ts";
import type { Heal, Inject, NetworkFaults } from "../network-faults.ts";
import { type PlannedFault, pick } from "../plan.ts";
import { USES_MAX } from "../process-faults.ts";
import { emptyCatalogue } from "../super-host.ts";
import type { Trace } from "../trace.ts";
import type { Violations } from "../violation.ts";
import type { Operator } from "./operator.ts";

const LEADER_SHARE = 0.6;
/** A service manager starts a process again after this time. */
const RESTART_MS = 300;
const LOOK_MS = 20;
/** Enough votes for the three maps with which the voters change. */
const VOTES_MAX = 12;
/** Long enough for a start and a take-over. */
const CALM_MS = 4_000;
/** Errors with which a joining SuperNode may exit. It is then started again. */
const NOT_ADMITTED: ReadonlySet<string | undefined> = new Set(["CLUSTER_UNREACHABLE", "WRONG_STATE", "STORAGE_FULL"]);

export interface VoterFaultsParts {
  readonly cluster: SimCluster;
  readonly trace: Trace;
  readonly violations: Violations;
  readonly maps: ChosenMaps;
  readonly network: NetworkFaults;
  readonly operator: () => Operator | undefined;
  /** Ends all faults, and begins none for this long. */
  readonly calm: (forMs: number) => void;
}

export class VoterFaults {
  readonly #parts: VoterFaultsParts;
  readonly #cluster: SimCluster;
  /** Machines that stay off, whatever else is healed. */
  readonly #off = new Set<SuperHost>();
  /** The disks of members that were removed, as the operator was told. */
  readonly #removed = new Set<string>();
  /**
   * Number of removals in progress. A removal may temporarily make any member the only voter, so no disk may be lost meanwhile.
   */
  #removals = 0;
  /** True while a directory is being restored or the majority is lost. The operator then does nothing else to members. */
  #isBusy = false;
  #over = false;
  readonly #onVote = new Set<() => void>();

  constructor(parts: VoterFaultsParts) {
    this.#parts = parts;
    this.#cluster = parts.cluster;
    parts.maps.onNewest(({ members = [], version }) => {
      const back = members.find(({ diskId }) => this.#removed.has(diskId));
      parts.violations.check(back === undefined, "I13", () => `map ${version} has ${back?.diskId} again`);
    });
  }

  readonly inject = {
    "voter-crash": (fault) => this.#crash(fault),
    "voter-freeze": ({ choices: [whom] }) => {
      const host = this.#host(whom);
      this.#cluster.freeze(host);
      return () => this.#cluster.thaw(host);
    },
    "voter-cut": (fault) => this.#cut(this.#host(fault.choices[0]), fault),
    "voter-full-disk": ({ choices: [whom] }) => {
      const host = this.#host(whom);
      host.isFull = true;
      return () => {
        host.isFull = false;
      };
    },
    "vote-broken-off": (fault) => this.#breakOffVote(fault),
    "voter-join": (fault) => {
      const cluster = this.#cluster;
      if (this.#isBusy || cluster.superHosts.length >= SUPERNODES_MAX) return undefined;
      do cluster.joinSuperNode();
      while (cluster.superHosts.length % 2 === 0 && fault.choices[0] < 0.5);
      return fault.choices[3] < 0.7 ? this.#breakOffVote(fault) : undefined;
    },
    "voter-removal": (fault) => {
      this.#remove(this.#host(fault.choices[0]));
      return fault.choices[3] < 0.7 ? this.#breakOffVote(fault) : undefined;
    },
    "voter-wipe": ({ choices: [whom] }) => this.#wipe(this.#host(whom)),
    "voter-older": (fault) => this.#putBack(fault),
    "majority-loss": (fault) => this.#loseMajority(fault),
  } satisfies Readonly<Record<string, Inject>>;

  #host(choice: number): SuperHost {
    const { superHost, superHosts } = this.#cluster;
    if (choice < LEADER_SHARE && superHosts.includes(superHost)) return superHost;
    return pick(superHosts, (choice * 7) % 1);
  }

  #restart(host: SuperHost): void {
    const cluster = this.#cluster;
    if (host.proc === undefined && cluster.superHosts.includes(host) && !this.#off.has(host)) cluster.startSuperNode(host);
  }

  #later(ms: number, run: () => void): void {
    this.#cluster.runtime.timers.after(ms, run);
  }

  #when(holds: () => boolean, run: () => void): void {
    if (holds()) run();
    else this.#later(LOOK_MS, () => this.#when(holds, run));
  }

  /** The SuperNode is killed, loses power or its catalogue, dies at an arbitrary await, or shuts down cleanly. */
  #crash({ index, forMs, choices: [whom, how, when] }: PlannedFault): Heal | undefined {
    const cluster = this.#cluster;
    const host = this.#host(whom);
    const { proc, superNode } = host;
    const die = (): void => {
      if (host.proc !== proc) return;
      cluster.kill(host, when < 0.5 ? "kill" : "power");
      this.#later(forMs, () => this.#restart(host));
    };
    if (how < 0.35) proc?.whenUsed(1 + Math.floor(((when * 7) % 1) * USES_MAX), die);
    else if (how < 0.5 && proc?.frozen === false) void superNode?.resign().then(die);
    else {
      cluster.kill(host, when < 0.5 ? "kill" : "power");
      if (how > 0.9) host.catalogue = emptyCatalogue(`fault ${index}`);
    }
    return () => this.#restart(host);
  }

  /** Cuts a SuperNode off from all hosts, from the other members, or from one of them, possibly in one direction only. */
  #cut({ name }: SuperHost, { index, choices: [, how, which, way] }: PlannedFault): Heal | undefined {
    const { cuts, superHosts } = this.#cluster;
    const members = superHosts.map((host) => host.name).filter((other) => other !== name);
    if (members.length === 0) return undefined;
    const reason = `fault ${index}`;
    const servers = [...members, ...this.#cluster.dataHosts.map((host) => host.name)];
    const far = [this.#parts.network.others(name), servers, members, [pick(members, which)]];
    for (const other of pick(far, how)) {
      if (way > 0.15) cuts.cut(name, other, reason);
      if (way < 0.85) cuts.cut(other, name, reason);
    }
    return () => cuts.healAll(reason);
  }

  /** While one of the next maps is being chosen, the leader dies, or reaches at most one other member any more. */
  #breakOffVote({ index, choices: [, how, which] }: PlannedFault): Heal {
    const cluster = this.#cluster;
    const { cuts, runtime } = cluster;
    const reason = `fault ${index}`;
    let votesLeft = 1 + Math.floor(which * which * VOTES_MAX);
    let leader: SuperHost | undefined;
    const count = (): void => {
      votesLeft -= 1;
      if (votesLeft !== 0) return;
      leader = cluster.superHost;
      const near = how % 0.2 < 0.1 ? pick(cluster.superHosts, runtime.random.unit()) : undefined;
      this.#parts.trace.event(`${leader.name} is cut off from the other members${near ? `, except ${near.name}` : ""}`);
      for (const other of cluster.superHosts) if (other !== near) cuts.cutBoth(leader.name, other.name, reason);
      const dying = leader;
      if (how < 0.6) this.#later(runtime.random.unit(), () => this.#onVote.has(count) && cluster.kill(dying, "kill"));
    };
    this.#onVote.add(count);
    return () => {
      this.#onVote.delete(count);
      cuts.healAll(reason);
      if (leader !== undefined) this.#restart(leader);
    };
  }

  /** A member has stored a vote for a map. */
  voted(): void {
    for (const count of this.#onVote) count();
  }

  /** True if every member of the map still has its disk. One that was replaced stays a voter for a moment. */
  #isWhole({ members = [], voters = [] }: ClusterMap): boolean {
    const whole = members.filter((member) => this.#cluster.superHosts.some(({ diskId }) => diskId === member.diskId));
    const votes = voters.flatMap(({ numbers }) => numbers);
    return whole.length === members.length && votes.every((voter) => whole.some(({ number }) => number === voter));
  }

  #remove(host: SuperHost): undefined {
    const { maps, operator, trace } = this.#parts;
    const { diskId } = host;
    const number = memberWith(maps.newest, diskId)?.number;
    if (number === undefined || this.#isBusy || !this.#isWhole(maps.newest)) return undefined;
    this.#removals += 1;
    pick(operator()?.members() ?? [], this.#cluster.runtime.random.unit())
      .removeSuperNode({ number, dryRun: false })
      .then(
        () => {
          trace.event(`${superNodeName(number)} is removed`);
          const isGone = memberWith(maps.newest, diskId)?.number !== number;
          this.#parts.violations.check(isGone, "I13", () => `${superNodeName(number)} was removed, but is in the map`);
          if (host.maps.map !== undefined) this.#removed.add(diskId); // otherwise it is still asking to join
          this.#removals -= 1;
        },
        (error: unknown) => trace.event(`${superNodeName(number)} may not be removed: ${messageOf(error)}`),
      );
    return undefined;
  }

  /** An empty directory joins at the address of a member, if the others are a majority. */
  #wipe(host: SuperHost): Heal | undefined {
    const { newest } = this.#parts.maps;
    const number = memberWith(newest, host.diskId)?.number;
    if (number === undefined || this.#isBusy || this.#removals > 0 || !this.#isWhole(newest)) return undefined;
    if (!isMajority(newest, (other) => other !== number) || this.#cluster.superHosts.some(isJoining)) return undefined;
    this.#cluster.kill(host, "power");
    this.#cluster.wipeSuperNode(host);
    return () => this.#restart(host);
  }

  /** True if a reachable DataNode has the newest map, which P26 and P32 require when votes are lost. */
  #dataNodeKnows(): boolean {
    const { newest } = this.#parts.maps;
    return this.#cluster.dataHosts.some(({ node, disk: { store } }) => {
      const { map } = store.diskState;
      return node !== undefined && map !== undefined && !isNewerMap(newest, map);
    });
  }

  /** Runs a fault of several steps, if the members are at rest. `done` lets the next one begin. */
  #exclusively(run: (done: () => void) => void): undefined {
    const { newest } = this.#parts.maps;
    const [voters = [], next] = votersOf(newest);
    const isAtRest = this.#removals === 0 && this.#isWhole(newest) && !this.#cluster.superHosts.some(isJoining);
    if (this.#isBusy || !isAtRest || next !== undefined || voters.length < 3) return undefined;
    this.#isBusy = true;
    run(() => {
      this.#isBusy = false;
    });
    return undefined;
  }

  /**
   * A member's directory is saved, and another member may be cut off. Later the leader dies, and the directory is put back. So
   * perhaps only the DataNodes know what happened in between.
   */
  #putBack({ index, forMs, choices: [whom, other, how] }: PlannedFault): undefined {
    const cluster = this.#cluster;
    const host = this.#host(LEADER_SHARE + (1 - LEADER_SHARE) * whom);
    const { map, vote } = host.maps;
    if (map === undefined || votersOf(map).some((set) => set.length < 3)) return undefined;
    return this.#exclusively((done) => {
      const rest = cluster.superHosts.filter((one) => one !== host && one !== cluster.superHost);
      const reason = `fault ${index}`;
      if (how < 0.7) cluster.cuts.cutHost(pick(rest, other).name, reason, cluster.hostNames);
      const putBack = (): void => {
        for (const one of rest) cluster.cuts.healHost(one.name, reason);
        done();
        if (this.#over) return;
        this.#parts.trace.event(`${host.name} gets an older copy of its directory`);
        // A leader or candidate that kept running could count the restored voter for a term that is over.
        const { superHost: leader } = cluster;
        this.#off.add(leader);
        for (const one of cluster.superHosts) cluster.kill(one, "kill");
        Object.assign(host.maps, { map, vote });
        this.#calm();
        this.#later(CALM_MS / 2, () => this.#switchOn(leader));
      };
      this.#later(forMs, () => this.#when(() => this.#over || this.#dataNodeKnows(), putBack));
    });
  }

  /**
   * All members but one die. The operator starts that one without the others. They come back with or without their directories.
   */
  #loseMajority({ forMs, choices: [whom, how] }: PlannedFault): undefined {
    const cluster = this.#cluster;
    const { maps, trace } = this.#parts;
    if (!this.#dataNodeKnows()) return undefined;
    return this.#exclusively((done) => {
      const host = this.#host(LEADER_SHARE + (1 - LEADER_SHARE) * whom);
      const others = cluster.superHosts.filter((other) => other !== host);
      for (const other of others) {
        this.#off.add(other);
        cluster.kill(other, "power");
      }
      const comeBack = (): void => {
        this.#calm();
        for (const other of others) {
          if (how < 0.5) cluster.wipeSuperNode(other);
          this.#switchOn(other);
        }
        this.#later(CALM_MS, done);
      };
      this.#later(forMs, () => {
        const isKnown = this.#dataNodeKnows() || host.maps.map?.version === maps.newest.version;
        if (!isKnown || this.#over) {
          for (const other of others) this.#switchOn(other);
          done();
          return;
        }
        trace.event(`${host.name} is started without the others`);
        const before = maps.newest;
        cluster.kill(host, "kill");
        host.withoutOthers = true;
        this.#calm();
        const isAlone = (): boolean => maps.newest.members?.length === 1 && host.superNode !== undefined;
        this.#when(isAlone, () => {
          maps.wentOnAlone(before, maps.newest);
          this.#when(() => this.#dataNodeKnows(), comeBack);
        });
      });
    });
  }

  #calm(): void {
    this.#parts.calm(CALM_MS);
    for (const host of this.#cluster.superHosts) this.#restart(host);
  }

  #switchOn(host: SuperHost): void {
    this.#off.delete(host);
    this.#restart(host);
  }

  /** Called when a SuperNode has exited on its own. Only a non-member may do so. */
  ended(host: SuperHost, error: unknown): void {
    const { maps, violations } = this.#parts;
    const code = codeOf(error);
    if (code === "STORAGE_FULL" || (isJoining(host) && NOT_ADMITTED.has(code))) {
      this.#later(RESTART_MS, () => this.#restart(host));
    } else if (code !== "SUPERSEDED" || memberWith(maps.newest, host.diskId) !== undefined) {
      violations.found("liveness", `${host.name} has ended: ${messageOf(error)}`);
    } else if (this.#isBusy) {
      this.#cluster.wipeSuperNode(host); // it was removed from the members
      this.#later(RESTART_MS, () => this.#restart(host));
    } else this.#bury(host);
  }

  /**
   * Removes a SuperNode's machine. If a new SuperNode was only given addresses that are now gone, the operator restarts it with
   * others.
   */
  #bury(gone: SuperHost): void {
    const cluster = this.#cluster;
    cluster.burySuperNode(gone);
    const exists = (address: string): boolean => cluster.superHosts.some(({ name }) => `${name}:1` === address);
    for (const host of cluster.superHosts) {
      if (host.proc === undefined || !isJoining(host) || host.join?.some(exists) !== false) continue;
      cluster.kill(host, "kill");
      this.#later(RESTART_MS, () => this.#restart(host));
    }
  }

  /** The faults are over. */
  end(): void {
    this.#over = true;
    for (const host of this.#cluster.superHosts) this.#restart(host);
  }
}

function isJoining({ maps }: SuperHost): boolean {
  return maps.map === undefined;
}
