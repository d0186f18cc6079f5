import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatCount, formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { timed } from "../../show.ts";
import { CHEAP_SSD, type DiskKind, type DiskModel, HARD_DISK } from "../disks/model.ts";
import { mountDisk } from "../disks/mount.ts";
import { Figures, inTurns } from "../figures.ts";
import { applyLoad, type Load, prepare, putAndGet, titleOf, unitsOf, valuesOf } from "../load.ts";
import { evictFromCache, flushFileSystem } from "../machine.ts";
import { PREFIX } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { eventually } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { type SingleServer, startBoth } from "../stores/single-servers.ts";

const [SMALL_PUT, SMALL_GET] = putAndGet(4 * KIB, 1);
const putsOf = (sizeBytes: number, many: number): readonly Load[] =>
  [1, many].map((inFlight) => ({ kind: "put", sizeBytes, inFlight }));
const PUTS = [...putsOf(4 * KIB, 32), ...putsOf(100 * KIB, 32), ...putsOf(MIB, 16)];
const PART_BYTES = 8 * MIB;
/** The listing has one full page. */
const LISTED_OBJECTS = 1000;

interface Server extends SingleServer {
  readonly path: string;
  readonly disk: DiskModel;
}

interface Outcome {
  readonly rate: number;
  readonly requests: number;
}

interface Row {
  readonly title: string;
  /** Runs before each measurement, while the disk has no delays. */
  before?(server: Server): Promise<unknown>;
  run(server: Server): Promise<Outcome>;
}

export const hdd = sectionOf(HARD_DISK);
export const ssd = sectionOf(CHEAP_SSD);

function sectionOf(kind: DiskKind): Section<"rounds" | "seconds"> {
  return {
    summary: `one server beside MinIO on a modelled ${kind.name}, which needs root`,
    defaults: { rounds: 3, seconds: 1 },
    programs: [MINIO],
    async measure(scratch, { rounds, seconds, quick }) {
      const pathOf = (name: string): string => join(scratch.data, name);
      const disks = {
        qdfs: await mountDisk(pathOf("qdfs"), scratch.cleanup),
        MinIO: await mountDisk(pathOf("MinIO"), scratch.cleanup),
      };
      const servers = (await startBoth(scratch)).map((server) => ({
        ...server,
        path: pathOf(server.name),
        disk: disks[server.name],
      }));
      const listed = quick ? LISTED_OBJECTS / 10 : LISTED_OBJECTS;
      for (const server of servers) await fill(server, listed);
      const [rates, flushes, seeks] = [new Figures(), new Figures(), new Figures()];
      for (const row of [...loadRows(1000 * seconds), ...largeRows((quick ? 16 : 128) * MIB), listingRow(listed)]) {
        say(row.title);
        for (const server of Array.from({ length: rounds }, (_, round) => inTurns(servers, round)).flat()) {
          const { name, path, disk } = server;
          await row.before?.(server);
          await flushFileSystem(path);
          const before = { flushes: disk.flushes, seeks: disk.seeks };
          disk.kind = kind;
          const { rate, requests } = await row.run(server);
          disk.kind = undefined;
          rates.note(row.title, name, rate);
          flushes.note(row.title, name, Math.round((100 * (disk.flushes - before.flushes)) / requests) / 100);
          seeks.note(row.title, name, Math.round((10 * (disk.seeks - before.seeks)) / requests) / 10);
        }
      }
      return [rates.comparison("rates", kind.seekMs.read > 0 ? { flushes, seeks } : { flushes })];
    },
  };
}

async function fill({ client }: Server, listed: number): Promise<void> {
  await prepare(client, [SMALL_GET]);
  await forEachConcurrently(Array(listed).keys(), 16, async (index) => {
    await client.put(`listed/${Bun.hash(String(index))}`, valuesOf(4 * KIB).next());
  });
}

function loadRows(durationMs: number): readonly Row[] {
  const apply = async ({ client }: Server, load: Load): Promise<Outcome> => {
    const { perSec, count } = await applyLoad(client, load, durationMs);
    return { rate: unitsOf(load, perSec), requests: count };
  };
  return [
    ...PUTS.map((load): Row => ({ title: titleOf(load), run: (server) => apply(server, load) })),
    {
      title: "cached get 4 KiB beside one writer, per second",
      before: ({ client }) => applyLoad(client, SMALL_GET, durationMs / 2),
      run: async (server) => (await Promise.all([apply(server, SMALL_GET), apply(server, SMALL_PUT)]))[0],
    },
  ];
}

function largeRows(sizeBytes: number): readonly Row[] {
  const [size, mib, content] = [formatRoundSize(sizeBytes), sizeBytes / MIB, valuesOf(sizeBytes).next()];
  const [written, read] = [
    { qdfs: 0, MinIO: 0 },
    { qdfs: 0, MinIO: 0 },
  ];
  return [
    { title: `put ${size}, MiB/s`, run: ({ client, name }) => once(mib, () => client.put(`large-${written[name]++}`, content)) },
    {
      title: `put ${size} in parts of ${formatRoundSize(PART_BYTES)}, MiB/s`,
      run: ({ client, name }) => once(mib, () => client.putInParts(`large-${written[name]++}`, content, PART_BYTES)),
    },
    {
      title: `cold get ${size}, MiB/s`,
      before: evict,
      run: ({ client, name }) => once(mib, () => client.download(`large-${read[name]++}`)),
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
      once(objects, async () => {
        const { count } = await client.listPage({ prefix: `${PREFIX}listed/` });
        if (count !== objects) throw new Error(`the listing has ${count} of ${objects} objects`);
      }),
  };
}

async function once(units: number, request: () => Promise<unknown>): Promise<Outcome> {
  return { rate: (1000 * units) / (await timed(request)).tookMs, requests: 1 };
}

async function evict({ path }: Server): Promise<void> {
  await flushFileSystem(path);
  evictFromCache(path);
}
