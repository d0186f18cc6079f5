/** The service Files, at servers that run in this process. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { randomBytes, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { status } from "@grpc/grpc-js";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { type FilesHost, filesStatusOf } from "../../../src/adapters/transport/grpc/files.ts";
import { askTlsNames, type TlsNames } from "../../../src/adapters/transport/http/tls-names.ts";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { loadFiles } from "../../../src/cli/serve/served-files.ts";
import { connect } from "../../../src/client/connect.ts";
import { credentialsOf, onBehalfOf } from "../../../src/core/access/credentials.ts";
import { delegationOf, deriveCredential } from "../../../src/core/access/file-credential.ts";
import { keyFromSeed, SEED_BYTES } from "../../../src/core/access/keys.ts";
import { certifiedIn, SUPERNODES_TLS_NAME } from "../../../src/core/access/server-names.ts";
import { type Token, tokenIn } from "../../../src/core/access/token.ts";
import { checksumOf, sha256 } from "../../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { MIB, SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { WINDOW_OPERATIONS } from "../../../src/core/register/decide.ts";
import { type Account, SecurityMode } from "../../../src/core/wire/generated/messages.ts";
import { type ServedDataNode, serveDataNode } from "../../../src/datanode/serve.ts";
import { CREDENTIALS_MAX } from "../../../src/frontends/files-service/clients.ts";
import { UNARY_BYTES_MAX } from "../../../src/frontends/files-service/front-end.ts";
import { serveSuperNode } from "../../../src/supernode/serve.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { StandardClient } from "../../adapters/transport/standard-client.ts";
import { reducePartitions } from "../../support/few-partitions.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { endOf, PlainFiles } from "./plain-files.ts";

const runtime = realRuntime("quiet");
const content = Buffer.from("hello");

async function start(count: number, n: number, secure: boolean) {
  using _ = LONG ? undefined : reducePartitions();
  const root = mkdtempSync(join(tmpdir(), "qdfs-files-"));
  /** The servers that have opened the front end, by their HTTP address. */
  const hosts = new Map<string, FilesHost>();
  const openFiles = (host: FilesHost) => {
    hosts.set(host.http, host);
    return loadFiles(host);
  };
  const common = { host: "127.0.0.1", port: 0, httpPort: 0, runtime, openFiles };
  const quorum = { n, w: n, r: n, name: "custom" };
  const superNode = await serveSuperNode({ ...common, dataDir: join(root, "sn"), quorum, secure, expect: count });
  const { admin = superNode.grpc, join: entrance = superNode.grpc } = superNode.founded ?? {};
  const disk = { supernodes: [entrance], zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const nodes: ServedDataNode[] = [];
  for (let at = 0; at < count; at += 1) nodes.push(await serveDataNode({ ...common, ...disk, dataDir: join(root, `dn${at}`) }));
  const client = await connect({ addresses: [admin], cacheDir: null });
  await client.put("/first", content);
  const stop = async () => {
    await client.close();
    await Promise.all([...nodes, superNode].map((server) => server.drain()));
    rmSync(root, { recursive: true, force: true });
  };
  const addSuperNode = () =>
    serveSuperNode({
      ...common,
      dataDir: join(root, "sn2"),
      join: [superNode.grpc],
      recoveryKey: superNode.founded?.recoveryKey,
    });
  return { client, addSuperNode, admin, hosts, nodes, addresses: [superNode, ...nodes].map(({ grpc }) => grpc), stop };
}

