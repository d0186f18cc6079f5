/** What becomes of the lines that a provisioning file drops, with each value of `prune`, and without it. */
import { expect, spyOn, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { readSource } from "../../../src/cli/provisioning/source.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PROVISIONED, USERS } from "../../../src/core/base/register-name.ts";
import { provisionFindings } from "../../../src/core/doctor/provisioning.ts";
import { provisionRegister } from "../../../src/frontends/buckets/provision-record.ts";
import {
  addUser,
  attachPolicies,
  inOrder,
  setUserEnabled,
  updateServiceAccount,
} from "../../../src/frontends/iam/users/changes.ts";
import { type ApplyOptions, applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { provisionDrift } from "../../../src/host/provisioning/compare.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { LONG } from "../../support/long.ts";
import { ANNA, BERT, declare, SECRETS, startProvisioned } from "./store.ts";

const KEY = { accessKey: "key", secretKey: SECRETS.KEY_SECRET };
const anna = (more = {}) => ({ anna: { "secret-key-env": "ANNA_SECRET", ...more } });
const bert = (more = {}) => ({ bert: { "secret-key-env": "BERT_SECRET", ...more } });
const key = (more = {}) => ({ key: { user: "anna", "secret-key-env": "KEY_SECRET", ...more } });
const main = (tables = {}) => ({ prune: true, buckets: { abc: {} }, ...tables });
const policy = (Effect: string, Action: string, more = {}) => ({
  Statement: [{ Effect, Action, Resource: "arn:aws:s3:::abc/*", ...more }],
});
const READS = { read: ["abc"] };
const WRITES = { write: ["abc"] };
const RULES = {
  public: "read",
  lifecycle: { Rules: [{ Status: "Enabled", Filter: {}, Expiration: { Days: 7 } }] },
  cors: { CORSRules: [{ AllowedOrigins: ["*"], AllowedMethods: ["GET"] }] },
  notifications: { QueueConfigurations: [{ QueueArn: "arn:minio:sqs::hook:webhook", Events: ["s3:ObjectCreated:*"] }] },
  policy: policy("Allow", "s3:PutObject", { Principal: "*" }),
};

async function startStore() {
  const store = await startProvisioned();
  const tables = async () => (await store.exported()).tables;
  return {
    ...store,
    tables,

    /** Writes and applies a file. Each server has a directory of its own. */
    async run(content: object, options: ApplyOptions & { path?: string; env?: Record<string, string> } = {}) {
      const path = resolve(store.s3.root, "files", options.path ?? join(options.server ?? "", "store.json"));
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, JSON.stringify(content));
      const declaration = parseDeclaration(readSource(path, {}), { env: { ...SECRETS, ...options.env } });
      const { differences, losses, warnings } = await applyDeclaration(store.target, declaration, options);
      const named = warnings.flatMap((warning) => /no longer states (\S+),/.exec(warning)?.[1] ?? []).sort();
      return { differences, losses, said: warnings.join("\n"), named };
    },

    /** The fields that the doctor names as dropped. */
    async noted() {
      const findings = provisionFindings({ provisionDrift: await provisionDrift(store.client, runtime) });
      return findings
        .flatMap(({ kind, examples }) => (kind === "provision-dropped" ? examples.map((one) => one.split(" ")[0]) : []))
        .sort();
    },

    async user(name: string) {
      const { "secret-key-env": _, ...fields } = (await tables()).users[name];
      return fields;
    },
  };
}

/** The file that consists of the advised lines. */
function advisedIn(said: string): string {
  return [...said.matchAll(/write `(.+?)` under \[(.+?)\]/g)].map(([, line, table]) => `${table}.${line}`).join("\n");
}

test("pruning ends dropped rights and rules, as its dry run says, and leaves the data", async () => {
  await using store = await startStore();
  const groups = { staff: { members: ["anna"], policies: ["readwrite"], ...WRITES } };
  await store.run(
    main({ buckets: { abc: RULES }, users: { ...anna(WRITES), ...bert(READS) }, groups, "service-accounts": key() }),
  );
  const statuses = () =>
    Promise.all([
      ...[ANNA, BERT, KEY, undefined].map((who) => store.status(who, "GET", "/abc/a")),
      ...[ANNA, undefined].map((who, index) => store.status(who, "PUT", `/abc/${index}`)),
    ]);
  await store.ok("PUT", "/abc/a", "data");
  expect(await statuses()).toEqual([200, 200, 200, 200, 200, 200]);

  const next = { prune: true, users: anna(READS) };
  const versions = () => store.versionsOf(USERS, PROVISIONED, "bucket /abc");
  const before = await versions();
  const preview = await store.run(next, { dryRun: true });
  expect([preview.named, await versions()]).toEqual([["buckets.abc", "groups.staff"], before]);
  expect(await store.run(next, { server: "" })).toEqual(preview);
  expect(await statuses()).toEqual([200, 403, 403, 403, 403, 403]);
  const tables = await store.tables();
  expect([tables.buckets, tables.groups, await store.noted()]).toEqual([{ abc: {} }, { staff: {} }, []]);

  const after = await versions();
  for (const server of ["", undefined]) expect(await store.run(next, { server })).toMatchObject({ differences: [], named: [] });
  expect(await versions()).toEqual(after);
});

test("pruning leaves every restriction, and names it with a line that removes it", async () => {
  await using store = await startStore();
  const abc = { versions: "on", quota: "1GiB", policy: policy("Deny", "s3:PutObject", { Principal: "*" }) };
  const policies = { careful: { policy: policy("Deny", "s3:DeleteObject") } };
  await store.run(
    main({
      buckets: { abc },
      policies,
      users: { ...anna({ policies: ["careful", "readwrite"] }), ...bert({ enabled: false }) },
      groups: { limited: { members: ["anna"], policies: ["careful"], ...READS }, locked: { members: ["bert"], enabled: false } },
      "service-accounts": key({ expires: "2999-01-01T00:00:00Z", policy: policy("Allow", "s3:GetObject") }),
    }),
  );
  const expected = structuredClone(await store.tables());
  expected.users.anna.policies = ["careful"];
  expected.groups.limited.read = undefined;
  const next = main({ policies, users: { ...anna(), ...bert() }, "service-accounts": key() });
  const { said } = await store.run(next);
  expect(await store.tables()).toEqual(expected);
  const rights = [
    "buckets.abc.policy",
    "groups.limited.members",
    "groups.limited.policies",
    "groups.locked.members",
    "users.anna.policies",
  ];
  expect([(await store.run(next)).named, await store.noted()]).toEqual([rights, rights]);

  // Once a policy denies nothing, it has no reason to stay.
  await store.run({ ...next, policies: { careful: { policy: policy("Allow", "s3:*") } } }, { server: "" });
  expect([await store.user("anna"), await store.noted()]).toEqual([{}, ["buckets.abc.policy", "groups.locked.members"]]);

  await store.apply(advisedIn(said));
  const { buckets, groups, "service-accounts": accounts } = await store.tables();
  expect([buckets, groups, await store.user("bert"), await store.noted()]).toEqual([{ abc: {} }, {}, {}, []]);
  expect(Object.keys(accounts.key)).toEqual(["user", "secret-key-env"]);
});

test("a file prunes nothing that it has dropped with prune = false, or that others have given", async () => {
  await using store = await startStore();
  await store.run(main({ prune: false, users: anna({ ...WRITES, ...READS }) }));
  await store.run(main({ prune: false, users: anna(READS) }));
  const root = { "s3-root": { policies: ["readwrite"] } };
  const adopting = main({ users: { ...anna({ ...READS, policies: [] }), bert: { absent: true }, ...root } });
  expect((await store.run(adopting)).named).toEqual(["users.anna.write"]);
  await store.users.change(addUser("bert", BERT.secretKey));
  await store.users.change(attachPolicies({ user: "anna" }, ["readonly"]));
  await store.run({ groups: { staff: READS } }, { path: "other.json" });
  const { differences, named } = await store.run(main({ users: anna() }));
  expect(differences.map(({ entry }) => entry)).toEqual([{ kind: "users", name: "anna", values: { read: [] } }]);
  expect(named).toEqual(["users.anna.write", "users.s3-root", "users.s3-root.policies"]);
});

test.each(LONG ? [undefined, ""] : [""])(
  "declaring a key again enables only what pruning has disabled (server: %p)",
  async (server) => {
    await using store = await startStore();
    const full = main({ users: { ...anna(READS), ...bert(READS), carl: bert().bert }, "service-accounts": key() });
    await store.run(full, { server });
    await store.users.change(setUserEnabled("bert", false));
    await store.run(main(), { server });
    await store.users.change(inOrder(setUserEnabled("carl", true), setUserEnabled("carl", false)));
    expect((await store.run(full, { server })).said).toMatch(/bert stays disabled.*\n.*carl stays disabled/);
    expect(await Promise.all([ANNA, KEY, BERT].map((who) => store.status(who, "GET", "/abc")))).toEqual([200, 200, 403]);
    expect(await store.user("carl")).toEqual({ enabled: false });
  },
);

test("a main file that shares no entry with the last one needs --yes", async () => {
  await using store = await startStore();
  await store.run({ prune: true });
  await store.run(main({ users: anna() }));
  const other = { prune: true, users: bert() };
  expect((await store.run(other, { dryRun: true })).losses.join()).toContain("would prune buckets.abc and users.anna");
  await expect(store.run(other)).rejects.toMatchObject({ code: "WRONG_STATE" });
  expect(await store.start("prune = true\n[buckets.xyz]")).toContain("QDFS_PROVISION_TEXT:1: prune: this file shares no entry");
  expect(await store.user("anna")).toEqual({});
  await store.run(other, { yes: true });
  expect(await store.user("anna")).toEqual({ enabled: false });
  expect(() => declare("[users.anna]\nprune = true")).toThrow("prune belongs at the top");
});

test("a machine with an older file neither prunes nor brings back what was pruned", async () => {
  await using store = await startStore();
  const [small, large] = [main({ users: anna() }), main({ users: { ...anna(), ...bert(READS) } })];
  const [withoutPrune, pruned] = [{ ...large, prune: false }, { enabled: false }];
  const steps = [
    ["c", withoutPrune, READS],
    ["a", small, pruned],
    ["b", small, pruned],
    ["a", large, READS],
    ["b", small, READS],
    ["new", small, READS],
    ["b", large, READS],
    ["a", small, pruned],
    ["b", large, pruned],
    ["c", withoutPrune, pruned],
    ["b", { ...large, groups: { staff: {} } }, READS],
    ["a", small, READS],
    [undefined, small, pruned],
    ["a", small, pruned],
    ["a", withoutPrune, READS],
  ] as const;
  for (const [index, [server, content, expected]] of steps.entries()) {
    // A new secret must not make a file count as a newer one.
    const { said } = await store.run(content, { server, env: index === 4 ? { ANNA_SECRET: "a-rotated-secret" } : {} });
    expect([index, await store.user("bert"), said.includes("prunes nothing")]).toEqual([
      index,
      expected,
      [4, 5, 8, 11].includes(index),
    ]);
  }
});

test("the run after a failed one prunes the rest, and also what the failed one has created", async () => {
  await using store = await startStore();
  await store.run(main({ buckets: { abc: { public: "read" } }, users: anna(READS) }), { server: "" });
  {
    const { client } = store.target;
    const put = client.put.bind(client);
    using _ = spyOn(client, "put").mockImplementation((name, ...rest) =>
      name === "bucket /abc" ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "planted")) : put(name, ...rest),
    );
    await expect(store.run(main({ users: bert(READS) }), { server: "" })).rejects.toThrow("planted");
  }
  await store.run(main({ users: anna(READS) }), { server: "" });
  expect([await store.user("anna"), await store.user("bert")]).toEqual([READS, { enabled: false }]);
  expect((await store.tables()).buckets.abc.public).toBeUndefined();
});

