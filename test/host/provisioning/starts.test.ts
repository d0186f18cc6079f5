/** A start applies the declarations of flags, variables and chart values once. */

import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { parseBucket } from "../../../src/cli/flags/bucket-flag.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PROVISIONED } from "../../../src/core/base/register-name.ts";
import { ROOT_ACCOUNT } from "../../../src/core/cluster/accounts.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { readAppliedRecord } from "../../../src/frontends/buckets/provision-record.ts";
import { provision } from "../../../src/host/provisioning/provision.ts";
import { provisionQuorum, provisionStorage, recordNoStorage } from "../../../src/host/provisioning/redundancy.ts";
import { sourceOf } from "../../../src/host/provisioning/server-start.ts";
import { applyOnce } from "../../../src/host/provisioning/start-record.ts";
import { startProvisioned } from "../../cli/provisioning/store.ts";
import { LONG } from "../../support/long.ts";
import { runtime } from "../backup/restore/store.ts";

type Store = Awaited<ReturnType<typeof startProvisioned>>;

let shared: Store;
beforeAll(async () => {
  shared = await startProvisioned();
});
afterAll(() => shared[Symbol.asyncDispose]());

function prepareStart(name: string, store = shared) {
  const said: string[] = [];
  const say = (text: string): void => void said.push(text);
  return { ...store.target, source: { name }, log: { notice: say, warning: say }, said };
}

/** Returns what the server logs. */
async function start(name: string, flags: readonly string[], store = shared): Promise<string> {
  const { source, log, said } = prepareStart(name, store);
  await provision(store.target, { buckets: flags.map((flag) => parseBucket(flag)), source, log });
  return said.join("\n");
}

const readAccess = async (name: string, store = shared) =>
  (await store.buckets.readSettings(name)).publicRead ? "public" : "private";
const close = (name: string, store = shared) => new Buckets(store.target.client, runtime).setPublicRead(name, false, "owner");

/** Lets that many calls for the record succeed, and fails the rest. */
function breakRecord(method: "put" | "read", successes = 0) {
  const { client } = shared.target;
  const original = client[method].bind(client);
  let calls = 0;
  return spyOn(client, method).mockImplementation((name, ...rest) =>
    name === PROVISIONED && calls++ >= successes
      ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "no quorum"))
      : original(name, ...rest),
  );
}

test("only an edit of the same source opens a bucket that its owner has closed, and names the gain", async () => {
  await start("a", ["site:public", "site"]);
  expect(await readAccess("site")).toBe("public");
  await shared.client.put("/site/a", Buffer.from("a"));
  await close("site");
  const versions = await shared.versionsOf(PROVISIONED);
  expect(await start("a", ["site:public"])).toContain("qdfs bucket set site --public read --supernode ");
  expect(await shared.versionsOf(PROVISIONED)).toEqual(versions);
  await start("b", ["site"]);
  for (const source of ["a", "new", "new"]) await start(source, ["site:public", "more"]);
  expect(await readAccess("site")).toBe("private");

  await start("a", []);
  expect(await start("a", ["site:public"])).toMatch(/everybody gains.* site/);
  expect(await readAccess("site")).toBe("public");
  await start("unknown", ["site:private"]);
  expect(await readAccess("site")).toBe("private");
  expect(await readAppliedRecord(shared.client)).toBeUndefined();
});

test("an existing bucket stays private after an upgrade or a move, but an added flag or a command opens it", async () => {
  for (const name of ["moved", "added"]) await shared.client.put(`/${name}/a`, Buffer.from("a"));
  expect(await start("c", ["moved:public"])).toContain("cannot tell");
  expect(await start("c", ["moved:public", "added:public"])).toContain("qdfs bucket set moved");
  expect((await shared.buckets.readSettings("moved"))?.publicRead).toBeFalsy();
  expect(await readAccess("added")).toBe("public");
  await provision(shared.target, { buckets: [parseBucket("moved:public")] });
  expect(await readAccess("moved")).toBe("public");
});

test("a start says what a policy still publishes in a bucket that is declared private", async () => {
  await shared.client.put("/half/a", Buffer.from("a"));
  const Statement = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::half/a*" };
  await shared.ok("PUT", "/half?policy", JSON.stringify({ Statement }));
  expect(await start("g", ["half:private"])).toContain("everybody still has");
});

