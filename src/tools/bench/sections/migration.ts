/**
 * `qdfs server` on the drives of a stopped MinIO, beside `mc mirror` from the running MinIO into an empty server with the same
 * layout. Neither time includes the start of the servers, and MinIO's files are in the page cache for both.
 */
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { CLUSTER_DIRECTORY } from "../../../host/minio/migration-record.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { runCommand } from "../../run-command.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures, inTurns } from "../figures.ts";
import { flushFileSystem, peakMemoryMib } from "../machine.ts";
import { executableOf, MC } from "../programs.ts";
import { ACCESS, BUCKET, FIRST_KEY, openS3, ROOT_KEY, s3ClientOf } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import { eventually, type Setup, waitUntil } from "../store.ts";
import { MINIO, WITHOUT_SCANNER } from "../stores/minio.ts";
import { PORT_OFFSETS } from "../stores/several-disks.ts";

const MIB = 1024 * 1024;
/** `mc` stores larger objects in parts of this size. */
const PART_BYTES = 16 * MIB;
const PER_DIRECTORY = 1_000;
const POLL_MS = 20;
const MIRROR_MS = 60 * 60_000;

export interface Load {
  readonly driveCount: 1 | 4;
  readonly count: number;
  readonly sizeBytes: number;
}

export function keyOf(index: number): string {
  return `${Math.floor(index / PER_DIRECTORY)}/${index}`;
}

export function listDrives({ dataDir }: Setup, { driveCount }: Load): readonly string[] {
  return Array.from({ length: driveCount }, (_, index) => join(dataDir, `drive${index + 1}`));
}

export async function startSource(setup: Setup, load: Load): Promise<string> {
  const address = await freeAddress();
  new Daemon(setup, "server", ["server", "--address", address, ...listDrives(setup, load)], WITHOUT_SCANNER);
  await openS3(address);
  return address;
}

async function startTarget(setup: Setup, drives: readonly string[]): Promise<{ address: string; daemon: Daemon }> {
  const [address, port] = [await freeAddress(), await freePort(PORT_OFFSETS)];
  const layout = drives.length === 1 ? [] : ["--storage", "2+2", "--accept-risk"];
  const args = ["server", "--address", address, "--no-console", "--port", String(port), ...layout, ...drives];
  return { address, daemon: new Daemon(setup, "server", args, ROOT_KEY) };
}

export async function fill(source: Setup, load: Load): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const client = s3ClientOf([await startSource({ ...source, cleanup }, load)]);
  const isInParts = load.sizeBytes > PART_BYTES;
  await forEachConcurrently(Array(load.count).keys(), isInParts ? 1 : 16, async (index) => {
    const [key, content] = [keyOf(index), randomBytes(load.sizeBytes)];
    await (isInParts ? client.putInParts(key, content, PART_BYTES) : client.put(key, content));
  });
}

export async function requireAllObjects(address: string, { count }: Load): Promise<void> {
  const client = s3ClientOf([address]);
  await eventually(() => client.remove(FIRST_KEY));
  let page = await client.listPage({});
  let found = page.count;
  for (; page.next !== undefined; found += page.count) page = await client.listPage({ "continuation-token": page.next });
  if (found !== count) throw new Error(`the copy has ${found} of ${count} objects`);
}

async function measureMove({ setupOf }: Scratch, source: Setup, load: Load): Promise<{ moveMs: number; peakMib: number }> {
  await using cleanup = new AsyncDisposableStack();
  const [setup, drives] = [setupOf("moved", BINARY, cleanup), listDrives(source, load)];
  for (const drive of drives) cleanup.defer(() => rmSync(join(drive, CLUSTER_DIRECTORY), { recursive: true, force: true }));
  const { address, daemon } = await startTarget(setup, drives);
  const waitForLog = async (text: string): Promise<number> => {
    await waitUntil(`"${text}" in the log`, POLL_MS, () => {
      const log = readFileSync(join(setup.logDir, "server.log"), "utf8");
      if (peakMemoryMib(daemon.pid) === 0) throw new Error(`qdfs has ended: ${log.slice(-600)}`);
      return log.includes(text);
    });
    return performance.now();
  };
  const beganMs = await waitForLog("S3 answers 503");
  const moveMs = (await waitForLog("copied 1 bucket")) - beganMs;
  const peakMib = peakMemoryMib(daemon.pid);
  await requireAllObjects(address, load);
  return { moveMs, peakMib };
}

