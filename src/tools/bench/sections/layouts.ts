/**
 * One server with several disks beside MinIO. Each disk is a file system of its own, so both stores take their default layout.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { KIB, MIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { Comparison, type Side } from "../comparison.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { mountImage } from "../disks/mount.ts";
import { scheduleOf } from "../headlines.ts";
import { type Load, prepare, putAndGet } from "../load.ts";
import { withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { openS3, ROOT_KEY } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import type { Setup } from "../store.ts";
import { MINIO, WITHOUT_SCANNER } from "../stores/minio.ts";
import { PORT_OFFSETS, THINNING_MS } from "../stores/several-disks.ts";

const DISK_COUNTS = [4, 12];
/** qdfs stores objects of this size as copies first, and replaces those by shards afterwards. */
const THINNED_BYTES = 100 * KIB;
const LOADS = [putAndGet(4 * KIB, 32), putAndGet(THINNED_BYTES, 32), putAndGet(MIB, 8), putAndGet(32 * MIB, 2)].flat();
/** The CPU time of puts includes at least this period after the last one. */
const SETTLE_MS = 2_000;

function settleMsOf({ name }: Side, { kind, sizeBytes }: Load): number {
  if (kind === "get") return 0;
  return name === "qdfs" && sizeBytes === THINNED_BYTES ? THINNING_MS : SETTLE_MS;
}

export const layouts: Section<"rounds" | "seconds"> = {
  summary: "one server with several disks beside MinIO, which needs root",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure(scratch, settings) {
    const comparison = new Comparison(scratch.data, scheduleOf("layouts", settings), settleMsOf);
    for (const count of settings.quick ? DISK_COUNTS.slice(0, 1) : DISK_COUNTS) {
      await using own = scratch.cleanup.use(new AsyncDisposableStack());
      const disks = await mountDisks(scratch, count, own);
      const sides = [
        await startQdfs(scratch.setupOf(`qdfs-${count}`, BINARY, own), disks),
        await startMinio(scratch.setupOf(`MinIO-${count}`, await executableOf(MINIO, say), own), disks),
      ];
      for (const { client } of sides) await prepare(client, LOADS);
      await comparison.measure(sides, LOADS, `${count} disks, `);
    }
    return [comparison.table()];
  },
};

async function mountDisks({ data }: Scratch, count: number, cleanup: AsyncDisposableStack): Promise<readonly string[]> {
  const disks = Array.from({ length: count }, (_, index) => join(data, `disk${index + 1}`));
  for (const disk of disks) await mountImage(disk, cleanup);
  return disks;
}

async function startQdfs(setup: Setup, disks: readonly string[]): Promise<Side> {
  const port = await freePort(PORT_OFFSETS);
  return await start("qdfs", setup, disks, ["--no-console", "--port", String(port)], ROOT_KEY);
}

function startMinio(setup: Setup, disks: readonly string[]): Promise<Side> {
  return start("MinIO", setup, disks, [], WITHOUT_SCANNER);
}

/** Each store has a directory on every disk. */
async function start(
  name: string,
  setup: Setup,
  disks: readonly string[],
  flags: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<Side> {
  const [address, paths] = [await freeAddress(), disks.map((disk) => join(disk, name))];
  for (const path of paths) mkdirSync(path);
  const daemon = new Daemon(setup, "server", ["server", "--address", address, ...flags, ...paths], variables);
  return { name, client: await openS3(address), pids: () => withDescendants(daemon.pid) };
}
