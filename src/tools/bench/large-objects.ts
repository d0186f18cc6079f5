/** Medium and large objects through S3: qdfs with copies and with 4+2, and MinIO, in turn. Then 4+2 loses a disk. */
import { contentsOf, drive, median } from "./load.ts";
import { diskBytes, flushFileSystem, processorMs } from "./machine.ts";
import type { S3Client } from "./s3-client.ts";
import type { Cluster } from "./store.ts";
import type { CodedCluster } from "./stores/qdfs.ts";

const MIB = 2 ** 20;
export const MEDIUM_IN_FLIGHT = 16;
/** How many objects the gets of a medium size read in turn. */
const MEDIUM_OBJECTS = 16;

export interface LargeSettings {
  readonly largeBytes: number;
  readonly rounds: number;
  /** Duration of each load of medium objects in a round. */
  readonly durationMs: number;
}

/** Speeds are in MiB/s, and CPU times in ms per MiB. */
export type LargeFigure =
  | "putMib"
  | "getQuarter"
  | "getMib"
  | "putLarge"
  | "getLarge"
  | "putProcessorMs"
  | "codingProcessorMs"
  | "diskRatio"
  | "getDegraded"
  | "rebuild";

export interface LargeObjects {
  readonly settings: LargeSettings;
  readonly stores: readonly { readonly name: string; readonly medians: Partial<Record<LargeFigure, number>> }[];
}

export interface LargeCompetitor {
  readonly name: string;
  readonly cluster: Cluster<S3Client> | CodedCluster;
  readonly dataDir: string;
}

export async function measureLargeObjects(
  competitors: readonly LargeCompetitor[],
  settings: LargeSettings,
  say: (text: string) => void,
): Promise<LargeObjects> {
  const contents = { quarter: contentsOf(MIB / 4), mib: contentsOf(MIB), large: contentsOf(settings.largeBytes) };
  const all = competitors.map((competitor) => new LargeLoads(competitor, settings, contents));
  for (const loads of all) await loads.prepare();
  for (let round = 0; round < settings.rounds; round++) {
    say(`large objects, round ${round + 1}`);
    for (const loads of round % 2 === 0 ? all : all.toReversed()) await loads.round();
  }
  say("a disk is lost");
  for (const loads of all) await loads.loseDisk();
  return { settings, stores: all.map((loads) => loads.result()) };
}

type Contents = Readonly<Record<"quarter" | "mib" | "large", () => Uint8Array>>;

class LargeLoads {
  readonly #competitor: LargeCompetitor;
  readonly #settings: LargeSettings;
  readonly #contents: Contents;
  readonly #seen: { readonly figure: LargeFigure; readonly value: number }[] = [];
  #puts = 0;

  constructor(competitor: LargeCompetitor, settings: LargeSettings, contents: Contents) {
    this.#competitor = competitor;
    this.#settings = settings;
    this.#contents = contents;
  }

  async prepare(): Promise<void> {
    const { cluster, dataDir } = this.#competitor;
    for (let index = 0; index < MEDIUM_OBJECTS; index++)
      for (const size of ["quarter", "mib"] as const) await cluster.client.put(`${size}/${index}`, this.#contents[size]());
    await this.#settle();
    const beforeBytes = await diskBytes(dataDir);
    await cluster.client.putInParts("large", this.#contents.large());
    await this.#settle();
    this.#note("diskRatio", ((await diskBytes(dataDir)) - beforeBytes) / this.#settings.largeBytes);
    await this.#getLarge(); // warm the page cache
  }

  /** Ends when the store is idle again, so that the next one has the machine to itself. */
  async round(): Promise<void> {
    const { cluster } = this.#competitor;
    const { client } = cluster;
    const largeMib = this.#settings.largeBytes / MIB;
    let gets = 0;
    const get = (size: string, sizeBytes: number) => this.#get(`${size}/${gets++ % MEDIUM_OBJECTS}`, sizeBytes);
    this.#note("getQuarter", (await this.#drive(() => get("quarter", MIB / 4))) / 4);
    this.#note("getMib", await this.#drive(() => get("mib", MIB)));
    this.#note("getLarge", await this.#getLarge());

    const putsBefore = this.#puts;
    this.#note("putMib", await this.#drive(() => client.put(`new/${this.#puts++}`, this.#contents.mib())));
    const writtenMib = this.#puts - putsBefore + largeMib;
    const beforeMs = processorMs(cluster.pids());
    const seconds = await secondsOf(() => client.putInParts(`new/${this.#puts++}`, this.#contents.large()));
    const afterMs = processorMs(cluster.pids());
    this.#note("putLarge", largeMib / seconds);
    this.#note("putProcessorMs", (afterMs - beforeMs) / largeMib);
    await this.#settle();
    if ("settle" in cluster) this.#note("codingProcessorMs", (processorMs(cluster.pids()) - afterMs) / writtenMib);
  }

  async loseDisk(): Promise<void> {
    const { cluster } = this.#competitor;
    if (!("loseDisk" in cluster)) return;
    const { shardBytes, replace } = await cluster.loseDisk();
    for (let round = 0; round < this.#settings.rounds; round++) this.#note("getDegraded", await this.#getLarge());
    this.#note("rebuild", shardBytes / MIB / (await secondsOf(replace)));
  }

  result(): LargeObjects["stores"][number] {
    const figures = [...Map.groupBy(this.#seen, ({ figure }) => figure)];
    const medians = figures.map(([figure, seen]) => [figure, median(seen.map(({ value }) => value))]);
    return { name: this.#competitor.name, medians: Object.fromEntries(medians) };
  }

  #note(figure: LargeFigure, value: number): void {
    this.#seen.push({ figure, value });
  }

  /** Operations per second. */
  async #drive(operation: () => Promise<unknown>): Promise<number> {
    const { perSec, failed } = await drive(MEDIUM_IN_FLIGHT, this.#settings.durationMs, operation);
    if (failed > 0) throw new Error(`${failed} operations of ${this.#competitor.name} have failed`);
    return perSec;
  }

  async #getLarge(): Promise<number> {
    const { largeBytes } = this.#settings;
    return largeBytes / MIB / (await secondsOf(() => this.#get("large", largeBytes)));
  }

  async #get(key: string, sizeBytes: number): Promise<void> {
    const gotBytes = await this.#competitor.cluster.client.stream(key);
    if (gotBytes !== sizeBytes) throw new Error(`got ${gotBytes} bytes instead of ${sizeBytes}`);
  }

  async #settle(): Promise<void> {
    const { cluster, dataDir } = this.#competitor;
    if ("settle" in cluster) await cluster.settle();
    await flushFileSystem(dataDir);
  }
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}
