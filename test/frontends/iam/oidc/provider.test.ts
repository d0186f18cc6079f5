/** The checks of a token, and how a gateway gets the keys for them. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { decodeJwt, SignJWT, UnsecuredJWT } from "jose";
import { DISCOVERY_PATH } from "../../../../src/frontends/iam/oidc/config.ts";
import { Provider } from "../../../../src/frontends/iam/oidc/provider.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { CLIENT, TestProvider } from "./test-provider.ts";

const newDir = temporaryDirs();
/** Far from the machine's time, which must not count. */
const START_SEC = 1_000_000_000;

function scene(remote: TestProvider, changes = {}) {
  let nowMs = START_SEC * 1_000;
  const [timeouts, warnings] = [new Set<() => void>(), []];
  const after = (delayMs, work) => {
    timeouts.add(Object.assign(work, { delayMs }));
    return () => timeouts.delete(work);
  };
  remote.nowMs = () => nowMs;
  const log = { info() {}, warn: (text) => warnings.push(text) };
  const provider = new Provider(remote.config(changes), {
    clock: { wallMs: remote.nowMs, monotonicMs: remote.nowMs },
    timers: { after },
    log,
  });
  const check = async (token: string | Promise<string> = remote.token(), access = undefined) =>
    provider.verify(await token, access).then(
      () => "valid",
      ({ code, message }) => `${code}: ${message}`,
    );
  const pass = (seconds) => {
    nowMs += seconds * 1_000;
  };
  return { provider, check, pass, timeouts, warnings };
}

test.each(["RS256", "ES384", "EdDSA"])("a token that is signed with %s is valid", async (algorithm) => {
  using remote = new TestProvider(algorithm);
  expect(await scene(remote).check()).toBe("valid");
});

test.each([
  [{ aud: ["other", "qdfs"] }, /^valid/],
  [{ aud: "account", azp: "qdfs" }, /^valid/],
  [{ nbf: START_SEC + 30, iat: START_SEC + 30 }, /^valid/],
  [{ aud: "qdfs-test" }, /audience must include "qdfs".* aud "qdfs-test"/],
  [{ aud: undefined }, /audience/],
  [{ iss: "other" }, /issuer must be "http.* iss "other".*"preferred_username"/],
  [{ exp: START_SEC }, /^ExpiredTokenException/],
  [{ exp: undefined }, /no expiry/],
  [{ nbf: START_SEC + 100 }, /not valid yet/],
  [{ iat: START_SEC + 100 }, /not valid yet/],
  [{ sub: "" }, /no subject/],
  [{ sub: 7 }, /no subject/],
  [{ events: { "http://schemas.openid.net/event/backchannel-logout": {} } }, /logout/],
  [{ events: ["summit"] }, /^valid/],
])("a token with %j is answered with %p", async (claims, answer) => {
  using remote = new TestProvider();
  expect(await scene(remote).check(remote.token(claims))).toMatch(answer);
});

test("a malformed, oversized, unsigned or symmetric token is refused without a call to the provider", async () => {
  using remote = new TestProvider();
  const { check } = scene(remote);
  const claims = decodeJwt(await remote.token());
  expect(await check("a.b.c")).toContain("not a signed JSON Web Token");
  expect(await check(remote.token({ groups: "x".repeat(66_000) }))).toContain("too large");
  expect(await check(new UnsecuredJWT(claims).encode())).toContain('algorithm is "none"');
  expect(await check(new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).sign(Buffer.from(CLIENT.clientSecret)))).toContain(
    'algorithm is "HS256"',
  );
  expect(remote.requests).toEqual([]);
});

test("only the provider's keys count, and neither a token nor a redirect chooses an address", async () => {
  using remote = new TestProvider();
  using other = new TestProvider();
  const { check } = scene(remote);
  const [[own], [jwk]] = [(await remote.keySet()).keys, (await other.keySet()).keys];
  const claims = decodeJwt(await remote.token());
  for (const header of [{ kid: own.kid }, { jku: `${other.url}/keys` }, { jwk }])
    expect(await check(other.token(claims, header))).toContain("signature is not valid");
  remote.intercept = (path) => Response.redirect(other.url + path);
  expect(await scene(remote).check()).toContain("status 302");
  expect(other.requests).toEqual([]);
});

test("the issuer is taken verbatim from the discovery document, unless one is configured", async () => {
  using remote = new TestProvider();
  remote.issuer = `${remote.url}/`;
  const { check } = scene(remote);
  expect(await check()).toBe("valid");
  expect(await check(remote.token({ iss: remote.url }))).toContain("issuer must be");
  expect(await scene(remote, { issuer: "public" }).check(remote.token({ iss: "public" }))).toBe("valid");
});

