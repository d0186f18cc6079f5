/** Unknown, nested and large claims in the sessions of providers, and the tokens of well-known providers. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { signInOf } from "../../../../src/frontends/iam/oidc/session-token.ts";
import { attachPolicies, removePolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { exportFile, parseExportFile } from "../../../../src/frontends/iam/users/export-file.ts";
import { mergeUsers } from "../../../../src/frontends/iam/users/merge.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { userPolicyWarnings, usersPolicyWarnings } from "../../../../src/frontends/iam/users/policy-warnings.ts";
import { World } from "../../s3/authorization/world.ts";
import { groupIds, has, lacks, OVERAGE, rule, stored, storedEarlier, textOf } from "./policies.ts";
import { TestProvider } from "./test-provider.ts";
import { sessionIn } from "./web-identity.ts";

const ROLES = "urn:zitadel:iam:org:project:roles";
const ORGANIZATION = { "201982826478953724": "example.zitadel.invalid" };
const TENANT = "https://login.microsoftonline.com/7d1f0c52-41a6-4b0e-9d35-2f8c6e0b91aa/v2.0";
const GROUPS = groupIds(200);
const github = (repository, repository_id) => ({
  sub: `repo:${repository}:ref:refs/heads/main`,
  repository,
  repository_id,
  repository_owner: "example",
  ref: "refs/heads/main",
  job_workflow_ref: `${repository}/.github/workflows/release.yml@refs/heads/main`,
});
const pod = (namespace, name) => ({
  aud: ["kubernetes"],
  sub: `system:serviceaccount:${namespace}:${name}`,
  "kubernetes.io": {
    namespace,
    node: { name: "n1", uid: "1" },
    pod: { name: "p", uid: "2" },
    serviceaccount: { name, uid: "3" },
  },
});
const google = (more) => ({ sub: "108234567890123456789", azp: "google", email: "a@example.com", hd: "example.com", ...more });
const zitadel = (roles) => ({ aud: ["201982826", "zitadel"], azp: "zitadel", [ROLES]: roles });

/** For each provider: its issuer, a grant, a Deny's condition, and tokens that get everything, meet the Deny, and get nothing. */
const SHAPES = {
  entra: {
    issuer: TENANT,
    grant: ["groups", GROUPS[150]],
    denied: has("roles", "Guest"),
    full: [{ groups: GROUPS, roles: ["Staff"], ver: "2.0", tid: "7d1f0c52", oid: "1", nbf: 1 }],
    limited: [{ groups: GROUPS, roles: ["Staff", "Guest"] }],
    refused: [{ groups: GROUPS.slice(0, 150) }, OVERAGE],
  },
  google: {
    issuer: "https://accounts.google.com",
    grant: ["email", "a@example.com"],
    denied: lacks("hd", "example.com"),
    full: [google({ email_verified: true }), google({ email_verified: "true", iss: "accounts.google.com" })],
    limited: [google({ email_verified: true, hd: undefined })],
    refused: [google({ email_verified: false }), google({ email_verified: "false" }), google({ xms_edov: false })],
  },
  zitadel: {
    issuer: "https://example.zitadel.invalid",
    grant: [ROLES, "staff"],
    denied: has(ROLES, "guest"),
    full: [zitadel({ staff: ORGANIZATION }), zitadel([{ staff: ORGANIZATION }])],
    limited: [zitadel({ staff: ORGANIZATION, guest: ORGANIZATION })],
    refused: [zitadel({ guest: ORGANIZATION }), zitadel({ staff: false }), zitadel(undefined)],
  },
  authentik: {
    issuer: "https://authentik.invalid/application/o/qdfs/",
    grant: ["groups", "authentik Admins"],
    denied: has("groups", "Guests"),
    full: [{ sub: "ab".repeat(32), email: "a@example.com", email_verified: false, groups: ["authentik Admins"], amr: ["pwd"] }],
    limited: [{ groups: ["authentik Admins", "Guests"] }],
    refused: [{ groups: [] }],
  },
  github: {
    issuer: "https://token.actions.githubusercontent.com",
    grant: ["repository_id", "123456789"],
    denied: { StringNotLike: { "jwt:sub": "repo:example/*:ref:refs/heads/main" } },
    full: [github("example/site", "123456789")],
    limited: [{ ...github("example/site", "123456789"), sub: "repo:example/site:pull_request" }],
    refused: [github("example/other", "5")],
  },
  kubernetes: {
    issuer: "https://kubernetes.default.svc.cluster.local",
    grant: ["kubernetes.io.namespace", "db"],
    denied: lacks("kubernetes.io.serviceaccount.name", "backup"),
    full: [pod("db", "backup"), { kubernetes: "other", ...pod("db", "backup") }],
    limited: [pod("db", "default")],
    refused: [pod("web", "backup")],
  },
};

