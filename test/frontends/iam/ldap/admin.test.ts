/** The handlers of `mc idp ldap`, without the encryption of their bodies. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { ROOT_USER } from "../../../../src/frontends/iam/users/changes.ts";
import { describeDifferences } from "../../../../src/frontends/iam/users/differences.ts";
import { asAdminError } from "../../../../src/frontends/s3/admin/admin-error.ts";
import { ROUTES } from "../../../../src/frontends/s3/admin/routes.ts";
import { parseRequest } from "../../../../src/frontends/s3-protocol/request.ts";
import { FakeDirectory } from "../../../support/fake-directory.ts";
import { GROUPS, PEOPLE } from "../../../support/slapd.ts";
import { Company } from "./company.ts";

const directory = new FakeDirectory();
const [anna, bert] = [directory.addPerson("anna", {}, `cn=Ä\\, Anna,${PEOPLE}`), directory.addPerson("bert")];
const ANNA_IN_MINIO = `cn=\\c3\\84\\, Anna,${PEOPLE}`;
const staff = directory.addGroup("staff", [anna, bert]);
const { random } = realRuntime("quiet");
let company: Company;
beforeAll(async () => {
  company = await Company.start(directory.config(), directory);
});
afterAll(() => company.world.close());

/** `who`: undefined is the root key. Returns the answer, or the code of the refusal. */
async function call(who: string | undefined, route: string, query = {}, body = {}) {
  const person = who === undefined ? undefined : await company.ldap.enrol(who);
  const request = parseRequest("GET", `/?${new URLSearchParams(query)}`, []);
  const caller = { person, self: person?.name ?? ROOT_USER, isManager: who === undefined, accessKey: "caller" };
  const store = { users: () => company.users(), change: (change) => company.world.changeUsers(change), ldap: company.ldap };
  return await ROUTES.get(route)
    .handler({ ...caller, ...store, request, text: JSON.stringify(body), nowMs: Date.now(), random })
    .catch((error) => (asAdminError(error) ?? error).code);
}
const attach = (body: object, verb = "attach") =>
  call(undefined, `POST idp/ldap/policy/${verb}`, {}, { policies: ["readonly"], ...body });

test("policies are attached by name or DN to entries that exist, and detached even from vanished ones", async () => {
  const before = await company.users();
  expect(await attach({ user: "ANNA" })).toMatchObject({ policiesAttached: ["readonly"] });
  expect(describeDifferences({ before, after: await company.users() })).toBe(`changed LDAP user ${anna} (+policy readonly)`);
  expect(await attach({ user: ANNA_IN_MINIO.toUpperCase() })).toBe("XMinioAdminPolicyChangeAlreadyApplied");
  expect(await attach({ group: "staff", policies: ["readwrite"] })).toMatchObject({ policiesAttached: ["readwrite"] });
  const unknown = [
    { user: "nobody" },
    { user: staff },
    { group: bert },
    { group: `cn=typo,${GROUPS}` },
    { user: "bert", policies: ["typo"] },
  ];
  expect(await Promise.all(unknown.map((body) => attach(body)))).toEqual(
    ["User", "User", "Group", "Group", "Policy"].map((kind) => `XMinioAdminNoSuch${kind}`),
  );
  expect(await call(undefined, "GET idp/ldap/policy-entities", { user: "anna" })).toMatchObject({
    userMappings: [
      { user: ANNA_IN_MINIO, policies: ["readonly"], memberOfMappings: [{ group: staff, policies: ["readwrite"] }] },
    ],
  });
  const gone = directory.addGroup("gone", []);
  await call(undefined, "PUT set-user-or-group-policy", { userOrGroup: gone, isGroup: "true", policyName: "readonly" });
  directory.remove(gone);
  directory.isDown = true;
  const [detached, attached] = [await attach({ group: gone }, "detach"), await attach({ user: "bert" })];
  directory.isDown = false;
  expect([detached, attached]).toMatchObject([{ policiesDetached: ["readonly"] }, "DirectoryUnreachable"]);
  expect((await call(undefined, "GET idp/ldap/policy-entities")).policyMappings).toEqual([
    { policy: "readonly", users: [ANNA_IN_MINIO], groups: null },
    { policy: "readwrite", users: null, groups: [staff] },
  ]);
});

