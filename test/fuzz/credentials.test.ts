/** Proofs, tokens, introductions, signed maps, and the keys of servers, whoever made or damaged them. */
import { afterAll, beforeAll, describe, expect } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { DiskChunkFiles } from "../../src/adapters/storage/datanode/chunk-files.ts";
import { SealingKey } from "../../src/adapters/storage/files/sealing-key.ts";
import { readServerKeys, writeServerKeys } from "../../src/adapters/storage/files/server-keys.ts";
import { askIntroduction } from "../../src/adapters/transport/http/introduction.ts";
import { found } from "../../src/core/access/founding.ts";
import { Gatekeeper } from "../../src/core/access/gatekeeper.ts";
import { isSigned, keyFromSeed, publicPartOf, type ServerKeys, signatureOf } from "../../src/core/access/keys.ts";
import { checkSignature, signedMap, withoutAccounts } from "../../src/core/access/map-signature.ts";
import { Prover, proofNaming } from "../../src/core/access/proof.ts";
import { recoveredKey } from "../../src/core/access/recovery-key.ts";
import { addressesIn, formatToken, tokenIn } from "../../src/core/access/token.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { type Account, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { newSuperNodeKeys } from "../../src/supernode/secure-start.ts";
import { testMap } from "../client/fakes.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { fuzzing, outcomeOf, outcomeOfPromise, valueOr } from "./fuzz.ts";
import { changedBytes } from "./messages.ts";
import { anyText, changed } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);
const temporary = temporaryDirs();
const random = seededRandom(1);
const KEYS: ServerKeys = await newSuperNodeKeys("sn-1", random);
const FOUNDED = found(KEYS, SecurityMode.SECURE, "127.0.0.1:7000", new FakeRuntime());

describe("a proof", () => {
  const seeds = [1, 2, 3].map((byte) => new Uint8Array(16).fill(byte));
  const [reader, gateway, stranger] = seeds.map((seed) => new Prover(keyFromSeed(seed)).proofFor("sn-1"));
  const account = (name: string, role: Account["role"], seed = new Uint8Array(16)): Account => {
    return { name, role, key: publicPartOf(keyFromSeed(seed)), prefixes: ["/"], untilMs: 0, madeAtMs: 0 };
  };
  const camera = {
    ...account("camera", "writer"),
    key: Buffer.from("AKEY"),
    s3: { accessKey: "AKEY", secret: new Uint8Array() },
  };
  const accounts = [account("reader", "reader", seeds[0]), account("gateway", "gateway", seeds[1]), camera];
  const gate = new Gatekeeper(KEYS, new FakeRuntime().clock);
  gate.know(testMap({ accounts, security: FOUNDED.security }));
  const proof = fc.constantFrom(reader, gateway, stranger).map(String);
  const owner = fc.oneof(fc.constantFrom("camera", "reader", "gateway"), anyText);

  fuzz(
    "lets in its owner, or whom a gateway names, and nobody else",
    fc.oneof(
      changed(proof),
      anyText,
      fc.tuple(proof, owner).map(([one, name]) => proofNaming(one, name)),
    ),
    (authorization) => {
      const caller = valueOr(
        outcomeOf(() => gate.callerOf(authorization, "")),
        "ACCESS_DENIED",
      );
      if (caller === undefined) return;
      const isOf = (of = "") => authorization.startsWith(of.slice(0, -1)); // the last digit has bits that do not count
      const [, name] = authorization.split(" for ");
      expect([caller.grant?.name, isOf(reader), isOf(gateway)]).toEqual(
        isOf(reader) ? ["reader", true, false] : [name === undefined ? "gateway" : "camera", false, true],
      );
    },
  );
});

describe("a token", () => {
  const token = fc
    .record({
      fingerprint: fc.uint8Array({ minLength: 16, maxLength: 16 }),
      seed: fc.uint8Array({ minLength: 16, maxLength: 16 }),
      addresses: fc.constantFrom(["a:1"], ["10.0.0.1:7000", "[::1]:7000"]),
    })
    .map(formatToken);

  fuzz("is read as it was written, or refused without showing it", fc.oneof(token, changed(token), anyText), (text) => {
    const read = valueOr(
      outcomeOf(() => tokenIn([text])),
      "BAD_USAGE",
    );
    if (read === undefined) return;
    expect(tokenIn([formatToken(read)])).toEqual(read);
    expect(addressesIn([text]).join()).not.toContain(Buffer.from(read.seed).toString("base64url").slice(2, -2));
  });
});

