/**
 * A network in which each server has its own network namespace and address, like a machine of its own. A veth pair and a bridge
 * connect it to the others. A cut link loses packets, like a broken switch: the ends get no error, TCP retransmits and gives up
 * by its own rules, and handshakes and acknowledgements are lost, too.
 *
 * The bridge and the clients are in this process's own namespace (own-namespaces.ts), so everything ends with this process. All
 * link-layer addresses are static neighbour entries. To cut one direction, the sender's entry for the receiver is changed to an
 * address that does not exist. This needs neither packet filters nor traffic control in the kernel.
 */
import { readFileSync } from "node:fs";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { formatAddress } from "../../../core/base/units.ts";
import type { Undo } from "../cluster.ts";
import { CLIENT, type FaultKind, type ServerName } from "../faults.ts";
import { IpCommands } from "./ip-commands.ts";
import type { Host, LinkFilter, Network, Party } from "./network.ts";

export const BRIDGE = "qdfs";
/** The name of the interface in a server's namespace. */
const CARD = "eth0";
const GRPC_PORT = 7000;
const HTTP_PORT = 7080;
/** The timeout for creating a network interface, generous enough for any machine. */
const SETUP_TIMEOUT_MS = 10_000;

interface Machine {
  readonly party: Party;
  readonly ip: string;
  readonly linkAddress: string;
  /** The network interface through which this machine reaches all others. */
  readonly device: string;
  readonly commands: IpCommands;
}

export class NamespaceNetwork implements Network {
  readonly description = "each server in its own network namespace";
  readonly impossible: ReadonlySet<FaultKind> = new Set(["delay", "reset"]);
  readonly #machines: Machine[] = [];
  readonly #incident: (line: string) => void;
  readonly #cuts = new Set<LinkFilter>();
  /** Directions that currently lose packets, as `from to`. */
  readonly #broken = new Set<string>();

  /** `incident` receives the errors of failed commands. This process must be in its own network namespace. */
  constructor(incident: (line: string) => void) {
    this.#incident = incident;
  }

  async host(server: ServerName): Promise<Host> {
    if (this.#machines.length === 0) this.#machines.push(await this.#bridge());
    const machine = await this.#join(server);
    return {
      command: ["nsenter", `--net=/proc/${machine.commands.pid}/ns/net`, "--"],
      port: GRPC_PORT,
      args: ["--host", machine.ip, "--http-port", String(HTTP_PORT)],
      address: formatAddress(machine.ip, GRPC_PORT),
    };
  }

  cut(meets: LinkFilter): Undo {
    this.#cuts.add(meets);
    this.#apply();
    return () => {
      this.#cuts.delete(meets);
      this.#apply();
    };
  }

  /** Resolves when all changes of links are in effect, which is some milliseconds after `cut` and its undo return. */
  async settled(): Promise<void> {
    await Promise.all(this.#machines.map(({ commands }) => commands.done()));
  }

  delay(): Undo {
    throw new QdfsError("BUG", "links between namespaces are not slowed");
  }

  reset(): void {
    throw new QdfsError("BUG", "connections between namespaces are not reset");
  }

  close(): void {
    for (const { commands } of this.#machines) commands.close();
  }

  async #bridge(): Promise<Machine> {
    const commands = new IpCommands([], this.#incident);
    const machine = { party: CLIENT, ...addresses(0), device: BRIDGE, commands };
    commands.run("link set dev lo up", `link add name ${BRIDGE} address ${machine.linkAddress} type bridge`, ...up(machine));
    await commands.done();
    return machine;
  }

  async #join(server: ServerName): Promise<Machine> {
    // The `ip` process that sets up the new namespace also keeps it alive.
    const commands = new IpCommands(["unshare", "--net", "--"], this.#incident);
    const machine = { party: server, ...addresses(this.#machines.length), device: CARD, commands };
    commands.run(
      "link set dev lo up",
      `link add name ${CARD} address ${machine.linkAddress} type veth peer name ${server} netns ${process.pid}`,
      ...up(machine),
    );
    const [hub] = this.#machines;
    assert(hub !== undefined, "the bridge comes first");
    await interfaceIsHere(server);
    hub.commands.run(`link set dev ${server} master ${BRIDGE} up`);
    for (const other of this.#machines) {
      tell(machine, other, other.linkAddress);
      tell(other, machine, machine.linkAddress);
    }
    this.#machines.push(machine);
    await this.settled();
    return machine;
  }

  /** Drops packets in exactly the directions that some rule cuts. */
  #apply(): void {
    for (const from of this.#machines) {
      for (const to of this.#machines) {
        const direction = `${from.party} ${to.party}`;
        const cut = from !== to && [...this.#cuts].some((meets) => meets(from.party, to.party));
        if (cut === this.#broken.has(direction)) continue;
        tell(from, to, cut ? NOBODY : to.linkAddress);
        if (cut) this.#broken.add(direction);
        else this.#broken.delete(direction);
      }
    }
  }
}

const NOBODY = "02:00:00:00:ff:ff";

/** The addresses of the machine with this number. The network is private, so they cannot clash with others. */
function addresses(number: number): { ip: string; linkAddress: string } {
  assert(number < 250, "a chaos cluster is small");
  return { ip: `10.0.0.${number + 1}`, linkAddress: `02:00:00:00:00:${(number + 1).toString(16).padStart(2, "0")}` };
}

function up({ ip, device }: Machine): readonly string[] {
  return [`addr add ${ip}/24 dev ${device}`, `link set dev ${device} up`];
}

/** From now on `from` sends packets for `to` to this link-layer address. */
function tell(from: Machine, to: Machine, linkAddress: string): void {
  from.commands.run(`neigh replace ${to.ip} lladdr ${linkAddress} dev ${from.device} nud permanent`);
}

async function interfaceIsHere(name: string): Promise<void> {
  const untilMs = performance.now() + SETUP_TIMEOUT_MS;
  while (!readFileSync("/proc/net/dev", "latin1").includes(`${name}:`)) {
    if (performance.now() > untilMs) throw new QdfsError("BUG", `the link of ${name} was not created`);
    await Bun.sleep(5);
  }
}
