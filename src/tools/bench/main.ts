/** `npm run bench`: measures the compiled executable beside other stores, and writes docs/reference/performance.md. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Exit, messageOf } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import { VERSION } from "../../core/base/version.ts";
import { joinBlocks, partOf, withPart } from "../markdown.ts";
import { BINARY, ROOT } from "../repository.ts";
import { type LargeObjects, type LargeSettings, measureLargeObjects } from "./large-objects.ts";
import { largeObjectBlocks } from "./large-objects-page.ts";
import { describeMachine } from "./machine.ts";
import { type Competitor, measureCommands, measureStores, type Settings } from "./measure.ts";
import { BUDGET, type MemoryLoad, type MemorySettings, measureMemory, memoryBlocks } from "./memory-load.ts";
import { type MirrorLag, measureMirrorLag, mirrorLagBlocks } from "./mirror-lag.ts";
import { type MountSettings, type MountTimes, measureMounts } from "./mounts.ts";
import { mountBlocks } from "./mounts-page.ts";
import { formatHeadlines, formatPage, type Run, WRITTEN_BY_HAND } from "./page.ts";
import { DUCKDB, measureParquet, type ParquetQuery, type ParquetSettings } from "./parquet.ts";
import { parquetBlocks } from "./parquet-page.ts";
import { executableOf, versionOf } from "./programs.ts";
import { inScratch, type Scratch } from "./scratch.ts";
import type { Store } from "./store.ts";
import { etcd } from "./stores/etcd.ts";
import { garage, garageWithFsync } from "./stores/garage.ts";
import { minio, startMinio } from "./stores/minio.ts";
import { qdfsThroughS3, qdfsWithLibrary, startCoded, startOneServer, startServers } from "./stores/qdfs.ts";
import { seaweedfs, WEED } from "./stores/seaweedfs.ts";
import { measureTakeOvers, type TakeOvers } from "./take-overs.ts";
import { takeOverBlocks } from "./take-overs-page.ts";
import { type ConsoleFigures, type ConsoleSettings, consoleBlocks, measureConsole } from "./web-console.ts";

const STORES: readonly Store[] = [qdfsThroughS3, minio, seaweedfs, garage, garageWithFsync, qdfsWithLibrary, etcd];
const [KIB, MIB] = [2 ** 10, 2 ** 20];

const FULL: Settings = {
  sizes: [
    { bytes: 4 * KIB, inFlight: [1, 32], objects: 200 },
    { bytes: MIB, inFlight: [8], objects: 16 },
    { bytes: 64 * MIB, inFlight: [1], objects: 1 },
  ],
  rounds: 3,
  durationMs: 1000,
  awayMs: 3000,
  treeFiles: 5000,
};

const QUICK: Settings = {
  sizes: [
    { bytes: 4 * KIB, inFlight: [1, 4], objects: 4 },
    { bytes: 8 * MIB, inFlight: [1], objects: 1 },
  ],
  rounds: 1,
  durationMs: 100,
  awayMs: 1000,
  treeFiles: 20,
};

const LARGE_FULL: LargeSettings = { largeBytes: 512 * MIB, rounds: 5, durationMs: 1000 };
const LARGE_QUICK: LargeSettings = { largeBytes: 24 * MIB, rounds: 1, durationMs: 100 };

const MOUNTS_FULL: MountSettings = { files: 2000, largeBytes: 256 * MIB, rounds: 3 };
const MOUNTS_QUICK: MountSettings = { files: 100, largeBytes: 16 * MIB, rounds: 1 };

const PARQUET_FULL: ParquetSettings = { rowGroups: 48, rounds: 5 };
const PARQUET_QUICK: ParquetSettings = { rowGroups: 8, rounds: 1 };

const [MIRROR_FULL_MS, MIRROR_QUICK_MS] = [30_000, 2_000];

const CONSOLE_FULL: ConsoleSettings = { objects: 100_000, uploadBytes: 5 * 1024 * MIB };
const CONSOLE_QUICK: ConsoleSettings = { objects: 2_000, uploadBytes: 64 * MIB };

const MEMORY_FULL: MemorySettings = { downloads: 1_000, uploads: 200, durationMs: 20_000 };
const MEMORY_QUICK: MemorySettings = { downloads: 50, uploads: 12, durationMs: 2_000 };

const SAVED = "build/bench.json";
const TAKE_OVERS = 30;
const USAGE = `npm run bench -- [--quick] [--only NAME,…] [--take-overs K] [--again]
Writes docs/reference/performance.md and the figures in README.md. It needs Linux, a quiet machine, about fifteen minutes and 20 GB in build/.
  --quick        very short loads, to see whether everything works; only prints the page
  --only NAME,…  measure only these of qdfs, minio, seaweedfs, garage and etcd; only prints the page
  --only large   measure only large objects and erasure coding; prints that part, and without --quick keeps it for --again
  --only mounts  measure only mounts, likewise. That needs /dev/fuse, fusermount3, git, rsync and sqlite3
  --only parquet measure only a DuckDB query over a Parquet file, likewise
  --only memory  measure only the memory under slow clients, likewise
  --only mirror  measure only the lag of a mirror, likewise
  --only console measure only the web console, likewise. That needs Chromium
  --only take-overs
                 measure only what happens when the leading SuperNode fails; prints that part, and keeps it for --again
  --take-overs K kill the leader K times, and freeze it K times (default: ${TAKE_OVERS}; with --quick, 1; with --only NAME, 0)
  --again        measure nothing, and write the documents from the last whole run (${SAVED})
`;

/** The parts that `--only` measures alone. */
const PARTS = new Map([
  ["large", printLargeObjects],
  ["mounts", printMounts],
  ["parquet", printParquet],
  ["memory", printMemoryLoad],
  ["mirror", printMirrorLag],
  ["console", printConsole],
]);

