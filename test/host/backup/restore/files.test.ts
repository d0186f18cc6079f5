/** Files and their versions, from one real store into another. */

import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { pausedRuleFindings } from "../../../../src/core/doctor/restores.ts";
import { bucketsWithPausedRules } from "../../../../src/frontends/buckets/paused-rules.ts";
import { unfinishedRestores } from "../../../../src/frontends/buckets/restore-record.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { chooseGeneration } from "../../../../src/host/backup/restore/selection.ts";
import { activateRules } from "../../../../src/host/backup/settings/paused-rules.ts";
import { Receiver, webhookAt } from "../../../frontends/s3/receiver.ts";
import { useLightClusters } from "../../../support/light-clusters.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { runtime, type Store, startStore } from "./store.ts";

useLightClusters();

const bytes = (text: string) => Buffer.from(text);

/** The S3 listing of all versions, without the IDs that a restore changes. */
async function history(store: Store, bucket: string): Promise<string> {
  return (await store.ok("GET", `/${bucket}?versions`)).text.replace(/<VersionId>\d+-\w+|<Name>\w+/g, "");
}

test("a restore brings back files with their attributes, deletes nothing, and overwrites only on request", async () => {
  await using old = await startStore();
  await using store = await startStore();
  const attributes = { mode: 0o640, owner: { uid: 7, gid: 8 }, modifiedAtMs: 1e12, modifiedNs: 5, metadata: { a: "b" } };
  await old.ok("PUT", "/docs");
  await old.ok("PUT", "/docs/a", "a", { "content-type": "text/x-a", "cache-control": "no-store", "x-amz-tagging": "k=v" });
  for (const text of ["first", "b"]) await old.client.put("/docs/a/b", bytes(text), attributes);
  await old.client.put("/link", bytes("docs"), { kind: "link" });
  await old.client.makeDirectory("/docs/empty", { mode: 0o700 });
  const source = await old.save();

  expect(await store.restore(source, { dryRun: true })).toMatchObject({ files: 3, buckets: 1 });
  expect([(await store.client.names("/")).entries, await store.buckets.readSettings("docs")]).toEqual([[], undefined]);
  expect(await store.restore(source)).toMatchObject({ files: 3, buckets: 1, failures: [] });
  expect(await history(store, "docs")).toBe(await history(old, "docs"));
  for (const path of ["/docs/a", "/docs/a/b", "/link", "/docs/empty/"]) {
    const { version, operation, receivedAtMs, ...saved } = await old.client.head(path);
    expect(await store.client.head(path)).toMatchObject(saved);
  }
  const mtimeOf = async (path: string) => (await store.ok("HEAD", path)).headers.get("x-amz-meta-mtime");
  expect([await mtimeOf("/docs/a/b"), await mtimeOf("/docs/a")]).toEqual(["1000000000", null]);
  for (const one of [old, store]) expect(await one.restore(source)).toMatchObject({ files: 0, unchanged: 3, failures: [] });

  await store.client.remove("/docs/a");
  for (const path of ["/docs/a/b", "/docs/new"]) await store.client.put(path, bytes("newer"));
  expect(await store.restore(source)).toMatchObject({ files: 1, failures: ["ALREADY_EXISTS /docs/a/b"] });
  expect(await Promise.all(["/docs/a", "/docs/a/b"].map(store.text))).toEqual(["a", "newer"]);
  await store.restore(source, { overwrite: true });
  await store.restore(source, { path: "/docs/a/", into: "/old/dir" });
  await store.restore(source, { path: "/docs/a", into: "/old" });
  expect(await Promise.all(["/docs/a/b", "/docs/new", "/old/dir/b", "/old/a"].map(store.text))).toEqual(["b", "newer", "b", "a"]);
  await expect(store.restore(source, { path: "/doc" })).rejects.toMatchObject({ code: "NOT_FOUND" });
  await expect(store.client.remove("/link", { always: true, ifAbsent: true })).rejects.toMatchObject({ code: "ALREADY_EXISTS" });
});

