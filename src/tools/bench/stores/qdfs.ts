import { join } from "node:path";
import { connect } from "../../../client/connect.ts";
import { freePort } from "../../free-port.ts";
import { LocalCluster } from "../../local-cluster.ts";
import { Daemon } from "../daemon.ts";
import { ACCESS, openS3 } from "../s3-client.ts";
import type { Client, Cluster, Setup, StorageNode, Store } from "../store.ts";

const COMMON = { name: "qdfs", copies: "3", flushed: "2 copies" };

export const qdfsThroughS3: Store = {
  ...COMMON,
  api: "s3",
  servers: "3 DataNodes, a SuperNode, a gateway",
  async start(setup) {
    const servers = await startServers(setup);
    const port = await freePort();
    const keys = { QDFS_S3_ACCESS_KEY: ACCESS.accessKey, QDFS_S3_SECRET_KEY: ACCESS.secretKey };
    const gateway = new Daemon(setup, "gateway", ["s3", "--port", String(port)], { ...servers.env, ...keys });
    return clusterOf(servers, await openS3(`127.0.0.1:${port}`), [gateway.pid]);
  },
};

export const qdfsWithLibrary: Store = {
  ...COMMON,
  api: "own",
  servers: "3 DataNodes, a SuperNode",
  async start(setup) {
    const servers = await startServers(setup);
    const library = await connect({ addresses: [servers.address], cacheDir: null });
    setup.cleanup.defer(() => library.close());
    const client: Client = {
      put: (key, content) => library.put(`/${key}`, content),
      get: async (key) => (await library.read(`/${key}`)).bytes,
    };
    return clusterOf(servers, client, []);
  },
};

export async function startServers({ executable, dataDir, cleanup }: Setup): Promise<LocalCluster> {
  const dataDirs = ["dn1", "dn2", "dn3"].map((name) => join(dataDir, name));
  return cleanup.use(await LocalCluster.start({ binary: executable, superDataDir: join(dataDir, "super"), dataDirs }));
}

function clusterOf(servers: LocalCluster, client: Client, morePids: readonly number[]): Cluster {
  const last = servers.node(2);
  const node: StorageNode = {
    signal: (signal) => last.signal(signal),
    restart: async () => void (await last.start()),
  };
  return {
    client,
    pids: () => [...[servers.supernode, ...servers.nodes].flatMap(({ pid }) => pid ?? []), ...morePids],
    victim: async () => ({ node, client }),
  };
}
