/** What a run saves, what it skips, and what it deletes. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { LeftOutRecord } from "../../../../src/frontends/buckets/left-out.ts";
import { shownVersions } from "../../../../src/frontends/s3-protocol/find-version.ts";
import { LONG } from "../../../support/long.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { openSite } from "./site.ts";

const MIB = 2 ** 20;

async function versionedSite() {
  const site = await openSite();
  await site.until(site.buckets.create("photos", "", false, { versioned: [{ fromMs: 0 }] }));
  return site;
}

test("a generation has attributes, links, directories and the versions that S3 shows, but no trash", async () => {
  const { client, buckets, until, put, ...site } = await openSite();
  const attributes = { mode: 0o640, owner: { uid: 7, gid: 8 }, modifiedAtMs: -5, modifiedNs: 9, metadata: { constructor: "x" } };
  await until(buckets.create("photos", "", false));
  for (const path of ["/a", "/trashed", "/photos/a"]) await put(path, "hidden");
  await put("/a", "x".repeat(10_000), attributes);
  await put("/a/\n", "../a", { kind: "link" });
  await put("/photos/a", "null");
  await until(client.makeDirectory("/empty"));
  await until(client.remove("/trashed"));
  site.runtime.advance(10);
  await until(buckets.setVersioning("photos", true, ""));
  for (const text of "12345") await put("/photos/a", text);
  await until(client.remove("/photos/a"));
  await site.save();
  expect(await site.contents()).toEqual({
    "/a": ["x".repeat(10_000)],
    "/a/\n": ["../a"],
    "/empty/": [""],
    "/photos/": [""],
    "/photos/a": ["null", ..."12345", null],
  });
  const lines = await site.lines();
  expect(lines.slice(0, 2)).toMatchObject([{ versions: [attributes] }, { versions: [{ kind: "link" }] }]);
  const { versioned } = await until(buckets.readSettings("photos"));
  const shown = await until(Array.fromAsync(shownVersions({ client }, "/photos/a", versioned), ({ id }) => id));
  expect(lines.at(-1).versions.map(({ versionId }) => versionId)).toEqual(shown.reverse());
});

test.each([true, false])(
  "unchanged content is never read, and a tag of an old version is noticed (stamps: %p)",
  async (stamps) => {
    const site = await versionedSite();
    site.intercept("names", (names, prefix, options) =>
      names(prefix, { ...options, limit: 2, stamps: stamps && options?.stamps }),
    );
    const first = await site.put("/photos/a", "0");
    for (const text of "12345") await site.put("/photos/a", text);
    for (const path of ["/\u{1f600}", "/\uffee"]) await site.put(path, "JavaScript sorts these two differently");
    await site.save();
    const [contentReads, headReads] = [site.watch("get"), site.watch("versions")];
    expect(await site.save()).toMatchObject({ changedFiles: 0, addedBytes: 0 });
    expect(headReads.length).toBe(stamps ? 0 : 4);
    await site.until(site.client.amend("/photos/a", first, { "x-amz-tagging": "k=v" }));
    expect(await site.save()).toMatchObject({ changedFiles: 1, addedBytes: 0 });
    expect((await site.lines())[1].versions[0].headers).toEqual({ "x-amz-tagging": "k=v" });
    expect(contentReads).toEqual([]);
  },
);

test("seven generations stay, and so does the one before a large loss until it is accepted", async () => {
  const site = await openSite();
  await site.put("/b/lost", "x".repeat(500));
  await site.put("/kept", "small");
  await site.save();
  const [firstPack] = site.target.names("packs/");
  await site.target.put("packs/notes.txt", Buffer.from("not ours"));
  await site.until(site.client.remove("/b/lost"));
  for (let run = 2; run <= 9; run++) await site.save({ keepMs: 3_600_000 });
  expect(await site.numbers()).toHaveLength(9);
  await site.save();
  expect(await site.numbers()).toEqual([1, 4, 5, 6, 7, 8, 9, 10]);
  expect((await site.verify()).damaged).toEqual([]);
  await site.save({ accepts: true });
  expect(await site.numbers()).toEqual([5, 6, 7, 8, 9, 10, 11]);
  expect([firstPack, "packs/notes.txt"].map((name) => site.target.files.has(name))).toEqual([false, true]);
  expect(site.target.names("lists/")).toHaveLength(7);
  expect(await site.contents()).toEqual({ "/kept": ["small"] });
});

test("an unreadable file keeps its earlier line, an unreadable old version is left out, and nothing expires", async () => {
  const site = await versionedSite();
  await site.put("/a", "old");
  for (let run = 0; run < 8; run++) await site.save({ keepMs: 3_600_000 });
  await site.put("/a", "new");
  for (const text of "12") await site.put("/photos/b", text);
  const heal = site.intercept("get", (get, path, options) =>
    path === "/a" || options?.version === 1 ? Promise.reject(new QdfsError("CORRUPT", "no copy")) : get(path, options),
  );
  expect((await site.save()).generation.problems.map(({ path }) => path)).toEqual(["/a", "/photos/b"]);
  expect(await site.contents()).toMatchObject({ "/a": ["old"], "/photos/b": ["2"] });
  expect(await site.numbers()).toHaveLength(9);
  heal();
  await site.save();
  expect(await site.contents()).toMatchObject({ "/a": ["new"], "/photos/b": ["1", "2"] });
  expect(await site.numbers()).toHaveLength(8);
});

test("an incomplete listing makes no generation, and the next run continues where that one stopped", async () => {
  const site = await openSite();
  for (const name of "abc") await site.put(`/${name}`, name);
  const heal = site.intercept("names", async (names, prefix, options) => ({
    ...(await names(prefix, { ...options, limit: 2 })),
    incomplete: options?.stamps && options.after ? "dn-1 is down" : "",
  }));
  expect([await codeFrom(site.save()), await site.numbers()]).toEqual(["CLUSTER_WAITING", []]);
  heal();
  const reads = site.watch("get");
  await site.save();
  expect([reads, await site.contents()]).toEqual([["/c"], { "/a": ["a"], "/b": ["b"], "/c": ["c"] }]);
});

test.if(LONG)("an object that a move has left out makes the backup incomplete until it is written", async () => {
  const { client, until, ...site } = await openSite();
  await until(new LeftOutRecord(client, "photos").add(["/photos/a"], false, "", () => undefined));
  await until(site.buckets.create("photos", "", false, { leftOut: "pending" }));
  expect((await site.save()).generation).toMatchObject({ problemCount: 1, problems: [{ path: "/photos/a" }] });
  await site.put("/photos/a", "here");
  expect((await site.save()).generation.problemCount).toBe(0);
});

test.if(LONG)("a version that is deleted during the run does not take its file out of the generation", async () => {
  const site = await versionedSite();
  const first = await site.put("/photos/a", "1");
  await site.put("/photos/a", "2");
  site.intercept("get", async (get, path, options) => {
    if (options?.version === 1) await site.client.removeVersion(path, first);
    return await get(path, options);
  });
  expect(await site.save()).toMatchObject({ addedBytes: 1, generation: { problemCount: 0 } });
  expect(await site.contents()).toMatchObject({ "/photos/a": ["2"] });
});

test("after a restore of the cluster no stamp counts, and the last generation is pinned until it is confirmed", async () => {
  const site = await openSite();
  await site.put("/a", "a");
  const { name } = (await site.save()).generation;
  const map = { ...site.client.map, restoredBy: "another" };
  Object.defineProperty(site.client, "map", { value: map });
  site.intercept("refreshMap", async () => map);
  const confirm = site.intercept("status", async (status) => ({
    ...(await status()),
    raised: [{ alarm: { kind: "restored" } }],
  }));
  const reads = site.watch("versions");
  for (const accepts of [false, true])
    expect((await site.save({ accepts })).generation.pins).toMatchObject([{ generation: name }]);
  confirm();
  expect([reads, (await site.save()).generation.pins]).toEqual([["/a"], []]);
});

test.if(LONG)("chunks of any size become whole pieces, and only those of a lost pack are saved again", async () => {
  const site = await openSite({ shape: { chunkSizeBytes: 3 * MIB } });
  const content = randomBytes(41 * MIB);
  await site.put("/large", content);
  await site.save({ around: (_, operation) => Bun.sleep(20).then(operation) });
  site.target.files.delete(site.target.names("packs/")[1]);
  expect((await site.save()).addedBytes).toBe(12 * MIB);
  expect((await site.contents())["/large"][0] === content.toString("latin1")).toBe(true);
});

test.if(LONG)("a store with several lists merges across their ends", async () => {
  const site = await openSite();
  const pathOf = (index) => `/b/${index}${"x".repeat(900)}`;
  for (let index = 0; index < 1000; index++) await site.put(pathOf(index), "a");
  const { lists } = (await site.save()).generation;
  await site.until(site.client.remove(lists[0].last));
  await site.put(lists[1].first, "b");
  expect(await site.save()).toMatchObject({ changedFiles: 1, addedBytes: 1, generation: { files: 999, pins: [] } });
  expect((await site.contents())[lists[1].first]).toEqual(["b"]);
});

test("a ballot that a store uses again after a disk snapshot was rolled back does not hide new content", async () => {
  const site = await openSite();
  site.intercept("names", async (names, ...request) => {
    const page = await names(...request);
    return { ...page, entries: page.entries.map((entry) => ({ ...entry, stamp: "5.14.1" })) };
  });
  for (const text of ["old", "new"]) {
    await site.put("/a", text);
    await site.save();
  }
  expect(await site.contents()).toEqual({ "/a": ["new"] });
});

test("a store whose buckets never stop changing is still saved, with the latest settings and a warning", async () => {
  const site = await openSite();
  let count = 0;
  site.intercept("usage", async (usage, path) => {
    await site.buckets.create(`bucket-${++count}`, "", false);
    for (const text of "12345") await site.client.put(`/bucket-${count}/hot`, Buffer.from(text));
    return await usage(path);
  });
  expect((await site.save()).generation.settings.buckets).toHaveLength(3);
  expect(site.warnings.filter((text) => text.includes("settings"))).toEqual([expect.stringContaining('"bucket-3"')]);
});

test("a damaged list does not hide that a bucket was emptied", async () => {
  const site = await openSite();
  await site.put("/b/lost", "x");
  const { generation: intact } = await site.save();
  const { generation: damaged } = await site.save();
  site.target.files.delete(damaged.lists[0].name);
  await site.until(site.client.remove("/b/lost"));
  expect((await site.save()).generation.pins).toMatchObject([{ generation: intact.name }]);
});