test.if(LONG)("a restore that is interrupted after every write still ends with the saved history, and old IDs work", async () => {
  await using old = await startStore();
  await using store = await startStore();
  await old.ok("PUT", "/docs");
  await old.ok("PUT", "/docs/a", "before versioning");
  await old.buckets.setVersioning("docs", true, "");
  const id = (await old.ok("PUT", "/docs/a", "by its ID")).headers.get("x-amz-version-id");
  for (const [key, steps] of Object.entries({ a: "ppddp", b: "ddpd", c: "p".repeat(30) }))
    for (const step of steps) await (step === "p" ? old.ok("PUT", `/docs/${key}`, "same") : old.ok("DELETE", `/docs/${key}`));
  await old.buckets.setVersioning("docs", false, "");
  await old.ok("PUT", "/docs/c", "suspended");
  const source = await old.save();

  await store.buckets.create("docs", "the flag --bucket");
  const spies = ["put", "remove"].map((method) => {
    const real = store.client[method].bind(store.client);
    return spyOn(store.client, method).mockImplementation(async (...call) => {
      await real(...call);
      throw new QdfsError("STORAGE_FULL", "this failure is not retried");
    });
  });
  let runs = 0;
  do await expect(store.restore(source)).rejects.toMatchObject({ code: "STORAGE_FULL" });
  while (++runs < 50 && (await unfinishedRestores(store.client)).length > 0);
  for (const spy of spies) spy.mockRestore();
  expect(runs).toBe(40); // six of the writes go to the record of restores, and two to the provisioning record
  expect(await store.restore(source)).toMatchObject({ files: 0, failures: [] });
  expect(await history(store, "docs")).toBe(await history(old, "docs"));
  expect((await store.ok("GET", `/docs/a?versionId=${id}`)).text).toBe("by its ID");

  await old.restore(await store.save(), { path: "/docs", into: "/copy" });
  expect(await history(old, "copy")).toBe(await history(old, "docs"));
  expect((await old.ok("GET", `/copy/a?versionId=${id}`)).text).toBe("by its ID");

  await store.ok("PUT", "/later");
  await store.buckets.setVersioning("later", true, "");
  await store.restore(source, { path: "/docs", into: "/later" });
  expect((await history(store, "later")).match(/<Key>\w+/g)).toEqual((await history(old, "docs")).match(/<Key>\w+/g));
  await store.ok("PUT", "/docs/b", "written after the backup");
  await store.restore(source, { overwrite: true });
  expect(await store.text("/docs/b")).toBe("written after the backup");
});

test.if(LONG)("a damaged backup returns all that is intact, and names the rest", async () => {
  await using old = await startStore();
  await using store = await startStore();
  const large = randomBytes(9 * 2 ** 20);
  await old.client.put("/d/large", large);
  await old.client.put("/d/bad-large", randomBytes(large.length));
  for (const name of ["bad-small", "small"]) await old.client.put(`/d/${name}`, bytes(name));
  const source = await old.save();
  const { backup, generation } = source;
  const { address } = backup.target;
  for (const { versions } of (await backup.readList(generation.lists[0])).filter(({ path }) => path.includes("bad"))) {
    const { pack, offset } = versions[0].pieces.at(-1);
    const stored = readFileSync(join(address, "packs", pack));
    stored[offset] ^= 1;
    writeFileSync(join(address, "packs", pack), stored);
  }
  expect(await store.restore(source)).toMatchObject({ files: 2, failures: ["CORRUPT /d/bad-large", "CORRUPT /d/bad-small"] });
  expect((await store.client.names("/")).entries.map(({ name }) => name)).toEqual(["/d/large", "/d/small"]);
  expect(large.equals((await store.client.read("/d/large")).bytes)).toBe(true);

  const incomplete = {
    backup,
    generation: { ...generation, problemCount: 1, problems: [{ path: "/d/lost", why: "unreadable" }] },
  };
  expect((await old.restore(incomplete)).failures).toEqual(["CORRUPT /d/lost"]);
  expect((await old.restore(incomplete, { path: "/d/small" })).failures).toEqual([]);
  const second = (await old.save()).generation;
  rmSync(join(address, generation.lists[0].name));
  expect((await store.restore(source)).failures).toEqual(['CORRUPT the files from "/d/bad-large" to "/d/small"']);
  await expect(chooseGeneration(backup, { atMs: 1 })).rejects.toMatchObject({ code: "NOT_FOUND" });
  writeFileSync(join(address, "generations", second.name), "cut");
  await expect(chooseGeneration(backup, {})).rejects.toMatchObject({ code: "CORRUPT" });
  expect((await chooseGeneration(backup, { number: 1 })).name).toBe(generation.name);
});

