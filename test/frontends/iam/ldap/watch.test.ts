/** The check that keeps sessions and keys in line with the directory. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import { DAY_MS } from "../../../../src/core/base/units.ts";
import { providerFindings } from "../../../../src/core/doctor/providers.ts";
import { DirectoryFailure } from "../../../../src/frontends/iam/ldap/connection.ts";
import { DirectoryWatch } from "../../../../src/frontends/iam/ldap/watch.ts";
import { addServiceAccount } from "../../../../src/frontends/iam/users/changes.ts";
import { exportFile, parseExportFile } from "../../../../src/frontends/iam/users/export-file.ts";
import { attachLdapPolicies, detachLdapPolicies, mappingOf } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { editPeople, personOfEntry } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { serviceAccountsOf } from "../../../../src/frontends/iam/users/model.ts";
import { ldapMetrics } from "../../../../src/frontends/s3/ldap-metrics.ts";
import { FakeDirectory } from "../../../support/fake-directory.ts";
import { GROUPS, PEOPLE } from "../../../support/slapd.ts";
import { Company, statement, variable } from "./company.ts";
import { storePerson } from "./stored-person.ts";

const directory = new FakeDirectory();
let company: Company;
let count = 0;
beforeAll(async () => {
  company = await Company.start(directory.config(), directory);
});
afterEach(() => Object.assign(directory, { isDown: false, onSearch: () => {} }));
afterAll(() => company.world.close());

/** A new person with a group of their own, a session, a share link and a key. */
async function employee(more = {}) {
  const name = `person${++count}`;
  const dn = directory.addPerson(name, more);
  const group = directory.addGroup(`of-${name}`, [dn]);
  await company.attach("group", group, statement("Allow", "shared"), statement("Allow", `home/${variable("ldap:username")}`));
  const [session, key] = [await company.signIn(name), await company.keyOf(name)];
  const working = async () => {
    const link = await company.world.send(session, { method: "PUT", path: "/files/shared/a", presignedAt: new Date() });
    const [ofSession, ofKey] = [await company.writable(session, "shared"), await company.writable(key, "shared")];
    return [ofSession.length > 0 && "session", link.status === 200 && "link", ofKey.length > 0 && "key"].filter(Boolean).join();
  };
  return { name, dn, group, key, working };
}

const ALL = "session,link,key";
const ticks = (ms: number) => String((BigInt(ms) + 11_644_473_600_000n) * 10_000n);
const today = Math.floor(Date.now() / DAY_MS);

test.each([
  ["employeeType", "former"],
  ["userAccountControl", "514"],
  ["accountExpires", ticks(Date.now() - 1_000)],
  ["pwdAccountLockedTime", "000001010000Z"],
  ["pwdEndTime", "20200101000000Z"],
  ["pwdStartTime", "29990101000000Z"],
  ["shadowExpire", String(today - 1)],
  ["nsAccountLock", "TRUE"],
  ["krbPrincipalExpiration", "20200101000000Z"],
])("%s %s ends sessions and links, and suspends keys until it is undone", async (attribute, value) => {
  const { dn, working } = await employee();
  directory.set(dn, { [attribute]: value });
  await company.watch.check();
  expect(await working()).toBe("");
  directory.set(dn, { [attribute]: undefined });
  await company.watch.check();
  expect(await working()).toBe("key");
});

test("a lockout after wrong passwords and an account that never expires end nothing, and a check without news stores nothing", async () => {
  const { dn, working } = await employee();
  const { serial } = await company.users();
  for (const harmless of [
    { userAccountControl: "66048", accountExpires: "0", pwdAccountLockedTime: "20200101000000Z", shadowExpire: "-1" },
    { accountExpires: "9223372036854775807", shadowExpire: String(today + 2), nsAccountLock: "false" },
    { accountExpires: ticks(Date.now() + DAY_MS), pwdEndTime: "29990101000000Z", pwdStartTime: "20200101000000Z" },
  ]) {
    directory.set(dn, harmless);
    await company.watch.check();
  }
  expect([await working(), (await company.users()).serial, company.watch.problem]).toEqual([ALL, serial, undefined]);
});

