/** One machine with several disks, which are real mounts, for the tests that take its disks away. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { settlesWithin } from "../../../src/host/supervisor/time-limit.ts";
import { until } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { BUCKET, StoredObjects } from "../machine-objects.ts";
import { ROOT_ENV, ROOT_KEY, type TestMachine, type TestNetwork } from "../machines.ts";

const START_MS = 240_000;

export class SeveralDisks {
  readonly machine: TestMachine;
  readonly objects = new StoredObjects();
  readonly s3: S3Caller;
  readonly #mount: string;
  /** The list with which the server starts. */
  list: readonly string[];
  /** Further variables for the server. */
  env: Readonly<Record<string, string>> = {};

  private constructor({ machines, mount }: TestNetwork, count: number) {
    this.machine = machines[0];
    this.s3 = new S3Caller({ endpoint: this.machine.s3, ...ROOT_KEY });
    this.#mount = mount;
    this.list = [`${mount}/data{1...${count}}`];
  }

  /** Gives the first machine the empty disks data1, data2 …. */
  static async mount(network: TestNetwork, count: number): Promise<SeveralDisks> {
    const store = new SeveralDisks(network, count);
    for (let disk = 1; disk <= count; disk++) await store.insertNew(disk);
    return store;
  }

  /** Starts the server after a crash of the machine, if it was running, and waits for S3. */
  async boot(...flags: string[]) {
    await this.machine.crash();
    const run = this.machine.start([...this.list, "--bucket", BUCKET, ...flags], { ...ROOT_ENV, ...this.env });
    if (!(await settlesWithin(START_MS, run.ready))) throw new Error(`the server has not started: ${run.log()}`);
    await run.ready;
    return run;
  }

  async create(...flags: string[]): Promise<void> {
    await this.boot(...flags);
    await this.objects.putSome(this.machine);
  }

  async insertNew(disk: number): Promise<void> {
    await this.#shell(`mkdir -p data${disk} shelf/${disk}; mount -t tmpfs disk shelf/${disk}`);
    await this.bringBack(disk);
  }

  /** `at` is the number of the mount point. */
  async bringBack(disk: number, at = disk): Promise<void> {
    await this.#shell(`mount --bind shelf/${disk} data${at}`);
  }

  /** Copies a disk of the stopped machine. `bringBack(copy, disk)` mounts the copy in its place. */
  async copy(disk: number, copy: number): Promise<void> {
    await this.#shell(`mkdir shelf/${copy}; mount -t tmpfs disk shelf/${copy}; cp -a shelf/${disk}/. shelf/${copy}`);
  }

  /** Unmounts the disks, and kills their servers. */
  async takeAway(...disks: number[]): Promise<void> {
    for (const disk of disks) {
      await this.#shell(`umount --lazy data${disk}`);
      this.signal(`data${disk}/`, "SIGKILL");
    }
  }

  /** Sends a signal to the servers whose directories begin like `path`, such as "data2/dn1". Returns false if none runs. */
  signal(path: string, signal: NodeJS.Signals | 0): boolean {
    return this.machine.pids().filter((pid) => signalIfUsing(pid, `${this.#mount}/${path}`, signal)).length > 0;
  }

  async nodeOn(disk: number): Promise<string> {
    return `dn-${JSON.parse(await this.#shell(`cat shelf/${disk}/dn1/identity.json`)).node}`;
  }

  /** The directories of SuperNodes on the mounted disks, such as "data2/super.2". */
  async superNodeDirectories(): Promise<string[]> {
    return (await this.#shell("ls -d data*/*/map.db")).match(/^data\d\/super(\.\d)?(?=\/)/gm) ?? [];
  }

  /** Waits until the cluster is healthy and at rest, with this many SuperNodes. */
  async untilWhole(superNodes: number): Promise<void> {
    let last = "";
    const isWhole = async (): Promise<boolean> => {
      const { exit, stdout, stderr } = await this.machine.run(["status", "--json"]);
      last = `${stdout}${stderr}`;
      const { state, rebalance, supernodes = [] } = exit === 0 ? JSON.parse(stdout.toString()) : {};
      const up = supernodes.filter((one) => one.state === "up");
      const hasVoters = superNodes < 3 || up.every(({ votes }) => votes);
      const isAllUp = up.length === supernodes.length && (up.length || 1) === superNodes;
      return state === "ok" && rebalance === null && hasVoters && isAllUp;
    };
    await until(isWhole, "", 240_000).catch(() => {
      throw new Error(`the store is not whole: ${last}`);
    });
  }

  /** Reads and lists the stored objects, and lists the buckets. */
  async expectReadable(): Promise<void> {
    await this.objects.compare(this.machine);
    const list = async (path: string): Promise<string | false> => {
      const response = await this.s3.send("GET", path, { keepalive: false });
      return response.ok && (await response.text());
    };
    expect(await until(() => list(`/${BUCKET}?prefix=object-`), "objects are listed")).toContain("<Key>object-5</Key>");
    expect(await until(() => list("/"), "buckets are listed")).toContain(`<Name>${BUCKET}</Name>`);
  }

  #shell(script: string): Promise<string> {
    return this.machine.shell(`cd ${this.#mount}; ${script}`);
  }
}

function signalIfUsing(pid: number, path: string, signal: NodeJS.Signals | 0): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(`--data\0${path}`) && process.kill(pid, signal);
  } catch {
    return false; // It has ended meanwhile.
  }
}
