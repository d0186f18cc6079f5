import { join } from "node:path";
import { WAL_AGE_MS_MAX } from "../../../adapters/storage/sqlite/sqlite.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { type DiskModel, HARD_DISK } from "../disks/model.ts";
import { mountDisk } from "../disks/mount.ts";
import { Figures, inTurns } from "../figures.ts";
import { applyLoad, type Load, type Objects, putAndGet, putObjects, titleOf, unitsOf, valuesOf } from "../load.ts";
import { evictFromCache, flushFileSystem } from "../machine.ts";
import { measureTime } from "../measure-time.ts";
import { PREFIX } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { eventually } from "../store.ts";
import { MINIO, WITHOUT_SCANNER } from "../stores/minio.ts";
import { type SingleServer, startBoth } from "../stores/single-servers.ts";

const PUTS = [putAndGet(4 * KIB, 1), putAndGet(4 * KIB, 32), putAndGet(100 * KIB, 32), putAndGet(MIB, 16)].map(([put]) => put);
const PART_BYTES = 8 * MIB;
/** The listing has one full page. */
const LISTED_OBJECTS = 1000;
const COLD_GET: Load = { kind: "get", sizeBytes: 50 * KIB, inFlight: 4 };
const COLD_OBJECTS = 8000;
/** A DataNode caches up to a sixth of these objects in its own memory, so those that were written last are not read. */
const COLD_READ_SHARE = 0.8;
/** Cold gets run this many times as long as other loads, because they spend their first moments on reading indexes. */
const COLD_STRETCH = 3;
const CHECKPOINT_MS = WAL_AGE_MS_MAX + 5000;

interface Server extends SingleServer {
  readonly path: string;
  readonly disk: DiskModel;
}

interface Row {
  readonly title: string;
  /** Runs before each measurement, while the disk has no delays. */
  before?(server: Server): Promise<unknown>;
  /** Resolves with the rate. */
  run(server: Server, durationMs: number): Promise<number>;
}

export const hdd: Section<"rounds" | "seconds"> = {
  summary: "one server beside MinIO on a modelled hard disk, which needs root",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure(scratch, settings) {
    const { rounds, seconds, quick } = settings;
    const pathOf = (name: string): string => join(scratch.data, name);
    const disks = {
      qdfs: await mountDisk(pathOf("qdfs"), scratch.cleanup),
      MinIO: await mountDisk(pathOf("MinIO"), scratch.cleanup),
    };
    const servers = (await startBoth(scratch, [], WITHOUT_SCANNER)).map((server) => ({
      ...server,
      path: pathOf(server.name),
      disk: disks[server.name],
    }));
    const listed = quick ? LISTED_OBJECTS / 10 : LISTED_OBJECTS;
    for (const server of servers) await fill(server, listed);
    const rates = new Figures();
    const measureRows = async (rows: readonly Row[]): Promise<void> => {
      for (const row of rows) {
        say(row.title);
        for (let round = 0; round < rounds; round++)
          for (const server of inTurns(servers, round)) await measureOnce(server, row, seconds, rates);
      }
    };
    await measureRows([...PUT_ROWS, ...largeRows((quick ? 16 : 128) * MIB), listingRow(listed)]);
    await measureRows([coldRow(await fillCold(servers, quick))]);
    return [rates.comparison("rates")];
  },
};

async function measureOnce(server: Server, row: Row, seconds: number, rates: Figures): Promise<void> {
  const { name, path, disk } = server;
  await row.before?.(server);
  await flushFileSystem(path);
  disk.kind = HARD_DISK;
  const rate = await row.run(server, 1000 * seconds);
  disk.kind = undefined;
  rates.note(row.title, name, rate, seconds);
}

async function fill({ client }: Server, listed: number): Promise<void> {
  await forEachConcurrently(Array(listed).keys(), 16, async (index) => {
    await client.put(`listed/${Bun.hash(String(index))}`, valuesOf(4 * KIB).next());
  });
}

/** Also waits for qdfs to checkpoint these writes, which would otherwise keep the disk busy during one of the rounds. */
async function fillCold(servers: readonly Server[], quick: boolean): Promise<Objects> {
  say("storing the cold objects");
  const objects = { directory: "cold", files: quick ? COLD_OBJECTS / 100 : COLD_OBJECTS };
  let checkpointed: Promise<void> | undefined;
  for (const { name, client } of servers) {
    await putObjects(client, objects, COLD_GET.sizeBytes);
    if (name === "qdfs" && !quick) checkpointed = Bun.sleep(CHECKPOINT_MS);
  }
  await checkpointed;
  return { ...objects, files: Math.floor(COLD_READ_SHARE * objects.files) };
}

async function apply({ client }: Server, load: Load, durationMs: number, chosen?: Objects): Promise<number> {
  return unitsOf(load, (await applyLoad(client, load, durationMs, chosen)).perSec);
}

const PUT_ROWS = PUTS.map(
  (load): Row => ({ title: titleOf(load), run: (server, durationMs) => apply(server, load, durationMs) }),
);

function coldRow(objects: Objects): Row {
  return {
    title: `cold ${titleOf(COLD_GET)}`,
    before: evict,
    run: (server, durationMs) => apply(server, COLD_GET, COLD_STRETCH * durationMs, objects),
  };
}

function largeRows(sizeBytes: number): readonly Row[] {
  const [size, mib, content] = [formatRoundSize(sizeBytes), sizeBytes / MIB, valuesOf(sizeBytes).next()];
  const [written, read] = [
    { qdfs: 0, MinIO: 0 },
    { qdfs: 0, MinIO: 0 },
  ];
  const rowOf = (title: string, request: (server: Server) => Promise<unknown>): Row => ({
    title: `${title}, MiB/s`,
    run: (server, durationMs) => repeat(mib, durationMs, () => request(server)),
  });
  return [
    rowOf(`put ${size}`, ({ client, name }) => client.put(`large-${written[name]++}`, content)),
    rowOf(`put ${size} in parts of ${formatRoundSize(PART_BYTES)}`, ({ client, name }) =>
      client.putInParts(`large-${written[name]++}`, content, PART_BYTES),
    ),
    {
      ...rowOf(`cold get ${size}`, ({ client, name }) => client.download(`large-${read[name]++ % written[name]}`)),
      before: evict,
    },
  ];
}

function listingRow(objects: number): Row {
  return {
    title: `cold listing of ${formatCount(objects)} objects, objects per second`,
    before: async (server) => {
      await server.crashAndStart(); // to empty the caches inside the process
      await eventually(() => server.client.listPage({ prefix: "absent/" }));
      await evict(server);
    },
    run: ({ client }) =>
      repeat(objects, 0, async () => {
        const { count } = await client.listPage({ prefix: `${PREFIX}listed/` });
        if (count !== objects) throw new Error(`the listing has ${count} of ${objects} objects`);
      }),
  };
}

/** Sends one request after the other until the time has passed, and at least one. Each request counts as `units`. */
async function repeat(units: number, durationMs: number, request: () => Promise<unknown>): Promise<number> {
  let [requests, totalMs] = [0, 0];
  do {
    totalMs += (await measureTime(request)).tookMs;
    requests += 1;
  } while (totalMs < durationMs);
  return (1000 * units * requests) / totalMs;
}

async function evict({ path }: Server): Promise<void> {
  await flushFileSystem(path);
  evictFromCache(path);
}
