/** A SuperNode that dies, loses its state, runs twice, or goes back to an older state, and what its operator does then. */
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Death, SimCluster } from "./cluster.ts";
import type { CopiedDisks } from "./copied-disks.ts";
import type { Heal, Inject, NetworkFaults } from "./network-faults.ts";
import type { PlannedFault } from "./plan.ts";
import { type ProcessFaults, USES_MAX } from "./process-faults.ts";

/** How long after a SuperNode has ended its operator looks at the alarms of the one that remains. */
const ALARM_READ_MS = 1_000;

export class SuperNodeFaults {
  readonly #cluster: SimCluster;
  readonly #processes: ProcessFaults;
  readonly #network: NetworkFaults;
  readonly #copied: CopiedDisks;
  #over = false;

  constructor(cluster: SimCluster, processes: ProcessFaults, network: NetworkFaults, copied: CopiedDisks) {
    this.#cluster = cluster;
    this.#processes = processes;
    this.#network = network;
    this.#copied = copied;
  }

  readonly inject = {
    "supernode-crash": ({ choices: [how] }) => this.#die(how < 0.5 ? "kill" : "power"),
    "catalogue-loss": () => {
      const heal = this.#die("kill");
      this.#cluster.superHost.catalogue.clear();
      return heal;
    },
    "supernode-loss": (fault) => this.#loseSuperNode(fault),
    "supernode-copy": ({ forMs, choices: [how, when] }) => {
      const { superHost } = this.#cluster;
      if (superHost.superNode === undefined) return undefined;
      const isFrozen = how < 0.6;
      const back = isFrozen ? this.#processes.freeze(superHost) : this.#die("kill");
      this.#copied.runSuperNodeTwice(when * forMs);
      return back;
    },
    "supernode-older": ({ forMs, choices: [how] }) => {
      const { superHost, runtime } = this.#cluster;
      const { map } = superHost.maps;
      runtime.timers.after(forMs, () => {
        if (map === undefined || this.#over) return;
        this.#cluster.kill(superHost, how < 0.5 ? "kill" : "power");
        superHost.maps.map = map;
        superHost.isPutBack = true;
        this.#cluster.startSuperNode(superHost);
      });
      return undefined;
    },
  } satisfies Readonly<Record<string, Inject>>;

  #die(death: Death): Heal {
    const { superHost } = this.#cluster;
    this.#cluster.kill(superHost, death);
    return () => {
      if (superHost.proc === undefined) this.#cluster.startSuperNode(superHost);
    };
  }

  /**
   * The SuperNode's state is lost, or its operator thinks so. A new SuperNode is started, from one DataNode or from all, with or
   * without a backup. The old one may still run, or come back later with its old disk. The new one may die at any await, or may
   * reach only one DataNode for a while.
   */
  #loseSuperNode({ index, forMs, choices: [whom, how, when, old] }: PlannedFault): Heal {
    const cluster = this.#cluster;
    const before = cluster.superHost;
    if (old < 0.6) cluster.kill(before, old < 0.3 ? "kill" : "power");
    const known = this.#processes.dataHost(whom).name;
    const addresses = how < 0.5 ? [`${known}:1`] : this.#addresses();
    const host = cluster.replaceSuperNode(addresses, how % 0.5 < 0.15 ? cluster.firstMap : undefined);
    if (when < 0.4) {
      host.proc?.whenUsed(1 + Math.floor(when * USES_MAX), () => {
        cluster.kill(host, "kill");
        cluster.runtime.timers.after(forMs, () => {
          if (host.proc === undefined) cluster.startSuperNode(host);
        });
      });
    }
    const reason = `fault ${index}`;
    if (when > 0.6)
      for (const other of this.#network.others(host.name)) if (other !== known) cluster.cuts.cutBoth(host.name, other, reason);
    return () => {
      cluster.cuts.healAll(reason);
      if (before.proc === undefined && old % 0.3 < 0.2) cluster.startSuperNode(before);
    };
  }

  /**
   * A SuperNode has ended by itself. After the faults, there may be none left, because one was replaced by another that died
   * during its recovery. Then the operator starts a new one.
   */
  ended(): void {
    if (!this.#over) return;
    if (this.#cluster.superHosts.every(({ proc }) => proc === undefined)) this.#cluster.replaceSuperNode(this.#addresses());
    // New DataNodes may still wait for the SuperNode that ended. The operator gives them the address of the present one.
    for (const host of this.#cluster.dataHosts) {
      if (host.proc === undefined || host.disk.store.diskState.map !== undefined) continue;
      this.#cluster.kill(host, "kill");
      this.#cluster.startDataNode(host);
    }
    this.#cluster.runtime.timers.after(ALARM_READ_MS, () => void this.#readAlarms());
  }

  /**
   * DataNodes may have promised to follow the SuperNode that ended, and never got a map from it. The remaining SuperNode cannot
   * use them (P36). Its operator replaces it only if it raises the alarm that says so.
   */
  async #readAlarms(): Promise<void> {
    const status = await this.#cluster.superHost.superNode?.status({ eventual: true }).catch(ignoreFailure);
    if (status?.raised.some(({ alarm }) => alarm.kind === "elsewhere")) this.replaceBrokenOff();
  }

  /** The faults are over. */
  end(): void {
    this.#over = true;
  }

  /**
   * Restarts recoveries that are still in progress. The only DataNode that an operator knew may have been wiped, and may now wait
   * for the very SuperNode that asks it.
   */
  completeRecoveries(): void {
    for (const host of this.#cluster.superHosts) if (host.superNode === undefined) this.#cluster.kill(host, "kill");
    this.#cluster.superHost.recoverFrom = this.#addresses();
    this.replaceBrokenOff();
    if (this.#cluster.superHost.proc === undefined) this.#cluster.startSuperNode();
  }

  /**
   * If a DataNode follows a SuperNode whose recovery was interrupted, the current SuperNode raises an alarm, and its operator
   * replaces it with a new one. This is called at the end of the faults, and again when no DataNode can still begin to follow.
   */
  replaceBrokenOff(): void {
    if (!this.#isFollowerStranded()) return;
    for (const host of this.#cluster.superHosts) if (host.proc !== undefined) this.#cluster.kill(host, "kill");
    this.#cluster.replaceSuperNode(this.#addresses());
  }

  /** Operations may wait for a DataNode that was down during the last recovery, and follows a higher generation. */
  watchAlarms(): void {
    if (this.#isFollowerStranded()) void this.#readAlarms();
  }

  /** Whether a DataNode refuses the maps of the current SuperNode, and no recovery is in progress that could change this. */
  #isFollowerStranded(): boolean {
    const { superHosts, superHost, dataHosts } = this.#cluster;
    if (superHosts.some(({ proc, superNode }) => proc !== undefined && superNode === undefined)) return false;
    const { generation = 0, lives = [] } = superHost.maps.map ?? {};
    return dataHosts.some(({ disk }) => {
      const { map, followed } = disk.store.diskState;
      if (followed === undefined || followed.generation < generation) return false;
      if (followed.generation > generation) return true;
      if (followed.isRecovery && (map?.generation ?? 0) < generation) return false; // it takes any map of this generation (P17)
      return !lives.some(({ id }) => id === followed.incarnation);
    });
  }

  #addresses(): readonly string[] {
    return this.#cluster.dataHosts.map(({ name }) => `${name}:1`);
  }
}
