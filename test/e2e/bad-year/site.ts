/** The hardware of the test: machines with a clock, an fstab, a service manager, and ext4 disks on loop devices. Needs root. */
import { randomUUID } from "node:crypto";
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { run } from "../../../src/tools/run-command.ts";
import { scratch, until } from "../../support/harness.ts";
import { ROOT_KEY, SUBNETS, type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { WrongClock } from "../wrong-clock.ts";

export const WITH_DISKS =
  WITH_MACHINES &&
  process.getuid?.() === 0 &&
  Bun.which("cc") !== null &&
  ["/dev/loop-control", "/dev/fuse", "/etc/fstab"].every(existsSync);
if (WITH_MACHINES && !WITH_DISKS) process.stderr.write("\n*** SKIPPED: failing disks need root, cc, loop devices and FUSE\n");

const DISK_SIZE = "512M";
const MOUNT_POINTS = ["data1", "data2"];
/** `RestartSec` of the Debian package's unit. */
const RESTART_MS = 3_000;

/** A mount point of a machine, and the disk that belongs there. */
export class Bay {
  /** The file that holds the disk's file system. */
  image = "";
  #hanging: Bun.Subprocess | undefined;

  constructor(
    readonly host: Host,
    readonly name: string,
  ) {}

  get path(): string {
    return join(this.host.site.network.mount, this.name);
  }

  async insertEmptyDisk(): Promise<void> {
    if (this.image !== "") rmSync(this.image);
    this.image = join(this.host.site.dir, `${randomUUID()}.img`);
    await this.host.machine.shell(`mkfs.ext4 -q -m 0 -b 4096 ${this.image} ${DISK_SIZE}`);
    await this.mount();
    await this.host.machine.shell(`touch ${this.path}/lost+found/test-disk; sync -f ${this.path}`);
  }

  async mount(): Promise<void> {
    await this.host.machine.shell(`mkdir -p ${this.path}; mount -o loop ${this.image} ${this.path}`);
  }

  /** Waits until no process uses the disk. */
  async unmount(): Promise<void> {
    await until(async () => (await this.host.machine.exec(["umount", this.path])).exit === 0, `${this.path} is unmounted`);
  }

  /** Unmounts the disk even if it is in use. */
  async detach(): Promise<void> {
    await this.host.machine.shell(`umount --lazy ${this.path}`);
  }

  /** Loses what was not flushed. All I/O fails until the disk is mounted again. */
  cut(): void {
    run([...this.host.machine.withMounts, this.host.site.faults, "cut", this.path]);
  }

  async hang(): Promise<void> {
    // The process is detached, so that it thaws the disk even if the test's process group is killed.
    const command = [...this.host.machine.withMounts, this.host.site.faults, "hang", this.path];
    this.#hanging = Bun.spawn(command, { stdin: "pipe", stdout: "pipe", detached: true });
    await this.#hanging.stdout.text();
  }

  async release(): Promise<void> {
    const hanging = this.#hanging;
    this.#hanging = undefined;
    await hanging?.stdin.end();
    if (await hanging?.exited) throw new Error(`${this.path} did not hang`);
  }

  /** The share of the disk that is in use. The fixed reserve does not count, because it is negligible on a disk of real size. */
  async fullness(): Promise<number> {
    const [free, all, blockBytes] = (await this.host.machine.shell(`stat -f -c '%a %b %S' ${this.path}`)).split(" ").map(Number);
    return (all - free) / (all - FREE_BYTES_MIN / blockBytes);
  }

  /** What was written into the mount point itself, on the system's disk. */
  strayFiles(): string[] {
    return readdirSync(join(this.host.machine.disks, this.name));
  }
}

export class Host {
  readonly bays = MOUNT_POINTS.map((name) => new Bay(this, name));
  readonly clock: WrongClock;
  /** The log of the latest start. */
  log = (): string => "";
  #settings: Parameters<TestMachine["start"]>;
  /** Counts the stops, so that a restart that is due can be cancelled. */
  #stops = 0;

  constructor(
    readonly site: Site,
    readonly machine: TestMachine,
  ) {
    this.clock = new WrongClock(site.dir);
    Object.assign(machine.variables, this.clock.env);
  }

  /** Gives the service the site's root key, and its current list unless there are `args`, for its next start. */
  configure(args?: readonly string[]): void {
    const { hosts, network, flags, variables, rootKey } = this.site;
    const list = hosts.flatMap(({ machine, bays }) => bays.map(({ path }) => `http://${machine.address}${path}`));
    const env = { ...variables, MINIO_ROOT_USER: rootKey.accessKey, MINIO_ROOT_PASSWORD: rootKey.secretKey };
    this.#settings = [args ?? [...list, "--cluster-secret-file", network.secretFile, ...flags], env];
  }

  /** Starts the server, and restarts it as the Debian package's unit does. */
  start(): void {
    const stops = this.#stops;
    const { exited, log } = this.machine.start(...this.#settings);
    this.log = log;
    void exited.then(async (exit) => {
      await Bun.sleep(RESTART_MS);
      if (exit !== Exit.USAGE && stops === this.#stops) this.start();
    });
  }

  async stop(): Promise<void> {
    this.#stops += 1;
    await this.machine.stop();
    await this.machine.crash();
  }

  async kill(): Promise<void> {
    this.#stops += 1;
    await this.machine.crash();
  }

  /** Kills the processes, and loses what the disks had not flushed. */
  async cutPower(): Promise<void> {
    await this.kill();
    for (const bay of this.bays) bay.cut();
    for (const bay of this.bays) await bay.unmount().then(() => bay.mount());
  }
}

export class Site implements AsyncDisposable {
  readonly #scratch = scratch();
  readonly #allHosts: Host[] = [];
  readonly dir = this.#scratch.path;
  readonly faults = join(this.dir, "disk-faults");
  /** The machines that are in the list. */
  hosts: Host[] = [];
  rootKey = ROOT_KEY;
  subnet = SUBNETS[0];

  constructor(
    readonly network: TestNetwork,
    readonly flags: readonly string[],
    readonly variables: Readonly<Record<string, string>>,
  ) {
    run(["cc", "-O1", "-o", this.faults, join(import.meta.dir, "disk-faults.c")]);
  }

  /** Starts three machines whose servers have these flags and variables. */
  static async create(flags: readonly string[], variables: Readonly<Record<string, string>>): Promise<Site> {
    const site = new Site(await TestNetwork.create(0), flags, variables);
    while (site.hosts.length < 3) await site.addHost();
    for (const host of site.hosts) host.configure();
    for (const host of site.hosts) host.start();
    return site;
  }

  /** Adds a machine with empty disks to the list, without starting it. */
  async addHost(): Promise<Host> {
    const host = new Host(this, await this.network.addMachine());
    const fstab = join(this.dir, "fstab");
    writeFileSync(fstab, host.bays.map(({ name, path }) => `LABEL=${name} ${path} ext4 nofail 0 2\n`).join(""));
    await host.machine.shell(`mount --bind ${fstab} /etc/fstab`);
    await host.machine.moveTo(this.subnet);
    for (const bay of host.bays) await bay.insertEmptyDisk();
    this.#allHosts.push(host);
    this.hosts.push(host);
    return host;
  }

  get bays(): Bay[] {
    return this.hosts.flatMap(({ bays }) => bays);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.bays.map((bay) => bay.release()));
    await Promise.all(this.#allHosts.map((host) => host.kill()));
    await this.network[Symbol.asyncDispose]();
    this.#scratch[Symbol.dispose]();
  }
}
