/** Access keys of S3 clients in a secure cluster, and the gateways that speak for their owners. */
import { describe, expect, test } from "bun:test";
import { createPrivateKey, type KeyObject } from "node:crypto";
import { sign } from "aws4";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { credentialsOf, onBehalfOf } from "../../../src/core/access/credentials.ts";
import { Gatekeeper } from "../../../src/core/access/gatekeeper.ts";
import { keyFromSeed, newTlsKey, pemOf, publicPartOf } from "../../../src/core/access/keys.ts";
import { S3Secrets } from "../../../src/core/access/s3-keys.ts";
import { type Account, SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { verifySignature } from "../../../src/frontends/s3-protocol/signature.ts";
import { newSuperNodeKeys } from "../../../src/supernode/secure-start.ts";
import { testMap } from "../../client/fakes.ts";
import { refusalOf } from "../../support/refusal.ts";

const NOW_MS = Date.UTC(2026, 1, 28, 23, 59);
const DAY_MS = 24 * 3_600_000;
const NO_KEY = new Uint8Array(0);

function account(name: string, role: Account["role"], more: Partial<Account> = {}): Account {
  return { name, key: NO_KEY, role, prefixes: ["/"], untilMs: 0, madeAtMs: 0, ...more };
}

describe("the secret of an S3 key", () => {
  const clusterKey = newTlsKey();
  const secrets = (key: KeyObject = clusterKey) => new S3Secrets(key, seededRandom(1));
  const sealed = (accessKey: string) => ({ accessKey, secret: secrets().seal(accessKey, "a/secret+key") });
  const camera = account("camera", "writer", { s3: sealed("AKEY") });

  test("is in the map, where nobody can read it without the cluster key", () => {
    expect(Buffer.from(camera.s3?.secret ?? NO_KEY).includes("secret")).toBe(false);
    const kept = createPrivateKey(pemOf(clusterKey)); // as a recovered SuperNode has it
    expect(secrets(kept).signingKeys([camera], NOW_MS)).toEqual(secrets().signingKeys([camera], NOW_MS));
    expect(secrets(newTlsKey()).signingKeys([camera], NOW_MS)).toEqual([]);
  });

  test("cannot be given to another access key", () => {
    const swapped = account("mallory", "writer", { s3: { ...sealed("AKEY"), accessKey: "BKEY" } });
    expect(secrets().signingKeys([swapped], NOW_MS)).toEqual([]);
  });

  test("yields keys that verify what clients sign from a week ago until tomorrow", () => {
    const [known] = secrets().signingKeys([account("anna", "reader"), camera], NOW_MS);
    expect(known).toMatchObject({ accessKey: "AKEY", owner: "camera" });
    const days = new Map(known?.days.map(({ day, key }) => [day, key]));
    const isVerified = (atMs: number) => {
      const headers = { "X-Amz-Date": new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, ""), "X-Amz-Content-Sha256": "x" };
      const options = { service: "s3", region: "eu-1", method: "GET", host: "s3.example.com", path: "/photos/a", headers };
      const signed = sign(options, { accessKeyId: "AKEY", secretAccessKey: "a/secret+key" });
      const request = parseRequest("GET", signed.path, Object.entries(signed.headers).flat());
      try {
        return verifySignature(request, () => days, atMs)?.accessKey === "AKEY";
      } catch (error) {
        expect(error).toMatchObject({ code: "ServiceUnavailable", message: expect.stringContaining("gets new ones from") });
        return false;
      }
    };
    expect([-8, -7, 0, 1, 2].map((day) => isVerified(NOW_MS + day * DAY_MS))).toEqual([false, true, true, true, false]);
  });
});

test("a gateway has the rights of the owner whom it names, and nobody else can name one", async () => {
  const keys = await newSuperNodeKeys("sn-1", seededRandom(1));
  const runtime = new FakeRuntime();
  const gate = new Gatekeeper(keys, runtime.clock);
  const [gatewayKey, writerKey] = [keyFromSeed(Buffer.alloc(16, 1)), keyFromSeed(Buffer.alloc(16, 2))];
  const s3 = (accessKey: string) => ({ accessKey, secret: NO_KEY });
  const nowMs = runtime.clock.wallMs();
  const accounts = [
    account("s3", "gateway", { key: publicPartOf(gatewayKey), untilMs: nowMs + DAY_MS }),
    account("wilma", "writer", { key: publicPartOf(writerKey) }),
    account("camera", "writer", { prefixes: ["/photos"], s3: s3("A") }),
    account("player", "reader", { prefixes: ["/music", "/photos"], s3: s3("B"), untilMs: nowMs + 1 }),
    account("old", "writer", { s3: s3("C"), untilMs: nowMs - 1 }),
  ];
  const known = (some: readonly Account[]) =>
    gate.know({ ...testMap(), accounts: some, security: { recovery: NO_KEY, mode: SecurityMode.SECURE } });
  known(accounts);
  const [gateway, writer] = [gatewayKey, writerKey].map((key) => credentialsOf(keys.ca, key));
  if (gateway === undefined || writer === undefined) throw new Error("both have credentials");
  const grantFor = (owner: string) => gate.callerOf(onBehalfOf(owner, gateway).proofFor(gate.server), "").grant;
  const untilMs = nowMs + DAY_MS; // a session does not outlive the token of the gateway
  expect(grantFor("camera")).toEqual({ name: "camera", role: "writer", prefixes: ["/photos"], untilMs });
  expect(gate.callerOf(gateway.proofFor(gate.server), "").grant).toMatchObject({
    role: "gateway",
    prefixes: ["/", "/music", "/photos"],
  });

  expect(grantFor("player")?.untilMs).toBe(nowMs + 1);
  expect(() => grantFor("wilma")).toThrow("the S3 key wilma does not exist");
  expect(() => grantFor("old")).toThrow("the token of old has expired");
  const posing = onBehalfOf("camera", writer).proofFor(gate.server);
  expect(() => gate.callerOf(posing, "")).toThrow("wilma is a writer, and cannot speak for others");
  const keyless = onBehalfOf("camera", { ...gateway, proofFor: () => `qdfs e3b0c44298fc1c14.${"A".repeat(86)}` });
  expect(refusalOf(() => gate.callerOf(keyless.proofFor(gate.server), ""))).toBe("ACCESS_DENIED"); // the id of an empty key

  known(accounts.filter(({ name }) => name !== "camera"));
  expect(() => grantFor("camera")).toThrow("or was removed");
  known(accounts.filter(({ name }) => name !== "s3"));
  expect(() => grantFor("player")).toThrow("does not know the key, or has revoked it");
});
