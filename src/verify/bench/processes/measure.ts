/** `qdfs bench` when it measures: runs the load against its target, then prints, writes and judges the result. */
import { availableParallelism, cpus, release, totalmem, type } from "node:os";
import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { seededRandom } from "../../../adapters/runtime/seeded-random.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import type { Reporter } from "../../../core/base/reporter.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { fitProse } from "../../../core/base/terminal.ts";
import { VERSION } from "../../../core/base/version.ts";
import type { Runtime } from "../../../core/ports.ts";
import { checkWritable, LineFile } from "../../../host/local/line-file.ts";
import { historyLine } from "../../check/history-file.ts";
import { failureOf } from "../../check/verdict-failure.ts";
import { HistogramLog } from "../histogram-log.ts";
import { type Observer, recordOf, traceLine } from "../observer.ts";
import { pageOf } from "../page.ts";
import type { BenchPlan } from "../plan.ts";
import { reportOf, seriesLine } from "../report.ts";
import { type BenchResult, errorsOf, type Origin } from "../result.ts";
import { type BenchPorts, runBench } from "../run.ts";
import type { BenchTarget } from "../target.ts";
import { startFleet } from "./start-fleet.ts";

/** Paths of the files to write besides the result; undefined: not wanted. */
export interface BenchFiles {
  readonly history: string | undefined;
  readonly histogram: string | undefined;
  readonly html: string | undefined;
}

export interface MeasureOptions {
  readonly files: BenchFiles;
  readonly trace: boolean;
  /** Flags for client processes, such as the addresses of the cluster. */
  readonly args: readonly string[];
  /** Once it returns true, the load ends as after Ctrl-C. */
  readonly stopped?: () => boolean;
  /** Makes a suggested command use the same cluster. */
  readonly aim?: (command: string) => string;
}

/** The real runtime, with a faster source of random numbers, because each operation draws several. */
export function benchRuntime(): Runtime {
  const real = realRuntime();
  return { ...real, random: seededRandom(real.random.unit() * Number.MAX_SAFE_INTEGER) };
}

/**
 * Runs the plan and prints its result. Ctrl-C ends the load early; the result so far is printed.
 * @throws QdfsError before the run LOCAL_FILE; after the result VIOLATION, UNDECIDED, or the failure of a client process
 */
export async function measure(target: BenchTarget, plan: BenchPlan, output: Reporter, options: MeasureOptions): Promise<Exit> {
  const { html, history, histogram } = options.files;
  if (html !== undefined) checkWritable(html);
  const open: LineFile[] = [];
  const opened = (path: string | undefined) => {
    if (path === undefined) return undefined;
    const file = new LineFile(path);
    open.push(file);
    return file;
  };
  let interrupted = false;
  const interrupt = () => {
    interrupted = true;
  };
  try {
    const [historyFile, histogramFile] = [opened(history), opened(histogram)];
    process.once("SIGINT", interrupt);
    const ports = portsOf(output, options, historyFile, histogramFile, () => interrupted || options.stopped?.() === true);
    const result = await runBench(target, plan, ports.runtime, ports);
    output.row(result, fitProse(["", ...reportOf(result)].join("\n")));
    if (!plan.cleanup && result.s3 === undefined) {
      const remove = shellCommand`qdfs rm -r ${result.directory}`;
      output.notice(
        `\nthe run's files stay, because --cleanup was not given. To delete them: ${options.aim?.(remove) ?? remove}`,
      );
    }
    if (html !== undefined) writePage(html, result);
    const failure = (result.check && failureOf(result.check)) ?? failureOfMissing(result);
    if (failure !== undefined) throw failure;
    return interrupted ? Exit.INTERRUPTED : exitOf(result);
  } finally {
    process.off("SIGINT", interrupt);
    for (const file of open) file.close();
  }
}

function portsOf(
  output: Reporter,
  { args, trace }: MeasureOptions,
  history: LineFile | undefined,
  histogramFile: LineFile | undefined,
  stopped: () => boolean,
): BenchPorts & { readonly runtime: Runtime } {
  const runtime = benchRuntime();
  const origin = originOf(process.argv.slice(2));
  const say = (text: string) => output.notice(text);
  const histograms = histogramFile && new HistogramLog((text) => histogramFile.write(text.trimEnd()));
  return {
    runtime,
    origin,
    observer: observerOf(output, trace, history),
    progress: say,
    started: (wallMs) => histograms?.begin(wallMs, [`qdfs ${origin.version}: ${origin.command}`]),
    interval: (interval, row) => {
      histograms?.interval(interval);
      output.explain(seriesLine(row));
    },
    stopped,
    startFleet: (job) => startFleet(job, { args, clock: runtime.clock, say, explain: (text) => output.explain(text) }),
  };
}

/** Undefined if single operations are neither shown nor recorded. This saves the cost of describing them. */
function observerOf(output: Reporter, trace: boolean, history: LineFile | undefined): Observer | undefined {
  if (!trace && history === undefined) return undefined;
  return {
    operation: (operation) => {
      if (trace) output.row({ event: "operation", ...operation }, traceLine(operation));
      const recorded = history === undefined ? undefined : recordOf(operation);
      if (recorded !== undefined) history?.write(historyLine(recorded));
    },
    ...(history === undefined ? {} : { listing: (listing) => history.write(historyLine(listing)) }),
  };
}

function failureOfMissing({ missingProcesses: [first] = [] }: BenchResult): QdfsError | undefined {
  return first && new QdfsError(first.code, `${first.message}; the result covers the other client processes`);
}

/** Some errors are a normal part of a measurement. If there are only errors, the cluster is unavailable. */
function exitOf(result: BenchResult): Exit {
  const answered = Object.values(result.operations).reduce((sum, { count, refused }) => sum + count + refused, 0);
  return answered === 0 && errorsOf(result) > 0 ? Exit.UNAVAILABLE : Exit.DONE;
}

/** @throws QdfsError LOCAL_FILE */
function writePage(path: string, result: BenchResult): void {
  const file = new LineFile(path);
  try {
    file.write(pageOf(result).trimEnd());
  } finally {
    file.close();
  }
}

/** The version, command and machine of a measurement, which are part of every result. */
export function originOf(args: readonly string[]): Origin {
  return {
    version: VERSION,
    command: shellCommand`qdfs ${args}`,
    machine: {
      cores: availableParallelism(),
      cpu: cpus()[0]?.model.trim() || "unknown CPU",
      memoryBytes: totalmem(),
      os: `${type()} ${release()}`,
    },
  };
}
