/** Sessions of an OpenID Connect provider at the executable, across a restart and an upgrade. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { groupIds, has, OVERAGE, textOf } from "../../frontends/iam/oidc/policies.ts";
import { TestProvider } from "../../frontends/iam/oidc/test-provider.ts";
import { assume, tryKey } from "../../frontends/iam/oidc/web-identity.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_5_0, releaseOf } from "../../support/old-release.ts";
import { until } from "../../support/patience.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();

async function start(...args: Parameters<typeof launch>) {
  const server = await launch(...args);
  const env = { HOME: newDir(), QDFS_SUPERNODE: (await server.ready).supernode };
  const run = (binary: string, ...words: string[]) => Bun.$`${binary} ${words}`.env(env).quiet();
  return { ...server, run };
}

/** A provider whose certificate is in the folder CAs of `dir`. */
async function providerWithTls(dir: string): Promise<TestProvider> {
  mkdirSync(join(dir, "CAs"));
  const subject = ["-subj", "/CN=provider", "-addext", "subjectAltName=IP:127.0.0.1"];
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out CAs/cert ${subject}`.cwd(dir).quiet();
  return new TestProvider("RS256", { cert: readFileSync(join(dir, "CAs/cert")), key: readFileSync(join(dir, "key")) });
}

test.if(LONG)("all processes of a port accept sessions until they are revoked, and a restart loses neither", async () => {
  const [root, certs] = [newDir(), newDir()];
  using remote = await providerWithTls(certs);
  const variables = { MINIO_IDENTITY_OPENID_CONFIG_URL: remote.configUrl, MINIO_IDENTITY_OPENID_CLIENT_ID: "qdfs" };
  const results = (endpoint, keys) => Promise.all(keys.map((key) => tryKey(endpoint, key)));
  const sessions = [];
  {
    await using server = await start(root, ["--certs-dir", certs, "--gateways", "2"], builtBinary(), variables);
    const signIn = (sub) => assume(server.endpoint, remote.token({ sub }), { DurationSeconds: "3600" });
    await until(async () => {
      expect((await signIn("alice")).outcome).toBe("oidc=alice");
      return remote.requests.filter((path) => path === "/keys").length === 2;
    }, "both processes have verified a token");
    sessions.push(await signIn("alice"), await signIn("pod:b"));
    for (let count = 0; count < 10; count += 1) expect(await results(server.endpoint, sessions)).toEqual(["ok", "ok"]);
    expect(await server.run(builtBinary(), "user", "revoke", "oidc=pod:b", "--json").json()).toEqual({
      name: "oidc=pod%3Ab",
      revoked: true,
    });
    for (let count = 0; count < 10; count += 1) expect(await results(server.endpoint, sessions)).toEqual(["ok", "InvalidToken"]);
    expect((await signIn("pod:b")).outcome).toBe("oidc=pod%3Ab");
  }
  // Without its certificate authority, the provider is as good as down.
  await using server = await start(root, [], builtBinary(), variables);
  expect(await results(server.endpoint, sessions)).toEqual(["ok", "InvalidToken"]);
  expect((await assume(server.endpoint, remote.token())).outcome).toMatch(/^IDPCommunicationError.*certificate/);
  expect(server.log()).toContain("an OpenID Connect provider failed");
  expect(await server.run(builtBinary(), "doctor").nothrow().text()).toContain("The provider oidc cannot be used");
});

test.if(LONG)("neither an upgrade from 0.5.0 nor an import of its users widens a right by nested claims", async () => {
  const [root, dir, old, current] = [newDir(), newDir(), releaseOf(RELEASE_0_5_0.commit), builtBinary()];
  using remote = new TestProvider();
  const [oidc, exported] = [join(dir, "oidc.toml"), join(dir, "users.json")];
  const grants = 'grants = [{ claim = "groups", value = "contractors", policy = "deny" }]';
  writeFileSync(oidc, `[sso]\nissuer = "${remote.issuer}"\nclient-id = "qdfs"\npolicy-claim = "policy"\n${grants}`);
  const rule = (Effect, Condition) => ({ Effect, Action: "s3:ListAllMyBuckets", Resource: "*", Condition });
  writeFileSync(join(dir, "allow"), textOf(rule("Allow", has("realm_access.roles", "staff"))));
  writeFileSync(join(dir, "deny"), textOf(rule("Deny", has("realm_access.roles", "staff"))));
  const nested = { realm_access: { roles: ["staff"] } };
  const tokens = [
    { policy: "readwrite" },
    { policy: "allow", ...nested },
    { policy: "readwrite,deny", ...nested },
    { policy: "readwrite", ...nested, ...OVERAGE },
    { policy: "readwrite", groups: groupIds(200) },
  ];
  const signIn = ({ endpoint }) =>
    Promise.all(tokens.map((one) => assume(endpoint, remote.token(one), { DurationSeconds: "3600" })));
  const results = async ({ endpoint }, keys) => (await Promise.all(keys.map((key) => tryKey(endpoint, key)))).join(" ");
  const isNamed = async (server) =>
    /policy \\"allow\\" does not see jwt:realm_access.roles/.test(await server.run(current, "doctor", "--json").nothrow().text());
  let earlier: Awaited<ReturnType<typeof signIn>>;
  {
    await using server = await start(root, ["--oidc", oidc], old);
    for (const name of ["allow", "deny"]) await server.run(old, "user", "policy", name, join(dir, name));
    earlier = await signIn(server);
    expect(await results(server, earlier)).toBe("ok AccessDenied ok ok ok");
    await server.run(old, "user", "export", `${exported}.old`);
  }
  {
    await using server = await start(root, ["--oidc", oidc]);
    const sessions = await signIn(server);
    expect(await results(server, earlier)).toBe("ok AccessDenied AccessDenied ok ok");
    expect(await results(server, sessions)).toBe("ok AccessDenied AccessDenied AccessDenied ok");
    expect(await isNamed(server)).toBe(true);
    await server.run(current, "user", "policy", "allow", join(dir, "allow"));
    expect([await tryKey(server.endpoint, sessions[1]), await isNamed(server)]).toEqual(["ok", false]);
    await server.run(current, "user", "export", exported);
  }
  for (const [directory, file, result] of [
    [root, undefined, "ok"],
    [newDir(), exported, "ok"],
    [newDir(), `${exported}.old`, "AccessDenied"],
  ]) {
    await using server = await start(directory, ["--oidc", oidc]);
    if (file !== undefined) await server.run(current, "user", "import", file);
    expect([await tryKey(server.endpoint, (await signIn(server))[1]), await isNamed(server)]).toEqual([result, result !== "ok"]);
  }
});
