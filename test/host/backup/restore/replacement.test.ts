/** In a store that replaces a lost one, a restore decides for each bucket and each user, and its order does not matter. */
import { expect, spyOn, test } from "bun:test";
import { Output } from "../../../../src/cli/output/output.ts";
import { runActivation, runRestore } from "../../../../src/cli/transfers/restore-store.ts";
import { Exit, QdfsError } from "../../../../src/core/base/errors.ts";
import { RESTORES } from "../../../../src/core/base/register-name.ts";
import { unfinishedRestoreFindings } from "../../../../src/core/doctor/restores.ts";
import * as restoreRecord from "../../../../src/frontends/buckets/restore-record.ts";
import { readRestoreRecord, unfinishedRestores } from "../../../../src/frontends/buckets/restore-record.ts";
import { Windows } from "../../../../src/frontends/buckets/windows.ts";
import { readUsers } from "../../../../src/frontends/iam/users/administration.ts";
import { ANNA, BERT, SECRETS, startProvisioned } from "../../../cli/provisioning/store.ts";
import { LONG } from "../../../support/long.ts";
import { runtime } from "./store.ts";

const CARL = { accessKey: "carl", secretKey: SECRETS.KEY_SECRET };
const user = (name: string, variable: string) => `[users.${name}]\nsecret-key-env = "${variable}"\nread = ["docs"]\n`;
const DOCS = "[buckets.docs]\n";
const USERS = DOCS + user("anna", "ANNA_SECRET") + user("bert", "BERT_SECRET") + user("carl", "KEY_SECRET");
const EXPIRY = 'lifecycle.Rules = [{ Status = "Enabled", Filter.Prefix = "", Expiration.Days = 30 }]\n';

const reads = (store, ...keys) => Promise.all(keys.map((key) => store.status(key, "GET", "/docs/a")));
/** Returns the codes of what the activation has left undone. */
async function activate(store, path = "/") {
  const codes = [];
  await runActivation(store.admin, path, false, { text() {}, row() {}, failLater: ({ code }) => codes.push(code) });
  return codes;
}

async function datesOf(store, bucket: string, key = "a"): Promise<readonly string[]> {
  return (await store.ok("GET", `/${bucket}?versions&prefix=${key}`)).text.match(/<LastModified>[^<]+/g) ?? [];
}

async function writeTwice(store, ...paths: string[]): Promise<void> {
  for (const path of paths) for (const body of ["1", "2"]) await store.ok("PUT", path, body);
}

test("after an urgent bucket, a restart and early writes, the other buckets get their versions, dates and settings", async () => {
  const names = ["urgent", "empty", "early", "changed"];
  const file = names.map((name) => `[buckets.${name}]\nversions = "on"\n${EXPIRY}`).join("");
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.start(file);
  await writeTwice(lost, ...names.map((name) => `/${name}/a`));
  const source = await lost.save();

  await store.start(file);
  expect((await store.restore(source, { path: "/urgent" })).warnings).not.toContain("bucket");
  await activate(store, "/urgent");
  await store.start(file);
  await writeTwice(store, "/early/new", "/changed/new");
  await store.buckets.change("changed", () => ({ quotaBytes: 1e9 }), "");
  const { warnings, ...result } = await store.restore(source);
  expect(result).toMatchObject({ failures: [], buckets: 2, pausedBuckets: ["early", "empty"] });
  expect(warnings).toBe('the bucket "changed" keeps its own settings, which differ from the saved ones in quota');
  for (const name of names) expect(await datesOf(store, name)).toEqual(await datesOf(lost, name));
  for (const name of ["early", "changed"]) expect(await datesOf(store, name, "new")).toHaveLength(2);
});

test.if(LONG)("a bucket or file that would lose versions is refused, the rest is restored, and the advice works", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.start('[buckets.docs]\nversions = "on"\npublic = "read"\n[buckets.other]\nversions = "on"');
  await writeTwice(lost, "/docs/a", "/other/a", "/other/same");
  const source = await lost.save();
  await store.start("[buckets.docs]\n[buckets.other]");
  await writeTwice(store, "/docs/private", "/other/same");

  expect(await store.restore(source)).toMatchObject({ files: 1, failures: ["ALREADY_EXISTS /other/same", "WRONG_STATE /docs"] });
  expect(await unfinishedRestores(store.client)).toMatchObject([{ path: "/docs/" }]);
  await store.buckets.setVersioning("docs", true, "");
  expect(await store.restore(source, { overwrite: true })).toMatchObject({ files: 1, failures: [] });
  expect(await datesOf(store, "docs")).toEqual(await datesOf(lost, "docs"));
  expect(await store.status(undefined, "GET", "/docs/private")).toBe(403);
  await store.restore(source, { path: "/other/same", into: "/copy" });
  expect(await datesOf(store, "copy", "same")).toEqual(await datesOf(lost, "other", "same"));
});