test("leaving a group takes its rights away, and joining one brings its Deny", async () => {
  const [leaver, joiner] = [await employee(), await employee()];
  directory.set(leaver.group, { member: [] });
  await company.attach("group", directory.addGroup("barred", [joiner.dn]), statement("Deny", "shared"));
  await company.watch.check();
  expect([await leaver.working(), await joiner.working()]).toEqual(["", ""]);
});

test.each([
  ["entryUUID", (digit: string) => ({ entryUUID: digit.repeat(36) })],
  ["objectGUID", (digit: string) => ({ entryUUID: undefined, objectGUID: `f${digit}`.repeat(16) })],
])("keys follow the %s through a renaming, and never pass to a later person of the name", async (_, id) => {
  const { name, dn, group, key, working } = await employee(id("1"));
  const moved = directory.set(`cn=moved ${name},${PEOPLE}`, { ...directory.remove(dn), uid: `new-${name}` });
  directory.set(group, { member: [moved] });
  await company.watch.check();
  expect(await working()).toBe(ALL);
  expect(await company.writable(key, `home/${name}`, `home/new-${name}`)).toEqual([`home/new-${name}`]);

  directory.remove(moved);
  directory.addPerson(`new-${name}`, id("2"), moved);
  expect(await company.writable(await company.signIn(`new-${name}`), "shared")).toEqual(["shared"]);
  expect(await working()).toBe("");
  await company.watch.check();
  const users = await company.users();
  expect([await working(), serviceAccountsOf(users, `ldap=new-${name}`), users.serviceAccounts.has(key.accessKey)]).toEqual([
    "",
    [],
    true,
  ]);
});

test.each(["user", "group"] as const)("a %s with another DN keeps a Deny until it is detached, but no Allow", async (kind) => {
  const name = `moving-${kind}`;
  const dn = directory.addPerson(name);
  const group = directory.addGroup(name, [], { memberUid: name, entryUUID: crypto.randomUUID() });
  const everybody = directory.addGroup(`all-${name}`, [], { memberUid: [name, `peer-${kind}`] });
  await company.attach("group", everybody, statement("Allow", "shared"), statement("Allow", "barred"));
  const holder = { kind, dn: kind === "user" ? dn : group };
  const policy = await company.attach(kind, holder.dn, statement("Deny", "barred"), statement("Allow", "own"));
  await company.watch.check();
  directory.set(`cn=renamed ${name},${kind === "user" ? PEOPLE : GROUPS}`, directory.remove(holder.dn));
  // The person has never signed in, and no check has seen the new DN.
  const session = await company.signIn(name);
  expect(await company.writable(session, "shared", "barred", "own")).toEqual(["shared"]);
  const key = await company.keyOf(name);
  await company.watch.check();
  expect(await company.writable(key, "shared", "barred", "own")).toEqual(["shared"]);
  directory.addPerson(`peer-${kind}`);
  expect(await company.writable(await company.signIn(`peer-${kind}`), "barred")).toEqual(["barred"]);

  const stored = await company.users();
  const { users: exported } = parseExportFile(exportFile(stored), undefined, Date.now());
  expect(mappingOf(exported, holder).bindings).toEqual([{ policy, entryId: expect.stringContaining("entryUUID=") }]);
  expect(exported.ldap.people.get(`ldap=${name}`).groupIds).toHaveLength(1);
  await company.world.changeUsers(detachLdapPolicies(holder, [policy]));
  expect(await company.writable(key, "barred")).toEqual(["barred"]);
});

test("who leaves a group loses its Deny, and a group that is created anew keeps its policies", async () => {
  const { dn, working } = await employee();
  const group = directory.addGroup("on probation", [dn], { entryUUID: crypto.randomUUID() });
  await company.attach("group", group, statement("Deny", "shared"));
  for (const [change, expected] of [
    [{}, ""],
    [{ member: [] }, ALL],
    [{ member: [dn], entryUUID: crypto.randomUUID() }, ""],
  ]) {
    directory.set(group, change);
    await company.watch.check();
    expect(await working()).toBe(expected);
  }
});

