/** Simulates many seeds, one after the other, and sums up the results. */
import { warmUpChecksums } from "../../core/base/checksum.ts";
import type { Clock } from "../../core/ports.ts";
import { type PlanOptions, planOf } from "./plan.ts";
import { RECIPE_DEFAULT } from "./recipes.ts";
import { type RunResult, simulate } from "./run.ts";
import { replayCommand, shrink } from "./shrink.ts";
import type { Violation } from "./violation.ts";

/** Checksum objects that a run uses. Clients that die may lose some. */
const CHECKSUMS = 32;

/** The sweep's access to the real world. */
export interface SweepPorts {
  readonly clock: Clock;
  /** CPU time of this process so far, including its helper threads. */
  readonly cpuMs: () => number;
  /** Yields to the event loop, so that errors left by a run show up. */
  pause(): Promise<void>;
  /** Uncaught errors since the last call. */
  strays(): readonly unknown[];
  readonly stopped: () => boolean;
  /** Called for each failed seed, after it was reduced. */
  readonly onFailure: (failure: Failure) => void;
  readonly onRun: (options: PlanOptions, result: RunResult, done: number) => void;
}

export interface Failure {
  readonly seed: number;
  readonly recipe: string;
  /** Violations of the complete run. */
  readonly violations: readonly Violation[];
  /** Violations of the reduced run. */
  readonly shortest: readonly Violation[];
  readonly trace: readonly string[];
  readonly replay: string;
}

export interface SweepResult {
  readonly seeds: number;
  /** Number of seeds with a violation. */
  readonly violations: number;
  readonly opsChecked: number;
  readonly faults: Readonly<Record<string, number>>;
  /** How often DataNodes took each step of erasure coding. */
  readonly stripeSteps: Readonly<Record<string, number>>;
  readonly virtualSec: number;
  readonly elapsedMs: number;
  readonly runsPerMinute: number;
  readonly runsPerCpuMinute: number;
  readonly failed: readonly Pick<Failure, "seed" | "recipe" | "violations" | "replay">[];
  /** A digest over all runs, in order. If two sweeps did the same, their digests are equal. */
  readonly digest: string;
}

export interface SweepOptions extends PlanOptions {
  readonly seeds: number;
  readonly keepTrace: boolean;
}

export async function sweep({ seeds, keepTrace, ...first }: SweepOptions, ports: SweepPorts): Promise<SweepResult> {
  const { clock, stopped } = ports;
  const startedMs = clock.monotonicMs();
  const startedCpuMs = ports.cpuMs();
  const totals = { opsChecked: 0, virtualMs: 0, digest: 0n };
  const faults = new Map<string, number>();
  const stripeSteps = new Map<string, number>();
  const failed: Failure[] = [];
  let done = 0;
  for (; done < seeds && !stopped(); done += 1) {
    const options: PlanOptions = { ...first, seed: first.seed + done };
    const result = await runOne(options, keepTrace, ports);
    totals.opsChecked += result.operationsChecked;
    totals.virtualMs += result.virtualMs;
    totals.digest = Bun.hash.xxHash3(result.digest, totals.digest);
    for (const [kind, count] of result.faults) faults.set(kind, (faults.get(kind) ?? 0) + count);
    for (const [step, count] of result.stripeSteps) stripeSteps.set(step, (stripeSteps.get(step) ?? 0) + count);
    ports.onRun(options, result, done + 1);
    if (result.violations.length === 0) continue;
    const failure = await failureOf(options, result, ports);
    failed.push(failure);
    ports.onFailure(failure);
  }
  const elapsedMs = clock.monotonicMs() - startedMs;
  return {
    seeds: done,
    violations: failed.length,
    opsChecked: totals.opsChecked,
    faults: byName(faults),
    stripeSteps: byName(stripeSteps),
    virtualSec: Math.round(totals.virtualMs / 1_000),
    elapsedMs: Math.round(elapsedMs),
    runsPerMinute: Math.round((done * 60_000) / Math.max(1, elapsedMs)),
    runsPerCpuMinute: Math.round((done * 60_000) / Math.max(1, ports.cpuMs() - startedCpuMs)),
    failed: failed.map(({ seed, recipe, violations, replay }) => ({ seed, recipe, violations, replay })),
    digest: totals.digest.toString(16).padStart(16, "0"),
  };
}

function byName(counts: ReadonlyMap<string, number>): Readonly<Record<string, number>> {
  return Object.fromEntries([...counts].sort(([a], [b]) => a.localeCompare(b)));
}

/** Simulates one run, and adds errors that it left behind. */
async function runOne(options: PlanOptions, keepTrace: boolean, ports: SweepPorts): Promise<RunResult> {
  await warmUpChecksums(CHECKSUMS);
  const result = simulate(planOf(options), keepTrace);
  await ports.pause();
  const strays = ports.strays().map((error): Violation => ({ of: "bug", what: `uncaught error: ${formatError(error)}` }));
  return strays.length === 0 ? result : { ...result, violations: [...result.violations, ...strays] };
}

async function failureOf(options: PlanOptions, result: RunResult, ports: SweepPorts): Promise<Failure> {
  const { options: smallest } = await shrink(options, result, (plan) => runOne(plan.options, false, ports));
  const { violations: shortest, trace } = await runOne(smallest, true, ports);
  const { violations } = result;
  return {
    seed: options.seed,
    recipe: options.recipe ?? RECIPE_DEFAULT,
    violations,
    shortest,
    trace,
    replay: replayCommand(smallest),
  };
}

function formatError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
