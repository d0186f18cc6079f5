/** Signing in through a directory, and the rights of its people. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { DirectoryFailure } from "../../../../src/frontends/iam/ldap/connection.ts";
import { isManager, mayChangeOwnSecret, mayManageOwnServiceAccounts } from "../../../../src/frontends/iam/managing.ts";
import { FAILURES_PER_KEY } from "../../../../src/frontends/iam/sign-in-limit.ts";
import {
  addUser,
  attachPolicies,
  removePolicy,
  removeUser,
  setUserEnabled,
} from "../../../../src/frontends/iam/users/changes.ts";
import { attachLdapPolicies, detachLdapPolicies } from "../../../../src/frontends/iam/users/ldap-mappings.ts";
import { endSessionsOf } from "../../../../src/frontends/iam/users/ldap-people.ts";
import { MINIO_ID_PREFIX } from "../../../../src/frontends/iam/users/model.ts";
import { FakeDirectory } from "../../../support/fake-directory.ts";
import { GROUPS, PEOPLE, passwordOf } from "../../../support/slapd.ts";
import { World } from "../../s3/authorization/world.ts";
import { Company, documentOf, statement, variable } from "./company.ts";

const WRONG = "InvalidParameterValue: The name or the password is wrong.";
const directory = new FakeDirectory();
const members: string[] = [];
let company: Company;
let homePolicy: string;

/** A new member of the group that may write to `shared` and to their own folder. */
function member(name: string, more = {}, dn?: string): string {
  members.push(directory.addPerson(name, more, dn));
  directory.addGroup("staff", members);
  return members.at(-1);
}

beforeAll(async () => {
  company = await Company.start(directory.config(), directory);
  const own = [statement("Allow", `home/${variable("aws:username")}`), statement("Allow", `ldap/${variable("ldap:username")}`)];
  homePolicy = await company.attach("group", directory.addGroup("staff", []), statement("Allow", "shared"), ...own);
  member("anna");
});
afterAll(() => company.world.close());

test("a session has the policies of its entry and of its groups as they are now, and never asks the directory", async () => {
  const [dn] = members;
  const session = await company.signIn("anna");
  expect(session.outcome).toBe("ldap=anna");
  const [key, requests] = [await company.keyOf("anna"), directory.requests.length];
  const policy = await company.attach("user", "UID=Anna , OU=people,dc=example,dc=org", statement("Allow", "own"));
  for (const one of [session, key]) expect(await company.writable(one, "shared", "own", "other")).toEqual(["shared", "own"]);
  await expect(company.world.changeUsers(removePolicy(policy))).rejects.toThrow("still attached to uid=Anna");
  await company.world.changeUsers(detachLdapPolicies({ kind: "user", dn }, [policy]));
  expect(await company.writable(session, "shared", "own")).toEqual(["shared"]);
  expect(directory.requests.length).toBe(requests);
  expect((await company.world.served.client.head("/files/own/a")).by).toBe("user:ldap=anna");
});

test("a further sign-in stores nothing, and neither the users nor a record has the password", async () => {
  member("bea");
  await company.signIn("bea");
  const [before, record] = [await company.users(), {}];
  await company.signIn("bea", undefined, {}, { record });
  expect((await company.users()).serial).toBe(before.serial);
  expect(record).toMatchObject({ operation: "AssumeRoleWithLDAPIdentity", who: "user:ldap=bea" });
  expect(Bun.inspect([before, record], { depth: 9 })).not.toContain("password-of");
  expect((await company.signIn("bea", "start", { "rest-of-password": "x" })).outcome).toMatch(
    /^InvalidParameterValue(?!.*rest-of)/,
  );
});

test("no spelling of a name escapes a Deny or gets another folder", async () => {
  member("bert", { uid: ["bert", "b.holm"], mail: "bert@example.org" });
  await company.attach("group", directory.addGroup("interns", [], { memberUid: "b.holm" }), statement("Deny", "shared"));
  for (const typed of ["bert", "BERT", " bert ", "ｂert", "b.holm", "Bert@example.org"]) {
    const session = await company.signIn(typed, passwordOf("bert"));
    const folders = ["shared", "home/bert", "ldap/bert", "home/BERT", "home/b.holm"];
    expect([typed, await company.writable(session, ...folders)]).toEqual([typed, ["home/bert", "ldap/bert"]]);
  }
});

