/** A store on three machines with two directories each. A machine is a set of network, mount and host name namespaces. */
import { readFileSync } from "node:fs";
import { assert } from "../../../core/base/errors.ts";
import { parseAddress } from "../../../core/base/units.ts";
import { BRIDGE, type NamespaceNetwork } from "../../../verify/chaos/processes/namespace-network.ts";
import type { Side } from "../comparison.ts";
import { Daemon } from "../daemon.ts";
import { withDescendants } from "../machine.ts";
import { openS3, s3ClientOf } from "../s3-client.ts";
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
  readonly flags: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Runs `server` with the same list of directories on each machine. */
export async function startMachines(network: NamespaceNetwork, setup: Setup, store: ServerCommand): Promise<Machines> {
  const hosts = [];
  for (const name of [1, 2, 3].map((number) => `${store.name.toLowerCase()}-${number}`)) {
    const { command, address } = await network.host(name);
    hosts.push({ name, command, ip: parseAddress(address).host });
  }
  const list = hosts.flatMap(({ ip }) => [1, 2].map((disk) => `http://${ip}${setup.dataDir}/data${disk}`));
  const machines = hosts.map(({ name, command, ip }): Machine => {
    const boot = ["--mount", "--uts", "--", "sh", "-ec", BOOT, "sh", name, setup.dataDir];
    const args = [...boot, ...command, setup.executable, "server", ...list, ...store.flags];
    return { name, ip, server: new Daemon({ ...setup, executable: "unshare" }, name, args, store.variables) };
  });
  for (const { ip } of machines) await openS3(`${ip}:${S3_PORT}`);
  return storeOn(store.name, machines);
}

function storeOn(name: string, machines: readonly Machine[]): Machines {
  return {
    name,
    client: s3ClientOf(machines.map(({ ip }) => `${ip}:${S3_PORT}`)),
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
      return storeOn(name, machines.slice(0, -1));
    },
  };
}