const remote = new TestProvider("RS256");
remote.person = { sub: "alice-id" };
const grants = [
  { claim: "groups", value: "contractors", policy: "limits" },
  { claim: "email", value: "temp@example.com", policy: "limits" },
  { claim: "preferred_username", value: "boss@example.com", policy: "readwrite" },
];
const providers = [
  remote.config(),
  remote.config({ name: "granted", clientId: "granted", policyClaim: undefined, rolePolicies: ["readonly"], grants }),
  remote.config({ name: "named", clientId: "named", policyClaim: "groups", rolePolicies: ["readonly"] }),
  ...Object.entries(SHAPES).map(([name, { issuer, grant }]) => {
    const ofShape = [{ claim: grant[0], value: grant[1], policy: name }];
    return remote.config({ name, clientId: name, issuer, policyClaim: undefined, grants: ofShape });
  }),
];
const ALL = rule("Allow", "files/*");
const CONTRACTOR = { realm_access: { roles: ["staff", "contractor"] } };
const STAFF = { realm_access: { roles: ["staff", "people"] } };

let world: World;
beforeAll(async () => {
  world = await World.start({ providers });
  await world.makeBucket("files");
  for (const name of ["open", "secret", "extra"]) await world.served.client.put(`/files/${name}`, Buffer.from("x"));
  await world.changeUsers(stored("limits", rule("Deny", "files/secret"), { ...ALL, Action: "s3:PutObject" }));
});
afterAll(async () => {
  await world.close();
  remote[Symbol.dispose]();
});

async function assume(claims = {}, more = {}) {
  const query = {
    Action: "AssumeRoleWithWebIdentity",
    WebIdentityToken: await remote.token({ policy: "p", ...claims }),
    ...more,
  };
  return sessionIn((await world.send(undefined, { method: "POST", path: "/", query })).text);
}
async function read(key, name = "secret") {
  const { status, text } = await world.send(await key, { method: "GET", path: `/files/${name}` });
  return status === 200 ? "ok" : sessionIn(text).outcome;
}
const reads = (...keys) => Promise.all(keys.map(async (key) => (await read(key)).split(":")[0] === "ok"));
const readsWith = (...tokens) => reads(...tokens.map((claims) => assume(claims)));

test.each(Object.keys(SHAPES))("the tokens of %s select policies, and meet a Deny", async (name) => {
  const { issuer, denied, full, limited, refused } = SHAPES[name];
  await world.changeUsers(stored(name, ALL, rule("Deny", "files/secret", denied)));
  const signIn = (claims) => assume({ iss: issuer, aud: name, ...claims });
  for (const claims of full) expect(await read(signIn(claims))).toBe("ok");
  for (const claims of limited)
    expect([await read(signIn(claims), "open"), await read(signIn(claims))]).toEqual(["ok", expect.stringMatching(/here\.$/)]);
  for (const claims of refused) expect((await signIn(claims)).outcome).toContain("selects no policy");
});

test("a refused sign-in names a withheld claim or an unverified address, and only Google's issuer has two spellings", async () => {
  expect((await assume({ iss: TENANT, aud: "entra", ...OVERAGE })).outcome).toContain(
    '"groups" is unknown: the provider has left',
  );
  const unverified = google({ iss: SHAPES.google.issuer, aud: "google", email_verified: false });
  expect((await assume(unverified)).outcome).toContain("has not verified");
  expect((await assume({ iss: TENANT.slice(8), aud: "entra", groups: GROUPS })).outcome).toContain("issuer must be");
});

