/** Measures all stores in one run. In each round they take turns, so a drift of the machine affects all alike. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalCluster } from "../local-cluster.ts";
import { contentsOf, drive, FAULTS, type Fault, longestWaitMs, median, type Rate } from "./load.ts";
import { diskBytes, flushFileSystem, memoryMib, writtenBytes } from "./machine.ts";
import { type Cluster, eventually, type StoreDescription } from "./store.ts";

const KINDS = ["put", "get"] as const;
export type WorkloadKind = (typeof KINDS)[number];

export interface ObjectSize {
  readonly bytes: number;
  readonly inFlight: readonly number[];
  /** How many objects the gets read in turn. */
  readonly objects: number;
}

export interface Settings {
  /** The object sizes to measure. The first one is the size of small objects. */
  readonly sizes: readonly [ObjectSize, ...ObjectSize[]];
  /** Number of measured rounds. */
  readonly rounds: number;
  /** Duration of each load in a round. */
  readonly durationMs: number;
  /** How long a node is killed or frozen. */
  readonly awayMs: number;
  /** Files of the directory that commands copy. */
  readonly treeFiles: number;
}

export interface LoadResult {
  readonly sizeBytes: number;
  readonly kind: WorkloadKind;
  readonly inFlight: number;
  /** `writtenBytes`: by all servers, for each operation. */
  readonly rounds: (Rate & { readonly writtenBytes: number })[];
}

/** Filled in as the run goes on. */
export interface StoreResult extends StoreDescription {
  readonly version: string;
  readonly loads: LoadResult[];
  /** By the size of objects: how much the data directories grew for each byte that was put. */
  readonly diskRatios: Record<number, number>;
  readonly memoryMib: { idle?: number; loaded?: number };
  readonly longestWaitMs: Partial<Record<Fault, number>>;
}

export interface Competitor {
  readonly cluster: Cluster;
  readonly dataDir: string;
  readonly smallOnly: boolean;
  readonly result: StoreResult;
}

const IDLE_MS = 2000;
const FILL_IN_FLIGHT = 8;

export async function measureStores(all: readonly Competitor[], settings: Settings, say: (text: string) => void): Promise<void> {
  await Bun.sleep(IDLE_MS);
  for (const { cluster, result } of all) result.memoryMib.idle = memoryMib(cluster.pids());
  for (const size of settings.sizes) {
    const isSmall = size === settings.sizes[0];
    say(`objects of ${size.bytes} bytes`);
    await measureSize(isSmall ? all : all.filter(({ smallOnly }) => !smallOnly), size, settings, isSmall);
    if (isSmall) for (const { cluster, result } of all) result.memoryMib.loaded = memoryMib(cluster.pids());
  }
  // Each store can recover from its first fault while the other stores are measured.
  for (const fault of FAULTS) {
    say(`a node is ${fault}`);
    for (const { cluster, result } of all) {
      if (cluster.victim === undefined) continue;
      const { client, node } = await cluster.victim();
      result.longestWaitMs[fault] = await longestWaitMs(client, node, fault, settings.awayMs);
    }
  }
}

async function measureSize(all: readonly Competitor[], size: ObjectSize, settings: Settings, warmsUp: boolean): Promise<void> {
  const content = contentsOf(size.bytes);
  const workloads: Workload[] = [];
  for (const competitor of all) workloads.push(await Workload.prepare(competitor, size, content));
  if (warmsUp) for (const workload of workloads) await workload.warmUp(settings.durationMs);
  for (let round = 0; round < settings.rounds; round++) {
    const turns = round % 2 === 0 ? workloads : workloads.toReversed();
    for (const kind of KINDS) {
      for (const inFlight of size.inFlight) {
        for (const workload of turns) await workload.measure(kind, inFlight, settings.durationMs);
      }
    }
  }
  for (const workload of workloads) await workload.measureDisk();
}

/** The objects of one size in one store. Each put makes a new one. Each get reads one of the first. */
class Workload {
  readonly #competitor: Competitor;
  readonly #size: ObjectSize;
  readonly #content: () => Uint8Array;
  readonly #diskBeforeBytes: number;
  readonly #counts = { puts: 0, stored: 0, gets: 0 };

