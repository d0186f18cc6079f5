/** Real servers on copies of a fabricated disk. They share one thread, and exchange their encoded messages in memory. */
import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { endProcess } from "../../../src/adapters/runtime/runtime.ts";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { MemoryEventStore, MemoryMapStore } from "../../../src/adapters/storage/memory/memory-super-store.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { MemoryBulkClient } from "../../../src/adapters/transport/memory/bulk.ts";
import { MemoryControlDialer } from "../../../src/adapters/transport/memory/control.ts";
import { MemoryNetwork } from "../../../src/adapters/transport/memory/network.ts";
import { MemorySessionDialer } from "../../../src/adapters/transport/memory/session.ts";
import { SessionBudget } from "../../../src/adapters/transport/session/budget.ts";
import { assemble } from "../../../src/client/assemble.ts";
import type { Client } from "../../../src/client/client.ts";
import { noMapCache } from "../../../src/client/cluster/map-cache.ts";
import { nodeName } from "../../../src/core/base/ids.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { VERSION } from "../../../src/core/base/version.ts";
import type { ChunkFiles, NodeStore } from "../../../src/core/datanode-ports.ts";
import { CHUNK_BYTES_DEFAULT, INLINE_BYTES_MAX, KEEP_VERSIONS_DEFAULT, PARTITIONS } from "../../../src/core/limits.ts";
import { HeardCounter } from "../../../src/core/register/heard-counter.ts";
import type { ClusterMap, Hello, JoinRequest, Policy } from "../../../src/core/wire/generated/messages.ts";
import { DataNode } from "../../../src/datanode/datanode.ts";
import { admit } from "../../../src/datanode/membership/joining.ts";
import { SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { beginIncarnation } from "../../../src/datanode/replica/witness.ts";
import { SuperNodeFront } from "../../../src/supernode/front.ts";
import { SuperNode } from "../../../src/supernode/supernode.ts";
import { run } from "../../../src/tools/run-command.ts";
import { firstDiskId, firstMap } from "../../../src/verify/sim/first-map.ts";
import { contentOf, NO_WRITES, openStore, type Shape } from "./fabricate.ts";
import type { SkippingRuntime } from "./skipping-runtime.ts";

const SUPERNODE = "super:1";
const CAPACITY_BYTES = 2 ** 40;

export interface ClusterSetup {
  readonly runtime: SkippingRuntime;
  readonly shape: Shape;
  /** The directory of the fabricated store, and the one for the copies on which the servers run. */
  readonly original: string;
  readonly directory: string;
  /** The number of DataNodes in the first map. Each is a replica of everything. */
  readonly replicas: number;
  readonly policy: Partial<Policy>;
}

export interface Disk {
  readonly number: number;
  readonly directory: string;
  readonly store: NodeStore;
  readonly files: ChunkFiles;
}

export class AgedCluster {
  readonly #setup: ClusterSetup;
  readonly #network: MemoryNetwork;
  readonly #firstMap: ClusterMap;

  constructor(setup: ClusterSetup) {
    const { runtime, replicas: n, policy } = setup;
    const w = Math.floor(n / 2) + 1;
    const sizes = {
      inlineLimitBytes: INLINE_BYTES_MAX,
      chunkSizeBytes: CHUNK_BYTES_DEFAULT,
      keepVersions: KEEP_VERSIONS_DEFAULT,
    };
    const map = firstMap(
      { n, w, r: policy.r ?? w, nodes: n, partitions: PARTITIONS, ...sizes, changingMax: 0, repairedBy: "both" },
      SUPERNODE,
    );
    this.#setup = setup;
    this.#network = new MemoryNetwork(runtime, () => 0);
    this.#firstMap = { ...map, policy: { ...map.policy, ...policy } };
  }

  /** Gives a DataNode a copy of the fabricated disk. Chunk files never change, so hard links to them are enough. */
  copyDisk(number: number): void {
    const { original, directory } = this.#setup;
    const copy = join(directory, nodeName(number));
    mkdirSync(copy);
    run(["cp", "-al", join(original, "disk/chunks"), copy]);
    copyFileSync(join(original, "disk/node.db"), join(copy, "node.db"));
    run(["sync", join(copy, "node.db")]);
  }

  /** The disk is empty unless it was copied. If the store has no chunk files, their content is computed when it is read. */
  openDisk(number: number): Disk {
    const { runtime, shape } = this.#setup;
    const directory = join(this.#setup.directory, nodeName(number));
    const store = runtime.track(openStore(directory));
    const files: ChunkFiles = runtime.track(DiskChunkFiles.open(directory));
    if (!shape.hasFiles) {
      files.blob = (chunk) => new Blob([contentOf(chunk)]);
      files.read = async (chunk) => contentOf(chunk);
      const { remove } = files;
      files.remove = async (chunk) => (existsSync(chunkPath(directory, chunk)) ? await remove(chunk) : undefined);
    }
    return { number, directory, store, files };
  }

  /** Records that this DataNode has read the change logs of the other replicas. */
  async markCaughtUp({ store }: Disk): Promise<void> {
    const cursors = this.#firstMap.nodes.map(({ diskId }) => ({ diskId, sequence: this.#setup.shape.keys }));
    await store.commit({ ...NO_WRITES, cursors });
  }

  /** Opens a copy of the catalogue that an earlier cluster has built from the same store, as if it knew all replicas. */
  copyCatalogue(): SqliteCatalogueStore {
    const { original, directory, shape } = this.#setup;
    copyFileSync(join(original, "catalogue.db"), join(directory, "catalogue.db"));
    const catalogue = SqliteCatalogueStore.open(join(directory, "catalogue.db"));
    catalogue.cursor = (diskId) => (this.#firstMap.nodes.some((node) => node.diskId === diskId) ? shape.keys : 0);
    catalogue.heard = () => undefined;
    return catalogue;
  }

  async startSuperNode(catalogue: SqliteCatalogueStore, replaceAfterMs: number | null = null): Promise<SuperNode> {
    const { runtime } = this.#setup;
    const [map, maps, counter, diskId] = [this.#firstMap, new MemoryMapStore(), new HeardCounter(), "super"];
    await maps.save(map);
    const superNode = new SuperNode({
      ...{ runtime, diskId, map, maps, catalogue, counter, replaceAfterMs },
      events: new MemoryEventStore(),
      dialer: new MemorySessionDialer(this.#network, SUPERNODE, runtime, counter, () => this.#hello()),
      control: new MemoryControlDialer(this.#network, SUPERNODE, runtime),
      onFatal: endProcess,
    });
    const front = new SuperNodeFront(runtime, { diskId });
    this.#network.listen(SUPERNODE, { control: front.calls });
    await superNode.start(SUPERNODE);
    front.serve(superNode);
    return superNode;
  }

  async startDataNode({ number, store, files }: Disk): Promise<DataNode> {
    const { runtime } = this.#setup;
    const [network, name] = [this.#network, nodeName(number)];
    const identity = { diskId: firstDiskId(number), version: VERSION, capacityBytes: CAPACITY_BYTES };
    const joined: JoinRequest = {
      ...identity,
      ...{ clusterId: "", number: 0, mapGeneration: 0, mapVersion: 0, life: "", alone: true },
      ...{ grpc: `${name}:1`, http: `${name}:2`, zone: "", weight: 1 },
      runs: beginIncarnation(store, runtime.random.hex(16)),
    };
    const supernodes = new SuperNodes(runtime, new MemoryControlDialer(network, name, runtime), [SUPERNODE], []);
    const map = await admit(runtime, supernodes, { request: joined, store, admitted: () => {}, onFatal: endProcess });
    const node = new DataNode({
      ...{ runtime, store, files, supernodes, joined, map, ...identity },
      self: number,
      sessions: (counter, hello, disks) => new MemorySessionDialer(network, name, runtime, counter, hello, disks),
      bulk: new MemoryBulkClient(network, name, runtime),
      scrubPeriodMs: 30 * DAY_MS,
      onFatal: endProcess,
    });
    await node.open();
    await node.adopt(map);
    await node.enter();
    const { counter, disks } = node;
    const sessions = { handler: node, hello: () => node.greeting(), counter, disks, budget: new SessionBudget() };
    network.listen(joined.grpc, { sessions, control: node });
    network.listen(joined.http, { bulk: node.bulk });
    node.start();
    return node;
  }

  connect(): Promise<Client> {
    const { runtime } = this.#setup;
    return assemble({
      runtime,
      addresses: [SUPERNODE],
      cache: noMapCache,
      control: new MemoryControlDialer(this.#network, "client", runtime),
      sessions: (counter) => new MemorySessionDialer(this.#network, "client", runtime, counter, () => this.#hello()),
      bulk: new MemoryBulkClient(this.#network, "client", runtime),
    });
  }

  #hello(): Hello {
    return { clusterId: this.#firstMap.clusterId, node: 0, version: VERSION };
  }
}
