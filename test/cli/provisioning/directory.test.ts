/** The tables of a provisioning file for the people and groups of an LDAP directory. No directory is asked. */
import { expect, test } from "bun:test";
import { endGrantsWith } from "../../../src/frontends/iam/grants/ending.ts";
import { attachLdapPolicies } from "../../../src/frontends/iam/users/ldap-mappings.ts";
import { provisionDrift } from "../../../src/host/provisioning/compare.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { declare, startProvisioned } from "./store.ts";

const DESIGN = "cn=Design,ou=Groups,dc=example,dc=org";
const ANNA = "uid=anna,ou=People,dc=example,dc=org";
const DENY = JSON.stringify({ Statement: { Effect: "Deny", Action: "s3:DeleteObject", Resource: "*" } });
const BASE = `[buckets.abc]\n[policies.no-deletes]\npolicy = '${DENY}'\n`;
const group = (fields: string, dn = DESIGN) => `[ldap-groups."${dn}"]\n${fields}\n`;
const user = (fields: string) => `[ldap-users."${ANNA}"]\n${fields}\n`;

async function startStore() {
  const store = await startProvisioned();
  const mapped = async () =>
    Object.fromEntries((await store.users.directory()).mappings.map(({ dn, policies }) => [dn, policies]));
  return { ...store, mapped };
}

test("a file attaches policies and grants, says who gains, and is equal to its export and to another spelling", async () => {
  await using store = await startStore();
  await store.apply(BASE);
  await store.client.put("/abc/file", Buffer.from("content"));
  const text = BASE + group('write = ["abc"]') + user('policies = ["readonly"]');
  expect(await store.start(text)).toContain(`(the members of ${DESIGN}) gains access to the bucket abc`);
  expect(await store.mapped()).toEqual({ [DESIGN]: ["write-abc"], [ANNA]: ["readonly"] });
  expect(await store.apply(text)).toBe("");
  expect(await store.apply(text.replace(DESIGN, "CN=design, OU=groups, DC=example, DC=org"))).toBe("");
  const exported = await store.exported();
  expect(exported.tables["ldap-groups"]).toEqual({ [DESIGN.toLowerCase()]: { write: ["abc"] } });
  expect(await store.apply(exported.text)).toBe("");
});

test("a deleted table ends the access of a directory entry, except for a Deny, and a start gives it back", async () => {
  await using store = await startStore();
  const text = BASE + group('read = ["abc"]\npolicies = ["no-deletes", "readwrite"]') + user('policies = ["readonly"]');
  await store.start(text);
  const said = await store.start(BASE);
  expect(await store.mapped()).toEqual({ [DESIGN]: ["no-deletes"] });
  expect(said.match(/no longer states/g)).toHaveLength(1);
  expect(said).toContain("because of the Deny in no-deletes");
  await store.start(text);
  expect(await store.mapped()).toEqual({ [DESIGN]: ["no-deletes", "read-abc", "readwrite"], [ANNA]: ["readonly"] });
});

test("an entry without rights is no difference, and can get rights again", async () => {
  await using store = await startStore();
  await store.start(user('policies = ["readonly"]'));
  await store.start(user("policies = []"));
  expect(await store.mapped()).toEqual({});
  expect(await store.apply(user("policies = []"))).toBe("");
  expect((await provisionDrift(store.client, runtime))?.differences).toEqual([]);
  await store.start(user('policies = ["writeonly"]'));
  expect(await store.mapped()).toEqual({ [ANNA]: ["writeonly"] });
});

test("deleting a bucket ends a directory entry's grant, unless a file declares it", async () => {
  await using store = await startStore();
  await store.apply(BASE + group('read = ["abc"]'));
  await store.users.change(attachLdapPolicies({ kind: "user", dn: ANNA }, ["read-abc"]));
  await endGrantsWith(store.client, runtime, "abc", "test", "deletion")({});
  expect(await store.mapped()).toEqual({ [DESIGN]: ["read-abc"] });
});

test("mistakes in the tables of the directory name their line", async () => {
  for (const table of ["[ldap-groups.design]", '[ldap-users."ldap=anna"]'])
    expect(() => declare(table)).toThrow("must be a whole DN");
  expect(() => declare(group("") + group("", DESIGN.toLowerCase()))).toThrow(/store.toml:3: .* the same DN/);
  expect(() => declare(group("absent = true"))).toThrow("the directory decides who exists");
  expect(() => declare(group("enabled = false"))).toThrow('an LDAP group has no field "enabled"');
  await using store = await startStore();
  await expect(store.apply(group('policies = ["missing"]'))).rejects.toThrow(`store.toml:2: ldap-groups."${DESIGN}".policies`);
});