test("with prune = false, the command, a start and the doctor name what was dropped, until it ends or is stated again", async () => {
  await using store = await startStore();
  await store.run({ buckets: { abc: { ...RULES, quota: "1GiB" } }, users: { ...anna(WRITES), ...bert() } });
  // This is the record of release 0.6.0.
  await provisionRegister(store.client).update((record) => ({ ...record, files: undefined }));
  const next = { prune: false, buckets: { abc: {} }, users: anna() };
  const rules = Object.keys(RULES)
    .map((field) => `buckets.abc.${field}`)
    .sort();
  const named = [...rules, "users.anna.write", "users.bert"];
  for (const options of [{ dryRun: true }, { path: "moved/store.json" }, { server: "" }, { server: "" }])
    expect(await store.run(next, options)).toMatchObject({ differences: [], named });
  for (const [index, path] of ["other.json", "team/store.json"].entries())
    expect((await store.run({ groups: { [`group-${index}`]: READS } }, { path })).said).toBe("");
  expect(await store.noted()).toEqual(named);

  await store.users.change(setUserEnabled("bert", false));
  await store.run({ users: { anna: WRITES } }, { path: "kept.json" });
  const rest = await store.run(next);
  expect([rest.named, await store.noted()]).toEqual([rules, rules]);
  await store.apply(advisedIn(rest.said));
  expect([(await store.run(next)).said, await store.noted()]).toEqual(["", []]);
  expect((await store.tables()).buckets.abc).toEqual({ quota: "1GiB" });
});