function say(text: string): void {
  process.stderr.write(`${String(Math.round(performance.now() / 1000)).padStart(4)} s  ${text}\n`);
}

async function main(): Promise<void> {
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    options: { quick: flag, again: flag, help: flag, only: { type: "string" }, "take-overs": { type: "string" } },
  });
  if (values.help) return void process.stdout.write(USAGE);
  const isPartial = values.quick || values.only !== undefined;
  const { "take-overs": asked } = values;
  if (values.again && (isPartial || asked !== undefined)) throw new Error("--again takes no other flag");
  const isAlone = values.only === "take-overs";
  const usual = values.only !== undefined && !isAlone ? 0 : values.quick ? 1 : TAKE_OVERS;
  const count = asked === undefined ? usual : parseCount(asked, "--take-overs", isAlone ? 1 : 0);
  if (isAlone) return await printTakeOvers(count);
  const printPart = PARTS.get(values.only ?? "");
  if (printPart !== undefined) {
    if (asked !== undefined) throw new Error(`--only ${values.only} measures no take-overs`);
    return await printPart(values.quick);
  }
  if (isPartial)
    return void process.stdout.write(formatPage(await measure(choose(values.only), values.quick ? QUICK : FULL, count)));
  if (!values.again) {
    const mounts = await mountsWith(MOUNTS_FULL);
    const largeObjects = await largeObjectsWith(LARGE_FULL);
    const parquet = await parquetWith(PARQUET_FULL);
    const mirrorLag = await mirrorLagWith(MIRROR_FULL_MS);
    const webConsole = await consoleWith(CONSOLE_FULL);
    const memoryLoad = await memoryLoadWith(MEMORY_FULL);
    writeFileSync(
      join(ROOT, SAVED),
      JSON.stringify({
        ...(await measure(STORES, FULL, count)),
        largeObjects,
        mounts,
        parquet,
        mirrorLag,
        webConsole,
        memoryLoad,
      }),
    );
  }
  const run: Run = JSON.parse(readFileSync(join(ROOT, SAVED), "utf8"));
  const page = join(ROOT, "docs/reference/performance.md");
  writeFileSync(page, withPart(formatPage(run), WRITTEN_BY_HAND, partOf(readFileSync(page, "utf8"), WRITTEN_BY_HAND)));
  const readme = join(ROOT, "README.md");
  writeFileSync(readme, withPart(readFileSync(readme, "utf8"), "figures of npm run bench", formatHeadlines(run)));
  say("wrote docs/reference/performance.md and the figures in README.md");
}

