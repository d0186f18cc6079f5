/** A generation is the store as it was when the run began, or it names the buckets of which that is not true. */
import { expect, test } from "bun:test";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { notesOf } from "../../../../src/host/backup/format/notes.ts";
import { Snapshot } from "../../../../src/host/backup/save/snapshot.ts";
import { openSite } from "./site.ts";

const DAY_MS = 86_400_000;

/** A store with the bucket `photos`. Its files keep three old versions. */
async function siteWith(files: Record<string, string>, settings = {}) {
  const site = await openSite();
  await site.until(site.buckets.create("photos", "", false, settings));
  const write = async (name: string, ...texts: string[]) => {
    for (const text of texts) await site.client.put(`/photos/${name}`, Buffer.from(text));
  };
  for (const [name, text] of Object.entries(files)) await site.until(write(name, text));
  /** The directories for which the last run fails. */
  const missed: string[] = [];
  /** Runs a backup, and makes the changes before or after it lists the files to save. */
  const saveDuring = async (change = async (): Promise<unknown> => undefined, when = "before") => {
    const stop = site.intercept("names", async (names, prefix, options) => {
      if (!options?.stamps) return await names(prefix, options);
      stop();
      if (when === "before") await change();
      const page = await names(prefix, options);
      if (when === "after") await change();
      return page;
    });
    const { generation, missedMoment } = await site.save();
    missed.splice(0, Infinity, ...missedMoment);
    expect(generation.problems).toEqual([]);
    const saved = Object.entries(await site.contents()).filter(([path]) => path !== "/photos/");
    const files = Object.fromEntries(saved.map(([path, texts]) => [path.replace("/photos/", ""), texts]));
    return { files, inexact: notesOf(generation).inexact };
  };
  return { ...site, write, saveDuring, missed, remove: (name: string) => site.client.remove(`/photos/${name}`) };
}

const advising = (text: string) => [{ path: "/photos", advice: expect.stringContaining(text) }];

test.each(["before", "after"])("changes %s the listing are left to the next generation", async (when) => {
  const { write, remove, saveDuring, ...site } = await siteWith({ replaced: "1", deleted: "2", moved: "3", revived: "4" });
  await site.until(remove("revived"));
  const change = async () => {
    await Promise.all([write("replaced", "5"), remove("deleted"), write("revived", "6"), write("added", "7")]);
    await site.client.move("/photos/moved", "/photos/arrived");
  };
  expect(await saveDuring(change, when)).toEqual({ files: { replaced: ["1"], deleted: ["2"], moved: ["3"] }, inexact: [] });
  expect(await saveDuring()).toEqual({ files: { replaced: ["5"], revived: ["6"], added: ["7"], arrived: ["3"] }, inexact: [] });
});

test("a bucket with versioning has the versions and delete markers of that moment", async () => {
  const { write, remove, saveDuring, until } = await siteWith({ a: "1", b: "2" }, { versioned: [{ fromMs: 0 }] });
  await until(Promise.all([write("a", "3"), remove("b")]));
  const change = () => Promise.all([remove("a"), write("b", "4")]);
  expect(await saveDuring(change)).toEqual({ files: { a: ["1", "3"], b: ["2", null] }, inexact: [] });
});

test("a file that outruns its old versions is saved as it is, and the advised --keep prevents that", async () => {
  const { write, remove, saveDuring, ...site } = await siteWith({ hot: "0", cold: "0" });
  const change = () => Promise.all([write("hot", ..."1234"), remove("cold"), write("new", "0")]);
  expect(await saveDuring(change)).toEqual({ files: { hot: ["4"], cold: ["0"] }, inexact: advising("set photos --keep") });
  expect(site.missed).toEqual(["/photos"]);
  await site.until(new Windows(site.client, site.runtime).setKeep("photos", 7 * DAY_MS, ""));
  expect(await saveDuring(() => write("hot", ..."abcdefghijklmnop"))).toEqual({ files: { hot: ["4"], new: ["0"] }, inexact: [] });
});

test.each(["before", "after"])("without a trash, a file that is renamed %s the listing has its new name", async (when) => {
  const { write, saveDuring, client, missed } = await siteWith({}, { hasNoTrash: true });
  expect(await saveDuring(() => write("z", "1"))).toEqual({ files: {}, inexact: [] });
  // The option is needed because a server keeps a version until it has read the bucket's settings.
  const rename = () => write("a", "1").then(() => client.remove("/photos/z", { trash: false }));
  expect(await saveDuring(rename, when)).toEqual({ files: { a: ["1"] }, inexact: advising("--trash on") });
  expect(missed).toEqual([]);
});

test.each(["a", "z"])("a file that is purged without a trace is noticed, if %p is written then", async (name) => {
  const { write, remove, saveDuring, client } = await siteWith({ z: "1" });
  const change = async () => {
    await remove("z");
    await client.purge("/photos", { trash: true });
    await write(name, "2");
  };
  expect(await saveDuring(change)).toEqual({ files: { [name]: ["2"] }, inexact: advising("--keep") });
});

test("a current version that is deleted by its ID is noticed", async () => {
  const { saveDuring, client, put } = await siteWith({ a: "1" }, { versioned: [{ fromMs: 0 }] });
  const second = await put("/photos/a", "2");
  const saved = await saveDuring(() => client.removeVersion("/photos/a", second));
  expect(saved).toEqual({ files: { a: ["1"] }, inexact: advising("--keep") });
});