test("characters of filters and placeholders in a name are only text", async () => {
  member("x%d$&(*)", {}, `cn=Müller\\, Jörg (IT),${PEOPLE}`);
  const session = await company.signIn("x%d$&(*)");
  expect(await company.writable(session, "shared", "home/x%d$&(*)", "home/x%d$&(other)")).toEqual(["shared", "home/x%d$&(*)"]);
  for (const typed of ["x%d*", "*", "x%d$&(*))(uid=*", "x%d$&(*)\0"])
    expect((await company.signIn(typed, passwordOf("x%d$&(*)"))).outcome).toBe(WRONG);
});

test("a name with a slash gets no folder inside that of another person", async () => {
  member("anna/private", {}, `cn=intruder,${PEOPLE}`);
  expect(
    await company.writable(await company.signIn("anna/private"), "shared", "home/anna/private", "ldap/anna/private"),
  ).toEqual(["shared"]);
});

test("strangers get one answer, whatever is wrong", async () => {
  member("cara");
  member("dora", { userAccountControl: "514" });
  member("twin");
  member("twin", {}, `cn=other twin,${PEOPLE}`);
  member("sly", { uid: ["sly", "cara"] });
  for (const [name, password] of [["cara", "wrong"], ["nobody", "x"], ["dora"], ["twin"], ["sly"]])
    expect([name, (await company.signIn(name, password)).outcome]).toEqual([name, WRONG]);
  expect((await company.signIn("anna", "")).outcome).toStartWith("MissingParameter");
  expect(await company.ldap.directory.accepts(members[0], "")).toBe(false);
  directory.addPerson("emil");
  expect((await company.signIn("emil")).outcome).toStartWith("AccessDenied: No policy is attached to emil");
});

test("failures are limited for each address, also across the names of one entry, and others can still sign in", async () => {
  const dn = member("finn", { mail: "finn@example.org" });
  const from = { address: "192.0.2.1" };
  for (let at = 0; at < FAILURES_PER_KEY; at++)
    expect((await company.signIn(at % 2 ? "FINN" : "finn", "guess", {}, from)).outcome).toBe(WRONG);
  directory.requests.length = 0;
  expect((await company.signIn("finn", undefined, {}, from)).outcome).toStartWith("SlowDown");
  expect((await company.signIn("finn@example.org", passwordOf("finn"), {}, from)).outcome).toBe(WRONG);
  expect(directory.requests).not.toContain(dn);
  expect((await company.signIn("anna", undefined, {}, from)).outcome).toBe("ldap=anna");
  expect((await company.signIn("finn")).outcome).toBe("ldap=finn");
});

test("many right sign-ins from one address at once do not reach the limit of failures", async () => {
  const names = Array.from({ length: 80 }, (_, at) => (at < 60 ? `worker${at}` : "anna"));
  for (const name of names.slice(0, 60)) member(name);
  const { serial } = await company.users();
  const sessions = await Promise.all(names.map((name) => company.signIn(name, undefined, {}, { address: "192.0.2.2" })));
  expect(sessions.map(({ outcome }) => outcome)).toEqual(names.map((name) => `ldap=${name}`));
  expect((await company.users()).serial - serial).toBeLessThan(10);
});

test("a gateway without the directory refuses the keys and sessions of its people", async () => {
  const [session, key, users] = [await company.signIn("anna"), await company.keyOf("anna"), await company.users()];
  const plain = await World.start({ isSecure: false });
  try {
    await plain.changeUsers(() => users);
    expect((await plain.callers.users()).get(key.accessKey, Date.now())?.name).toBe("ldap=anna");
    for (const one of [session, key])
      expect((await plain.send(one, { method: "GET", path: "/" })).code).toBe("InvalidAccessKeyId");
  } finally {
    await plain.close();
  }
});

test("nobody signs in while their groups are unknown, and the refusal names no DN", async () => {
  directory.onSearch = ({ base, scope }) => {
    if (base === GROUPS && scope === "sub") throw new DirectoryFailure(`The search in ${GROUPS} was truncated.`, 4);
  };
  const { outcome } = await company.signIn("anna");
  directory.onSearch = () => {};
  expect(outcome).toMatch(/^ServiceUnavailable(?!.*dc=)/);
});

