/** The client processes of `qdfs bench --procs K`. They are children of this process and never outlive it. */

import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Clock } from "../../../core/ports.ts";
import { processTimers } from "../../../host/supervisor/time-limit.ts";
import type { Fleet, FleetJob } from "../fleet.ts";
import { BenchChild } from "./child-process.ts";
import { closeAll, namelessFile, replay } from "./records.ts";

/** Time limit for client processes to start and connect, when all of them start at once. */
const BENCH_PROCESS_START_MS = 60_000;

export interface FleetOptions {
  /** Flags for every process, such as the addresses of the cluster. */
  readonly args: readonly string[];
  readonly clock: Clock;
  readonly say: (text: string) => void;
  /** Receives details that are shown with -v. */
  readonly explain: (text: string) => void;
}

/**
 * Starts all client processes. Resolves when they are connected and their clocks are compared. A process that ends early, or is
 * not ready after BENCH_PROCESS_START_MS, is left out.
 * @throws QdfsError the first failure, if no process is left
 */
export async function startFleet(job: FleetJob, options: FleetOptions): Promise<Fleet> {
  const of = job.plan.procs;
  const records: number[] = [];
  const children: BenchChild[] = [];
  const ready: BenchChild[] = [];
  const missing: QdfsError[] = [];
  const close = async () => {
    await Promise.all(children.map((child) => child.end()));
    closeAll(records.splice(0));
  };
  try {
    for (let index = 0; index < of; index++) {
      const record = job.record ? namelessFile() : undefined;
      if (record !== undefined) records.push(record);
      children.push(new BenchChild({ ...options, job, share: { index, of }, record }));
    }
    const begun = await Promise.allSettled(children.map((child) => inTime(child)));
    // Sample the clocks of the processes one after the other, so that their replies do not delay each other.
    for (const [index, child] of children.entries()) {
      try {
        if (begun[index]?.status === "rejected") throw begun[index].reason;
        await child.compareClocks();
        ready.push(child);
      } catch (error) {
        if (!(error instanceof QdfsError)) throw error;
        missing.push(error);
        await child.end();
      }
    }
    const [first] = missing;
    if (ready.length === 0 && first !== undefined) throw first;
    const widthMs = Math.max(...ready.map((child) => child.clock.widthMs));
    options.explain(`compared the clocks of ${ready.length} client processes, to within ${widthMs.toFixed(3)} ms`);
  } catch (error) {
    await close();
    throw error;
  }
  return {
    processes: ready,
    missing,
    replay: (observer, originMs) =>
      replay(
        ready.flatMap(({ source }) => source ?? []),
        observer,
        originMs,
      ),
    close,
  };
}

async function inTime(child: BenchChild): Promise<void> {
  await withTimeout(processTimers, BENCH_PROCESS_START_MS, child.ready, () => {
    throw new QdfsError("DEADLINE", `${child.name} is not ready after ${BENCH_PROCESS_START_MS / 1000} s`);
  });
}