describe("in an open cluster", () => {
  let cluster: Awaited<ReturnType<typeof start>>;
  let files: PlainFiles;
  beforeAll(async () => {
    cluster = await start(3, 2, false);
    files = new PlainFiles(cluster.addresses[1] ?? "");
  });
  afterAll(async () => {
    files[Symbol.dispose]();
    await cluster.stop();
  });
  const replicasOf = async (path: string) => (await cluster.client.stat(path)).replicas.map(({ node }) => node).sort();

  test("every server writes and reads, and names the version and the DataNodes", async () => {
    expect(cluster.hosts.size).toBe(0);
    for (const [at, address] of cluster.addresses.entries()) {
      using one = new PlainFiles(address);
      const put = await one.call("Put", { path: "each", content, contentType: "text/plain", metadata: { a: "b" } });
      const datanodes = await replicasOf("/each");
      expect(put).toMatchObject({ version: at + 1, guarantee: "linearizable", datanodes, sizeBytes: 5 });
      expect(datanodes).toContain(put.coordinator);
      const file = { version: at + 1, versionId: put.versionId, contentType: "text/plain", metadata: { a: "b" } };
      expect(await one.call("Get", { path: "/each" })).toMatchObject({ file, content, datanodes });
      expect(await one.call("Stat", { path: "/each" })).toMatchObject({ file, content: Buffer.of(), datanodes });
    }
  });

  test("a checksum of an unknown kind is a bad argument, and only a wrong one is damage", async () => {
    const path = "/summed";
    const endsOf = async (checksum: string) => [
      await endOf(files.call("Put", { path, content, checksum })),
      await endOf(
        files.putStream([
          { file: { path }, content },
          { last: true, checksum },
        ]),
      ),
    ];
    expect(await endsOf(`sha256:${sha256(content)}`)).toEqual(Array(2).fill(expect.stringMatching(/^INVALID_ARGUMENT/)));
    expect(await endsOf("xxh3:0000000000000000")).toEqual(Array(2).fill(expect.stringMatching(/^DATA_LOSS/)));
    expect(await cluster.client.head(path)).toBeUndefined();
    expect(await endsOf(checksumOf(content).toUpperCase())).toEqual(["OK", "OK"]);
    await cluster.client.remove(path);
  });

  test("a relative path may begin with a dot, and an absolute one is taken as given", async () => {
    for (const path of ["./dot", ".dot", "/./exact"]) await files.call("Put", { path, content });
    const { entries } = await files.call("List", { path: ".", recursive: true });
    expect(entries.map(({ path }) => path)).toEqual(expect.arrayContaining(["/dot", "/.dot", "/./exact"]));
  });

  test("many writes of one file each get a version, its DataNodes, and the present time", async () => {
    const beforeMs = Date.now();
    // With more writers than a head remembers, one that is hedged on a busy machine may rightly get OUTCOME_UNKNOWN (P12).
    const length = WINDOW_OPERATIONS;
    const puts = await Promise.all(Array.from({ length }, () => files.call("Put", { path: "/hot", content })));
    expect(new Set(puts.map(({ version }) => version)).size).toBe(length);
    expect(puts.filter(({ datanodes }) => datanodes.length === 2).length).toBeGreaterThan(length / 2);
    expect((await files.call("Stat", { path: "/hot" })).file?.modifiedAtMs).toBeGreaterThanOrEqual(beforeMs);
  });

  test("conditions hold, and earlier versions can be listed and read", async () => {
    const path = "/conditional";
    const { versionId } = await files.call("Put", { path, content, ifAbsent: true });
    expect(await endOf(files.call("Put", { path, ifAbsent: true }))).toBe("ALREADY_EXISTS refused");
    expect(await endOf(files.call("Put", { path, ifVersion: 1, ifVersionId: "0".repeat(16) }))).toBe(
      "FAILED_PRECONDITION refused",
    );
    await files.call("Put", { path, ifVersion: 1, ifVersionId: versionId });
    expect(await files.call("Get", { path })).toMatchObject({ content: Buffer.of() });
    expect(await files.call("Get", { path, version: 1, offset: 1, length: 3 })).toMatchObject({ content: Buffer.from("ell") });
    expect(await endOf(files.call("Delete", { path, ifVersion: 1 }))).toBe("FAILED_PRECONDITION refused");
    const datanodes = await replicasOf(path);
    expect(await files.call("Delete", { path, ifVersion: 2 })).toMatchObject({ version: 3, datanodes });
    expect(await endOf(files.call("Get", { path }))).toBe("NOT_FOUND refused");
    expect(await files.call("Versions", { path, limit: 1 })).toMatchObject({ versions: [{ deleted: true }], nextBelow: 3 });
    expect(await files.call("Versions", { path, below: 3 })).toMatchObject({
      versions: [{ version: 2 }, { version: 1 }],
      nextBelow: 0,
    });
  });

  test("weaker consistency is labelled", async () => {
    expect((await files.call("Put", { path: "/weak", content, ack: 1 })).guarantee).toBe("early-ack");
    expect((await files.call("Get", { path: "/weak", eventual: true })).guarantee).toBe("eventual");
  });

  test("a listing has pages, and can be limited to a DataNode", async () => {
    const paths = [..."abcdefghijkl"].map((name) => `/list/${name}`);
    const puts = await Promise.all(paths.map((path) => files.call("Put", { path })));
    const first = await files.call("List", { path: "/list", limit: 6 });
    const second = await files.call("List", { path: "/list", limit: 6, after: first.nextAfter });
    expect([...first.entries, ...second.entries].map(({ path }) => path)).toEqual(paths);
    expect(second.nextAfter).toBe("");
    const { entries } = await files.call("List", { path: "/list", datanode: "dn-2" });
    expect(entries.map(({ path }) => path)).toEqual(paths.filter((_, at) => puts[at]?.datanodes.includes("dn-2")));
    expect((await files.call("List", {})).entries).toContainEqual(expect.objectContaining({ path: "/list", directory: true }));
  });

  test("the end of a page does not hide a directory that has the name of a file", async () => {
    for (const name of ["a", "a/x", "b"]) await files.call("Put", { path: `/twins/${name}` });
    const first = await files.call("List", { path: "/twins", limit: 1 });
    const second = await files.call("List", { path: "/twins", limit: 1, after: first.nextAfter });
    expect([...first.entries, ...second.entries].map(({ path }) => path)).toEqual(["/twins/a", "/twins/a", "/twins/b"]);
    expect(second.nextAfter).toBe("");
  });

  test("a large file streams in both directions, and a unary call refuses it", async () => {
    const [path, large] = ["/large", randomBytes(5 * MIB)];
    await files.putStream([
      { file: { path, content: large.subarray(0, 9) }, content: large.subarray(9, 3 * MIB) },
      { content: large.subarray(3 * MIB), last: true },
    ]);
    const replies = await files.getStream({ path });
    expect(replies[0]?.file?.sizeBytes).toBe(large.length);
    expect(Buffer.concat(replies.map((reply) => reply.content)).equals(large)).toBe(true);
    expect(await endOf(files.call("Get", { path }))).toBe("INVALID_ARGUMENT refused");
    const tail = await files.call("Get", { path, offset: large.length - UNARY_BYTES_MAX });
    expect(large.subarray(-UNARY_BYTES_MAX).equals(tail.content)).toBe(true);
  });

  test.each([0, 5, 100_000])("a read at the end of a file of %d bytes returns its version and no content", async (sizeBytes) => {
    const path = `/resumed-${sizeBytes}`;
    await files.call("Put", { path, content: randomBytes(sizeBytes) });
    const empty = { file: { version: 1, sizeBytes }, content: Buffer.of() };
    expect(await files.call("Get", { path, offset: sizeBytes, length: 10 })).toMatchObject(empty);
    expect(await files.getStream({ path, offset: sizeBytes })).toMatchObject([empty]);
    expect(await endOf(files.getStream({ path, offset: sizeBytes + 1 }))).toBe("INVALID_ARGUMENT refused");
  });

  test("a stream that is cut or malformed stores nothing", async () => {
    const first = { file: { path: "/cut" }, content: randomBytes(200_000) };
    const { stream, reply } = files.upload();
    stream.write(first, () => stream.cancel());
    expect(await endOf(reply)).toBe("CANCELLED");
    for (const pieces of [[], [first], [{ last: true }], [first, { ...first, last: true }], [first, { last: true }, { content }]])
      expect(await endOf(files.putStream(pieces))).toBe("INVALID_ARGUMENT refused");
    expect(await cluster.client.head("/cut")).toBeUndefined();
  });

  test.each([
    ["Put", { path: "" }],
    ["Put", { path: "a\0b" }],
    ["Put", { path: "😀".repeat(2_000) }],
    ["Put", { path: "a", ack: 9 }],
    ["Put", { path: "a", ifAbsent: true, ifVersion: 1 }],
    ["Put", { path: "a", ifVersionId: "1" }],
    ["Put", { path: "a", contentType: "x".repeat(100_000) }],
    ["Get", { path: "first", offset: 6 }],
    ["Get", { path: "first", version: "18446744073709551615" }],
    ["List", { datanode: "nobody" }],
  ] as const)("a bad request of %s is refused (%#)", async (method, request) => {
    expect(await endOf(files.call(method, request))).toBe("INVALID_ARGUMENT refused");
  });

  test("a credential is refused, because nothing could enforce it", async () => {
    using one = new PlainFiles(cluster.addresses[1] ?? "", {
      credential: deriveCredential(keyFromSeed(content), 1, randomBytes(SEED_BYTES)),
    });
    expect(await endOf(one.call("Get", { path: "/first" }))).toBe("UNAUTHENTICATED refused");
  });
});