test.if(LONG)(
  "a bucket with --keep that is restored in parts keeps its dates, and its window starts after the last",
  async () => {
    await using lost = await startProvisioned();
    await using store = await startProvisioned();
    await lost.start(DOCS);
    await writeTwice(lost, "/docs/a", "/docs/urgent");
    await new Windows(lost.client, runtime).setKeep("docs", 86_400_000, "");
    const source = await lost.save();
    const starts = [];
    for (const path of ["/docs/urgent", "/", "/"]) {
      await store.restore(source, { path });
      starts.push((await store.buckets.readSettings("docs")).keep.sinceMs);
    }
    expect([starts[0] < starts[1], starts[2]]).toEqual([true, starts[1]]);
    expect(await datesOf(store, "docs")).toEqual(await datesOf(lost, "docs"));
  },
);

test("declared users yield one by one, and a changed user with a revoked secret stops the restore", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.start(USERS);
  await lost.ok("PUT", "/docs/a", "saved");
  const [anna, bert] = [await lost.users.setSecret("anna"), await lost.users.setSecret("bert")];
  await lost.users.remove("carl");
  const source = await lost.save();

  await store.start(USERS);
  await store.ok("PUT", "/docs/early", "early");
  const own = await store.users.add("dora", { policies: ["readonly"] });
  await store.users.addServiceAccount("bert");
  await expect(store.restore(source)).rejects.toThrow('a secret of "bert" that');
  await expect(store.restore(source, { users: false })).rejects.toThrow('"anna", "bert" and "carl"');
  expect(await store.client.head("/docs/a")).toBeUndefined();
  await store.users.remove("bert");
  expect(await store.restore(source)).toMatchObject({ users: 2, failures: [] });
  await store.start(USERS);
  expect(await reads(store, ANNA, BERT, CARL, anna, bert, own)).toEqual([403, 403, 403, 200, 200, 200]);

  await store.users.remove("anna");
  await store.users.setSecret("bert");
  expect(await store.restore(source)).toMatchObject({ users: 0, failures: [] });
});

test.if(LONG)("a user that was changed here stays in its group, beside one that yields", async () => {
  const file = `${USERS}[groups.team]\nmembers = ["anna", "bert", "carl"]`;
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.start(file);
  await lost.ok("PUT", "/docs/a", "saved");
  await lost.users.changeGroup("team", { remove: ["bert"] });
  await store.start(file);
  const own = [await store.users.setSecret("anna"), await store.users.addServiceAccount("carl")];
  expect(await store.restore(await lost.save())).toMatchObject({ users: 1, failures: ["WRONG_STATE users and keys"] });
  expect((await readUsers(store.client, runtime)).groups.get("team").members).toEqual(["anna", "carl"]);
  expect(await reads(store, ...own, BERT, ANNA)).toEqual([200, 200, 200, 403]);
});

test.if(LONG)(
  "the users of the newest restored generation stay, in either order, and at a first start with the file",
  async () => {
    await using lost = await startProvisioned();
    await lost.start(USERS);
    await lost.ok("PUT", "/docs/a", "saved");
    const dora = await lost.users.add("dora", { policies: ["readonly"] });
    await lost.keys.create({ name: "app", role: "writer", prefixes: ["/"], untilMs: 0 });
    const older = await lost.save();
    const anna = await lost.users.setSecret("anna");
    for (const name of ["bert", "dora"]) await lost.users.remove(name);
    await lost.keys.revoke("app");
    const newer = await lost.save();

    for (const [first, second] of [
      [older, newer],
      [newer, older],
    ]) {
      await using store = await startProvisioned();
      await store.restore(first);
      const { id } = (await readUsers(store.client, runtime)).users.get("anna");
      if (first === older) {
        await expect(store.restore(second)).rejects.toThrow(/"app".*qdfs key revoke/);
        await store.keys.revoke("app");
      }
      expect((await store.restore(second)).failures).toEqual([]);
      expect(await store.start(USERS)).toBe("");
      expect(await reads(store, ANNA, BERT, dora, anna, CARL)).toEqual([403, 403, 403, 200, 200]);
      expect((await readUsers(store.client, runtime)).users.get("anna").id).toBe(id);
    }
  },
);

test("a store with older files gets no users by default, and after --activate its declared buckets stay", async () => {
  await using lost = await startProvisioned();
  await using used = await startProvisioned();
  await lost.start(`${USERS}[buckets.other]`);
  await used.start(`${DOCS}quota = "1GiB"\n[buckets.other]\nquota = "1GiB"\n[buckets.busy]`);
  await used.client.put("/busy/a", Buffer.from("x"), { originalAtMs: 1e12 });
  const source = await lost.save();
  expect(await used.restore(source, { path: "/other" })).toMatchObject({ buckets: 1, users: 0 });
  expect(await activate(used)).toEqual([]);
  expect(await used.restore(source)).toMatchObject({ buckets: 0, users: 0 });
  expect((await used.buckets.readSettings("docs")).quotaBytes).toBe(2 ** 30);
});

