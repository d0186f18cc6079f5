/** A restore replaces nothing that it was not told to replace, even if somebody writes at the same time. In memory. */

import { expect, spyOn, test } from "bun:test";
import { policyName } from "../../../../src/core/base/register-name.ts";
import { defaultSettings } from "../../../../src/core/bucket-settings/settings.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { restoreStore } from "../../../../src/host/backup/restore/restore.ts";
import { FileRestore } from "../../../../src/host/backup/restore/restore-files.ts";
import { recordAdoption } from "../../../../src/host/backup/restore/take-over.ts";
import { readStoreSettings } from "../../../../src/host/backup/settings/read-settings.ts";
import { restoreBuckets } from "../../../../src/host/backup/settings/restore-buckets.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { openSite } from "../save/site.ts";

const EXPIRY = { lifecycle: [{ id: "expiry", prefix: "", tags: {}, expireFromMs: 1 }] };
const policyFor = (Action) =>
  JSON.stringify({
    Version: "2012-10-17",
    Statement: [{ Effect: "Allow", Principal: "*", Action, Resource: "arn:aws:s3:::docs/*" }],
  });
const [SAVED_POLICY, OWN_POLICY, DECLARED_POLICY] = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"].map(policyFor);
const POLICY = policyName("/docs");

/** An empty store, and the backup of another one, whose bucket "docs" has a quota and the file "a". */
async function storeWithBackup({ settings = {}, policy = undefined, hasTakenOver = true } = {}) {
  const [old, site] = [await openSite(), await openSite()];
  await old.until(old.buckets.create("docs", "", false, { quotaBytes: 100, ...settings }));
  await old.put("/docs/a", "saved");
  if (policy !== undefined) await old.put(POLICY, policy);
  const { generation } = await old.save();
  const source = { backup: old.backup, generation: hasTakenOver ? generation : { ...generation, clusterId: "lost" } };
  const { client, runtime, buckets, until } = site;
  if (hasTakenOver) await until(recordAdoption(client));
  const events = { fail() {}, warn() {} };
  const textOf = (path) =>
    until(
      client.read(path).then(
        ({ bytes }) => `${Buffer.from(bytes)}`,
        ({ code }) => code,
      ),
    );
  return {
    ...site,
    textOf,
    settings: () => until(buckets.readSettings("docs")),
    restore: (options = {}) => codeFrom(until(restoreStore({ client, runtime, by: "" }, source, options, events))),
    /** Runs `work` just before the first call of a method of the client whose first argument is `argument`. */
    before(method, argument, work) {
      const undo = site.intercept(method, async (original, ...call) => {
        if (call[0] === argument && undo()) await work();
        return await original(...call);
      });
    },
  };
}

/** Runs `work` after the restore has made its plan, and before it writes anything. */
const afterPlan = (_, work) => {
  const { requireNothingExpires } = FileRestore.prototype;
  const spy = spyOn(FileRestore.prototype, "requireNothingExpires").mockImplementation(async function () {
    spy.mockRestore();
    await requireNothingExpires.call(this);
    await work();
  });
};

test("a dry run writes neither files nor settings", async () => {
  const store = await storeWithBackup();
  const code = await store.restore({ dryRun: true });
  expect([code, await store.settings(), (await store.until(store.client.names("/"))).entries]).toEqual([
    undefined,
    undefined,
    [],
  ]);
});

test("a file that differs is replaced only with --overwrite, and an intact one is not written again", async () => {
  const store = await storeWithBackup();
  await store.put("/docs/a", "own");
  expect([await store.restore(), await store.textOf("/docs/a")]).toEqual([undefined, "own"]);
  expect([await store.restore({ overwrite: true }), await store.textOf("/docs/a")]).toEqual([undefined, "saved"]);
  const puts = store.watch("put");
  await store.restore({ overwrite: true });
  expect(puts).not.toContain("/docs/a");
});

test.each([false, true])("a file that is written during the restore stays (it was deleted before: %p)", async (wasDeleted) => {
  const store = await storeWithBackup();
  if (wasDeleted) await store.put("/docs/a", "deleted").then(() => store.until(store.client.remove("/docs/a")));
  store.before("put", "/docs/a", () => store.client.put("/docs/a", Buffer.from("own")));
  expect([await store.restore(), await store.textOf("/docs/a")]).toEqual([undefined, "own"]);
});

test("a restore is refused if a lifecycle rule of the bucket would delete a file again", async () => {
  const store = await storeWithBackup();
  await store.until(store.buckets.create("docs", "", false, EXPIRY));
  expect([await store.restore(), await store.textOf("/docs/a")]).toEqual(["WRONG_STATE", "NOT_FOUND"]);
});

