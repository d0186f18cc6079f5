/**
 * The ports of servers, before and after somebody has proved who they are. Whatever arrives, the servers answer or close the
 * connection, and stay within their memory. The same goes for a cluster that is only becoming secure. Its servers take everything
 * with and without TLS.
 */

import { describe, expect } from "bun:test";
import { generateKeyPairSync } from "node:crypto";
import { type ClientHttp2Session, connect as connectHttp2, type OutgoingHttpHeaders } from "node:http2";
import * as fc from "fast-check";
import { withLevel } from "../../src/adapters/transport/level-path.ts";
import { keyIdOf } from "../../src/core/access/keys.ts";
import { fuzzing } from "./fuzz.ts";
import { anyMessage, changedBytes, MESSAGES, SENSIBLE } from "./messages.ts";
import { AT_ONCE, expectNoBug, parsed, plain, secure, startFuzzCluster } from "./ports.ts";
import type { ServerEndpoint } from "./ports-child.ts";
import { ascii, brokenRequest, exchange, methods, onOneLine, type RawRequest, wholeRequest } from "./raw-requests.ts";
import { anyText, changed } from "./texts.ts";

const places = fc.constantFrom("supernode" as const, "datanode" as const);
const roles = fc.constantFrom("reader" as const, "gateway" as const, "newcomer" as const);
const requestNames = MESSAGES.filter((name) => name.endsWith("Request"));
/** The calls of these roles, and others. */
const callNames = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .constantFrom(..."Enroll,SigningKeys,List,Names,Usage,Status,History,Events".split(","))
      .map((name) => `SuperNode/${name}`),
  },
  {
    weight: 1,
    arbitrary: fc
      .tuple(fc.constantFrom("Cluster", "Member", "Maintenance", "SuperNode"), fc.constantFrom(...requestNames))
      .map(([service, name]) => `${service}/${name.replace(/Request$/, "")}`),
  },
);
const callPaths = callNames.map((name) => `/qdfs.v1.${name}`);

const CHUNK = "0123456789abcdef-0";
const targets = fc.oneof(
  callPaths,
  callPaths.map(withLevel),
  changed(
    fc.constantFrom(
      withLevel(`/chunks/${CHUNK}`),
      withLevel(`/chunks/${CHUNK}/report`),
      withLevel(`/chunks/${CHUNK}/sha256`),
      "/session",
      "/cluster",
      "/api/files",
    ),
  ).map((text) => onOneLine(text).replaceAll(/\s/g, "_")),
);