test("a Deny applies to a withheld claim and says why, but not to a person without groups, a pod or a user with a key", async () => {
  const user = await world.user();
  await world.changeUsers(
    stored("p", ALL, rule("Deny", "files/secret", has("groups", "contractors"))),
    attachPolicies({ user: user.accessKey }, ["p"]),
  );
  expect(await readsWith({}, { groups: [] }, { ...pod("db", "a"), aud: "qdfs" })).toEqual([true, true, true]);
  expect(await reads(user)).toEqual([true]);
  // The UserInfo endpoint can supply a claim that the token only lists.
  expect(await readsWith({ ...OVERAGE, groups: ["staff"] }, { _claim_names: { other: "src1" } })).toEqual([true, true]);
  for (const claims of [OVERAGE, { hasgroups: true }]) {
    expect(await read(assume(claims))).toContain('because the claim "groups" is unknown: the provider has left it out');
    expect(await read(assume(claims), "open")).toBe("ok");
  }
  const session = await assume({ team: "red" });
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/secret", has("team", "blue"))));
  expect(await read(session)).toContain('"team" is unknown: the session did not record it');
});

test("a withheld claim meets no Allow, not even a negated one, and can deny the sign-in", async () => {
  await world.changeUsers(stored("p", rule("Allow", "files/*", lacks("groups", "contractors"))));
  expect(await readsWith({}, OVERAGE)).toEqual([true, false]);
  const door = { Effect: "Deny", Action: "sts:AssumeRoleWithWebIdentity", Condition: has("groups", "contractors") };
  await world.changeUsers(stored("p", ALL, door));
  expect((await assume(OVERAGE)).outcome).toMatch(/denies sts:AssumeRoleWithWebIdentity.*"groups" is unknown/);
});

test.each(["granted", "named"])(
  "the provider %s applies only the Deny of a policy that a withheld claim may select",
  async (aud) => {
    await world.changeUsers(stored("p", ALL));
    const [member, session] = [await assume({ aud, groups: ["contractors", "limits"] }), await assume({ aud, ...OVERAGE })];
    expect(await reads(assume({ aud }), member)).toEqual([true, false]);
    expect(await read(session)).toContain('the claim "groups", which may select this policy, is unknown');
    expect(await read(session, "open")).toBe("ok");
    const put = async (key) => (await world.send(key, { method: "PUT", path: "/files/new" })).status;
    expect([await put(member), await put(session)]).toEqual([200, 403]);
  },
);

test("an unverified address gets no right from a grant, and does not escape its Deny", async () => {
  const session = await assume({ aud: "granted", email: "temp@example.com", email_verified: false });
  expect((await world.send(session, { method: "PUT", path: "/files/new" })).status).toBe(403);
  expect(await read(session)).toContain("has not verified");
  expect(await read(assume({ aud: "granted", email: "other@example.com", email_verified: false }))).toBe("ok");
});

test("a path selects a nested claim in conditions and variables, and a claim with that very name comes first", async () => {
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/secret", has("Realm_Access.roles", "contractor"))));
  expect(await readsWith(STAFF, {}, CONTRACTOR, { ...STAFF, "realm_access.roles": "contractor" })).toEqual([
    true,
    true,
    false,
    false,
  ]);
  // Nobody can tell which field of such an object the policy means.
  expect(await readsWith({ realm_access: { roles: [{ name: "contractor" }] } })).toEqual([false]);
  await world.changeUsers(stored("p", rule("Allow", `files/\${jwt:kubernetes.io.namespace}`)));
  expect(await readsWith(...["secret", "open"].map((namespace) => ({ "kubernetes.io": { namespace } })))).toEqual([true, false]);
});

const EARLIER = [
  ["an Allow on a path", [rule("Allow", "files/*", has("realm_access.roles", "staff"))], STAFF],
  ["an Allow on another object", [rule("Allow", "files/*", has("organization", "acme"))], { organization: { acme: {} } }],
  ["an Allow on an object's presence", [rule("Allow", "files/*", { Null: { "jwt:org": "false" } })], { org: { name: "a" } }],
  ["an Allow with a variable", [rule("Allow", `files/\${jwt:a.b}`)], { a: { b: "secret" } }],
  ["an Allow on Zitadel's roles", [rule("Allow", "files/*", has(ROLES, "staff"))], { [ROLES]: { staff: ORGANIZATION } }],
  ["a negated Deny on a path", [ALL, rule("Deny", "files/*", lacks("realm_access.roles", "staff"))], STAFF],
  ["a Deny on Zitadel's roles", [ALL, rule("Deny", "files/*", has(ROLES, "guest"))], { [ROLES]: { staff: ORGANIZATION } }],
];

