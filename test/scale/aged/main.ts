/** `npm run bench:aged`: measures background work on fabricated stores (docs/internals/scale.md). It needs Linux. */
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { budgetOf } from "../../../src/cli/flags/memory-flag.ts";
import { Exit, messageOf } from "../../../src/core/base/errors.ts";
import { shareOf } from "../../../src/core/base/memory/memory-budget.ts";
import { formatDuration, formatSize, parseDuration } from "../../../src/core/base/units.ts";
import { availableMemory } from "../../../src/host/supervisor/machine-limits.ts";
import { engineEnv } from "../../../src/host/supervisor/own-program.ts";
import { inScratch } from "../../../src/tools/bench/scratch.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { Job } from "./child.ts";
import { censusOf, fabricate, STORES, type StoreName, shapeOf } from "./fabricate.ts";
import { SCENARIOS } from "./scenarios/all.ts";
import { NEW_CATALOGUE } from "./scenarios/operation.ts";
import { type Cost, type Figures, growthOf, missedTargets } from "./targets.ts";
import type { Scenario } from "./trial.ts";

const ROWS = SCENARIOS.flatMap(({ rows }) => rows);
const USAGE = `npm run bench:aged -- [OPTIONS]
  --scale FACTOR    the size of the larger stores, from 0.01 on (default: 1)
  --store NAME,…    ${STORES.join(", ")}
  --row NAME,…      ${ROWS.join(", ")}
  --memory SIZE     the budget of \`qdfs server\`, of which the benchmark gets a DataNode's share
  --limit DURATION  the CPU time after which a row fails (default: 10m)
  --scale-cache     gives the smaller stores a tenth of SQLite's page cache, so that the same share of them fits
  --keep DIR        keeps the fabricated stores there, and uses them again
  --profile DIR     writes a CPU profile of each scenario there
  --logs            prints the logs of the servers
The exit code is 1 if a row fails to do its work, and ${Exit.VIOLATION} if it only misses a target.`;
const COLUMNS = [
  "store",
  "row",
  "work done",
  "CPU time",
  "read",
  "written",
  "longest stretch",
  "memory",
  "virtual time",
  "missed",
];

interface Options extends Pick<Job, "budgetBytes" | "limitMs" | "showsLogs"> {
  readonly scale: number;
  readonly stores: readonly StoreName[];
  readonly rows: readonly string[];
  readonly scalesCache: boolean;
  readonly keep: string | undefined;
  readonly profile: string | undefined;
}

function parseNames<Name extends string>(typed: string | undefined, all: readonly Name[]): readonly Name[] {
  const names = typed?.split(",") ?? all;
  for (const name of names) if (!all.some((one) => one === name)) throw new Error(`${JSON.stringify(name)} is not known`);
  return all.filter((name) => names.includes(name));
}

function parseOptions(): Options {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const options = { scale: text, store: text, row: text, memory: text, limit: text, keep: text, profile: text };
  const { values } = parseArgs({ options: { ...options, logs: flag, "scale-cache": flag } });
  const scale = Number(values.scale ?? 1);
  const stores = parseNames(values.store, STORES);
  if (!Number.isFinite(scale) || scale < 0.01) throw new Error("--scale must be a number of at least 0.01");
  if (scale > 1 && stores.includes("dumps")) throw new Error("dumps have the most parts that are allowed at --scale 1");
  const counts = { gateway: 1, datanode: 1, supernode: 1 };
  return {
    scale,
    stores,
    rows: parseNames(values.row, ROWS),
    budgetBytes: shareOf("datanode", budgetOf(values.memory, counts, availableMemory()).budgetBytes, counts),
    limitMs: parseDuration(values.limit ?? "10m"),
    showsLogs: values.logs,
    scalesCache: values["scale-cache"],
    keep: values.keep,
    profile: values.profile,
  };
}

class Benchmark {
  readonly #options: Options;
  readonly #scratch: string;
  hasFailed = false;
  hasMissed = false;

  constructor(options: Options, scratch: string) {
    this.#options = options;
    this.#scratch = scratch;
  }