test.each(["put", "read"] as const)("if a %s of the record fails, a start creates buckets, and an edit waits", async (method) => {
  await start(method, [method]);
  {
    using _ = breakRecord(method);
    expect(await start(method, [`${method}:public`, `new-${method}:public`])).toContain(`qdfs bucket set ${method}`);
  }
  expect(await readAccess(method)).toBe("private");
  expect(await readAccess(`new-${method}`)).toBe("public");
  await start(method, [`${method}:public`, `new-${method}:public`]);
  expect(await readAccess(method)).toBe("public");
});

test("a bucket that cannot be created may be postponed, but not one that cannot be closed", async () => {
  await start("late", ["exposed:public"]);
  const { source, log, client } = prepareStart("late");
  const postponing = (flag: string) =>
    provision(shared.target, { buckets: [parseBucket(flag)], postponeBucket: () => true, source, log });
  const refuse = () => Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "no quorum"));
  {
    using _ = spyOn(client, "makeDirectory").mockImplementation(refuse);
    await postponing("awaited:public");
  }
  expect(await shared.buckets.readSettings("awaited")).toBeUndefined();
  await postponing("awaited:public");
  expect(await readAccess("awaited")).toBe("public");

  using _ = spyOn(client, "put").mockImplementation(refuse);
  await expect(postponing("exposed:private")).rejects.toThrow("exposed cannot be made private");
});

test("an edit is not applied twice if the start cannot record that it is done", async () => {
  await start("d", ["twice"]);
  {
    using _ = breakRecord("put", 1);
    await start("d", ["twice:public"]);
  }
  expect(await readAccess("twice")).toBe("public");
  await close("twice");
  await start("d", ["twice:public"]);
  expect(await readAccess("twice")).toBe("private");
});

test("only the edits that have failed are repeated, also by the first machine of a grown server", async () => {
  const starter = prepareStart("");
  const declared = new Map(Object.entries({ done: "1", failed: "1" }));
  await applyOnce(starter, "buckets", new Map(), async () => {});
  const fail = async (name: string): Promise<void> => {
    if (name === "failed") throw new QdfsError("CLUSTER_WAITING", "not yet");
  };
  await expect(applyOnce(starter, "buckets", declared, fail)).rejects.toThrow("not yet");
  const standings: string[] = [];
  await applyOnce(
    { ...starter, source: sourceOf({ name: "node1", isFirst: true }) },
    "buckets",
    declared,
    async (_, one) => void standings.push(one),
  );
  expect(standings).toEqual(["unchanged", "edited"]);
});

test("only an edit lowers the quorum, and only a new value raises it", async () => {
  const status = await shared.client.status({ eventual: true });
  using _ = spyOn(shared.target.client, "status").mockResolvedValue({
    ...status,
    policy: { ...status.policy, n: 3, w: 2, r: 2 },
  });
  const declare = async (name: string, spec: string): Promise<string> => {
    const starter = prepareStart(name);
    await provisionQuorum(starter, parseQuorumSpec(spec), async () => starter.said.push("set"));
    return starter.said.join();
  };
  expect(await declare("chart", "n=1,w=1,r=1")).toMatch(/cannot tell.*qdfs quorum set n=1,w=1,r=1/);
  expect(await declare("chart", "n=1,w=1,r=1")).toContain("only once");
  expect(await declare("chart", "n=2,w=2,r=1")).toBe("set");
  expect(await declare("chart", "n=1,w=1,r=1")).toBe("set");
  expect(await declare("fewer-writes", "n=3,w=1,r=3")).toContain("cannot tell");
  expect(await declare("more", "n=5,w=3,r=3")).toBe("set");
  expect(await declare("more", "n=5,w=3,r=3")).toContain("only once");
});

