/** The directory client and the check of people, against a real OpenLDAP. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { USERS } from "../../../../src/core/base/register-name.ts";
import { USERS_BYTES_MAX } from "../../../../src/core/limits.ts";
import type { LdapConfig } from "../../../../src/frontends/iam/ldap/config.ts";
import { Directory } from "../../../../src/frontends/iam/ldap/directory.ts";
import { addServiceAccount, inBatch, putPolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { attachLdapPolicies } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { editPeople } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { GROUPS, HAS_SLAPD, PEOPLE, passwordOf, Slapd } from "../../../support/slapd.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { Company, documentOf, statement } from "./company.ts";

const newDirectory = temporaryDirs();

describe.if(HAS_SLAPD)("OpenLDAP", () => {
  let slapd: Slapd;
  const directory = (more: Partial<LdapConfig> = {}) => new Directory(slapd.config(more), { wallMs: Date.now });
  beforeAll(async () => {
    slapd = await Slapd.start(newDirectory());
    await slapd.addGroup("design", [await slapd.addPerson("anna")]);
  });
  afterAll(() => slapd.stop());

  test.each(["ldaps", "starttls", "off"] as const)("a person is found and signs in with the TLS setting %s", async (tls) => {
    const dn = `uid=anna,${PEOPLE}`;
    const found = await directory({ tls }).lookUp("ANNA");
    expect(found).toMatchObject({ loginName: "anna", dn, groups: [`cn=design,${GROUPS}`], suspension: undefined });
    expect(found?.entryId).toMatch(/^entryUUID=[\da-f-]{36}$/);
    const groupId = await directory({ tls }).searching((searches) => searches.idAt({ kind: "group", dn: found.groups[0] }));
    expect([groupId, found.groupIds]).toEqual([expect.stringMatching(/^entryUUID=/), [groupId]]);
    expect(await directory({ tls }).accepts(dn, passwordOf("anna"))).toBe(true);
    for (const wrong of ["", "wrong"]) expect(await directory({ tls }).accepts(dn, wrong)).toBe(false);
  });

  test("a DN that does not exist, or that the schema does not allow, has no ID and is no failure", async () => {
    for (const dn of [`uid=nobody,${PEOPLE}`, `mistyped=anna,${PEOPLE}`])
      expect(await directory().searching((searches) => searches.idAt({ kind: "user", dn }))).toBeUndefined();
  });

  test.each(["ldaps", "starttls"] as const)("%s refuses an unknown certificate and one for another host", async (tls) => {
    await expect(directory({ tls, authorities: [] }).probe()).rejects.toThrow(/self.signed/);
    await expect(directory({ tls, host: "localhost" }).probe()).rejects.toThrow(/does not match/);
    await directory({ tls, authorities: [], skipsVerify: true }).probe();
  });
});

test.if(HAS_SLAPD)("concurrent searches get all their results from a directory that limits only each page", async () => {
  const slapd = await Slapd.start(newDirectory(), "", "size.soft=250 size.hard=250 size.prtotal=unlimited");
  try {
    const dn = await slapd.addPerson("anna");
    await slapd.asAdmin(async (client) => {
      for (let at = 0; at < 600; at++)
        await client.add(`cn=g${at},${GROUPS}`, { objectClass: "groupOfNames", cn: `g${at}`, member: dn });
    });
    const found = await new Directory(slapd.config(), { wallMs: Date.now }).searching(async (searches) => {
      const account = await searches.accountNamed("anna");
      return await Promise.all([1, 2, 3].map(() => searches.groupsOf(account)));
    });
    expect(found.map(({ length }) => length)).toEqual([600, 600, 600]);
  } finally {
    await slapd.stop();
  }
});

describe.if(HAS_SLAPD)("5,000 people and 500 groups in an OpenLDAP that returns at most 500 entries", () => {
  const names = Array.from({ length: 5_000 }, (_, at) => `p${at}`);
  const dnOf = (name: string) => `uid=${name},${PEOPLE}`;
  const groupOf = (number: number) => `cn=g${number},${GROUPS}`;
  const keyOf = (name: string) => ({ accessKey: `key-of-${name}`, secretKey: createHash("sha1").update(name).digest("hex") });
  const working = async (...some: string[]) =>
    (
      await Promise.all(some.map(async (name) => ((await company.writable(keyOf(name), "shared")).length > 0 ? name : [])))
    ).flat();
  let slapd: Slapd;
  let company: Company;

  // Everybody is in 10 groups, and p0 in all of them.
  beforeAll(async () => {
    const people = names.map(
      (name) =>
        `dn: ${dnOf(name)}\nobjectClass: inetOrgPerson\ncn: ${name}\nsn: ${name}\nuid: ${name}\nuserPassword: ${passwordOf(name)}`,
    );
    const groups = Array.from({ length: 500 }, (_, number) => {
      const members = names.filter((_, at) => at === 0 || at % 50 === number % 50).map((name) => `member: ${dnOf(name)}`);
      return `dn: ${groupOf(number)}\nobjectClass: groupOfNames\ncn: g${number}\n${members.join("\n")}`;
    });
    slapd = await Slapd.start(newDirectory(), [...people, ...groups].join("\n\n"));
    company = await Company.start(slapd.config({ tls: "starttls" }));
    await company.world.changeUsers(
      editPeople((editor) => {
        for (const name of names) editor.add({ loginName: name, dn: dnOf(name), groups: [] }, false);
      }),
      putPolicy("shared", documentOf(statement("Allow", "shared"))),
      inBatch([
        ...groups.map((_, number) =>
          attachLdapPolicies({ kind: "group", dn: groupOf(number) }, number < 50 ? ["shared"] : ["readonly"]),
        ),
        ...names.map((name) => addServiceAccount(`ldap=${name}`, keyOf(name).accessKey, keyOf(name))),
      ]),
    );
  });
  afterAll(() => Promise.all([company.world.close(), slapd.stop()]));

  test("one check finds the IDs and groups of all, who fill less than a quarter of the register", async () => {
    const { serial } = await company.users();
    await company.watch.check();
    expect((await company.users()).serial - serial).toBeLessThan(20);
    const people = [...(await company.users()).ldap.people.values()];
    expect(company.watch.problem).toBeUndefined();
    expect(people.filter(({ entryId, groups }) => entryId !== undefined && groups.length === 10)).toHaveLength(4_999);
    expect(people.find(({ loginName }) => loginName === "p0").groups).toHaveLength(500);
    expect((await company.world.served.client.head(USERS)).sizeBytes).toBeLessThan(USERS_BYTES_MAX / 4);
    expect(await company.writable(await company.signIn("p4999"), "shared")).toEqual(["shared"]);
  });

  test("leavers lose their access although the groups of somebody else exceed the limit", async () => {
    await slapd.addGroup("one too many", [dnOf("p0")]);
    await slapd.remove(dnOf("p1"));
    await slapd.modify(dnOf("p2"), "replace", "pwdAccountLockedTime", "000001010000Z");
    await slapd.modify(dnOf("p3"), "replace", "pwdEndTime", "20200101000000Z");
    await slapd.modify(groupOf(49), "delete", "member", dnOf("p4999"));
    await slapd.remove(dnOf("p5"));
    await slapd.addPerson("p5");
    await slapd.asAdmin((client) => client.modifyDN(dnOf("p6"), "uid=renamed"));
    await slapd.modify(groupOf(6), "add", "member", dnOf("renamed"));
    await company.watch.check();
    expect(await working("p0", "p1", "p2", "p3", "p4", "p5", "p6", "p4999")).toEqual(["p0", "p4", "p6"]);
    expect(company.watch.problem).toContain("size limit");
    expect((await company.signIn("p0")).outcome).toStartWith("ServiceUnavailable");
  });

  test("a connection that has broken does not go on anonymously", async () => {
    const searching = company.ldap.directory.searching(async (searches) => {
      await slapd.stop();
      await slapd.resume();
      return await searches.accountsNamed(["p4"]);
    });
    await expect(searching).rejects.toThrow("the connection was closed");
  });
});
