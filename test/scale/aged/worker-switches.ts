/** Lets a benchmark choose by name which routine workers run, so that each is measured without the others. */
import type { Worker, WorkerOptions } from "../../../src/core/workers/worker.ts";
import { Workers } from "../../../src/core/workers/workers.ts";

/** These workers go through the store without being asked. All others are always on. */
export const ROUTINE_WORKERS: readonly string[] = [
  "scrub",
  "lost-marks",
  "anti-entropy",
  "unowned-data",
  "tombstone-collector",
  "chunk-collector",
  "stray-collector",
  "lifecycle",
  "trash-index",
];

/** It takes effect on all servers that this process creates afterwards. */
export class WorkerSwitches {
  readonly #off = new Set(ROUTINE_WORKERS);
  readonly #workers = new Map<string, Worker[]>();
  readonly #steps = new Map<string, number>();

  constructor() {
    const { add } = Workers.prototype;
    const switches = this;
    Workers.prototype.add = function (options: WorkerOptions): Worker {
      const worker = add.call(this, switches.#withSwitch(options));
      switches.#workers.set(options.name, [...(switches.#workers.get(options.name) ?? []), worker]);
      return worker;
    };
  }

  #withSwitch(options: WorkerOptions): WorkerOptions {
    const { name, step } = options;
    const switched = (): unknown => {
      if (this.#off.has(name)) return undefined;
      this.#steps.set(name, this.steps(name) + 1);
      return step?.();
    };
    return step === undefined ? options : { ...options, step: switched };
  }

  #named(name: string): readonly Worker[] {
    const workers = this.#workers.get(name);
    if (workers === undefined) throw new Error(`no server has a worker called ${name}`);
    return workers;
  }

  /** Turns a worker on, and wakes it on every server. */
  turnOn(name: string): void {
    this.#off.delete(name);
    for (const worker of this.#named(name)) worker.wake();
  }

  /** Turns a worker on only for the DataNode that was started last. */
  turnOnLast(name: string): void {
    for (const worker of this.#named(name).slice(0, -1)) worker.stop();
    this.turnOn(name);
  }

  /** The steps that this worker has begun on all servers. */
  steps(name: string): number {
    return this.#steps.get(name) ?? 0;
  }

  /** The units of work that this worker has reported on all servers. */
  done(name: string): number {
    return this.#named(name).reduce((sum, worker) => sum + worker.report().done, 0);
  }

  isRunning(name: string): boolean {
    return this.#named(name).some((worker) => worker.isRunning);
  }

  /** The last error of each worker that has had one. */
  errors(): string[] {
    const reports = [...this.#workers.values()].flat().map((worker) => worker.report());
    return reports.filter(({ lastError }) => lastError).map(({ name, lastError }) => `${name}: ${lastError}`);
  }
}
