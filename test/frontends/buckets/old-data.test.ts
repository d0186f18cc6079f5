/** The old data of each bucket, and when the doctor advises turning a trash off. */
import { expect, test } from "bun:test";
import { trashFindings } from "../../../src/core/doctor/trash.ts";
import { hasChurn } from "../../../src/frontends/buckets/churn.ts";
import { oldDataByBucket } from "../../../src/frontends/buckets/old-data.ts";
import { trashOfBuckets } from "../../../src/frontends/doctor/large-trash.ts";
import { BucketMetrics } from "../../../src/frontends/s3/bucket-metrics.ts";
import { observationsOf } from "../../core/doctor/fakes.ts";
import { openSite } from "../s3/mirror/site.ts";

const LARGE_BYTES = 500;

async function openStore() {
  const site = await openSite();
  const { client, runtime, buckets, until, wait } = site;
  await until(buckets.create("app", "test"));
  let puts = 0;
  const put = (path, sizeBytes = 100) => until(client.put(path, Buffer.alloc(sizeBytes, `${puts++},`))).then(() => wait(100));
  const remove = (path) => until(client.remove(path)).then(() => wait(100));
  const names = (prefix, count) => Array.from({ length: count }, (_, index) => `/app/${prefix}${100 + index}`);
  return {
    ...site,
    put,
    remove,
    async churn(count = 12, sizeBytes = 100) {
      for (const path of names("part", count)) await put(path, sizeBytes).then(() => remove(path));
    },
    async putPhotos(sizeBytes = 100) {
      for (const path of names("photo", 10)) await put(path, sizeBytes);
    },
    async removePhotos() {
      for (const path of names("photo", 10)) await remove(path);
    },
    async findings(garbage = undefined) {
      const bucketTrash = await until(trashOfBuckets(client, runtime, buckets, LARGE_BYTES));
      expect(bucketTrash).not.toBeEmpty();
      const healthy = observationsOf();
      return trashFindings({ ...healthy, status: { ...healthy.status, garbage }, bucketTrash });
    },
  };
}

test("old data is counted for each bucket, also for a deleted one, and a cut list says so", async () => {
  const { client, runtime, until, put, remove } = await openStore();
  for (const sizeBytes of [1, 2]) await put("/app/replaced", sizeBytes);
  await put("/app/deleted", 4).then(() => remove("/app/deleted"));
  await put("/gone/file", 8).then(() => remove("/gone/file"));
  await put("/quiet/file");
  expect(await until(oldDataByBucket(client))).toEqual({
    buckets: [
      { name: "gone", currentBytes: 0, oldVersionBytes: 0, trashBytes: 8, movedBytes: 0 },
      { name: "app", currentBytes: 2, oldVersionBytes: 1, trashBytes: 4, movedBytes: 0 },
    ],
    isComplete: true,
  });
  expect((await until(oldDataByBucket(client, 2))).isComplete).toBe(false);
  expect((await until(new BucketMetrics(client, runtime).text())).split("\n")).toContainValues([
    'qdfs_bucket_old_version_bytes{bucket="app"} 1',
    'qdfs_bucket_trash_bytes{bucket="app"} 4',
  ]);
});

test.each([
  ["deletes what it writes", ({ churn }) => churn(70)],
  ["overwrites its files", ({ putPhotos }) => inOrder(putPhotos, putPhotos, putPhotos, putPhotos, putPhotos)],
])("the doctor advises turning the trash off for a program that %s", async (_, act) => {
  const store = await openStore();
  await act(store);
  const fix = [expect.stringMatching(/^qdfs bucket set app --trash off --yes +#.*permanently/)];
  expect(await store.findings()).toMatchObject([{ kind: "bucket-churn", severity: "note", fix }]);
  expect((await store.findings({ trashReachMs: 60_000 }))[0].fix[0]).toEqual(fix[0]);
});

test.each([
  ["a mass deletion", ({ putPhotos, removePhotos }) => inOrder(putPhotos, removePhotos)],
  ["a mass deletion of edited files", ({ putPhotos: put, removePhotos }) => inOrder(put, put, put, put, put, removePhotos)],
  ["a mass deletion amid churn", ({ churn, putPhotos, removePhotos }) => inOrder(putPhotos, churn, removePhotos)],
  ["a mass truncation", ({ putPhotos }) => inOrder(putPhotos, () => putPhotos(0))],
  ["little churn", ({ churn }) => churn(12, 10)],
  ["churn beside much current data", ({ churn, putPhotos }) => inOrder(putPhotos, churn)],
  ["churn with versioning", ({ churn, buckets, until }) => inOrder(() => until(buckets.setVersioning("app", true, "")), churn)],
])("the doctor does not advise it after %s, but names the bucket once the trash is shortened", async (_, act) => {
  const store = await openStore();
  await act(store);
  expect(await store.findings()).toEqual([]);
  const [{ examples, fix }] = await store.findings({ trashReachMs: 60_000 });
  expect(examples).toEqual([expect.stringContaining("the bucket app has")]);
  expect(fix.join()).not.toContain("--trash off");
});

test("churn at the beginning of a large bucket does not hide a mass deletion further on", async () => {
  const { client, until, churn, putPhotos, removePhotos } = await openStore();
  await putPhotos(1_000);
  await churn(40);
  expect(await until(hasChurn(client, "/app", 8))).toBe(true);
  await removePhotos();
  expect(await until(hasChurn(client, "/app", 8))).toBe(false);
});

test.each([100, 70_000])(
  "files of %d bytes that were renamed as over S3, and then all deleted, are no churn",
  async (sizeBytes) => {
    const { client, until, put, remove } = await openStore();
    for (let file = 0; file < 13; file += 1) await put(`/app/0/${file}`, sizeBytes);
    for (let folder = 0; folder <= 5; folder += 1) {
      for (let file = 0; file < 13; file += 1) {
        if (folder < 5) await until(client.copy(`/app/${folder}/${file}`, `/app/${folder + 1}/${file}`));
        await remove(`/app/${folder}/${file}`);
      }
    }
    expect(await until(hasChurn(client, "/app"))).toBe(false);
  },
);

test("uploading the same large content again and again is churn, also under a temporary name", async () => {
  const { client, until, remove } = await openStore();
  for (let file = 0; file < 12; file += 1) {
    await until(client.put(`/app/${file}.tmp`, Buffer.alloc(70_000, 1)));
    await until(client.copy(`/app/${file}.tmp`, `/app/${file}`));
    await remove(`/app/${file}.tmp`).then(() => remove(`/app/${file}`));
  }
  expect(await until(hasChurn(client, "/app"))).toBe(true);
});

test("the doctor names the buckets that it has not sampled", async () => {
  const { buckets, until, put, remove, findings } = await openStore();
  for (let index = 0; index < 11; index += 1) {
    await until(buckets.create(`app${index}`, "test"));
    await put(`/app${index}/file`, LARGE_BYTES + index).then(() => remove(`/app${index}/file`));
  }
  const examples = [expect.stringContaining("the bucket app0 has")];
  expect(await findings()).toMatchObject([{ kind: "bucket-churn-unchecked", count: 1, examples }]);
});

async function inOrder(...steps) {
  for (const step of steps) await step();
}
