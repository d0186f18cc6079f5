import { Command, Option } from "clipanion";
import { Exit, messageOf } from "../../../core/base/errors.ts";
import { parseCount } from "../../../core/base/units.ts";
import { RECIPE_DEFAULT, RECIPES } from "../../../verify/sim/recipes.ts";
import type { Failure, SweepPorts, SweepResult } from "../../../verify/sim/sweep.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

/** A failure is shown with this many lines of its trace; --trace shows all. */
const TRACE_LINES_SHOWN = 60;
const PROGRESS_EVERY_MS = 5_000;
const NUMBER_MAX = 1e9;
const DEFAULTS = { seed: 1, seeds: 1 } as const;

export class SimCommand extends QdfsCommand {
  static override paths = [["sim"]];
  static override usage = Command.Usage({
    details: `
      Runs a deterministic simulation of a whole cluster, in this process and in virtual time. SuperNode, DataNodes and clients
      run their real code, on simulated disks, clocks and networks. The seed decides everything, so the same seed gives exactly
      the same run. A recipe sets which faults occur. Every operation is recorded, and the history of each file is checked for
      linearizability. The invariants of docs/internals/protocol.md are checked at every commit and answer, and at the end. Once
      the faults are over, every operation must end, and all replicas and listings must agree. With several SuperNodes, the maps
      must form one chain, answered commands must stay, a watcher must miss nothing, and in the end one of them must lead.

      If a seed fails, it is run again with fewer operations, faults, clients and nodes. The shortest failing run is shown, with
      the command that replays it. Exit code 11 means that something was violated.

      The recipes (\`--recipe all\` takes them in turn, and \`--recipe codes\` those with an erasure code):
      ${RECIPES.map(({ name, summary }) => `* ${name}: ${summary}`).join("\n")}
    `,
    examples: [
      ["One seed, step by step", "$0 sim --seed 7 --trace"],
      ["A thousand seeds of all recipes", "$0 sim --seed 1 --seeds 1000 --recipe all"],
      ["Many writers of one file, in a run short enough to read", "$0 sim --seed 3 --recipe hot --ops 12 --trace"],
      ["SuperNodes that fail over to each other", "$0 sim --seed 1 --seeds 100 --recipe supernodes"],
      ["Replay a failure with fewer faults and operations", "$0 sim --seed 7 --faults 1,4 --ops 30"],
    ],
  });

  readonly seed = Option.String("--seed", { description: `N the first seed (default: ${DEFAULTS.seed})` });
  readonly seeds = Option.String("--seeds", { description: `K number of seeds (default: ${DEFAULTS.seeds})` });
  readonly recipe = Option.String("--recipe", { description: `NAME which faults occur (default: ${RECIPE_DEFAULT})` });
  readonly nodes = Option.String("--nodes", { description: "K number of DataNodes (default: chosen by the seed)" });
  readonly operations = Option.String("--ops", {
    description: "K run only the first K operations (default: chosen by the recipe)",
  });
  readonly faults = Option.String("--faults", {
    description: "A,B,… inject only these of the seed's faults, by number; none: no fault",
  });
  readonly clients = Option.String("--clients", { description: "A,B,… run only these of the seed's clients, by number" });
  readonly trace = Option.Boolean("--trace", false, { description: "print what happens, step by step" });