test("a later person with the same DN gets only the Deny of the earlier one, until a policy is attached again", async () => {
  const holder = { kind: "user", dn: directory.addPerson("smith") } as const;
  const policy = await company.attach("user", holder.dn, statement("Allow", "own"), statement("Deny", "barred"));
  await company.watch.check();
  expect(await company.writable(await company.signIn("smith"), "own")).toEqual(["own"]);
  directory.addPerson("smith");
  expect((await company.signIn("smith")).outcome).toMatch(new RegExp(`^AccessDenied.*earlier entry with the same DN: ${policy}`));
  await company.attach("user", holder.dn, statement("Allow", "shared"), statement("Allow", "barred"));
  const session = await company.signIn("smith");
  await company.watch.check();
  expect(await company.writable(session, "own", "shared", "barred")).toEqual(["shared"]);
  await company.world.changeUsers(detachLdapPolicies(holder, [policy]), attachLdapPolicies(holder, [policy]));
  await company.watch.check();
  expect(await company.writable(session, "own", "shared", "barred")).toEqual(["own", "shared"]);
});

test("without an ID, keys come back with the same entry, but not with a newer one", async () => {
  const { dn, working } = await employee({ entryUUID: undefined, createTimestamp: "20200101000000Z" });
  for (const [createTimestamp, expected] of [
    ["20200101000000Z", "key"],
    ["29990101000000Z", ""],
  ]) {
    const attributes = directory.remove(dn);
    await company.watch.check();
    expect(await working()).toBe("");
    directory.set(dn, { ...attributes, createTimestamp });
    await company.watch.check();
    expect(await working()).toBe(expected);
  }
});

test("a namesake does not stop a person's keys, and nobody gets a folder by taking a name that is in use", async () => {
  const [holder, taker] = [await employee(), await employee()];
  directory.set(taker.dn, { uid: holder.name });
  await company.watch.check();
  expect([await holder.working(), await taker.working()]).toEqual([ALL, ""]);
});

test("an imported person gets the ID of their entry, or joins the record that has it", async () => {
  const stored = await employee();
  const fresh = directory.addPerson("Moved");
  directory.set(stored.group, { member: [stored.dn, fresh] });
  for (const [dn, loginName, folder] of [
    [fresh, "MOVED", "home/Moved"],
    [stored.dn, stored.name, `home/${stored.name}`],
  ]) {
    const key = { accessKey: `moved-${loginName}`, secretKey: "long-enough" };
    const addKey = (all, context) => addServiceAccount(personOfEntry(all, { dn }).name, key.accessKey, key)(all, context);
    await company.world.changeUsers(storePerson({ loginName, dn, groups: [], suspension: "unchecked" }), addKey);
    expect(await company.writable(key, folder)).toEqual([]);
    await company.watch.check();
    expect(await company.writable(key, folder)).toEqual([folder]);
    const records = [...(await company.users()).ldap.people.values()].filter((one) => one.dn === dn);
    expect(records).toMatchObject([{ entryId: expect.stringContaining("entryUUID=") }]);
  }
  expect(await stored.working()).toBe(ALL);
});

test("a truncated search takes nothing away and gives nothing, and does not stop the check of others", async () => {
  const [staying, denied, leaver] = [await employee(), await employee(), await employee()];
  await company.attach("group", directory.addGroup("denied", [denied.dn]), statement("Deny", "shared"));
  await company.watch.check();
  directory.set(leaver.group, { member: [] });
  directory.onSearch = ({ base, filter }) => {
    if (base === GROUPS && [staying, denied].some(({ dn }) => filter.includes(dn)))
      throw new DirectoryFailure("It is truncated.", 4);
  };
  await company.watch.check();
  expect([await staying.working(), await denied.working(), await leaver.working()]).toEqual([ALL, "", ""]);
  expect(company.watch.problem).toBe("It is truncated.");
});

