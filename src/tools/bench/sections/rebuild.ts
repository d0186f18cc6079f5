import { join } from "node:path";
import { connect } from "../../../client/connect.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { MIB } from "../../../core/limits.ts";
import { BINARY } from "../../repository.ts";
import { timed } from "../../show.ts";
import { HARD_DISK } from "../disks/model.ts";
import { mountDisk } from "../disks/mount.ts";
import { Figures } from "../figures.ts";
import { valuesOf } from "../load.ts";
import { evictFromCache, flushFileSystem, processorMs } from "../machine.ts";
import { type Section, say } from "../section.ts";
import type { Setup } from "../store.ts";
import { CODE, REPORT_MS, startServers, untilStatus } from "../stores/qdfs.ts";

const OBJECT_BYTES = 32 * MIB;
const PUTS_IN_FLIGHT = 3;
const REMOVE_MS = 60 * 60_000;

export const recopy = sectionOf("three copies", undefined);
export const rebuild = sectionOf("4+2", CODE);

function sectionOf(name: string, code: typeof CODE | undefined): Section<"mib"> {
  return {
    summary: `the rebuild of a lost hard disk with ${name}, which needs root`,
    defaults: { mib: 2048 },
    programs: [],
    async measure({ setupOf, cleanup }, { mib }) {
      const { lostBytes, tookMs, cpuMs } = await loseAndRebuild(setupOf("rebuild", BINARY, cleanup), code, mib * MIB);
      const figures = new Figures();
      const bytesPerSec = (1000 * lostBytes) / tookMs;
      figures.note("data on the lost disk, MiB", name, lostBytes / MIB);
      figures.note("rebuild, seconds", name, tookMs / 1000);
      figures.note("rebuild, MiB/s", name, bytesPerSec / MIB);
      figures.note("share of the disk's sequential speed, %", name, (100 * bytesPerSec) / HARD_DISK.bytesPerSec);
      figures.note("DataNodes' CPU time, ms per MiB", name, cpuMs / (lostBytes / MIB));
      return [figures.table()];
    },
  };
}

/** The cluster has no more DataNodes than its layout needs, so the new disk receives everything that the lost one held. */
async function loseAndRebuild(
  setup: Setup,
  code: typeof CODE | undefined,
  bytesMin: number,
): Promise<Record<"lostBytes" | "tookMs" | "cpuMs", number>> {
  const nodes = code === undefined ? 3 : code.k + code.m;
  const paths = Array.from({ length: nodes + 1 }, (_, index) => join(setup.dataDir, `dn${index + 1}`));
  const disks = [];
  for (const path of paths) disks.push(await mountDisk(path, setup.cleanup));
  const servers = await startServers(setup, nodes);
  const library = await connect({ addresses: [servers.address], cacheDir: null });
  setup.cleanup.defer(() => library.close());
  if (code !== undefined) await library.setStorage({ ...code, dropCopiesAfterMs: 0 });

  const bytesPerObject = OBJECT_BYTES / (code?.k ?? 1);
  const objects = Math.ceil(bytesMin / bytesPerObject);
  const lostBytes = objects * bytesPerObject;
  const content = valuesOf(OBJECT_BYTES).next();
  say("storing the objects");
  await forEachConcurrently(Array(objects).keys(), PUTS_IN_FLIGHT, async (index) => {
    await library.put(`/object-${index}`, content);
  });
  say("the objects are stored");
  const isComplete: Parameters<typeof untilStatus>[1] = ({ storage, rebalance }) =>
    !rebalance && (code === undefined || (storage?.settled === true && storage.shardBytes >= nodes * lostBytes));
  await Bun.sleep(REPORT_MS);
  await untilStatus(library, isComplete);

  await servers.node(0).stop();
  await servers.waitFor((status) => status.nodes.some(({ state }) => state === "down"));
  for (const path of paths) {
    await flushFileSystem(path);
    evictFromCache(path);
  }
  await flushFileSystem(setup.dataDir);
  for (const disk of disks) disk.kind = HARD_DISK;
  // These are the steps of `qdfs replace`, which itself needs `qdfs server`.
  await library.vacate({ nodes: [1], acceptLoss: false, dryRun: false, cancel: false });
  await servers.addNode().start();
  say("rebuilding");
  const pids = servers.nodes.slice(1).flatMap(({ pid }) => pid ?? []);
  const beforeMs = processorMs(pids);
  const { tookMs } = await timed(async () => {
    await servers.ok(["remove", "--dead", "dn-1"], { timeoutMs: REMOVE_MS });
    await untilStatus(library, isComplete);
  });
  return { lostBytes, tookMs, cpuMs: processorMs(pids) - beforeMs };
}
