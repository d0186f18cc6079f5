/**
 * The servers of one directory, which restore it by themselves if they refuse it as rolled back (P39). That happens after a file
 * backup was put back, because its parts were saved at different moments. It is safe only with one DataNode and one SuperNode,
 * where no other disk can have newer data.
 */
import { join } from "node:path";
import { messageOf } from "../../core/base/errors.ts";
import { lineageErrorIn } from "../../core/cluster/map/lineage.ts";
import { hasSeveral } from "../../core/cluster/map/supernodes.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { UpCluster, type UpClusterOptions } from "../../host/supervisor/up-cluster.ts";
import { unstartedNodes } from "../../host/supervisor/up-directory.ts";
import { storedSuperNodes } from "../../host/supervisor/up-supernodes.ts";

export class SelfRestoringCluster {
  readonly #options: UpClusterOptions;
  #cluster: UpCluster;
  #isStopping = false;

  constructor(options: UpClusterOptions) {
    this.#options = options;
    this.#cluster = new UpCluster(options);
  }

  get address(): string {
    return this.#cluster.address;
  }

  /** @throws QdfsError as UpCluster.start */
  async start(): Promise<readonly ReadyLine[]> {
    const { dataDir, nodes, restored, say } = this.#options;
    try {
      return await this.#cluster.start();
    } catch (error) {
      const isAlone = nodes === 1 && unstartedNodes(dataDir, nodes).length === 0;
      if (restored || !isAlone || lineageErrorIn(messageOf(error)) === undefined) throw error;
      await this.#cluster.stop();
      if (!(await markIfAlone(this.#options)) || this.#isStopping) throw error;
    }
    say(`${dataDir} seems to come from a backup. It is the only disk of its store, so the server continues with its data`);
    this.#cluster = new UpCluster({ ...this.#options, restored: true });
    return await this.#cluster.start();
  }

  stop(): Promise<void> {
    this.#isStopping = true;
    return this.#cluster.stop();
  }

  kill(): void {
    this.#isStopping = true;
    this.#cluster.kill();
  }
}

/** Marks the DataNode's database as restored, unless a stored map names further servers. Returns whether it did. */
async function markIfAlone({ dataDir, keyFiles }: UpClusterOptions): Promise<boolean> {
  const [{ openDataDir }, { SqliteNodeStore }, { markRestored }, { realRuntime }] = await Promise.all([
    import("../../adapters/storage/data-dir.ts"),
    import("../../adapters/storage/datanode/node-store.ts"),
    import("../../datanode/unconfirmed-restore.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  const superNodes = await storedSuperNodes(dataDir, keyFiles);
  using opened = new DisposableStack();
  const directory = opened.adopt(openDataDir(join(dataDir, "dn1"), "datanode", realRuntime().random, keyFiles), (one) =>
    one.close(),
  );
  const { identity, key } = directory;
  const store = opened.adopt(SqliteNodeStore.open(directory.file("node.db"), identity.diskId, { key }), (one) => one.close());
  const isAloneIn = (map: ClusterMap | undefined): boolean =>
    map?.nodes.length === 1 && map.nodes[0]?.diskId === identity.diskId && !hasSeveral(map);
  if (![store.diskState.map, ...superNodes.map(({ map }) => map)].every(isAloneIn)) return false;
  await markRestored(store);
  return true;
}
