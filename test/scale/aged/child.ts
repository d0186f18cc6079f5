/** Runs one scenario in its own process, whose memory and I/O are measured. It prints a line of JSON for each row. */
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { collectGarbageNear } from "../../../src/cli/process/memory-watch.ts";
import { setProcessMemory } from "../../../src/core/base/memory/memory-budget.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import { Trial, type TrialSetup } from "./trial.ts";

export interface Job extends TrialSetup {
  /** The scenario ends after this row. */
  readonly lastRow: string;
  readonly budgetBytes: number;
  /** Multiplies the size of SQLite's page cache. */
  readonly cacheFactor: number;
}

function scalePageCaches(factor: number): void {
  const { open } = Database;
  Database.open = (...args): Database => {
    const database = open(...args);
    const [size] = database.prepare<[number]>("PRAGMA cache_size").row();
    database.prepare(`PRAGMA cache_size = ${Math.floor(size * factor)}`).run();
    return database;
  };
}

const job: Job = JSON.parse(process.argv[2]);
const scenario = SCENARIOS.find(({ rows }) => rows.includes(job.lastRow));
process.on("uncaughtException", (error) => {
  console.error(job.showsLogs ? error : error.message);
  process.exit(1);
});
setProcessMemory("datanode", job.budgetBytes);
collectGarbageNear(job.budgetBytes);
if (job.cacheFactor !== 1) scalePageCaches(job.cacheFactor);
const trial = new Trial(job, scenario, (figures) => {
  console.log(JSON.stringify(figures));
  if (figures.row === job.lastRow && figures.row !== scenario.rows.at(-1)) process.exit(0);
});
await scenario.run(trial);
process.exit(0);