test.each(["", undefined])("a start follows an edit of the command's file, but keeps its secret (first: %p)", async (server) => {
  await using store = await startStore();
  const file = (...read: string[]) => ({ buckets: { abc: {} }, users: anna({ read }) });
  await store.run(file("abc"), { server });
  await store.run(file("abc", "abc/more"), { env: { ANNA_SECRET: "a-rotated-secret" } });
  await store.run(file("abc"), { server: "" });
  expect([await store.user("anna"), await store.status(ANNA, "GET", "/abc")]).toEqual([READS, 403]);
});

test("after a restore, an outdated file at the old path prunes nothing", async () => {
  await using lost = await startStore();
  await using fresh = await startStore();
  const path = join(lost.s3.root, "store.json");
  for (const users of [{}, anna(READS)]) await lost.run(main({ users }), { path, server: "" });
  await fresh.restore(await lost.save());
  expect((await fresh.run(main(), { path, server: "" })).said).toContain("prunes nothing");
  expect(await fresh.user("anna")).toEqual(READS);
});

test("a file that has waited for --yes is known as an older one later", async () => {
  await using store = await startStore();
  await store.ok("PUT", "/abc");
  for (const content of ["old", "new"]) await store.ok("PUT", "/abc/a", content);
  const waiting = main({ buckets: { abc: { trash: "off" } } });
  expect(await store.start(JSON.stringify(waiting))).toContain("--yes");
  await store.run({ ...waiting, users: anna(READS) }, { yes: true });
  await store.start(JSON.stringify(waiting));
  expect(await store.user("anna")).toEqual(READS);
});

