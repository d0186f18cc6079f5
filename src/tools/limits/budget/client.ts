/**
 * Measures what each process spends on an operation, itself included. It puts new files of 4 KiB, overwrites files that already
 * have all versions that are kept, gets them, and lists their directory. `bun client.ts ADDRESS SERVERS ROUNDS` prints a line of
 * JSON: `Spent[]`, with one for each measurement. SERVERS are the ready lines of the cluster's servers, as JSON.
 */
import { nodeName } from "../../../base/ids.ts";
import type { Ready } from "../../../cli/serve/serving.ts";
import { connect } from "../../../client/connect.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../cluster/map.ts";
import { processorUs, writtenBytes } from "../processes.ts";
import type { Spent } from "./table.ts";

const IN_FLIGHT = [1, 32];
/** The warm-up before each measurement is its operation count divided by this. */
const WARM_UP_PART = 10;
const FILES = 1000;
/** Enough for all versions that are kept, and for the deletion of older ones to begin. */
const VERSIONS = 20;
const FILL_IN_FLIGHT = 64;
/** By then, the last replica has written, and the SuperNode has heard of it. */
const SETTLE_MS = 300;

const [address = "", readyLines = "[]", rounds = "1"] = process.argv.slice(2);
const servers: readonly Ready[] = JSON.parse(readyLines);
const datanodes = servers.filter(({ role }) => role === "datanode");
const supernodes = servers.filter(({ role }) => role === "supernode");
const client = await connect({ addresses: [address], cacheDir: null });
const content = new Uint8Array(4096).fill(9);
const home = nodeName(1);
const DIRECTORY = "/budget/overwritten";
const files = pathsIn(DIRECTORY);
const overwritten = Array.from({ length: FILES }, () => files.next().value);
const fresh = pathsIn("/budget/new");

/** Paths that all have the same home, so that one DataNode coordinates all puts. */
function* pathsIn(directory: string): Generator<string, string> {
  for (let index = 0; ; index++) {
    const path = `${directory}/file-${index}`;
    const [first] = replicasOf(configurationOf(client.map, partitionOf(client.map, path)));
    if (first !== undefined && nodeName(first) === home) yield path;
  }
}

const anyFile = () => overwritten[Math.floor(Math.random() * FILES)] ?? "";

/** Each count is large enough to cause several database checkpoints. */
const OPERATIONS = [
  { operation: "new file", count: 4000, run: () => client.put(fresh.next().value, content) },
  { operation: "overwritten file", count: 4000, run: () => client.put(anyFile(), content) },
  { operation: "get", count: 8000, run: () => client.read(anyFile()) },
  { operation: `listing of ${FILES} files`, count: 50, run: () => Array.fromAsync(client.list(DIRECTORY)) },
];

async function repeat(count: number, inFlight: number, operation: () => Promise<unknown>): Promise<void> {
  let begun = 0;
  const loop = async () => {
    while (begun++ < count) await operation();
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
}

const sumOf = (of: readonly Ready[], value: (pid: number) => number) => of.reduce((sum, { pid }) => sum + value(pid), 0);

/** Totals since the processes were started. */
async function totals(): Promise<Record<string, number>> {
  const metrics = await Promise.all(datanodes.map(async ({ http }) => (await fetch(`http://${http}/metrics`)).text()));
  const counted = (name: RegExp) =>
    metrics.flatMap((text) => [...text.matchAll(name)]).reduce((sum, [, value]) => sum + Number(value), 0);
  const others = datanodes.filter(({ id }) => id !== home);
  const { user, system } = process.cpuUsage();
  return {
    "processor time of the client, µs": user + system,
    "of the file's home DataNode, µs": sumOf(datanodes, processorUs) - sumOf(others, processorUs),
    "of each other DataNode, µs": sumOf(others, processorUs) / others.length,
    "of the SuperNode, µs": sumOf(supernodes, processorUs),
    "written by each DataNode, kB": sumOf(datanodes, writtenBytes) / datanodes.length / 1000,
    "written by the SuperNode, kB": sumOf(supernodes, writtenBytes) / 1000,
    "flushes of each DataNode": counted(/^qdfs_commit_duration_seconds_count (\d+)/gm) / datanodes.length,
    "requests to all DataNodes": counted(/^qdfs_requests_total\{.*\} (\d+)/gm),
  };
}

async function measure({ operation, count, run }: (typeof OPERATIONS)[number], inFlight: number): Promise<Spent> {
  await repeat(count / WARM_UP_PART, inFlight, run);
  await Bun.sleep(SETTLE_MS);
  const before = await totals();
  await repeat(count, inFlight, run);
  await Bun.sleep(SETTLE_MS);
  const costs = Object.entries(await totals()).map(([cost, total]) => [cost, (total - (before[cost] ?? 0)) / count] as const);
  return { operation, inFlight, costs: Object.fromEntries(costs) };
}

for (let version = 0; version < VERSIONS; version++) {
  let next = 0;
  await repeat(FILES, FILL_IN_FLIGHT, () => client.put(overwritten[next++] ?? "", content));
}
const spent: Spent[] = [];
for (let round = 0; round < Number(rounds); round++) {
  for (const operation of OPERATIONS) for (const inFlight of IN_FLIGHT) spent.push(await measure(operation, inFlight));
}
await client.close();
process.stdout.write(`${JSON.stringify(spent)}\n`);
process.exit(0);
