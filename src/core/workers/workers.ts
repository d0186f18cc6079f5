/** All background workers of one server. The server stops them together, and reports their progress. */
import { metric } from "../base/metrics/exposition.ts";
import type { WorkerReport } from "../wire/generated/messages.ts";
import { DailyMaintenance } from "./daily-maintenance.ts";
import { WORKER_STATES, Worker, type WorkerContext, type WorkerOptions } from "./worker.ts";

export class Workers {
  readonly #context: WorkerContext;
  readonly #all: Worker[] = [];
  /** Says when the routine work of a DataNode may use its disk. */
  readonly maintenance: DailyMaintenance;

  constructor(context: WorkerContext) {
    this.#context = context;
    this.maintenance = new DailyMaintenance(context.runtime.clock);
  }

  /** Creates a worker. It does nothing until it is started or woken. */
  add(options: WorkerOptions): Worker {
    const worker = new Worker(this.#context, options);
    this.#all.push(worker);
    return worker;
  }

  /** Runs a step of a periodic worker ahead of its schedule. */
  wake(name: string): void {
    this.#all.find((worker) => worker.report().name === name)?.wake();
  }

  /** Stops all workers. Running steps end before their next item. */
  stop(): void {
    for (const worker of this.#all) worker.stop();
  }

  /** Resolves when all steps and tasks that are running now have ended. */
  async idle(): Promise<void> {
    await Promise.all(this.#all.map((worker) => worker.idle()));
  }

  report(): readonly WorkerReport[] {
    return this.#all.map((worker) => worker.report());
  }
}

/** The metrics of these workers, in the Prometheus exposition format. */
export function workerMetrics(reports: readonly WorkerReport[]): string {
  const states = reports.flatMap(({ name, state }) =>
    WORKER_STATES.map((one) => [`{worker="${name}",state="${one}"}`, one === state ? 1 : 0] as const),
  );
  const counts = (field: "done" | "remaining") =>
    reports.map((report) => [`{worker="${report.name}",unit="${report.unit}"}`, report[field]] as const);
  const failures = reports.map(({ name, failures = 0 }) => [`{worker="${name}"}`, failures] as const);
  return [
    metric("qdfs_worker_state", "1 for the state that a background worker is in, and 0 for its other states.", states),
    metric("qdfs_worker_done_total", "Units of work that a background worker has done.", counts("done")),
    metric("qdfs_worker_remaining", "Known units of work that a background worker still has to do.", counts("remaining")),
    metric("qdfs_worker_failures_total", "Failed attempts of a background worker.", failures),
  ].join("");
}
