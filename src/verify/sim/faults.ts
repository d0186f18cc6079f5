/** Applies the planned faults to a cluster, and reverts them all at the end. */

import type { SimCluster } from "./cluster.ts";
import { CopiedDisks } from "./copied-disks.ts";
import { Departures } from "./departures.ts";
import type { Disk } from "./disk.ts";
import { DiskFaults } from "./disk-faults.ts";
import { MemberFaults } from "./member-faults.ts";
import { type Heal, type Inject, NetworkFaults } from "./network-faults.ts";
import type { Plan, PlannedFault } from "./plan.ts";
import { ProcessFaults } from "./process-faults.ts";
import { type FaultKind, GOOD_LINKS } from "./recipes.ts";
import { StripeFaults } from "./stripe-faults.ts";
import { SuperNodeFaults } from "./supernode-faults.ts";
import { VoterFaults, type VoterFaultsParts } from "./supernodes/voter-faults.ts";
import type { Trace } from "./trace.ts";
import { Upgrades } from "./upgrades.ts";
import type { Violations } from "./violation.ts";

/** After these, a SuperNode may have to recover its map, or may know an older one. */
const MAP_LOSSES: readonly FaultKind[] = ["supernode-loss", "supernode-copy", "supernode-older"];
/** These change stored bytes, lose them, or store wrong ones. */
const DAMAGES: readonly FaultKind[] = ["bit-flip", "row-loss", "shard-loss", "lying-writer", "last-copy"];
/** How often, and when, an operator checks whether a new SuperNode knows of earlier steps. */
const LOOKS = 4;
const LOOK_MS = 1_000;
/** By then, the SuperNode knows which DataNodes are gone. */
const ROOM_LOOK_MS = 15_000;

export class Faults {
  readonly #cluster: SimCluster;
  readonly #plan: Plan;
  readonly #trace: Trace;
  readonly #heals = new Set<Heal>();
  readonly #counts = new Map<FaultKind, number>();
  readonly #departures: Departures;
  readonly #processes: ProcessFaults;
  readonly #disks: DiskFaults;
  readonly #upgrades: Upgrades;
  readonly #members: MemberFaults;
  readonly superNode: SuperNodeFaults;
  readonly voters: VoterFaults;
  readonly copied: CopiedDisks;
  readonly network: NetworkFaults;
  readonly stripes: StripeFaults;
  readonly #inject: Readonly<Record<FaultKind, Inject>>;
  #over = false;
  /** No fault begins before this time. */
  #calmUntilMs = 0;

  constructor(
    cluster: SimCluster,
    plan: Plan,
    trace: Trace,
    violations: Violations,
    onRemoved: (disk: Disk) => void,
    several: Pick<VoterFaultsParts, "maps" | "operator">,
  ) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#trace = trace;
    const departures = new Departures(cluster, trace, onRemoved);
    const processes = new ProcessFaults(cluster);
    this.#departures = departures;
    this.#processes = processes;
    this.copied = new CopiedDisks(cluster, trace, violations);
    this.network = new NetworkFaults(cluster, plan.links);
    this.superNode = new SuperNodeFaults(cluster, processes, this.network, this.copied);
    const inject = (kind: FaultKind, fault: PlannedFault): Heal | undefined => this.#inject[kind](fault);
    const recoversMaps = plan.faults.some(({ kind }) => MAP_LOSSES.includes(kind));
    const { network, copied } = this;
    const carryOut = (fault: PlannedFault): void => this.#carryOut(fault);
    this.stripes = new StripeFaults({ cluster, plan, trace, processes, lostDisks: () => this.#disks.lost, carryOut });
    const stripesSurvive = (): number => this.stripes.disksMayBeLost;
    this.#disks = new DiskFaults({
      cluster,
      trace,
      processes,
      network,
      departures,
      copied,
      recoversMaps,
      stripesSurvive,
      inject,
    });
    this.#members = new MemberFaults(cluster, trace, processes, departures, this.#disks);
    this.voters = new VoterFaults({ ...several, cluster, trace, violations, network, calm: (forMs) => this.#calm(forMs) });
    this.#upgrades = new Upgrades(cluster, trace);
    this.#inject = {
      ...this.#upgrades.inject,
      ...this.voters.inject,
      ...processes.inject,
      ...this.network.inject,
      ...this.superNode.inject,
      ...this.#disks.inject,
      ...this.#members.inject,
      ...this.stripes.inject,
    };
  }

