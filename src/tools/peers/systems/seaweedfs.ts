import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../free-port.ts";
import type { Lab } from "../../limits/lab.ts";
import { Daemon } from "../daemon.ts";
import { openS3Store } from "../s3-store.ts";
import type { RunningSystem, System } from "../system.ts";

const VOLUME_SERVERS = 3;
/** Two more copies, on other servers. */
const REPLICATION = "002";
/** A server's gRPC port is its port plus this offset. With any other offset, the gateway does not find the filer. */
const GRPC_PORT_OFFSET = 10_000;
const ACCESS = { accessKey: "peers", secretKey: "peers-secret", region: "us-east-1" };
const IDENTITY = { name: "peers", credentials: [ACCESS], actions: ["Admin", "Read", "Write", "List"] };

export const seaweedfs: System = {
  name: "SeaweedFS",
  program: "weed",
  version: { args: ["version"], pattern: /^version \S+ (\S+)/m },
  copies: "3",
  flushes: false,
  start,
};

/** A master, three volume servers, and a filer with the gateway for S3 clients. */
async function start(lab: Lab, program: string): Promise<RunningSystem> {
  const launch = async (role: string, name: string, ...flags: readonly string[]) => {
    const port = (await freePort()) - GRPC_PORT_OFFSET;
    const command = [program, role, "-ip=127.0.0.1", `-port=${port}`, ...flags];
    return { daemon: new Daemon(lab, name, command), address: `127.0.0.1:${port}` };
  };
  const master = await launch("master", "weed-master", "-mdir=.", `-defaultReplication=${REPLICATION}`);
  const volumes: Daemon[] = [];
  for (let index = 1; index <= VOLUME_SERVERS; index++) {
    const volume = await launch("volume", `weed-volume-${index}`, "-dir=.", `-mserver=${master.address}`, "-max=20");
    volumes.push(volume.daemon);
  }
  const config = join(lab.dir, "weed-s3.json");
  writeFileSync(config, JSON.stringify({ identities: [IDENTITY] }));
  const s3Port = (await freePort()) - GRPC_PORT_OFFSET;
  const gateway = ["-s3", `-s3.port=${s3Port}`, "-s3.port.iceberg=0", `-s3.config=${config}`];
  const sockets = ["-localSocket=filer.sock", "-s3.localSocket=s3.sock"];
  const storage = [`-master=${master.address}`, "-defaultStoreDir=."];
  const filer = await launch("filer", "weed-filer", ...storage, ...gateway, ...sockets);
  const store = await openS3Store({ endpoint: `http://127.0.0.1:${s3Port}`, ...ACCESS });
  const [node] = volumes;
  return {
    stores: { "through S3": store },
    pids: [master.daemon, ...volumes, filer.daemon].map(({ pid }) => pid),
    ...(node === undefined ? {} : { failing: async () => ({ node, store }) }),
  };
}
