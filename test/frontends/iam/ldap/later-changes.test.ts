/** What administrators are told after the directory or the gateways' settings have changed. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { providerFindings } from "../../../../src/core/doctor/providers.ts";
import { missingDirectoryReport } from "../../../../src/frontends/iam/ldap/missing-report.ts";
import { enrolling, mappedHolderCalled, personCalled, recordCalled } from "../../../../src/frontends/iam/ldap/typed-names.ts";
import { addServiceAccount, removeUser, updateServiceAccount } from "../../../../src/frontends/iam/users/changes.ts";
import { revokeSessions } from "../../../../src/frontends/iam/users/sign-ins.ts";
import { FakeDirectory } from "../../../support/fake-directory.ts";
import { GROUPS, PEOPLE } from "../../../support/slapd.ts";
import { Company, statement } from "./company.ts";

const directory = new FakeDirectory();
let company: Company;
beforeAll(async () => {
  company = await Company.start(directory.config(), directory);
});
afterAll(() => company.world.close());

test.each([
  ["before", "bert"],
  ["after", "cara"],
])("a key for a name that has passed to a new entry goes to the new person, %s the next check", async (when, name) => {
  const dn = directory.addPerson(name);
  await company.attach("group", directory.addGroup(`team-${name}`, [dn]), statement("Allow", name));
  const old = await company.keyOf(name);
  const called = async (find = personCalled) => await find(await company.users(), company.ldap.directory, `ldap=${name}`);
  const first = await called();
  directory.remove(dn);
  directory.addPerson(name);
  if (when === "after") await company.watch.check();
  expect((await called(recordCalled)).id).toBe(first.id);
  directory.isDown = true;
  const inOutage = await called();
  directory.isDown = false;
  expect(inOutage.id).toBe(first.id);

  const [person, key] = [await called(), { accessKey: `new-${name}`, secretKey: "long-enough" }];
  await company.world.changeUsers(enrolling(person), addServiceAccount(person.name, key.accessKey, key));
  await company.watch.check();
  expect([await company.writable(old, name), await company.writable(key, name)]).toEqual([[], [name]]);
});

test("policies are detached by the name of a deleted entry, unless several had that name", async () => {
  const [dora, team] = [directory.addPerson("dora", {}, `cn=Dora Falk,${PEOPLE}`), directory.addGroup("Team", [])];
  await company.attach("user", dora, statement("Allow", "dora"));
  await company.attach("group", team, statement("Allow", "team"));
  await company.keyOf("dora");
  for (const dn of [dora, team]) directory.remove(dn);
  const find = async (kind, name) => await mappedHolderCalled(await company.users(), company.ldap.directory, kind, name);
  expect([await find("user", "dora"), await find("group", "team")]).toMatchObject([{ dn: dora }, { dn: team }]);
  await expect(find("user", "team")).rejects.toThrow("has no person");
  await company.attach("group", `cn=team,ou=Old,${GROUPS}`, statement("Allow", "team"));
  await expect(find("group", "team")).rejects.toThrow("has no group");
});

test("the doctor names the gateways without a directory, if people have keys that would work", async () => {
  const other = new FakeDirectory();
  const small = await Company.start(other.config(), other);
  await using _ = { [Symbol.asyncDispose]: () => small.world.close() };
  const missing = async () => [missingDirectoryReport(await small.users(), Date.now()) ?? []].flat();
  const findings = (...reports) =>
    providerFindings({ gatewayPorts: reports.map((providers, port) => ({ host: "gateway", port, console: false, providers })) });
  expect(await missing()).toEqual([]);
  const dn = other.addPerson("erik");
  const [{ accessKey }] = [await small.keyOf("erik"), await small.keyOf("erik")];
  await small.world.changeUsers(updateServiceAccount(accessKey, { isEnabled: false }));
  expect(findings(await missing())).toMatchObject([{ kind: "ldap-missing", severity: "warning" }]);
  expect(findings([small.watch.report()], await missing())).toMatchObject([
    { kind: "ldap-missing", severity: "note", examples: [expect.stringContaining("gateway:1: It refuses 1 key.")] },
  ]);
  other.remove(dn);
  await small.watch.check();
  expect(await missing()).toEqual([]);
});

test("commands that do not apply to people say so", async () => {
  directory.addPerson("finn");
  await company.keyOf("finn");
  await expect(company.world.changeUsers(removeUser("ldap=finn"))).rejects.toThrow("only for local users");
  await expect(company.world.changeUsers(revokeSessions("ldap"))).rejects.toThrow("Give ldap=LOGIN");
});