  /** How often each kind was applied. */
  get counts(): ReadonlyMap<FaultKind, number> {
    return this.#counts;
  }

  /** Number of DataNodes that joined or were told to leave. If it is above 0, partitions move. */
  get moves(): number {
    return this.#disks.wipes + this.#members.joins + this.#departures.count;
  }

  /** Whether any content may have been damaged so far, or lost with a whole disk. */
  get mayHaveDamaged(): boolean {
    return this.#disks.lost > 0 || DAMAGES.some((kind) => this.#counts.has(kind));
  }

  /** Whether bytes of the disk were changed or lost. */
  hasDamaged(disk: Disk): boolean {
    return this.#disks.damaged.has(disk);
  }

  /** Describes something that an operator was told and that is not true. Undefined if there is nothing. */
  forgotten(): string | undefined {
    return this.#departures.forgotten();
  }

  /** How often the operator has drained or removed a DataNode, or cancelled a drain. That may go on after the faults. */
  get departureSteps(): number {
    return this.#departures.steps;
  }

  /** Sets the planned quality of the links, and schedules every fault. */
  begin(): void {
    this.network.begin(this.#plan.links);
    this.stripes.begin();
    for (const fault of this.#plan.faults) this.#cluster.runtime.timers.after(fault.atMs, () => this.#carryOut(fault));
  }

  /** Ends all faults: everything is healed, and dead processes are restarted. */
  end(): void {
    this.#over = true;
    this.#departures.end();
    this.stripes.end();
    this.superNode.end();
    this.#trace.event("the faults end");
    this.#healAll();
    this.#upgrades.end();
    const { superHosts, dataHosts } = this.#cluster;
    this.network.end(GOOD_LINKS);
    if (this.#plan.shape.superNodes === undefined) this.superNode.completeRecoveries();
    else this.voters.end();
    for (const host of dataHosts) {
      // This DataNode waits for a SuperNode that no longer exists, and knows no other. Admitted or not, it has no map.
      if (host.node === undefined && host.disk.store.diskState.map === undefined && superHosts.length > 1)
        this.#cluster.kill(host, "kill");
      this.#processes.restart(host);
    }
    this.#repeatLostSteps();
    this.#cluster.runtime.timers.after(ROOM_LOOK_MS, () => this.#departures.makeRoomIfNeeded());
  }

  #healAll(): void {
    for (const heal of [...this.#heals]) heal();
    this.#heals.clear();
    const { superHosts, dataHosts, clientHosts } = this.#cluster;
    for (const { proc } of [...superHosts, ...dataHosts, ...clientHosts]) proc?.whenUsed(Number.POSITIVE_INFINITY, () => {});
  }

  /** Ends the faults in progress, and leaves out those of the next moments. The links stay good. */
  #calm(forMs: number): void {
    this.#calmUntilMs = this.#cluster.runtime.clock.monotonicMs() + forMs;
    this.#healAll();
    this.network.begin(GOOD_LINKS);
  }

  /** Gives the new SuperNode a moment to serve. */
  #repeatLostSteps(): void {
    const isLost = MAP_LOSSES.some((kind) => this.#counts.has(kind));
    if (!isLost) return;
    for (let count = 1; count <= LOOKS; count += 1)
      this.#cluster.runtime.timers.after(count * LOOK_MS, () => this.#departures.repeatLost());
  }

  #carryOut(fault: PlannedFault): void {
    if (this.#over || this.#cluster.runtime.clock.monotonicMs() < this.#calmUntilMs) return;
    this.#trace.event(`fault ${fault.index}: ${fault.kind} for ${fault.forMs.toFixed(0)} ms`);
    this.#counts.set(fault.kind, (this.#counts.get(fault.kind) ?? 0) + 1);
    const undo = this.#inject[fault.kind](fault);
    if (undo === undefined) return;
    const heal = (): void => {
      if (!this.#heals.delete(heal)) return;
      this.#trace.event(`fault ${fault.index} ends`);
      undo();
    };
    this.#heals.add(heal);
    this.#cluster.runtime.timers.after(fault.forMs, heal);
  }
}