test.each([
  ["QUORUM_UNAVAILABLE", "UNAVAILABLE refused"],
  ["CONFIGURATION_STALE", "UNAVAILABLE refused"],
  ["OUTCOME_UNKNOWN", "UNKNOWN unknown"],
  ["NODE_SILENT", "UNKNOWN unknown"],
  ["BUG", "INTERNAL unknown"],
] as const)("%s is reported as %s", async (code, expected) => {
  expect(await endOf(Promise.reject(filesStatusOf(new QdfsError(code, ""))))).toBe(expected);
});

test("a DataNode reports NOT_SERVING until it has joined its cluster", async () => {
  const root = mkdtempSync(join(tmpdir(), "qdfs-files-"));
  const [port, superPort] = [await freePort(), await freePort()];
  const common = { host: "127.0.0.1", httpPort: 0, runtime };
  const disk = { supernodes: [`127.0.0.1:${superPort}`], zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const joining = serveDataNode({ ...common, ...disk, port, dataDir: join(root, "dn") });
  const client = new StandardClient(`127.0.0.1:${port}`);
  await until(() => client.health("").then(Boolean, () => false), "the DataNode listens");
  const before = await client.health("");
  const superNode = await serveSuperNode({ ...common, port: superPort, dataDir: join(root, "sn") });
  const node = await joining;
  const after = await client.health("");
  client.close();
  await node.drain();
  await superNode.drain();
  rmSync(root, { recursive: true });
  expect([before, after]).toEqual(["NOT_SERVING", "SERVING"]);
});

describe("in a secure cluster", () => {
  let cluster: Awaited<ReturnType<typeof start>>;
  let tls: TlsNames;
  const parsed = (token: string) => tokenIn([token]) as Token;
  const derived = (token: string, ttlMs = 3_600_000) =>
    deriveCredential(keyFromSeed(parsed(token).seed), Date.now() + ttlMs, randomBytes(SEED_BYTES));
  const open = (credential: string | undefined, at = 1) =>
    new PlainFiles(cluster.addresses[at] ?? "", { ca: tls.ca, tlsName: tls.servers[at]?.tlsName ?? "", credential });
  const tokenOf = async (name: string, role: Account["role"], prefix = "/") =>
    (await newToken(cluster.client, [cluster.admin], { name, role, prefixes: [prefix], untilMs: 0 })).token;
  beforeAll(async () => {
    cluster = await start(1, 1, true);
    tls = await askTlsNames(runtime, parsed(cluster.admin), cluster.client.map);
  });
  afterAll(() => cluster.stop());

  test.each([0, 1])("server %d gives a credential the rights of its token, until that is revoked", async (at) => {
    const [who, path] = [`writer${at}`, `/own${at}/a`];
    using files = open(derived(await tokenOf(who, "writer", `/own${at}`)), at);
    const large = randomBytes(100_000);
    await files.call("Put", { path, content: large });
    expect(await files.call("Get", { path })).toMatchObject({ file: { by: who }, content: large });
    expect((await files.call("List", {})).entries.map((entry) => entry.path)).toEqual([`/own${at}`]);
    for (const method of ["Put", "Get", "Stat", "List", "Delete", "Versions"] as const)
      for (const eventual of [false, true])
        expect([method, await endOf(files.call(method, { path: "/first", eventual }))]).toEqual([
          method,
          "PERMISSION_DENIED refused",
        ]);
    const audited = async () => (await Array.fromAsync(cluster.client.audit(0, () => {}))).filter((entry) => entry.who === who);
    await until(
      async () => (await audited()).some(({ what, outcome }) => what === "Files/Get" && outcome === "ACCESS_DENIED"),
      "the refusal is audited",
    );
    expect(await audited()).toContainEqual(expect.objectContaining({ what: "Files/Put", from: "127.0.0.1", path, version: 1 }));

    const { stream, reply } = files.upload();
    const ended = endOf(reply); // the refusal can arrive before the stream ends
    await new Promise((sent) => stream.write({ file: { path }, content: large }, sent));
    await cluster.client.removeAccount(who);
    stream.end({ last: true });
    expect(await ended).toBe("UNAUTHENTICATED refused");
    expect(await endOf(files.call("Get", { path }))).toBe("UNAUTHENTICATED refused");
    expect((await cluster.client.head(path))?.version).toBe(1);
  });

  test("a reader cannot write", async () => {
    using files = open(derived(await tokenOf("reader", "reader")));
    expect(await endOf(files.call("Get", { path: "/first" }))).toBe("OK");
    expect(await endOf(files.call("Put", { path: "/first" }))).toBe("PERMISSION_DENIED refused");
    expect(await endOf(files.call("Put", { path: "/first", content: randomBytes(100_000) }))).toBe("PERMISSION_DENIED refused");
  });

  test("a missing, expired or altered credential is refused, as are a token and the credential of a gateway", async () => {
    const { admin } = cluster;
    const altered = derived(admin).replace(".", ".1");
    for (const credential of [undefined, derived(admin, -60_000), altered, admin, derived(await tokenOf("gate", "gateway"))]) {
      using files = open(credential);
      expect(await endOf(files.call("Get", { path: "/first" }))).toBe("UNAUTHENTICATED refused");
    }
  });

  test("no other service takes a credential, and only a server may pass one on", async () => {
    const server = certifiedIn(tls.servers[0]?.tlsName ?? "") ?? "";
    const other = new StandardClient(cluster.addresses[0] ?? "", {}, { ca: tls.ca, server });
    const getMap = (authorization: string) =>
      other.unary("/qdfs.v1.Cluster/GetMap", Buffer.of(), authorization).then(
        () => status.OK,
        ({ code }) => code,
      );
    const own = credentialsOf(tls.ca, keyFromSeed(parsed(await tokenOf("other", "reader")).seed));
    expect(await getMap(own.proofFor(server))).toBe(status.OK);
    expect(await getMap(`Bearer ${derived(cluster.admin)}`)).toBe(status.UNAUTHENTICATED);
    expect(await getMap(onBehalfOf(delegationOf(derived(cluster.admin), "other") ?? "", own).proofFor(server))).toBe(
      status.UNAUTHENTICATED,
    );
    other.close();
  });

  test("a delegation works only for its own server, and never has the rights of an admin", async () => {
    using first = open(derived(cluster.admin));
    await first.call("Stat", { path: "/first" });
    const { credentials } = cluster.hosts.get(cluster.nodes[0]?.http ?? "") ?? {};
    const server = await connect({ addresses: cluster.addresses, cacheDir: null, credentials });
    const through = (name: string) => server.onBehalfOf(delegationOf(derived(cluster.admin), name) ?? "");
    await through("dn-1").put("/delegated", content);
    expect(await through("dn-1").backup().catch(codeOf)).toBe("ACCESS_DENIED");
    expect(await through("dn-2").read("/delegated").catch(codeOf)).toBe("ACCESS_DENIED");
    await server.close();
    using files = open(delegationOf(derived(cluster.admin), "dn-1"));
    expect(await endOf(files.call("Get", { path: "/first" }))).toBe("UNAUTHENTICATED refused");
  });

  test.if(LONG)("idle credentials make room for new ones", async () => {
    for (let at = 0; at <= CREDENTIALS_MAX; at += 1) {
      using files = open(derived(cluster.admin));
      await files.call("Get", { path: "/first" });
    }
  });

  test("while plain connections are allowed, they cannot carry a credential", async () => {
    await cluster.client.setSecurity(SecurityMode.MIXED);
    const credential = derived(cluster.admin);
    using anonymous = new PlainFiles(cluster.addresses[1] ?? "");
    using plain = new PlainFiles(cluster.addresses[1] ?? "", { credential });
    using secure = open(credential);
    await until(async () => (await endOf(anonymous.call("Put", { path: "/mixed" }))) === "OK", "plain connections are let in");
    expect(await endOf(plain.call("Get", { path: "/mixed" }))).toBe("UNAUTHENTICATED refused");
    expect((await secure.call("Get", { path: "/mixed" })).file?.by).toBe("grpc@127.0.0.1");
  });

  test("one channel fails over between SuperNodes, whose shared TLS name no DataNode has", async () => {
    // This test leaves the SuperNodes without a majority, so it has a cluster of its own.
    const cluster = await start(1, 1, true);
    await using _ = { [Symbol.asyncDispose]: cluster.stop };
    const { ca } = await askTlsNames(runtime, parsed(cluster.admin), cluster.client.map);
    const access = { ca, tlsName: SUPERNODES_TLS_NAME, credential: derived(cluster.admin) };
    using toDataNode = new PlainFiles(cluster.addresses[1] ?? "", access);
    await expect(toDataNode.call("Get", { path: "/first" })).rejects.toThrow(/altname/i);

    const second = await cluster.addSuperNode();
    using toSecond = new PlainFiles(second.grpc, access);
    using toBoth = new PlainFiles(`ipv4:${second.grpc},${cluster.addresses[0]}`, access);
    try {
      for (const files of [toSecond, toBoth]) expect(await files.call("Get", { path: "/first" })).toMatchObject({ content });
    } finally {
      await second.drain();
    }
    await until(async () => (await endOf(toBoth.call("Put", { path: "/failover" }))) === "OK", "the other SuperNode serves");

    // `certifiedNameOf` expects a single name in the stored certificate.
    const { certificate } = JSON.parse(readFileSync(join(second.dataDir, "keys.json"), "utf8"));
    expect(new X509Certificate(certificate).subjectAltName).toBe("DNS:sn-2.qdfs.internal");
  });
});
