/** The web console for people who sign in through an identity provider. keycloak.test.ts does the same in a browser. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { SharedSignIn } from "../../../src/frontends/console/sign-in/shared-sign-in.ts";
import { FAILURES_PER_ADDRESS } from "../../../src/frontends/iam/sign-in-limit.ts";
import { addUser, putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { revokeSessions } from "../../../src/frontends/iam/users/sign-ins.ts";
import { TestProvider } from "../iam/oidc/test-provider.ts";
import { allow, ROOT_KEY, SharedConsole, Visitor } from "./shared-console.ts";

const HOUR_MS = 3_600_000;
const FILE = { path: "/home/alice/a.txt" };
const provider = new TestProvider();
const moved = new TestProvider();
let served: SharedConsole;

function signIn(claims: object = {}): Promise<Visitor> {
  Object.assign(provider.person, claims);
  return served.signInWith("sso");
}

function finish(cookie: string, answer: URLSearchParams | string, headers?: Record<string, string>) {
  return new Visitor(served.link, cookie).call("POST sign-in", {}, String(answer), headers);
}

beforeAll(async () => {
  const document = { ...(await (await fetch(provider.configUrl)).json()), scopes_supported: ["minio", "service_account"] };
  moved.intercept = () => Response.json(document);
  served = await SharedConsole.start("open", {}, [
    provider.config({ displayName: "Company", sessionMsMax: 48 * HOUR_MS }),
    provider.config({ name: "fixed", redirectUri: "https://console.example.com/oauth_callback", scopes: ["groups"] }),
    provider.config({ name: "down", configUrl: `${provider.url}/missing` }),
    moved.config({ name: "moved", isFromMinio: true }),
    moved.config({ name: "scoped", policyClaim: "minio" }),
    provider.config({ name: "pods", hasButton: false }),
  ]);
  await served.buckets.create("home", "test");
  for (const name of ["alice", "bob"]) await served.s3.client.put(`/home/${name}/a.txt`, Buffer.from(name));
  const folder = `\${jwt:preferred_username}/*`;
  const Statement = [allow(["*"], [`home/${folder}`]), allow(["ListBucket"], ["home"], { StringLike: { "s3:prefix": folder } })];
  await served.changeUsers(putPolicy("own", JSON.stringify({ Version: "2012-10-17", Statement })));
});

beforeEach(() => {
  provider.person = { sub: "alice-id", preferred_username: "alice", policy: "own" };
  provider.intercept = undefined;
});

afterAll(async () => {
  provider[Symbol.dispose]();
  moved[Symbol.dispose]();
  await served?.[Symbol.asyncDispose]();
});

test("a person has the rights of the selected policies, without further calls to the provider, until the sign-out", async () => {
  const alice = await signIn();
  const calls = provider.requests.length;
  expect((await alice.call("GET session")).json).toMatchObject({ user: "sso=alice-id", displayName: "alice", isManager: false });
  expect((await alice.call("GET content", FILE)).text).toBe("alice");
  expect((await alice.call("GET own-folders", { path: "/home" })).text).toContain("/home/alice");
  for (const call of ["GET content", "GET status", "GET users", "POST create-service-account", "POST own-secret"])
    expect((await alice.call(call, { path: "/home/bob/a.txt" })).code).toBe("ACCESS_DENIED");
  expect(provider.requests).toHaveLength(calls);
  await alice.call("POST sign-out");
  expect((await alice.call("GET session")).json.details).toEqual({ needsKey: true });
});

test("a provider that promises to name itself in its answers must do so", async () => {
  const discovery = await served.s3.gateway.authority().callers.sso.providerNamed("fixed").discovery();
  Object.assign(discovery, { authorization_response_iss_parameter_supported: true });
  const { cookie, answer } = await served.visit("fixed");
  expect((await finish(cookie, answer)).json.message).toContain("issuer (none)");
  expect((await finish(cookie, `${answer}&iss=${provider.issuer}`)).code).toBe("OK");
});

test("another machine finishes a sign-in, which lasts twelve hours, and a code works once", async () => {
  const { cookie, answer } = await served.visit("sso");
  const other = new Visitor(await served.anotherMachine(), cookie);
  const { headers } = await other.call("POST sign-in", {}, String(answer), {
    host: new URL(served.link).host,
    origin: served.link,
  });
  const session = headers.getSetCookie()[0].split(";")[0];
  expect((await new Visitor(served.link, session).call("GET content", FILE)).text).toBe("alice");
  const { callers } = served.s3.gateway.authority();
  const { atMs, untilMs } = callers.sso.identifyCookie(session.split("=")[1], await callers.users()).signIn;
  expect((untilMs - atMs) / HOUR_MS).toBeCloseTo(12, 1);
  expect((await finish(cookie, answer)).json.message).toContain("invalid_grant");
});

test("an answer counts only in the browser that began the sign-in, and only from its provider", async () => {
  const [{ cookie, answer }, other] = [await served.visit("sso"), await served.visit("sso")];
  for (const wrong of ["", other.cookie, cookie.slice(0, -9)])
    expect((await finish(wrong, answer)).json.message).toContain("another tab");
  const state = `state=${answer.get("state")}`;
  expect((await finish(cookie, `${state}&code=${other.answer.get("code")}`)).json.message).toContain("invalid_grant");
  expect((await finish(cookie, `${state}&error=access_denied`)).json.message).toContain("access_denied");
  expect((await finish(cookie, `${answer}&iss=https://other.example.com`)).json.message).toContain("issuer");
  expect((await finish(cookie, answer, { origin: "https://other.example.com" })).code).toBe("ACCESS_DENIED");
  expect((await finish("", new URLSearchParams({ ...ROOT_KEY, state: "" }))).code).toBe("ACCESS_DENIED");
  expect((await finish(cookie, `${answer}&iss=${provider.issuer}`)).code).toBe("OK");
});

test.each([
  ["nonce", { nonce: "another" }],
  ["nonce", { nonce: undefined }],
  ["audience", { aud: "another" }],
  ["ID token's audience", { aud: "account", azp: "qdfs" }],
  ["selects no policy", { policy: "unknown" }],
  ["the limit is 3800", { preferred_username: randomBytes(3_000).toString("hex") }],
])("a refusal says: %s", async (why, claims) => {
  await expect(signIn(claims)).rejects.toThrow(why);
});

test("a refusal has one sentence without claims for the person", async () => {
  provider.person.policy = "unknown";
  const { cookie, answer } = await served.visit("sso");
  const { code, message, details } = (await finish(cookie, answer)).json;
  expect([code, details]).toEqual(["ACCESS_DENIED", { summary: expect.stringMatching(/^Your account has no access[^."]*\.$/) }]);
  expect(message).toContain('sub "alice-id"');
});

test("the callback is the configured one, or else that of the page", async () => {
  const { asked } = await served.visit("fixed");
  expect([asked.get("redirect_uri"), asked.get("scope")]).toEqual([
    "https://console.example.com/oauth_callback",
    "openid groups",
  ]);
  const form = "provider=sso&callback=https://other.example.com/oauth_callback";
  expect((await new Visitor(served.link).call("POST sign-in-start", {}, form)).code).toBe("ACCESS_DENIED");
  await expect(served.visit("pods")).rejects.toThrow("no provider");
});

test("a provider from MinIO's variables is asked for the scopes that it advertises for people", async () => {
  expect((await served.visit("moved")).asked.get("scope")).toBe("openid minio");
});

test("a provider is asked for the scope that is named like the claim with the policies", async () => {
  expect((await served.visit("scoped")).asked.get("scope")).toBe("openid profile email minio");
});

test("the client's secret goes into the form if the provider refuses it in the header", async () => {
  const refusals = [Response.json({ error: "invalid_client" }, { status: 401 })];
  provider.intercept = (path) => (path === "/token" ? refusals.pop() : undefined);
  await signIn();
  expect(refusals).toEqual([]);
});

test("a provider that is down keeps its button, gets a bounded number of calls, and locks no key out", async () => {
  const stranger = new Visitor(served.link);
  await expect(served.visit("down")).rejects.toThrow("cannot be used");
  const buttons = JSON.parse((await stranger.call("GET sign-in-methods")).text).providers;
  expect(buttons.map(({ displayName }) => displayName)).toEqual(["Company", "fixed", "down", "moved", "scoped"]);
  provider.intercept = (path) => (path === "/token" ? new Response("nonsense") : undefined);
  const from = { "x-forwarded-for": "192.0.2.7" };
  const codes: string[] = [];
  while (codes.length <= FAILURES_PER_ADDRESS) {
    const { cookie, answer } = await served.visit("sso");
    codes.push((await finish(cookie, answer, from)).code);
  }
  expect(codes.indexOf("OVERLOADED")).toBe(FAILURES_PER_ADDRESS);
  expect((await stranger.trySignIn(ROOT_KEY.accessKey, ROOT_KEY.secretKey, from)).code).toBe("OK");
});

test("the configurations for clients name the folder that a claim selects", async () => {
  expect((await (await signIn()).call("GET key-access")).json).toMatchObject({ folder: "/home/alice/", mayCreateBuckets: false });
});

test("links and temporary keys end within max-session, open no console, and end with a revocation", async () => {
  const alice = await signIn({ sub: "leaver" });
  const { endpoint, untilMsMax } = (await alice.call("GET sharing")).json;
  const link = (await alice.call("POST link", FILE, `ttl=7d&endpoint=${endpoint}`)).json;
  const key = (await alice.call("POST temporary-key", { ttl: "1d" })).json;
  expect([untilMsMax, link.untilMs, key.untilMs].map((ms) => Math.round((ms - Date.now()) / HOUR_MS))).toEqual([48, 48, 24]);
  const { accessKey, secretKey, sessionToken } = key;
  const s3 = new Bun.S3Client({
    endpoint,
    region: "us-east-1",
    bucket: "home",
    accessKeyId: accessKey,
    secretAccessKey: secretKey,
    sessionToken,
  });
  const statuses = () =>
    Promise.all([link.url, s3.presign("alice/a.txt"), s3.presign("bob/a.txt")].map(async (url) => (await fetch(url)).status));
  expect(await statuses()).toEqual([200, 200, 403]);
  for (const proof of [accessKey, secretKey]) {
    const holder = new Visitor(served.link, alice.cookie.replace(/=.*/, `=${sessionToken}.${proof}`));
    expect((await holder.call("GET session")).code).toBe("ACCESS_DENIED");
  }
  expect((await alice.trySignIn("sso=leaver", "")).code).toBe("ACCESS_DENIED");
  await served.changeUsers(revokeSessions("sso=leaver"));
  expect(await statuses()).toEqual([400, 400, 400]);
  expect((await alice.call("GET session")).json.details).toEqual({ needsKey: true });
});

test("consoleAdmin makes a manager, whose pending change fails after a revocation", async () => {
  const boss = await signIn({ sub: "boss", policy: "consoleAdmin" });
  expect((await boss.call("POST create-user", { name: "app" }, { secretKey: "app-secret" })).code).toBe("OK");
  expect((await boss.call("POST create-service-account", { user: "sso=boss" }, {})).code).toBe("NOT_FOUND");
  const text = JSON.stringify({ Statement: { ...allow(["GetObject"], ["home/alice/*"]), Principal: "*" } });
  expect((await boss.call("POST bucket-policy", { name: "home" }, { text })).json).toEqual({});
  const { gateway } = served.s3;
  expect(await (await fetch(gateway.endpoint + FILE.path)).text()).toBe("alice");
  const request = new Request(served.link, { headers: { cookie: boss.cookie } });
  const { rights } = await new SharedSignIn(gateway, gateway.authority(), served.runtime).check(request, "127.0.0.1");
  await expect(served.changeUsers(revokeSessions("sso=boss"), rights.guarded(addUser("late", "late-secret")))).rejects.toThrow(
    "Only the root key",
  );
  await served.signIn("app");
});
