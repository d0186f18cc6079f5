import { join } from "node:path";
import { freePort } from "../../free-port.ts";
import { LocalCluster } from "../../local-cluster.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { withDescendants } from "../machine.ts";
import { ACCESS, openS3, ROOT_KEY, type S3Client, tlsFlags } from "../s3-client.ts";
import type { Cluster, RestartableStore, ServerOptions, Setup, Store } from "../store.ts";

export const qdfsWithThreeGateways: Store<S3Client> = {
  name: "qdfs",
  servers: "3 DataNodes, a SuperNode, 3 gateways",
  copies: "3",
  async start(setup) {
    const servers = await startServers(setup);
    const first = await withGateway(setup, servers);
    const others = [await withGateway(setup, servers), await withGateway(setup, servers)];
    const pids = () => [...new Set([first, ...others].flatMap((cluster) => cluster.pids()))];
    return { ...first, pids, otherAddresses: others.map(({ client }) => client.address) };
  },
};

async function withGateway(setup: Setup, servers: LocalCluster): Promise<Cluster<S3Client>> {
  const { client, pid } = await startGateway(setup, servers);
  return {
    client,
    pids: () => [...[servers.supernode, ...servers.nodes].flatMap((server) => server.pid ?? []), pid],
  };
}

async function startGateway(setup: Setup, servers: LocalCluster): Promise<{ client: S3Client; pid: number }> {
  const port = await freePort();
  const keys = { QDFS_S3_ACCESS_KEY: ACCESS.accessKey, QDFS_S3_SECRET_KEY: ACCESS.secretKey };
  const gateway = new Daemon(setup, "gateway", ["s3", "--port", String(port)], { ...servers.env, ...keys });
  return { client: await openS3(`127.0.0.1:${port}`), pid: gateway.pid };
}

/** `qdfs server` with one directory. */
export async function startOneServer(
  setup: Setup,
  flags: readonly string[],
  port = 0,
  { variables, caBundle }: ServerOptions = {},
): Promise<Cluster<S3Client> & RestartableStore> {
  const [address, page] = [await freeAddress(), await freeAddress()];
  const args = ["server", "data", "--address", address, "--console-address", page, "--port", String(port), ...flags];
  const server = new Daemon(setup, "server", [...args, ...tlsFlags(caBundle)], { ...ROOT_KEY, ...variables });
  return {
    client: await openS3(address, caBundle),
    pids: () => withDescendants(server.pid),
    crashAndStart: () => server.restart(),
  };
}

async function startServers({ executable, dataDir, cleanup }: Setup): Promise<LocalCluster> {
  const dataDirs = ["dn1", "dn2", "dn3"].map((name) => join(dataDir, name));
  const options = { binary: executable, superDataDir: join(dataDir, "super"), nodes: dataDirs.length, dataDirs };
  // Without --expect, later nodes start a rebalancing.
  return cleanup.use(await LocalCluster.start({ ...options, superFlags: ["--expect", String(dataDirs.length)] }));
}
