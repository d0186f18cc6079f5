/** Reduces a failing run to fewer operations, faults, clients and nodes, as long as it still breaks the same promise. */
import { shellCommand } from "../../core/base/shell.ts";
import type { Plan, PlanOptions } from "./plan.ts";
import { planOf } from "./plan.ts";
import type { RunResult } from "./run.ts";

export interface ShrunkRun {
  readonly options: PlanOptions;
  readonly result: RunResult;
}

/** Runs a plan. It may pause between runs. */
export type Simulate = (plan: Plan) => Promise<RunResult>;

const RUNS_MAX = 120;

/** `first` is the failing run. The search is greedy and limited, so the result is small, but not always the smallest. */
export async function shrink(options: PlanOptions, first: RunResult, simulate: Simulate): Promise<ShrunkRun> {
  const broken = new Set(first.violations.map(({ of }) => of));
  let best: ShrunkRun = { options, result: first };
  let runsLeft = RUNS_MAX;
  const attempt = async (candidate: PlanOptions): Promise<boolean> => {
    if (runsLeft === 0) return false;
    runsLeft -= 1;
    const result = await simulate(planOf(candidate));
    if (!result.violations.some(({ of }) => broken.has(of))) return false;
    best = { options: candidate, result };
    return true;
  };
  const { shape, clients, faults } = planOf(options);
  await fewerOperations(best, attempt, () => best);
  for (const { index } of faults)
    await attempt({
      ...best.options,
      faults: planned(best)
        .faults.map((fault) => fault.index)
        .filter((kept) => kept !== index),
    });
  for (let client = 1; client <= clients; client += 1) await attempt({ ...best.options, clients: others(best, clients, client) });
  if (shape.nodes > shape.n) await attempt({ ...best.options, nodes: shape.n });
  await fewerOperations(best, attempt, () => best);
  return best;
}

/** Searches for the shortest prefix by bisection. A run that fails with few operations usually fails with more, too. */
async function fewerOperations(
  from: ShrunkRun,
  attempt: (candidate: PlanOptions) => Promise<boolean>,
  best: () => ShrunkRun,
): Promise<void> {
  let high = 1 + Math.max(0, ...planned(from).operations.map(({ index }) => index));
  let low = 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (await attempt({ ...best().options, operations: middle })) high = middle;
    else low = middle + 1;
  }
}

function planned({ options }: ShrunkRun): Plan {
  return planOf(options);
}

function others({ options }: ShrunkRun, clients: number, without: number): readonly number[] {
  const kept = options.clients ?? Array.from({ length: clients }, (_, i) => i + 1);
  return kept.filter((client) => client !== without);
}

/** The command that repeats this run. */
export function replayCommand({ seed, recipe, nodes, operations, faults, clients }: PlanOptions): string {
  const flags = {
    seed,
    recipe,
    nodes,
    ops: operations,
    faults: faults && (faults.join(",") || "none"),
    clients: clients && (clients.join(",") || "none"),
  };
  return shellCommand`qdfs sim ${Object.entries(flags).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]))}`;
}
