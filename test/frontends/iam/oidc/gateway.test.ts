/** Providers at a listening gateway: its start, its logs, CORS and the doctor. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { providerFindings } from "../../../../src/core/doctor/providers.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { ServedS3 } from "../../s3/served.ts";
import { TestProvider } from "./test-provider.ts";
import { sessionIn, tryKey } from "./web-identity.ts";

const newDir = temporaryDirs();

test.if(LONG)(
  "a gateway serves while a provider hangs, tells the doctor about it, and logs names and reasons but no token",
  async () => {
    using remote = new TestProvider();
    using slow = new TestProvider();
    const hanging = Promise.withResolvers<Response>();
    slow.intercept = () => hanging.promise;
    const [file, real] = [join(newDir(), "access.log"), realRuntime("quiet")];
    const warnings = [];
    const runtime = { ...real, log: { debug() {}, info() {}, warn: (...line) => warnings.push(line) } };
    const providers = [
      remote.config({ grants: [{ claim: "sub", value: "bob", policy: "typo" }] }),
      slow.config({ name: "slow" }),
    ];
    await using s3 = await ServedS3.start({ providers, runtime, corsOrigins: ["*"], accessLog: { file, sizeBytesMax: 1e6 } });
    expect(JSON.stringify(warnings)).not.toContain("provider failed");
    const { endpoint } = s3.gateway;
    expect(await tryKey(endpoint, s3.gateway)).toBe("ok");
    hanging.resolve(new Response("<html>"));

    const tokens = [await remote.token({ exp: 1 }), await remote.token()];
    let session: ReturnType<typeof sessionIn>;
    for (const token of tokens) {
      const url = `${endpoint}/?Action=AssumeRoleWithWebIdentity&WebIdentityToken=${token}`;
      const answer = await fetch(url, { method: "POST", headers: { origin: "https://app.test" } });
      expect(answer.headers.has("access-control-allow-origin")).toBe(true);
      session = sessionIn(await answer.text());
    }
    expect(await tryKey(endpoint, session)).toBe("ok");
    const lines = () => readFileSync(file, "utf8").trim().split("\n");
    await until(() => lines().length === 4);
    expect(
      lines()
        .slice(1)
        .map((line) => JSON.parse(line)),
    ).toMatchObject([
      { operation: "AssumeRoleWithWebIdentity", reason: expect.stringMatching(/expired.*sub "alice-id"/) },
      { user: "sso=alice-id", accessKey: session.accessKey, value: 'policies=readwrite name="alice"' },
      { user: "sso=alice-id", accessKey: session.accessKey, displayName: "alice" },
    ]);
    for (const secret of [...tokens, session.token, session.secretKey])
      expect(JSON.stringify([lines(), warnings])).not.toContain(secret.slice(-30));

    await until(async () => (await s3.client.examine(0)).gatewayPorts.length > 0);
    expect(providerFindings(await s3.client.examine(0))).toMatchObject([
      {
        kind: "oidc-problem",
        examples: [expect.stringContaining('not exist: ["typo"]'), expect.stringContaining("slow cannot be used")],
      },
    ]);
  },
);

test("the doctor notes running gateways whose providers differ", () => {
  const port = (host, fingerprints, more = {}) => ({
    host,
    port: 9,
    providers: fingerprints.map((fingerprint) => ({ name: "sso", fingerprint, problem: "" })),
    ...more,
  });
  const kinds = (other) => providerFindings({ gatewayPorts: [port("a", ["1", "2"]), other] }).map(({ kind }) => kind);
  expect([port("b", ["2", "1"]), port("b", [], { ageMs: 600_000 }), port("a", [], { console: true })].flatMap(kinds)).toEqual([]);
  expect([port("b", ["1", "3"]), port("b", [])].flatMap(kinds)).toEqual(["oidc-differs", "oidc-differs"]);
});