async function printTakeOvers(count: number): Promise<void> {
  const takeOvers = await inScratch((scratch) => takeOversIn(scratch, count));
  process.stdout.write(joinBlocks(takeOverBlocks(takeOvers)));
  keep({ takeOvers });
}

async function printLargeObjects(isQuick: boolean): Promise<void> {
  const largeObjects = await largeObjectsWith(isQuick ? LARGE_QUICK : LARGE_FULL);
  process.stdout.write(joinBlocks(largeObjectBlocks(largeObjects)));
  if (!isQuick) keep({ largeObjects });
}

async function printMounts(isQuick: boolean): Promise<void> {
  const mounts = await mountsWith(isQuick ? MOUNTS_QUICK : MOUNTS_FULL);
  process.stdout.write(joinBlocks(mountBlocks(mounts)));
  if (!isQuick) keep({ mounts });
}

async function printParquet(isQuick: boolean): Promise<void> {
  const parquet = await parquetWith(isQuick ? PARQUET_QUICK : PARQUET_FULL);
  process.stdout.write(joinBlocks(parquetBlocks(parquet)));
  if (!isQuick) keep({ parquet });
}

async function printMirrorLag(isQuick: boolean): Promise<void> {
  const mirrorLag = await mirrorLagWith(isQuick ? MIRROR_QUICK_MS : MIRROR_FULL_MS);
  process.stdout.write(joinBlocks(mirrorLagBlocks(mirrorLag)));
  if (!isQuick) keep({ mirrorLag });
}

async function printConsole(isQuick: boolean): Promise<void> {
  const webConsole = await consoleWith(isQuick ? CONSOLE_QUICK : CONSOLE_FULL);
  process.stdout.write(joinBlocks(consoleBlocks(webConsole)));
  if (!isQuick) keep({ webConsole });
}

async function printMemoryLoad(isQuick: boolean): Promise<void> {
  const memoryLoad = await memoryLoadWith(isQuick ? MEMORY_QUICK : MEMORY_FULL);
  process.stdout.write(joinBlocks(memoryBlocks(memoryLoad)));
  if (!isQuick) keep({ memoryLoad });
}

function memoryLoadWith(settings: MemorySettings): Promise<MemoryLoad> {
  return inScratch(async ({ cleanup, setupOf }) => {
    const stores = [];
    for (const { name, program } of [qdfsThroughS3, minio]) {
      say(`slow clients of ${name}`);
      await using own = cleanup.use(new AsyncDisposableStack());
      const setup = setupOf(name, program ? await executableOf(program, say) : BINARY, own);
      const cluster = await (program ? startMinio(setup, 1) : startOneServer(setup, ["--memory", BUDGET]));
      stores.push({ name, ...(await measureMemory(cluster, settings)) });
    }
    return { settings, stores };
  });
}

function consoleWith(settings: ConsoleSettings): Promise<ConsoleFigures> {
  return inScratch(({ cleanup, setupOf }) => measureConsole(setupOf("console", BINARY, cleanup), settings, say));
}

function mirrorLagWith(durationMs: number): Promise<MirrorLag> {
  say("the lag of a mirror");
  return inScratch(({ cleanup, setupOf }) =>
    measureMirrorLag(setupOf("mirror-source", BINARY, cleanup), setupOf("mirror-copy", BINARY, cleanup), durationMs),
  );
}

function parquetWith(settings: ParquetSettings): Promise<ParquetQuery> {
  return inScratch(async ({ data, cleanup, setupOf }) => {
    const executable = await executableOf(DUCKDB, say);
    const competitors = [];
    for (const { name, program, start } of [qdfsThroughS3, minio]) {
      say(`starting ${name}`);
      const setup = setupOf(name, program ? await executableOf(program, say) : BINARY, cleanup);
      competitors.push({ name, cluster: await start(setup) });
    }
    return await measureParquet(competitors, { executable, dir: data }, settings, say);
  });
}