test("a pruned key that somebody has disabled, too, is enabled only by a line that says so, and with a warning", async () => {
  await using store = await startStore();
  const full = main({ users: { ...anna(), ...bert(), carl: bert({ enabled: true }).bert }, "service-accounts": key() });
  await store.run(full);
  await store.run(main({ users: anna() }));
  const disable = updateServiceAccount("key", { isEnabled: false });
  await store.users.change(setUserEnabled("bert", false), setUserEnabled("carl", false), disable);
  const { differences, said } = await store.run(full);
  expect(differences.map(({ entry }) => entry.name)).toEqual(["carl"]);
  expect(said).toMatch(/bert stays disabled.*\n.*carl is enabled again.*\n.*key stays disabled/);
});

test("the doctor names a file that a start has taken for an older one, until a file is applied", async () => {
  await using store = await startStore();
  const [small, large] = [main({ users: anna() }), main({ users: anna(WRITES) })];
  const kinds = async () =>
    provisionFindings({ provisionDrift: await provisionDrift(store.client, runtime) }).map(({ kind }) => kind);
  await store.run(small, { server: "a" });
  for (const [content, server] of [
    [small, undefined],
    [large, "a"],
  ] as const) {
    await store.run(large);
    await store.run(small, { server: "a" });
    expect([await store.user("anna"), await kinds()]).toEqual([WRITES, ["provision-older"]]);
    const before = await store.versionsOf(PROVISIONED);
    await store.run(small, { server: "a" });
    expect(await store.versionsOf(PROVISIONED)).toEqual(before);
    await store.run(content, { server });
    expect(await kinds()).toEqual([]);
  }
});

test("pruning keeps a policy that is missing or unreadable, and says that CORS falls back to the gateways' origins", async () => {
  await using store = await startStore();
  const policies = Object.fromEntries(["gone", "newer"].map((name) => [name, { policy: policy("Allow", "s3:*") }]));
  const users = anna({ policies: ["gone", "newer", "readonly"] });
  await store.run(main({ buckets: { abc: { cors: RULES.cors } }, policies, users }));
  const text = JSON.stringify(policy("Allow", "future:Action"));
  await store.users.change((all) => ({ ...all, policies: new Map([["newer", { ...all.policies.get("newer"), text }]]) }));
  const { said } = await store.run(main({ users: anna(READS) }));
  expect(await store.status(ANNA, "GET", "/abc")).toBe(403);
  expect(said).toContain("the bucket abc accepts the origins of --cors-origin");
});