test("changes between the census and the moment belong to the generation", async () => {
  const { write, remove, saveDuring, intercept } = await siteWith({ a: "1", b: "1" });
  const stop = intercept("clocks", async (clocks) => {
    stop();
    await Promise.all([remove("a"), write("b", "2"), write("c", "2")]);
    return await clocks();
  });
  const change = () => Promise.all([write("a", "3"), write("b", "3"), remove("c")]);
  expect(await saveDuring(change)).toEqual({ files: { b: ["2"], c: ["2"] }, inexact: [] });
});

test("writes and deletions from a time when the clock was ahead are saved", async () => {
  const { write, remove, saveDuring, cluster, until, client } = await siteWith({ a: "1", b: "1" });
  cluster.skewAllClocks(10 * DAY_MS);
  await until(Promise.all([write("a", "2"), remove("b"), write("c", "2")]));
  cluster.skewAllClocks(0);
  expect((await until(client.head("/photos/a"))).writtenAtMs).toBeGreaterThan((await until(client.clocks())).fastestMs + DAY_MS);
  const expected = { files: { a: ["2"], c: ["2"] }, inexact: [] };
  expect(await saveDuring()).toEqual(expected);
  expect(await saveDuring(() => Promise.all([write("a", "3"), remove("c"), write("d", "3")]))).toEqual(expected);
  expect(await saveDuring(() => write("b", "4"))).toMatchObject({ files: { b: ["4"] }, inexact: advising("clocks") });
});

test("files are saved with the bucket settings under which they were stored", async () => {
  const { write, remove, saveDuring, buckets, backup } = await siteWith({ secret: "1", hot: "1" });
  const savedBuckets = async () => (await backup.readGeneration((await backup.generationNames()).at(-1))).settings.buckets;
  const publish = async () => {
    await remove("secret");
    await buckets.setPublicRead("photos", true, "");
    await buckets.create("later", "", false);
  };
  expect((await saveDuring(publish)).files).toEqual({ secret: ["1"], hot: ["1"] });
  expect(await savedBuckets()).toMatchObject([{ name: "photos", settings: { publicRead: false } }]);
  const close = () => buckets.setPublicRead("photos", false, "").then(() => write("hot", ..."234", "secret"));
  expect((await saveDuring(close)).files.hot).toEqual(["secret"]);
  expect(await savedBuckets()).toMatchObject([{ name: "later" }, { settings: { publicRead: false } }]);
});

test.each([5, 2 ** 20 - 1, 2 ** 20 + 5])("version %d with a future date counts as written before the run", async (version) => {
  const { client, runtime, until } = await openSite();
  const entry = { name: "/b/counter", version, deleted: false, writtenAtMs: runtime.clock.wallMs() + DAY_MS };
  const snapshot = await until(Snapshot.take(client, runtime, [[entry]]));
  expect([snapshot.visit(entry).isLater, snapshot.visit({ ...entry, version: version + 1 }).isLater]).toEqual([false, true]);
});

test.each(["before", "after"])("with one clock far ahead, a file that is deleted %s the listing is saved", async (when) => {
  const { write, remove, saveDuring, intercept, until } = await siteWith({ a: "1" });
  intercept("clocks", (clocks) => clocks().then((found) => ({ ...found, fastestMs: found.fastestMs + DAY_MS })));
  expect(await saveDuring()).toEqual({ files: { a: ["1"] }, inexact: [] });
  await until(write("a", "2"));
  expect(await saveDuring(() => remove("a"), when)).toEqual({ files: { a: ["2"] }, inexact: advising("clocks") });
});

test.each([
  ["before", "/archive/new"],
  ["after", "/archive/new"],
  ["before", "/videos/new"],
  ["after", "/videos/old"],
  ["before", "/videos/deleted"],
])("without a trash, a file that is moved %s the listing to %s is saved there", async (when, to) => {
  const { saveDuring, client, put, until } = await siteWith({ moved: "1", stays: "2", empty: "" }, { hasNoTrash: true });
  for (const name of ["old", "deleted"]) await put(`/videos/${name}`, "3");
  await until(client.remove("/videos/deleted"));
  const change = async () => {
    await client.move("/photos/moved", to, { trash: false });
    await client.remove("/photos/empty", { trash: false });
    for (const text of ["", "2", "4"]) await client.put(`/unrelated/new${text}`, Buffer.from(text));
  };
  const { files, inexact } = await saveDuring(change, when);
  expect(files).toEqual({ stays: ["2"], "/videos/old": ["3"], [to]: ["1"] });
  expect(inexact.map(({ path }) => path)).toEqual(["/photos", to.replace(/\/\w+$/, "")].sort());
});

test("a file that is copied to another bucket, and purged without a trace, is saved there", async () => {
  const { saveDuring, client } = await siteWith({ a: "1" });
  const change = async () => {
    await client.put("/videos/a", Buffer.from("1"));
    await client.remove("/photos/a");
    await client.purge("/photos", { trash: true });
  };
  expect((await saveDuring(change)).files).toEqual({ "/videos/a": ["1"] });
});