test("keys are fetched hourly, and for an unknown key at most every 30 seconds", async () => {
  using remote = new TestProvider();
  const { check, pass } = scene(remote);
  await Promise.all([check(), check()]);
  remote.rotateKey();
  pass(29);
  expect(await check()).toContain("has no key");
  expect(remote.requests).toEqual([DISCOVERY_PATH, "/keys"]);
  pass(1);
  const lasting = await remote.token({ exp: 2 * START_SEC });
  expect(await check(lasting)).toBe("valid");
  remote.rotateKey();
  pass(3_599);
  expect(await check(lasting)).toBe("valid");
  pass(1);
  expect(await check(lasting)).toContain("has no key");
});

test("while a provider is down, its keys are used for a day, and it is asked and logged rarely", async () => {
  using remote = new TestProvider();
  const { provider, check, pass, warnings } = scene(remote);
  await check();
  remote.intercept = () => new Response(null, { status: 503 });
  pass(7_200);
  expect([await check(), await check(), remote.requests.length]).toEqual(["valid", "valid", 3]);
  expect(await provider.problem()).toContain("status 503");
  pass(86_400);
  expect(await check()).toMatch(/^IDPCommunicationError.*status 503/);
  remote.intercept = undefined;
  pass(2);
  expect([await check(), await provider.problem(), warnings.length]).toEqual(["valid", undefined, 1]);
});

test.each([
  [DISCOVERY_PATH, "did not answer with a JSON object", "<html>"],
  [DISCOVERY_PATH, "no valid issuer", "{}"],
  [DISCOVERY_PATH, "no valid jwks_uri", '{"issuer": "a", "jwks_uri": "urn:keys"}'],
  ["/keys", "keys cannot be read", '{"keys": 1}'],
  ["/keys", "1048576 bytes", " ".repeat(1_100_000)],
])("nonsense at %s is reported as: %s", async (at, why, body) => {
  using remote = new TestProvider();
  remote.intercept = (path) => (path === at ? new Response(body) : undefined);
  expect(await scene(remote).check()).toMatch(new RegExp(`^IDPCommunicationError.*${why}`));
});

test("an answer that never ends is given up", async () => {
  using remote = new TestProvider();
  remote.intercept = () => new Response(new ReadableStream({ start: (stream) => stream.enqueue("{") }));
  const { check, timeouts } = scene(remote);
  const checking = check();
  await until(() => remote.requests.length > 0);
  for (const expire of timeouts) expire();
  expect(await checking).toContain("did not answer within 30 s");
});

test("a slow provider is reported early, but a sign-in waits for it unless there are cached keys", async () => {
  using remote = new TestProvider();
  const { provider, check, pass, timeouts } = scene(remote);
  const keys = Promise.withResolvers<Response>();
  const losePatience = async (requests: number) => {
    await until(() => remote.requests.length === requests);
    for (const expire of timeouts) if (expire.delayMs === 5_000) expire();
  };
  remote.intercept = (path) => (path === "/keys" ? keys.promise : undefined);
  const [first, problem] = [check(), provider.problem()];
  await losePatience(2);
  expect(await problem).toContain("did not answer within 5 s");
  keys.resolve(Response.json(await remote.keySet()));
  expect([await first, await provider.problem()]).toEqual(["valid", undefined]);

  pass(4_000);
  remote.intercept = () => new Promise(() => {});
  const second = check();
  await losePatience(3);
  expect([await second, await check()]).toEqual(["valid", "valid"]);
});

test.each([301, 302, 303, 307, 308])("a GET follows a %d within the origin, but a POST does not", async (status) => {
  using remote = new TestProvider();
  const { provider, check } = scene(remote, { configUrl: `${remote.url}/old${DISCOVERY_PATH}` });
  const redirect = (location: string) => new Response("moved", { status, headers: { location } });
  remote.intercept = (path) => (path.startsWith("/old/") ? redirect(path.slice("/old".length)) : undefined);
  expect(await check()).toBe("valid");
  const headers = { authorization: `Bearer ${await remote.token()}` };
  expect(await provider.call("it", `${remote.url}/old/userinfo`, { headers })).toEqual({ sub: "alice-id" });
  await expect(provider.call("it", `${remote.url}/old/token`, { method: "POST", body: "a" })).rejects.toThrow(
    `status ${status} and the location "/token"`,
  );
  remote.intercept = redirect;
  remote.requests.length = 0;
  await expect(provider.call("it", `${remote.url}/loop`)).rejects.toThrow("only a few redirects");
  expect(remote.requests).toHaveLength(6);
});

