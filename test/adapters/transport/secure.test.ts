/** What the servers of a secure cluster refuse, and whom its clients do not believe. Each test is an attack or a mistake. */

import { afterEach, describe, expect, spyOn, test } from "bun:test";
import { once } from "node:events";
import { connect as connectTcp, createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { connect as connectTls } from "node:tls";
import { status } from "@grpc/grpc-js";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { ConnectionGuard } from "../../../src/adapters/transport/connection-guard.ts";
import { GrpcServer } from "../../../src/adapters/transport/grpc/server.ts";
import { SESSION_PATH } from "../../../src/adapters/transport/grpc/session.ts";
import { HttpBulkClient } from "../../../src/adapters/transport/http/bulk-client.ts";
import { chunkTarget } from "../../../src/adapters/transport/http/bulk-wire.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { askCertificate, askIntroduction } from "../../../src/adapters/transport/http/introduction.ts";
import { portOf, startHttpServer } from "../../../src/adapters/transport/http/server.ts";
import { WebSocketSessionDialer } from "../../../src/adapters/transport/http/web-socket-session.ts";
import { OpenLimit } from "../../../src/adapters/transport/open-limit.ts";
import { keyIdOf } from "../../../src/core/access/keys.ts";
import { certifiedName, tlsNameOf } from "../../../src/core/access/server-names.ts";
import { fingerprintOf } from "../../../src/core/access/token.ts";
import { NO_BYTES } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { parseAddress } from "../../../src/core/base/units.ts";
import type { BulkHandler, Credentials, Gate, Grant } from "../../../src/core/ports.ts";
import { SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { testMap } from "../../client/fakes.ts";
import { until } from "../../support/patience.ts";
import { readOf, serviceOf, TestCounter } from "../conformance/session.ts";
import { SecureCluster } from "./secure-cluster.ts";
import { StandardClient } from "./standard-client.ts";

const HOST = "127.0.0.1";
const CHUNK = "0123456789abcdef-0";
const BYTES = Buffer.alloc(100_000, 7);
const SUM = checksumOf(BYTES);
const real = realRuntime("quiet");
const cluster = await SecureCluster.make();
const other = await SecureCluster.make();

const closing: (() => void)[] = [];
afterEach(() => {
  for (const close of closing.splice(0).reverse()) close();
});

/** A DataNode, or a server that poses as one. `asked` counts what reached its handlers. */
async function serve(gate?: Gate, port = 0) {
  const seen = { asked: 0 };
  const count = (): void => {
    seen.asked += 1;
  };
  const getMap = async (): Promise<never> => {
    count();
    throw new QdfsError("CLUSTER_WAITING", "no map yet");
  };
  const bulk: BulkHandler = {
    putChunk: async (chunk, _, body, checksum) => {
      count();
      for await (const _part of body);
      return { chunk, diskId: "disk", sizeBytes: BYTES.length, checksum };
    },
    openChunk: async () => {
      count();
      return { blob: new Blob([BYTES]), owners: ["/a"], checksum: SUM, sizeBytes: BYTES.length };
    },
    reportChunk: async () => count(),
  };
  const node = Number.parseInt(gate?.server.split("-")[1] ?? "1", 10);
  const request: ReturnType<typeof serviceOf>["handler"]["request"] = (_, answer) => {
    count();
    answer({ accepted: {} });
  };
  const sessions = { ...serviceOf({ request }), hello: () => ({ clusterId: "here", node, version: "" }) };
  const http = startHttpServer(real, { host: HOST, port, sessions, control: { getMap }, bulk, metrics: () => "up", gate });
  const grpc = new GrpcServer(real, { host: HOST, port: 0, sessions, control: { getMap }, http: portOf(http.address), gate });
  closing.push(
    () => http.stop(),
    () => grpc.stop(),
  );
  return { seen, http, grpc, address: await grpc.start() };
}

/** What a client with these credentials says on each plane. "answered" means that the server took the request. */
async function outcomes(
  at: { readonly address: string; readonly http: string },
  credentials?: Credentials,
  node?: number,
): Promise<Readonly<Record<string, unknown>>> {
  const sessions = new WebSocketSessionDialer(real, new TestCounter(1), hello, undefined, credentials);
  const control = new HttpControlDialer(real, credentials).connect(at.address);
  const bulk = new HttpBulkClient(real, credentials);
  closing.push(
    () => sessions.close(),
    () => control.close(),
    () => bulk.close(),
  );
  const [session, call, get, put] = await Promise.all([
    failure(sessions.session(at.address, node).call(1, readOf("/a"), 60_000)),
    failure(control.getMap()),
    failure(bulk.getChunk(at.http, CHUNK)),
    failure(bulk.putChunk(at.http, CHUNK, "/a", BYTES, SUM)),
  ]);
  return { session, control: call, get, put };
}

const hello = () => ({ clusterId: "here", node: 0, version: "" });

async function failure(work: Promise<unknown>): Promise<string> {
  return await work.then(
    () => "answered",
    (error) => (codeOf(error) === "CLUSTER_WAITING" ? "answered" : `${codeOf(error)}: ${error.message}`),
  );
}

const all = (what: unknown) => ({ session: what, control: what, get: what, put: what });
const saying = (text: string) => expect.stringContaining(text);

describe("a server of a secure cluster", () => {
  test("serves a member of the cluster on every plane, also if only its HTTPS port is known", async () => {
    const { address, http } = await serve(await cluster.gate("dn-1"));
    const member = cluster.admit();
    expect(await outcomes({ address, http: http.address }, member, 1)).toEqual(all("answered"));
    expect(await outcomes({ address: http.address, http: http.address }, member, 1)).toEqual(all("answered"));
  });

  test("gets the first chunk after it has replaced another DataNode at its address, but a foreign server gets none", async () => {
    const bulk = new HttpBulkClient(real, cluster.admit());
    closing.push(() => bulk.close());
    const results: unknown[] = [];
    let port = 0;
    for (const gate of [await cluster.gate("dn-1"), await cluster.gate("dn-2"), await other.gate("dn-3")]) {
      const { http, seen } = await serve(gate, port);
      port = parseAddress(http.address).port;
      results.push(await failure(bulk.putChunk(http.address, CHUNK, "/a", BYTES, SUM)), seen.asked);
      await http.stop();
    }
    expect(results).toEqual(["answered", 1, "answered", 1, saying("its certificate is not the expected one"), 0]);
  });

  test("sends somebody without credentials to the login, at once", async () => {
    const { address, http, seen } = await serve(await cluster.gate("dn-1"));
    const told = saying("ACCESS_DENIED: this cluster is secure. Log in with a token: qdfs login.");
    for (const known of [address, http.address])
      expect(await outcomes({ address: known, http: http.address })).toMatchObject({ session: told, control: told });
    expect(seen.asked).toBe(0);
  });

  test("refuses keys that it does not know, and says why", async () => {
    const { address, http, seen } = await serve(await cluster.gate("dn-1"));
    const foreign = { ...other.admit(), caOf: () => cluster.ca };
    expect(await outcomes({ address, http: http.address }, foreign)).toEqual(
      all(saying("ACCESS_DENIED: this cluster does not know the key, or has revoked it. Log in")),
    );
    expect(seen.asked).toBe(0);
  });

  test("refuses a proof that another server has heard", async () => {
    const { address, http, seen } = await serve(await cluster.gate("dn-1"));
    const member = cluster.admit();
    const thief = { ...member, proofFor: () => member.proofFor("dn-2") };
    expect(await outcomes({ address, http: http.address }, thief)).toEqual(all(saying("ACCESS_DENIED")));
    expect(seen.asked).toBe(0);
  });

  test("answers without a proof only whether it lives, how to enter, and its metrics to this machine", async () => {
    const { http } = await serve(await cluster.gate("dn-1"));
    const tls = { ca: cluster.ca, serverName: tlsNameOf("dn-1") };
    const answer = async (path: string, method = "GET") =>
      (await fetch(`https://${http.address}${path}`, { method, tls })).status;
    expect([await answer("/healthz"), await answer("/cluster"), await answer("/metrics")]).toEqual([200, 200, 200]);
    for (const path of [`/chunks/${CHUNK}`, `/chunks/${CHUNK}/sha256`, "/nonsense"]) expect(await answer(path)).toBe(401);
    expect(await answer("/qdfs.v1.Cluster/GetMap", "POST")).toBe(401);
  });

  const [own] = Object.values(networkInterfaces()).flatMap((all = []) => all.filter(({ internal }) => !internal));
  test.if(own !== undefined)("shows its metrics to this machine also if it only listens on the address for others", async () => {
    const gate = await cluster.gate("dn-1");
    const http = startHttpServer(real, { host: own?.address ?? "", port: 0, metrics: () => "up", gate });
    closing.push(() => http.stop());
    const tls = { ca: cluster.ca, serverName: tlsNameOf("dn-1") };
    expect((await fetch(`https://${http.address}/metrics`, { tls })).status).toBe(200);
  });

  test("lets nobody ask anything about a chunk who may not read its file", async () => {
    const { http } = await serve(await cluster.gate("dn-1"));
    const tls = { ca: cluster.ca, serverName: tlsNameOf("dn-1") };
    const statuses = async (...prefixes: readonly string[]) => {
      const headers = {
        authorization: cluster.admit({ node: 0, grant: { name: "eve", role: "reader", prefixes } }).proofFor("dn-1"),
      };
      const ask = async (about: string, method: string) =>
        (await fetch(`https://${http.address}${chunkTarget(CHUNK, about)}`, { method, headers, tls })).status;
      return [await ask("", "GET"), await ask("", "HEAD"), await ask("/sha256", "GET"), await ask("/report", "POST")];
    };
    expect(await statuses("/a")).toEqual([200, 200, 200, 200]);
    expect(await statuses("/b")).toEqual([401, 401, 401, 401]);
  });

  test("speaks no older TLS than 1.3, on both ports", async () => {
    const { address, http } = await serve(await cluster.gate("dn-1"));
    for (const port of [address, http.address].map((at) => parseAddress(at).port)) {
      const outcome = await new Promise((resolve) => {
        const options = { host: HOST, port, ca: cluster.ca, servername: tlsNameOf("dn-1"), maxVersion: "TLSv1.2" } as const;
        const socket = connectTls(options, () => resolve("connected"));
        socket.on("error", () => resolve("refused"));
        closing.push(() => socket.destroy());
      });
      expect(outcome).toBe("refused");
    }
  });

  test("serves gRPC only over TLS, and only with a proof", async () => {
    const { address, seen } = await serve(await cluster.gate("dn-1"));
    const plain = new StandardClient(address);
    const secure = new StandardClient(address, {}, { ca: cluster.ca, server: "dn-1" });
    closing.push(
      () => plain.close(),
      () => secure.close(),
    );
    expect(await plain.health("").catch((error) => error.code)).toBe(status.UNAVAILABLE);
    expect(await secure.health("")).toBe("SERVING");
    expect(await secure.services().catch((error) => error.code)).toBe(status.UNAUTHENTICATED);
    expect(await secure.unary("/qdfs.v1.Cluster/GetMap", Buffer.of()).catch((error) => error.code)).toBe(status.UNAUTHENTICATED);
    const proof = cluster.admit().proofFor("dn-1");
    expect(await secure.unary("/qdfs.v1.Cluster/GetMap", Buffer.of(), proof).catch((error) => error.details)).toBe("no map yet");
    const stream = secure.stream(SESSION_PATH);
    expect(await new Promise((resolve) => stream.on("error", (error) => resolve(error.message)))).toContain("has no credentials");
    expect(seen.asked).toBe(1);
  });

  test("gets the newest accounts before it judges the caller of a gRPC stream", async () => {
    const gate = await cluster.gate("dn-1");
    const client = new StandardClient((await serve(gate)).address, {}, { ca: cluster.ca, server: "dn-1" });
    closing.push(() => client.close());
    gate.catchUpFor = () => Promise.reject(new QdfsError("CLUSTER_WAITING", "not yet"));
    expect(await once(client.stream(SESSION_PATH), "error")).toMatchObject([{ details: "not yet" }]);
    gate.catchUpFor = async () => {
      await Bun.sleep(10);
      gate.callerOf = (_, address) => ({ address, node: 0 });
    };
    expect(await client.services()).toContain("qdfs.v1.DataNode");
  });
});

describe("when the access of a member changes", () => {
  const grant: Grant = { name: "alice", role: "writer", prefixes: ["/"] };

  test("its sessions end, and it is refused if it was removed", async () => {
    const { address, http, grpc } = await serve(await cluster.gate("dn-1"));
    const [alice, bob] = [cluster.admit({ node: 0, grant }), cluster.admit()];
    const [hers, his] = [alice, bob].map((who) => {
      const dialer = new WebSocketSessionDialer(real, new TestCounter(1), hello, undefined, who);
      closing.push(() => dialer.close());
      return dialer.session(address);
    });
    const answer = (session = hers) => failure(session?.call(1, readOf("/a"), 60_000) ?? Promise.reject());
    const recheck = (): void => {
      http.recheck();
      grpc.recheck();
    };
    expect([await answer(hers), await answer(his)]).toEqual(["answered", "answered"]);
    recheck();
    expect([hers?.state, await answer(hers)]).toEqual(["ready", "answered"]);
    cluster.change(alice, { ...grant, prefixes: ["/b"] });
    recheck();
    await until(async () => (await answer(hers)).includes('alice has no access to "/a"'));
    cluster.change(alice);
    recheck();
    await until(async () => (await answer(hers)).startsWith("ACCESS_DENIED: this cluster does not know the key"));
    expect([his?.state, await answer(his)]).toEqual(["ready", "answered"]);
  });
});

describe("a client with credentials", () => {
  test("that was refused does not try again for a connection that nobody uses", async () => {
    const gate = await cluster.gate("dn-1");
    let refusals = 0;
    const callerOf: Gate["callerOf"] = (...asked) => {
      refusals += 1;
      return gate.callerOf(...asked);
    };
    const { address } = await serve({ ...gate, callerOf });
    const former = cluster.admit();
    cluster.change(former);
    const dialer = new WebSocketSessionDialer(real, new TestCounter(1), hello, undefined, former);
    closing.push(() => dialer.close());
    const ask = async () => await failure(dialer.session(address).call(1, readOf("/a"), 60_000));
    expect(await ask()).toStartWith("ACCESS_DENIED");
    await Bun.sleep(1_000); // otherwise time for at least five attempts
    expect(refusals).toBeLessThanOrEqual(2);
    expect(await ask()).toStartWith("ACCESS_DENIED");
  });

  test("believes no server of another cluster, even if the environment wants it to", async () => {
    const { address, http, seen } = await serve(await other.gate("dn-1"));
    const saved = process.env.NODE_TLS_REJECT_UNAUTHORIZED;
    process.env.NODE_TLS_REJECT_UNAUTHORIZED = "0";
    try {
      const member = cluster.admit();
      for (const known of [address, http.address]) {
        const answers = await outcomes({ address: known, http: http.address }, member);
        expect(answers).toEqual(all(saying("_UNREACHABLE")));
        expect(answers).toEqual(all(saying("its certificate is not the expected one")));
      }
    } finally {
      if (saved === undefined) delete process.env.NODE_TLS_REJECT_UNAUTHORIZED;
      else process.env.NODE_TLS_REJECT_UNAUTHORIZED = saved;
    }
    expect(seen.asked).toBe(0);
  });

  test("believes no DataNode whose keys were revoked, but the same one with new keys", async () => {
    const revoked = Buffer.from("a former key");
    const withKey = async (key: Uint8Array) => await serve(await cluster.gate(certifiedName("dn-1", keyIdOf(key))));
    const [thief, renewed] = [await withKey(revoked), await withKey(Buffer.from("a new key"))];
    const told = async ({ address, http }: typeof thief) => await outcomes({ address, http: http.address }, member, 1);
    const member = cluster.admit();
    expect([await told(thief), await told(renewed)]).toEqual([all("answered"), all("answered")]);
    const { asked } = thief.seen;
    member.know({ ...testMap(), security: { recovery: NO_BYTES, mode: SecurityMode.SECURE, revoked: [revoked] } });
    expect(await told(thief)).toEqual(all(saying("its certificate is not the expected one (CERT_REVOKED)")));
    expect(await told(renewed)).toEqual(all("answered"));
    expect(thief.seen.asked).toBe(asked);
  });

  test("sends nothing to an open server", async () => {
    const { address, http, seen } = await serve();
    const answers = await outcomes({ address, http: http.address }, cluster.admit());
    expect(answers).toEqual(all(saying("is open, but you are logged in to a secure cluster. Nothing was sent")));
    expect(seen.asked).toBe(0);
  });

  test("is not fooled by somebody on the way who sends it to another server of the cluster", async () => {
    const { http, seen } = await serve(await cluster.gate("dn-2"));
    const member = cluster.admit();
    for (const claimed of ["dn-2", "dn-1", "sn-1", ""]) {
      const address = await misleading(http.address, claimed);
      const sessions = new WebSocketSessionDialer(real, new TestCounter(1), hello, undefined, member);
      const control = new HttpControlDialer(real, member).connect(address);
      expect(await failure(sessions.session(address, 1).call(1, readOf("/a"), 60_000))).toStartWith("NODE_UNREACHABLE");
      expect(await failure(control.backup())).toMatch(/is dn-[12], not a SuperNode|its certificate is not the expected one/);
      sessions.close();
      control.close();
    }
    expect(seen.asked).toBe(0);
  });

  test("believes no server that says in its hello that it is another one", async () => {
    const gate = await cluster.gate("dn-2");
    const sessions = { ...serviceOf({}), hello: () => ({ clusterId: "here", node: 1, version: "" }) };
    const server = startHttpServer(real, { host: HOST, port: 0, sessions, metrics: () => "", gate });
    closing.push(() => server.stop());
    const dialer = new WebSocketSessionDialer(real, new TestCounter(1), hello, undefined, cluster.admit());
    closing.push(() => dialer.close());
    for (const node of [undefined, 1, 2])
      expect(await failure(dialer.session(server.address, node).call(1, readOf("/a"), 60_000))).toContain(
        "dn-2 answers at this address, and claims to be another server",
      );
  });
});

/** A gRPC port that redirects to another server. */
async function misleading(http: string, server: string): Promise<string> {
  const tcp = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", () =>
      socket.end(`HTTP/1.1 307 -\r\nlocation: https://${http}/\r\nx-qdfs-server: ${server}\r\ncontent-length: 0\r\n\r\n`),
    );
  }).listen(0, HOST);
  closing.push(() => tcp.close());
  await new Promise((resolve) => tcp.once("listening", resolve));
  const address = tcp.address();
  return `${HOST}:${typeof address === "object" ? address?.port : 0}`;
}

