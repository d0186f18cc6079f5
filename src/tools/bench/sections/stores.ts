/** Replicated stores on the loopback address: their rates, their costs, and how long a failure holds up a writer. */
import { formatRoundSize } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { BINARY } from "../../repository.ts";
import { FAULTS, longestWaitMs } from "../faults.ts";
import { Figures, inTurns } from "../figures.ts";
import { type Load, prepare, putAndGet, titleOf, tryLoad, unitsOf } from "../load.ts";
import { diskBytes, flushFileSystem, memoryMib } from "../machine.ts";
import { executableOf } from "../programs.ts";
import { type Section, say } from "../section.ts";
import type { Cluster, Store } from "../store.ts";
import { garage, garageWithFsync } from "../stores/garage.ts";
import { qdfsThroughS3 } from "../stores/qdfs.ts";
import { seaweedfs } from "../stores/seaweedfs.ts";

const STORES: readonly Store[] = [qdfsThroughS3, seaweedfs, garage, garageWithFsync];
const LOADS = [putAndGet(4 * KIB, 1), putAndGet(4 * KIB, 32), putAndGet(MIB, 8)].flat();
const IDLE_MS = 2_000;
/** A node stays killed or frozen for this long. */
const AWAY_MS = 3_000;

interface Competitor extends Cluster {
  readonly name: string;
  readonly dataDir: string;
  storedBytes: number;
  failed: number;
}

export const stores: Section<"rounds" | "seconds"> = {
  summary: "three copies beside SeaweedFS and Garage",
  defaults: { rounds: 3, seconds: 1 },
  programs: [...new Set(STORES.flatMap(({ program }) => program ?? []))],
  async measure({ setupOf, cleanup }, { rounds, seconds, quick }) {
    const all: Competitor[] = [];
    for (const { name, program, start } of STORES) {
      say(`starting ${name}`);
      const setup = setupOf(name.replaceAll(" ", "-"), program ? await executableOf(program, say) : BINARY, cleanup);
      all.push({ ...(await start(setup)), name, dataDir: setup.dataDir, storedBytes: 0, failed: 0 });
    }
    const figures = new Figures();
    await Bun.sleep(IDLE_MS);
    for (const { name, pids } of all) figures.note("memory when idle, MiB", name, memoryMib(pids()));
    for (const [sizeBytes, ofSize] of Map.groupBy(LOADS, (load) => load.sizeBytes))
      await measureSize(all, formatRoundSize(sizeBytes), ofSize, rounds, 1000 * seconds, figures);
    for (const { name, failed } of all) figures.note("requests that failed", name, failed);
    await measureFaults(all, quick ? AWAY_MS / 10 : AWAY_MS, figures);
    return [figures.table()];
  },
};

async function measureSize(
  all: readonly Competitor[],
  size: string,
  loads: readonly Load[],
  rounds: number,
  durationMs: number,
  figures: Figures,
): Promise<void> {
  say(`objects of ${size}`);
  for (const store of all) {
    await prepare(store.client, loads);
    for (const load of loads) await rateOf(store, load, durationMs / 2); // to warm up
    store.storedBytes = 0;
  }
  const beforeBytes = await Promise.all(all.map(({ dataDir }) => diskBytes(dataDir)));
  for (let round = 0; round < rounds; round++)
    for (const load of loads)
      for (const store of inTurns(all, round)) figures.note(titleOf(load), store.name, await rateOf(store, load, durationMs));
  for (const [index, { name, pids, dataDir, storedBytes }] of all.entries()) {
    const grownBytes = (await diskBytes(dataDir)) - (beforeBytes[index] ?? 0);
    figures.note(`bytes on disk for a byte in objects of ${size}`, name, grownBytes / storedBytes);
    figures.note(`memory after the loads with ${size}, MiB`, name, memoryMib(pids()));
  }
}

async function rateOf(store: Competitor, load: Load, durationMs: number): Promise<number> {
  await flushFileSystem(store.dataDir);
  const { perSec, bytes, errors } = await tryLoad(store.client, load, durationMs);
  store.failed += errors;
  if (load.kind === "put") store.storedBytes += bytes;
  return unitsOf(load, perSec);
}

/** Each store can recover from its first fault while the other stores are measured. */
async function measureFaults(all: readonly Competitor[], awayMs: number, figures: Figures): Promise<void> {
  for (const fault of FAULTS) {
    say(`a node is ${fault}`);
    for (const { name, victim } of all) {
      if (victim === undefined) continue;
      const { client, node } = await victim();
      figures.note(
        `longest wait of a writer while a node is ${fault}, ms`,
        name,
        await longestWaitMs(client, node, fault, awayMs),
      );
    }
  }
}