test("a local user and a person of the same name share neither policies nor a folder", async () => {
  member("gus");
  const [session, local] = [await company.signIn("gus"), { accessKey: "gus", secretKey: "secret-of-gus" }];
  await company.world.changeUsers(addUser("gus", local.secretKey));
  expect(await company.writable(local, "shared")).toEqual([]);
  await company.world.changeUsers(attachPolicies({ user: "gus" }, [homePolicy]));
  const body = documentOf({ ...statement("Allow", "granted"), Principal: { AWS: "gus" } });
  await company.world.must(company.world.keys.root, { method: "PUT", path: "/files", query: { policy: "" }, body });
  const folders = ["granted", "home/gus", "home/ldap=gus", "ldap/gus"];
  expect(await company.writable(local, ...folders)).toEqual(["granted", "home/gus"]);
  expect(await company.writable(session, ...folders)).toEqual(["home/ldap=gus", "ldap/gus"]);
  expect(await company.writable({ accessKey: "ldap=gus", secretKey: "" }, "shared")).toEqual([]);
  await company.world.changeUsers(setUserEnabled("gus", false));
  expect(await company.writable(session, ...folders)).toEqual(["home/ldap=gus", "ldap/gus"]);
  await company.world.changeUsers(removeUser("gus"));
  expect(await company.writable(session, ...folders)).toEqual(["home/gus", "ldap/gus"]);
});

test("a local user that has arrived disabled from MinIO leaves the folder to the person, unless it has been in use", async () => {
  member("mia");
  const session = await company.signIn("mia");
  const arrive = (all) => ({ ...all, users: new Map(all.users).set("mia", { ...all.users.get("mia"), isEnabled: false }) });
  await company.world.changeUsers(addUser("mia", "secret-of-mia", MINIO_ID_PREFIX), arrive);
  expect(await company.writable(session, "home/mia")).toEqual(["home/mia"]);
  await company.world.changeUsers(setUserEnabled("mia", true), setUserEnabled("mia", false));
  expect(await company.writable(session, "home/mia")).toEqual([]);
});

test("a condition on aws:username takes a right away in any spelling, and also beside a local user of that name", async () => {
  const named = (operator: string, name = "olga") => ({ [operator]: { "aws:username": name } });
  await company.attach(
    "user",
    member("Olga"),
    statement("Deny", "shared", named("StringEquals")),
    statement("Allow", "of-others", named("StringNotEquals")),
    statement("Allow", "kept", named("StringNotEquals", "olaf")),
    statement("Deny", "kept", named("StringEquals", "olaf")),
  );
  const session = await company.signIn("Olga");
  expect(await company.writable(session, "shared", "of-others", "kept")).toEqual(["kept"]);
  await company.world.changeUsers(addUser("Olga", "secret-of-olga"));
  expect(await company.writable(session, "shared", "of-others", "kept")).toEqual(["kept"]);
});

test("a bucket policy names a person before their first sign-in, and its Deny fits any spelling", async () => {
  const { world } = company;
  const put = (...statements: object[]) =>
    world.send(world.keys.root, { method: "PUT", path: "/files", query: { policy: "" }, body: documentOf(...statements) });
  const of = (AWS: string, effect: string, folder: string) => ({ ...statement(effect, folder), Principal: { AWS } });
  for (const wrong of ["ldap=Özlem", "ldap="]) expect((await put(of(wrong, "Deny", "shared"))).text).toContain("percent-encoded");
  expect((await put(of("ldap=%C3%96zlem", "Allow", "given"), of("ldap=%C3%B6ZLEM", "Deny", "shared"))).status).toBe(204);
  member("Özlem");
  for (const one of [await company.signIn("Özlem"), await company.keyOf("Özlem")])
    expect(await company.writable(one, "given", "shared")).toEqual(["given"]);
  expect(await company.writable(await company.signIn("anna"), "given", "shared")).toEqual(["shared"]);
});

