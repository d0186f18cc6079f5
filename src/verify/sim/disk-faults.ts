/** Disks that are slow, full, damaged, wiped, copied, or put back to an older state. */

import { assert } from "../../core/base/errors.ts";
import { chunkPartitionOf, configurationOf, partitionOf } from "../../core/cluster/map/map.ts";
import type { Configuration } from "../../core/wire/generated/messages.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import type { DataHost, SimCluster } from "./cluster.ts";
import type { CopiedDisks } from "./copied-disks.ts";
import type { Departures } from "./departures.ts";
import type { Disk } from "./disk.ts";
import type { ClusterShape } from "./first-map.ts";
import { holdContent } from "./invariants/thin-rows.ts";
import type { Heal, Inject, NetworkFaults } from "./network-faults.ts";
import { type PlannedFault, pick } from "./plan.ts";
import type { ProcessFaults } from "./process-faults.ts";
import { damageableHeads, possibleLosses } from "./row-loss.ts";
import type { Trace } from "./trace.ts";

/** The share of the flipped bits that hit a head instead of content. */
const HEAD_SHARE = 0.35;
const REACHES_LOOK_MS = 50;
const REACHES_LOOKS = 40;

interface DiskFaultsParts {
  readonly cluster: SimCluster;
  readonly trace: Trace;
  readonly processes: ProcessFaults;
  readonly network: NetworkFaults;
  readonly departures: Departures;
  readonly copied: CopiedDisks;
  /** The run has faults after which a SuperNode may have to recover its map from the DataNodes. */
  readonly recoversMaps: boolean;
  /** How many disks may be lost as far as erasure codes are concerned. */
  readonly stripesSurvive: () => number;
  /** Injects a fault of another kind. */
  readonly inject: (kind: "freeze" | "isolate" | "crash" | "supernode-cut" | "split", fault: PlannedFault) => Heal | undefined;
}

type Quorum = Pick<ClusterShape, "n" | "w" | "r">;

export class DiskFaults {
  readonly #cluster: SimCluster;
  readonly #processes: ProcessFaults;
  readonly #parts: DiskFaultsParts;
  /** Disks with damaged bytes. There is never more than one, so that good copies remain. */
  readonly damaged = new Set<Disk>();
  wipes = 0;

  constructor(parts: DiskFaultsParts) {
    this.#parts = parts;
    this.#cluster = parts.cluster;
    this.#processes = parts.processes;
  }

  /** Number of disks whose contents are permanently lost. */
  get lost(): number {
    return this.wipes + this.#parts.departures.dead.size;
  }

  readonly inject = {
    "slow-disk": ({ choices: [whom, how] }) => {
      const { disk } = this.#processes.dataHost(whom);
      disk.slowness = 10 + 500 * how;
      return () => {
        disk.slowness = 1;
      };
    },
    "cold-disk": ({ choices: [whom, how] }) => {
      const { disk } = this.#processes.dataHost(whom);
      disk.prefetchMsMax = 10 + 500 * how;
      return () => {
        disk.prefetchMsMax = 0;
      };
    },
    "full-disk": ({ choices: [whom, how] }) => {
      const { disk } = this.#processes.dataHost(whom);
      const { store, files } = disk;
      store.bytesMax = store.usage().bytes + Math.floor(how * 500);
      if (how < 0.5) files.bytesMax = 0;
      return () => {
        store.bytesMax = Number.POSITIVE_INFINITY;
        files.bytesMax = Number.MAX_SAFE_INTEGER;
      };
    },
    "bit-flip": (fault) => this.#flipBit(fault),
    "row-loss": (fault) => this.#loseRows(fault),
    wipe: ({ choices: [whom] }) => this.#wipe(this.#processes.dataHost(whom)),
    "copied-disk": (fault) => this.#runTwice(fault),
    "older-disk": (fault) => this.#putBack(fault),
  } satisfies Readonly<Record<string, Inject>>;