describe("a newcomer", () => {
  test("gets the CA of the cluster from either port of a server, if it is the one in the token", async () => {
    const gate = { ...(await cluster.gate("sn-1")), introduction: () => ({ recovery: "wrapped", ca: "overwritten" }) };
    const { address, http } = await serve(gate);
    const expected = { ca: cluster.ca, more: { server: "sn-1", recovery: "wrapped" } };
    for (const known of [address, http.address])
      expect(await askIntroduction(real, known, fingerprintOf(cluster.ca))).toEqual(expected);
    expect(await failure(askIntroduction(real, address, fingerprintOf(other.ca)))).toContain(
      "does not belong to the token's cluster",
    );
  });

  test("does not trust other certificates that somebody on the way adds to it", async () => {
    const gate = await cluster.gate("sn-1");
    const { address } = await serve({ ...gate, tls: { ...gate.tls, ca: `${cluster.ca}\n${other.ca}` } });
    expect((await askIntroduction(real, address, fingerprintOf(cluster.ca))).ca).toBe(cluster.ca);
  });

  test("can ask any server of the cluster if the one in the token is gone", async () => {
    const { address } = await serve(await cluster.gate("dn-1"));
    const gone = `${HOST}:1`;
    const token = { fingerprint: fingerprintOf(cluster.ca), seed: NO_BYTES, addresses: [gone] };
    expect(await failure(askCertificate(real, token))).toContain("write the address of another server");
    expect(await askCertificate(real, { ...token, addresses: [gone, address] })).toBe(cluster.ca);
  });

  test("is told that an open cluster needs no token", async () => {
    const { address } = await serve();
    expect(await failure(askIntroduction(real, address, fingerprintOf(cluster.ca)))).toContain("is open. Use it without a token");
  });
});

