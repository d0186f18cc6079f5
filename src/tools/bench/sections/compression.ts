/** The space and the CPU time that compression takes, beside MinIO's. */
import { randomInt } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { readLogFrames } from "../../../adapters/storage/sqlite/log-frames.ts";
import { sumBy } from "../../../core/base/arithmetic.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatMany, formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { CONTENT_KINDS, type ContentKind, PHOTOS } from "../contents.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures, inTurns } from "../figures.ts";
import { processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { BUCKET, openS3, PREFIX, ROOT_KEY, type S3Client } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import type { Cluster, Setup } from "../store.ts";
import { MINIO, startMinio, WITHOUT_SCANNER } from "../stores/minio.ts";
import { startOneServer } from "../stores/qdfs.ts";
import { defaultStorageFlags, directoryOf, PORT_OFFSETS, THINNING_MS } from "../stores/several-disks.ts";

const [SMALL_BYTES, RANGE_BYTES] = [60 * KIB, 16 * KIB];
const SIZES = [16 * MIB, MIB, SMALL_BYTES];
/** Objects are cut out of this much content, each at another offset. */
const POOL_BYTES = 20 * MIB;
const IN_FLIGHT = 4;
const DISK_COUNTS = [1, 4];
/** These show the best and the worst case. The other kinds are only stored as large objects on one disk. */
const MAIN_KINDS = ["logs", PHOTOS.name];
type Server = Cluster<S3Client>;

export const compression: Section<"rounds" | "seconds" | "mib"> = {
  summary: "the space and the CPU time of compressed content, beside MinIO",
  defaults: { rounds: 1, seconds: 0.3, mib: 32 },
  programs: [MINIO],
  async measure(scratch, { rounds, seconds, mib, quick }) {
    const figures = new Figures();
    const minio = await executableOf(MINIO, say);
    const kinds = CONTENT_KINDS.slice(0, quick ? 1 : undefined).map((kind) => ({ ...kind, pool: kind.generate(POOL_BYTES) }));
    for (const disks of DISK_COUNTS)
      for (let round = 0; round < rounds; round++)
        for (const store of inTurns(["qdfs", "MinIO"], round)) {
          const layout = formatMany(disks, "disk");
          say(`round ${round + 1} of ${rounds}: ${store} on ${layout}`);
          await using own = scratch.cleanup.use(new AsyncDisposableStack());
          const setup = scratch.setupOf(store, store === "qdfs" ? BINARY : minio, own);
          own.defer(() => rmSync(setup.dataDir, { recursive: true, force: true }));
          const server = await start(store, setup, disks);
          const settleMs = store === "qdfs" && disks > 1 ? THINNING_MS : 0;
          for await (const { row, values } of measureLoads(server, setup.dataDir, kinds, { disks, mib, seconds, settleMs }))
            noteAll(figures, `${layout}, ${row}`, store, values);
        }
    return [figures.pairs()];
  },
};

async function start(store: string, setup: Setup, disks: number): Promise<Server> {
  const variables = { MINIO_COMPRESSION_ENABLE: "on" };
  if (store !== "qdfs") return await startMinio(setup, disks, { ...WITHOUT_SCANNER, ...variables });
  if (disks === 1) return await startOneServer(setup, [], 0, { variables });
  const [address, port] = [await freeAddress(), await freePort(PORT_OFFSETS)];
  const paths = Array.from({ length: disks }, (_, index) => directoryOf(setup, index + 1));
  const args = ["server", "--no-console", "--address", address, "--port", String(port), ...defaultStorageFlags(disks), ...paths];
  const daemon = new Daemon(setup, "server", args, { ...ROOT_KEY, ...variables });
  return { client: await openS3(address), pids: () => withDescendants(daemon.pid) };
}

function noteAll(figures: Figures, row: string, store: string, values: Record<string, number>): void {
  for (const [title, value] of Object.entries(values)) figures.cost(title).note(row, store, value);
}

async function* measureLoads(
  server: Server,
  dataDir: string,
  kinds: readonly (ContentKind & { readonly pool: Buffer })[],
  { disks, mib, seconds, settleMs }: Readonly<Record<"disks" | "mib" | "seconds" | "settleMs", number>>,
): AsyncGenerator<{ readonly row: string; readonly values: Record<string, number> }> {
  // The first requests of a server also load and compile its code.
  for (const { pool } of kinds.slice(0, 1))
    for (const sizeBytes of SIZES) {
      const keyOf = (index: number): string => `warm-up/${sizeBytes}/${index}.log`;
      await cpuMsOfEach(server, seconds, (index) => server.client.put(keyOf(index), cutOut(pool, sizeBytes)));
      await cpuMsOfEach(server, seconds, () => server.client.download(keyOf(0)));
    }
  await Bun.sleep(settleMs);
  for (const sizeBytes of SIZES)
    for (const { name, extension, pool } of kinds) {
      if (!MAIN_KINDS.includes(name) && (disks > 1 || sizeBytes !== SIZES[0])) continue;
      const count = Math.ceil((mib * MIB) / sizeBytes);
      const load = { pool, extension, sizeBytes, count, seconds, settleMs: sizeBytes === SMALL_BYTES ? settleMs : 0 };
      yield { row: `${name}, ${formatRoundSize(sizeBytes)}`, values: await measureLoad(server, dataDir, load) };
    }
}

interface Load {
  readonly pool: Buffer;
  readonly extension: string;
  readonly sizeBytes: number;
  readonly count: number;
  readonly seconds: number;
  readonly settleMs: number;
}

async function measureLoad(server: Server, dataDir: string, load: Load): Promise<Record<string, number>> {
  const { client } = server;
  const { pool, extension, sizeBytes, count, seconds, settleMs } = load;
  const keyOf = (index: number): string => `${sizeBytes}/${index % count}.${extension}`;
  const [beforeBytes, beforeMs] = [spaceIn(dataDir), processorMs(server.pids())];
  await forEachConcurrently(Array(count).keys(), IN_FLIGHT, async (index) => {
    await client.put(keyOf(index), cutOut(pool, sizeBytes));
  });
  await Bun.sleep(settleMs);
  const [putMs, grownBytes] = [processorMs(server.pids()) - beforeMs, spaceIn(dataDir) - beforeBytes];
  const getMs = await cpuMsOfEach(server, seconds, (index) => client.download(keyOf(index)));
  const rangeMs = await cpuMsOfEach(server, seconds, (index) => {
    const first = randomInt(sizeBytes - RANGE_BYTES);
    return client.send("GET", `/${BUCKET}/${PREFIX}${keyOf(index)}`, {
      headers: { range: `bytes=${first}-${first + RANGE_BYTES - 1}` },
    });
  });
  return {
    "space, %": (100 * grownBytes) / (count * sizeBytes),
    "put, CPU ms/MiB": (putMs * MIB) / (count * sizeBytes),
    "get, CPU ms/MiB": (getMs * MIB) / sizeBytes,
    "range, CPU ms": rangeMs,
  };
}

/** A write-ahead log has a bounded size, so it counts only with the pages by which it will make its database grow. */
function spaceIn(directory: string): number {
  const statOf = (path: string) => statSync(path, { throwIfNoEntry: false });
  return sumBy(readdirSync(directory, { recursive: true, encoding: "utf8" }), (name) => {
    const path = join(directory, name);
    if (!name.endsWith("-wal")) return 512 * (statOf(path)?.blocks ?? 0);
    const log = readFileSync(path);
    const pageBytes = log.length < 32 ? 0 : log.readUInt32BE(8);
    if (pageBytes === 0) return 0;
    const { pageCount } = readLogFrames({ sizeBytes: log.length, read: (at, count) => log.subarray(at, at + count) }, pageBytes);
    return Math.max(0, pageCount * pageBytes - (statOf(path.slice(0, -"-wal".length))?.size ?? 0));
  });
}

function cutOut(pool: Buffer, sizeBytes: number): Buffer {
  const start = randomInt(pool.length - sizeBytes);
  return pool.subarray(start, start + sizeBytes);
}

/** Repeats a request for that long, and returns the servers' CPU time for each. */
async function cpuMsOfEach(server: Server, seconds: number, request: (index: number) => Promise<unknown>): Promise<number> {
  const pids = server.pids();
  const [beforeMs, endMs] = [processorMs(pids), performance.now() + 1_000 * seconds];
  let count = 0;
  await forEachConcurrently(Array(IN_FLIGHT).keys(), IN_FLIGHT, async () => {
    do await request(count++);
    while (performance.now() < endMs);
  });
  return (processorMs(pids) - beforeMs) / count;
}
