/** A complete run: write the files, warm up, measure, check, clean up. */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { assert, codeOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { formatMany } from "../../core/base/units.ts";
import type { Runtime } from "../../core/ports.ts";

import { KeptHistory } from "./check.ts";
import type { Fleet, FleetJob, LoadEnd, LoadProcess } from "./fleet.ts";
import { intervalMsOf, runLoad } from "./load.ts";
import { MergedIntervals } from "./merged-intervals.ts";
import type { Emit } from "./meter.ts";
import { needsFiles } from "./mix.ts";
import type { Observer } from "./observer.ts";
import { Operations, pathOf } from "./operations.ts";
import type { BenchPlan } from "./plan.ts";
import type { BenchResult, FoundFiles, Origin } from "./result.ts";
import { type Interval, type SeriesRow, seriesRow } from "./series.ts";
import { ALL } from "./share.ts";
import { meanBytesOf } from "./sizes.ts";
import type { BenchTarget } from "./target.ts";
import { contentBlock, Values } from "./values.ts";

/** Files that the preload writes at a time: enough to fill group commits. */
const BENCH_PRELOAD_IN_FLIGHT = 64;
/** The start time is announced this long in advance, so that all client processes begin at the same moment. */
const BENCH_START_LEAD_MS = 50;

export interface BenchPorts {
  readonly origin: Origin;
  readonly observer?: Observer;
  /** Receives messages about the progress. */
  readonly progress?: (text: string) => void;
  /** Called before measuring begins, with its start by the wall clock. */
  readonly started?: (wallMs: number) => void;
  /** Receives each interval of the series in order, with its histograms. */
  readonly interval?: (interval: Interval, row: SeriesRow) => void;
  /** Once it returns true, the run ends early with the result so far. */
  readonly stopped?: () => boolean;
  /** Starts the client processes of a plan with several. They are connected and ready when it resolves. */
  readonly startFleet?: (job: FleetJob) => Promise<Fleet>;
}

/**
 * Runs the plan.
 * @throws QdfsError if the cluster cannot be described, a file cannot be written before the run, or every client process ends
 * early
 */
export async function runBench(target: BenchTarget, plan: BenchPlan, runtime: Runtime, ports: BenchPorts): Promise<BenchResult> {
  const kept = plan.check ? new KeptHistory() : undefined;
  const observer = both(ports.observer, kept);
  const startedMs = runtime.clock.monotonicMs();
  const described = await target.describe();
  const isS3 = "s3" in described;
  const job: FleetJob = {
    plan,
    directory: isS3 ? described.directory : `/bench/${runtime.random.hex(8)}`,
    nodes: described.nodes,
    block: contentBlock(runtime.random),
    record: observer !== undefined,
  };
  assert(plan.procs === 1 || ports.startFleet !== undefined, "a plan with several processes has a way to start them");
  const fleet = plan.procs === 1 ? undefined : await ports.startFleet?.(job);
  try {
    const run = new Run(target, job, runtime, ports, observer);
    const measured = await run.measure(fleet);
    // S3 has its own check and its own cleanup, in verify/s3.
    if (isS3) return { ...ports.origin, ...conditionsOf(job), s3: described.s3, ...measured };
    const { grpc, quorum, requestQuorum, tombstoneGraceMs } = described;
    if (plan.cleanup) await run.cleanup();
    if (kept !== undefined) ports.progress?.("checking the answers");
    const check = kept?.judge({ tombstonesErased: runtime.clock.monotonicMs() - startedMs >= tombstoneGraceMs });
    return {
      ...ports.origin,
      ...conditionsOf(job),
      ...(grpc && { grpc }),
      quorum,
      ...(requestQuorum && { requestQuorum }),
      fsync: true,
      ...measured,
      ...(check === undefined ? {} : { check }),
    };
  } finally {
    await fleet?.close();
  }
}

type Conditions =
  "mix" | "clients" | "procs" | "inFlight" | "ratePerSec" | "warmUpSec" | "count" | "sizeBytes" | "sizes" | "files" | "keys";

function conditionsOf({ plan, directory }: FleetJob): Pick<BenchResult, Conditions | "directory"> {
  const { mix, clients, procs, inFlight, ratePerSec, warmUpMs, sizes, files, keys } = plan;
  const sizeBytes = meanBytesOf(sizes);
  return {
    mix: mix.name,
    clients,
    procs,
    inFlight,
    ratePerSec,
    warmUpSec: warmUpMs / 1000,
    ...(plan.count !== undefined && { count: plan.count }),
    sizeBytes,
    sizes,
    files,
    keys,
    directory,
  };
}

type Measured = Omit<BenchResult, keyof Origin | Conditions | "directory" | "quorum" | "fsync" | "check">;

class Run {
  readonly #target: BenchTarget;
  readonly #job: FleetJob;
  readonly #runtime: Runtime;
  readonly #ports: BenchPorts;
  readonly #observer: Observer | undefined;
  readonly #operations: Operations;
  readonly #originMs: number;

  constructor(target: BenchTarget, job: FleetJob, runtime: Runtime, ports: BenchPorts, observer: Observer | undefined) {
    this.#target = target;
    this.#job = job;
    this.#runtime = runtime;
    this.#ports = ports;
    this.#observer = observer;
    this.#originMs = runtime.clock.monotonicMs();
    const { plan, directory, nodes, block } = job;
    // With a fleet, only this process writes the files before the run. Its contents must differ from those of the fleet, so it
    // counts as one more process.
    const values = new Values(plan.sizes, block, plan.procs === 1 ? undefined : { index: plan.procs, of: plan.procs + 1 });
    const originMs = this.#originMs;
    this.#operations = new Operations({ target, plan, runtime, directory, nodes, values, share: ALL, originMs, observer });
  }

  async measure(fleet: Fleet | undefined): Promise<Measured> {
    const { plan, nodes } = this.#job;
    const { clock } = this.#runtime;
    await this.#preload();
    this.#ports.progress?.(formatPlan(plan));
    const series: SeriesRow[] = [];
    const processes = fleet?.processes ?? [this.#thisProcess()];
    const intervalMs = intervalMsOf(plan);
    const merged = new MergedIntervals({
      sources: processes.length,
      intervalMs,
      nodes,
      each: (interval) => {
        const row = seriesRow(interval);
        series.push(row);
        this.#ports.interval?.(interval, row);
      },
    });
    const stopped = () => this.#stopped() || (plan.untilStable && merged.stability.reached);
    const startMs = clock.monotonicMs() + (fleet === undefined ? 0 : BENCH_START_LEAD_MS);
    const measuredFromMs = startMs + plan.warmUpMs;
    const startedMs = Math.round(clock.wallMs() + measuredFromMs - clock.monotonicMs());
    this.#ports.started?.(startedMs);
    const missing = [...(fleet?.missing ?? [])];
    const ends: LoadEnd[] = [];
    const run = async (process: LoadProcess) => {
      let reported = 0;
      const take: Emit = (index, counts, whole) => {
        merged.take(index, counts, whole);
        if (whole) reported = index + 1;
      };
      try {
        ends.push(await process.run(startMs, take, stopped));
      } catch (error) {
        if (!(error instanceof QdfsError)) throw error;
        missing.push(error);
        merged.missing(reported);
        this.#ports.progress?.(`${error.message}; the others continue`);
      }
    };
    await Promise.all(processes.map(run));
    const [first] = missing;
    if (ends.length === 0 && first !== undefined) throw first;
    const durationSec = Math.max(0, Math.max(...ends.map(({ endMs }) => endMs)) - measuredFromMs) / 1000;
    merged.close(durationSec);
    if (fleet !== undefined && this.#observer !== undefined) await fleet.replay(this.#observer, this.#originMs);
    const found = foundBy(ends);
    return {
      durationSec: Math.round(durationSec * 1000) / 1000,
      startedAt: new Date(startedMs).toISOString(),
      operations: merged.total.operations(durationSec),
      perNode: merged.total.perNode(),
      seriesIntervalSec: intervalMs / 1000,
      series,
      ...(plan.untilStable ? { stability: merged.stability } : {}),
      ...(found.size > 0 ? { found: await this.#withHeld(foundByNode(found)) } : {}),
      ...(missing.length > 0 ? { missingProcesses: missing.map(({ code, message }) => ({ code, message })) } : {}),
    };
  }

  /** A listing only says what a DataNode should hold, so each is asked what it does hold. This is not measured. */
  async #withHeld(found: FoundFiles): Promise<FoundFiles> {
    if (this.#target.countHeld === undefined) return found;
    const heldPerNode: Record<string, number | null> = {};
    for (const node of this.#job.nodes) heldPerNode[node] = await this.#target.countHeld(node, () => this.#stopped());
    return { ...found, heldPerNode };
  }

  async cleanup(): Promise<void> {
    const { plan, directory } = this.#job;
    this.#ports.progress?.("deleting the files");
    await forAllFiles(
      plan.files,
      () => false,
      (index) => removeIfThere(this.#target, pathOf(directory, index, plan.mix)),
    );
    const why = await this.#target.emptyTrash?.(directory);
    if (why)
      this.#ports.progress?.(`files may remain in the trash: ${why}. To remove them: ${shellCommand`qdfs purge ${directory}`}`);
  }

  async #preload(): Promise<void> {
    const { plan, directory } = this.#job;
    if (!needsFiles(plan.mix)) return;
    this.#ports.progress?.(`writing ${formatMany(plan.files, "file")} to ${directory}`);
    await forAllFiles(
      plan.files,
      () => this.#stopped(),
      (index) => this.#operations.preload((index % plan.clients) + 1, pathOf(directory, index, plan.mix)),
    );
  }

  #stopped(): boolean {
    return this.#ports.stopped?.() === true;
  }

  #thisProcess(): LoadProcess {
    const { plan, nodes } = this.#job;
    const operations = this.#operations;
    return {
      run: async (startMs, emit, stopped) => {
        const endMs = await runLoad({ plan, share: ALL, operations, nodes, runtime: this.#runtime, startMs, emit, stopped });
        return { endMs, found: operations.found };
      },
    };
  }
}

function formatPlan(plan: BenchPlan): string {
  const warmUp = plan.warmUpMs > 0 ? `warming up for ${plan.warmUpMs / 1000} s, then ` : "";
  if (plan.count !== undefined) return `${warmUp}measuring ${formatMany(plan.count, "operation")}`;
  const until = plan.untilStable ? "until the throughput is stable, at most " : "for ";
  return `${warmUp}measuring ${until}${plan.durationMs / 1000} s`;
}

function both(first: Observer | undefined, second: KeptHistory | undefined): Observer | undefined {
  if (first === undefined || second === undefined) return first ?? second;
  return {
    operation: (operation) => {
      first.operation(operation);
      second.operation(operation);
    },
    listing: (listing) => {
      first.listing?.(listing);
      second.listing(listing);
    },
  };
}

async function removeIfThere(target: BenchTarget, path: Path): Promise<void> {
  try {
    await target.remove(path);
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
  }
}

/** Runs `work` for 0 … count - 1, BENCH_PRELOAD_IN_FLIGHT at a time, until `stopped`. Ends at the first failure. */
async function forAllFiles(count: number, stopped: () => boolean, work: (index: number) => Promise<void>): Promise<void> {
  function* indexes(): Generator<number> {
    for (let index = 0; index < count && !stopped(); index++) yield index;
  }
  await forEachConcurrently(indexes(), BENCH_PRELOAD_IN_FLIGHT, work);
}

/** All processes list the same files, so the highest count is the latest. */
function foundBy(ends: readonly LoadEnd[]): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const end of ends) for (const [node, files] of end.found) found.set(node, Math.max(files, found.get(node) ?? 0));
  return found;
}

function foundByNode(found: ReadonlyMap<string, number>): FoundFiles {
  const perNode = [...found].filter(([node]) => node !== "");
  return {
    files: found.get("") ?? 0,
    perNode: Object.fromEntries(perNode.sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true }))),
  };
}