async function measureMirror({ setupOf }: Scratch, source: Setup, load: Load): Promise<{ mirrorMs: number }> {
  await using cleanup = new AsyncDisposableStack();
  const setup = setupOf("mirrored", BINARY, cleanup);
  cleanup.defer(() => rmSync(setup.dataDir, { recursive: true }));
  const { address } = await startTarget(setup, listDrives(setup, load));
  const from = await startSource({ ...source, cleanup }, load);
  await (await openS3(address)).remove(FIRST_KEY);
  const login = `http://${ACCESS.accessKey}:${ACCESS.secretKey}`;
  const env = { HOME: setup.logDir, MC_UPDATE: "off", MC_HOST_old: `${login}@${from}`, MC_HOST_new: `${login}@${address}` };
  const [mc, args] = [await executableOf(MC, say), ["mirror", "--quiet", `old/${BUCKET}`, `new/${BUCKET}`]];
  const beganMs = performance.now();
  const { exit, stderr } = await runCommand(mc, args, { env, timeoutMs: MIRROR_MS });
  const mirrorMs = performance.now() - beganMs;
  if (exit !== 0) throw new Error(`mc mirror has failed: ${stderr.slice(-600)}`);
  await requireAllObjects(address, load);
  return { mirrorMs };
}

export const migration: Section<"rounds" | "objects" | "mib"> = {
  summary: "the move from MinIO's drives",
  defaults: { rounds: 1, objects: 40_000, mib: 1024 },
  programs: [MINIO, MC],
  async measure(scratch, { rounds, objects, mib }) {
    const loads: readonly Load[] = [
      { driveCount: 4, count: Math.ceil(objects / 4), sizeBytes: 1024 },
      { driveCount: 4, count: objects, sizeBytes: 1024 },
      { driveCount: 4, count: Math.ceil(mib / 4), sizeBytes: 4 * MIB },
      { driveCount: 4, count: 4, sizeBytes: (mib / 16) * MIB },
      { driveCount: 4, count: 4, sizeBytes: (mib / 4) * MIB },
      { driveCount: 1, count: Math.ceil(objects / 4), sizeBytes: 1024 },
    ];
    const figures = new Figures();
    for (const load of loads) {
      const row = `${formatCount(load.count)} of ${formatRoundSize(load.sizeBytes)}${load.driveCount === 1 ? ", one drive" : ""}`;
      const source = scratch.setupOf("MinIO", await executableOf(MINIO, say), scratch.cleanup);
      await fill(source, load);
      for (let round = 0; round < rounds; round += 1) {
        const result = { moveMs: 0, mirrorMs: 0, peakMib: 0 };
        for (const measure of inTurns([measureMirror, measureMove], round)) {
          await flushFileSystem(scratch.data);
          Object.assign(result, await measure(scratch, source, load));
        }
        say(`${row}: moved in ${Math.round(result.moveMs)} ms, mirrored in ${Math.round(result.mirrorMs)} ms`);
        figures.note(row, "migration, s", result.moveMs / 1000);
        figures.note(row, "`mc mirror`, s", result.mirrorMs / 1000);
        figures.note(row, "speed ratio", result.mirrorMs / result.moveMs);
        figures.note(row, "peak memory, MiB", result.peakMib);
      }
      rmSync(source.dataDir, { recursive: true });
    }
    return [figures.table()];
  },
};
