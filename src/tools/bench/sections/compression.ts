/** The space and the CPU time that compression takes, beside MinIO's, and what the setting costs content that does not shrink. */
import { randomBytes, randomInt } from "node:crypto";
import { readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { readLogFrames } from "../../../adapters/storage/sqlite/log-frames.ts";
import { sumBy } from "../../../core/base/arithmetic.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import type { Block } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { CONTENT_KINDS, type ContentKind, PHOTOS } from "../contents.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures, inTurns } from "../figures.ts";
import { processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { BUCKET, openS3, PREFIX, ROOT_KEY, type S3Client } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import type { Cluster, Setup } from "../store.ts";
import { MINIO, startMinio, WITHOUT_SCANNER } from "../stores/minio.ts";
import { startOneServer } from "../stores/qdfs.ts";
import { defaultStorageFlags, directoryOf, PORT_OFFSETS } from "../stores/several-disks.ts";

const [SMALL_BYTES, RANGE_BYTES] = [60 * KIB, 16 * KIB];
const SIZES = [16 * MIB, MIB, SMALL_BYTES];
/** Objects are cut out of this much content, each at another offset. */
const POOL_BYTES = 20 * MIB;
const IN_FLIGHT = 4;
/** With an erasure code, qdfs replaces the copies of small objects by shards a few seconds after their puts. */
const THINNING_MS = 5_000;
const TURNS = 12;
const LAYOUTS = [
  { title: "one disk", disks: 1, isEncrypted: false },
  { title: "four disks", disks: 4, isEncrypted: false },
  { title: "one disk, encrypted", disks: 1, isEncrypted: true },
] as const;
type Layout = (typeof LAYOUTS)[number];
type Server = Cluster<S3Client>;

export const compression: Section<"rounds" | "seconds" | "mib"> = {
  summary: "the space and the CPU time of compressed content, beside MinIO",
  defaults: { rounds: 1, seconds: 0.3, mib: 32 },
  programs: [MINIO],
  async measure(scratch, { rounds, seconds, mib, quick }) {
    const figures = new Figures();
    const minio = await executableOf(MINIO, say);
    const kinds = CONTENT_KINDS.slice(0, quick ? 1 : undefined).map((kind) => ({ ...kind, pool: kind.generate(POOL_BYTES) }));
    const tables: Block[] = [];
    for (const layout of LAYOUTS) {
      for (let round = 0; round < rounds; round++)
        for (const store of inTurns(["qdfs", "MinIO"], round)) {
          say(`round ${round + 1} of ${rounds}: ${store} on ${layout.title}`);
          await using own = scratch.cleanup.use(new AsyncDisposableStack());
          const setup = scratch.setupOf(store, store === "qdfs" ? BINARY : minio, own);
          own.defer(() => rmSync(setup.dataDir, { recursive: true, force: true }));
          const server = await start(store, setup, layout);
          const settleMs = store === "qdfs" && layout.disks > 1 ? THINNING_MS : 0;
          for await (const { row, values } of measureLoads(server, setup.dataDir, kinds, { mib, seconds, settleMs }))
            noteAll(figures.cost(layout.title), row, store, values);
        }
      tables.push(figures.cost(layout.title).pairs(layout.title));
    }
    return [...tables, await measureSetting(scratch, seconds, quick ? 1 : TURNS)];
  },
};

async function start(store: string, setup: Setup, { disks, isEncrypted }: Layout): Promise<Server> {
  const key = { MINIO_KMS_SECRET_KEY: `bench:${randomBytes(32).toString("base64")}`, MINIO_KMS_AUTO_ENCRYPTION: "on" };
  const variables = { MINIO_COMPRESSION_ENABLE: "on", MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on", ...(isEncrypted && key) };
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
  { mib, seconds, settleMs }: Readonly<Record<"mib" | "seconds" | "settleMs", number>>,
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
    "put, ms/MiB": (putMs * MIB) / (count * sizeBytes),
    "get, ms/MiB": (getMs * MIB) / sizeBytes,
    "range, ms": rangeMs,
  };
}

/** Two servers take many short turns, because the difference is smaller than the drift of a machine. */
async function measureSetting({ setupOf, cleanup }: Scratch, seconds: number, turns: number): Promise<Block> {
  say("puts of photos with and without the setting");
  const [figures, pool] = [new Figures(), PHOTOS.generate(POOL_BYTES)];
  const servers: (readonly [string, Server])[] = [];
  for (const flag of ["--compress", "--no-compress"])
    servers.push([`\`${flag}\``, await startOneServer(setupOf(`qdfs${flag}`, BINARY, cleanup), [flag])]);
  for (const sizeBytes of [16 * MIB, MIB])
    for (let turn = 0; turn < turns; turn++)
      for (const [column, server] of inTurns(servers, turn)) {
        const put = (index: number) => server.client.put(`${sizeBytes}/${turn}/${index}`, cutOut(pool, sizeBytes));
        const putMs = await cpuMsOfEach(server, seconds, put);
        figures.note(`put of photos of ${formatRoundSize(sizeBytes)}, ms/MiB`, column, (putMs * MIB) / sizeBytes);
      }
  return figures.table();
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
