import { statSync } from "node:fs";
import { join } from "node:path";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { formatCount } from "../../../core/base/units.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { BINARY } from "../../repository.ts";
import { Figures } from "../figures.ts";
import { applyLoad, keyOf, type Objects, putAndGet, valuesOf } from "../load.ts";
import { diskBytes, evictFromCache, flushFileSystem, memoryMib, writtenBytes } from "../machine.ts";
import { measureTime } from "../measure-time.ts";
import { s3ClientOf } from "../s3-client.ts";
import { type Section, say } from "../section.ts";
import { type Client, eventually } from "../store.ts";
import { startOneServer } from "../stores/qdfs.ts";

const [PUT, GET] = putAndGet(KIB, 64);
/** A client remembers each key that it has written, so a new one takes over after so many puts. */
const PUTS_PER_CLIENT = 50_000;
const LISTINGS = 5;

export const capacity: Section<"objects" | "seconds"> = {
  summary: "one server with many objects, and with a tenth of them",
  defaults: { objects: 1_000_000, seconds: 3 },
  programs: [],
  async measure({ setupOf, cleanup }, settings) {
    const setup = setupOf("capacity", BINARY, cleanup);
    const { client, pids, crashAndStart } = await startOneServer(setup, []);
    const figures = new Figures();
    let stored = 0;
    for (const files of new Set([Math.ceil(settings.objects / 10), settings.objects])) {
      const note = (row: string, value: number): void => figures.note(row, `${formatCount(files)} objects`, value);
      const objects = { directory: "many", files };
      const last = Math.ceil(files / 5);
      await fill(client.address, objects, stored, files - last);
      const beforeBytes = writtenBytes(pids());
      const { tookMs } = await measureTime(() => fill(client.address, objects, files - last, files));
      stored = files;
      note("puts per second, over the last fifth of the objects", (1000 * last) / tookMs);
      note("written to disk for a put, KiB", (writtenBytes(pids()) - beforeBytes) / last / KIB);
      await eventually(() => client.listPage({})); // waits until the catalogue has caught up
      for (let index = 0; index < LISTINGS; index++)
        note("one page of a listing, ms", (await measureTime(() => client.listPage({}))).tookMs);
      const getsPerSec = async () => (await applyLoad(hashing(client.address), GET, 1000 * settings.seconds, objects)).perSec;
      note("gets of random objects per second", await getsPerSec());
      await flushFileSystem(setup.dataDir);
      evictFromCache(setup.dataDir);
      note("the same after the files were dropped from the page cache", await getsPerSec());
      note("memory of all processes, MiB", memoryMib(pids()));
      note("size of the data directory, MiB", (await diskBytes(setup.dataDir)) / MIB);
      note("size of the SuperNode's catalogue in it, MiB", catalogueBytes(setup.dataDir) / MIB);
      const restart = await measureTime(() => crashAndStart().then(() => eventually(() => client.listPage({}))));
      note("from a crash to the first listing, seconds", restart.tookMs / 1000);
    }
    return [figures.table()];
  },
};

/** Hashed names arrive in no order, which is the worst case for the databases. */
function hashing(address: string): Client {
  const client = s3ClientOf([address]);
  const nameOf = (key: string): string => Bun.hash(key).toString(16);
  return { put: (key, bytes) => client.put(nameOf(key), bytes), get: (key) => client.get(nameOf(key)) };
}

async function fill(address: string, objects: Objects, from: number, to: number): Promise<void> {
  for (let first = from; first < to; first += PUTS_PER_CLIENT) {
    say(`${formatCount(first)} objects are stored`);
    const client = hashing(address);
    await forEachConcurrently(Array(Math.min(PUTS_PER_CLIENT, to - first)).keys(), PUT.inFlight, async (index) => {
      await client.put(keyOf(objects, first + index), valuesOf(PUT.sizeBytes).next());
    });
  }
}

function catalogueBytes(cwd: string): number {
  const files = [...new Bun.Glob("**/catalogue.db*").scanSync({ cwd, dot: true })];
  return files.reduce((sum, file) => sum + statSync(join(cwd, file)).size, 0);
}