test("a base DN that cannot be read, or a refused search for IDs, means neither that people nor that groups are gone", async () => {
  const { dn, working } = await employee();
  for (const base of [PEOPLE, GROUPS]) {
    directory.remove(base);
    await company.watch.check();
    directory.set(base, {});
    expect([await working(), company.watch.problem]).toEqual([ALL, `There is no entry ${base}.`]);
  }
  directory.set(dn, { uid: "renamed" });
  directory.onSearch = ({ filter }) => filter.includes("entryUUID") && Promise.reject(new DirectoryFailure("It is refused.", 11));
  await company.watch.check();
  expect([await working(), company.watch.problem]).toEqual([ALL, "It is refused."]);
});

test("while the directory is down, sign-ins fail, keys work, and the doctor and a metric say so", async () => {
  const { name, working } = await employee();
  const findings = (...reports) =>
    providerFindings({
      gatewayPorts: reports.map((report, port) => ({ host: "gateway", port, console: false, providers: [report] })),
    });
  await company.watch.check();
  expect(findings(company.watch.report(), company.watch.report())).toEqual([]);
  expect(findings(company.watch.report(), { ...company.watch.report(), fingerprint: "other" })).toMatchObject([
    { kind: "ldap-differs" },
  ]);
  expect(ldapMetrics(company.watch)).toContain("\nqdfs_ldap_check_failed 0\n");
  directory.isDown = true;
  await company.watch.check();
  expect([await working(), (await company.signIn(name)).outcome]).toEqual([ALL, expect.stringMatching(/^ServiceUnavailable/)]);
  expect(findings(company.watch.report())).toMatchObject([
    { kind: "ldap-problem", examples: [expect.stringMatching(/Last complete check: 2.*connection was refused/)] },
  ]);
  expect(ldapMetrics(company.watch)).toContain("\nqdfs_ldap_check_failed 1\n");
});

test("a slow check does not undo what another gateway has found meanwhile", async () => {
  const { dn, working } = await employee();
  directory.addGroup("news", [dn]);
  directory.onSearch = async ({ base, filter }) => {
    if (base !== GROUPS || !filter.includes(dn)) return;
    directory.onSearch = () => {};
    directory.remove(dn);
    await new DirectoryWatch(company.ldap).check();
  };
  await company.watch.check();
  expect(await working()).toBe("");
});

test("a person is forgotten once they have neither a key nor a session", async () => {
  const [{ name }, visitor] = [await employee(), { loginName: "visitor", dn: directory.addPerson("visitor"), groups: [] }];
  await company.world.changeUsers(storePerson(visitor));
  await company.attach("user", directory.addPerson("guest"), statement("Allow", "shared"));
  await company.signIn("guest");
  for (const _ of [1, 2]) await company.watch.check();
  const namesIn = ({ ldap }) => ["visitor", "guest", name].filter((one) => ldap.people.has(`ldap=${one}`));
  expect(namesIn(await company.users())).toEqual(["guest", name]);
  const later = { nowMs: Date.now() + 15 * DAY_MS };
  expect(namesIn(editPeople((editor) => editor.forgetUnused())(await company.users(), later))).toEqual([name]);
});

test("checks begin at once, and follow each other within 40 s, also while the directory is down", async () => {
  const [clock, delays] = [{ wallMs: Date.now, monotonicMs: () => 0 }, []];
  let next = Promise.withResolvers();
  const after = (ms, run) => {
    delays.push(ms);
    next.resolve(run);
    return () => {};
  };
  const { config, source, writer, directory: asked } = company.ldap;
  const watch = new DirectoryWatch({
    config,
    source,
    writer,
    directory: asked,
    runtime: { clock, log: company.ldap.runtime.log, timers: { after } },
  });
  watch.start();
  for (const isDown of [true, true, false, false]) {
    const run = await next.promise;
    next = Promise.withResolvers();
    directory.isDown = isDown;
    if (delays.length < 4) run();
  }
  watch.stop();
  expect([delays, watch.problem]).toEqual([[40_000, 10_000, 40_000, 40_000], undefined]);
});