test("a file of keys is read again, and all of its keys are tried for a token that names none", async () => {
  using remote = new TestProvider();
  const keysFile = join(newDir(), "jwks.json");
  const { check, pass } = scene(remote, { configUrl: undefined, issuer: remote.issuer, keysFile });
  expect(await check()).toContain("keys cannot be read");
  const { keys } = await remote.keySet();
  remote.rotateKey();
  writeFileSync(keysFile, JSON.stringify({ keys: [...keys, ...(await remote.keySet()).keys] }));
  pass(2);
  expect([await check(remote.token({}, { kid: undefined })), remote.requests]).toEqual(["valid", []]);
  remote.rotateKey();
  expect(await check(remote.token({}, { kid: undefined }))).toContain("matches none");
});

test.each([
  [["sign", "verify"], /^valid/],
  [["encrypt"], /has no key/],
])("a key whose key_ops are %j is answered with %p", async (key_ops, answer) => {
  using remote = new TestProvider("RS256");
  const keys = (await remote.keySet()).keys.map((key) => ({ ...key, key_ops }));
  remote.intercept = (path) => (path === "/keys" ? Response.json({ keys }) : undefined);
  expect(await scene(remote).check()).toMatch(answer);
});

test("user info adds claims, replaces none, and must be about the same subject", async () => {
  using remote = new TestProvider();
  const { provider, check } = scene(remote, { usesUserInfo: true });
  remote.userInfo = { groups: ["staff"], policy: "consoleAdmin" };
  expect(await provider.verify(await remote.token())).toMatchObject({ groups: ["staff"], policy: "readwrite" });
  expect(await check(remote.token(), await remote.token({ sub: "bob" }))).toContain("another subject");
  expect(await check(remote.token(), "hidden\ntoken")).toMatch(/^InvalidIdentityToken(?!.*hidden)/s);
});

test.each([
  ["http://auth.invalid/token", 1],
  ["https://auth.invalid/token", 0],
  ["http://[::1]/token", 0],
])("plain HTTP: the endpoint %s, which is not called, causes %d warnings", async (token_endpoint, count) => {
  using remote = new TestProvider();
  const document = { issuer: remote.issuer, jwks_uri: `${remote.url}/keys`, token_endpoint };
  remote.intercept = (path) => (path === DISCOVERY_PATH ? Response.json(document) : undefined);
  const { check, pass, warnings } = scene(remote);
  await check();
  pass(3_601);
  expect(await check()).toBe("valid");
  expect(warnings).toEqual(Array(count).fill(expect.stringContaining("plain HTTP")));
});

test.each([
  ["http://auth.invalid/token", /cannot be used: its discovery URL uses HTTPS, but leads to http:/],
  ["https://auth.invalid/token", /^valid$/],
  ["http://127.0.0.1/token", /^valid$/],
])("a provider that is configured with HTTPS cannot switch to plain HTTP on the network: %s", async (token_endpoint, result) => {
  using remote = new TestProvider();
  const configUrl = `https://auth.invalid${DISCOVERY_PATH}`;
  const { provider, check } = scene(remote, { configUrl });
  const document = { issuer: remote.issuer, jwks_uri: "https://auth.invalid/keys", token_endpoint };
  provider.call = async (_, url) => (url === configUrl ? document : await remote.keySet());
  expect(await check()).toMatch(result);
});

test.each(["utf8", "utf16le"] as const)("a file of keys may be in %s with a byte order mark", async (encoding) => {
  using remote = new TestProvider();
  const keysFile = join(newDir(), "jwks.json");
  writeFileSync(keysFile, `\ufeff${JSON.stringify(await remote.keySet())}\r\n`, encoding);
  expect(await scene(remote, { configUrl: undefined, issuer: remote.issuer, keysFile }).check()).toBe("valid");
});

test("if the issuer is given as the discovery URL, the error names the usual path", async () => {
  using remote = new TestProvider();
  expect(await scene(remote, { configUrl: remote.url }).check()).toContain(`lacks the usual ${DISCOVERY_PATH}`);
});

test.each([
  [401, /^InvalidIdentityToken.*WebIdentityAccessToken/],
  [503, /^IDPCommunicationError/],
])("if the UserInfo endpoint refuses with %d, the answer is %p", async (status, answer) => {
  using remote = new TestProvider();
  remote.intercept = (path) => (path === "/userinfo" ? new Response(null, { status }) : undefined);
  expect(await scene(remote, { usesUserInfo: true }).check()).toMatch(answer);
});
