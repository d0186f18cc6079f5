/**
 * Runs Quint's simulator in this process. A specification is read and checked once, and then simulated from many initial states.
 */
import type { LookupTable } from "@informalsystems/quint";
import { load, parse, type TypecheckedStage, typecheck } from "@informalsystems/quint/dist/src/cliCommands.js";
import { toExpr } from "@informalsystems/quint/dist/src/cliHelpers.js";
import type { QuintEx } from "@informalsystems/quint/dist/src/ir/quintIr.js";
import { newRng } from "@informalsystems/quint/dist/src/rng.js";
import { Evaluator } from "@informalsystems/quint/dist/src/runtime/impl/evaluator.js";
import { newTraceRecorder } from "@informalsystems/quint/dist/src/runtime/trace.js";

export interface Simulation {
  /** The initial action of a run, and the action of each step. */
  readonly init: string;
  readonly step: string;
  /** The condition that must hold in every state, and an expression for the set of broken rules. */
  readonly invariant: string;
  readonly broken: string;
  /** Predicates. For each one, the simulator counts the runs in which it was true at some point. */
  readonly witnesses: readonly string[];
  readonly runs: number;
  readonly stepsMax: number;
  readonly seed: bigint;
}

export interface SimulationResult {
  /** Number of runs. If the invariant was broken, the last one is the first run that broke it. */
  readonly runs: number;
  readonly steps: number;
  readonly witnessed: readonly number[];
  readonly violation: { readonly seed: bigint; readonly broken: readonly string[] } | undefined;
}

export class Specification {
  readonly #checked: TypecheckedStage;
  readonly #table: LookupTable;

  private constructor(checked: TypecheckedStage) {
    this.#checked = checked;
    this.#table = checked.resolver.table;
  }

  /**
   * Reads `file`, whose main module has the name of the file.
   * @throws Error with the positions if it does not parse or type-check
   */
  static async load(file: string): Promise<Specification> {
    const loaded = (await load({ input: file })).unwrap(complain);
    const parsed = (await parse(loaded)).unwrap(complain);
    return new Specification((await typecheck(parsed)).unwrap(complain));
  }

  /** The same simulation always has the same result. @throws Error if an expression cannot be evaluated */
  simulate({ init, step, invariant, broken, witnesses, runs, stepsMax, seed }: Simulation): SimulationResult {
    const rng = newRng(seed);
    const evaluator = new Evaluator(this.#table, newTraceRecorder(0, rng, 1), rng);
    const outcome = evaluator.simulate(
      this.#expression(init),
      this.#expression(step),
      this.#expression(invariant),
      witnesses.map((witness) => this.#expression(witness)),
      [], // No witness ends the simulation.
      runs,
      stepsMax,
      1,
    );
    const [error] = outcome.errors;
    if (error !== undefined) throw new Error(`${init}: ${error.code} ${error.message}`);
    return {
      runs: outcome.samples,
      steps: Math.round(outcome.traceStatistics.averageTraceLength * outcome.samples) - outcome.samples,
      witnessed: outcome.observingTraces,
      violation:
        outcome.status === "ok"
          ? undefined
          : {
              seed: outcome.bestTraces[0]?.seed ?? seed,
              // The evaluator is still in the state where it stopped.
              broken: stringsIn(evaluator.evaluate(this.#expression(broken)).unwrap()),
            },
    };
  }

  #expression(text: string): QuintEx {
    return toExpr(this.#checked, text)
      .mapLeft(({ code, message }) => new Error(`${text}: ${code} ${message}`))
      .unwrap();
  }
}

function complain({ msg, stage }: { msg: string; stage: { errors: { explanation: string }[] } }): Error {
  return new Error(`${msg}: ${stage.errors.map(({ explanation }) => explanation).join("; ")}`);
}

function stringsIn(set: QuintEx): string[] {
  if (set.kind !== "app") throw new Error(`a set was expected, not ${set.kind}`);
  return set.args.flatMap((element) => (element.kind === "str" ? [element.value] : []));
}
