/**
 * The servers of one directory. Usually they start once. They start a second time after they have closed an open store, which
 * they do on loopback, and after they have refused a directory that was restored from a file backup.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../../client/client.ts";
import { tokenIn } from "../../core/access/token.ts";
import { codeOf, messageOf, QdfsError, withDetails } from "../../core/base/errors.ts";
import { isOpen } from "../../core/cluster/accounts.ts";
import { lineageErrorIn } from "../../core/cluster/map/lineage.ts";
import { hasSeveral } from "../../core/cluster/map/supernodes.ts";
import { type ClusterMap, SecurityMode } from "../../core/wire/generated/messages.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { chooseNetwork, type WantedNetwork } from "../../host/supervisor/own-network.ts";
import { noteOwnToken } from "../../host/supervisor/own-token.ts";
import type { Servers } from "../../host/supervisor/servers.ts";
import { UpCluster, type UpClusterOptions } from "../../host/supervisor/up-cluster.ts";
import { unstartedNodes } from "../../host/supervisor/up-directory.ts";
import { newestMapOf, storedSuperNodes, superNodeDirectories } from "../../host/supervisor/up-supernodes.ts";
import { forDataNodes, newToken } from "../locations/new-token.ts";
import type { Output } from "../output/output.ts";

export interface DirectoryOptions extends Omit<UpClusterOptions, "network" | "joinToken" | "onDataGone" | "say"> {
  /** Where other machines reach the servers once the cluster is secure. Undefined: they stay on loopback. */
  readonly network: WantedNetwork | undefined;
}

export class DirectoryServers implements Servers {
  readonly #output: Output;
  readonly #options: DirectoryOptions;
  readonly #opened = Promise.withResolvers<void>();
  readonly #dataGone = Promise.withResolvers<void>();
  #cluster: UpCluster | undefined;
  #isStopping = false;
  serving: readonly ReadyLine[] = [];
  /** Whether this start has created the cluster. */
  isNew = false;

  constructor(output: Output, options: DirectoryOptions) {
    this.#output = output;
    this.#options = options;
  }

  get address(): string {
    return this.#cluster?.address ?? "";
  }

  get opened(): Promise<void> {
    return this.#opened.promise;
  }

  /** @throws QdfsError as UpCluster.start and closeCluster; DATA_DIR_UNUSABLE: all servers have lost their directories */
  async run(): Promise<void> {
    const { dataDir, secure, network, keyFiles, restored } = this.#options;
    const stored = await this.#storedMap();
    const isEmpty = !superNodeDirectories(dataDir).some((name) => existsSync(join(dataDir, name, "identity.json")));
    const mayBeOpen = secure && !isEmpty && stored?.security?.mode !== SecurityMode.SECURE;
    await this.#startOrRestore(mayBeOpen ? undefined : network, stored, restored);
    this.isNew = this.serving[0]?.isNew === true;
    if (mayBeOpen && network !== undefined) {
      await this.#cluster?.stop();
      await this.#start(network, await this.#storedMap(), false);
    }
    const token = tokenIn([this.address]) && this.address;
    await noteOwnToken(this.#output, dataDir, token, keyFiles);
    if (token !== undefined) await this.#cluster?.offerToken();
    this.#opened.resolve();
    await this.#dataGone.promise;
    throw new QdfsError("DATA_DIR_UNUSABLE", `all servers have exited, because they can no longer use ${dataDir}`, {
      hint: "put the directory back, and run this command again. Without the directory, it creates a new, empty cluster",
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#cluster?.stop();
  }

  kill(): void {
    this.#isStopping = true;
    this.#cluster?.kill();
  }

  /** The map of a cluster that is or becomes secure. Other starts need none, and so do not load the database driver. */
  async #storedMap(): Promise<ClusterMap | undefined> {
    const { dataDir, keyFiles, secure } = this.#options;
    const directories = superNodeDirectories(dataDir);
    if (!directories.some((name) => secure || existsSync(join(dataDir, name, "keys.json")))) return undefined;
    // A SuperNode whose directory is damaged or in use repairs or reports that itself.
    return await storedSuperNodes(dataDir, keyFiles).then(newestMapOf, () => undefined);
  }

  /**
   * The parts of a file backup were saved at different moments, so the servers refuse them as rolled back (P39). Restoring them
   * unasked is safe only with one DataNode and one SuperNode, where no other disk can have newer data.
   */
  async #startOrRestore(network: WantedNetwork | undefined, stored: ClusterMap | undefined, restored: boolean): Promise<void> {
    const { dataDir, nodes } = this.#options;
    try {
      return await this.#start(network, stored, restored);
    } catch (error) {
      const isAlone = nodes === 1 && unstartedNodes(dataDir, nodes).length === 0;
      if (restored || !isAlone || lineageErrorIn(messageOf(error)) === undefined) throw error;
      await this.#cluster?.stop();
      if (!(await markIfAlone(this.#options)) || this.#isStopping) throw error;
    }
    this.#output.notice(
      `${dataDir} seems to come from a backup. It is the only disk of its store, so the server continues with its data`,
    );
    await this.#start(network, stored, true);
  }

  async #start(wanted: WantedNetwork | undefined, stored: ClusterMap | undefined, restored: boolean): Promise<void> {
    const network = await chooseNetwork(wanted, stored);
    if (this.#isStopping) throw new QdfsError("SHUTTING_DOWN", "the cluster is stopping");
    this.#cluster = new UpCluster({
      ...this.#options,
      network,
      restored,
      joinToken: async (client, addresses) => (await newToken(client, addresses, forDataNodes())).token,
      onServing: async (client, serving) => {
        if (this.#options.secure && (stored ?? client.map).security?.mode !== SecurityMode.SECURE)
          await this.#close(client, serving, stored !== undefined && isOpen(stored));
        await this.#options.onServing?.(client, serving);
      },
      onDataGone: this.#dataGone.resolve,
      say: (text, server) => this.#output.notice(text, server),
    });
    this.serving = await this.#cluster.start();
  }

  async #close(client: Client, serving: readonly ReadyLine[], wasOpen: boolean): Promise<void> {
    const [{ closeCluster }, { carryOver }, { realRuntime }] = await Promise.all([
      import("../../host/supervisor/closing.ts"),
      import("./carry-over.ts"),
      import("../../adapters/runtime/runtime.ts"),
    ]);
    const runtime = realRuntime("quiet");
    const say = (text: string): void => this.#output.notice(text);
    await closeCluster(client, {
      runtime,
      addresses: serving.map(({ grpc }) => grpc),
      carryOver: (admin, anonymous) => carryOver(admin, anonymous, { runtime, wasOpen, say }),
      isStopped: () => this.#isStopping,
    }).catch((error: unknown) => {
      const hint = "start the store without --secure for that step, and then with it again";
      throw codeOf(error) === "WRONG_STATE" ? withDetails(error, { hint }) : error;
    });
    say("this store was open, and now refuses everybody who has no token. Its S3 keys and users stay valid");
  }
}

/** Marks the DataNode's database as restored, unless a stored map names further servers. Returns whether it did. */
async function markIfAlone({ dataDir, keyFiles }: DirectoryOptions): Promise<boolean> {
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
