import { codeOf } from "../../../core/base/errors.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import type { Block } from "../../markdown.ts";
import { type DiskKind, HARD_DISK, SLOWED_HARD_DISK } from "../disks/model.ts";
import { Figures, inTurns } from "../figures.ts";
import { keyOf, type Objects, putObjects } from "../load.ts";
import { processorMs, withDescendants } from "../machine.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import { waitUntil } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { type Code, type ServerWithDisks, startMinioWithDisks, startQdfsWithDisks } from "../stores/several-disks.ts";

const LARGE_BYTES = 32 * MIB;
const SMALL_BYTES = 200 * KIB;
/** With little data, the objects get smaller, so that the progress still has enough steps. */
const OBJECTS_MIN = 16;
/** Only this part of the data is timed, which leaves out the costs that do not grow with the disk. */
const TIMED = { from: 0.1, to: 0.9 };
const POLL_MS = 50;
/** MinIO heals in the order of names, so it has these objects again before the timed part. */
const READ: Objects = { directory: "cached", files: 16 };
const USUAL_RATE_MS = 2000;

interface Layout {
  readonly code: Code;
  readonly disk: DiskKind;
  readonly lostBytes: number;
  readonly objectBytes: number;
}

interface Row {
  readonly title: string;
  readonly rounds: number;
  readonly hasReader?: boolean;
}

export const recopy: Section<"rounds" | "mib"> = {
  summary: "the rebuild of a lost hard disk from copies beside MinIO, which needs root",
  defaults: { rounds: 3, mib: 512 },
  programs: [MINIO],
  async measure(scratch, { rounds, mib }) {
    const large = { code: undefined, disk: HARD_DISK, lostBytes: mib * MIB, objectBytes: LARGE_BYTES };
    const small = { ...large, objectBytes: SMALL_BYTES };
    const rebuilds = new Rebuilds(scratch);
    await rebuilds.measure(large, [
      { title: "rebuild, MiB/s", rounds },
      { title: "rebuild beside one reader, MiB/s", rounds, hasReader: true },
    ]);
    // This row is slow, and is there for its count of flushes.
    await rebuilds.measure(small, [{ title: "one rebuild of 200 KiB objects, MiB/s", rounds: 1 }]);
    return [rebuilds.table()];
  },
};

export const rebuild: Section<"rounds" | "mib"> = {
  summary: "the rebuild of a lost hard disk with 4+2 beside MinIO, which needs root",
  defaults: { rounds: 3, mib: 256 },
  programs: [MINIO],
  async measure(scratch, { rounds, mib }) {
    const layout = { code: { k: 4, m: 2 }, disk: SLOWED_HARD_DISK, lostBytes: mib * MIB, objectBytes: LARGE_BYTES };
    const rebuilds = new Rebuilds(scratch);
    await rebuilds.measure(layout, [{ title: "rebuild with 4+2, MiB/s", rounds }]);
    return [rebuilds.table()];
  },
};

class Rebuilds {
  readonly #scratch: Scratch;
  readonly #figures = new Figures();

  constructor(scratch: Scratch) {
    this.#scratch = scratch;
  }