function mountsWith(settings: MountSettings): Promise<MountTimes> {
  return inScratch(async ({ cleanup, setupOf }) => {
    const qdfs = setupOf("qdfs-mount", BINARY, cleanup);
    return await measureMounts({ qdfs, seaweedfs: setupOf("weed-mount", await executableOf(WEED, say), cleanup) }, settings, say);
  });
}

/** Replaces a part of the last whole run, if there is one. */
function keep(part: Partial<Run>): void {
  const saved = join(ROOT, SAVED);
  if (existsSync(saved)) writeFileSync(saved, JSON.stringify({ ...JSON.parse(readFileSync(saved, "utf8")), ...part }));
}

function largeObjectsWith(settings: LargeSettings): Promise<LargeObjects> {
  return inScratch(async ({ cleanup, setupOf }) => {
    const stores = [
      { ...qdfsThroughS3, name: "qdfs with copies" },
      { name: "qdfs with 4+2", program: undefined, start: startCoded },
      minio,
    ];
    const competitors = [];
    for (const { name, program, start } of stores) {
      say(`starting ${name}`);
      const setup = setupOf(name.replaceAll(" ", "-"), program ? await executableOf(program, say) : BINARY, cleanup);
      competitors.push({ name, cluster: await start(setup), dataDir: setup.dataDir });
    }
    return await measureLargeObjects(competitors, settings, say);
  });
}

async function takeOversIn({ cleanup, setupOf }: Scratch, count: number): Promise<TakeOvers> {
  say("take-overs");
  await using own = cleanup.use(new AsyncDisposableStack());
  return await measureTakeOvers(setupOf("take-overs", BINARY, own), count, say);
}

function choose(only: string | undefined): readonly Store[] {
  if (only === undefined) return STORES;
  const names = only.split(",").map((name) => name.trim().toLowerCase());
  const nameOf = ({ name }: Store) => name.split(" ")[0]?.toLowerCase() ?? "";
  const unknown = names.find((name) => !STORES.map(nameOf).includes(name));
  if (unknown !== undefined) throw new Error(`there is no store ${JSON.stringify(unknown)}\n${USAGE}`);
  return STORES.filter((store) => names.includes(nameOf(store)));
}

function measure(stores: readonly Store[], settings: Settings, count: number): Promise<Run> {
  return inScratch(async (scratch) => {
    const takeOvers = count === 0 ? undefined : await takeOversIn(scratch, count);
    return { ...(await compare(scratch, stores, settings)), takeOvers };
  });
}

async function compare({ data, cleanup, setupOf }: Scratch, stores: readonly Store[], settings: Settings): Promise<Run> {
  const machine = await describeMachine(data);
  say("commands");
  const alone = cleanup.use(new AsyncDisposableStack());
  const commands = await measureCommands(await startServers(setupOf("commands", BINARY, alone)), data, settings);
  await alone.disposeAsync();

  const competitors: Competitor[] = [];
  for (const { program, start, smallOnly = false, ...description } of stores) {
    const executable = program === undefined ? BINARY : await executableOf(program, say);
    const version = program === undefined ? VERSION : await versionOf(program, executable);
    say(`starting ${description.name} ${version}`);
    const setup = setupOf(`${description.name}-${description.api}`.replaceAll(" ", "-"), executable, cleanup);
    const result = { ...description, version, loads: [], diskRatios: {}, memoryMib: {}, longestWaitMs: {} };
    competitors.push({ cluster: await start(setup), dataDir: setup.dataDir, smallOnly, result });
  }
  await measureStores(competitors, settings, say);
  return { machine, settings, commands, stores: competitors.map(({ result }) => result) };
}

try {
  await main();
  process.exit(Exit.DONE);
} catch (error) {
  process.stderr.write(`bench: ${messageOf(error)}\n`);
  process.exit(Exit.BUG);
}