  /**
   * Damages one byte. Only one disk per run is damaged, and only if there is another copy: if a single replica has accepted a
   * value, a read may have returned it, and nothing could restore it. Copies on replicas that are leaving do not count, because
   * they will be dropped. Nor do those of a partition that is moving from a single replica: the move may be taken back.
   */
  #flipBit({ choices: [whom, which, where, what] }: PlannedFault): undefined {
    const [bad] = this.damaged;
    const disk = bad ?? this.#processes.dataHost(whom).disk;
    if (what < HEAD_SHARE && this.#damageHead(disk, which)) return undefined;
    const { map } = this.#cluster;
    const staying = ({ sets }: Configuration) =>
      sets[0]?.nodes.length === 1 && sets.length > 1 ? [] : (sets.at(-1)?.nodes ?? []);
    const others = (partition: number): readonly Disk[] =>
      staying(configurationOf(map, partition))
        .map((node) => this.#cluster.diskOfNode(node))
        .filter((other) => other !== undefined)
        .filter((other) => other !== disk && !other.store.isFlushing);
    const chunks = disk.files
      .names()
      .filter((name) => !isShardName(name))
      .filter((chunk) => others(chunkPartitionOf(map, chunk)).some(({ files }) => files.names().includes(chunk)));
    const inline = disk.store.rows
      .paths()
      .flatMap((path) => disk.store.rows.contents(path).map((operationId) => ({ path, random: operationId })))
      .filter(({ path, random }) => holdContent(others(partitionOf(map, path)), path, random));
    if (chunks.length + inline.length === 0) return undefined;
    this.damaged.add(disk);
    const at = Math.floor(which * (chunks.length + inline.length));
    const chunk = chunks[at];
    if (chunk !== undefined) disk.files.flipBit(chunk, Math.floor(where * 64));
    else {
      const copy = pick(inline, which);
      disk.store.rows.flipBit(copy.path, copy.random, Math.floor(where * 16));
    }
    return undefined;
  }

  /** Returns false if the disk has no head that the others could repair. */
  #damageHead(disk: Disk, which: number): boolean {
    const paths = damageableHeads(disk, this.#cluster);
    if (paths.length === 0) return false;
    const path = pick(paths, which);
    this.#parts.trace.event(`the head of ${path} is damaged on ${disk.key}`);
    this.damaged.add(disk);
    return disk.store.rows.damageHead(path);
  }

  /** Loses one to three rows of the damaged disk, while its process is dead. */
  #loseRows({ choices: [whom, how, which] }: PlannedFault): Heal | undefined {
    const [bad] = this.damaged;
    const host = this.#cluster.dataHosts.find(({ disk }) => disk === bad) ?? this.#processes.dataHost(whom);
    this.#cluster.kill(host, how < 0.5 ? "kill" : "power");
    for (let count = 0; count < 1 + (Math.floor(how * 6) % 3); count += 1) {
      const losses = possibleLosses(host.disk, this.#cluster);
      if (losses.length === 0) break;
      const { what, of, lose } = pick(losses, (which * (1 + count * Math.PI)) % 1);
      this.#parts.trace.event(`${host.name} loses ${what}`);
      this.damaged.add(host.disk);
      host.disk.lost.add(of);
      lose();
    }
    return () => this.#processes.restart(host);
  }

  /**
   * How many disks may be permanently lost under all these quorums. Losing N - max(R, W) still leaves quorums. More may be lost
   * if the operator declares them all dead: then one replica of every write quorum must live, and one of any N-R+1 that decided a
   * read. A SuperNode that recovers its map knows of no declaration, and needs quorums.
   */
  mayLose(quorums: readonly Quorum[]): number {
    const allDeclared = this.wipes === 0 && !this.#parts.recoversMaps;
    const spares = quorums.map(({ n, w, r }) => (allDeclared ? Math.min(w, n - r + 1) - 1 : n - Math.max(r, w)));
    return Math.min(...spares, this.#parts.stripesSurvive());
  }

  /** The quorums that replicas use now, and the one that was requested last. */
  get quorums(): readonly Quorum[] {
    const { policy, partitions } = this.#cluster.map;
    return [policy, ...partitions.flatMap(({ sets }) => sets.map(({ nodes, w, r }) => ({ n: nodes.length, w, r })))];
  }

  /** Counts one more lost disk, if that may happen. Nobody declares its DataNode dead. */
  #mayLoseDisk(): boolean {
    this.wipes += 1;
    if (this.damaged.size === 0 && this.lost <= this.mayLose(this.quorums)) return true;
    this.wipes -= 1;
    return false;
  }

  /** A DataNode is suspended, cut off or killed, and a copy of its disk is started elsewhere. Later the original comes back. */
  #runTwice(fault: PlannedFault): Heal | undefined {
    const { choices, forMs } = fault;
    const host = this.#processes.dataHost(choices[0]);
    if (host.node === undefined || !this.#mayLoseDisk()) return undefined;
    const away = pick(["freeze", "freeze", "isolate", "crash", "supernode-cut", "split"] as const, choices[1]);
    const wakes = this.#parts.inject(away, { ...fault, choices: away === "supernode-cut" ? [1, choices[0], 0, 0] : choices });
    this.#parts.copied.runTwice(host, choices[2] * forMs);
    return wakes;
  }

  /**
   * A DataNode dies, and comes back with an older copy of its disk. Nobody can notice this if no server that answers knows of
   * the lost writes (`qdfs help consistency`). So it only happens while the DataNode reaches all other servers.
   */
  #putBack({ choices: [whom, how], forMs }: PlannedFault): undefined {
    const host = this.#processes.dataHost(whom);
    if (host.node === undefined || !this.#mayLoseDisk()) return undefined;
    this.#parts.copied.snapshot(host, (putBack) => {
      this.#whenReachesAll(host, forMs, () => {
        this.#parts.network.steady(host.name);
        this.#cluster.kill(host, how < 0.5 ? "kill" : "power");
        putBack();
        this.#processes.restart(host);
      });
    });
    return undefined;
  }

  /** Calls `run` once the host reaches all other servers. Checks after `delayMs`, then polls for a while. */
  #whenReachesAll(host: DataHost, delayMs: number, run: () => void, looks = REACHES_LOOKS): void {
    this.#cluster.runtime.timers.after(delayMs, () => {
      if (this.#cluster.reachesAll(host)) run();
      else if (looks > 0) this.#whenReachesAll(host, REACHES_LOOK_MS, run, looks - 1);
    });
  }

  #wipe(host: DataHost): Heal | undefined {
    if (!this.#mayLoseDisk()) return undefined;
    this.#cluster.kill(host, "power");
    assert(host.proc === undefined, "a disk is only changed while its process is dead");
    this.#cluster.wipe(host);
    return () => this.#processes.restart(host);
  }
}