  async run(output: Output): Promise<Exit> {
    const { sweep } = await import("../../../verify/sim/sweep.ts");
    const { realRuntime } = await import("../../../adapters/runtime/runtime.ts");
    const { clock } = realRuntime("quiet");
    const strays = new Strays();
    let interrupted = false;
    const interrupt = () => {
      interrupted = true;
    };
    process.once("SIGINT", interrupt);
    let shownMs = clock.monotonicMs();
    const ports: SweepPorts = {
      clock,
      cpuMs: () => {
        const { user, system } = process.cpuUsage();
        return (user + system) / 1_000;
      },
      pause: () => new Promise((resolve) => setImmediate(resolve)),
      strays: () => strays.take(),
      stopped: () => interrupted,
      onFailure: (failure) => this.#show(failure, output),
      onRun: ({ seed }, { trace, digest }, done) => {
        if (this.trace) for (const line of trace) output.row({ event: "trace", seed, line }, line);
        if (this.trace) output.row({ event: "digest", seed, digest }, `seed ${seed}: digest ${digest}`);
        if (clock.monotonicMs() - shownMs < PROGRESS_EVERY_MS) return;
        shownMs = clock.monotonicMs();
        output.notice(`${done} seeds done`);
      },
    };
    try {
      const result = await sweep(
        {
          seed: numberOf("--seed", this.seed) ?? DEFAULTS.seed,
          seeds: numberOf("--seeds", this.seeds, 1) ?? DEFAULTS.seeds,
          recipe: this.recipe,
          nodes: numberOf("--nodes", this.nodes),
          operations: numberOf("--ops", this.operations, 1),
          faults: numbersOf("--faults", this.faults),
          clients: numbersOf("--clients", this.clients),
          keepTrace: this.trace,
        },
        ports,
      );
      output.row(result, summaryOf(result));
      if (result.violations > 0) return Exit.VIOLATION;
      return interrupted ? Exit.INTERRUPTED : Exit.DONE;
    } finally {
      strays.end();
      process.off("SIGINT", interrupt);
    }
  }

  #show({ seed, recipe, violations, shortest, trace, replay }: Failure, output: Output): void {
    const found = (all: readonly { readonly of: string; readonly what: string }[]) =>
      all.map(({ of, what }) => `  ${of}: ${what}`);
    const lines = [
      `seed ${seed} (recipe ${recipe}) violates the guarantees:`,
      ...found(violations),
      "the shortest run found:",
      ...found(shortest),
      ...(trace.length > TRACE_LINES_SHOWN ? [`  … ${trace.length - TRACE_LINES_SHOWN} lines before`] : []),
      ...trace.slice(-TRACE_LINES_SHOWN).map((line) => `  ${line}`),
      `replay it with: ${replay} --trace`,
    ];
    output.row({ event: "violation", seed, recipe, violations, shortest, replay }, lines.join("\n"));
  }
}

/** Collects unhandled rejections. They are bugs, and are reported with the run that they came from. */
class Strays {
  #errors: unknown[] = [];
  readonly #note = (error: unknown): void => void this.#errors.push(error);

  constructor() {
    process.on("unhandledRejection", this.#note);
  }

  take(): readonly unknown[] {
    const errors = this.#errors;
    this.#errors = [];
    return errors.map((error) => new Error(messageOf(error)));
  }

  end(): void {
    process.off("unhandledRejection", this.#note);
  }
}

function summaryOf({
  seeds,
  violations,
  opsChecked,
  faults,
  stripeSteps,
  virtualSec,
  elapsedMs,
  runsPerMinute,
  runsPerCpuMinute,
  digest,
}: SweepResult): string {
  const kinds = Object.entries(faults).map(([kind, count]) => `${kind} ${count}`);
  const steps = Object.entries(stripeSteps).map(([step, count]) => `${step} ${count}`);
  const injected = Object.values(faults).reduce((sum, count) => sum + count, 0);
  return [
    `${seeds} seeds, ${violations === 0 ? "no violation" : `${violations} with a violation`}`,
    `${opsChecked} operations checked, ${injected} faults${kinds.length > 0 ? ` (${kinds.join(", ")})` : ""}`,
    ...(steps.length > 0 ? [`steps of erasure coding: ${steps.join(", ")}`] : []),
    `${virtualSec} s of virtual time in ${(elapsedMs / 1_000).toFixed(1)} s: ${runsPerMinute} runs per minute, ${runsPerCpuMinute} per CPU minute; digest ${digest}`,
  ].join("\n");
}

/** @throws QdfsError BAD_USAGE */
function numberOf(flag: string, text: string | undefined, least = 0): number | undefined {
  return text === undefined ? undefined : parseCount(text, flag, least, NUMBER_MAX);
}

/** @throws QdfsError BAD_USAGE */
function numbersOf(flag: string, text: string | undefined): readonly number[] | undefined {
  if (text === undefined) return undefined;
  if (text === "none") return [];
  return text.split(",").map((part) => numberOf(flag, part) ?? 0);
}
