/** The speed, CPU time and space of one server with several disks, for each way of storing objects, beside MinIO. */
import { mkdirSync } from "node:fs";
import { formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { Comparison } from "../comparison.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { Figures } from "../figures.ts";
import { scheduleOf } from "../headlines.ts";
import { applyLoad, prepare, putAndGet, putObjects, valuesOf } from "../load.ts";
import { diskBytes, processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { openS3, ROOT_KEY, type S3Client } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { type Cluster, type Setup, waitUntil } from "../store.ts";
import { MINIO, startMinio, WITHOUT_SCANNER } from "../stores/minio.ts";
import { askServer, defaultStorageFlags, directoryOf, PORT_OFFSETS } from "../stores/several-disks.ts";

const SERVERS = [
  { disks: 4, k: 2, m: 2 },
  { disks: 6, k: 4, m: 2 },
] as const;
const LARGE_BYTES = 32 * MIB;
const PART_BYTES = 8 * MIB;
const POLL_MS = 2_000;
const IDLE_MS = 4_000;

type Shape = (typeof SERVERS)[number];
type Layout = "direct shards" | "three copies";

interface Server extends Cluster<S3Client> {
  /** Resolves when objects of this total size are stored as shards. */
  settle?(sizeBytes: number): Promise<void>;
  /** Resolves when all data has been scrubbed. */
  scrub?(): Promise<unknown>;
}

/** The servers run one after the other, because the background work of one would slow down the next. */
export const layouts: Section<"seconds" | "mib"> = {
  summary: "one server with several disks beside MinIO",
  defaults: { seconds: 2, mib: 512 },
  programs: [MINIO],
  async measure({ setupOf, cleanup }, { seconds, mib }) {
    const figures = new Figures();
    for (const shape of SERVERS)
      for (const name of ["MinIO", "direct shards", "three copies"] as const) {
        say(`${shape.disks} disks, ${name}`);
        await using own = cleanup.use(new AsyncDisposableStack());
        const executable = name === "MinIO" ? await executableOf(MINIO, say) : BINARY;
        const setup = setupOf(`${shape.disks}-${name.replaceAll(" ", "-")}`, executable, own);
        const server = await (name === "MinIO" ? startMinio(setup, shape.disks, WITHOUT_SCANNER) : startQdfs(setup, shape, name));
        for (const [row, value] of await costsOf(server, setup, mib, 1000 * seconds))
          figures.note(`${shape.disks} disks: ${row}`, name, value);
      }
    return [figures.table()];
  },
};

/** Both stores have their default code, 2+2. Then qdfs has three copies. */
export const fourDisks: Section<"rounds" | "seconds"> = {
  summary: "the speed of one server with four disks beside MinIO",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure({ setupOf, cleanup, data }, settings) {
    const [shape] = SERVERS;
    const loads = putAndGet(32 * MIB, 2);
    const comparison = new Comparison(data, scheduleOf("four-disks", settings));
    const minio = await startMinio(setupOf("MinIO", await executableOf(MINIO, say), cleanup), shape.disks);
    await prepare(minio.client, loads);
    for (const [layout, condition] of [
      ["direct shards", ""],
      ["three copies", "with three copies, "],
    ] as const) {
      await using own = cleanup.use(new AsyncDisposableStack());
      const qdfs = await startQdfs(setupOf(layout.replaceAll(" ", "-"), BINARY, own), shape, layout);
      await prepare(qdfs.client, loads);
      await comparison.measure(
        [
          { ...qdfs, name: "qdfs" },
          { ...minio, name: "MinIO" },
        ],
        loads,
        condition,
      );
    }
    return [comparison.table()];
  },
};

async function startQdfs(setup: Setup, { disks, k, m }: Shape, layout: Layout): Promise<Server> {
  const [address, port] = [await freeAddress(), await freePort(PORT_OFFSETS)];
  const args = ["server", "--no-console", "--address", address, "--port", String(port)];
  args.push(...(layout === "three copies" ? ["--storage", "copies"] : defaultStorageFlags(disks)));
  const paths = Array.from({ length: disks }, (_, index) => directoryOf(setup, index + 1));
  for (const path of paths) mkdirSync(path);
  const daemon = new Daemon(setup, "server", [...args, ...paths], ROOT_KEY);
  const server = {
    client: await openS3(address),
    pids: () => withDescendants(daemon.pid),
    scrub: () => askServer(setup, "scrub", "--until-done"),
  };
  const settle = (sizeBytes: number): Promise<void> =>
    waitUntil("the encoding", POLL_MS, async () => {
      const { settled, status } = JSON.parse(await askServer(setup, "storage"));
      return settled && status?.shardBytes >= (sizeBytes * (k + m)) / k;
    });
  return layout === "three copies" ? server : { ...server, settle };
}

/** Resolves with the figure of each row. */
async function costsOf(server: Server, { dataDir }: Setup, mib: number, durationMs: number): Promise<Map<string, number>> {
  const { client } = server;
  /** `work` resolves with the number of its requests. */
  const timed = async (work: () => Promise<number>): Promise<{ count: number; usedMs: number; wallMs: number }> => {
    const pids = server.pids();
    const [beforeMs, beganMs] = [processorMs(pids), performance.now()];
    return { count: await work(), usedMs: processorMs(pids) - beforeMs, wallMs: performance.now() - beganMs };
  };
  await putObjects(client, { directory: "warm-up", files: 200 }, 4 * KIB);
  const idle = await timed(() => Bun.sleep(IDLE_MS).then(() => 0));
  const idleShare = idle.usedMs / idle.wallMs;
  const rows = new Map<string, number>();
  const note = async (row: string, work: () => Promise<number>): Promise<void> => {
    const { count, usedMs, wallMs } = await timed(work);
    say(`${row}: ${count} requests in ${Math.round(wallMs)} ms, with ${usedMs} ms of CPU time`);
    rows.set(`${row}, CPU ms`, (usedMs - idleShare * wallMs) / count);
  };
  let largeBytes = 0;
  for (const { sizeBytes, files, inFlight } of [
    { sizeBytes: 4 * KIB, files: 2 * mib, inFlight: 8 },
    { sizeBytes: MIB, files: Math.ceil(mib / 4), inFlight: 8 },
    { sizeBytes: LARGE_BYTES, files: Math.ceil(mib / 32), inFlight: 2 },
  ]) {
    const [objects, size] = [{ directory: `size-${sizeBytes}`, files }, formatRoundSize(sizeBytes)];
    const beforeBytes = await diskBytes(dataDir);
    await note(`put ${size}`, async () => {
      await putObjects(client, objects, sizeBytes);
      if (sizeBytes < MIB) return files;
      largeBytes += files * sizeBytes;
      await server.settle?.(largeBytes);
      return files;
    });
    await note(
      `get ${size}`,
      async () => (await applyLoad(client, { kind: "get", sizeBytes, inFlight }, durationMs, objects)).count,
    );
    if (sizeBytes > MIB)
      rows.set(`bytes on disk for a byte, ${size}`, ((await diskBytes(dataDir)) - beforeBytes) / (files * sizeBytes));
  }
  await note(`put ${formatRoundSize(LARGE_BYTES)} in parts of ${formatRoundSize(PART_BYTES)}`, async () => {
    const [files, values] = [Math.ceil((mib * MIB) / LARGE_BYTES), valuesOf(LARGE_BYTES)];
    for (let file = 0; file < files; file += 1) await client.putInParts(`parts/${file}`, values.next(), PART_BYTES);
    largeBytes += files * LARGE_BYTES;
    await server.settle?.(largeBytes);
    return files;
  });
  const { scrub } = server;
  if (scrub !== undefined)
    for (const pass of ["first", "second"])
      await note(`${pass} scrub of ${formatRoundSize(LARGE_BYTES)}`, () => scrub().then(() => largeBytes / LARGE_BYTES));
  return rows.set("between requests, % of a core", 100 * idleShare);
}
