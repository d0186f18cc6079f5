/** docs/reference/performance.md and the figures of the README, from one run. No sentence here may assume a result. */

import { formatRoundSize } from "../../core/base/units.ts";
import { type Block, emptyPart, joinBlocks, markdownTable, wrap } from "../markdown.ts";
import type { LargeObjects } from "./large-objects.ts";
import { largeObjectBlocks } from "./large-objects-page.ts";
import { AGAIN_MS, FAULTS, type Fault, median } from "./load.ts";
import type { Machine } from "./machine.ts";
import { type CommandTime, findLoad, type LoadResult, type Settings, type StoreResult, type WorkloadKind } from "./measure.ts";
import { type MemoryLoad, memoryBlocks } from "./memory-load.ts";
import { type MirrorLag, mirrorLagBlocks } from "./mirror-lag.ts";
import type { MountTimes } from "./mounts.ts";
import { mountBlocks } from "./mounts-page.ts";
import type { ParquetQuery } from "./parquet.ts";
import { parquetBlocks } from "./parquet-page.ts";
import type { StoreDescription } from "./store.ts";
import type { TakeOvers } from "./take-overs.ts";
import { takeOverBlocks } from "./take-overs-page.ts";
import { type ConsoleFigures, consoleBlocks } from "./web-console.ts";

export interface Run {
  readonly machine: Machine;
  readonly settings: Settings;
  readonly stores: readonly StoreResult[];
  readonly commands: readonly CommandTime[];
  readonly largeObjects?: LargeObjects | undefined;
  readonly memoryLoad?: MemoryLoad | undefined;
  readonly mirrorLag?: MirrorLag | undefined;
  readonly webConsole?: ConsoleFigures | undefined;
  readonly parquet?: ParquetQuery | undefined;
  readonly mounts?: MountTimes | undefined;
  readonly takeOvers?: TakeOvers | undefined;
}

interface Row {
  readonly title: string;
  readonly better: "more" | "less";
  /** Undefined or not finite: not measured. */
  value(store: StoreResult): number | undefined;
  /** Values at or above this ceiling are only lower bounds. */
  readonly ceiling?: number;
}

type Api = StoreDescription["api"];
const API_NAMES: Readonly<Record<Api, string>> = { s3: "S3", own: "own client" };
const MIB = 2 ** 20;

/** Three significant digits; a run is no more exact than that. */
const formatNumber = (value: number): string => value.toLocaleString("en-US", { maximumSignificantDigits: 3 });

function measured(row: Row, store: StoreResult | undefined): number | undefined {
  const value = store && row.value(store);
  if (value === undefined || !Number.isFinite(value)) return undefined;
  return Number(Math.min(value, row.ceiling ?? value).toPrecision(3));
}

function formatCell(row: Row, store: StoreResult | undefined): string {
  const value = measured(row, store);
  if (value === undefined) return "–";
  return value === row.ceiling ? `${formatNumber(value)} or more` : formatNumber(value);
}

function medianOf(
  sizeBytes: number,
  kind: WorkloadKind,
  inFlight: number,
  pick: (round: LoadResult["rounds"][number]) => number,
) {
  return (store: StoreResult) =>
    median(findLoad(store, sizeBytes, kind, inFlight)?.rounds.map(pick).filter(Number.isFinite) ?? []);
}

function rateRow(sizeBytes: number, kind: WorkloadKind, inFlight: number): Row {
  const [unit, factor] = sizeBytes < MIB ? ["per second", 1] : ["MiB/s", sizeBytes / MIB];
  const title = `${kind} ${formatRoundSize(sizeBytes)}, ${inFlight} at a time, ${unit}`;
  return { title, better: "more", value: medianOf(sizeBytes, kind, inFlight, ({ perSec }) => perSec * factor) };
}

function waitRow(fault: Fault, { awayMs }: Settings): Row {
  const title = `longest wait of a writer while a node is ${fault}, ms`;
  return { title, better: "less", value: (store) => store.longestWaitMs[fault], ceiling: awayMs };
}

const IDLE_ROW: Row = { title: "memory when idle, MiB", better: "less", value: (store) => store.memoryMib.idle };

