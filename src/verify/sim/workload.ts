/** The clients of a run. Each performs its planned operations one after the other. If its process dies, another one continues. */
import type { Client } from "../../client/client.ts";
import type { ClientHost, SimCluster } from "./cluster.ts";
import type { Faults } from "./faults.ts";
import { type OperationContext, type RunningOperation, start } from "./operations.ts";
import type { Plan, PlannedOperation } from "./plan.ts";
import type { SimProcess } from "./process.ts";
import type { Recorder } from "./recorder.ts";
import type { Trace } from "./trace.ts";
import type { Violations } from "./violation.ts";

/** If a process died or did not find the cluster, the next one starts after this time. */
const NEXT_PROCESS_MS = 100;

export interface WorkloadParts {
  readonly cluster: SimCluster;
  readonly plan: Plan;
  readonly faults: Faults;
  readonly recorder: Recorder;
  readonly violations: Violations;
  readonly trace: Trace;
  readonly copied: OperationContext["copied"];
}

export class Workload {
  readonly #parts: WorkloadParts;
  readonly #waiting = new Set<number>();
  #isHurried = false;

  constructor(parts: WorkloadParts) {
    this.#parts = parts;
  }

  /** True if every operation has ended, or its client has died. */
  get done(): boolean {
    return this.#waiting.size === 0;
  }

  /** The indices of the operations that have not ended. */
  get waiting(): readonly number[] {
    return [...this.#waiting];
  }

  /** From now on, clients start each operation without the pause before it. */
  hurry(): void {
    this.#isHurried = true;
  }

  begin(): void {
    const { plan } = this.#parts;
    const clients = new Map<number, PlannedOperation[]>();
    for (const operation of plan.operations) {
      this.#waiting.add(operation.index);
      clients.set(operation.client, [...(clients.get(operation.client) ?? []), operation]);
    }
    for (const [number, operations] of clients) this.#process(number, operations, 1);
  }

  /** Starts a process of client `number` that performs the remaining operations. */
  #process(number: number, left: PlannedOperation[], nth: number): void {
    const { cluster, faults, trace } = this.#parts;
    const { runtime } = cluster;
    let running: { readonly operation: PlannedOperation; readonly started: RunningOperation } | undefined;
    const another = (): void =>
      void runtime.timers.after(NEXT_PROCESS_MS, () => {
        if (left.length > 0) this.#process(number, left, nth + 1);
      });
    const host: ClientHost = cluster.startClient(`client-${number}${nth === 1 ? "" : `-${nth}`}`, (client) => {
      if (client === undefined) cluster.kill(host, "kill");
      else next(client, this.#context(client, host.proc));
    });
    faults.network.joined(host);
    host.proc?.onDeath(() => {
      if (running !== undefined) this.#abandoned(running.operation, running.started);
      another();
    });
    const next = (client: Client, context: OperationContext): void => {
      const operation = left[0];
      if (operation === undefined) return;
      host.proc?.timers.after(this.#isHurried ? 0 : operation.pauseMs, () => {
        left.shift();
        const started = start(operation, context);
        if (host.proc === undefined) {
          this.#abandoned(operation, started); // it died while starting this operation
          return;
        }
        running = { operation, started };
        const { kind, path, index } = operation;
        trace.event(
          `${host.name} calls ${index}: ${kind} ${path}${started.call?.precondition ? ` if ${JSON.stringify(started.call.precondition)}` : ""}`,
        );
        void started.ended.then((words) => {
          if (running?.operation !== operation) return;
          running = undefined;
          trace.event(`${host.name} ended ${index}: ${words}`);
          this.#waiting.delete(index);
          next(client, context);
        });
      });
    };
  }

  #context(client: Client, proc: SimProcess | undefined): OperationContext {
    const { recorder, violations, plan, copied } = this.#parts;
    const { n, versioned } = plan.shape;
    return { client, recorder, violations, n, versioned, known: new Map(), copied, over: () => proc?.over ?? true };
  }

  /** The client has died, so the outcome of the operation is unknown. */
  #abandoned({ index }: PlannedOperation, { call }: RunningOperation): void {
    this.#waiting.delete(index);
    if (call !== undefined && call.kind !== "get") this.#parts.recorder.operation(call, { outcome: "unknown", version: null });
  }
}
