import { MIB } from "../../../core/limits.ts";
import { BINARY } from "../../repository.ts";
import { Figures } from "../figures.ts";
import { applyLoad, type Load, prepare, putAndGet, titleOf, unitsOf } from "../load.ts";
import { diskBytes, flushFileSystem, processorMs } from "../machine.ts";
import { type Section, say } from "../section.ts";
import type { Cluster, Setup } from "../store.ts";
import { type CodedCluster, qdfsThroughS3, startCoded } from "../stores/qdfs.ts";

const [PUT, GET] = putAndGet(64 * MIB, 1);
const GETS = [GET, putAndGet(MIB, 16)[1]];
const LAYOUTS: Readonly<Record<string, (setup: Setup) => Promise<Cluster | CodedCluster>>> = {
  "three copies": qdfsThroughS3.start,
  "4+2": (setup) => startCoded(setup, { directShards: false }),
  "4+2 with direct shards": (setup) => startCoded(setup, { directShards: true }),
};

/** The layouts run one after the other, because a cluster that encodes in the background would slow down the next one. */
export const erasure: Section<"rounds" | "seconds"> = {
  summary: "erasure coding beside three copies",
  defaults: { rounds: 3, seconds: 1 },
  programs: [],
  async measure({ setupOf, cleanup }, { rounds, seconds }) {
    const figures = new Figures();
    for (const [name, start] of Object.entries(LAYOUTS)) {
      say(name);
      await using own = cleanup.use(new AsyncDisposableStack());
      const setup = setupOf(name.replaceAll(" ", "-"), BINARY, own);
      await measureLayout(await start(setup), setup, rounds, 1000 * seconds, (row, value) => figures.note(row, name, value));
    }
    return [figures.table()];
  },
};

async function measureLayout(
  cluster: Cluster | CodedCluster,
  { dataDir }: Setup,
  rounds: number,
  durationMs: number,
  note: (row: string, value: number) => void,
): Promise<void> {
  const settle = async (): Promise<void> => {
    if ("settle" in cluster) await cluster.settle();
    await flushFileSystem(dataDir);
  };
  /** Resolves with the bytes of all rounds. */
  const measure = async (load: Load, condition = ""): Promise<number> => {
    let totalBytes = 0;
    for (let round = 0; round < rounds; round++) {
      const { perSec, bytes } = await applyLoad(cluster.client, load, durationMs);
      note(condition + titleOf(load), unitsOf(load, perSec));
      totalBytes += bytes;
    }
    return totalBytes;
  };
  const emptyBytes = await diskBytes(dataDir);
  const preparedBytes = await prepare(cluster.client, GETS);
  await settle();
  const beforeMs = processorMs(cluster.pids());
  const storedBytes = await measure(PUT);
  await settle();
  note(
    "servers' CPU time for these puts and their encoding, ms per MiB",
    (processorMs(cluster.pids()) - beforeMs) / (storedBytes / MIB),
  );
  note("bytes on disk for a byte, after the encoding", ((await diskBytes(dataDir)) - emptyBytes) / (preparedBytes + storedBytes));
  for (const load of GETS) await measure(load);
  if (!("loseDisk" in cluster)) return;
  await cluster.loseDisk();
  await measure(GET, "with a disk missing, ");
}
