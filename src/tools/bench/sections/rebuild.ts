import { codeOf } from "../../../core/base/errors.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { type DiskKind, HARD_DISK, SLOWED_HARD_DISK } from "../disks/model.ts";
import { Figures, inTurns } from "../figures.ts";
import { keyOf, type Objects, putObjects } from "../load.ts";
import { processorMs, withDescendants } from "../machine.ts";
import type { Scratch } from "../scratch.ts";
import { type Section, say } from "../section.ts";
import { waitUntil } from "../store.ts";
import { MINIO } from "../stores/minio.ts";
import { type Code, type ServerWithDisks, startMinioWithDisks, startQdfsWithDisks } from "../stores/several-disks.ts";

const OBJECT_BYTES = 32 * MIB;
/** With little data, the objects get smaller, so that the progress still has enough steps. */
const OBJECTS_MIN = 16;
/** Only this part of the data is timed, which leaves out the costs that do not grow with the disk. */
const TIMED = { from: 0.1, to: 0.9 };
const POLL_MS = 50;
/** MinIO heals in the order of names, so it has these objects again before the timed part. */
const READ: Objects = { directory: "cached", files: 16 };
const USUAL_RATE_MS = 2000;

interface Layout {
  readonly title: string;
  readonly code: Code;
  readonly disk: DiskKind;
  readonly hasReader: boolean;
}

const LAYOUTS: readonly Layout[] = [
  { title: "copies, beside one reader, MiB/s", code: undefined, disk: HARD_DISK, hasReader: true },
  { title: "4+2, MiB/s", code: { k: 4, m: 2 }, disk: SLOWED_HARD_DISK, hasReader: false },
];

/** A layout, and how much each of its disks holds. */
type Filled = Layout & { readonly lostBytes: number };

export const rebuild: Section<"rounds" | "mib"> = {
  summary: "the rebuild of a lost hard disk beside MinIO, which needs root",
  defaults: { rounds: 1, mib: 512 },
  programs: [MINIO],
  async measure(scratch, { rounds, mib }) {
    const figures = new Figures();
    for (const layout of LAYOUTS)
      await measureLayout(scratch, { ...layout, lostBytes: (mib * MIB) / (layout.code?.k ?? 1) }, rounds, figures);
    return [figures.comparison("rates")];
  },
};

/** The objects are stored once for all rounds. A server runs only during its turn. */
async function measureLayout(scratch: Scratch, layout: Filled, rounds: number, figures: Figures): Promise<void> {
  await using cleanup = scratch.cleanup.use(new AsyncDisposableStack());
  const servers: ServerWithDisks[] = [];
  for (const start of [startQdfsWithDisks, startMinioWithDisks]) servers.push(await start({ ...scratch, cleanup }, layout.code));
  say("storing the objects");
  await Promise.all(servers.map((server) => fillAndStop(server, layout)));
  for (let round = 0; round < rounds; round++)
    for (const server of inTurns(servers, round)) {
      say(`${layout.title}: round ${round + 1} of ${rounds} with ${server.name}`);
      await server.startWithEmptyDisk();
      await measureOnce(server, layout, figures);
      await server.daemon.shutDown();
    }
}

async function measureOnce(server: ServerWithDisks, layout: Filled, figures: Figures): Promise<void> {
  await using reader = layout.hasReader ? startReader(server) : undefined;
  const [timed] = await Promise.all([watchRebuild(server, layout, reader), server.replace?.()]);
  const noteCost = (cost: string, value: number): void => figures.cost(cost).note(layout.title, server.name, value);
  figures.note(layout.title, server.name, timed.mib / timed.seconds, timed.seconds);
  noteCost("CPU ms per MiB", timed.cpuMs / timed.mib);
  if (reader === undefined) return;
  const before = reader.gets();
  await Bun.sleep(USUAL_RATE_MS);
  const usualPerSec = (1000 * (reader.gets() - before)) / USUAL_RATE_MS;
  noteCost("slowdown of the reader", usualPerSec / (timed.gets / timed.seconds));
}

async function fillAndStop(server: ServerWithDisks, { code, lostBytes }: Filled): Promise<void> {
  const totalBytes = lostBytes * (code?.k ?? 1);
  const sizeBytes = Math.min(OBJECT_BYTES, totalBytes / OBJECTS_MIN);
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

type Counters = Readonly<Record<"seconds" | "mib" | "cpuMs" | "gets", number>>;

/** Resolves with what happened during the timed part, once the disk has all its data again. */
async function watchRebuild(server: ServerWithDisks, layout: Filled, reader: Reader | undefined): Promise<Counters> {
  const countersAt = async (share: number): Promise<Counters> => {
    await waitUntil(`the rebuild of ${server.name}`, POLL_MS, () => server.storedBytes() >= share * layout.lostBytes);
    return {
      seconds: performance.now() / 1000,
      mib: server.storedBytes() / MIB,
      gets: reader?.gets() ?? 0,
      cpuMs: processorMs(withDescendants(server.daemon.pid)),
    };
  };
  for (const disk of server.disks) disk.kind = layout.disk;
  const [from, to] = [await countersAt(TIMED.from), await countersAt(TIMED.to)];
  for (const disk of server.disks) disk.kind = undefined;
  await countersAt(1);
  const grown = (name: keyof Counters): number => to[name] - from[name];
  return { seconds: grown("seconds"), mib: grown("mib"), cpuMs: grown("cpuMs"), gets: grown("gets") };
}
