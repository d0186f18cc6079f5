/** A simulated cluster without random faults. Tests say which nodes crash and which links are cut. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import type { MemoryChunkFiles } from "../../src/adapters/storage/memory/memory-chunk-files.ts";
import type { MemoryNodeStore } from "../../src/adapters/storage/memory/memory-node-store.ts";
import type { MemoryNetwork } from "../../src/adapters/transport/memory/network.ts";
import type { Client } from "../../src/client/client.ts";
import type { CacheGroup } from "../../src/client/cluster/cache-group.ts";
import { STORE_LEVEL } from "../../src/core/cluster/levels/store-level.ts";
import { CLOCK_CHECK_MS, HEARTBEAT_MS, PROBE_MS } from "../../src/core/limits.ts";
import type { ChunkCache } from "../../src/core/ports.ts";
import type { Accept, ClusterMap } from "../../src/core/wire/generated/messages.ts";
import type { DataNode } from "../../src/datanode/datanode.ts";
import type { SuperNode } from "../../src/supernode/supernode.ts";
import { type DataHost, SimCluster } from "../../src/verify/sim/cluster.ts";
import type { Disk } from "../../src/verify/sim/disk.ts";
import type { ClusterShape } from "../../src/verify/sim/first-map.ts";
import type { SimProcess } from "../../src/verify/sim/process.ts";
import { Trace } from "../../src/verify/sim/trace.ts";

export interface Member {
  readonly number: number;
  readonly store: MemoryNodeStore;
  readonly files: MemoryChunkFiles;
  readonly node: DataNode;
  readonly proc: SimProcess;
}

export class MemoryCluster {
  readonly runtime: FakeRuntime;
  readonly network: MemoryNetwork;
  readonly fatal: unknown[] = [];
  /** How many reads each node answered. */
  readonly readsServed = new Map<number, number>();
  /** The accepts that replicas took, in the order of their answers. */
  readonly accepts: Accept[] = [];
  preparesServed = 0;
  readonly #cluster: SimCluster;

  constructor(
    quorum: Pick<ClusterShape, "n" | "w" | "r" | "quorumName" | "upgrades"> & Partial<ClusterShape> = {
      n: 3,
      w: 2,
      r: 2,
    },
    seed = 1,
    repairedBy: ClusterShape["repairedBy"] = "both",
  ) {
    this.runtime = new FakeRuntime(seed);
    const shape: ClusterShape = {
      nodes: quorum.n,
      keepVersions: 3,
      changingMax: 64,
      chunkSizeBytes: 4096,
      partitions: 64,
      restAfterMs: Number.POSITIVE_INFINITY, // most tests expect the routines of a cluster that is in use
      ...quorum,
      inlineLimitBytes: 1024,
      repairedBy,
    };
    const trace = new Trace(false, this.runtime.clock.monotonicMs);
    this.#cluster = new SimCluster(this.runtime, shape, seed, trace, {
      durable: () => {},
      served: ({ index }, { read, accept, prepare }, answer) => {
        if (accept && answer.accepted) this.accepts.push(accept);
        if (prepare) this.preparesServed += 1;
        if (read) this.readsServed.set(index, (this.readsServed.get(index) ?? 0) + 1);
      },
      serves: () => {},
      joined: () => {},
      superNodeEnded: () => {},
      refused: () => {},
      mixedLevels: (what) => void this.fatal.push(what),
      fatal: (_, error) => void this.fatal.push(error),
    });
    this.network = this.#cluster.network;
    this.#cluster.startAll();
    this.runtime.advance(2 * HEARTBEAT_MS); // by then, all have the newest map
  }

  get superNode(): SuperNode {
    const { superNode } = this.#cluster.superHost;
    if (superNode === undefined) throw new Error("the SuperNode is not running");
    return superNode;
  }

  get map(): ClusterMap {
    return this.#cluster.map;
  }

  get members(): readonly Member[] {
    return this.#cluster.dataHosts.map(({ index }) => this.member(index));
  }

  isRunning(number: number): boolean {
    return this.#host(number).node !== undefined;
  }

  member(number: number): Member {
    const { disk, node, proc } = this.#host(number);
    if (node === undefined || proc === undefined) throw new Error(`dn-${number} is not running`);
    return { number, store: disk.store, files: disk.files, node, proc };
  }

  /** Breaks the node's connections. The seed decides which uncommitted data is lost. */
  crash(number: number): void {
    this.#cluster.kill(this.#host(number), "kill");
  }

  /** As `crash`, but the peers are not told. */
  cutPower(number: number): void {
    this.#cluster.kill(this.#host(number), "power");
  }

  /** Gives a crashed node an empty disk. */
  wipe(number: number): void {
    this.#cluster.wipe(this.#host(number));
  }

  /** Restarts a server of a cluster with `upgrades` with this release. It is off for `offMs`. */
  upgrade(which: number | "supernode", offMs = 0): void {
    const host = which === "supernode" ? this.#cluster.superHost : this.#host(which);
    host.storeLevel = STORE_LEVEL;
    this.#cluster.kill(host, "kill");
    this.runtime.advance(offMs);
    if (which === "supernode") this.restartSuperNode();
    else this.restart(which);
  }

  /** Clients that start from now on have this release. */
  upgradeClients(): void {
    this.#cluster.clientLevel = () => STORE_LEVEL;
  }

  crashSuperNode(): void {
    this.#cluster.kill(this.#cluster.superHost, "kill");
  }

  restartSuperNode(): void {
    this.#cluster.startSuperNode();
    this.runtime.advance(10);
  }

  /** Replaces the SuperNode with a new one, as `--recover-from` does. */
  recoverSuperNode(): void {
    const addresses = this.map.nodes.map(({ grpc }) => grpc);
    this.crashSuperNode();
    this.#cluster.replaceSuperNode(addresses);
  }

  /** Its calls never end. */
  crashClient(name: string): void {
    for (const host of this.#cluster.clientHosts) if (host.name === name) this.#cluster.kill(host, "kill");
  }

  restart(number: number): void {
    this.#cluster.startDataNode(this.#host(number));
    this.runtime.advance(10);
    // It may first try peers that it cannot reach, and wait until the SuperNode has stored a map.
    this.runtime.advanceUntil(() => this.#host(number).node !== undefined, 4 * PROBE_MS);
  }

  /** Sets the node's wall clock ahead of the others. */
  skewClock(number: number, ms: number): void {
    this.#host(number).wall.skewMs = ms;
  }

  /** Sets the wall clocks of all nodes ahead, and waits until they have checked them. */
  skewAllClocks(ms: number): void {
    for (const { wall } of this.#cluster.dataHosts) wall.skewMs = ms;
    this.runtime.advance(CLOCK_CHECK_MS + PROBE_MS);
  }

  /** The node's disk. It outlives the node's processes. */
  disk(number: number): Disk {
    return this.#host(number).disk;
  }

  async client(name = "client", retryTimeoutMs?: number, chunkCache?: ChunkCache, cacheGroup?: CacheGroup): Promise<Client> {
    return await this.until(
      new Promise<Client>((resolve, reject) => {
        this.#cluster.startClient(
          name,
          (client) => (client === undefined ? reject(new Error("no cluster")) : resolve(client)),
          retryTimeoutMs,
          chunkCache,
          cacheGroup,
        );
      }),
    );
  }

  /** The ports of a client that sends its own requests. It may write only the file /liar. */
  rawClient(name: string) {
    return this.#cluster.startRawClient(name);
  }

  /** Advances time until the promise has settled. */
  async until<T>(promise: Promise<T>): Promise<T> {
    return await this.runtime.until(promise, 120_000);
  }

  #host(number: number): DataHost {
    const host = this.#cluster.dataHosts[number - 1];
    if (host === undefined) throw new Error(`no dn-${number}`);
    return host;
  }
}