test("the lifecycle rules of a restored bucket are paused", async () => {
  const store = await storeWithBackup({ settings: EXPIRY });
  expect([await store.restore(), (await store.settings())?.lifecycle]).toMatchObject([undefined, [{ isOff: true }]]);
});

test("a restore into the copy of a mirror is refused", async () => {
  const store = await storeWithBackup();
  await store.until(store.buckets.create("docs", "", false, { copyOf: "http://source.test/docs" }));
  expect(await store.restore()).toBe("WRONG_STATE");
});

test.each([
  ["is blank", {}, [], 100],
  ["has a setting of its own", { quotaBytes: 200 }, [], 200],
  ["has a file", {}, ["/docs/own"], undefined],
])("the quota of an existing bucket that %s", async (_, settings, files, expected) => {
  const store = await storeWithBackup();
  store.runtime.advance(60_000); // a bucket with the saved time of creation would count as restored
  await store.until(store.buckets.create("docs", "", false, settings));
  for (const path of files) await store.put(path, "own");
  expect([await store.restore(), (await store.settings()).quotaBytes || undefined]).toEqual([undefined, expected]);
});

test.each([SAVED_POLICY, undefined])("an existing bucket keeps its policy (saved policy %#)", async (policy) => {
  const store = await storeWithBackup({ policy });
  await store.put(POLICY, OWN_POLICY);
  expect([await store.restore(), await store.textOf(POLICY)]).toEqual([undefined, OWN_POLICY]);
});

test("settings that somebody stores during the restore stay", async () => {
  const store = await storeWithBackup();
  afterPlan(store, () => store.buckets.create("docs", "", false, { quotaBytes: 200 }));
  expect([await store.restore(), (await store.settings()).quotaBytes]).toEqual(["CONFLICT", 200]);
});

test.each([
  ["after the plan", afterPlan, "CONFLICT"],
  ["just before the saved one", (store, work) => store.before("put", POLICY, work), "ALREADY_EXISTS"],
])("a policy that somebody stores %s stays", async (_, when, code) => {
  const store = await storeWithBackup({ policy: SAVED_POLICY });
  when(store, () => store.client.put(POLICY, Buffer.from(OWN_POLICY)));
  expect([await store.restore(), await store.textOf(POLICY)]).toEqual([code, OWN_POLICY]);
});

test.each([
  ["after the plan", (store, work) => store.until(work()), "CONFLICT"],
  ["just before its removal", (store, work) => store.before("remove", POLICY, work), "VERSION_DIFFERS"],
])("the policy of a provisioning file is not removed if somebody replaces it %s", async (_, when, code) => {
  const store = await storeWithBackup();
  const { client, runtime, until } = store;
  await store.put(POLICY, DECLARED_POLICY);
  const plan = { name: "docs", isNew: true, settings: defaultSettings(0), policyBefore: DECLARED_POLICY };
  const { settings: present } = await until(readStoreSettings(client, runtime));
  await when(store, () => client.put(POLICY, Buffer.from(OWN_POLICY)));
  const restoring = restoreBuckets({ client, runtime, by: "" }, [plan], present);
  expect([await codeFrom(until(restoring)), await store.textOf(POLICY)]).toEqual([code, OWN_POLICY]);
});

test("the files of a plain directory are not restored into a public bucket of the same name", async () => {
  const { client, runtime, backup, buckets, until, put, save } = await openSite();
  await put("/docs/a", "private");
  const source = { backup, generation: (await save()).generation };
  await until(client.remove("/docs/a"));
  const restore = () => until(restoreStore({ client, runtime, by: "" }, source, {}, { fail() {}, warn() {} }));
  await until(buckets.create("other", "", false, { publicRead: true }));
  expect(await restore()).toMatchObject({ files: 1 });
  await until(client.remove("/docs/a"));
  await until(buckets.create("docs", "", false, { publicRead: true }));
  expect(await restore().then(JSON.stringify, String)).toContain('"docs" lets anybody read');
  expect(await codeFrom(until(client.read("/docs/a")))).toBe("NOT_FOUND");
});

test("the window of a bucket with --keep is closed while versions with old dates arrive", async () => {
  const store = await storeWithBackup({ hasTakenOver: false });
  await store.until(store.buckets.create("docs", "", false));
  await store.put("/docs/own", "own");
  await store.until(new Windows(store.client, store.runtime).setKeep("docs", 3_600_000, ""));
  const { sinceMs } = (await store.settings()).keep;
  const starts = [];
  store.before("put", "/docs/a", async () => starts.push((await store.buckets.readSettings("docs")).keep.sinceMs));
  expect(await store.restore()).toBeUndefined();
  expect(starts).toStrictEqual([undefined]);
  expect((await store.settings()).keep.sinceMs).toBeGreaterThan(sinceMs);
});
