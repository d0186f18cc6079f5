/**
 * An operator upgrades the machines to the next store level, in any order and with any pauses (P45). The old release is this
 * program with a lower level, so the run checks that the levels stay apart, and that nothing is lost between them.
 */
import { STORE_LEVEL } from "../../core/cluster/levels/store-level.ts";
import type { Host, SimCluster } from "./cluster.ts";
import type { Inject } from "./network-faults.ts";
import { pick } from "./plan.ts";
import type { Trace } from "./trace.ts";

/** The most servers that one step upgrades, as a machine with several does. */
const STEP_SERVERS_MAX = 3;
/** The share of a fault's time for which an upgraded server is off. */
const OFF_SHARE = 0.1;

function isOld({ storeLevel }: Host): boolean {
  return storeLevel < STORE_LEVEL;
}

export class Upgrades {
  readonly #cluster: SimCluster;
  readonly #trace: Trace;

  constructor(cluster: SimCluster, trace: Trace) {
    this.#cluster = cluster;
    this.#trace = trace;
  }

  readonly inject = {
    upgrade: ({ forMs, choices: [whom, count, client] }) => {
      const cluster = this.#cluster;
      const { random, timers } = cluster.runtime;
      for (let left = 1 + Math.floor(count * STEP_SERVERS_MAX); left > 0 && this.#oldServers().length > 0; left -= 1) {
        const host = pick(this.#oldServers(), (whom * left) % 1);
        this.#install(host);
        timers.after(OFF_SHARE * forMs, () => this.#start(host));
      }
      cluster.clientLevel = () => STORE_LEVEL - Number(random.unit() < 0.3);
      if (client < 0.5 && this.#oldClients().length > 0) this.#install(pick(this.#oldClients(), 2 * client));
      return undefined;
    },
  } satisfies Readonly<Record<string, Inject>>;

  /** Upgrades whatever is left. The caller starts the servers, and the workload its clients. */
  end(): void {
    this.#cluster.clientLevel = () => STORE_LEVEL;
    for (const host of [...this.#oldServers(), ...this.#oldClients()]) this.#install(host);
  }

  #oldServers(): readonly Host[] {
    return [...this.#cluster.superHosts, ...this.#cluster.dataHosts].filter(isOld);
  }

  /** The clients of the workload, which are replaced when they die. */
  #oldClients(): readonly Host[] {
    return this.#cluster.clientHosts.filter((host) => isOld(host) && host.proc !== undefined && /^client-\d/.test(host.name));
  }

  #install(host: Host): void {
    this.#trace.event(`${host.name} is upgraded`);
    host.storeLevel = STORE_LEVEL;
    this.#cluster.kill(host, "kill");
  }

  #start(host: Host): void {
    const cluster = this.#cluster;
    if (host.proc !== undefined) return;
    for (const one of cluster.superHosts) if (one === host) cluster.startSuperNode(one);
    for (const one of cluster.dataHosts) if (one === host) cluster.startDataNode(one);
  }
}