test.each(EARLIER)(
  "%s in an old policy grants nothing new, with a warning, until it is stored again",
  async (_, rules, claims) => {
    const warnings = (users) => usersPolicyWarnings(users).filter((one) => one.includes('"p"') && one.includes("store it again"));
    const imported = (users) => {
      const context = { nowMs: 1, random: realRuntime("quiet").random, isS3Key: () => false };
      return mergeUsers(NO_USERS, parseExportFile(exportFile(users), undefined, 0).users, context).users;
    };
    await world.changeUsers(storedEarlier("p", ...rules), stored("namesake", ...rules));
    const session = await assume(claims);
    expect(await reads(session)).toEqual([false]);
    const { before: earlier, after } = await world.changeUsers(stored("p", ...rules), removePolicy("namesake"));
    expect([warnings(earlier).length, warnings(imported(earlier)).length]).toEqual([1, 1]);
    expect(await reads(session)).toEqual([true]);
    expect([warnings(after), warnings(imported(after))]).toEqual([[], []]);
  },
);

test("an old policy keeps the usual claims, and its Deny on another claim applies to everybody and says why", async () => {
  const rules = [rule("Allow", "files/*", has("preferred_username", "anna")), rule("Deny", "files/secret", has("groups", "a"))];
  await world.changeUsers(storedEarlier("p", ...rules));
  for (const groups of [[], groupIds(600)]) {
    const session = await assume({ preferred_username: "anna", groups });
    expect([await read(session, "open"), await read(session)]).toEqual(["ok", expect.stringContaining("stored it again")]);
  }
  expect(await read(assume({ preferred_username: "bert" }), "open")).not.toBe("ok");
});

test("an old policy with claims needs a review unless the old list has the digest of its text", () => {
  const text = textOf(rule("Allow", "files/*", has("groups", "a")));
  const digest = new Bun.CryptoHasher("sha256").update(text).digest("hex").slice(0, 32);
  const texts = {
    listed: text,
    replaced: `${text} `,
    unlisted: text,
    escaped: text.replace("jwt", "\\u006awt"),
    plain: textOf(ALL),
  };
  const file = {
    ...JSON.parse(String(exportFile(NO_USERS))),
    policies: Object.entries(texts).map(([name, text]) => ({ name, text, createdAtMs: 1, updatedAtMs: 1 })),
    reviewedPolicies: ["listed", "replaced"].map((name) => ({ name, digest })),
  };
  const needingReview = ({ policies }) => [...policies.values()].filter((one) => one.needsReview).map(({ name }) => name);
  const { users } = parseExportFile(Buffer.from(JSON.stringify(file)), undefined, 0);
  expect(needingReview(users)).toEqual(["replaced", "unlisted", "escaped"]);
  expect(needingReview(parseExportFile(exportFile(users), undefined, 0).users)).toEqual(needingReview(users));
});

test("an old token keeps its nested claims, and one that may have recorded them as absent does not know them", async () => {
  const signIn = {
    ...signInOf((await assume()).token),
    claims: [
      ["team", ["red"]],
      ["x.y", []],
    ],
  };
  const old = (more) => signInOf(`oidc-${Buffer.from(JSON.stringify({ ...signIn, ...more })).toString("base64url")}`);
  expect(old({ nested: [["a.b", ["c"]]] }).claims).toEqual([...signIn.claims, ["a.b", ["c"]]]);
  expect(old({}).claims).toEqual([["team", ["red"]]]);
});

test("a session of somebody with 600 groups keeps the outcomes of conditions, also those of its session policy", async () => {
  const groups = groupIds(600);
  const rules = [rule("Allow", "files/*", has("groups", groups[0])), rule("Deny", "files/secret", has("groups", groups[1]))];
  await world.changeUsers(stored("p", ...rules));
  const without = (at) => ({ groups: groups.toSpliced(at, 1) });
  expect(await readsWith({ groups }, without(1), { groups: groups.slice(2) })).toEqual([false, true, false]);
  const limitedTo = (group) => assume(without(1), { Policy: textOf(rule("Allow", "files/*", has("groups", group))) });
  expect(await reads(limitedTo(groups[2]), limitedTo("other"))).toEqual([true, false]);
  expect(await read(assume({ groups }))).toEndWith("here.");
  const session = await assume(without(1));
  await world.changeUsers(stored("p", ...rules, rule("Deny", "files/extra", has("groups", "new"))));
  expect([await read(session), await read(session, "extra")]).toEqual(["ok", expect.stringContaining("sign in again")]);
});