test.each([undefined, ""])("by default, deleted lines end access and no rule, until they return (server: %p)", async (server) => {
  await using store = await startStore();
  const abc = { public: "read", "public-acls": "honor", lifecycle: RULES.lifecycle, quota: "1GiB" };
  const full = { buckets: { abc }, users: { ...anna(WRITES), ...bert(READS) }, "service-accounts": key() };
  await store.run(full, { server });
  await store.client.put("/abc/a", Buffer.from("a"));
  const statuses = () => Promise.all([undefined, ANNA, BERT, KEY].map((who) => store.status(who, "GET", "/abc/a")));
  const small = { buckets: { abc: {} }, users: anna() };
  expect((await store.run(small, { server })).named).toEqual(["buckets.abc.lifecycle"]);
  expect(await statuses()).toEqual([403, 403, 403, 403]);
  expect(await store.user("bert")).toEqual({ enabled: false });
  expect(Object.keys((await store.tables()).buckets.abc).sort()).toEqual(["lifecycle", "quota"]);
  await store.run(full, { server: "a machine with the older file" });
  expect(await statuses()).toEqual([403, 403, 403, 403]);
  await store.run(full, { server });
  expect(await statuses()).toEqual([200, 200, 200, 200]);
});

test("by default, a file ends only the access that it alone has given, and has not dropped before", async () => {
  await using store = await startStore();
  const buckets = { abc: {} };
  await store.users.change(addUser("carl", BERT.secretKey));
  await store.run({ buckets, users: { ...anna(READS), ...bert(READS), carl: READS } });
  await store.run({ users: bert(READS) }, { path: "other.json" });
  // This leaves the same record as a release that has withdrawn nothing by default.
  await store.run({ prune: false, buckets, users: { ...bert(READS), carl: READS } });
  await store.run({ buckets });
  expect(await Promise.all(["anna", "bert", "carl"].map(store.user))).toEqual([READS, READS, {}]);
});

test("by default, an empty or unrelated file, and another team's file of the same name, need --yes", async () => {
  await using store = await startStore();
  await store.run({ buckets: { abc: {} }, users: anna(READS) });
  for (const content of [{}, { users: bert() }]) await expect(store.run(content)).rejects.toThrow("shares no entry");
  const ofTeam = { buckets: { abc: {} }, users: bert(READS) };
  await expect(store.run(ofTeam, { path: "team/store.json" })).rejects.toThrow("both adds and drops entries");
  expect(await store.user("anna")).toEqual(READS);
  await store.run(ofTeam);
  expect(await store.user("anna")).toEqual({ enabled: false });
  await store.run({}, { yes: true });
  expect(await store.user("bert")).toEqual({ enabled: false });
});

test("by default, the start after a failed one ends the rest of the deleted access", async () => {
  await using store = await startStore();
  await store.run({ buckets: { abc: { public: "read" } } }, { server: "" });
  {
    const { client } = store.target;
    const put = client.put.bind(client);
    using _ = spyOn(client, "put").mockImplementation((name, ...rest) =>
      name === "bucket /abc" ? Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "planted")) : put(name, ...rest),
    );
    await expect(store.run({ buckets: { abc: {} } }, { server: "" })).rejects.toThrow("planted");
  }
  await store.run({ buckets: { abc: {} } }, { server: "" });
  expect((await store.tables()).buckets.abc.public).toBeUndefined();
});

test("by default, the former name of a file keeps no access in force", async () => {
  await using store = await startStore();
  const full = { buckets: { abc: { public: "read" } }, users: anna(READS) };
  await store.run(full, { path: "former.json" });
  rmSync(resolve(store.s3.root, "files", "former.json"));
  await store.run(full);
  await store.run({ buckets: { abc: {} } });
  expect([await store.user("anna"), (await store.tables()).buckets]).toEqual([{ enabled: false }, { abc: {} }]);
});

test("an empty file, as of a chart without tables, changes nothing at first, and needs --yes after the last table", async () => {
  await using store = await startStore();
  const server = "chart";
  await store.run({ buckets: { abc: {} }, users: bert(READS) }, { path: "by-hand.json" });
  await store.run({}, { server });
  expect((await provisionRegister(store.client).read()).value.file).toEndWith("by-hand.json");
  await store.run({ users: anna(READS) }, { server });
  await expect(store.run({}, { server })).rejects.toThrow("--yes");
  await store.run({}, { server, yes: true });
  await store.run({}, { server });
  expect([await store.user("anna"), await store.user("bert")]).toEqual([{ enabled: false }, READS]);
});
