/** The scopes for which the web console asks, and the claims that its sessions know. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { removePolicy } from "../../../src/frontends/iam/users/changes.ts";
import { groupIds, has, rule, stored, storedEarlier } from "../iam/oidc/policies.ts";
import { TestProvider } from "../iam/oidc/test-provider.ts";
import { SharedConsole, Visitor } from "./shared-console.ts";

const [provider, terse] = [new TestProvider(), new TestProvider()];
provider.scopes = ["openid", "profile", "email", "groups", "phone"];
terse.scopes = ["openid"];
const GROUPS = groupIds(200);
const company = { policyClaim: undefined, rolePolicies: ["company"] };
const grants = [{ claim: "groups", value: "contractors", policy: "limits" }];
let served: SharedConsole;

beforeAll(async () => {
  served = await SharedConsole.start("open", {}, [
    provider.config(company),
    provider.config({ name: "fixed", ...company, scopes: ["profile"] }),
    provider.config({ name: "granted", policyClaim: undefined, rolePolicies: ["readonly"], grants, scopes: ["profile"] }),
    provider.config({ name: "named", policyClaim: "groups" }),
    terse.config({ name: "terse", ...company, scopes: [] }),
    provider.config({ name: "old", policyClaim: undefined, rolePolicies: ["old"] }),
    terse.config({ name: "terse-old", policyClaim: undefined, rolePolicies: ["old"] }),
    terse.config({ name: "moved", isFromMinio: true }),
  ]);
  await served.buckets.create("files", "test");
  for (const name of ["open", "secret"]) await served.s3.client.put(`/files/${name}`, Buffer.from("ok"));
  await served.changeUsers(
    stored("company", rule("Allow", "files/*"), rule("Deny", "files/secret", has("groups", ["contractors", GROUPS[199]]))),
    stored("limits", rule("Deny", "files/secret")),
  );
});

afterAll(async () => {
  for (const one of [provider, terse]) one[Symbol.dispose]();
  await served?.[Symbol.asyncDispose]();
});

function signIn(name: string, claims = {}) {
  for (const one of [provider, terse]) one.person = { sub: "alice-id", ...claims };
  return served.signInWith(name);
}
const read = async (visitor, name = "secret") => (await (await visitor).call("GET content", { path: `/files/${name}` })).text;
const scopesOf = async (name) => (await served.visit(name)).asked.get("scope");

test("the console asks for the scope of a claim that only a policy uses, and for the usual ones if they are not listed", async () => {
  expect(await scopesOf("sso")).toBe("openid profile email groups");
  for (const name of ["terse", "moved"]) expect(await scopesOf(name)).toBe("openid profile email");
});

test("a missing claim is absent if the console has asked for its scope, or if the provider has no such scope", async () => {
  for (const name of ["sso", "terse"]) expect(await read(signIn(name))).toBe("ok");
  expect(await read(signIn("sso", { groups: ["contractors"] }))).toMatch(/You may not download(?!.*unknown)/);
});

test.each(["fixed", "granted"])(
  "a claim whose scope the provider %s leaves out is unknown, unless it is sent anyway",
  async (name) => {
    const visitor = await signIn(name);
    expect(await read(visitor)).toMatch(/You may not download.*groups.* unknown: the web console did not ask for the scope/);
    expect(await read(visitor, "open")).toBe("ok");
    expect(await read(signIn(name, { groups: ["staff"] }))).toBe("ok");
  },
);

test("a person with 200 groups signs in, and a Deny on one of them also holds for a temporary key", async () => {
  for (const [groups, status] of [
    [GROUPS, 403],
    [GROUPS.with(199, "staff"), 200],
  ]) {
    const visitor = await signIn("sso", { groups });
    expect([await read(visitor, "open"), (await read(visitor)) === "ok"]).toEqual(["ok", status === 200]);
    expect(visitor.cookie.length).toBeLessThan(4_000);
    const { accessKey, secretKey, sessionToken } = (await visitor.call("POST temporary-key", { ttl: "1h" })).json;
    const { endpoint } = served.s3.gateway;
    const key = { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken };
    const s3 = new Bun.S3Client({ endpoint, region: "us-east-1", bucket: "files", ...key });
    expect((await fetch(s3.presign("secret"))).status).toBe(status);
  }
});

test("a person signs in whose 200 groups each name a policy", async () => {
  const groups = Array.from({ length: 200 }, (_, at) => `department-of-project-${at}`);
  await served.changeUsers(...groups.map((name) => stored(name, rule("Allow", "files/open", has("groups", name)))));
  expect(await read(signIn("named", { groups }), "open")).toBe("ok");
});

test("a Deny on the ARN of the provider's role or of its sessions holds in the console", async () => {
  for (const arn of ["arn:aws:iam::qdfs:role/named", "arn:aws:sts::qdfs:assumed-role/named=alice-id/*"]) {
    await served.changeUsers(stored("role", rule("Deny", "files/secret", { ArnLike: { "aws:PrincipalArn": arn } })));
    const visitor = await signIn("named", { groups: ["readonly", "role"] });
    expect([await read(visitor, "open"), await read(visitor)]).toEqual(["ok", expect.stringContaining("You may not")]);
  }
});

test("a person signs in whose 200 groups each name a policy by its ID, until one of these policies is removed", async () => {
  await served.changeUsers(...GROUPS.map((name, at) => stored(name, rule("Allow", at === 150 ? "files/open" : "other/*"))));
  const visitor = await signIn("named", { groups: GROUPS });
  expect([await read(visitor, "open"), await read(visitor)]).toEqual(["ok", expect.stringContaining("You may not")]);
  expect((await visitor.call("POST temporary-key", { ttl: "1h" })).status).toBe(200);
  await served.changeUsers(removePolicy(GROUPS[0]));
  expect(await read(visitor, "open")).toContain("not signed in");
});

test("a session that is too large for a cookie is refused with a summary", async () => {
  provider.person = { sub: "alice-id", groups: [groupIds(200).join()] };
  const { cookie, answer } = await served.visit("sso");
  const { message, details } = (await new Visitor(served.link, cookie).call("POST sign-in", {}, String(answer))).json;
  expect([message, details.summary]).toEqual([
    expect.stringContaining("limit is 3800"),
    expect.stringContaining("administrator"),
  ]);
});

test("an Allow of an old policy gains nothing from a further scope, until it is stored again", async () => {
  const [allow, deny] = [
    rule("Allow", "files/*", has("groups", "admins")),
    rule("Deny", "files/secret", has("groups", "guests")),
  ];
  const admin = () => read(signIn("old", { groups: ["admins"] }));
  await served.changeUsers(storedEarlier("old", allow));
  expect([await scopesOf("old"), await scopesOf("terse-old")]).toEqual(["openid profile email", "openid"]);
  expect(await admin()).toContain("You may not");
  await served.changeUsers(stored("old", allow, deny));
  expect(await admin()).toBe("ok");
});

test("a claim whose scope was not granted is unknown, unless it is sent anyway", async () => {
  provider.grantedScopes = "openid profile email";
  const [without, staff] = [await signIn("sso"), await signIn("sso", { groups: [] })];
  provider.grantedScopes = "groups openid";
  const granted = await signIn("sso");
  provider.grantedScopes = undefined;
  expect([await read(without), await read(staff), await read(granted)]).toEqual([
    expect.stringContaining("not grant"),
    "ok",
    "ok",
  ]);
});

test("if the provider refuses a scope, the console tries once more with the basic ones, and then names the setting", async () => {
  const finish = (cookie, answer) => new Visitor(served.link, cookie).call("POST sign-in", {}, String(answer));
  const cookieOf = ({ headers }) => headers.getSetCookie()[0].split(";")[0];
  const secondAttempt = async (refused) => {
    [provider.person, provider.refusedScope] = [{ sub: "alice-id" }, refused];
    const { cookie, answer } = await served.visit("sso");
    const first = await finish(cookie, answer);
    const back = await fetch(JSON.parse(first.text).url, { redirect: "manual" });
    provider.refusedScope = "";
    return await finish(cookieOf(first), new URL(back.headers.get("location")).searchParams);
  };
  const visitor = new Visitor(served.link, cookieOf(await secondAttempt("groups")));
  expect([await read(visitor, "open"), await read(visitor)]).toEqual(["ok", expect.stringContaining("is unknown")]);
  expect((await secondAttempt("email")).json.message).toContain("setting scopes");
});