function rowsOf(settings: Settings): readonly Row[] {
  const { sizes } = settings;
  const [small, kinds] = [sizes[0], ["put", "get"] as const];
  const [smallSize, most] = [formatRoundSize(small.bytes), Math.max(...small.inFlight)];
  const cost = (title: string, value: Row["value"]): Row => ({ title, better: "less", value });
  return [
    ...sizes.flatMap(({ bytes, inFlight }) => kinds.flatMap((kind) => inFlight.map((count) => rateRow(bytes, kind, count)))),
    ...kinds.map((kind) =>
      cost(
        `${kind} ${smallSize}, ${most} at a time, p99 in ms`,
        medianOf(small.bytes, kind, most, ({ p99Ms }) => p99Ms),
      ),
    ),
    ...FAULTS.map((fault) => waitRow(fault, settings)),
    IDLE_ROW,
    cost(`memory after the loads with ${smallSize}, MiB`, (store) => store.memoryMib.loaded),
    cost(
      `written to disk for a put of ${smallSize}, ${most} at a time, KiB`,
      medianOf(small.bytes, "put", most, ({ writtenBytes }) => writtenBytes / 1024),
    ),
    ...sizes.map(({ bytes }) =>
      cost(`bytes on disk for a byte in objects of ${formatRoundSize(bytes)}`, (store) => store.diskRatios[bytes]),
    ),
  ];
}

const qdfsOf = ({ stores }: Run, api: Api) => stores.find((store) => store.api === api && store.name === "qdfs");

/** The figures of all stores with this interface. Those that are better than the figure of qdfs are bold. */
function figuresTable(run: Run, api: Api): readonly string[] {
  const stores = run.stores.filter((store) => store.api === api);
  const cell = (row: Row, store: StoreResult): string =>
    isBetter(row, store, qdfsOf(run, api)) ? `**${formatCell(row, store)}**` : formatCell(row, store);
  const rows = rowsOf(run.settings).map((row) => [row.title, ...stores.map((store) => cell(row, store))]);
  return markdownTable(["", ...stores.map(({ name }) => name)], rows);
}

function isBetter(row: Row, store: StoreResult, qdfs: StoreResult | undefined): boolean {
  const [theirs, ours] = [measured(row, store), measured(row, qdfs)];
  return ours !== undefined && theirs !== undefined && (row.better === "more" ? theirs > ours : theirs < ours);
}

function formatFailures({ stores }: Run): string {
  const failures = stores.flatMap(({ name, api, loads }) => {
    const failed = loads.flatMap(({ rounds }) => rounds).reduce((sum, round) => sum + round.failed, 0);
    return failed === 0 ? [] : [`${failed} of ${name} (${API_NAMES[api]})`];
  });
  return failures.length === 0 ? "No operation failed." : `Operations that failed do not count: ${failures.join(", ")}.`;
}

/** The part of the page with measurements that `npm run bench` does not make. It keeps that part as it is. */
export const WRITTEN_BY_HAND = "sections that are edited in this file";

