/** Importing the mappings and keys of an LDAP directory: from MinIO's ZIP file, and from an export of qdfs. */
import { expect, test } from "bun:test";
import { UserDirectory } from "../../../../src/frontends/iam/user-directory.ts";
import { inOrder, putPolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { decodeUsers, encodeUsers } from "../../../../src/frontends/iam/users/encoding.ts";
import { exportFile, parseExportFile } from "../../../../src/frontends/iam/users/export-file.ts";
import { deletedSinceImport, withImportNoted } from "../../../../src/frontends/iam/users/imported-entries.ts";
import { attachLdapPolicies, ldapMappings, setLdapPolicies } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { editPeople, isEntryOf } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { mergeUsers } from "../../../../src/frontends/iam/users/merge.ts";
import { NO_USERS, type Users } from "../../../../src/frontends/iam/users/model.ts";
import { POLICY, runtime } from "./fixtures.ts";
import { zip } from "./minio-zip.ts";

const CONTEXT = { nowMs: Date.UTC(2030, 0), random: runtime.random, isS3Key: () => false };
const [ANNA, STAFF, TEMPS] = ["uid=anna,dc=org", "cn=Staff,dc=org", "cn=Temps,dc=org"];
const FOUND = { loginName: "anna", dn: ANNA, entryId: "entryUUID=1", groups: [STAFF] };
const DENY = JSON.parse(POLICY.replace("Allow", "Deny"));
const UNKNOWN = { Version: "2012-10-17", Statement: [{ Effect: "Deny", Action: ["s3:Levitate"], Resource: ["arn:aws:s3:::*"] }] };

const keyOf = (parent: string, claims = {}) => ({
  parent,
  secretKey: "a-secret-key",
  status: "on",
  groups: [STAFF],
  expiration: "1970-01-01T00:00:00Z",
  claims: { "sa-policy": "inherited-policy", ...claims },
});
const LOCAL = {
  policies: { photos: JSON.parse(POLICY), barred: DENY },
  users: { anna: { secretKey: "a-secret-key", status: "enabled" } },
  groups: {},
  svcaccts: { "of-local": keyOf("anna"), "of-root": keyOf("admin") },
  user_mappings: { anna: { policy: "readwrite" } },
  group_mappings: {},
  // OpenID Connect keeps the policies of its sessions here, under a hash.
  stsuser_mappings: { Zm9vYmFy: { policy: "readwrite" } },
};
const MINIO = {
  ...LOCAL,
  svcaccts: { ...LOCAL.svcaccts, "of-anna": keyOf(ANNA, { ldapUser: ANNA, ldapUsername: "anna" }) },
  group_mappings: { [STAFF]: { policy: "photos,deleted" }, [TEMPS]: { policy: "barred" } },
  stsuser_mappings: { ...LOCAL.stsuser_mappings, "cn=J\\c3\\b6rg\\, IT,dc=org": { policy: "readonly" } },
};

function imported(file: Uint8Array, target = NO_USERS) {
  const source = parseExportFile(file, file[0] === 0x50 ? "admin" : undefined, CONTEXT.nowMs);
  const { users: all, added, leftOut } = mergeUsers(target, source.users, CONTEXT);
  const names = [...source.leftOut, ...leftOut].map((reason) => /"(.*?)"/.exec(reason)[1]);
  return { all, added, leftOut: names, warnings: source.warnings };
}

const mappingsIn = (all: Users) => Object.fromEntries(ldapMappings(all).map(({ dn, policies }) => [dn, policies.join()]));
const workingKeys = (all: Users) =>
  [...all.users.keys(), ...all.serviceAccounts.keys()].filter((key) => new UserDirectory(all).get(key, CONTEXT.nowMs));
/** What a gateway stores when the directory has confirmed anna. */
const confirmed = (all: Users, found = FOUND) =>
  editPeople((editor) => editor.update(all.ldap.people.get("ldap=anna"), found))(all, CONTEXT);

test("MinIO's mappings arrive, local users are disabled, and a person's key waits for the directory", () => {
  const { all, added, leftOut, warnings } = imported(zip(MINIO));
  expect([leftOut, added.ldapMappings, added.serviceAccounts]).toEqual([[], 3, 3]);
  expect(mappingsIn(all)).toEqual({ [STAFF]: "photos", [TEMPS]: "barred", "cn=Jörg\\, IT,dc=org": "readonly" });
  expect(all.users.get("anna")).toMatchObject({ isEnabled: false, policies: ["readwrite"] });
  expect(warnings).toEqual([expect.stringContaining('they arrive disabled: "anna"')]);
  expect(workingKeys(all)).toEqual(["s3-root", "of-root"]);
  const checked = confirmed(decodeUsers(encodeUsers(all, undefined, runtime.random), undefined, runtime.random).users);
  expect(new UserDirectory(checked).get("of-anna", 0)).toMatchObject({ name: "ldap=anna", user: { policies: ["photos"] } });
  const again = imported(zip(MINIO), checked);
  expect([again.all === checked, again.leftOut]).toEqual([true, []]);
});

test("the mappings of OpenID Connect's sessions are no sign of LDAP", () => {
  const { all, warnings } = imported(zip(LOCAL));
  expect([all.ldap, warnings, workingKeys(all)]).toEqual([undefined, [], ["anna", "s3-root", "of-local", "of-root"]]);
});

test("an export with LDAP that lacks the people's mappings is refused", () => {
  const { stsuser_mappings, ...rest } = MINIO;
  expect(() => imported(zip(rest))).toThrow("stsuser_mappings.json is missing");
});

test("keys belong to their DN, whatever name was typed", () => {
  const svcaccts = {
    loud: keyOf("UID=Anna,dc=org", { ldapUsername: "ANNA" }),
    plain: keyOf(ANNA, { ldapUsername: "anna" }),
    namesake: keyOf("uid=anna,ou=former,dc=org", { ldapUsername: "anna" }),
  };
  const { all, warnings } = imported(zip({ ...MINIO, svcaccts }));
  expect(warnings[1]).toEndWith('for these keys: "loud" of "ANNA"');
  expect(workingKeys(confirmed(all))).toEqual(["loud", "plain"]);
});

test.each([
  ["cannot be enforced", { policies: { ...MINIO.policies, barred: UNKNOWN } }, [TEMPS, "barred"]],
  [
    "depends on the DN's spelling",
    { group_mappings: { ...MINIO.group_mappings, "cn=temps,dc=org": { policy: "photos" } } },
    [TEMPS],
  ],
])("a group whose policy %s is denied everything, and the others keep theirs", (_, changed, names) => {
  const { all, leftOut } = imported(zip({ ...MINIO, ...changed }));
  expect(leftOut).toEqual(names);
  expect(mappingsIn(all)).toMatchObject({ [STAFF]: "photos", [TEMPS]: "left-out-of-the-move" });
  expect(JSON.parse(all.policies.get("left-out-of-the-move").text).Statement).toMatchObject([{ Effect: "Deny", Action: "*" }]);
});

test.each([
  ["another policy of that name", putPolicy("barred", POLICY)],
  ["other policies for that group", attachLdapPolicies({ kind: "group", dn: TEMPS }, ["readonly"])],
])("nothing of LDAP is added if a Deny cannot arrive, because the cluster has %s", (_, change) => {
  const before = change(NO_USERS, CONTEXT);
  const { all } = imported(zip(MINIO), before);
  expect(mappingsIn(all)).toEqual(mappingsIn(before));
  expect([...all.serviceAccounts.keys()]).toEqual(["of-local", "of-root"]);
});

test("a mapping that differs stops nothing else if it only allows", () => {
  const before = attachLdapPolicies({ kind: "group", dn: STAFF }, ["readonly"])(NO_USERS, CONTEXT);
  const { all, leftOut } = imported(zip(MINIO), before);
  expect(leftOut).toEqual([STAFF.toLowerCase()]);
  expect(mappingsIn(all)).toMatchObject({ [STAFF]: "readonly", [TEMPS]: "barred" });
});

test("a repeated move does not bring back a mapping that was detached", () => {
  const { users: source } = parseExportFile(zip(MINIO), "admin", 0);
  const first = withImportNoted(mergeUsers(NO_USERS, source, CONTEXT).users, source);
  const detached = setLdapPolicies({ kind: "group", dn: STAFF }, [])(first, CONTEXT);
  const { users, leftOut } = mergeUsers(detached, source, CONTEXT, deletedSinceImport(detached, source));
  expect([users === detached, leftOut]).toEqual([true, []]);
});

test("an export has the mappings and the owners of keys, but nothing of any session", () => {
  const signedIn = editPeople((editor) =>
    editor.keep(editor.add({ loginName: "bert", dn: "uid=bert", groups: [] }, false), 9e12),
  );
  const before = inOrder(signedIn)(confirmed(imported(zip(MINIO)).all), CONTEXT);
  const file = exportFile(before);
  expect(Buffer.from(file).toString()).not.toMatch(new RegExp(`${before.ldap.salt}|bert`));
  const { all, leftOut } = imported(file);
  expect([mappingsIn(all), leftOut]).toEqual([mappingsIn(before), []]);
  expect([...all.ldap.people.values()]).toMatchObject([{ ...FOUND, suspension: "unchecked" }]);
  expect(all.ldap.salt).toMatch(/^[\da-f]{64}$/);
  expect(workingKeys(all)).not.toContain("of-anna");
  expect(workingKeys(confirmed(all))).toContain("of-anna");
});

test("an imported key never goes to a later person with the same name and DN", () => {
  const moved = imported(zip(MINIO)).all;
  const successor = editPeople((editor) => editor.add({ ...FOUND, entryId: "entryUUID=2" }, false));
  const target = successor(NO_USERS, { ...CONTEXT, nowMs: CONTEXT.nowMs + 1 });
  const gone = editPeople((editor) => editor.suspend(moved.ldap.people.get("ldap=anna"), "gone"))(moved, CONTEXT);
  for (const source of [confirmed(moved), gone]) {
    const { all } = imported(exportFile(source), target);
    expect(all.serviceAccounts.get("of-anna").user).toStartWith("ldap=former=");
    expect(workingKeys(all)).not.toContain("of-anna");
  }
  // In a directory without IDs, only the age of the entry tells.
  const isOwner = (ageMs: number) =>
    isEntryOf(moved.ldap.people.get("ldap=anna"), { dn: ANNA, entryCreatedAtMs: CONTEXT.nowMs - ageMs });
  expect([isOwner(1_000), isOwner(-1_000)]).toEqual([true, false]);
});
