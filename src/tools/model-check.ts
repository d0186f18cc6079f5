/** Explores a model. All rules must hold, and every weakened rule must be caught. */
import { join } from "node:path";
import type { ModelRun, SoundRun, WeakRun, Witness } from "./model-runs.ts";
import { type SimulationResult, Specification } from "./quint.ts";
import { ROOT } from "./repository.ts";

const INVARIANT = "safe";

export interface Verdict {
  readonly runs: number;
  readonly steps: number;
  /** Undefined if the result is as expected. */
  readonly complaint: string | undefined;
}

export interface SoundVerdict extends Verdict {
  /** For each witness, the number of runs in which it occurred. */
  readonly came: ReadonlyMap<string, number>;
}

export interface WeakVerdict extends Verdict {
  /** The rules that were broken. */
  readonly broken: readonly string[];
}

export class Model {
  readonly #file: string;
  readonly #specification: Specification;

  private constructor(file: string, specification: Specification) {
    this.#file = file;
    this.#specification = specification;
  }

  static async load(file: string): Promise<Model> {
    return new Model(file, await Specification.load(join(ROOT, file)));
  }

  /** Fails if any run breaks a rule. */
  holds(run: SoundRun, runs: number, seed: number): SoundVerdict {
    const { violation, witnessed, ...made } = this.#simulate(run, runs, seed, run.witnesses);
    const complaint = violation && `broken: ${violation.broken.join(", ")}; ${replayOf(this.#file, run, violation.seed)}`;
    return { ...made, complaint, came: new Map(run.witnesses.map(({ what }, index) => [what, witnessed[index] ?? 0])) };
  }

  /** Fails unless some run breaks a rule within `runsMax` runs, and only rules that this weakness may break. */
  catches(run: WeakRun, runsMax: number, seed: number): WeakVerdict {
    const { violation, runs, steps } = this.#simulate(run, runsMax, seed);
    if (violation === undefined) return { runs, steps, complaint: "not caught", broken: [] };
    const { broken } = violation;
    const others = broken.filter((rule) => !run.breaks.includes(rule.split(" ")[0] ?? rule));
    const unlike = `broke rules that it should not break: ${others.join(", ")}; ${replayOf(this.#file, run, violation.seed)}`;
    return { runs, steps, complaint: others.length > 0 ? unlike : undefined, broken };
  }

  #simulate(
    { init, step, stepsMax }: ModelRun,
    runs: number,
    seed: number,
    witnesses: readonly Witness[] = [],
  ): SimulationResult {
    // Quint's generator counts up from the seed, so neighbouring seeds would share most of their runs.
    const far = BigInt(seed) << 32n;
    return this.#specification.simulate({
      init,
      step,
      invariant: INVARIANT,
      broken: "brokenRules",
      witnesses: witnesses.map(({ holds }) => holds),
      runs,
      stepsMax,
      seed: far,
    });
  }
}

/** The command that replays a run, state by state. */
function replayOf(file: string, { init, step, stepsMax }: ModelRun, seed: bigint): string {
  return `npx quint run --backend typescript --invariant ${INVARIANT} --init '${init}' --step ${step} --max-steps ${stepsMax} --max-samples 1 --seed 0x${seed.toString(16)} ${file}`;
}
