/** A host with one process, from its start to its death: a mount with its kernel, or a plain client. */

import { openChunkCache } from "../../../adapters/storage/cache/chunk-cache.ts";
import { MemorySpool } from "../../../adapters/storage/memory/memory-spool.ts";
import type { Client } from "../../../client/client.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { MountError } from "../../../frontends/mount/errors.ts";
import { mount } from "../../../frontends/mount/mount.ts";
import { type Kernel, ROOT_NODE } from "../../../frontends/mount/types.ts";
import type { ClientHost, SimCluster } from "../cluster.ts";
import type { MountShape } from "../first-map.ts";
import { ModelKernel, rethrowBug } from "../kernel/kernel.ts";
import { Program } from "../kernel/program.ts";
import { DIRECTORY } from "../operations.ts";
import { never, type SimProcess } from "../process.ts";
import type { Violations } from "../violation.ts";
import { TABLE } from "./steps.ts";

/** A quarter of a chunk. */
const PAGE_BYTES = 64;
/** Maximum simulated delay of a thread that waits for a CPU. */
const SCHEDULING_MS = 3;
/**
 * A mount waits a long time for an answer on an open connection. So simulated links resend lost messages after this time, as TCP
 * does.
 */
const RESEND_MS = 200;
/** Shorter than many freezes and cuts, so that live holders lose their locks. */
const LEASE_MS = 1_000;

export class Machine {
  readonly host: ClientHost;
  readonly proc: SimProcess;
  /** Undefined if this machine has no mount. */
  readonly kernel: ModelKernel | undefined;
  /** How often the mount has told the kernel to drop the pages of an open file. */
  notices = 0;
  /** The indices of its steps in progress. */
  readonly running = new Set<number>();
  readonly #cluster: SimCluster;
  readonly #shape: MountShape;
  readonly #spool: MemorySpool;
  readonly #locks = new Map<string, Semaphore>();

  /** `ready` is called when programs can run. If the process cannot start, the machine is killed. */
  constructor(
    { cluster, violations }: { readonly cluster: SimCluster; readonly violations: Violations },
    shape: MountShape,
    { name, isMounted }: { readonly name: string; readonly isMounted: boolean },
    ready: () => void,
  ) {
    this.#cluster = cluster;
    this.#shape = shape;
    this.#spool = new MemorySpool(shape.spoolBytes);
    const failed = (error: unknown): void => {
      if (!(error instanceof MountError) && !isOperatingFailure(error)) violations.found("bug", `${name}: ${messageOf(error)}`);
      this.kill();
    };
    const found = (client: Client | undefined): void => {
      if (client === undefined) this.kill();
      else this.#mount(client).then(ready, failed);
    };
    const cache = openChunkCache(undefined, { memoryBytes: shape.cacheBytes, diskBytes: 0 }, cluster.runtime.log);
    this.host = cluster.startClient(name, found, shape.timeoutMs, isMounted ? cache : undefined);
    for (const { name: server } of [...cluster.superHosts, ...cluster.dataHosts])
      for (const link of [cluster.network.link(name, server), cluster.network.link(server, name)]) link.resendMs = RESEND_MS;
    const { proc } = this.host;
    if (proc === undefined) throw new Error("a process that has just started is alive");
    this.proc = proc;
    const options = { pageBytes: PAGE_BYTES, pause: () => this.#schedule(), hidesPids: shape.hidesPids };
    this.kernel = isMounted ? new ModelKernel(proc.clock, options) : undefined;
  }

  async #mount(client: Client): Promise<void> {
    const { kernel, proc } = this;
    if (kernel === undefined) return;
    const { name: host } = this.host;
    const counting: Kernel = {
      invalidate: (node, withPages) => {
        if (withPages) this.notices += 1;
        return kernel.invalidate(node, withPages);
      },
      invalidateName: (parent, name) => kernel.invalidateName(parent, name),
    };
    const { timeoutMs, writeBackMs } = this.#shape;
    const options = {
      root: DIRECTORY,
      isReadOnly: false,
      hasVersions: true,
      sharesLocks: true,
      leaseMs: LEASE_MS,
      owner: { uid: 0, gid: 0 },
      by: host,
      host,
      timeoutMs,
      writeBackMs,
    };
    await kernel.attach(await mount({ client, runtime: proc, spool: this.#spool, kernel: counting }, options));
  }

  async #schedule(): Promise<void> {
    const { random, timers } = this.proc;
    if (random.unit() < this.#shape.delayedShare) await sleep(timers, random.unit() ** 2 * SCHEDULING_MS);
    await this.alive();
  }

  /** Resolves while its process runs. */
  alive(): Promise<void> {
    return this.proc.over ? never() : this.proc.awake();
  }

  kill(): void {
    this.#cluster.kill(this.host, "kill");
  }

  /** Freezes the process for longer than its leases last. */
  outlastLeases(): void {
    this.#cluster.freeze(this.host);
    this.#cluster.runtime.timers.after(2 * LEASE_MS, () => this.#cluster.thaw(this.host));
  }

  /** Runs `work` under a lock that is local to this mount. Without it, two writers would share their cached pages. */
  async locked<T>(name: string, work: () => Promise<T>): Promise<T> {
    const lock = this.#locks.get(name) ?? new Semaphore(1);
    this.#locks.set(name, lock);
    await lock.wait();
    return await work().finally(() => lock.give());
  }

  /** Describes what the mount still holds after the kernel has forgotten everything. Call it after all programs have ended. */
  async leak(): Promise<string | undefined> {
    const { kernel } = this;
    if (kernel === undefined) return undefined;
    await kernel.idle();
    kernel.dropCaches();
    // Nodes are numbered sequentially, so a new node has the highest number.
    const { node: last } = await new Program(kernel).stat(TABLE);
    kernel.dropCaches();
    if (kernel.nodeCount > 0) throw new Error("the kernel forgets all that is not in use");
    if (this.#spool.files > 0) return `${this.#spool.files} files of its spool`;
    if (this.#spool.journals > 0) return `${this.#spool.journals} journals`;
    for (let node = ROOT_NODE + 1; node <= last; node += 1) {
      const errno = await kernel.files.stat(node).catch((error) => rethrowBug(error).errno);
      if (errno !== "ESTALE") return `node ${node}`;
    }
    return undefined;
  }
}
