/** The sessions of providers, in a secure cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { setGrant } from "../../../../src/frontends/console/access/grant-changes.ts";
import { isManager, mayManageOwnServiceAccounts } from "../../../../src/frontends/iam/managing.ts";
import { roleArnOf } from "../../../../src/frontends/iam/oidc/config.ts";
import { providerReports } from "../../../../src/frontends/iam/oidc/provider-reports.ts";
import { SingleSignOn } from "../../../../src/frontends/iam/oidc/single-sign-on.ts";
import { assumeRoleWithWebIdentity } from "../../../../src/frontends/iam/oidc/web-identity.ts";
import { addUser, putPolicy, removePolicy } from "../../../../src/frontends/iam/users/changes.ts";
import { isFromMinio } from "../../../../src/frontends/iam/users/model.ts";
import { REVOCATIONS_MAX, revokedName, revokeSessions } from "../../../../src/frontends/iam/users/sign-ins.ts";
import { World } from "../../s3/authorization/world.ts";
import { TestProvider } from "./test-provider.ts";
import { sessionIn } from "./web-identity.ts";

const [remote, pods, down] = [new TestProvider(), new TestProvider(), new TestProvider()];
down.intercept = () => new Response(null, { status: 503 });
pods.issuer = "cluster-of-pods";
const grants = [
  { claim: "kubernetes.io.namespace", value: "db", policy: "readonly" },
  { claim: "sub", value: "guest", policy: "limits" },
];
const providers = [
  remote.config(),
  remote.config({ name: "role", clientId: "abc", policyClaim: undefined, rolePolicies: ["readonly"], isFromMinio: true }),
  pods.config({ name: "k8s", policyClaim: undefined, grants, sessionMsMax: 3_600_000 }),
  down.config({ name: "down" }),
  remote.config({ name: "moved", clientId: "moved", isFromMinio: true }),
];
const IN_DB = { "kubernetes.io": { namespace: "db" } };
const DAY_MS = 86_400_000;

let world: World;
beforeAll(async () => {
  world = await World.start({ providers });
  await world.makeBucket("files");
});
afterAll(async () => {
  await world.close();
  for (const one of [remote, pods, down]) one[Symbol.dispose]();
});

async function assume(claims = {}, more = {}, from = remote) {
  const query = { Action: "AssumeRoleWithWebIdentity", WebIdentityToken: `${await from.token(claims)}\n`, ...more };
  return sessionIn((await world.send(undefined, { method: "POST", path: "/", query })).text);
}
const outcome = async (...args) => (await assume(...args)).outcome;
const put = async (key, name = "a") => (await world.send(key, { method: "PUT", path: `/files/${name}`, body: "x" })).code ?? "ok";
const allowing = (Action, names, more = {}) =>
  JSON.stringify({
    Version: "2012-10-17",
    Statement: [{ Effect: "Allow", Action, Resource: names.map((name) => `arn:aws:s3:::${name}`), ...more }],
  });
const variable = (name) => `\${${name}}`;
const contentOf = ({ token }) => Buffer.from(token.slice(5), "base64url").toString();

test("a token without a policy gets no session and stores nothing, and a provider that is down is not asked", async () => {
  expect(await outcome({ policy: undefined })).toMatch(/^AccessDenied.*claim "policy" is missing.*"preferred_username"/);
  expect(await outcome({ policy: "typo" })).toContain('none of the policies ["typo"] exists');
  expect([(await world.callers.users()).users.oidc, down.requests]).toEqual([undefined, []]);
  const sessions = await Promise.all(["typo, readwrite", ["typo", "readwrite"]].map((policy) => assume({ policy })));
  for (const session of sessions) expect(await put(session)).toBe("ok");
});

test("the refusal of a missing claim says where to look, and that of an object does not", async () => {
  expect(await outcome({ policy: undefined })).toContain("other scopes, or with claim-userinfo");
  expect(await outcome({ policy: { name: "readonly" } })).toContain("not a name or a list of names. It has");
});

test("the log record of a sign-in has no token, whether it is accepted or refused", async () => {
  for (const claims of [{}, { exp: 1 }]) {
    const [token, record] = [await remote.token(claims), {}];
    const query = { Action: "AssumeRoleWithWebIdentity", WebIdentityToken: token };
    await world.send(undefined, { method: "POST", path: "/", query, peer: { record } });
    expect(record).toMatchObject({ operation: query.Action });
    expect(JSON.stringify(record)).not.toContain(token.slice(-30));
  }
});

test("a provider that is down is not blamed for the token of another issuer", async () => {
  const sso = new SingleSignOn(
    [remote.config(), down.config({ name: "down", issuer: "known" })],
    undefined,
    realRuntime("quiet"),
  );
  const parameters = new Map([["WebIdentityToken", await remote.token({ iss: "typo" })]]);
  expect(await assumeRoleWithWebIdentity(sso, parameters, Date.now(), undefined).catch(String)).toContain(
    "issuer must be one of",
  );
});

test("a known role selects its provider, and otherwise issuer and audience must select exactly one", async () => {
  const both = { aud: ["qdfs", "abc"] };
  expect(await outcome(both)).toContain("several providers");
  expect(await outcome(both, { RoleArn: roleArnOf(providers[0]) })).toBe("sso=alice-id");
  const ofRole = await assume(both, { RoleArn: "arn:minio:iam:eu::role/qZk-NkcGgWq6PiVxeFDCbJzQ2J0" });
  expect([ofRole.outcome, await put(ofRole)]).toEqual(["role=alice-id", "AccessDenied"]);
  expect(isFromMinio((await world.callers.identify(ofRole.accessKey, ofRole.token)).caller.user)).toBe(true);
  expect(await outcome({}, { RoleArn: roleArnOf(providers[1]) })).toContain("audience must include");
  expect(await outcome({ aud: "other" })).toContain("audience is not");
  expect(await outcome(IN_DB, { RoleArn: "arn:aws:iam::1:role/any" }, pods)).toBe("k8s=alice-id");
  expect(await outcome({ "kubernetes.io": { namespace: "db2" } }, {}, pods)).toContain("matches no grant");
  expect(await outcome({}, {}, down)).toStartWith("IDPCommunicationError");
});

test.each([
  ["system:a/b ü=*", /^sso=system%3Aa%2Fb%20%C3%BC%3D%2A$/],
  ["x".repeat(124), /^sso=x{124}$/],
  ["x".repeat(125), /^sso=sha256=[0-9a-f]{64}$/],
])("subject %# has a name that policies, versions and revocations use, and that no user can have", async (sub, name) => {
  await world.changeUsers(putPolicy("own", allowing("s3:*", [`files/${variable("aws:username")}`])));
  const session = await assume({ sub, policy: "own" });
  expect(session.outcome).toMatch(name);
  expect([await put(session, encodeURIComponent(session.outcome)), await put(session)]).toEqual(["ok", "AccessDenied"]);
  expect((await world.served.client.head(`/files/${session.outcome}`)).by).toBe(`user:${session.outcome}`);
  expect([`sso=${sub}`, session.outcome].map(revokedName)).toEqual([session.outcome, session.outcome]);
  await expect(world.changeUsers(addUser(session.outcome, "long-enough"))).rejects.toThrow();
});

test("a session ends with its token or after its duration, and at the latest after max-session", async () => {
  const exp = Math.floor(Date.now() / 1_000) + 200;
  const { accessKey, token, untilMs } = await assume({ exp });
  expect(untilMs).toBe(exp * 1_000);
  const [{ sso }, users] = [world.callers, await world.callers.users()];
  const { signIn } = sso.identify(accessKey, token, untilMs, users);
  expect(() => sso.identify(accessKey, token, untilMs + 1, users)).toThrow("expired");
  expect(sso.identifyCookie(await sso.cookieFor({ ...signIn, untilMs: signIn.atMs - 5_000 }), users)).toBeUndefined();
  const hours = async (session) => Math.round(((await session).untilMs - Date.now()) / 3_600_000);
  expect(await hours(assume({}, { DurationSeconds: "86400" }))).toBe(24);
  expect(await hours(assume({ exp: 1e300 }))).toBe(168);
  expect(await hours(assume(IN_DB, { DurationSeconds: "604800" }, pods))).toBe(1);
  expect(await hours(sso.credentialsFor({ ...signIn, atMs: signIn.atMs - DAY_MS }, Number.MAX_VALUE))).toBe(144);
  for (const DurationSeconds of ["899", "1h"]) expect(await outcome({}, { DurationSeconds })).toStartWith("InvalidArgument");
  expect(await outcome({}, { "PolicyArns.member.1.arn": "x" })).toStartWith("NotImplemented");
});

test("a session follows the changes of its policies, and carries only the claims that they use", async () => {
  await world.changeUsers(putPolicy("team", allowing("s3:*", [`files/${variable("jwt:team")}*`])));
  const Policy = allowing("s3:*", [`files/*${variable("jwt:desk")}`]);
  const session = await assume({ policy: "team", team: "red", desk: 7, groups: ["unused"] }, { Policy });
  expect(contentOf(session)).not.toContain("unused");
  expect(await Promise.all(["red7", "red8", "blue7"].map((name) => put(session, name)))).toEqual([
    "ok",
    "AccessDenied",
    "AccessDenied",
  ]);
  expect(await outcome({ policy: "team", team: randomBytes(7_000).toString("hex") })).toMatch(/limit is 8000.*"team"/);
  await world.changeUsers(putPolicy("team", allowing("s3:GetObject", ["*"])));
  expect(await put(session, "red7")).toBe("AccessDenied");
  await world.changeUsers(removePolicy("team"));
  expect(await put(session)).toBe("InvalidToken");
});

test("a missing policy, which may have had a Deny, ends its sessions, and begins none if it is a configured one", async () => {
  expect(await outcome({ ...IN_DB, sub: "guest" }, {}, pods)).toMatch(/^AccessDenied.*do not exist: \["limits"\]/);
  await world.changeUsers(putPolicy("limits", allowing("s3:PutObject", ["*"], { Effect: "Deny" })));
  expect(await outcome({ ...IN_DB, sub: "guest" }, {}, pods)).toBe("k8s=guest");
  const session = await assume({ policy: "readwrite,limits" });
  expect(await put(session)).toBe("AccessDenied");
  await world.changeUsers(removePolicy("limits"));
  expect(await put(session)).toBe("InvalidToken");
});

test("taking a folder from a user in the web console keeps a policy that tokens can select", async () => {
  await assume();
  await world.changeUsers(addUser("anna", "long-enough"));
  for (const level of ["write", undefined]) await world.changeUsers(setGrant({ user: "anna" }, { path: "/files/", level }));
  expect(await put(await assume({ policy: "write-files" }))).toBe("ok");
});

test("a policy can deny the sign-in", async () => {
  const Condition = { StringEquals: { "jwt:team": "guests" }, IpAddress: { "aws:SourceIp": "127.0.0.0/8" } };
  const Statement = { Effect: "Deny", Action: "sts:AssumeRoleWithWebIdentity", Condition };
  await world.changeUsers(putPolicy("door", JSON.stringify({ Statement })));
  expect(await outcome({ policy: "readwrite,door", team: "guests" })).toMatch(/^AccessDenied.*sts:AssumeRoleWithWebIdentity/);
  expect(await outcome({ policy: "readwrite,door", team: "staff" })).toBe("sso=alice-id");
});

test("a list that MinIO does not see grants nothing through a provider from its variables, but still denies", async () => {
  const results = async (claim, value, Effect = "Allow") => {
    const Condition = { StringEquals: { [`jwt:${claim}`]: "a" } };
    await world.changeUsers(putPolicy("listed", allowing("s3:*", ["*"], { Effect, Condition })));
    const policy = Effect === "Deny" ? "listed,readwrite" : "listed";
    return await Promise.all(["qdfs", "moved"].map(async (aud) => put(await assume({ aud, policy, [claim]: value }))));
  };
  expect(await results("scope", ["a"])).toEqual(["ok", "AccessDenied"]);
  expect(await results("scope", ["a"], "Deny")).toEqual(["AccessDenied", "AccessDenied"]);
  expect(await results("scope", ["b"], "Deny")).toEqual(["ok", "ok"]);
  expect(await results("scope", "a")).toEqual(["ok", "ok"]);
  for (const claim of ["groups", "roles"]) expect(await results(claim, ["a"])).toEqual(["ok", "ok"]);
});

test("a session makes no keys and no further sessions", async () => {
  const session = await assume({ policy: "consoleAdmin" });
  await expect(world.sts(session, { Action: "AssumeRole" })).rejects.toThrow("cannot begin another session");
  expect((await world.sts(session, { Action: "GetCallerIdentity" })).text).toContain("assumed-role/sso=alice-id/");
  const signer = await world.callers.identify(session.accessKey, session.token);
  const inConsole = { signer: { ...signer, session: undefined } };
  expect([isManager({ signer }), mayManageOwnServiceAccounts({ signer }), mayManageOwnServiceAccounts(inConsole)]).toEqual([
    false,
    false,
    false,
  ]);
});

test("a session without a session policy stores the bucket policies that do not widen its rights", async () => {
  await world.changeUsers(putPolicy("sharer", allowing(["s3:PutBucketPolicy", "s3:GetObject"], ["files", "files/*"])));
  const store = async (key, action) =>
    (await world.send(key, { method: "PUT", path: "/files?policy", body: allowing(action, ["files/*"], { Principal: "*" }) }))
      .status;
  const session = await assume({ policy: "sharer" });
  expect([await store(session, "s3:GetObject"), await store(session, "s3:PutObject")]).toEqual([204, 403]);
  expect(await store(await assume({}, { Policy: allowing("s3:*", ["*"]) }), "s3:GetObject")).toBe(403);
});

test("credentials fit only their own token, configuration and cluster, and do not open the web console", async () => {
  const session = await assume({ policy: "readonly" });
  const { accessKey, secretKey, token } = session;
  const changed = `oidc-${Buffer.from(contentOf(session).replace("readonly", "readwrite")).toString("base64url")}`;
  expect([await put(session), await put({ ...session, token: changed })]).toEqual(["AccessDenied", "InvalidToken"]);
  const [{ sso }, users] = [world.callers, await world.callers.users()];
  const elsewhere =
    (config, source = {}) =>
    () =>
      new SingleSignOn([remote.config(config)], { ...sso.source, ...source }, realRuntime("quiet")).identify(
        accessKey,
        token,
        Date.now(),
        users,
      );
  const calls = remote.requests.length;
  expect(elsewhere({ clientSecret: "rotated", displayName: "New" })().secret).toBe(secretKey);
  expect(remote.requests).toHaveLength(calls);
  for (const config of [{ clientId: "new" }, { issuer: "new" }, { grants }]) expect(elsewhere(config)).toThrow("has changed");
  expect(elsewhere({}, { secret: () => "" })).toThrow("not that of this access key");
  for (const proof of [accessKey, secretKey]) expect(sso.identifyCookie(`${token}.${proof}`, users)).toBeUndefined();
  await world.changeUsers((before) => ({ ...before, oidc: undefined }));
  expect([await put(await assume()), await put(session)]).toEqual(["ok", "InvalidToken"]);
});

test("revocations are bounded, and are dropped only when their sessions have ended", async () => {
  await assume();
  let { users } = await world.callers.users();
  for (let count = 0; count < REVOCATIONS_MAX; count += 1) users = revokeSessions(`sso=${count}`)(users, { nowMs: 0 });
  const after = (name, days) => revokeSessions(name)(users, { nowMs: days * DAY_MS }).oidc.revocations.length;
  expect(() => after("sso=more", 7)).toThrow("whole provider");
  expect([after("sso=1", 0), after("sso", 0), after("sso=more", 8)]).toEqual([REVOCATIONS_MAX, 1, 1]);
  expect(() => after("typo=1", 0)).toThrow("The providers are: sso");
});

test("revoking ends the sessions and earlier tokens of a subject or a provider, and no others", async () => {
  const iat = Math.floor(Date.now() / 1_000) - 1;
  const sessions = [await assume(), await assume({ sub: "bob" }), await assume({ aud: "abc" })];
  const results = () => Promise.all(sessions.map((one) => put(one)));
  expect(await results()).toEqual(["ok", "ok", "AccessDenied"]);
  await world.changeUsers(revokeSessions("sso=alice-id"));
  expect(await outcome({ iat })).toContain("were revoked");
  sessions.push(await assume({ iat: Math.floor(Date.now() / 1_000) + 2 }));
  expect(await results()).toEqual(["InvalidToken", "ok", "AccessDenied", "ok"]);
  await world.changeUsers(revokeSessions("sso"));
  expect(await results()).toEqual(["InvalidToken", "InvalidToken", "AccessDenied", "InvalidToken"]);
});

test("a gateway records its providers before any sign-in, and a removed one can be forgotten", async () => {
  const recorded = async () => (await world.callers.users()).users.oidc.providers.map(({ name }) => name);
  await providerReports(world.callers.sso);
  expect((await recorded()).sort()).toEqual(providers.map(({ name }) => name).sort());
  const { serial } = (await world.callers.users()).users;
  await providerReports(world.callers.sso);
  expect((await world.callers.users()).users.serial).toBe(serial);
  await expect(world.changeUsers(revokeSessions("down=a", true))).rejects.toThrow("whole provider");
  await world.changeUsers(revokeSessions("down", true));
  expect(await recorded()).not.toContain("down");
});