test("the doctor reports an interrupted restore, and --adopt refuses until it has finished", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  for (const path of ["/docs/a", "/other/a"]) await lost.client.put(path, Buffer.from("a"));
  const source = await lost.save();
  const findings = async () => unfinishedRestoreFindings({ unfinishedRestores: await unfinishedRestores(store.client) });
  const spy = spyOn(source.backup, "readPack").mockRejectedValue(new QdfsError("INTERRUPTED", "stopped"));
  await expect(store.restore(source)).rejects.toThrow("stopped");
  spy.mockRestore();
  await store.restore(source, { path: "/other" });
  expect(await activate(store)).toEqual(["INCOMPLETE"]);
  expect(await findings()).toMatchObject([{ kind: "restore-unfinished" }]);
  const adoption = { adopts: true, accepts: false };
  await expect(store.save(adoption)).rejects.toThrow('the restore of "/" has not finished');

  await store.restore(source);
  expect(await findings()).toEqual([]);
  await store.save(adoption);
});

test.if(LONG).each([true, false])(
  "pruning continues after a restore (the new store has started with a file: %p)",
  async (hasFile) => {
    const onlyAnna = `prune = true\n${DOCS}${user("anna", "ANNA_SECRET")}`;
    await using lost = await startProvisioned();
    await using store = await startProvisioned();
    await lost.start(`prune = true\n${USERS}`);
    await lost.start(onlyAnna + user("bert", "BERT_SECRET"));
    await lost.ok("PUT", "/docs/a", "saved");
    if (hasFile) await store.start(onlyAnna);
    expect((await store.restore(await lost.save())).warnings).toMatch(/bert gains? access to the bucket docs/);
    if (hasFile) expect(await store.start(onlyAnna)).toContain("users.bert");
    expect(await reads(store, ANNA, BERT, CARL)).toEqual([200, 200, 403]);
    await store.apply(onlyAnna + user("carl", "KEY_SECRET"));
    expect(await reads(store, ANNA, BERT, CARL)).toEqual([200, 403, 200]);
  },
);

test.if(LONG)("a file that was deleted here returns with a warning about its date, and the advice keeps the date", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  for (const one of [lost, store]) await one.start(DOCS);
  await writeTwice(lost, "/docs/a", "/docs/b");
  const source = await lost.save();
  await writeTwice(store, "/docs/a");
  await store.client.remove("/docs/a");
  expect((await store.restore(source)).warnings).toMatch(/saved date of 1 file .*"\/docs\/a"/);
  expect((await store.restore(source, { path: "/docs/a", into: "/copy" })).warnings).not.toContain("date");
  expect(await datesOf(store, "copy")).toEqual(await datesOf(lost, "docs"));
});

test.if(LONG)("--adopt with --accept gives up an unfinished restore", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.client.put("/docs/a", Buffer.from("a"));
  const source = await lost.save();
  spyOn(source.backup, "readPack").mockRejectedValue(new QdfsError("INTERRUPTED", "stopped"));
  await expect(store.restore(source)).rejects.toThrow("stopped");
  expect(await unfinishedRestores(store.client)).toHaveLength(1);
  await store.save({ adopts: true, accepts: true });
  expect(await unfinishedRestores(store.client)).toEqual([]);
});

test("the register of restores holds no salt", async () => {
  await using lost = await startProvisioned();
  await using store = await startProvisioned();
  await lost.start(USERS);
  await store.restore(await lost.save());
  const { users, secrets } = await readRestoreRecord(store.client);
  const text = new TextDecoder().decode((await store.client.read(RESTORES)).bytes);
  for (const { salt } of [users, secrets]) expect(text).not.toContain(salt);
});

test("--into fails if it cannot restore old versions, and --activate if it may not end the replacement", async () => {
  await using store = await startProvisioned();
  await store.start('[buckets.docs]\nversions = "on"');
  await writeTwice(store, "/docs/a");
  const source = await store.save();
  const restoreInto = (into: string) => {
    const output = new Output({ json: false, quiet: true, verbose: false });
    return output.conclude(() => runRestore(store.admin, source, { path: "/docs", into }, output));
  };
  expect(await restoreInto("/new")).toBe(Exit.DONE);
  await store.ok("PUT", "/docs/taken/a", "2");
  await expect(restoreInto("/docs/taken")).rejects.toMatchObject({ exit: Exit.INCOMPLETE });

  using _ = spyOn(restoreRecord, "changeRestoreRecord").mockRejectedValue(new QdfsError("ACCESS_DENIED", "no administrator"));
  expect(await activate(store)).toEqual(["ACCESS_DENIED"]);
});