test("a manager makes and sees the keys of everybody, and people only their own", async () => {
  const add = (who, body) => call(who, "PUT idp/ldap/add-service-account", {}, body);
  await add(undefined, { targetUser: "Anna", accessKey: "of-anna" });
  await add("bert", { accessKey: "of-bert" });
  expect([await add("bert", { targetUser: "anna" }), await add(undefined, {})]).toEqual([
    "AccessDenied",
    "XMinioAdminInvalidArgument",
  ]);
  const list = (who, query = {}) => call(who, "GET idp/ldap/list-access-keys-bulk", { listType: "all", ...query });
  expect(Object.keys(await list(undefined, { all: "true" }))).toEqual([ANNA_IN_MINIO, bert]);
  for (const query of [{}, { userDNs: "BERT" }, { userDNs: bert }])
    expect(await list("bert", query)).toEqual({
      [bert]: { serviceAccounts: [expect.objectContaining({ accessKey: "of-bert" })], stsKeys: null },
    });
  for (const query of [{ all: "true" }, { userDNs: "anna" }]) expect(await list("bert", query)).toBe("AccessDenied");
  expect(await call("bert", "DELETE delete-service-account", { accessKey: "of-anna" })).toBe("XMinioInvalidIAMCredentials");

  directory.set(anna, { nsAccountLock: "true" });
  await company.watch.check();
  expect(await add(undefined, { targetUser: "anna" })).toBe("XMinioAdminNoSuchUser");
  expect(await call(undefined, "GET idp/ldap/list-access-keys", { userDN: "anna" })).toMatchObject({
    serviceAccounts: [{ accessKey: "of-anna", parentUser: ANNA_IN_MINIO, accountStatus: "off" }],
  });
});

test("the calls for service accounts take a person's DN and ldap=NAME, but a plain name means a local user", async () => {
  const cara = directory.addPerson("cara");
  const add = (route, targetUser, accessKey) => call(undefined, `PUT ${route}add-service-account`, {}, { targetUser, accessKey });
  await add("", cara, "key-1");
  await add("", "ldap=CARA", "key-2");
  await add("idp/ldap/", cara, "key-3");
  await add("idp/ldap/", "ldap=cara", "key-4");
  expect(await add("", "cara", "key-5")).toBe("XMinioAdminNoSuchUser");
  const list = (who, user) => call(who, "GET list-service-accounts", { user });
  const accounts = [1, 2, 3, 4].map((number) => ({ accessKey: `key-${number}`, parentUser: cara }));
  for (const who of [undefined, "cara"])
    for (const user of [cara.toUpperCase(), "ldap=cara"]) expect(await list(who, user)).toMatchObject({ accounts });
  expect([await list(undefined, "cara"), await list("bert", cara)]).toEqual([{ accounts: null }, "AccessDenied"]);
  expect(await call("bert", "PUT add-service-account", {}, { targetUser: cara })).toBe("AccessDenied");
  expect(await call(undefined, "GET list-access-keys-bulk", { users: cara, listType: "all" })).toMatchObject({
    "ldap=cara": { serviceAccounts: accounts },
  });
});

test("a deleted group is detached by its name, but gets no further policy", async () => {
  const old = directory.addGroup("old", []);
  await attach({ group: "old" });
  directory.remove(old);
  expect(await attach({ group: "old", policies: ["readwrite"] })).toBe("XMinioAdminNoSuchGroup");
  expect(await attach({ group: "OLD" }, "detach")).toMatchObject({ policiesDetached: ["readonly"] });
});