describe("an introduction", () => {
  let said = "";
  let server: Bun.Server<undefined>;
  beforeAll(() => {
    const tls = { cert: KEYS.certificate, key: KEYS.tlsKey };
    server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response(said) });
  });
  afterAll(() => server.stop(true));
  const { fingerprint = new Uint8Array() } = tokenIn([FOUNDED.admin]) ?? {};
  const ca = fc.oneof(fc.constant(KEYS.ca), changed(fc.constant(KEYS.ca)), fc.jsonValue());
  const answer = fc.oneof(
    fc.record({ ca, recovery: fc.jsonValue() }).map((value) => JSON.stringify(value)),
    fc.json(),
    anyText,
  );

  fuzz(
    "gives the certificate of the token's cluster, or none",
    answer,
    async (text) => {
      said = text;
      const asked = askIntroduction(realRuntime("quiet"), `127.0.0.1:${server.port}`, fingerprint);
      const told = valueOr(await outcomeOfPromise(asked), "ACCESS_DENIED");
      if (told !== undefined) expect(told.ca).toBe(KEYS.ca.trimEnd());
    },
    { runs: 20 },
  );
});

describe("a signed map", () => {
  const clusterKey = createPrivateKey(KEYS.key);
  const publicKey = publicPartOf(KEYS.ca);
  const { accounts, security } = FOUNDED;
  const signed = signedMap(testMap({ accounts, security, partitions: [] }), (text) => signatureOf(text, clusterKey));
  const whole = mapCodec.encode(signed);
  const shown = mapCodec.encode(withoutAccounts(mapCodec.decode(whole)));
  /** Fields that somebody puts at any place, also a second time. */
  const mixed = fc
    .tuple(fc.constantFrom(whole, shown), fc.nat(), fc.nat(), fc.nat())
    .map(([bytes, from, to, at]) =>
      Buffer.concat([
        bytes.subarray(0, at % bytes.length),
        whole.subarray(from % whole.length, to % whole.length),
        bytes.subarray(at % bytes.length),
      ]),
    );

  fuzz(
    "says what the SuperNode has signed, or is refused",
    fc.tuple(fc.oneof(changedBytes(fc.constantFrom(whole, shown)), mixed), fc.boolean()),
    ([bytes, isWhole]) => {
      const map = valueOr(
        outcomeOf(() => mapCodec.decode(bytes)),
        "BAD_REQUEST",
      );
      if (map === undefined) return;
      const outcome = outcomeOf(() => checkSignature(map, (text, signature) => isSigned(text, signature, publicKey), isWhole));
      if ("code" in outcome) expect(outcome.code).toBe("BAD_REQUEST");
      else {
        const expected = isWhole || map.accounts?.length ? signed : { ...signed, accounts: [] };
        expect({ ...map, signature: null }).toEqual({ ...mapCodec.decode(mapCodec.encode(expected)), signature: null });
      }
    },
    { runs: 300 },
  );
});

describe("what a server keeps", () => {
  const key = new SealingKey(new Uint8Array(32).fill(5));
  const text = JSON.stringify({ format: 1, ...KEYS });

  fuzz(
    "are its keys, or they are damaged",
    fc.tuple(fc.oneof(changed(fc.constant(text)), fc.json(), anyText), fc.boolean()),
    ([content, sealed]) => {
      const path = temporary();
      const place = { path, ...(sealed && { key }) };
      writeFileSync(join(path, "keys.json"), content);
      const read = valueOr(
        outcomeOf(() => readServerKeys(place)),
        "DATA_DIR_UNUSABLE",
      );
      if (read !== undefined) {
        writeServerKeys(place, read);
        expect(readServerKeys(place)).toEqual(read);
      }
      rmSync(path, { recursive: true });
    },
  );

  fuzz(
    "opens with the recovery key only if nobody has changed it",
    changedBytes(fc.constant(FOUNDED.security.recovery)),
    (bytes) => {
      const opened = valueOr(
        outcomeOf(() => recoveredKey([bytes], FOUNDED.recoveryKey)),
        "ACCESS_DENIED",
      );
      if (opened !== undefined) expect(opened).toBe(KEYS.key);
    },
  );

  const CHUNK = "0123456789abcdef-0";
  const content = Buffer.alloc(100, 7);
  const sealed = key.seal(`chunk ${CHUNK}`, content);
  const path = temporary();
  const files = DiskChunkFiles.open(path, key);

  fuzz(
    "are encrypted chunks, or they are damaged",
    fc.oneof(changedBytes(fc.constant(sealed)), fc.uint8Array({ maxLength: 60 }), fc.constant(sealed)),
    async (bytes) => {
      writeFileSync(join(path, "chunks", "01", CHUNK), bytes);
      const read = valueOr(await outcomeOfPromise(files.read(CHUNK)), "CORRUPT");
      if (read !== undefined) expect(checksumOf(read)).toBe(checksumOf(content));
    },
  );
});
