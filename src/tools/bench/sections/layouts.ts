/**
 * One server with several disks beside MinIO. Each disk is a file system of its own, so both stores take their default layout.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { freePort } from "../../free-port.ts";
import { BINARY } from "../../repository.ts";
import { Comparison, type Side } from "../comparison.ts";
import { Daemon, freeAddress } from "../daemon.ts";
import { mountImage } from "../disks/mount.ts";
import { Figures, inTurns, type Rounds } from "../figures.ts";
import { scheduleOf } from "../headlines.ts";
import { applyLoad, type Load, prepare, putAndGet } from "../load.ts";
import { processorMs, withDescendants } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { openS3, ROOT_KEY } from "../s3-client.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import type { Setup } from "../store.ts";
import { MINIO, WITHOUT_SCANNER } from "../stores/minio.ts";
import { PORT_OFFSETS } from "../stores/several-disks.ts";

const DISK_COUNTS = [4, 6, 12];
const LOADS = [putAndGet(4 * KIB, 32), putAndGet(100 * KIB, 32), putAndGet(MIB, 8), putAndGet(32 * MIB, 2)];
/** The CPU time of puts includes this period after the last one. */
const SETTLE_MS = 2_000;
/** What qdfs does in this further period counts as deferred. Small objects become shards within it. */
const DEFERRED_MS = 6_000;
/** Gets leave no work behind, and are many, so they and the warm-up get this share of a round's duration. */
const SHORT_SHARE = 0.5;

export const layouts: Section<"rounds" | "seconds"> = {
  summary: "the elapsed and CPU time of one server with several disks beside MinIO",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure(scratch, settings) {
    const [times, deferred] = [new Figures(), new Figures()];
    for (const count of settings.quick ? DISK_COUNTS.slice(0, 1) : DISK_COUNTS) {
      await using own = scratch.cleanup.use(new AsyncDisposableStack());
      const disks = await mountDisks(scratch, count, own);
      const qdfs = await startQdfs(scratch.setupOf(`qdfs-${count}`, BINARY, own), disks);
      const minio = await startMinio(scratch.setupOf(`MinIO-${count}`, await executableOf(MINIO, say), own), disks);
      await compareTimes({ label: `${count} disks`, qdfs, minio, times, deferred }, settings);
    }
    return [times.comparison("times"), deferred.table()];
  },
};

/** Both stores have their default code, 2+2. Then qdfs has three copies. */
export const fourDisks: Section<"rounds" | "seconds"> = {
  summary: "the speed of one server with four disks beside MinIO",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure(scratch, settings) {
    const { setupOf, cleanup, data } = scratch;
    const loads = putAndGet(32 * MIB, 2);
    const comparison = new Comparison(data, scheduleOf("four-disks", settings));
    for (const [flags, condition] of [
      [[], ""],
      [["--storage", "copies"], "with three copies, "],
    ] as const) {
      await using own = cleanup.use(new AsyncDisposableStack());
      const disks = await mountDisks(scratch, 4, own);
      const sides = [
        await startQdfs(setupOf("qdfs", BINARY, own), disks, flags),
        await startMinio(setupOf("MinIO", await executableOf(MINIO, say), own), disks),
      ];
      for (const { client } of sides) await prepare(client, loads);
      await comparison.measure(sides, loads, condition);
    }
    return [comparison.table()];
  },
};

async function mountDisks({ data }: Scratch, count: number, cleanup: AsyncDisposableStack): Promise<readonly string[]> {
  const disks = Array.from({ length: count }, (_, index) => join(data, `disk${index + 1}`));
  for (const disk of disks) await mountImage(disk, cleanup);
  return disks;
}

async function startQdfs(setup: Setup, disks: readonly string[], flags: readonly string[] = []): Promise<Side> {
  const port = await freePort(PORT_OFFSETS);
  return await start("qdfs", setup, disks, ["--no-console", "--port", String(port), ...flags], ROOT_KEY);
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

interface Pair {
  readonly label: string;
  readonly qdfs: Side;
  readonly minio: Side;
  readonly times: Figures;
  readonly deferred: Figures;
}

async function compareTimes({ label, qdfs, minio, times, deferred }: Pair, { rounds, seconds }: Rounds): Promise<void> {
  const sides = [qdfs, minio];
  const [longMs, shortMs] = [1000 * seconds, 1000 * seconds * SHORT_SHARE];
  const titleOf = ({ kind, sizeBytes }: Load): string => `${kind} ${formatRoundSize(sizeBytes)}`;
  /** Resolves with the number of requests. */
  const measure = async (side: Side, load: Load, durationMs: number, settleMs: number): Promise<number> => {
    const pids = side.pids();
    const beforeMs = processorMs(pids);
    const { count, perSec } = await applyLoad(side.client, load, durationMs);
    await Bun.sleep(settleMs);
    times.note(`${label}: ${titleOf(load)}, elapsed ms`, side.name, 1000 / perSec);
    times.note(`${label}: ${titleOf(load)}, CPU ms`, side.name, (processorMs(pids) - beforeMs) / count);
    return count;
  };

  const later: { readonly put: Load; readonly count: number; readonly usedMs: number }[] = [];
  for (const [put, get] of LOADS) {
    say(`${label}: ${titleOf(put)} and ${titleOf(get)}`);
    for (const { client } of sides) {
      await prepare(client, [get]);
      for (const load of [put, get]) await applyLoad(client, load, shortMs / 2);
    }
    for (let round = 0; round < rounds; round++)
      for (const side of inTurns(sides, round)) {
        const count = await measure(side, put, longMs, SETTLE_MS);
        if (side === qdfs && round === rounds - 1) later.push({ put, count, usedMs: await usedLaterMs(qdfs) });
        await measure(side, get, shortMs, 0);
      }
  }
  // This comes last, because servers that have just started are not idle.
  const idleMs = await usedWithoutWorkMs(qdfs);
  say(`${label}: qdfs has used ${later.map(({ usedMs }) => usedMs).join(", ")} ms later, and ${idleMs} ms without work`);
  for (const { put, count, usedMs } of later)
    deferred.note(`${titleOf(put)}, deferred CPU ms`, label, Math.max(0, usedMs - idleMs) / count);
}

async function usedLaterMs(side: Side): Promise<number> {
  const pids = side.pids();
  const beforeMs = processorMs(pids);
  await Bun.sleep(DEFERRED_MS);
  return processorMs(pids) - beforeMs;
}

/** What the servers use in the same period after puts that leave nothing to do. The puts keep the servers from resting. */
async function usedWithoutWorkMs(side: Side): Promise<number> {
  await applyLoad(side.client, { kind: "put", sizeBytes: KIB, inFlight: 1 }, 100);
  await Bun.sleep(SETTLE_MS);
  return await usedLaterMs(side);
}