test("only an edit of --storage replaces a stronger code", async () => {
  const storage = { k: 2, m: 2, dropCopiesAfterMs: 0, holders: [] };
  using _ = spyOn(shared.target.client, "refreshMap").mockResolvedValue({ ...shared.client.map, storage });
  const declare = async (name: string, k: number, m: number): Promise<string> => {
    const starter = prepareStart(name);
    await provisionStorage(starter, { k, m }, async () => starter.said.push("set"));
    return starter.said.join();
  };
  expect(await declare("e", 2, 1)).toMatch(/cannot tell.*qdfs storage set 2\+1/);
  expect(await declare("e", 2, 1)).toContain("only once");
  expect(await declare("e", 3, 1)).toBe("set");
  expect(await declare("stronger", 2, 3)).toBe("set");
  await recordNoStorage(prepareStart("f"));
  expect(await declare("f", 2, 1)).toBe("set");
});

test.each([{ automaticDropTime: true }, { dropCopiesAfterMs: 3_600_000 }])(
  "%j is repeated without a warning on a store that has the default time",
  async (time) => {
    const storage = { k: 2, m: 2, dropCopiesAfterMs: 3_600_000, holders: [], codesSmallFiles: true };
    using _ = spyOn(shared.target.client, "refreshMap").mockResolvedValue({ ...shared.client.map, storage });
    const starter = prepareStart(Object.keys(time)[0]);
    for (const said of ["first", "again"])
      await provisionStorage(starter, { k: 2, m: 2, ...time }, async () => starter.said.push(said));
    expect(starter.said).toEqual(["first", "again"]);
  },
);

test("--storage is applied after an interrupted first start, but not to a store that has files", async () => {
  const { client } = shared.target;
  const status = await client.status();
  using _map = spyOn(client, "refreshMap").mockResolvedValue({ ...shared.client.map, storage: null });
  using statuses = spyOn(client, "status");
  const declare = async (name: string, files: number): Promise<string> => {
    statuses.mockResolvedValue({ ...status, files });
    const starter = prepareStart(name);
    await provisionStorage(starter, { k: 2, m: 2 }, async () => starter.said.push("set"));
    return starter.said.join();
  };
  expect([await declare("empty", 0), await declare("used", 1)]).toEqual(["set", expect.stringContaining("cannot tell")]);
});

for (const kind of ["with", "without"])
  test.if(LONG || kind === "with")(`after the restore of a backup ${kind} the record, the old flags are no edit`, async () => {
    await using old = await startProvisioned();
    await using fresh = await startProvisioned();
    const buckets = ["site:public", "later"].map((flag) => parseBucket(flag));
    await provision(old.target, { buckets, source: kind === "with" ? { name: "" } : undefined });
    await close("site", old);
    await start("", [], fresh);
    await fresh.restore(await old.save());
    await start("", ["site:public", "later:public"], fresh);
    expect(await readAccess("site", fresh)).toBe("private");
    expect(await readAccess("later", fresh)).toBe(kind === "with" ? "public" : "private");
  });

test("a start replaces a revoked root key that it has generated, and revives a configured one by name", async () => {
  await using store = await startProvisioned({ isSecure: true });
  const { log, said } = prepareStart("", store);
  const restart = async (key = undefined) => {
    await store.s3.gateway.drain();
    store.s3.gateway = await serveUpS3(runtime, store.address, 0, { key, startLog: log });
    return readKey();
  };
  const readKey = () => ({ accessKey: store.s3.gateway.accessKey, secretKey: store.s3.gateway.secretKey });
  const first = readKey();
  expect(await restart()).toEqual(first);
  expect(said).toEqual([]);
  await store.keys.revoke(ROOT_ACCOUNT);
  const second = await restart();
  expect(second.accessKey).not.toBe(first.accessKey);
  expect(second.secretKey).not.toBe(first.secretKey);
  expect(await restart()).toEqual(second);

  await store.keys.revoke(ROOT_ACCOUNT);
  said.length = 0;
  await restart(second);
  expect((await store.keys.list()).map(({ accessKey }) => accessKey)).toContain(second.accessKey);
  expect(said.join()).toContain("gain");
  said.length = 0;
  await restart({ ...second, secretKey: "only-the-secret-is-new" });
  expect(said.join()).toContain("with another secret");

  // The command has only an administrator's token, with which it cannot see the stored secret.
  const setByCommand = async () => (await provision(store.target, { rootKey: second })).access.gains;
  expect(await setByCommand()).toMatchObject([{ hasNewSecret: true }]);
  expect(await setByCommand()).toEqual([]);
});

