/**
 * Mistakes of operators: a copy of a disk runs beside the original, or an older copy replaces the disk. If the older copy is
 * refused, the operator puts the newest disk back. If a disk is refused while the DataNode runs elsewhere, the operator switches
 * the machine off. Otherwise it starts again with an empty disk.
 */
import type { DataHost, SimCluster } from "./cluster.ts";
import type { Disk } from "./disk.ts";
import type { Trace } from "./trace.ts";
import type { Violations } from "./violation.ts";

/** A copy has only whole commits, so it waits for a flush to end. This is the polling interval. */
const FLUSHED_LOOK_MS = 0.1;
/** How long the operator takes to react when a process has ended. */
const REACTS_MS = 300;
/** A DataNode either serves within this time after its start, or is refused. */
const STARTS_MS = 1_000;

export class CopiedDisks {
  readonly #cluster: SimCluster;
  readonly #trace: Trace;
  readonly #violations: Violations;
  /** Maps each older copy to the newest disk that it replaced. */
  readonly #replaced = new Map<Disk, Disk>();
  /** The newest disks that have just been put back. */
  readonly #newest = new Set<Disk>();
  /** Older copies that began to serve without asking the current SuperNode. They knew only an earlier one. */
  readonly #unchecked = new WeakSet<Disk>();

  constructor(cluster: SimCluster, trace: Trace, violations: Violations) {
    this.#cluster = cluster;
    this.#trace = trace;
    this.#violations = violations;
  }

  /** Copies the disk now, and starts the copy on another machine `afterMs` later. */
  runTwice(host: DataHost, afterMs: number): void {
    this.#whenWhole(host.disk, (disk) => {
      const copy = disk.copy();
      this.#cluster.runtime.timers.after(afterMs, () => {
        const twin = this.#cluster.addDataHost(copy);
        this.#trace.event(`${twin.name} is started with a copy of ${host.name}'s disk`);
        this.#cluster.startDataNode(twin);
      });
    });
  }

  /** Copies the disk now. `putBack` replaces the disk with this copy. Its process must be dead by then. */
  snapshot(host: DataHost, done: (putBack: () => void) => void): void {
    this.#whenWhole(host.disk, (disk) => {
      const copy = disk.copy();
      done(() => {
        if (host.disk !== disk) return; // wiped meanwhile
        this.#trace.event(`${host.name} gets an older copy of its disk`);
        host.disk = copy;
        this.#replaced.set(copy, disk);
        this.#cluster.runtime.timers.after(STARTS_MS, () => this.#replaced.delete(copy)); // by then, it serves
      });
    });
  }

  /** Copies the SuperNode's directory now, and starts the copy on another machine `afterMs` later. */
  runSuperNodeTwice(afterMs: number): void {
    const { map } = this.#cluster.superHost.maps;
    this.#cluster.runtime.timers.after(afterMs, () => {
      if (map !== undefined) this.#cluster.copySuperNode(map);
    });
  }

  /** Called when a DataNode begins to serve. */
  serves(disk: Disk): void {
    const known = disk.store.diskState.map?.supernodes ?? [];
    if (this.#replaced.has(disk) && !known.includes(`${this.#cluster.superHost.name}:1`)) this.#unchecked.add(disk);
  }

  /** Called when a process ended because its disk was refused. */
  refused(host: DataHost): void {
    const newest = this.#replaced.get(host.disk);
    this.#violations.check(!this.#newest.has(host.disk), "P34", () => `the newest disk of ${host.name} is refused`);
    this.#cluster.runtime.timers.after(REACTS_MS, () => {
      const { dataHosts } = this.#cluster;
      if (host.proc !== undefined || !dataHosts.includes(host) || host.disk.store.diskState.refused === undefined) return;
      if (dataHosts.some((other) => other !== host && other.disk.diskId === host.disk.diskId)) {
        this.#cluster.bury(host);
        return;
      }
      if (newest === undefined) this.#cluster.wipe(host);
      else {
        this.#trace.event(`${host.name} gets its newest disk back`);
        // If the copy has served because it asked no server that knew better, the newest disk is refused, too (P33).
        if (!this.#unchecked.has(host.disk)) this.#newest.add(newest);
        host.disk = newest;
        this.#cluster.runtime.timers.after(STARTS_MS, () => this.#newest.delete(newest));
      }
      this.#cluster.startDataNode(host);
    });
  }

  #whenWhole(disk: Disk, run: (disk: Disk) => void): void {
    if (disk.store.isFlushing) this.#cluster.runtime.timers.after(FLUSHED_LOOK_MS, () => this.#whenWhole(disk, run));
    else run(disk);
  }
}