describe("while the cluster becomes secure", () => {
  const mixed = async () => Object.assign(await cluster.gate("dn-1"), { isMixed: true });

  test("a server takes callers with and without credentials on every plane, on the same ports", async () => {
    const { address, http } = await serve(await mixed());
    for (const known of [address, http.address])
      for (const credentials of [undefined, cluster.admit()])
        expect(await outcomes({ address: known, http: http.address }, credentials, 1)).toEqual(all("answered"));
    const plain = new StandardClient(address);
    closing.push(() => plain.close());
    expect(await plain.unary("/qdfs.v1.Cluster/GetMap", Buffer.of()).catch((error) => error.details)).toBe("no map yet");
    expect((await askIntroduction(real, address, fingerprintOf(cluster.ca))).ca).toBe(cluster.ca);
  });

  test("a server forgets each connection when it has ended, whoever ended it", async () => {
    const { http } = await serve(await mixed());
    const left = spyOn(OpenLimit.prototype, "leave");
    closing.push(() => left.mockRestore());
    const to = { host: HOST, port: parseAddress(http.address).port };
    const ask = async (isSecure: boolean, isPatient: boolean): Promise<void> => {
      const socket = isSecure ? connectTls({ ...to, rejectUnauthorized: false }) : connectTcp(to);
      socket.on("error", () => {}).on("data", () => isPatient || socket.destroy());
      socket.write("POST /nonsense HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: 2\r\n\r\nab");
      await once(socket, "close");
    };
    for (const isSecure of [false, true])
      for (const isPatient of [false, true]) await Promise.all(Array.from({ length: 10 }, () => ask(isSecure, isPatient)));
    await until(() => left.mock.calls.length >= 40);
  });

  // Only Linux has all of 127.0.0.0/8.
  test.if(process.platform === "linux")("a server knows the addresses of its callers", async () => {
    const gate = await mixed();
    const { http } = await serve(gate);
    const asked = spyOn(gate, "callerOf");
    using proved = spyOn(ConnectionGuard.prototype, "proved");
    const { port } = parseAddress(http.address);
    const from = { host: HOST, port, localAddress: "127.0.0.9" };
    for (const socket of [connectTcp(from), connectTls({ ...from, rejectUnauthorized: false })]) {
      closing.push(() => socket.destroy());
      socket.write("GET /nonsense HTTP/1.1\r\nhost: a\r\n\r\n");
      expect(String((await once(socket, "data"))[0])).toContain("unknown request");
      expect(proved.mock.lastCall).toEqual(["127.0.0.9", socket.localPort]);
    }
    expect(asked.mock.calls.map(([, from]) => from)).toEqual(["127.0.0.9", "127.0.0.9"]);
  });

  test("who has credentials uses open servers, too, but sends them no proof", async () => {
    const { address, http } = await serve();
    const member = { ...cluster.admit(), proofFor: () => expect.unreachable(), allowsOpen: () => true };
    expect(await outcomes({ address, http: http.address }, member)).toEqual(all("answered"));
  });

  test("servers begin and cease to take plain connections while they run, and no secure request fails", async () => {
    const gate = await cluster.gate("dn-1");
    const { address, http, grpc } = await serve(gate);
    const member = cluster.admit();
    const change = (isMixed: boolean): void => {
      gate.isMixed = isMixed;
      http.recheck();
      grpc.recheck();
    };
    for (const isMixed of [true, false, true]) {
      change(isMixed);
      const said = isMixed ? "answered" : saying("ACCESS_DENIED: this cluster is secure");
      expect(await outcomes({ address, http: http.address })).toMatchObject({ session: said, control: said });
      expect(await outcomes({ address, http: http.address }, member, 1)).toEqual(all("answered"));
    }
    const dialer = new WebSocketSessionDialer(real, new TestCounter(1), hello);
    closing.push(() => dialer.close());
    const session = dialer.session(address);
    const answer = () => failure(session.call(1, readOf("/a"), 60_000));
    expect(await answer()).toBe("answered");
    change(false);
    await until(async () => (await answer()).startsWith("ACCESS_DENIED: this cluster is secure"));
  });
});
