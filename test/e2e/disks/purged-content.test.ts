/** After `qdfs purge`, no file of a running server holds the content of purged small objects. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { MIB } from "../../../src/core/limits.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { filesWithSecret, SECRET, TestStore } from "../../support/test-store.ts";

const temporary = temporaryDirs();

/** Each third object is deleted, and each third is overwritten. Only what is to be purged has the secret. */
async function fill(store: TestStore, count: number): Promise<void> {
  await forEachConcurrently(Array(count).keys(), 8, async (at) => {
    const body = Buffer.alloc(20 + ((at * 7919) % 60_000), at % 3 === 0 ? "kept" : SECRET);
    expect((await store.request(`${at}`, { method: "PUT", body })).status).toBe(200);
    if (at % 3 > 0)
      expect((await store.request(`${at}`, at % 3 === 1 ? { method: "DELETE" } : { method: "PUT", body: "new" })).ok).toBe(true);
  });
}

for (const disks of LONG ? [1, 3] : [1])
  test(`purged objects and versions leave the files of ${disks} disks`, async () => {
    const top = temporary();
    const directories = Array.from({ length: disks }, (_, at) => join(top, `d${at + 1}`));
    const store = await TestStore.at(temporary(), directories);
    await using server = store.start();
    await server.ready;
    await fill(store, 90);
    expect(filesWithSecret([top])).not.toEqual([]);
    await store.ok("purge", "/data");
    expect(filesWithSecret([top])).toEqual([]);
  });

test.if(LONG)("that works on a full disk, too", () =>
  onSmallDisk(400 * MIB, async (disk) => {
    const store = await TestStore.at(temporary(), [join(disk.path, "data")]);
    await using server = store.start();
    await server.ready;
    await fill(store, 900);
    disk.fill();
    await store.ok("purge", "/data");
    expect(filesWithSecret(store.directories)).toEqual([]);
  }),
);
