/** The directory client against a real OpenLDAP. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { LdapConfig } from "../../../../src/frontends/iam/ldap/config.ts";
import { Directory } from "../../../../src/frontends/iam/ldap/directory.ts";
import { GROUPS, HAS_SLAPD, PEOPLE, passwordOf, Slapd } from "../../../support/slapd.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";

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
    expect(await directory({ tls }).accepts(dn, passwordOf("anna"))).toBe(true);
    for (const wrong of ["", "wrong"]) expect(await directory({ tls }).accepts(dn, wrong)).toBe(false);
  });

  test.each(["ldaps", "starttls"] as const)("%s refuses an unknown certificate and one for another host", async (tls) => {
    await expect(directory({ tls, authorities: [] }).probe()).rejects.toThrow(/self.signed/);
    await expect(directory({ tls, host: "localhost" }).probe()).rejects.toThrow(/does not match/);
    await directory({ tls, authorities: [], skipsVerify: true }).probe();
  });
});
