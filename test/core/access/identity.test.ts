/** Keys, tokens, proofs and certificates of a secure cluster. */
import { describe, expect, test } from "bun:test";
import { createPrivateKey, createPublicKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { makeCaCertificate, makeServerCertificate } from "../../../src/core/access/certificates.ts";
import { credentialsOf, serverCredentials } from "../../../src/core/access/credentials.ts";
import { Gatekeeper } from "../../../src/core/access/gatekeeper.ts";
import { keyFromSeed, keyIdOf, newTlsKey, pemOf, publicPartOf } from "../../../src/core/access/keys.ts";
import { ProofChecker, Prover } from "../../../src/core/access/proof.ts";
import { certifiedName, tlsNameOf } from "../../../src/core/access/server-names.ts";
import { certificateIn, fingerprintOf, formatToken, tokenIn } from "../../../src/core/access/token.ts";
import { NO_BYTES } from "../../../src/core/base/bytes.ts";
import { parseAddresses } from "../../../src/core/base/units.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import type { ClusterMap } from "../../../src/core/wire/generated/messages.ts";
import { type Account, SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { newSuperNodeKeys, signerOf } from "../../../src/supernode/secure-start.ts";
import { testMap } from "../../client/fakes.ts";
import { refusalOf } from "../../support/refusal.ts";

const SEED = new Uint8Array(16).fill(7);

describe("a proof", () => {
  const alice = keyFromSeed(SEED);
  const known = publicPartOf(alice);
  const keyOf = (id: string) => (id === keyIdOf(known) ? known : undefined);

  test("names the key, for people and for the cluster itself", () => {
    const checker = new ProofChecker("dn-3");
    expect(checker.keyIdIn(new Prover(alice).proofFor("dn-3"), keyOf)).toBe(keyIdOf(known));
    const cluster = newTlsKey();
    const own = publicPartOf(cluster);
    expect(checker.keyIdIn(new Prover(cluster).proofFor("dn-3"), () => own)).toBe(keyIdOf(own));
  });

  test("is worth nothing at another server", () => {
    const proof = new Prover(alice).proofFor("dn-3");
    expect(() => new ProofChecker("dn-4").keyIdIn(proof, keyOf)).toThrow("does not know the key");
  });

  test("ends with its key, although it was verified before", () => {
    const checker = new ProofChecker("dn-3");
    const proof = new Prover(alice).proofFor("dn-3");
    checker.keyIdIn(proof, keyOf);
    expect(() => checker.keyIdIn(proof, () => undefined)).toThrow("does not know the key");
  });

  test.each([null, "", "Bearer x", "qdfs ", `qdfs ${"0".repeat(16)}.${"A".repeat(86)}`])("is refused if it is %p", (header) => {
    expect(() => new ProofChecker("dn-3").keyIdIn(header, keyOf)).toThrow("qdfs login");
  });

  test("with a key that cannot sign is refused, and does not end the server", () => {
    const key = generateKeyPairSync("x25519").publicKey.export({ type: "spki", format: "der" });
    const proof = `qdfs ${keyIdOf(key)}.${"A".repeat(86)}`;
    expect(refusalOf(() => new ProofChecker("dn-3").keyIdIn(proof, () => key))).toBe("CORRUPT");
  });

  test("with a changed signature is refused", () => {
    const proof = new Prover(alice).proofFor("dn-3");
    const changed = proof.replace(/\.(.)/, (_, first) => (first === "A" ? ".B" : ".A"));
    expect(() => new ProofChecker("dn-3").keyIdIn(changed, keyOf)).toThrow("does not know the key");
  });
});

test("a server without a map tells callers to wait, because it cannot know who they are", async () => {
  const keys = await newSuperNodeKeys("sn-1", seededRandom(1));
  const gate = new Gatekeeper(keys, new FakeRuntime().clock);
  const [own, other] = [createPrivateKey(keys.key), keyFromSeed(SEED)].map((key) => new Prover(key).proofFor("sn-1"));
  const refused = (proof: string | null = null) => refusalOf(() => gate.callerOf(proof, ""));
  expect([refused(own), refused(other), refused()]).toEqual([undefined, "CLUSTER_WAITING", "ACCESS_DENIED"]);
  gate.know({}); // the map of an open cluster, from before it had keys
  expect(refused(other)).toBe("CLUSTER_WAITING");
  gate.know({ security: { recovery: NO_BYTES, mode: SecurityMode.SECURE } });
  expect([refused(own), refused(other), refused()]).toEqual([undefined, "ACCESS_DENIED", "ACCESS_DENIED"]);
});

test("while the cluster becomes secure, a server lets in who proves nothing, and remembers the address", async () => {
  const keys = await newSuperNodeKeys("sn-1", seededRandom(1));
  const runtime = new FakeRuntime();
  const gate = new Gatekeeper(keys, runtime.clock);
  const account: Account = {
    name: "dn-1",
    key: publicPartOf(keyFromSeed(SEED)),
    role: "datanode",
    prefixes: ["/"],
    untilMs: 0,
    madeAtMs: 0,
  };
  const know = (mode: SecurityMode, ...accounts: Account[]) => gate.know({ security: { recovery: NO_BYTES, mode }, accounts });
  know(SecurityMode.MIXED);
  expect(gate.callerOf(null, "10.0.0.5")).toEqual({ address: "10.0.0.5", node: 0 });
  expect(refusalOf(() => gate.callerOf(new Prover(keyFromSeed(SEED)).proofFor("sn-1"), ""))).toBe("ACCESS_DENIED");
  expect(gate.anonymousCallers).toEqual(["10.0.0.5"]);
  runtime.advance(11 * 60_000);
  gate.callerOf(null, "10.0.0.6");
  expect(gate.anonymousCallers).toEqual(["10.0.0.6"]);
  know(SecurityMode.MIXED, account); // that was a DataNode, perhaps
  expect(gate.anonymousCallers).toEqual([]);
  know(SecurityMode.SECURE, account);
  expect(refusalOf(() => gate.callerOf(null, "10.0.0.5"))).toBe("ACCESS_DENIED");
});

test("while a cluster gets a new key, the old one is only trusted for DataNodes that have no other", async () => {
  const [old, renewed] = await Promise.all([1, 2].map((seed) => newSuperNodeKeys("sn-1", seededRandom(seed))));
  if (!old || !renewed) throw new Error("there are no keys");
  const [first, second] = [1, 2].map((node): Account => {
    const key = publicPartOf(keyFromSeed(Buffer.alloc(16, node)));
    return { name: `dn-${node}`, key, role: "datanode", prefixes: ["/"], untilMs: 0, madeAtMs: 0, former: node === 2 };
  }) as [Account, Account];
  const [renewedNode, oldNode] = [first, second].map(({ name, key }) => certifiedName(name, keyIdOf(key))) as [string, string];
  const access = { security: { recovery: NO_BYTES, mode: SecurityMode.SECURE, former: old.ca }, accounts: [first, second] };
  const server = serverCredentials(renewed, () => false);
  server.know(access);
  expect([renewedNode, oldNode, "sn-1"].map((name) => server.caOf(name))).toEqual([renewed.ca, old.ca, renewed.ca]);
  const person = credentialsOf(renewed.ca, keyFromSeed(SEED));
  person.know(access);
  expect(person.caOf(oldNode)).toBe(renewed.ca);
  // The SuperNode proves to each server with the key that it knows. Its maps convince everybody.
  const superNode = serverCredentials(renewed, () => false, old);
  superNode.know(access);
  const proofs = [renewedNode, oldNode].map((name) => superNode.proofFor(name).slice(0, 21));
  expect(proofs).toEqual([renewed, old].map(({ ca }) => `qdfs ${keyIdOf(publicPartOf(ca))}`));
  const both = mapCodec.decode(mapCodec.encode(signerOf(renewed, old)(testMap(access))));
  const onlyOld = mapCodec.decode(mapCodec.encode(signerOf(old)(testMap(access))));
  const refusals = (map: ClusterMap) =>
    [server, serverCredentials(old, () => false), person].map((receiver) => refusalOf(() => receiver.checkMap(map)));
  expect(refusals(both)).toEqual([undefined, undefined, undefined]);
  expect(refusals(onlyOld)).toEqual(["BAD_REQUEST", undefined, "BAD_REQUEST"]);
});

describe("a token", () => {
  const text = formatToken({ fingerprint: new Uint8Array(16).fill(255), seed: SEED, addresses: ["10.0.0.1:7000", "[::1]:7000"] });

  test("is read as it was written, wherever an address is expected", () => {
    const { fingerprint = [], seed = [], addresses } = tokenIn(parseAddresses(`  ${text}\n`)) ?? {};
    expect([...fingerprint]).toEqual(Array(16).fill(255));
    expect([...seed]).toEqual([...SEED]);
    expect(addresses).toEqual(["10.0.0.1:7000", "[::1]:7000"]);
  });

  test("that was cut off is refused, and not shown", () => {
    expect(() => parseAddresses(text.slice(0, 30))).toThrow(
      "this is only a part of a token. A token looks like qdfs1-…@HOST:PORT",
    );
    expect(() => tokenIn(parseAddresses(text.replace("-", "-A")))).toThrow("the token is damaged; copy all of it");
  });

  test("is not needed for an open cluster", () => {
    expect(tokenIn(parseAddresses("qdfs1-node.example:7000"))).toBeUndefined();
  });
});

describe("a certificate", () => {
  test("of a cluster is refused if anything in it was changed, also if its key is the right one", async () => {
    const ca = await makeCaCertificate(newTlsKey());
    const der = new X509Certificate(ca).raw;
    der.set(Buffer.from("71"), der.indexOf("700101000000Z")); // valid from 1971
    const changed = `-----BEGIN CERTIFICATE-----\n${der.toString("base64")}\n-----END CERTIFICATE-----`;
    expect(fingerprintOf(changed)).toEqual(fingerprintOf(ca));
    expect([ca, changed].map((text) => certificateIn(text, fingerprintOf(ca)))).toEqual([ca.trimEnd(), undefined]);
  });

  test("makes TLS clients accept the server under its name, and no other", async () => {
    const clusterKey = newTlsKey();
    const ca = await makeCaCertificate(clusterKey);
    const key = newTlsKey();
    const cert = await makeServerCertificate({ clusterKey, ca, server: "dn-3", publicKey: createPublicKey(key), serial: "00ff" });
    using server = Bun.serve({ port: 0, hostname: "127.0.0.1", tls: { cert, key: pemOf(key) }, fetch: () => new Response("hi") });
    const ask = async (name: string, authority = ca): Promise<string> => {
      const answer = fetch(`https://127.0.0.1:${server.port}`, { tls: { ca: authority, serverName: tlsNameOf(name) } });
      return await answer.then(
        (response) => response.text(),
        (error) => error.code,
      );
    };
    const other = await makeCaCertificate(newTlsKey());
    const both = `${other}\n${ca}`; // as long as a cluster changes its CA
    expect(await Promise.all([ask("dn-3"), ask("dn-3", both), ask("dn-4"), ask("dn-3", other)])).toEqual([
      "hi",
      "hi",
      "ERR_TLS_CERT_ALTNAME_INVALID",
      expect.stringMatching(/VERIFY|SIGNATURE/),
    ]);
    expect(fingerprintOf(ca)).not.toEqual(fingerprintOf(other));
  });
});
