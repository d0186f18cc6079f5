import { expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { Buckets } from "../../src/frontends/buckets/buckets.ts";
import { storedId } from "../../src/frontends/buckets/versions.ts";
import { Revisions } from "../../src/supernode/catalogue/revisions.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

test("the feed names a file after each kind of change, as soon as the change is acknowledged", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  const client = await cluster.client();
  const buckets = new Buckets(client, cluster.runtime);
  await cluster.until(buckets.create("photos", "me", true));
  let { position, gap } = await cluster.until(client.revisions("/photos", ""));
  expect(gap).toBe(true);
  const changedBy = async (change) => {
    await cluster.until(change);
    const reply = await cluster.until(client.revisions("/photos", position));
    expect(reply).toMatchObject({ gap: false, complete: true });
    position = reply.position;
    return reply.paths;
  };
  const path = "/photos/a";
  for (let count = 0; count < 15; count += 1) expect(await changedBy(client.put(path, Buffer.from("a")))).toEqual([path]);
  const versions = (await cluster.until(client.versions(path))).map(storedId);
  // The last of these versions is archived.
  for (const version of [versions[0], versions[1], versions.at(-1)]) {
    expect(await changedBy(client.amend(path, version, { "x-amz-tagging": "a=b" }))).toEqual([path]);
    expect(await changedBy(client.removeVersion(path, version))).toEqual([path]);
  }
  expect(await changedBy(client.makeDirectory("/photos/new"))).toEqual(["/photos/new/"]);
  const [marker] = await cluster.until(client.versions("/photos/new/"));
  expect(await changedBy(client.removeVersion("/photos/new/", storedId(marker)))).toEqual(["/photos/new/"]);
  expect(await changedBy(client.put("/photos-2/a", Buffer.from("a")))).toEqual([]);
});

test("a reader cannot make up a position to learn the names of files that were deleted before it first asked", async () => {
  const revisions = new Revisions(seededRandom(1));
  const read = (after: string) => revisions.read({ prefix: "/photos", after }, async () => "");
  await read("");
  revisions.note([{ path: "/photos/deleted" }]);
  const { position } = await read("");
  expect(await read(position.replace(/\d+$/, "0"))).toMatchObject({ gap: true, paths: [] });
});

test("a reader is told of a gap if its changes were dropped, and of an incomplete catalogue", async () => {
  const revisions = new Revisions(seededRandom(1), 50_000);
  const read = (prefix: string, after: string, incomplete = "") => revisions.read({ prefix, after }, async () => incomplete);
  const note = (count: number) => revisions.note(Array.from({ length: count }, (_, index) => ({ path: `/busy/${index}` })));
  const [busy, calm] = [await read("/busy", ""), await read("/calm", "")];
  revisions.note([{ path: "/calm/a" }]);
  note(300);
  const first = await read("/busy", busy.position);
  expect([first.paths.length, first.more, first.complete]).toEqual([200, true, false]);
  expect(await read("/busy", first.position, "dn-1 does not answer")).toMatchObject({ gap: false, more: false, complete: false });
  note(1_000);
  expect(await read("/busy", first.position)).toMatchObject({ gap: true, complete: false, paths: [] });
  expect(await read("/calm", calm.position)).toMatchObject({ gap: false, complete: true, paths: ["/calm/a"] });
  revisions.clear();
  expect((await read("/calm", calm.position)).gap).toBe(true);
  await expect(read("/calm/below", "")).rejects.toMatchObject({ code: "BAD_PATH" });
});