test.if(LONG)("settings and locks return, but lifecycle rules and webhooks wait for their activation", async () => {
  using receiver = new Receiver();
  using oldReceiver = new Receiver();
  await using old = await startStore({ targets: [{ ...webhookAt("app", oldReceiver.url), format: "aws" }] });
  await using store = await startStore({ targets: [webhookAt("app", receiver.url)] });
  await old.buckets.create("docs", "", true);
  await old.ok("PUT", "/docs/held", "held", { "x-amz-object-lock-legal-hold": "ON" });
  const rule = { prefix: "", tags: {}, expireAfterMs: 86_400_000 };
  const lifecycle = [
    { ...rule, id: "on" },
    { ...rule, id: "off", isOff: true },
  ];
  await old.buckets.change(
    "docs",
    () => ({ lifecycle, quotaBytes: 1, objectLock: { mode: "COMPLIANCE", days: 1 }, tags: [["a", "b"]] }),
    "",
  );
  const queue = "<Queue>arn:minio:sqs::app:webhook</Queue><Event>s3:ObjectCreated:*</Event>";
  await old.ok(
    "PUT",
    "/docs?notification",
    `<NotificationConfiguration><QueueConfiguration>${queue}</QueueConfiguration></NotificationConfiguration>`,
  );
  await old.client.put("/logs/ancient", bytes("x"), { originalAtMs: 1e12 });
  const source = await old.save();

  const warnings = expect.stringContaining("--webhook-format aws");
  expect(await store.restore(source)).toMatchObject({ pausedBuckets: ["docs"], failures: [], warnings });
  expect((await store.ok("GET", "/docs?lifecycle")).text).not.toContain("Enabled");
  const { headers } = await store.ok("HEAD", "/docs/held");
  expect(["legal-hold", "mode"].map((name) => headers.get(`x-amz-object-lock-${name}`))).toEqual(["ON", null]);
  const findings = async () => pausedRuleFindings({ withPausedRules: await bucketsWithPausedRules(store.client, runtime) });
  expect(await findings()).toMatchObject([{ kind: "restored-rules-paused", examples: ["docs"] }]);
  await activateRules(store.admin, (await store.buckets.list())[0]);
  expect(await findings()).toEqual([]);
  for (const part of ["lifecycle", "notification", "object-lock", "versioning", "tagging"])
    expect((await store.ok("GET", `/docs?${part}`)).text).toBe((await old.ok("GET", `/docs?${part}`)).text);
  expect((await store.buckets.readSettings("docs")).quotaBytes).toBe(1);
  await store.client.put("/docs/new", bytes("new"));
  await until(() => receiver.events.length > 0, "the webhook is called");
  expect(receiver.events).toEqual(["Put new"]);
  expect(await store.restore(source)).toMatchObject({ files: 0, warnings: "", pausedBuckets: [] });
  await expect(store.restore(source, { path: "/logs", into: "/docs" })).rejects.toThrow('rule "on" would delete "/docs/ancient"');
  await expect(store.restore(source, { path: "/docs", into: "/logs" })).rejects.toThrow("has no object lock");
});

test.if(LONG)("the window of a restored bucket starts after the restore, and an open window stays exact", async () => {
  await using old = await startStore();
  await using store = await startStore();
  await old.ok("PUT", "/docs");
  await old.client.put("/docs/a", bytes("a"), { originalAtMs: 1e12 });
  await new Windows(old.client, runtime).setKeep("docs", 86_400_000, "");
  const source = await old.save();
  await store.restore(source);
  const { keep } = await store.buckets.readSettings("docs");
  expect([keep.forMs, (await store.client.head("/docs/a")).writtenAtMs]).toEqual([86_400_000, 1e12]);
  expect(keep.sinceMs).toBeGreaterThan(source.generation.finishedAtMs);
  await store.restore(source, { path: "/docs", into: "/docs/again" });
  expect((await store.buckets.readSettings("docs")).keep).toEqual(keep);
  expect((await store.client.head("/docs/again/a")).writtenAtMs).toBeGreaterThan(keep.sinceMs);
});
