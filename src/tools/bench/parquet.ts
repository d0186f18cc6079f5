/** A selective DuckDB query over a Parquet file in each store. It reads the file's footer and small ranges of every row group. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../run-command.ts";
import { median } from "./load.ts";
import { processorMs } from "./machine.ts";
import { versionOf } from "./programs.ts";
import { ACCESS, BUCKET, type S3Client } from "./s3-client.ts";
import type { Cluster, Program } from "./store.ts";

export const DUCKDB: Program = {
  name: "duckdb",
  condaPackage: "duckdb-cli",
  condaExtras: ["duckdb-extension-httpfs"],
  versionArgs: ["--version"],
  versionPattern: /v(\d+\.\d+\.\d+)/,
};

const KEY = "events.parquet";
const ROWS_PER_GROUP = 32_768;
/** The query needs two narrow columns. The wide column `payload` takes most of the file. */
const COLUMNS = `i AS id, (hash(i) % 200)::UTINYINT AS country, (hash(i, 1) % 100)::UTINYINT AS amount,
  md5(i::VARCHAR) || md5((-i)::VARCHAR) AS payload`;
const queryOver = (file: string): string => `SELECT count(*), sum(amount) FROM '${file}' WHERE country = 7;`;

export interface ParquetSettings {
  readonly rowGroups: number;
  readonly rounds: number;
}

export interface ParquetTimes {
  readonly name: string;
  /** The first query after the upload. */
  readonly firstMs: number;
  /** The medians of the later queries: their time, and the CPU time of all servers. */
  readonly laterMs: number;
  readonly processorMs: number;
}

export interface ParquetQuery {
  readonly settings: ParquetSettings;
  readonly version: string;
  readonly sizeBytes: number;
  readonly stores: readonly ParquetTimes[];
}

export interface DuckDb {
  readonly executable: string;
  /** A directory for the local copy of the file. */
  readonly dir: string;
}

interface Competitor {
  readonly name: string;
  readonly cluster: Cluster<S3Client>;
}

/** Every query runs in a new process, so DuckDB has nothing cached. Each result must equal that over the local file. */
export async function measureParquet(
  competitors: readonly Competitor[],
  { executable, dir }: DuckDb,
  settings: ParquetSettings,
  say: (text: string) => void,
): Promise<ParquetQuery> {
  say("writing a Parquet file");
  const file = join(dir, KEY).replaceAll("'", "''");
  const rows = `SELECT ${COLUMNS} FROM range(${settings.rowGroups * ROWS_PER_GROUP}) AS numbers(i)`;
  const [expected] = await run(executable, `COPY (${rows}) TO '${file}' (ROW_GROUP_SIZE ${ROWS_PER_GROUP});\n${queryOver(file)}`);
  const content = readFileSync(join(dir, KEY));
  rmSync(join(dir, KEY));
  for (const { cluster } of competitors) await cluster.client.putInParts(KEY, content);

  const all = competitors.map((competitor) => ({ ...competitor, times: [] as QueryTime[] }));
  for (let round = 0; round <= settings.rounds; round++) {
    say(`Parquet, query ${round + 1}`);
    for (const store of round % 2 === 0 ? all : all.toReversed()) store.times.push(await timeQuery(executable, store, expected));
  }
  const stores = all.map(({ name, times: [first, ...later] }) => ({
    name,
    firstMs: first?.tookMs ?? Number.NaN,
    laterMs: median(later.map(({ tookMs }) => tookMs)),
    processorMs: median(later.map(({ usedMs }) => usedMs)),
  }));
  return { settings, version: await versionOf(DUCKDB, executable), sizeBytes: content.length, stores };
}

interface QueryTime {
  /** As DuckDB measures it, without the start of its process. */
  readonly tookMs: number;
  readonly usedMs: number;
}

async function timeQuery(executable: string, { name, cluster }: Competitor, expected: string | undefined): Promise<QueryTime> {
  const script = `LOAD httpfs;
CREATE SECRET (TYPE s3, KEY_ID '${ACCESS.accessKey}', SECRET '${ACCESS.secretKey}', REGION '${ACCESS.region}',
  ENDPOINT '${cluster.client.address}', URL_STYLE 'path', USE_SSL false);
.timer on
${queryOver(`s3://${BUCKET}/${KEY}`)}`;
  const beforeMs = processorMs(cluster.pids());
  const lines = await run(executable, script);
  const usedMs = processorMs(cluster.pids()) - beforeMs;
  const seconds = /real ([\d.]+)/.exec(lines.at(-1) ?? "")?.[1];
  if (seconds === undefined || lines.at(-2) !== expected)
    throw new Error(`DuckDB over ${name} printed ${JSON.stringify(lines)}, but the result is ${expected}`);
  return { tookMs: Number(seconds) * 1000, usedMs };
}

/** Runs a script, and returns the lines that it prints. DuckDB downloads no extensions, and gets no proxy or AWS settings. */
async function run(executable: string, script: string): Promise<readonly string[]> {
  const stdin = `SET autoinstall_known_extensions = false;\n${script}\n`;
  // conda-forge builds httpfs itself, so the extension does not have the signature of DuckDB's own builds.
  const args = ["-unsigned", "-init", "/dev/null", "-bail", "-csv", "-noheader"];
  const { exit, stdout, stderr } = await runCommand(executable, args, { stdin, env: { HOME: process.env.HOME ?? "" } });
  if (exit !== 0) throw new Error(`${executable} has failed: ${stderr.trim().slice(-600)}`);
  return stdout.toString().trim().split(/\r?\n/);
}
