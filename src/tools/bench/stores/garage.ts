import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../run-command.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { ACCESS, openS3, type S3Client } from "../s3-client.ts";
import { type Cluster, eventually, type Setup, type Store } from "../store.ts";

export const garage: Store<S3Client> = {
  name: "Garage",
  servers: "3 servers",
  copies: "3",
  program: { name: "garage", condaPackage: "garage", versionArgs: ["--version"], versionPattern: /\bv(\d+\.\d+\.\d+)/ },
  start,
};

async function start(setup: Setup): Promise<Cluster<S3Client>> {
  const launch = (name: string) => startServer(setup, name);
  const servers = await Promise.all([launch("server-1"), launch("server-2"), launch("server-3")]);
  const [first] = servers;
  for (const server of servers) {
    const address = await eventually(() => server.run("node", "id", "--quiet"));
    await eventually(() => first.run("node", "connect", address));
    await eventually(() => first.run("layout", "assign", "--zone", server.name, "--capacity", "100G", address.slice(0, 16)));
  }
  await first.run("layout", "apply", "--version", "1");
  await eventually(() => first.run("key", "import", "--yes", ACCESS.accessKey, ACCESS.secretKey));
  await eventually(() => first.run("key", "allow", "--create-bucket", ACCESS.accessKey));
  const client = await openS3(first.s3);
  return {
    client,
    otherAddresses: servers.slice(1).map(({ s3 }) => s3),
    pids: () => servers.map(({ daemon }) => daemon.pid),
  };
}

async function startServer(setup: Setup, name: string) {
  const [rpc, s3] = [await freeAddress(), await freeAddress()];
  const settings = {
    metadata_dir: join(setup.dataDir, name, "meta"),
    data_dir: join(setup.dataDir, name, "data"),
    replication_factor: 3,
    rpc_bind_addr: rpc,
    rpc_public_addr: rpc,
    rpc_secret: ACCESS.secretKey,
    "s3_api.api_bind_addr": s3,
    "s3_api.s3_region": ACCESS.region,
  };
  const config = join(setup.logDir, `${name}.toml`);
  const lines = Object.entries(settings).map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`);
  writeFileSync(config, lines.join(""), { mode: 0o600 });
  // By default it logs every request, which the other stores do not.
  const daemon = new Daemon(setup, name, ["--config", config, "server"], { RUST_LOG: "warn" });
  const run = async (...args: readonly string[]): Promise<string> => {
    const { exit, stdout, stderr } = await runCommand(setup.executable, ["--config", config, ...args]);
    if (exit !== 0) throw new Error(`garage ${args.join(" ")}: ${stderr.slice(-600)}`);
    return stdout.toString().trim();
  };
  return { name, s3, daemon, run };
}