  /** The objects are stored once for all rows. A server runs only during its turn. */
  async measure(layout: Layout, rows: readonly Row[]): Promise<void> {
    await using cleanup = this.#scratch.cleanup.use(new AsyncDisposableStack());
    const servers: ServerWithDisks[] = [];
    for (const start of [startQdfsWithDisks, startMinioWithDisks])
      servers.push(await start({ ...this.#scratch, cleanup }, layout.code));
    say("storing the objects");
    await Promise.all(servers.map((server) => fillAndStop(server, layout)));
    for (const row of rows) {
      for (let round = 0; round < row.rounds; round++) {
        for (const server of inTurns(servers, round)) {
          say(`${row.title}: round ${round + 1} of ${row.rounds} with ${server.name}`);
          await server.startWithEmptyDisk();
          await this.#measureOnce(server, layout, row);
          await server.daemon.shutDown();
        }
      }
    }
  }

  table(): Block {
    return this.#figures.comparison("rates");
  }

  async #measureOnce(server: ServerWithDisks, layout: Layout, { title, hasReader }: Row): Promise<void> {
    await using reader = hasReader ? startReader(server) : undefined;
    const [timed] = await Promise.all([watchRebuild(server, layout, reader), server.replace?.()]);
    const mibPerSec = timed.mib / timed.seconds;
    const noteCost = (cost: string, value: number): void => this.#figures.cost(cost).note(title, server.name, value);
    this.#figures.note(title, server.name, mibPerSec, timed.seconds);
    noteCost("% of the disk's speed", Math.round((100 * mibPerSec * MIB) / layout.disk.bytesPerSec));
    noteCost("flushes per MiB", timed.flushes / timed.mib);
    noteCost("CPU ms per MiB", timed.cpuMs / timed.mib);
    if (reader === undefined) return;
    const before = reader.gets();
    await Bun.sleep(USUAL_RATE_MS);
    const usualPerSec = (1000 * (reader.gets() - before)) / USUAL_RATE_MS;
    noteCost("% of the reader's usual rate", Math.round((100 * timed.gets) / timed.seconds / usualPerSec));
  }
}

async function fillAndStop(server: ServerWithDisks, { code, lostBytes, objectBytes }: Layout): Promise<void> {
  const totalBytes = lostBytes * (code?.k ?? 1);
  const sizeBytes = Math.min(objectBytes, totalBytes / OBJECTS_MIN);
  await putObjects(server.client, READ, 4 * KIB);
  await putObjects(server.client, { directory: "data", files: Math.ceil(totalBytes / sizeBytes) }, sizeBytes);
  await server.settle?.(lostBytes);
  await server.daemon.shutDown();
}

interface Reader extends AsyncDisposable {
  gets(): number;
}

/** Gets one small object after the other until it is disposed of. The disposal rejects if a get has failed. */
function startReader({ name, client }: ServerWithDisks): Reader {
  let [gets, missed, isStopped] = [0, 0, false];
  const read = async (): Promise<void> => {
    for (let turn = 0; !isStopped; turn++) {
      try {
        await client.download(keyOf(READ, turn % READ.files));
        gets += 1;
      } catch (error) {
        // While MinIO heals a drive, it can answer 404 for a stored object.
        if (name !== "MinIO" || codeOf(error) !== "NOT_FOUND") throw error;
        missed += 1;
      }
    }
    if (missed > 0) say(`${name} has answered ${missed} of ${gets + missed} gets with 404; they do not count`);
  };
  const ended = Promise.allSettled([read()]);
  return {
    gets: () => gets,
    async [Symbol.asyncDispose]() {
      isStopped = true;
      const [outcome] = await ended;
      if (outcome.status === "rejected") throw outcome.reason;
    },
  };
}

type Counters = Readonly<Record<"seconds" | "mib" | "flushes" | "cpuMs" | "gets", number>>;

/** Resolves with what happened during the timed part, once the disk has all its data again. */
async function watchRebuild(server: ServerWithDisks, layout: Layout, reader: Reader | undefined): Promise<Counters> {
  const countersAt = async (share: number): Promise<Counters> => {
    await waitUntil(`the rebuild of ${server.name}`, POLL_MS, () => server.storedBytes() >= share * layout.lostBytes);
    return {
      seconds: performance.now() / 1000,
      mib: server.storedBytes() / MIB,
      flushes: server.lastDisk.flushes,
      gets: reader?.gets() ?? 0,
      cpuMs: processorMs(withDescendants(server.daemon.pid)),
    };
  };
  for (const disk of server.disks) disk.kind = layout.disk;
  const [from, to] = [await countersAt(TIMED.from), await countersAt(TIMED.to)];
  for (const disk of server.disks) disk.kind = undefined;
  await countersAt(1);
  const grown = (name: keyof Counters): number => to[name] - from[name];
  return { seconds: grown("seconds"), mib: grown("mib"), flushes: grown("flushes"), cpuMs: grown("cpuMs"), gets: grown("gets") };
}