  /** Runs a scenario at both sizes, and prints those of its rows that were asked for. */
  async compare(store: StoreName, scenario: Scenario): Promise<void> {
    const { scale, budgetBytes } = this.#options;
    const rows = scenario.rows.filter((row) => this.#options.rows.includes(row));
    if (rows.length === 0 || scenario.stores?.includes(store) === false) return;
    const small = await this.#measure(store, scale / 10, scenario, rows.at(-1));
    const large = small.length === 0 ? [] : await this.#measure(store, scale, scenario, rows.at(-1));
    const shape = shapeOf(store, scale, scenario.needsFiles ?? false);
    for (const row of rows) {
      const [tenth, whole] = [small, large].map((all) => all.find((figures) => figures.row === row));
      if (tenth === undefined || whole === undefined) {
        this.hasFailed = true;
        printRow([store, row, "FAILED"]);
        continue;
      }
      const missed = missedTargets(tenth, whole, censusOf(shape).all * shape.parts, budgetBytes);
      this.hasMissed ||= missed.length > 0;
      printRow([store, row, ...formatFigures(tenth, whole), missed.join(", ")]);
    }
  }

  async #measure(store: StoreName, scale: number, scenario: Scenario, lastRow: string): Promise<Figures[]> {
    const shape = shapeOf(store, scale, scenario.needsFiles ?? false);
    const name = `${store}-${shape.keys}x${shape.parts}${shape.hasFiles ? "-files" : ""}`;
    const original = resolve(this.#options.keep ?? this.#scratch, name);
    const cacheFactor = this.#options.scalesCache ? scale / this.#options.scale : 1;
    const job = { ...this.#options, cacheFactor, shape, original, directory: join(this.#scratch, "run"), lastRow };
    if (!existsSync(join(original, "catalogue.db"))) {
      rmSync(original, { recursive: true, force: true });
      await fabricate(join(original, "disk"), shape);
      const built = await this.#runChild(name, { ...job, lastRow: NEW_CATALOGUE.rows[0] });
      if (scenario === NEW_CATALOGUE || built.length === 0) return built;
    }
    return await this.#runChild(name, job);
  }

  async #runChild(name: string, job: Job): Promise<Figures[]> {
    const { profile } = this.#options;
    const flags = profile ? ["--cpu-prof", `--cpu-prof-dir=${profile}`, `--cpu-prof-name=${name}-${job.lastRow}.cpuprofile`] : [];
    mkdirSync(job.directory);
    const command = [process.execPath, ...flags, join(import.meta.dir, "child.ts"), JSON.stringify(job)];
    const child = Bun.spawn(command, { env: { ...process.env, ...engineEnv() }, stderr: "inherit" });
    endWithThisProcess(child);
    const lines = (await new Response(child.stdout).text()).split("\n").filter(Boolean);
    const figures: Figures[] = lines.map((line) => JSON.parse(line));
    const exit = await child.exited;
    rmSync(job.directory, { recursive: true });
    // The checks after the last row count for that row.
    return figures.filter(({ row }) => exit === 0 || row !== job.lastRow);
  }
}

function formatFigures(tenth: Figures, whole: Figures): string[] {
  const growth = (cost: Cost): string => `(×${growthOf(cost, tenth, whole).toFixed(1)})`;
  return [
    whole.done,
    `${(whole.cpuMs / 1_000).toFixed(2)} s ${growth("cpuMs")}`,
    `${formatSize(whole.readBytes)} ${growth("readBytes")}`,
    `${formatSize(whole.writtenBytes)} ${growth("writtenBytes")}`,
    `${Math.round(Math.max(tenth.stretchMs, whole.stretchMs))} ms`,
    formatSize(Math.max(tenth.memoryBytes, whole.memoryBytes)),
    formatDuration(Math.round(whole.virtualMs)),
  ];
}

function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(" | ")} |`);
}

let options: Options;
try {
  options = parseOptions();
} catch (error) {
  console.error(`${messageOf(error)}\n\n${USAGE}`);
  process.exit(Exit.USAGE);
}
console.log(`Fabricated stores at scale ${options.scale}, with a memory budget of ${formatSize(options.budgetBytes)}.`);
console.log("The factors compare with a tenth of that size.\n");
printRow(COLUMNS);
printRow(COLUMNS.map(() => "---"));
const { hasFailed, hasMissed } = await inScratch(async ({ data }) => {
  const benchmark = new Benchmark(options, data);
  for (const store of options.stores) for (const scenario of SCENARIOS) await benchmark.compare(store, scenario);
  return benchmark;
});
process.exit(hasFailed ? 1 : hasMissed ? Exit.VIOLATION : Exit.DONE);
