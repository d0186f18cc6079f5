/** The client processes that share the load of a run, as the run sees them. processes/start-fleet.ts implements them. */
import type { QdfsError } from "../../core/base/errors.ts";
import type { Emit } from "./meter.ts";
import type { Observer } from "./observer.ts";
import type { BenchPlan } from "./plan.ts";

/** The part of the job that is the same for all processes. */
export interface FleetJob {
  readonly plan: BenchPlan;
  readonly directory: string;
  readonly nodes: readonly string[];
  /** The block from which contents are made (values.ts). */
  readonly block: string;
  /** Whether each process records its operations for `replay`. */
  readonly record: boolean;
}

export interface LoadEnd {
  /** When its last operation ended, by the clock of the calling process. */
  readonly endMs: number;
  /** The latest number of files by node. "" stands for all nodes. */
  readonly found: ReadonlyMap<string, number>;
}

export interface LoadProcess {
  /**
   * Produces its share of the load from `startMs` on (by the caller's clock). Emits every interval once, in order.
   * @throws QdfsError if the process ended early
   */
  run(startMs: number, emit: Emit, stopped: () => boolean): Promise<LoadEnd>;
}

export interface Fleet {
  /** At least one. */
  readonly processes: readonly LoadProcess[];
  /** Why some processes could not start. */
  readonly missing: readonly QdfsError[];
  /**
   * Passes the recorded operations of all processes to the observer, in the order in which they ended, including those of
   * processes that ended early. Times are by the caller's clock. Calls are never shown too late and returns never too early, so a
   * checker sees no order that did not exist.
   */
  replay(observer: Observer, originMs: number): Promise<void>;
  /** Ends all processes at once. */
  close(): Promise<void>;
}