test("conditions compare DNs in any spelling, and see both names of a person", async () => {
  const dn = member("Hana", {}, `cn=Håkon\\, Hana,${PEOPLE}`);
  const conditions = {
    group: { "ForAnyValue:StringEquals": { "ldap:groups": "CN=Staff, OU=groups, DC=example, DC=org" } },
    pattern: { StringLike: { "ldap:groups": "cn=ST*,ou=Groups,*" } },
    dn: { StringEquals: { "ldap:user": `CN=h\\c3\\a5kon\\2C hana,${PEOPLE}` } },
    name: { StringEquals: { "aws:username": "Hana" } },
    full: { StringEquals: { "aws:username": "ldap=Hana" } },
    "not-name": { StringNotEquals: { "aws:username": "Hana" } },
    "other-group": { StringEquals: { "ldap:groups": `cn=interns,${GROUPS}` } },
  };
  const denying = statement("Deny", "shared", { StringEquals: { "ldap:username": "hana" } });
  const allowing = Object.entries(conditions).map(([folder, condition]) => statement("Allow", folder, condition));
  await company.attach("user", dn, ...allowing, denying, statement("Allow", variable("ldap:user")));
  const folder = `cn=H\\c3\\a5kon\\, Hana,${PEOPLE}`;
  const session = await company.signIn("hana", passwordOf("Hana"));
  expect(await company.writable(session, ...Object.keys(conditions), "shared", folder)).toEqual([
    "group",
    "pattern",
    "dn",
    "name",
    "full",
    folder,
  ]);
});

test("the policies of a session and of a key only limit, and have the person's variables", async () => {
  const Policy = documentOf(statement("Allow", `home/${variable("aws:username")}`), statement("Allow", "other"));
  const ofKey = await company.world.session(await company.keyOf("anna"), JSON.parse(Policy).Statement);
  for (const key of [await company.signIn("anna", undefined, { Policy }), await company.keyOf("anna", Policy), ofKey])
    expect(await company.writable(key, "shared", "home/anna", "other")).toEqual(["home/anna"]);
});

test("only an unlimited sign-in makes keys or manages, and no session begins another", async () => {
  await company.world.changeUsers(attachLdapPolicies({ kind: "user", dn: member("ida") }, ["consoleAdmin"]));
  const rightsOf = async ({ accessKey, token }) => {
    const context = { signer: await company.world.callers.identify(accessKey, token), nowMs: Date.now(), httpHeaders: new Map() };
    return [mayManageOwnServiceAccounts, isManager, mayChangeOwnSecret].map((may) => may(context));
  };
  const [session, key] = [await company.signIn("ida"), await company.keyOf("ida")];
  expect(await rightsOf(session)).toEqual([true, true, false]);
  expect(await rightsOf(await company.signIn("anna"))).toEqual([true, false, false]);
  const limited = await company.signIn("ida", undefined, { Policy: documentOf(statement("Allow", "shared")) });
  for (const one of [limited, key]) expect(await rightsOf(one)).toEqual([false, false, false]);
  await expect(company.world.sts(session, { Action: "AssumeRole" })).rejects.toThrow("cannot begin another");
});

test("a session ends after its duration, at max-session, or when it is revoked, and a policy can deny it", async () => {
  const dn = member("jon");
  const hours = async (more) => Math.round(((await company.signIn("jon", undefined, more)).untilMs - Date.now()) / 3_600_000);
  expect([await hours({}), await hours({ DurationSeconds: "31536000" })]).toEqual([1, 7 * 24]);
  const [session, key] = [await company.signIn("jon"), await company.keyOf("jon")];
  const users = await company.world.callers.users();
  expect(() => company.ldap.identify(session.accessKey, session.token, session.untilMs + 1, users)).toThrow("expired");
  await company.world.changeUsers(endSessionsOf("jon"));
  expect([await company.writable(session, "shared"), await company.writable(key, "shared")]).toEqual([[], ["shared"]]);
  await company.attach("user", dn, { Effect: "Deny", Action: "sts:AssumeRoleWithLDAPIdentity" });
  expect((await company.signIn("jon")).outcome).toContain("denies sts:AssumeRoleWithLDAPIdentity");
});

test("credentials fit only their own token, and do not open the web console", async () => {
  const [session, other, users] = [
    await company.signIn("anna"),
    await company.signIn("ida"),
    await company.world.callers.users(),
  ];
  expect(await company.writable({ ...session, token: other.token }, "shared")).toEqual([]);
  const { signIn } = company.ldap.identify(session.accessKey, session.token, Date.now(), users);
  expect(company.ldap.identifyCookie(await company.ldap.cookieFor(signIn), users)?.caller.name).toBe("ldap=anna");
  expect(company.ldap.identifyCookie(`${session.token}.${session.secretKey}`, users)).toBeUndefined();
});