  static async prepare(competitor: Competitor, size: ObjectSize, content: () => Uint8Array): Promise<Workload> {
    const workload = new Workload(competitor, size, content, await diskBytes(competitor.dataDir));
    const fill = async () => {
      while (workload.#counts.puts < size.objects) {
        const index = workload.#counts.puts++;
        await eventually(() => workload.#put(index)); // SeaweedFS refuses some puts while it makes its first volumes
      }
    };
    await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, fill));
    await flushFileSystem(competitor.dataDir);
    return workload;
  }

  private constructor(competitor: Competitor, size: ObjectSize, content: () => Uint8Array, diskBeforeBytes: number) {
    this.#competitor = competitor;
    this.#size = size;
    this.#content = content;
    this.#diskBeforeBytes = diskBeforeBytes;
  }

  async warmUp(durationMs: number): Promise<void> {
    for (const kind of KINDS) await this.#run(kind, Math.max(...this.#size.inFlight), durationMs);
  }

  async measure(kind: WorkloadKind, inFlight: number, durationMs: number): Promise<void> {
    const { cluster, result } = this.#competitor;
    const beforeBytes = writtenBytes(cluster.pids());
    const rate = await this.#run(kind, inFlight, durationMs);
    const round = { ...rate, writtenBytes: (writtenBytes(cluster.pids()) - beforeBytes) / rate.count };
    const load = findLoad(result, this.#size.bytes, kind, inFlight);
    if (load === undefined) result.loads.push({ sizeBytes: this.#size.bytes, kind, inFlight, rounds: [round] });
    else load.rounds.push(round);
  }

  async measureDisk(): Promise<void> {
    const { dataDir, result } = this.#competitor;
    const grownBytes = (await diskBytes(dataDir)) - this.#diskBeforeBytes;
    result.diskRatios[this.#size.bytes] = grownBytes / (this.#counts.stored * this.#size.bytes);
  }

  async #run(kind: WorkloadKind, inFlight: number, durationMs: number): Promise<Rate> {
    const rate = await drive(inFlight, durationMs, () => (kind === "put" ? this.#put(this.#counts.puts++) : this.#get()));
    if (kind === "put") await flushFileSystem(this.#competitor.dataDir);
    return rate;
  }

  async #put(index: number): Promise<void> {
    await this.#competitor.cluster.client.put(`${this.#size.bytes}/${index}`, this.#content());
    this.#counts.stored += 1;
  }

  async #get(): Promise<void> {
    const { bytes, objects } = this.#size;
    const { byteLength } = await this.#competitor.cluster.client.get(`${bytes}/${this.#counts.gets++ % objects}`);
    if (byteLength !== bytes) throw new Error(`got ${byteLength} bytes instead of ${bytes}`);
  }
}

export function findLoad(
  { loads }: StoreResult,
  sizeBytes: number,
  kind: WorkloadKind,
  inFlight: number,
): LoadResult | undefined {
  return loads.find((load) => load.sizeBytes === sizeBytes && load.kind === kind && load.inFlight === inFlight);
}

export interface CommandTime {
  readonly what: string;
  readonly ms: number;
}

/** Whole commands of qdfs, from the start of the process to its end. */
export async function measureCommands(cluster: LocalCluster, dir: string, settings: Settings): Promise<readonly CommandTime[]> {
  const [tree, content] = [join(dir, "tree"), contentsOf(settings.sizes[0].bytes)];
  mkdirSync(tree);
  for (let index = 0; index < settings.treeFiles; index++) writeFileSync(join(tree, String(index)), content());
  await flushFileSystem(dir);
  const commands: Readonly<Record<string, (round: number) => readonly string[]>> = {
    "`qdfs put -r` of the directory": (round) => ["put", "-r", tree, `/tree-${round}`],
    "`qdfs get -r` of it": (round) => ["get", "-r", `/tree-${round}`, join(dir, `copy-${round}`)],
    "`qdfs sync` of it, when nothing has changed": (round) => ["sync", tree, `qdfs:/tree-${round}`],
    "`qdfs ls -r` of it": (round) => ["ls", "-r", `/tree-${round}`],
    "`qdfs cat` of one file": (round) => ["cat", `/tree-${round}/0`],
  };
  const times: CommandTime[] = [];
  for (const [what, argsOf] of Object.entries(commands)) {
    const roundsMs: number[] = [];
    for (let round = 0; round < settings.rounds; round++) {
      const beganMs = performance.now();
      await cluster.ok(argsOf(round));
      roundsMs.push(performance.now() - beganMs);
    }
    times.push({ what, ms: median(roundsMs) });
  }
  return times;
}