/** `file`: the test that calls this. */
export function testServerPorts(file: string, mode: "secure" | "mixed"): void {
  const fuzz = fuzzing(file);
  const cluster = startFuzzCluster(mode);

  describe("the HTTP ports", () => {
    const PUBLIC = new Set(["/", "/healthz", "/cluster", "/metrics"]);
    const upgrade = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": btoa("0123456789abcdef"),
    };
    const stranger = fc.record({
      place: places,
      method: methods,
      target: targets,
      /** Often a proof for the other server, or a damaged one. Cases are made when the cluster has started. */
      authorization: fc.oneof(
        fc.tuple(places, roles).chain(([place, role]) => changed(fc.constant("").map(() => cluster.now[place].proofs[role]))),
        anyText,
      ),
      more: fc.constantFrom({}, {}, upgrade, { origin: "null" }, { range: "bytes=0-" }),
      body: fc.oneof(anyMessage("EnrollRequest"), fc.uint8Array({ maxLength: 50 })),
    });

    fuzz(
      "let nobody in whose proof is not right",
      fc.array(stranger, { minLength: 1, maxLength: AT_ONCE, size: "max" }),
      async (requests) => {
        const answers = requests.map(async ({ place, method, target, authorization, more, body }) => {
          const server = cluster.now[place];
          const header = onOneLine(authorization);
          const request = wholeRequest(method, target, { ...more, authorization: header }, body);
          for (const dial of [secure, plain]) {
            const answer = await exchange(dial(server.http), request);
            expectNoBug(answer);
            if (isProof(header, server) || PUBLIC.has(URL.parse(target, "https://x")?.pathname ?? "")) continue;
            const { status, text } = parsed(answer);
            if (status === 101) expect(text).toContain('"code":"ACCESS_DENIED"');
            else expect([method, target, header, status === 0 || status >= 400]).toEqual([method, target, header, true]);
          }
        });
        await Promise.all(answers);
        await cluster.expectWell();
      },
      { runs: 4 },
    );

    /** The last digit has bits that do not count. */
    function isProof(header: string, { proofs }: ServerEndpoint): boolean {
      return Object.values(proofs).some((proof) => header.trim().startsWith(proof.slice(0, -1)));
    }

    fuzz(
      "answer or close, whatever arrives",
      fc.tuple(places, fc.array(brokenRequest, { minLength: 1, maxLength: AT_ONCE, size: "max" })),
      async ([place, requests]) => {
        for (const answer of await Promise.all(requests.map((request) => exchange(secure(cluster.now[place].http), request))))
          expectNoBug(answer);
        await Promise.all(requests.map((request) => exchange(plain(cluster.now[place].http), request)));
        await cluster.expectWell();
      },
      { runs: 4 },
    );

    const call = callNames.chain((name) => {
      const message = anyMessage(`${name.split("/")[1]}Request`, SENSIBLE);
      return fc.record({
        place: fc.constantFrom("supernode" as const, "supernode" as const, "datanode" as const),
        role: roles,
        owner: fc.oneof(
          { weight: 3, arbitrary: fc.constant("") },
          { weight: 1, arbitrary: fc.constantFrom(" for s3-of-up", " for reader", " for ") },
        ),
        path: fc.constant(withLevel(`/qdfs.v1.${name}`)),
        body: fc.oneof(message, changedBytes(message)),
      });
    });

    fuzz(
      "answer every call of somebody who may do little",
      fc.array(call, { minLength: 1, maxLength: AT_ONCE, size: "max" }),
      async (calls) => {
        const answers = calls.map(async ({ place, role, owner, path, body }) => {
          const { http, proofs } = cluster.now[place];
          expectNoBug(
            await exchange(secure(http), wholeRequest("POST", path, { authorization: `${proofs[role]}${owner}` }, body)),
          );
        });
        await Promise.all(answers);
        await cluster.expectWell();
      },
      { runs: 4 },
    );

    const publicKeys = [
      generateKeyPairSync("x25519"),
      generateKeyPairSync("ed25519"),
      generateKeyPairSync("ec", { namedCurve: "P-384" }),
      generateKeyPairSync("rsa", { modulusLength: 1024 }),
    ].map(({ publicKey }) => publicKey.export({ type: "spki", format: "der" }));
    const newcomerKey = fc.oneof(fc.constantFrom(...publicKeys), changedBytes(fc.constantFrom(...publicKeys)));

    fuzz(
      "survive every key that a newcomer has",
      fc.tuple(newcomerKey, newcomerKey, fc.uint8Array({ minLength: 60, maxLength: 90 })),
      async ([key, tlsKey, signature]) => {
        const bytes = (field: number, value: Uint8Array) =>
          Buffer.concat([Buffer.of((field << 3) | 2, (value.length & 127) | 128, value.length >> 7), value]);
        const body = Buffer.concat([bytes(1, key), bytes(2, tlsKey)]);
        const { http, proofs } = cluster.now.supernode;
        const enroll = wholeRequest("POST", withLevel("/qdfs.v1.SuperNode/Enroll"), { authorization: proofs.newcomer }, body);
        expectNoBug(await exchange(secure(http), enroll));
        const authorization = `qdfs ${keyIdOf(key)}.${Buffer.from(signature).toString("base64url")}`;
        const ask = wholeRequest("POST", withLevel("/qdfs.v1.Cluster/GetMap"), { authorization });
        for (const server of [cluster.now.supernode, cluster.now.datanode]) expectNoBug(await exchange(secure(server.http), ask));
        await cluster.expectWell();
      },
      { runs: 4 },
    );
  });

  const decisions = [
    "Enroll",
    "SigningKeys",
    "AddAccount",
    "RemoveAccount",
    "SetSecurity",
    "RequireEncryption",
    "JoinSuperNode",
    "RemoveSuperNode",
    "Forward",
  ];
  const strangersCall = fc
    .constantFrom(...decisions, "List", "Names", "Usage", "Status", "History", "Events")
    .chain((name) => fc.tuple(fc.constant(name), anyMessage(`${name}Request`, SENSIBLE)));

  if (mode === "mixed")
    fuzz(
      "let strangers look, but not decide who gets in later",
      fc.array(strangersCall, { minLength: 1, maxLength: AT_ONCE, size: "max" }),
      async (calls) => {
        const answers = calls.map(async ([name, body], at) => {
          const dial = at % 2 === 0 ? plain : secure;
          const request = wholeRequest("POST", withLevel(`/qdfs.v1.SuperNode/${name}`), {}, body);
          const answer = await exchange(dial(cluster.now.supernode.http), request);
          expectNoBug(answer);
          if (decisions.includes(name)) expect([name, answer]).toEqual([name, expect.stringMatching(/^HTTP\/1\.1 [45]/)]);
        });
        await Promise.all(answers);
        await cluster.expectWell();
      },
      { runs: 4 },
    );

  describe("the gRPC ports", () => {
    const frame = fc
      .record({
        type: fc.nat(12),
        flags: fc.nat(255),
        stream: fc.nat(5),
        payload: fc.uint8Array({ maxLength: 60 }),
        lie: fc.constantFrom(0, 0, 0, 1, 2 ** 24 - 1),
      })
      .map(({ type, flags, stream, payload, lie }) => {
        const head = Buffer.alloc(9);
        head.writeUIntBE(Math.max(lie, payload.length), 0, 3);
        head.writeUInt8(type, 3);
        head.writeUInt8(flags, 4);
        head.writeUInt32BE(stream, 5);
        return Buffer.concat([head, payload]);
      });
    const SETTINGS = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0", "latin1");
    const http2 = fc
      .array(frame, { maxLength: 6 })
      .map((frames): RawRequest => ({ bytes: Buffer.concat([SETTINGS, ...frames]), isWhole: false }));

    fuzz(
      "close every connection that is not for them",
      fc.tuple(places, fc.array(fc.oneof(http2, brokenRequest), { minLength: 1, maxLength: AT_ONCE, size: "max" })),
      async ([place, requests]) => {
        const { grpc } = cluster.now[place];
        await Promise.all(requests.flatMap((request) => [exchange(secure(grpc), request), exchange(plain(grpc), request)]));
        await cluster.expectWell();
      },
      { runs: 4 },
    );

    const headers = fc.record(
      {
        authorization: ascii,
        "grpc-timeout": fc.oneof(fc.constantFrom("1n", "99999999H", "0S"), ascii),
        "grpc-encoding": fc.oneof(fc.constantFrom("gzip", "identity", "deflate"), ascii),
        "grpc-accept-encoding": ascii,
        "content-type": fc.constantFrom("application/grpc", "application/grpc+proto", "text/plain"),
      },
      { requiredKeys: ["content-type"] },
    );
    const paths = fc.oneof(
      callPaths,
      fc.constantFrom(
        "/qdfs.v1.DataNode/Session",
        "/grpc.health.v1.Health/Check",
        "/grpc.health.v1.Health/List",
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
      ),
      ascii.map((text) => `/${text.replaceAll(" ", "_")}`),
    );
    const body = fc
      .tuple(fc.nat(2), fc.uint8Array({ maxLength: 60 }), fc.constantFrom(0, 0, 0, 5, 2 ** 32 - 1))
      .map(([compressed, message, lie]) => {
        const head = Buffer.alloc(5);
        head.writeUInt8(compressed);
        head.writeUInt32BE(Math.max(lie, message.length), 1);
        return Buffer.concat([head, message]);
      });

    fuzz(
      "end every call of a stranger",
      fc.tuple(places, fc.array(fc.tuple(paths, headers, body), { minLength: 1, maxLength: AT_ONCE, size: "max" })),
      async ([place, calls]) => {
        for (const scheme of ["https", "http"]) {
          const session = connectHttp2(`${scheme}://${cluster.now[place].grpc}`, { rejectUnauthorized: false })
            .on("error", () => {})
            .setMaxListeners(0);
          await Promise.all(
            calls.map(([path, more, bytes]) =>
              ended(session, { ":method": "POST", ":path": path, te: "trailers", ...more }, bytes),
            ),
          );
          session.destroy();
        }
        await cluster.expectWell();
      },
      { runs: 4 },
    );

    /** Resolves when the call or its connection has ended. */
    async function ended(session: ClientHttp2Session, all: OutgoingHttpHeaders, bytes: Buffer): Promise<void> {
      if (session.destroyed || session.closed) return;
      await new Promise<void>((resolve, reject) => {
        const stream = session.request(all);
        const timer = setTimeout(() => reject(new Error(`the call does not end: ${JSON.stringify(all)}`)), 60_000);
        const end = (): void => {
          clearTimeout(timer);
          resolve();
        };
        session.once("close", end);
        stream.on("error", () => {}).on("close", end);
        stream.resume();
        stream.end(bytes);
      });
    }
  });
}
