/** Compares the CPU time of fixed pieces of work in qdfs and in MinIO. Each round starts a new server with one directory. */
import { rmSync } from "node:fs";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { KIB } from "../../core/limits.ts";
import { freePort } from "../free-port.ts";
import type { Block } from "../markdown.ts";
import { BINARY } from "../repository.ts";
import { Figures, inTurns } from "./figures.ts";
import { applyLoad, prepare, putAndGet } from "./load.ts";
import { endedChildrenMs, processorMs } from "./machine.ts";
import { executableOf } from "./programs.ts";
import type { S3Client } from "./s3-client.ts";
import type { Scratch } from "./scratch.ts";
import { say } from "./section.ts";
import { type ServerOptions, type Setup, waitUntil } from "./store.ts";
import { MINIO, startMinio, WITHOUT_SCANNER } from "./stores/minio.ts";
import { startOneServer } from "./stores/qdfs.ts";

const WARM_UP = { loads: putAndGet(4 * KIB, 8), durationMs: 200 };
/** Servers are quiet if they have used at most this much CPU time in this period. */
const QUIET = { usedMs: 10, periodMs: 250 };
/** With `--quick`, the counts are divided by this. */
const QUICK_DIVISOR = 10;

export interface Trial {
  readonly isQdfs: boolean;
  readonly setup: Setup;
  readonly client: S3Client;
  /** The variables with which the commands of qdfs find its server. */
  readonly variables: Readonly<Record<string, string>>;
  /** The processes whose CPU time counts, besides the commands that a row runs. */
  readonly pids: number[];
  /** Scales a count down for `--quick`. */
  many(count: number): number;
  /** Does `work` `count` times, and notes the average cost. */
  row(title: string, count: number, inFlight: number, work: (index: number) => Promise<unknown>): Promise<void>;
}

export interface Work {
  readonly options?: ServerOptions;
  run(trial: Trial): Promise<void>;
}

export async function compareWork(
  { setupOf, cleanup }: Scratch,
  { rounds, quick }: { readonly rounds: number; readonly quick: boolean },
  works: readonly Work[],
): Promise<Block> {
  const figures = new Figures();
  const executables = Object.entries({ qdfs: BINARY, MinIO: await executableOf(MINIO, say) });
  for (const { run, options = {} } of works)
    for (let round = 0; round < rounds; round++)
      for (const [name, executable] of inTurns(executables, round)) {
        say(`round ${round + 1} of ${rounds} with ${name}`);
        await using own = cleanup.use(new AsyncDisposableStack());
        const server = await startWarm(setupOf(name, executable, own), options);
        const row: Trial["row"] = async (title, count, inFlight, one) => {
          const [beforeMs, beganMs] = [await usedWhenQuietMs(server.pids), performance.now()];
          await forEachConcurrently(Array(count).keys(), inFlight, async (index) => void (await one(index)));
          figures.cost("elapsed ms").note(`${title}, CPU ms`, name, (performance.now() - beganMs) / count);
          figures.note(`${title}, CPU ms`, name, ((await usedWhenQuietMs(server.pids)) - beforeMs) / count);
        };
        await run({ ...server, row, many: (count) => Math.ceil(count / (quick ? QUICK_DIVISOR : 1)) });
      }
  return figures.comparison("times");
}

async function startWarm(setup: Setup, options: ServerOptions): Promise<Omit<Trial, "row" | "many">> {
  const [isQdfs, port] = [setup.executable === BINARY, await freePort()];
  setup.cleanup.defer(() => rmSync(setup.dataDir, { recursive: true, force: true }));
  const { client, pids } = await (isQdfs
    ? startOneServer(setup, [], port, options)
    : startMinio(setup, 1, { ...WITHOUT_SCANNER, ...options.variables }, options.caBundle));
  await prepare(client, WARM_UP.loads);
  for (const load of WARM_UP.loads) await applyLoad(client, load, WARM_UP.durationMs);
  return { isQdfs, setup, client, pids: [...pids()], variables: { HOME: setup.logDir, QDFS_SUPERNODE: `127.0.0.1:${port}` } };
}

/** Waits for the work that requests have left behind. Resolves with the CPU time of these processes and of all ended commands. */
async function usedWhenQuietMs(pids: readonly number[]): Promise<number> {
  let usedMs = Number.NEGATIVE_INFINITY;
  await waitUntil("the servers to become quiet", QUIET.periodMs, () => {
    const beforeMs = usedMs;
    usedMs = processorMs(pids);
    return usedMs - beforeMs <= QUIET.usedMs;
  });
  return usedMs + endedChildrenMs();
}
