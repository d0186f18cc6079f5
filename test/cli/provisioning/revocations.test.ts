/** A file neither undoes a revocation silently, nor seems to make one that it does not make. */
import { expect, test } from "bun:test";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { parseSource } from "../../../src/cli/provisioning/source.ts";
import { provisionProblems } from "../../../src/frontends/buckets/provision-record.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { stillDeclared } from "../../../src/frontends/iam/users/still-declared.ts";
import { type ApplyOptions, applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { LONG } from "../../support/long.ts";
import { ANNA, declare, SECRETS, startProvisioned } from "./store.ts";

type Store = Awaited<ReturnType<typeof startProvisioned>>;
const user = (name: string, more = "") => `[users.${name}]\nsecret-key-env = "ANNA_SECRET"\n${more}\n`;
const KEY = '[service-accounts.key]\nuser = "anna"\nsecret-key-env = "KEY_SECRET"\n';

async function warningsOf({ target }: Store, text: string, options: ApplyOptions = {}, name = "store.toml") {
  const declaration = parseDeclaration(parseSource(text, name, "."), { env: SECRETS });
  return (await applyDeclaration(target, declaration, options)).warnings;
}

test("the command and its dry run name each key that they reset, and a start resets none", async () => {
  await using store = await startProvisioned();
  const file = (members: string) =>
    `${user("anna")}${user("left")}${user("paused", "enabled = true")}${KEY}[groups.team]\nmembers = [${members}]`;
  expect(await warningsOf(store, file('"anna"'))).toEqual([]);
  await warningsOf(store, "[buckets.other]", {}, "other.toml");
  const revoked = await store.users.change(
    changes.setUserSecret("anna", "another-secret"),
    changes.removeUser("left"),
    changes.setUserEnabled("paused", false),
    changes.removeServiceAccount("key"),
    changes.removeFromGroup("team", ["anna"]),
  );
  expect(await stillDeclared(store.client, revoked)).toEqual(Array(4).fill(expect.stringContaining("store.toml still declares")));
  expect(await store.start(file('"anna"'))).toBe("");
  for (const dryRun of [true, false])
    expect(await warningsOf(store, file('"anna", "paused"'), { dryRun })).toEqual([
      expect.stringMatching(
        /for users.anna.secret-key, users.left, users.paused.enabled and service-accounts.key. .*--if-changed/,
      ),
    ]);
});

test("what the file itself has taken away and gives again is no undone revocation", async () => {
  await using store = await startProvisioned();
  const full = user("anna", 'enabled = true\nread = ["abc"]');
  const texts = [
    full,
    user("anna", "enabled = false\nread = []"),
    full,
    user("anna", "absent = true"),
    full,
    "",
    full,
    full.replace("ANNA", "BERT"),
    "",
  ];
  for (const text of texts)
    expect((await warningsOf(store, `prune = true\n[buckets.abc]\n${text}`)).join()).not.toContain("undoes");
  expect(await stillDeclared(store.client, await store.users.change(changes.removeUser("anna")))).toEqual([]);
});

test("at a start, changes that wait for --yes hold back neither a removal nor the end of another rule", async () => {
  await using store = await startProvisioned();
  const rule = (ID: string, Days: number) => ({ ID, Status: "Enabled", Filter: { Prefix: ID }, Expiration: { Days } });
  const file = (more: string, ...Rules: object[]) =>
    `prune = true\n[buckets.abc]\nlifecycle = '${JSON.stringify({ Rules })}'\n${more}`;
  const settings = async () => (await store.exported()).tables.buckets.abc;
  await store.start(file(`public = "read"\n${user("anna", 'read = ["abc"]')}${user("bert")}`, rule("a", 30), rule("b", 30)));
  for (const content of ["old", "new"]) await store.ok("PUT", "/abc/a", content);
  const edited = file('trash = "off"\n[users.bert]\nabsent = true', rule("a", 1));
  for (const _ of ["first start", "second start"]) {
    expect(await store.start(edited)).toContain("--yes`. The changes that need no --yes are applied");
    expect([await store.status(ANNA, "GET", "/abc/a"), await store.status(undefined, "GET", "/abc/a")]).toEqual([403, 403]);
    expect((await store.users.list()).users).toMatchObject([{ name: "anna", isEnabled: false }]);
    expect(await settings()).toEqual({ lifecycle: { Rules: [rule("a", 30)] } });
    expect(await provisionProblems(store.client)).toHaveLength(1);
  }
  await store.apply(edited, { yes: true });
  expect(await store.start(edited)).toBe("");
  expect(await settings()).toEqual({ trash: "off", lifecycle: { Rules: [rule("a", 1)] } });
});

test("absent = true says when it misses its entry, and is quiet when it has removed one", async () => {
  await using store = await startProvisioned();
  const absent = async (table: string) => (await warningsOf(store, `[${table}]\nabsent = true`, {}, table)).join();
  expect(await absent("users.former")).toBe("");
  await store.apply(user("anna") + KEY);
  await store.users.add("manual");
  expect(await absent("users.ana")).toContain("[users.ana] removes nothing");
  for (const _ of ["first run", "second run"]) {
    expect(await absent("users.Anna")).toContain("The user anna stays: its table is [users.anna]");
    expect(await absent("users.key")).toContain("its table is [service-accounts.key]");
    expect(await absent("users.manual")).toBe("");
  }
});

test("a store warns of a file that would not start its replacement", async () => {
  await using old = await startProvisioned({ isSecure: true });
  await using fresh = await startProvisioned({ isSecure: true });
  await old.ok("PUT", "/uploads");
  const text = `${user("anna", 'read = ["uploads/a"]\npolicies = ["readonly"]')}[buckets.abc]
policy.Statement = [{ Effect = "Deny", Principal.AWS = ["bert", "s3-of-up"], Action = "s3:PutObject", Resource = "arn:aws:s3:::abc/*" }]
${user("bert")}`;
  for (const _ of ["first start", "second start"]) expect(await old.start(text)).toContain("relies on [buckets.uploads], which");
  expect(await old.start(text, { buckets: [{ name: "uploads" }] })).toBe("");
  await expect(fresh.start(text)).rejects.toThrow('there is no bucket called "uploads"');
  expect(await fresh.start(`${text}[buckets.uploads]`)).toBe("applied 4 changes from QDFS_PROVISION_TEXT");
  expect(await warningsOf(fresh, user("carl", 'read = ["uploads"]'), {}, "second.toml")).toEqual([]);
  expect(await old.start(`${text}absent = true\n[buckets.uploads]`)).toContain("relies on [users.bert], which");
});

test.if(LONG)(
  "the command names a policy that was changed by hand, and the user who regains access through an edited list",
  async () => {
    await using store = await startProvisioned();
    const policy = (Action: string) => JSON.stringify({ Statement: [{ Effect: "Allow", Action, Resource: "*" }] });
    const file = (action: string, more = "") =>
      `[policies.own]\npolicy = '${policy(action)}'\n${user("anna", `policies = ["readonly", "writeonly"${more}]`)}`;
    for (const action of ["s3:GetObject", "s3:*"]) expect(await warningsOf(store, file(action))).toEqual([]);
    await store.users.change(changes.putPolicy("own", policy("s3:GetObject")), changes.setPolicies({ user: "anna" }, []));
    for (const path of ["/abc", "/abc/a"]) await store.ok("PUT", path);
    const { warnings, access } = await applyDeclaration(store.target, declare(file("s3:*", ', "own"')));
    expect(warnings.join()).toContain("changed in the store for policies.own.policy.");
    expect(access.gains).toContainEqual(expect.objectContaining({ who: [{ kind: "user", name: "anna" }], buckets: ["abc"] }));
  },
);
