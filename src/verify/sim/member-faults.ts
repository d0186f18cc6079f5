/** DataNodes that join and leave, and operators who change the quorum. */

import { messageOf } from "../../core/base/errors.ts";
import { REPLICAS_MAX } from "../../core/limits.ts";
import type { DataHost, SimCluster } from "./cluster.ts";
import type { Departures } from "./departures.ts";
import type { DiskFaults } from "./disk-faults.ts";
import type { Inject } from "./network-faults.ts";
import type { PlannedFault } from "./plan.ts";
import type { ProcessFaults } from "./process-faults.ts";
import { exile, MAJORITY, openRift } from "./rift.ts";
import type { Trace } from "./trace.ts";

/** Maximum number of DataNodes that join in one run. */
const JOINS_MAX = 3;
/** The number of bits that flip before N is lowered, and the choices with which `anyQuorum` gives one copy. */
const FLIPS = 16;
const ONE_COPY: PlannedFault["choices"] = [0, 0, 0, 1];

export class MemberFaults {
  readonly #cluster: SimCluster;
  readonly #trace: Trace;
  readonly #processes: ProcessFaults;
  readonly #departures: Departures;
  readonly #disks: DiskFaults;
  joins = 0;
  #hasLowered = false;

  constructor(cluster: SimCluster, trace: Trace, processes: ProcessFaults, departures: Departures, disks: DiskFaults) {
    this.#cluster = cluster;
    this.#trace = trace;
    this.#processes = processes;
    this.#departures = departures;
    this.#disks = disks;
  }

  readonly inject = {
    join: () => {
      if (this.joins >= JOINS_MAX) return undefined;
      this.joins += 1;
      this.#cluster.startDataNode(this.#cluster.addDataHost());
      return undefined;
    },
    drain: ({ forMs, choices: [whom, how] }) => {
      this.#departures.drain(this.#processes.dataHost(whom), forMs, how);
      return undefined;
    },
    dead: ({ forMs, choices: [whom] }) => this.#dieForGood(this.#processes.dataHost(whom), forMs),
    loss: (fault) => this.#loseAtOnce(fault),
    away: ({ choices: [whom] }) => {
      this.#departures.leave(this.#processes.dataHost(whom));
      return undefined; // it returns when the faults end
    },
    quorum: ({ choices }) => {
      this.#setQuorum(choices);
      return undefined;
    },
    "last-copy": (fault) => this.#damageAndKeepOneCopy(fault),
    rift: (fault) => openRift(this.#cluster, fault, () => this.#setQuorum(MAJORITY)),
    exile: (fault) => exile(this.#cluster, fault, () => this.#setQuorum(MAJORITY)),
  } satisfies Readonly<Record<string, Inject>>;

  /** An operator asks for any legal quorum, with at most as many replicas as there are members, or one more. */
  #setQuorum(choices: PlannedFault["choices"]): void {
    const { superNode } = this.#cluster.superHost;
    const { nodes, policy } = this.#cluster.map;
    if (superNode === undefined) return;
    const { n, w, r } = anyQuorum(choices, policy.n, nodes.length);
    if (this.#disks.lost > this.#disks.mayLose([{ n, w, r }])) return;
    superNode.setQuorum({ n, w, r, name: "custom", dryRun: false }).then(
      ({ partitions }) => this.#trace.event(`the quorum is to be n=${n} w=${w} r=${r}: ${partitions} partitions change`),
      (error) => this.#trace.event(`n=${n} w=${w} r=${r} is refused: ${messageOf(error)}`),
    );
  }

  /** This happens once in a run, because a copy that is damaged after its verification may be the last one (P65). */
  #damageAndKeepOneCopy(fault: PlannedFault): undefined {
    if (this.#hasLowered) return undefined;
    this.#hasLowered = true;
    for (let flip = 0; flip < FLIPS; flip += 1)
      this.#disks.inject["bit-flip"]({ ...fault, choices: [fault.choices[0], flip / FLIPS, flip / FLIPS, 0] });
    this.#setQuorum(ONE_COPY);
    return undefined;
  }

  /** As many disks as the layout allows are lost at once. Their operator adds new ones, and never accepts a loss. */
  #loseAtOnce({ forMs, choices: [first, spread] }: PlannedFault): undefined {
    const { lost, damaged, quorums } = this.#disks;
    const hosts = this.#processes.dispensableHosts(first, spread);
    if (lost + hosts.length > this.#disks.mayLose(quorums) || damaged.size > 0) return undefined;
    for (const host of hosts) {
      this.#departures.lose(host, forMs);
      this.#cluster.startDataNode(this.#cluster.addDataHost());
    }
    return undefined;
  }

  #dieForGood(host: DataHost, sayAfterMs: number): undefined {
    const { lost, damaged, quorums } = this.#disks;
    if (lost >= this.#disks.mayLose(quorums) || damaged.size > 0) return undefined;
    this.#departures.die(host, sayAfterMs);
    return undefined;
  }
}

/**
 * Returns any legal quorum. `now` is the current number of replicas, which is often kept. Otherwise there are at most as many
 * replicas as `members`, or one more.
 */
export function anyQuorum([size, write, read, same]: PlannedFault["choices"], now: number, members: number) {
  const n = same < 0.6 ? now : 1 + Math.floor(size * Math.min(REPLICAS_MAX, members + 1));
  const w = 1 + Math.floor(write * n);
  const least = n - w + 1;
  const r = read < 0.6 ? least : least + Math.floor(((read - 0.6) / 0.4) * w);
  return { n, w, r };
}
