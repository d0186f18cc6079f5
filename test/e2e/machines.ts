/**
 * Machines for tests of `qdfs server` with a list. Each has its own network, mount and UTS namespaces, and so its own address,
 * host name, boot ID and disks. They are called node1, node2 …, and resolve each other's names. Needs root or user namespaces.
 *
 * All machines see their disks under the same path, `network.mount`, so one list fits all. The test reaches their ports through a
 * relay, and runs commands on them with `run`.
 */
import { randomUUID } from "node:crypto";
import { appendFileSync, chmodSync, mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { formatClusterSecret, SECRET_BYTES } from "../../src/core/access/cluster-secret.ts";
import { endWithThisProcess } from "../../src/tools/children.ts";
import { type CommandOptions, type CommandResult, runCommand } from "../../src/tools/run-command.ts";
import { OWN_NAMESPACES, withAdminPath } from "../../src/verify/chaos/processes/own-namespaces.ts";
import { partitionVariables } from "../support/few-partitions.ts";
import { builtBinary, readLines, scratch } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { type SpawnedServer, spawnServer } from "../support/spawn-server.ts";

const { PATH = "" } = withAdminPath({ PATH: process.env.PATH });
const IS_ROOT = process.getuid?.() === 0;
const REHEARSAL = `ip link add name hub type bridge; ip link add name va type veth peer name vb
unshare --net --mount --uts sh -ec 'hostname x; mount --bind /etc/hosts /proc/sys/kernel/random/boot_id'`;

/** Whether the tests with machines run: they are LONG, and need namespaces. */
export const WITH_MACHINES =
  LONG &&
  Bun.which("unshare") !== null &&
  Bun.spawnSync(["unshare", ...OWN_NAMESPACES, "--", "sh", "-ec", REHEARSAL], { env: { PATH } }).success;
if (LONG && !WITH_MACHINES) process.stderr.write("\n*** SKIPPED: cannot create the namespaces of several machines here\n");

/** Machines start in the first of these /24 networks. Both exist only inside the namespaces. */
export const SUBNETS = ["192.0.2", "198.51.100"];

export const ROOT_KEY = { accessKey: "root-user", secretKey: "root-password" };
export const ROOT_ENV = { MINIO_ROOT_USER: ROOT_KEY.accessKey, MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey };

export function newSecret(): string {
  return formatClusterSecret(crypto.getRandomValues(new Uint8Array(SECRET_BYTES)));
}

/** Starts a process that prints one line when it is set up, and keeps its namespaces alive until its input closes. */
async function hold(command: readonly string[]) {
  const child = Bun.spawn([...command], { env: { PATH }, stdin: "pipe", stdout: "pipe", stderr: "inherit" });
  endWithThisProcess(child);
  const ready = Promise.withResolvers<void>();
  void readLines(child.stdout, () => ready.resolve()).then(() => ready.reject(new Error(`${command.join(" ")} has failed`)));
  await ready.promise;
  return child;
}

function enter(pid: number, ...namespaces: readonly string[]): readonly string[] {
  return ["nsenter", "--target", String(pid), ...(IS_ROOT ? [] : ["--user", "--preserve-credentials"]), ...namespaces, "--"];
}

export class TestNetwork implements AsyncDisposable {
  readonly #dir = scratch();
  readonly #relays: Server[] = [];
  #hub: Bun.Subprocess | undefined;
  readonly machines: TestMachine[] = [];
  /** Where each machine sees its own disks. */
  readonly mount = join(this.#dir.path, "mnt");
  /** A file with the cluster secret, which all machines see. */
  readonly secretFile = join(this.#dir.path, "cluster-secret");

  static async create(count: number): Promise<TestNetwork> {
    const network = new TestNetwork();
    await network.#build(count);
    return network;
  }

  /** The arguments of `qdfs server` for the first `machines` machines, each with the directories data1, data2 …. */
  list(machines: number, disks = 1): readonly string[] {
    return [`http://node{1...${machines}}${this.mount}/data{1...${disks}}`, "--cluster-secret-file", this.secretFile];
  }

  /** Starts these machines with the same arguments, and waits until all serve S3. */
  async startAll(args: readonly string[], machines: readonly TestMachine[] = this.machines): Promise<void> {
    await Promise.all(machines.map((machine) => machine.start(args).ready));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const relay of this.#relays) relay.close();
    await Promise.all(this.machines.map((machine) => machine.remove()));
    this.#hub?.kill("SIGKILL");
    await this.#hub?.exited;
    this.#dir[Symbol.dispose]();
  }

  /** Adds the machine with the next number. */
  async addMachine(): Promise<TestMachine> {
    const { path } = this.#dir;
    const number = this.machines.length + 1;
    const [name, address, home] = [`node${number}`, `${SUBNETS[0]}.${number}`, join(path, `node${number}`)];
    mkdirSync(join(home, "disks"), { recursive: true });
    writeFileSync(join(home, "boot_id"), `${randomUUID()}\n`);
    appendFileSync(join(path, "hosts"), `${address} ${name}\n`);
    const setup = `hostname ${name}; mount --bind "$1/hosts" /etc/hosts; mount --bind "$2/disks" "$1/mnt"
      mount --bind "$2/boot_id" /proc/sys/kernel/random/boot_id
      ip link set lo up; ip link add name eth0 type veth peer name ${name} netns ${this.#hub.pid}
      ip address add ${address}/24 dev eth0; ip link set eth0 up; echo ready; exec cat`;
    const atHub = enter(this.#hub.pid, "--net");
    const holder = await hold([...atHub, "unshare", "--net", "--mount", "--uts", "--", "sh", "-ec", setup, "sh", path, home]);
    const attach = [...atHub, "ip", "link", "set", name, "master", "hub", "up"];
    if (!Bun.spawnSync(attach, { env: { PATH }, stderr: "inherit" }).success) throw new Error(`${name} has no link`);
    const relayTo = (port: number) => this.#relayTo(() => machine.address, port);
    const machine = new TestMachine(name, address, home, holder, { s3: await relayTo(9000), console: await relayTo(9001) });
    this.machines.push(machine);
    return machine;
  }

  async #build(count: number): Promise<void> {
    const { path } = this.#dir;
    chmodSync(path, 0o755);
    mkdirSync(this.mount);
    writeFileSync(this.secretFile, `${newSecret()}\n`, { mode: 0o600 });
    writeFileSync(join(path, "hosts"), "127.0.0.1 localhost\n");
    // A bridge without a MAC address of its own would change it when a machine is added.
    const bridge = `ip link set lo up; ip link add name hub address 02:00:00:00:00:fe type bridge
      for subnet in ${SUBNETS.join(" ")}; do ip address add $subnet.254/24 dev hub; done; ip link set dev hub up; exec "$@"`;
    const relay = [process.execPath, join(import.meta.dir, "machines-relay.ts"), join(path, "relay")];
    this.#hub = await hold(["unshare", ...OWN_NAMESPACES, "--", "sh", "-ec", bridge, "sh", ...relay]);
    while (this.machines.length < count) await this.addMachine();
  }

  /** Returns a URL on the test's own loopback interface that leads to this port. */
  async #relayTo(address: () => string, port: number): Promise<string> {
    const relay = createServer((near) => {
      const far = connect(join(this.#dir.path, "relay"));
      far.write(`${address()} ${port}\n`);
      near.on("error", () => {}).on("close", () => far.destroy());
      far.on("error", () => near.destroy());
      near.pipe(far).pipe(near);
    });
    this.#relays.push(relay);
    await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
    return `http://127.0.0.1:${relay.address().port}`;
  }
}

/** One run of `qdfs server`. */
export class TestMachine {
  readonly name: string;
  /** The URLs at which the test reaches this machine's ports 9000 and 9001. */
  readonly s3: string;
  readonly console: string;
  /** Where the test sees what the machine has under `network.mount`. */
  readonly disks: string;
  /** The executable of servers and commands that start from now on, and further variables for them. */
  binary = builtBinary();
  readonly variables: Record<string, string> = { ...partitionVariables() };
  #address: string;
  readonly #home: string;
  readonly #holder: Bun.Subprocess;
  #server: Bun.Subprocess | undefined;

  constructor(name: string, address: string, home: string, holder: Bun.Subprocess, urls: Record<"s3" | "console", string>) {
    this.name = name;
    this.#address = address;
    this.s3 = urls.s3;
    this.console = urls.console;
    this.disks = join(home, "disks");
    this.#home = home;
    this.#holder = holder;
  }

  get address(): string {
    return this.#address;
  }

  /** Replaces the machine's address with one in another of SUBNETS. Its name still resolves to the old address. */
  async moveTo(subnet: string): Promise<void> {
    this.#address = this.#address.replace(/^.*(?=\.)/, subnet);
    await this.shell(`ip address flush dev eth0; ip address add ${this.#address}/24 dev eth0`);
  }

  /** Starts `qdfs server` with these arguments. By default, its environment has ROOT_KEY. */
  start(args: readonly string[], env: Readonly<Record<string, string>> = ROOT_ENV): SpawnedServer<Record<string, unknown>> {
    const command = [
      ...this.entering,
      "setpriv",
      "--pdeathsig",
      "KILL",
      this.binary,
      "server",
      ...args,
      "--gateways",
      "1",
      "--json",
    ];
    const onLine = (line: string): void => {
      if (process.env.QDFS_SHOW_LOGS) process.stderr.write(`${(performance.now() / 1000).toFixed(1)} ${this.name}: ${line}\n`);
    };
    const server = spawnServer<Record<string, unknown>>(command, { env: { ...this.#env, ...env }, name: this.name, onLine });
    this.#server = server.child;
    return server;
  }

  /** Stops the server with SIGTERM. */
  async stop(): Promise<void> {
    this.#server?.kill("SIGTERM");
    await this.#server?.exited;
  }

  /**
   * Kills all of the machine's processes at once, and gives it a new boot ID. Unlike a power cut, this loses no unflushed data.
   */
  async crash(): Promise<void> {
    // A server that was just started may not have entered the machine's namespaces yet.
    const isRunning = () => this.#server?.exitCode === null && this.#server.signalCode === null;
    for (let pids = this.pids(); pids.length > 0 || isRunning(); pids = this.pids()) {
      for (const pid of pids) killIfRunning(pid);
      await Bun.sleep(10);
    }
    writeFileSync(join(this.#home, "boot_id"), `${randomUUID()}\n`, { flag: "r+" });
  }

  /** Empties these directories, or all disks, as a replacement would. */
  wipe(...directories: readonly string[]): void {
    for (const name of directories.length > 0 ? directories : readdirSync(this.disks)) {
      rmSync(join(this.disks, name), { recursive: true, force: true });
      mkdirSync(join(this.disks, name));
    }
  }

  /** The processes that run on this machine. */
  pids(): readonly number[] {
    const own = readlinkSync(`/proc/${this.#holder.pid}/ns/net`);
    const all = readdirSync("/proc").map(Number);
    return all.filter((pid) => pid > 0 && pid !== this.#holder.pid && networkOf(pid) === own);
  }

  /** The command lines of the processes, without the disk helper. That may hang on a disk, so no supervisor waits for its end. */
  servers(): readonly string[] {
    return this.pids()
      .map(commandLineOf)
      .filter((line) => line !== "" && !line.includes("--disk-helper"));
  }

  /** The addresses and ports on which something listens, except on loopback, as in /proc/net/tcp. */
  exposedPorts(): readonly number[] {
    const tables = ["tcp", "tcp6"].map((name) => readFileSync(`/proc/${this.#holder.pid}/net/${name}`, "latin1")).join("");
    const listening = [...tables.matchAll(/^ *\d+: (\w+):(\w{4}) \w+:0000 0A /gm)];
    const exposed = listening.filter(([, address]) => !/^0100007F$|^0{24}01000000$/.test(address));
    return [...new Set(exposed.map(([, , port]) => Number.parseInt(port, 16)))].sort();
  }

  /** Runs any program on the machine. */
  exec(command: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    const [program = "", ...args] = [...this.entering, ...command];
    return runCommand(program, args, { ...options, env: { ...this.#env, ...options.env } });
  }

  /** Runs a shell script that must succeed. Returns its output. */
  async shell(script: string): Promise<string> {
    const { exit, stdout, stderr } = await this.exec(["sh", "-ec", script]);
    if (exit !== 0) throw new Error(`${script} on ${this.name}: exit ${exit}: ${stderr}`);
    return stdout.toString();
  }

  /** The start of a command line that sees the machine's mounts, but is not one of its processes. */
  get withMounts(): readonly string[] {
    return enter(this.#holder.pid, "--mount");
  }

  /** Runs a qdfs command on the machine, without a token. */
  run(args: readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    return this.exec([this.binary, ...args], options);
  }

  /** As `run`, for a command that must succeed. Returns its output. */
  async ok(args: readonly string[], options: CommandOptions = {}): Promise<string> {
    const { exit, stdout, stderr } = await this.run(args, options);
    if (exit !== 0) throw new Error(`qdfs ${args.join(" ")} on ${this.name}: exit ${exit}: ${stdout}${stderr}`);
    return stdout.toString();
  }

  /** As `ok`, with --json. */
  async rows(args: readonly string[]) {
    const lines = (await this.ok([...args, "--json"])).split("\n");
    return lines.filter(Boolean).map((line) => JSON.parse(line));
  }

  /** The row of `qdfs status --json`, also if the command fails because files are unavailable. */
  async status() {
    const { stdout, stderr } = await this.run(["status", "--json"]);
    if (stdout.length === 0) throw new Error(`qdfs status on ${this.name} printed nothing: ${stderr}`);
    return JSON.parse(stdout.toString());
  }

  async remove(): Promise<void> {
    await this.crash();
    this.#holder.kill("SIGKILL");
    await this.#holder.exited;
  }

  get entering(): readonly string[] {
    return enter(this.#holder.pid, "--net", "--mount", "--uts");
  }

  get #env(): Readonly<Record<string, string>> {
    return { PATH, HOME: this.#home, NO_COLOR: "1", ...this.variables };
  }
}

function networkOf(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return undefined; // it has ended, or belongs to another user
  }
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has ended meanwhile.
  }
}

/** Empty for a process that is ending, or has ended. */
function commandLineOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8");
  } catch {
    return "";
  }
}