test.each([
  ["ArnEquals", "arn:aws:iam::qdfs:role/sso"],
  ["StringEquals", "arn:aws:iam::111122223333:role/sso"],
  ["ArnEquals", "arn:aws:sts::qdfs:assumed-role/sso=alice-id/job"],
  ["ArnLike", "arn:aws:sts::*:assumed-role/sso=*/*"],
  ["ArnLike", "arn:aws:sts::qdfs:assumed-role/sso/*"],
])("%s with %s takes rights away from a session, and gives none", async (operator, arn) => {
  const [is, isNot] = [operator, operator.replace(/Equals|Like/, "Not$&")].map((one) => ({ [one]: { "aws:PrincipalArn": arn } }));
  const session = () => assume({}, { RoleSessionName: "job" });
  for (const [rules, isWarned] of [
    [[ALL, rule("Deny", "files/*", is)], false],
    [[rule("Allow", "files/*", isNot)], false],
    [[rule("Allow", "files/*", is)], true],
    [[ALL, rule("Deny", "files/*", isNot)], true],
  ]) {
    await world.changeUsers(stored("p", ...rules));
    expect([await reads(session()), userPolicyWarnings("it", textOf(...rules)).length > 0]).toEqual([[false], isWarned]);
  }
  await world.changeUsers(stored("p", ALL));
  await world.putPolicy("files", [rule("Deny", "files/*", is)]);
  expect(await reads(session(), assume({ aud: "granted" }), world.keys.writer)).toEqual([false, true, true]);
  await world.putPolicy("files", [
    rule("Deny", "files/*", { ArnNotLike: { "aws:PrincipalArn": "arn:aws:iam::qdfs:user/sso=*" } }),
  ]);
  expect(await reads(session(), assume({ aud: "granted" }))).toEqual([true, false]);
  await world.must(world.keys.root, { method: "DELETE", path: "/files", query: { policy: "" } });
});

test("a Deny on the ARN that GetCallerIdentity shows applies to the session of a key", async () => {
  const session = await world.session(world.keys.writer, [ALL]);
  const arn = /<Arn>(.*)<\/Arn>/.exec((await world.sts(session, { Action: "GetCallerIdentity" })).text)[1];
  await world.putPolicy("files", [rule("Deny", "files/*", { ArnEquals: { "aws:PrincipalArn": arn } })]);
  expect(await reads(session, world.keys.writer)).toEqual([false, true]);
  await world.must(world.keys.root, { method: "DELETE", path: "/files", query: { policy: "" } });
});

test.each([
  [has("realm_access[roles]", "a"), "single dots"],
  [has("$.realm_access.roles", "a"), "single dots"],
  [has("realm_access/roles", "a"), "single dots"],
  [has("kubernetes\\.io.namespace", "a"), "single dots"],
  [has('"kubernetes.io".namespace', "a"), "single dots"],
  [has("kubernetes.io/serviceaccount/namespace", "a"), undefined],
  [{ StringLike: { "aws:username": "sso=repo:a/*" } }, 'read as "sso=repo%3Aa%2F*"'],
  [{ StringLike: { "aws:username": ["sso=repo%3Aa*", "sso=sha256=0a", `sso=\${jwt:sub}`] } }, undefined],
  [{ StringEquals: { "jwt:sub": "repo:example/*" } }, "operator with Like"],
  [{ ArnEquals: { "aws:PrincipalArn": "arn:aws:iam::qdfs:group/staff" } }, "never matches"],
  [has("https://example.com/app.roles", "a"), undefined],
  [{ StringEquals: { "jwt:sub": `a\${*}` } }, undefined],
  [{ ArnLike: { "aws:PrincipalArn": ["*", "arn:aws:iam::*:user/a*", `arn:aws:iam::1:user/\${aws:username}`] } }, undefined],
])("the condition %j gets the warning %p", (Condition, warning) => {
  for (const Action of ["s3:GetObject", "sts:AssumeRoleWithWebIdentity", "*"])
    expect(userPolicyWarnings("it", textOf({ ...rule("Deny", "*", Condition), Action }))).toEqual(
      warning === undefined ? [] : [expect.stringContaining(warning)],
    );
});

