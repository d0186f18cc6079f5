/**
 * How long S3 is down when `qdfs server` replaces MinIO, with and without `--prepare`. A time runs from the start of the process
 * until S3 is ready, less that of a start on a MinIO without objects. Both moves copy the same data.
 */
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { KIB, LARGE_INLINE_BYTES_MAX, MIB } from "../../../core/limits.ts";
import { estimateDowntime } from "../../../host/minio/downtime.ts";
import { CLUSTER_DIRECTORY } from "../../../host/minio/migration-record.ts";
import { ifReadable } from "../../../host/minio/unreadable.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures } from "../figures.ts";
import { flushFileSystem, memoryMib, peakMemoryMib, processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { PREFIX, ROOT_KEY, s3ClientOf, signedUrl } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import type { Setup } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { fill, keyOf, type Load, listDrives, requireAllObjects, startSource } from "../stores/minio-source.ts";
import { PORT_OFFSETS } from "../stores/several-disks.ts";

const POLL_MS = 50;
const POLLS_PER_MEMORY_SAMPLE = 20;
const RUN_MS_MAX = 60 * 60_000;
/** One of this many objects is replaced after the preparation. */
const CHANGED_EVERY = 100;

interface Run {
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** Of all processes together. */
  readonly peakMib: number;
}

/** A MinIO with its objects, and the runs of qdfs on its drives. */
class Site {
  readonly #scratch: Scratch;
  readonly #source: Setup;
  readonly #load: Load;
  readonly #port: number;
  /** The hashes of the objects that were replaced after the preparation. */
  readonly #changed = new Map<string, string>();

  static async create(scratch: Scratch, load: Load): Promise<Site> {
    const source = scratch.setupOf("MinIO", await executableOf(MINIO, say), scratch.cleanup);
    await fill(source, load);
    return new Site(scratch, source, load, await freePort(PORT_OFFSETS));
  }

  private constructor(scratch: Scratch, source: Setup, load: Load, port: number) {
    this.#scratch = scratch;
    this.#source = source;
    this.#load = load;
    this.#port = port;
  }

  /** Prepares beside the running MinIO, changes some objects, and stops MinIO. */
  async prepare(): Promise<Run> {
    await using cleanup = new AsyncDisposableStack();
    const address = await startSource({ ...this.#source, cleanup }, this.#load);
    const isDone = async (log: () => string, hasEnded: boolean): Promise<boolean> => hasEnded && /^prepared /m.test(log());
    const run = await this.#run(cleanup, ["--address", address, "--prepare"], isDone);
    const client = s3ClientOf([address]);
    for (let index = 0; index < Math.round(this.#load.count / CHANGED_EVERY); index++) {
      const [key, content] = [keyOf(index * CHANGED_EVERY), randomBytes(this.#load.sizeBytes)];
      await client.put(key, content);
      this.#changed.set(key, Bun.SHA256.hash(content, "hex"));
    }
    return run;
  }

  /** Starts qdfs, checks the copy, and deletes it. */
  async move(): Promise<Run> {
    await using cleanup = new AsyncDisposableStack();
    for (const drive of listDrives(this.#source, this.#load))
      cleanup.defer(() => rmSync(join(drive, CLUSTER_DIRECTORY), { recursive: true, force: true, maxRetries: 5 }));
    const address = await freeAddress();
    const isReady = async (log: () => string): Promise<boolean> =>
      log().includes("copied 1 bucket") &&
      (await fetch(`http://${address}/minio/health/ready`).catch(() => undefined))?.ok === true;
    const run = await this.#run(cleanup, ["--address", address], isReady);
    await requireAllObjects(address, this.#load);
    for (const [key, hash] of this.#changed) {
      const content = await (await fetch(signedUrl(address, "GET", PREFIX + key))).bytes();
      if (Bun.SHA256.hash(content, "hex") !== hash) throw new Error(`the copy of ${key} is outdated`);
    }
    return run;
  }

  async #run(
    cleanup: AsyncDisposableStack,
    flags: readonly string[],
    isDone: (log: () => string, hasEnded: boolean) => Promise<boolean>,
  ): Promise<Run> {
    await flushFileSystem(this.#scratch.data);
    const setup = this.#scratch.setupOf("moved", BINARY, cleanup);
    const log = (): string => readFileSync(join(setup.logDir, "server.log"), "utf8");
    const args = ["server", "--no-console", "--port", String(this.#port), ...flags, ...listDrives(this.#source, this.#load)];
    const beganMs = performance.now();
    const { pid } = new Daemon(setup, "server", args, ROOT_KEY);
    let peakMib = 0;
    for (let polls = 0; ; polls++) {
      await Bun.sleep(POLL_MS);
      const [hasEnded, elapsedMs] = [peakMemoryMib(pid) === 0, performance.now() - beganMs];
      if (await isDone(log, hasEnded)) return { elapsedMs, peakMib, cpuMs: sample(pid, processorMs) };
      if (hasEnded || elapsedMs > RUN_MS_MAX) throw new Error(`qdfs has not finished: ${log().slice(-600)}`);
      if (polls % POLLS_PER_MEMORY_SAMPLE === 0) peakMib = Math.max(peakMib, sample(pid, memoryMib));
    }
  }

  [Symbol.dispose](): void {
    rmSync(this.#source.dataDir, { recursive: true });
  }
}

/** 0 if one of the processes ends meanwhile. */
function sample(pid: number, measure: (pids: readonly number[]) => number): number {
  return ifReadable(() => measure(withDescendants(pid))) || 0;
}

/** A prepared start founds no cluster, so each kind of start is compared with an empty one of its own kind. */
async function measureLoad(scratch: Scratch, load: Load): Promise<{ preparation: Run; prepared: Run; unprepared: Run }> {
  using site = await Site.create(scratch, load);
  const runs = { preparation: await site.prepare(), prepared: await site.move(), unprepared: await site.move() };
  const format = ({ elapsedMs, cpuMs }: Run): string => `${Math.round(elapsedMs)} ms (CPU: ${Math.round(cpuMs)} ms)`;
  say(`${rowOf(load)}: ${format(runs.unprepared)} without --prepare, ${format(runs.prepared)} after it`);
  return runs;
}

function rowOf({ count, sizeBytes, driveCount }: Load): string {
  return `${formatCount(count)} of ${formatRoundSize(sizeBytes)}, ${driveCount === 1 ? "one drive" : "four drives"}`;
}

export const switchOver: Section<"rounds" | "objects" | "mib"> = {
  summary: "the downtime of a move from MinIO, with and without --prepare",
  defaults: { rounds: 1, objects: 10_000, mib: 2048 },
  programs: [MINIO],
  async measure(scratch, { rounds, objects, mib }) {
    const figures = new Figures();
    for (let round = 0; round < rounds; round += 1)
      for (const driveCount of [1, 4] as const) {
        const large = { driveCount, count: Math.ceil(mib / 8), sizeBytes: 8 * MIB };
        const empty = await measureLoad(scratch, { ...large, count: 0 });
        const small = { driveCount, count: objects, sizeBytes: (driveCount === 1 ? 200 : 1) * KIB };
        for (const load of [large, small]) {
          const runs = await measureLoad(scratch, load);
          const beyondMs = (kind: keyof typeof runs): number => Math.max(0, runs[kind].elapsedMs - empty[kind].elapsedMs);
          const all = { versions: load.count, sizeBytes: load.count * load.sizeBytes };
          const preparableBytes = load.sizeBytes > LARGE_INLINE_BYTES_MAX ? all.sizeBytes : 0;
          const { unpreparedMs, preparedMs } = estimateDowntime({ all, inFiles: all, preparableBytes, drives: driveCount });
          const row = rowOf(load);
          say(`${row}: the estimates are ${unpreparedMs} ms and ${preparedMs} ms`);
          figures.note(row, "empty start, s", empty.unprepared.elapsedMs / 1000);
          figures.note(row, "unprepared, s", beyondMs("unprepared") / 1000);
          figures.note(row, "prepared, s", beyondMs("prepared") / 1000);
          figures.note(row, "`--prepare`, s", runs.preparation.elapsedMs / 1000);
          figures.note(row, "memory, MiB", Math.max(...Object.values(runs).map((run) => run.peakMib)));
        }
      }
    return [figures.table()];
  },
};