test("a single server trusts no edit after a start that the record has missed, as during a rollback", async () => {
  const { client } = shared.target;
  const lives: { id: string; from: number }[] = [];
  const restart = () => lives.push({ id: String(lives.length), from: 0 });
  using _ = spyOn(client, "refreshMap").mockImplementation(async () => ({ ...client.map, lives }));
  const startWith = (flag: string): Promise<string> => {
    restart();
    return start("", [flag]);
  };
  await startWith("missed");
  restart();
  expect(await startWith("missed:public")).toMatch(/cannot tell.*qdfs bucket set missed/);
  await startWith("missed:public");
  expect(await readAccess("missed")).toBe("private");
  for (const flag of ["missed", "missed", "missed", "missed:public"]) await startWith(flag);
  expect(await readAccess("missed")).toBe("public");
});

const deleteBucket = (name: string) => new Buckets(shared.target.client, runtime).remove(name, "owner");

async function fillTrash(name: string): Promise<void> {
  await shared.client.put(`/${name}/old`, Buffer.from("old"));
  await shared.client.remove(`/${name}/old`);
}

test.each([
  ["by-s3", deleteBucket],
  ["by-rm", (name: string) => shared.client.remove(`/${name}/`)],
])("a deleted bucket returns as declared, unless it was private: %s", async (name, remove) => {
  await start(name, [`${name}:public`]);
  await fillTrash(name);
  await remove(name);
  expect(await start(name, [`${name}:public`])).toContain("created as declared: anybody may read");
  expect(await readAccess(name)).toBe("public");
  await close(name);
  await remove(name);
  expect(await start(name, [`${name}:public`])).toMatch(/not public when it was deleted.*--public read/);
  await start(name, [`${name}:public`]);
  expect(await readAccess(name)).toBe("private");
});

test("a private directory does not inherit the access of an earlier bucket", async () => {
  await start("h", ["reused:public"]);
  await deleteBucket("reused");
  await Bun.sleep(2);
  await shared.client.makeDirectory("/reused");
  await shared.client.remove("/reused/");
  await start("h", ["reused:public"]);
  expect(await readAccess("reused")).toBe("private");
});

test("a bucket whose former access is unknown stays private only if old content remains", async () => {
  await fillTrash("trashed");
  expect(await start("forgetful", ["trashed:public", "bare:public"])).toMatch(/trashed .*former access is unknown/);
  expect([await readAccess("trashed"), await readAccess("bare")]).toEqual(["private", "public"]);
});

test("a directory without a marker does not inherit the access of an earlier bucket either", async () => {
  await start("implied", ["implied:public"]);
  await deleteBucket("implied");
  await Bun.sleep(2);
  await fillTrash("implied");
  await start("implied", ["implied:public"]);
  expect(await readAccess("implied")).toBe("private");
});

test("taking :public from a flag closes the bucket once, even after a start that has failed to", async () => {
  await start("edit", ["reopened:public", "unnamed:public"]);
  await start("another", ["reopened"]);
  expect(await readAccess("reopened")).toBe("public");
  {
    using _ = spyOn(shared.target.client, "put").mockRejectedValue(new QdfsError("QUORUM_UNAVAILABLE", "no quorum"));
    const options = { ...prepareStart("edit"), buckets: [parseBucket("reopened")], postponeBucket: () => true };
    await expect(provision(shared.target, options)).rejects.toThrow("reopened cannot be made private");
  }
  expect(await start("edit", ["reopened"])).toContain("reopened is no longer declared public");
  expect([await readAccess("reopened"), await readAccess("unnamed")]).toEqual(["private", "public"]);
  await new Buckets(shared.target.client, runtime).setPublicRead("reopened", true, "owner");
  await start("edit", ["reopened"]);
  expect(await readAccess("reopened")).toBe("public");
});

test("taking :public from a flag leaves a bucket public that a provisioning file declares so", async () => {
  await using store = await startProvisioned();
  await start("a", ["filed:public"], store);
  await store.apply('buckets.filed.public = "read"');
  await start("a", ["filed"], store);
  expect(await readAccess("filed", store)).toBe("public");
});
