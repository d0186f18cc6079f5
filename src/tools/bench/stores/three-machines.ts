/** A store on three machines with two directories each. A machine is a set of network, mount and host name namespaces. */
import { cpSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../../core/base/errors.ts";
import { parseAddress } from "../../../core/base/units.ts";
import { BRIDGE, type NamespaceNetwork } from "../../../verify/chaos/processes/namespace-network.ts";
import { run } from "../../run-command.ts";
import type { Side } from "../comparison.ts";
import { Daemon } from "../daemon.ts";
import { withDescendants } from "../machine.ts";
import { BUCKET, openS3, s3ClientOf } from "../s3-client.ts";
import type { Setup } from "../store.ts";

const S3_PORT = 9000;
/**
 * Gives a machine its name ($1) and a boot ID, and mounts its own directory over that of all machines ($2). The servers therefore
 * cannot take shortcuts that only work on one computer.
 */
const BOOT = `hostname "$1"
cat /proc/sys/kernel/random/uuid > boot-id
mount --bind boot-id /proc/sys/kernel/random/boot_id
mount --bind . "$2"
cd "$2"
export HOME="$2"
shift 2
exec "$@"`;

interface Machine {
  /** This is also the name of its link to the bridge. */
  readonly name: string;
  readonly ip: string;
  readonly server: Daemon;
}

export interface Machines extends Side {
  sentBytes(): number;
  /** Kills all processes of the last machine, and returns the others. */
  loseOne(): Machines;
}

export interface ServerCommand {
  readonly name: string;
  /** With `https`, the servers get a certificate, and the client uses TLS. */
  readonly scheme: "http" | "https";
  readonly flags: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Runs `server` with the same list of directories on each machine. */
export async function startMachines(network: NamespaceNetwork, setup: Setup, store: ServerCommand): Promise<Machines> {
  const hosts = [];
  for (const name of [1, 2, 3].map((number) => `${store.name.toLowerCase()}-${store.scheme}-${number}`)) {
    const { command, address } = await network.host(name);
    hosts.push({ name, command, ip: parseAddress(address).host });
  }
  const list = hosts.flatMap(({ ip }) => [1, 2].map((disk) => `${store.scheme}://${ip}${setup.dataDir}/data${disk}`));
  const certificate =
    store.scheme === "https"
      ? makeCertificate(
          setup.logDir,
          hosts.map(({ ip }) => ip),
        )
      : undefined;
  const flags = certificate === undefined ? store.flags : [...store.flags, "--certs-dir", setup.logDir];
  setup.cleanup.defer(() => rmSync(setup.dataDir, { recursive: true, force: true }));
  const machines = hosts.map(({ name, command, ip }): Machine => {
    const boot = ["--mount", "--uts", "--", "sh", "-ec", BOOT, "sh", name, setup.dataDir];
    const args = [...boot, ...command, setup.executable, "server", ...flags, ...list];
    return { name, ip, server: new Daemon({ ...setup, executable: "unshare" }, name, args, store.variables) };
  });
  for (const { ip } of machines) await openS3(`${ip}:${S3_PORT}`, certificate);
  return storeOn(store.name, machines, certificate);
}

/** Writes a self-signed certificate in the layout of `--certs-dir`, and returns its file. */
export function makeCertificate(directory: string, ips: readonly string[]): string {
  mkdirSync(directory, { recursive: true });
  const file = join(directory, "public.crt");
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", join(directory, "private.key")];
  const names = ["-subj", "/CN=bench", "-addext", `subjectAltName=${ips.map((ip) => `IP:${ip}`).join(",")}`];
  run(["openssl", "req", "-x509", ...key, ...names, "-out", file]);
  cpSync(file, join(directory, "CAs/public.crt"));
  return file;
}

function storeOn(name: string, machines: readonly Machine[], certificate: string | undefined): Machines {
  return {
    name,
    client: s3ClientOf(
      machines.map(({ ip }) => `${ip}:${S3_PORT}`),
      BUCKET,
      certificate,
    ),
    pids: () => machines.flatMap(({ server }) => withDescendants(server.pid)),
    sentBytes: () => {
      const counters = readFileSync("/proc/net/dev", "latin1");
      const receivedBy = (link: string): number => Number(new RegExp(`^ *${link}: *(\\d+)`, "m").exec(counters)?.[1]);
      // What the bridge itself receives goes to the client.
      return machines.reduce((sum, machine) => sum + receivedBy(machine.name), 0) - receivedBy(BRIDGE);
    },
    loseOne: () => {
      const last = machines.at(-1);
      assert(last !== undefined, "a machine is left");
      last.server.killWithDescendants();
      return storeOn(name, machines.slice(0, -1), certificate);
    },
  };
}
