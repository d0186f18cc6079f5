import { afterAll, beforeAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { Metadata, status } from "@grpc/grpc-js";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { type FilesChannel, openChannel } from "../../../../src/adapters/transport/grpc/channel.ts";
import { passThrough } from "../../../../src/adapters/transport/grpc/options.ts";
import { GrpcServer } from "../../../../src/adapters/transport/grpc/server.ts";
import { loadFiles } from "../../../../src/cli/serve/served-files.ts";
import { boundDelegationIn, deriveBoundCredential } from "../../../../src/core/access/file-credential.ts";
import { keyFromSeed, SEED_BYTES } from "../../../../src/core/access/keys.ts";
import { fingerprintOf, formatToken } from "../../../../src/core/access/token.ts";
import { SCRUB_PERIOD_MS } from "../../../../src/core/limits.ts";
import type { Gate } from "../../../../src/core/ports.ts";
import { type ServedDataNode, serveDataNode } from "../../../../src/datanode/serve.ts";
import { serveSuperNode } from "../../../../src/supernode/serve.ts";
import { freePort } from "../../../../src/tools/free-port.ts";
import { scratch } from "../../../support/harness.ts";
import { SecureCluster } from "../secure-cluster.ts";

const runtime = realRuntime("quiet");
const root = scratch();
const seed = randomBytes(SEED_BYTES);
let superNode: Awaited<ReturnType<typeof serveSuperNode>>;
let dataNode: ServedDataNode;

beforeAll(async () => {
  const common = { host: "127.0.0.1", port: 0, httpPort: 0, runtime, openFiles: loadFiles };
  const quorum = { n: 1, w: 1, r: 1, name: "custom" };
  superNode = await serveSuperNode({ ...common, dataDir: join(root.path, "sn"), quorum, secure: true, expect: 1 });
  const disk = { zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  dataNode = await serveDataNode({
    ...common,
    ...disk,
    supernodes: [superNode.founded?.join ?? ""],
    dataDir: join(root.path, "dn"),
  });
});
afterAll(async () => {
  await Promise.all([dataNode.drain(), superNode.drain()]);
  root[Symbol.dispose]();
});

const adminAt = (address: string): string => superNode.founded?.admin.replace(/@.*/, `@${address}`) ?? "";

function list({ client }: FilesChannel, metadata: Metadata): Promise<status> {
  return new Promise((resolve) =>
    client.makeUnaryRequest("/qdfs.v1.Files/List", passThrough, passThrough, Buffer.of(), metadata, (error) =>
      resolve(error?.code ?? status.OK),
    ),
  );
}

/** Opens a channel to a server that has no HTTP port, with a token for this CA. */
async function openAt(gate: Gate | undefined, ca: string | undefined): Promise<void> {
  const server = new GrpcServer(runtime, { host: "127.0.0.1", port: 0, http: `:${await freePort()}`, gate });
  const addresses = [await server.start()];
  try {
    const given = ca === undefined ? addresses : [formatToken({ fingerprint: fingerprintOf(ca), seed, addresses })];
    (await openChannel(runtime, given)).client.close();
  } finally {
    server.stop();
  }
}

test("a token opens a channel to any server, whose credential no other server accepts", async () => {
  const first = await openChannel(runtime, [adminAt(superNode.grpc)]);
  const second = await openChannel(runtime, [adminAt(`127.0.0.1:${await freePort()}`), dataNode.grpc]);
  expect(await list(first, first.metadata())).toBe(status.OK);
  expect(await list(second, second.metadata())).toBe(status.OK);
  expect(await list(first, second.metadata())).toBe(status.UNAUTHENTICATED);
  // Other servers see the delegation, so that part alone must not be enough.
  const delegation = new Metadata();
  delegation.set("authorization", String(second.metadata().get("authorization")).replace(/~.*/, ""));
  expect(await list(second, delegation)).toBe(status.UNAUTHENTICATED);
  for (const { client } of [first, second]) client.close();
});

test("a credential for a DataNode's revoked certificate is useless at its new one", () => {
  const credential = deriveBoundCredential(keyFromSeed(seed), 1, seed, "dn-1.0000000000000000");
  expect(boundDelegationIn(credential, "dn-1.0000000000000000")).toStartWith("delegated:");
  expect(boundDelegationIn(credential, "dn-1.1111111111111111")).toBeUndefined();
});

test("there is no channel unless the server proves that it belongs to the token's cluster", async () => {
  const [ours, other] = [await SecureCluster.make(), await SecureCluster.make()];
  const [own, foreign] = [await ours.gate("sn-1"), await other.gate("sn-1")];
  await openAt(own, ours.ca);
  await expect(openAt(foreign, ours.ca)).rejects.toThrow("does not belong to the token's cluster");
  await expect(openAt(undefined, ours.ca)).rejects.toThrow("is open");
  await expect(openAt({ ...own, tls: { ...own.tls, ca: "" } }, ours.ca)).rejects.toThrow(
    "does not belong to the token's cluster",
  );
  for (const gate of [
    { ...foreign, tls: { ...foreign.tls, ca: `${ours.ca}\n${other.ca}` } },
    { ...foreign, introduction: () => ({ former: ours.ca }) },
    { ...own, server: "sn-2" },
  ])
    await expect(openAt(gate, ours.ca)).rejects.toThrow("certificate is not the expected one");
  await openAt({ ...own, tls: { ...own.tls, ca: other.ca }, introduction: () => ({ former: ours.ca }) }, ours.ca);
});

test("a web server is told apart from a proxy for gRPC, and a token asks for a proxy that forwards TCP", async () => {
  await using web = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: () => new Response(null, { headers: { location: "/a" } }),
  });
  await expect(openChannel(runtime, [web.url.host])).rejects.toThrow("needs the gRPC port");
  await expect(openChannel(runtime, [adminAt(web.url.host)])).rejects.toThrow("forwards TCP");
});

test("an open server needs no token, and a missing token or an HTTP port is explained", async () => {
  await openAt(undefined, undefined);
  await expect(openChannel(runtime, [superNode.grpc])).rejects.toThrow("this cluster is secure");
  await expect(openChannel(runtime, [adminAt(superNode.http)])).rejects.toThrow("needs the gRPC port");
});
