/** Faults of the network: links that are cut in one or both directions, lose messages, or are slow. */
import type { Link } from "../../adapters/transport/memory/network.ts";
import type { SimCluster } from "./cluster.ts";
import { type PlannedFault, pick } from "./plan.ts";
import { GOOD_LINKS, type LinkQuality } from "./recipes.ts";

/** Longer than a DataNode takes to start. */
const STEADY_MS = 1_000;

/** Undoes a fault. */
export type Heal = () => void;
export type Inject = (fault: PlannedFault) => Heal | undefined;

export class NetworkFaults {
  readonly #cluster: SimCluster;
  /** The quality of all links, unless a fault changes it. */
  #quality: LinkQuality;
  #over = false;

  constructor(cluster: SimCluster, quality: LinkQuality) {
    this.#cluster = cluster;
    this.#quality = quality;
  }

  /** Gives all links this quality. */
  begin(quality: LinkQuality): void {
    this.#quality = quality;
    const { hostNames, network } = this.#cluster;
    for (const from of hostNames) for (const to of hostNames) this.#spoil(network.link(from, to), quality);
  }

  end(quality: LinkQuality): void {
    this.#over = true;
    this.begin(quality);
  }

  /** Gives the links of a new machine the same quality. */
  joined({ name }: { readonly name: string }): void {
    if (this.#over) return;
    for (const other of this.#cluster.hostNames) {
      this.#spoil(this.#cluster.network.link(name, other), this.#quality);
      this.#spoil(this.#cluster.network.link(other, name), this.#quality);
    }
  }

  #spoil(link: Link, { dropShare, duplicateShare, slowShare, slowMs }: LinkQuality): void {
    const { random } = this.#cluster.runtime;
    link.dropShare = dropShare;
    link.duplicateShare = duplicateShare;
    link.delayMs = () => 0.05 + 0.3 * random.unit() + (random.unit() < slowShare ? random.unit() * slowMs : 0);
  }

  /** For a moment, this machine's links lose and delay nothing. */
  steady(name: string): void {
    const { network, runtime } = this.#cluster;
    const links = this.others(name).flatMap((other) => [network.link(name, other), network.link(other, name)]);
    for (const link of links) this.#spoil(link, GOOD_LINKS);
    runtime.timers.after(STEADY_MS, () => {
      for (const link of links) this.#spoil(link, this.#quality);
    });
  }

  #dataHost(choice: number): string {
    return pick(this.#cluster.dataHosts, choice).name;
  }

  others(name: string): readonly string[] {
    return this.#cluster.hostNames.filter((other) => other !== name);
  }

  /** Cuts links under this fault's own key, so that undoing the fault does not restore links that another fault cut. */
  #cutting(fault: PlannedFault, cut: (reason: string) => void): Heal {
    const reason = `fault ${fault.index}`;
    cut(reason);
    return () => this.#cluster.cuts.healAll(reason);
  }

  readonly inject = {
    isolate: (fault: PlannedFault) => {
      const name = this.#dataHost(fault.choices[0]);
      return this.#cutting(fault, (reason) => {
        for (const other of this.others(name)) this.#cluster.cuts.cutBoth(name, other, reason);
      });
    },
    "one-way": (fault: PlannedFault) => {
      const [from, to] = this.#pair(fault);
      const all = fault.choices[2] < 0.3;
      return this.#cutting(fault, (reason) => {
        for (const other of all ? this.others(from) : [to]) this.#cluster.cuts.cut(from, other, reason);
      });
    },
    "two-way": (fault: PlannedFault) => {
      const [from, to] = this.#pair(fault);
      return this.#cutting(fault, (reason) => this.#cluster.cuts.cutBoth(from, to, reason));
    },
    split: (fault: PlannedFault) => {
      const names = this.#cluster.hostNames;
      const side = (name: string): boolean => Bun.hash.xxHash32(`${name} ${fault.choices[0]}`) % 2 === 0;
      return this.#cutting(fault, (reason) => {
        for (const a of names) for (const b of names) if (side(a) && !side(b)) this.#cluster.cuts.cutBoth(a, b, reason);
      });
    },
    swizzle: (fault: PlannedFault) => this.#swizzle(fault),
    "supernode-cut": (fault: PlannedFault) => {
      const { name } = this.#cluster.superHost;
      const all = fault.choices[0] < 0.5;
      const others = all ? this.others(name) : [this.#dataHost(fault.choices[1])];
      return this.#cutting(fault, (reason) => {
        for (const other of others) this.#cluster.cuts.cutBoth(name, other, reason);
      });
    },
    // Clients still reach the SuperNode, whose list of files falls behind.
    "catalogue-cut": (fault: PlannedFault) => {
      const { superHost, dataHosts, cuts } = this.#cluster;
      return this.#cutting(fault, (reason) => {
        for (const { name } of dataHosts) cuts.cutBoth(superHost.name, name, reason);
      });
    },
    "slow-link": (fault: PlannedFault) =>
      this.#linkFault(fault, (link) => {
        const before = link.delayMs;
        link.delayMs = () => before() + 20 + 200 * fault.choices[3];
      }),
    "lossy-link": (fault: PlannedFault) =>
      this.#linkFault(fault, (link) => {
        link.dropShare = 0.2 + 0.6 * fault.choices[3];
      }),
  } satisfies Readonly<Record<string, Inject>>;

  /** A DataNode and another host, in either order. */
  #pair({ choices: [one, other, , order] }: PlannedFault): readonly [string, string] {
    const name = this.#dataHost(one);
    const second = pick(this.others(name), other);
    return order < 0.5 ? [name, second] : [second, name];
  }

  #linkFault(fault: PlannedFault, spoil: (link: Link) => void): Heal {
    const [from, to] = this.#pair(fault);
    const links = [this.#cluster.network.link(from, to), this.#cluster.network.link(to, from)];
    for (const link of links) spoil(link);
    return () => {
      for (const link of links) this.#spoil(link, this.#quality);
    };
  }

  /** Cuts a host's links one by one, and restores them in another order. */
  #swizzle(fault: PlannedFault): Heal {
    const { cuts, runtime } = this.#cluster;
    const name = this.#dataHost(fault.choices[0]);
    const reason = `fault ${fault.index}`;
    const ordered = (salt: number): readonly string[] =>
      this.others(name).toSorted((a, b) => Bun.hash.xxHash32(`${a} ${salt}`) - Bun.hash.xxHash32(`${b} ${salt}`));
    const stepMs = fault.forMs / (2 * this.others(name).length);
    ordered(fault.choices[1]).forEach((other, i) => {
      runtime.timers.after(i * stepMs, () => {
        if (!this.#over) cuts.cutBoth(name, other, reason);
      });
    });
    ordered(fault.choices[2]).forEach((other, i) => {
      runtime.timers.after(fault.forMs / 2 + i * stepMs, () => {
        cuts.heal(name, other, reason);
        cuts.heal(other, name, reason);
      });
    });
    return () => cuts.healAll(reason);
  }
}