export function formatPage(run: Run): string {
  const { machine, settings, stores, commands } = run;
  const blocks: readonly Block[] = [
    ["# Performance", "", "<!-- `npm run bench` writes this page. Its text is in src/tools/bench/page.ts. -->"],
    wrap(`Each table is from one run, of \`npm run bench\` unless it names another method, on one Linux machine with ${machine.cores} cores (${machine.processor}) and
      ${formatRoundSize(machine.memoryBytes)} of memory. Its disk has ${machine.fileSystem}, and flushes 4 KiB in
      ${formatNumber(machine.flushMs)} ms. All servers and the client share these cores and this disk, and communicate without TLS. So the figures compare the cost of an operation. A cluster of several machines has more CPUs and disks, but also network latency.
      Measure your own with \`qdfs bench\`.`),
    ["## The stores"],
    wrap(
      "The stores give different durability guarantees. A store that flushes nothing has less to do, and can lose acknowledged writes when the power fails.",
    ),
    markdownTable(
      ["store", "version", "through", "processes", "copies", "flushed before a put is answered"],
      stores.map(({ name, version, api, servers, copies, flushed }) => [name, version, API_NAMES[api], servers, copies, flushed]),
    ),
    ["## Through S3"],
    wrap(
      "Bold figures are better than those of qdfs. The client is Bun's S3 client. It talks to one gateway or server, and sends each object in one request. MinIO is a single server here: it does not replicate over the network, and has no node that could fail.",
    ),
    figuresTable(run, "s3"),
    ["## With their own clients"],
    wrap(`Bold figures are better than those of qdfs. The clients are those for TypeScript: the library of qdfs, and \`@grpc/grpc-js\` for etcd, whose client for Go may be faster. All gets are
      linearizable. etcd is not designed for large values, so it is not measured with them.`),
    figuresTable(run, "own"),
    ...(run.largeObjects ? largeObjectBlocks(run.largeObjects) : []),
    ...(run.memoryLoad ? memoryBlocks(run.memoryLoad) : []),
    ...(run.mirrorLag ? mirrorLagBlocks(run.mirrorLag) : []),
    ...(run.webConsole ? consoleBlocks(run.webConsole) : []),
    ...(run.parquet ? parquetBlocks(run.parquet) : []),
    ...(run.mounts ? mountBlocks(run.mounts) : []),
    ["## Commands"],
    wrap(`Each time is measured from the start of the process to its exit. The directory has ${formatNumber(settings.treeFiles)} files of
      ${formatRoundSize(settings.sizes[0].bytes)}.`),
    markdownTable(
      ["command", "ms"],
      commands.map(({ what, ms }) => [what, formatNumber(ms)]),
    ),
    ...(run.takeOvers ? takeOverBlocks(run.takeOvers) : []),
    emptyPart(WRITTEN_BY_HAND),
    ["## Method"],
    [
      `* Rates and times are medians of ${settings.rounds} rounds, in which the stores take turns. A load lasts
        ${formatNumber(settings.durationMs / 1000)} s, plus the time until its last response. Small differences are noise. ${formatFailures(run)}`,
      `* Each put makes a new object with unique random content. Gets read objects that are in the page cache. After each load of
        puts the file system is flushed, outside the measured time.`,
      `* About 20 a second, one at a time, is what TCP's delayed acknowledgement of 40 ms allows. A store with such a figure is
        probably waiting for that, with this client on loopback, and may be much faster in your setup.`,
      `* For the longest wait, one client puts one small object after the other, and sends a put again after ${AGAIN_MS} ms without an
        answer. A server with data is killed, or frozen with SIGSTOP, for ${formatNumber(settings.awayMs / 1000)} s, once each. It is
        not the one that the client talks to. In etcd it is the leader, which is the worst case.`,
      `* Memory is that of all servers together, without mapped files. Bytes on disk are the growth of their directories, with
        databases and their logs; space that a store reserves at its start does not count.`,
      `* The other stores have their default settings, except as the first table says. \`npm run bench\` takes them from the \`PATH\`,
        or installs them from conda-forge with micromamba. \`npm run bench -- --help\` has its flags.`,
    ].flatMap(wrap),
    ["## What limits qdfs"],
    LIMITS.flatMap(wrap),
  ];
  return joinBlocks(blocks);
}

const LIMITS = [
  `* **Small files** cost CPU time. Operations that arrive together share their messages and their flush, so one process with
    many in flight is cheaper than many processes with one each.`,
  `* **One put at a time** waits for four messages and a flush. It also writes whole pages of the database.`,
  `* **Large files** are written N times, bypassing the page cache where possible. This also holds with erasure coding, because the replicas encode the chunks afterwards, unless clients write shards directly. A get of a coded chunk asks a replica and then k holders.`,
  `* **S3** routes every byte through one more process, and computes an MD5 for every put.`,
  `* **Writers of one file** are serialized, because versions are numbered without gaps. Up to eleven of them share one round.`,
  `* **Overwriting** costs more than creating: the file names its earlier versions, and the bytes of the oldest must be deleted.`,
  `* **TLS and encrypted disks** cost most in gets of large files. Without them, the kernel sends a chunk straight from its file.`,
  `* **A slow DataNode** delays a read only until another replica is asked instead. If R = N, every read waits for it.`,
];

/** The headline figures for the README. */
export function formatHeadlines(run: Run): readonly string[] {
  const { machine, settings } = run;
  const [small, large = small] = [settings.sizes[0], settings.sizes.at(-1)];
  const cells = (row: Row) => (["s3", "own"] as const).map((api) => formatCell(row, qdfsOf(run, api)));
  const rate = (kind: "put" | "get", { bytes, inFlight }: typeof small) => cells(rateRow(bytes, kind, Math.max(...inFlight)));
  const often = `${formatRoundSize(small.bytes)} per second, ${Math.max(...small.inFlight)} at a time`;
  return markdownTable(
    [`three copies and the client on one machine with ${machine.cores} cores`, "through S3", "own client"],
    [
      [`puts of ${often}`, ...rate("put", small)],
      [`gets of ${often}`, ...rate("get", small)],
      [`puts of ${formatRoundSize(large.bytes)}, MiB/s`, ...rate("put", large)],
      ["longest wait of a writer while a DataNode is killed, ms", ...cells(waitRow(FAULTS[0], settings))],
    ],
  );
}
