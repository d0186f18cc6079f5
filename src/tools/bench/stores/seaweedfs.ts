import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../free-port.ts";
import { Daemon } from "../daemon.ts";
import { ACCESS, openS3, type S3Client } from "../s3-client.ts";
import type { Cluster, Program, Setup, Store } from "../store.ts";

/** Two more copies, on other servers. A put needs all three, so it takes a fourth volume server to go on without one. */
const REPLICATION = "002";
/** A server's gRPC port is its port plus this offset. With any other offset, the gateway does not find the filer. */
const GRPC_PORT_OFFSET = 10_000;
const IDENTITY = { name: "bench", credentials: [ACCESS], actions: ["Admin", "Read", "Write", "List"] };

const WEED: Program = {
  name: "weed",
  condaPackage: "seaweedfs",
  versionArgs: ["version"],
  versionPattern: /^version \S+ (\S+)/m,
};

export const seaweedfs: Store<S3Client> = {
  name: "SeaweedFS",
  servers: "4 volume servers, a master, a filer with its gateway",
  copies: "3 of the content, 1 of the names",
  program: WEED,
  start,
};

async function launch(setup: Setup, role: string, name: string, ...flags: readonly string[]) {
  const port = await freePort([GRPC_PORT_OFFSET]);
  const args = ["-logtostderr", role, "-ip=127.0.0.1", `-port=${port}`, ...flags];
  return { daemon: new Daemon(setup, name, args), address: `127.0.0.1:${port}` };
}

async function startVolumes(setup: Setup, count: number, replication: string) {
  const alone = ["-peers=none", "-telemetry=false"];
  const master = await launch(setup, "master", "master", "-mdir=.", `-defaultReplication=${replication}`, ...alone);
  const volume = async (number: number) =>
    (await launch(setup, "volume", `volume-${number}`, "-dir=.", `-mserver=${master.address}`, "-max=20")).daemon;
  const others = Array.from({ length: count - 1 }, (_, index) => volume(index + 2));
  return { master, volumes: await Promise.all([volume(1), ...others]) };
}

async function start(setup: Setup): Promise<Cluster<S3Client>> {
  const { master, volumes } = await startVolumes(setup, 4, REPLICATION);
  const config = join(setup.logDir, "s3.json");
  writeFileSync(config, JSON.stringify({ identities: [IDENTITY] }));
  const s3Port = await freePort([GRPC_PORT_OFFSET]);
  const gateway = ["-s3", `-s3.port=${s3Port}`, "-s3.port.iceberg=0", `-s3.config=${config}`];
  const sockets = ["-localSocket=filer.sock", "-s3.localSocket=s3.sock"];
  const filer = await launch(setup, "filer", "filer", `-master=${master.address}`, "-defaultStoreDir=.", ...gateway, ...sockets);
  const client = await openS3(`127.0.0.1:${s3Port}`);
  return {
    client,
    pids: () => [master.daemon, ...volumes, filer.daemon].map(({ pid }) => pid),
  };
}
