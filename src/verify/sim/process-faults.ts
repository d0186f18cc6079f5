/** Processes that die, freeze, or come and go, and clocks that are wrong. */

import { HOUR_MS } from "../../core/base/units.ts";
import { VOTING_MACHINES_MIN } from "../../core/cluster/time/agreement.ts";
import type { Clock, Timers } from "../../core/ports.ts";
import type { DataHost, Death, Host, SimCluster } from "./cluster.ts";
import type { Heal, Inject } from "./network-faults.ts";
import { type PlannedFault, pick } from "./plan.ts";

/** A machine that starts alone with a clock a few weeks ahead believes that it was off, so the forward jumps are longer. */
const WRONG_BY_DAYS = [-19_000, -365, -1, 100, 365, 20_000];
/** A process uses its ports a few hundred times per second. */
export const USES_MAX = 200;

export class ProcessFaults {
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  dataHost(choice: number): DataHost {
    return pick(this.#cluster.dataHosts, choice);
  }

  /** As many DataNodes as reads can do without, which are next to each other or spread out. */
  dispensableHosts(first: number, spread: number): readonly DataHost[] {
    const { dataHosts, map } = this.#cluster;
    const others = [...dataHosts];
    const count = Math.min(map.policy.n - map.policy.r, dataHosts.length);
    return Array.from({ length: count }, (_, at) =>
      others.splice(Math.floor(((first + at * spread) % 1) * others.length), 1),
    ).flat();
  }

  restart(host: DataHost): void {
    if (host.proc === undefined) this.#cluster.startDataNode(host);
  }

  freeze(host: Host): Heal | undefined {
    if (host.proc === undefined) return undefined;
    this.#cluster.freeze(host);
    return () => this.#cluster.thaw(host);
  }

  readonly inject = {
    crash: ({ choices: [whom] }) => this.#die(this.dataHost(whom), "kill"),
    "power-loss": ({ choices: [whom] }) => this.#die(this.dataHost(whom), "power"),
    "death-at-await": ({ forMs, choices: [whom, when, how] }) => {
      const host = this.dataHost(whom);
      host.proc?.whenUsed(1 + Math.floor(when * USES_MAX), () => {
        this.#cluster.kill(host, how < 0.5 ? "kill" : "power");
        this.#cluster.runtime.timers.after(forMs, () => this.restart(host));
      });
      return undefined;
    },
    "restart-all": ({ choices: [how] }) => {
      const { dataHosts } = this.#cluster;
      for (const host of dataHosts) this.#cluster.kill(host, how < 0.5 ? "kill" : "power");
      return () => {
        for (const host of dataHosts) this.restart(host);
      };
    },
    outage: ({ choices: [first, spread, how, others] }) => {
      const failed = this.dispensableHosts(first, spread);
      // In a crash of the whole machine, the other DataNodes lose their newest chosen marks.
      const struck = others < 0.5 ? failed : [...this.#cluster.dataHosts];
      for (const host of struck) this.#cluster.kill(host, how < 0.5 ? "kill" : "power");
      for (const host of struck) if (!failed.includes(host)) this.restart(host);
      return () => {
        for (const host of failed) this.restart(host);
      };
    },
    freeze: ({ choices: [whom] }) => this.freeze(this.dataHost(whom)),
    flap: (fault) => (fault.choices[1] < 0.7 ? this.#dieRepeatedly(fault) : this.#vanishRepeatedly(fault)),
    "client-death": ({ choices: [whom, when] }) => {
      const host = this.#clientHost(whom);
      host?.proc?.whenUsed(1 + Math.floor(when * 60), () => this.#cluster.kill(host, "kill"));
      return undefined;
    },
    "client-freeze": ({ choices: [whom] }) => {
      const host = this.#clientHost(whom);
      return host && this.freeze(host);
    },
    "client-cut": ({ index, choices: [whom] }) => {
      const { cuts, hostNames } = this.#cluster;
      const host = this.#clientHost(whom);
      if (host === undefined) return undefined;
      cuts.cutHost(host.name, `fault ${index}`, hostNames);
      return () => cuts.healHost(host.name, `fault ${index}`);
    },
    "clock-jump": ({ choices: [whom, how] }) => {
      pick(this.#clocks(), whom).skewMs += (how - 0.5) * 10 * HOUR_MS;
      return undefined;
    },
    "clock-drift": ({ choices: [whom, how] }) => {
      pick(this.#clocks(), whom).driftShare = (how - 0.5) * 4_000;
      return undefined;
    },
    // P59: at most a minority of the machines has a wrong clock. Of one or two machines, all may have one.
    "wrong-clock": ({ choices: [whom, how] }) => {
      const walls = [...new Set(this.#cluster.dataHosts.map(({ wall }) => wall))];
      const wall = pick(walls.length < 3 ? walls : walls.slice(0, Math.floor((walls.length - 1) / 2)), whom);
      // A new cluster takes its first time from its clocks, so one of them has to be right until a disk has stored a time.
      const isNew = this.#cluster.dataHosts.every(({ disk }) => disk.store.diskState.writtenAtMs === 0);
      if (isNew && walls.every((other) => other === wall || other.skewMs !== 0)) return undefined;
      wall.skewMs = pick(WRONG_BY_DAYS, how) * 24 * HOUR_MS;
      return () => {
        wall.skewMs = 0;
      };
    },
    // P59: the virtual machines of a small cluster stand still. Hours pass, which only their wall clocks show afterwards.
    "vm-pause": ({ choices: [how] }) => {
      const { dataHosts, runtime } = this.#cluster;
      if (new Set(dataHosts.map(({ wall }) => wall)).size >= VOTING_MACHINES_MIN) return undefined;
      const thaws = dataHosts.map((host) => this.freeze(host));
      return () => {
        runtime.wallSkewMs += Math.round(how * 72 * HOUR_MS);
        for (const thaw of thaws) thaw?.();
      };
    },
  } satisfies Readonly<Record<string, Inject>>;

  #clientHost(choice: number): Host | undefined {
    const living = this.#cluster.clientHosts.filter(({ proc }) => proc !== undefined);
    return living.length === 0 ? undefined : pick(living, choice);
  }

  #die(host: DataHost, death: Death): Heal {
    this.#cluster.kill(host, death);
    return () => this.restart(host);
  }

  #clocks() {
    const { superHosts, dataHosts, clientHosts } = this.#cluster;
    return [...superHosts, ...dataHosts, ...clientHosts].map(({ wall }) => wall);
  }

  /** The process dies and restarts, sometimes too fast for the SuperNode to notice. */
  #dieRepeatedly({ choices: [whom, , awayShare, presentShare], forMs }: PlannedFault): Heal {
    const host = this.dataHost(whom);
    const [awayMs, presentMs] = [10 + 200 * awayShare, 50 + 500 * presentShare];
    return repeatedly(this.#cluster.runtime, awayMs, presentMs, forMs, {
      go: () => this.#cluster.kill(host, "kill"),
      come: () => this.restart(host),
    });
  }

  /** The SuperNode receives no heartbeats for long enough to suspect the node, then some for a moment, and so on. */
  #vanishRepeatedly(fault: PlannedFault): Heal {
    const { name } = this.dataHost(fault.choices[0]);
    const { superHost, cuts } = this.#cluster;
    const reason = `fault ${fault.index}`;
    return repeatedly(this.#cluster.runtime, 2_200 + 400 * fault.choices[2], 600, 3 * fault.forMs, {
      go: () => cuts.cutBoth(name, superHost.name, reason),
      come: () => cuts.healAll(reason),
    });
  }
}

/** Alternates between `go` and `come` for `forMs`. The returned function ends this, with `come` as the last step. */
function repeatedly(
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
  awayMs: number,
  presentMs: number,
  forMs: number,
  { go, come }: { readonly go: () => void; readonly come: () => void },
): () => void {
  const endMs = clock.monotonicMs() + forMs;
  let ended = false;
  const step = (): void => {
    if (ended || clock.monotonicMs() >= endMs) return;
    go();
    timers.after(awayMs, () => {
      if (ended) return;
      come();
      timers.after(presentMs, step);
    });
  };
  step();
  return () => {
    ended = true;
    come();
  };
}
