/** Runs one scenario in a process of its own, so that the memory and the I/O are its alone. It prints a line of JSON for each row. */
import { collectGarbageNear } from "../../../src/cli/process/memory-watch.ts";
import { setProcessMemory } from "../../../src/core/base/memory/memory-budget.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import { Trial, type TrialSetup } from "./trial.ts";

export interface Job extends TrialSetup {
  /** The scenario ends after this row. */
  readonly lastRow: string;
  readonly budgetBytes: number;
}

const job: Job = JSON.parse(process.argv[2]);
const scenario = SCENARIOS.find(({ rows }) => rows.includes(job.lastRow));
process.on("uncaughtException", (error) => {
  console.error(job.showsLogs ? error : error.message);
  process.exit(1);
});
setProcessMemory("datanode", job.budgetBytes);
collectGarbageNear(job.budgetBytes);
const trial = new Trial(job, scenario, (figures) => {
  console.log(JSON.stringify(figures));
  if (figures.row === job.lastRow && figures.row !== scenario.rows.at(-1)) process.exit(0);
});
await scenario.run(trial);
process.exit(0);
