/** One run of a scenario on one fabricated store: its cluster, its measurements, and the checks that scenarios share. */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Client } from "../../../src/client/client.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { KIB } from "../../../src/core/limits.ts";
import { chunksOf } from "../../../src/core/wire/extents.ts";
import type { Policy } from "../../../src/core/wire/generated/messages.ts";
import type { SuperNode } from "../../../src/supernode/supernode.ts";
import { AgedCluster, type Disk } from "./cluster.ts";
import { type Census, censusOf, contentOf, NOW_MS, PART_BYTES, pathOf, type Shape, type StoreName } from "./fabricate.ts";
import { SkippingRuntime } from "./skipping-runtime.ts";
import type { Figures } from "./targets.ts";
import { WorkerSwitches } from "./worker-switches.ts";

const POLL_MS = 50;
/** The time for the first heartbeats and connections, which is not measured. */
const WARM_UP_MS = 3_000;

export interface Scenario {
  /** The rows that it measures, in order. Most are named after a worker or a command. */
  readonly rows: readonly string[];
  /** Further workers whose work these rows include. */
  readonly includes?: readonly string[];
  /** By default, it runs on all stores. */
  readonly stores?: readonly StoreName[];
  readonly needsFiles?: boolean;
  readonly replicas?: number;
  readonly policy?: Partial<Policy>;
  /** @throws AssertionError if the work was not done */
  run(trial: Trial): Promise<void>;
}

export interface TrialSetup {
  readonly shape: Shape;
  /** As in ClusterSetup. */
  readonly original: string;
  readonly directory: string;
  /** A row fails when it has used this much CPU time. */
  readonly limitMs: number;
  readonly showsLogs: boolean;
}

export interface Started {
  readonly superNode: SuperNode;
  readonly client: Client;
  readonly disks: readonly Disk[];
  /** The last of the disks. */
  readonly disk: Disk;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function procField(file: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(readFileSync(`/proc/self/${file}`, "latin1"))?.[1]);
}

export class Trial {
  readonly setup: TrialSetup;
  readonly shape: Shape;
  readonly census: Census;
  readonly runtime: SkippingRuntime;
  readonly cluster: AgedCluster;
  readonly workers = new WorkerSwitches();
  readonly #replicas: number;
  readonly #report: (figures: Figures) => void;
  #rowBeganMs = 0;
  #awaited = "";

  constructor(setup: TrialSetup, { replicas = 1, policy = {} }: Scenario, report: (figures: Figures) => void) {
    this.setup = setup;
    this.shape = setup.shape;
    this.census = censusOf(setup.shape);
    this.runtime = new SkippingRuntime(NOW_MS, setup.showsLogs ? console.error : () => {});
    this.cluster = new AgedCluster({ ...setup, runtime: this.runtime, replicas, policy });
    this.#replicas = replicas;
    this.#report = report;
    setInterval(() => this.#enforceLimit(), 1_000);
  }

  #enforceLimit(): void {
    if (cpuMs() - this.#rowBeganMs < this.setup.limitMs) return;
    throw new Error(["the limit of CPU time is used up", this.#awaited, ...this.workers.errors()].filter(Boolean).join("; "));
  }

  /** Opens a copy of the fabricated disk that has nothing to catch up on. */
  async replica(number: number): Promise<Disk> {
    this.cluster.copyDisk(number);
    const disk = this.cluster.openDisk(number);
    await this.cluster.markCaughtUp(disk);
    return disk;
  }

  /** Starts the whole cluster. `damage` may change the last disk before that. */
  async start(damage?: (disk: Disk) => unknown): Promise<Started> {
    const disks: Disk[] = [];
    for (let number = 1; number < this.#replicas; number += 1) disks.push(await this.replica(number));
    const disk = await this.replica(this.#replicas);
    disks.push(disk);
    await damage?.(disk);
    const superNode = await this.cluster.startSuperNode(this.cluster.copyCatalogue());
    for (const one of disks) await this.cluster.startDataNode(one);
    await this.sleep(WARM_UP_MS);
    return { superNode, disks, disk, client: await this.cluster.connect() };
  }

  /** Measures a row. `work` checks its own result, and returns a description of it. */
  async measure(row: string, work: () => Promise<string>): Promise<void> {
    const { runtime } = this;
    await this.sleep(0);
    runtime.longestTurnMs = 0;
    this.#rowBeganMs = cpuMs();
    const [readBytes, writtenBytes, beganMs] = [procField("io", "rchar"), procField("io", "wchar"), runtime.clock.monotonicMs()];
    const done = await work();
    await this.sleep(0);
    this.#report({
      row,
      done,
      cpuMs: cpuMs() - this.#rowBeganMs,
      readBytes: procField("io", "rchar") - readBytes,
      writtenBytes: procField("io", "wchar") - writtenBytes,
      stretchMs: runtime.longestTurnMs,
      memoryBytes: procField("status", "VmHWM") * KIB,
      virtualMs: runtime.clock.monotonicMs() - beganMs,
    });
  }

  sleep(delayMs: number): Promise<void> {
    return sleep(this.runtime.timers, delayMs);
  }

  /** Waits until a count has reached its goal. `what` says what is counted. */
  async reach(goal: number, what: string, count: () => number): Promise<string> {
    while (count() < goal) {
      this.#awaited = `only ${count()} of ${goal} ${what}`;
      await this.sleep(POLL_MS);
    }
    this.#awaited = "";
    return `${count()} ${what}`;
  }

  /** Waits for the end of a worker's current round. */
  async finish(worker: string): Promise<void> {
    while (this.workers.isRunning(worker)) await this.sleep(POLL_MS);
  }

  /** The number of chunks in the fabricated store. */
  get chunks(): number {
    return this.census.all * this.shape.parts;
  }

  /** The number of chunks in the fabricated store that the current and the kept versions consist of. */
  get namedChunks(): number {
    return this.chunks - this.census.orphaned * this.shape.parts;
  }

  /** Waits until a disk has freed the chunks of so many versions, and checks that it has freed no others. */
  async freed(disk: Disk, versions: number): Promise<string> {
    const count = (): number => this.chunks - chunksOn(disk);
    const done = await this.reach(versions * this.shape.parts, "chunks freed", count);
    equal(count(), versions * this.shape.parts);
    return done;
  }

  /** Reads the first chunk of the first key that retention has left with only its current version. No scenario deletes it. */
  async readSample(client: Client): Promise<void> {
    const path = pathOf(this.shape, this.shape.fates.indexOf("orphaned"));
    const [first] = chunksOf((await client.stat(path)).version);
    deepEqual(Buffer.from(await client.readChunk(path, first)), contentOf(first.chunk));
  }
}

/** The number of chunks of which the disk has a whole copy. */
export function chunksOn({ store }: Disk): number {
  return store.copyBytes() / PART_BYTES;
}