test("an unverified address is unknown to policies, and selects nothing as a login name", async () => {
  const boss = (email_verified) => ({ email: "boss@example.com", preferred_username: "boss@example.com", email_verified });
  const tokens = [boss(true), boss(undefined), boss(false), boss({ toString: 1 })];
  for (const claim of ["email", "preferred_username"]) {
    await world.changeUsers(stored("p", rule("Allow", "files/*", has(claim, "boss@example.com"))));
    expect(await readsWith(...tokens)).toEqual([true, true, false, false]);
  }
  await world.changeUsers(stored("p", rule("Allow", `files/\${jwt:email}`)));
  expect(await readsWith({ email: "secret" }, { email: "secret", email_verified: false })).toEqual([true, false]);
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", lacks("email", "boss@example.com"))));
  expect(await read(assume(boss(false)))).toContain('"email" is unknown: it has an address that the provider has not verified');
  await world.changeUsers(stored("p", rule("Allow", "files/*", { ...has("sub", "a@b"), ...lacks("preferred_username", "x") })));
  expect(await readsWith({ sub: "a@b", email: "a@b", preferred_username: "a", email_verified: false })).toEqual([true]);
  const put = async (claims) => world.send(await assume({ aud: "granted", ...claims }), { method: "PUT", path: "/files/new" });
  expect([(await put(boss(true))).status, (await put(boss(false))).status]).toEqual([200, 403]);
});

test.each([
  ["ArnLike", "aws:PrincipalArn", "arn:aws:iam::qdfs:user/sso=repo:example/site:*"],
  ["ArnLike", "aws:PrincipalArn", "arn:aws:sts::qdfs:assumed-role/sso=repo:example/site:main/*"],
  ["StringEquals", "aws:username", "sso=repo:example/site:main"],
])("%s on %s with the unencoded subject %s takes rights away, and gives none", async (operator, key, value) => {
  const [Condition, tokens] = [{ [operator]: { [key]: value } }, [{ sub: "repo:example/site:main" }, {}]];
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", Condition)));
  expect(await readsWith(...tokens)).toEqual([false, true]);
  await world.changeUsers(stored("p", rule("Allow", "files/*", Condition)));
  expect(await readsWith(...tokens)).toEqual([false, false]);
});

test("a path leads through every element of a list", async () => {
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", has("roles.name", "guest"))));
  const lists = [[], ["a"], ["a", "b"], ["guest"], ["a", "guest"], ["a", ["b", "guest"]]];
  const tokens = lists.map((names) => ({ roles: names.map((name) => ({ name })) }));
  expect(await readsWith(...tokens)).toEqual([true, true, true, false, false, false]);
});

test("an object is present for Null, and other conditions on it say that it is an object", async () => {
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", { Null: { "jwt:realm_access": "true" } })));
  expect(await readsWith(STAFF, {})).toEqual([true, false]);
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", has("realm_access", "guest"))));
  expect(await read(assume(STAFF))).toMatch(/is unknown: it is an object(?!.*sign in again)/);
});

test("an empty list does not make a withheld claim known, and 200 names of LDAP fit into a token", async () => {
  await world.changeUsers(stored("p", ALL, rule("Deny", "files/*", has("groups", "guest"))));
  const groups = GROUPS.map((id) => `CN=${id},${"OU=Security Groups,".repeat(5)}DC=example,DC=com`);
  const query = { Action: "AssumeRoleWithWebIdentity", WebIdentityToken: await remote.token({ policy: "p", groups }) };
  const { text } = await world.send(undefined, { method: "POST", path: "/", body: String(new URLSearchParams(query)) });
  expect(await reads(sessionIn(text), assume({ ...OVERAGE, groups: [] }))).toEqual([true, false]);
});

test("somebody whose groups are withheld is told that the policy of a grant does not exist", async () => {
  const session = await assume({ aud: "granted", ...OVERAGE });
  const { before } = await world.changeUsers(removePolicy("limits"));
  expect(await read(session, "open")).toMatch(/limits .* does not exist.*"groups", which may select this policy, is unknown/);
  expect((await assume({ aud: "granted", ...OVERAGE })).outcome).toMatch(/"limits", which does not exist.*"groups".* is unknown/);
  expect(await read(assume({ aud: "granted" }))).toBe("ok");
  await world.changeUsers(stored("limits", ...JSON.parse(before.policies.get("limits").text).Statement));
});
