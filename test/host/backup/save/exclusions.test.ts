/** Buckets that a backup leaves out. */
import { expect, test } from "bun:test";
import { parseExcludedBuckets, parseMonthCount } from "../../../../src/cli/flags/backup-flags.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { startStore } from "../restore/store.ts";
import { openSite } from "./site.ts";

const CACHE = ["/cache/"];

test("a bucket stays left out until that is undone, which pins nothing and deletes nothing early", async () => {
  const site = await openSite();
  const save = (options = {}) => site.save({ keepMs: 86_400_000, ...options });
  for (const path of ["/cache/a", "/cache2/a", "/docs/cache/a"]) await site.put(path, path);
  await save();
  for (let run = 0; run < 8; run++) {
    const saved = await save(run === 0 ? { excludes: CACHE } : {});
    expect(saved).toMatchObject({ expiredGenerations: 0, findings: [], generation: { pins: [] } });
    expect(Object.keys(await site.contents())).toEqual(["/cache2/a", "/docs/cache/a"]);
  }
  expect([site.warnings, (await site.verify()).found]).toEqual([[], []]);
  site.target.files.delete("retention");
  expect((await save()).generation.files).toBe(2);
  expect((await save({ unexcludes: CACHE })).generation.pins).toEqual([]);
  expect((await site.contents())["/cache/a"]).toEqual(["/cache/a"]);
});

test("an earlier pin stays, a loss in another bucket still pins, and a mistyped name is reported", async () => {
  const site = await openSite();
  for (const path of ["/cache/a", "/docs/a"]) await site.put(path, "old");
  await site.save();
  await site.put("/cache/a", "new");
  await site.save();
  await site.put("/docs/a", "new");
  const { generation } = await site.save({ excludes: [...CACHE, "/typo/"] });
  expect(generation.pins.map(({ why }) => why.match(/\/\w+\//g))).toEqual([CACHE, ["/docs/"]]);
  expect(site.warnings).toEqual([expect.stringContaining('"/typo/" is now left out, but has no files')]);
  expect(await codeFrom(site.save({ excludes: Array.from({ length: 200 }, (_, at) => `/b${at}/`) }))).toBe("BAD_USAGE");
});

test("a restore names a left-out bucket, brings back its settings, and leaves its files alone", async () => {
  await using store = await startStore();
  await using next = await startStore();
  await store.ok("PUT", "/cache");
  await store.client.put("/cache/a", Buffer.from("a"));
  const whole = await store.save();
  const partial = await store.save({ excludes: CACHE });
  for (const one of [store, next]) {
    const restored = await one.restore(partial, { overwrite: true });
    expect(restored).toMatchObject({ excluded: CACHE, failures: [] });
    expect(restored.warnings).toContain('leaves out the files of "/cache/"');
  }
  expect(await next.buckets.readSettings("cache")).toEqual(await store.buckets.readSettings("cache"));
  expect((await next.ok("GET", "/")).text).toContain("<Name>cache</Name>");
  for (const path of ["/cache", "/cache/a"]) expect(await next.restore(partial, { path }).catch(String)).toContain("leaves out");
  expect((await next.restore(partial, { path: "/cache", settings: true })).excluded).toEqual(CACHE);
  await next.restore(whole, { path: "/cache" });
  expect([await store.text("/cache/a"), await next.text("/cache/a")]).toEqual(["a", "a"]);
});

test("the flags take only whole buckets and whole numbers", () => {
  expect(parseExcludedBuckets(["a, /b/", "s3://c"])).toEqual(["/a/", "/b/", "/c/"]);
  for (const typed of ["", "/", "a/b", "*.tmp"]) expect(() => parseExcludedBuckets([typed])).toThrow("whole buckets");
  for (const typed of ["", "-1", "1.5", "12mo"]) expect(() => parseMonthCount(typed)).toThrow("from 0 to 9999");
});
