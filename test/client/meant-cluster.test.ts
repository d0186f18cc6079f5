/**
 * Addresses that lead to another cluster than the one that is meant, with real servers. A server that advertises the HTTP port of
 * another cluster looks just like one behind a tunnel, whose redirect names a port that a local server has.
 */
import { afterEach, expect, test } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { GrpcServer } from "../../src/adapters/transport/grpc/server.ts";
import { HttpBulkClient } from "../../src/adapters/transport/http/bulk-client.ts";
import { HttpControlDialer } from "../../src/adapters/transport/http/control.ts";
import { blockedNodesHint, blockedPortError } from "../../src/cli/base/blocked-ports.ts";
import { FileMapCache } from "../../src/client/cluster/map-cache-files.ts";
import { pinOwnCluster, unpinOwnCluster } from "../../src/client/cluster/own-cluster.ts";
import { type Client, connect } from "../../src/client/connect.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { parseAddress } from "../../src/core/base/units.ts";
import { parseQuorumSpec } from "../../src/core/cluster/quorum/quorum-spec.ts";
import { SCRUB_PERIOD_MS } from "../../src/core/limits.ts";
import { type DataNodeOptions, type ServedDataNode, serveDataNode } from "../../src/datanode/serve.ts";
import { type ServedSuperNode, type SuperNodeOptions, serveSuperNode } from "../../src/supernode/serve.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const runtime = realRuntime("quiet");
const ANY_PORTS = { host: "127.0.0.1", port: 0, httpPort: 0, runtime };
const directory = temporaryDirs();
const ends: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of ends.reverse().splice(0)) await end();
});

async function startSuperNode(options: Partial<SuperNodeOptions> = {}): Promise<ServedSuperNode> {
  const served = await serveSuperNode({ ...ANY_PORTS, dataDir: directory(), quorum: parseQuorumSpec("n=1"), ...options });
  let drained: Promise<void> | undefined;
  const drain = (): Promise<void> => (drained ??= served.drain());
  ends.push(drain);
  return { ...served, drain };
}

async function startDataNode(supernode: string, options: Partial<DataNodeOptions> = {}): Promise<ServedDataNode> {
  const own = { zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS, supernodes: [supernode] };
  const served = await serveDataNode({ ...ANY_PORTS, ...own, dataDir: directory(), ...options });
  ends.push(served.drain);
  return served;
}

async function connectTo(address: string, cacheDir: string | null = null): Promise<Client> {
  const client = await connect({ addresses: [address], cacheDir, runtime });
  ends.push(() => client.close());
  return client;
}

/** Checks the error that a command would print. */
async function expectWrongRedirect(address: string, cacheDir?: string): Promise<void> {
  const error = await connectTo(address, cacheDir).then(
    () => undefined,
    (thrown) => blockedPortError(thrown, [address]),
  );
  expect(error?.message).toContain("leads to another cluster");
  expect(error?.details.hint).toContain("--grpc");
}

test("neither clients nor joining servers follow a redirect into another cluster, whatever the cache says", async () => {
  const local = await startSuperNode();
  const distant = await startSuperNode({ advertiseHttp: local.http });
  const cacheDir = directory();
  await new FileMapCache(cacheDir, runtime.random).keep((await connectTo(local.grpc)).map, [distant.grpc]);
  await expectWrongRedirect(distant.grpc, cacheDir);
  expect(await codeFrom(startDataNode(distant.grpc))).toBe("WRONG_CLUSTER");
  expect(await codeFrom(startSuperNode({ join: [distant.grpc] }))).toBe("WRONG_CLUSTER");
  expect((await connectTo(local.grpc)).map).toMatchObject({ nodes: [], supernodes: [local.grpc] });

  const withoutCluster = new GrpcServer(runtime, { ...ANY_PORTS, http: local.http, clusterId: () => "" });
  ends.push(() => withoutCluster.stop());
  await expectWrongRedirect(await withoutCluster.start());
});

test("a store that was created anew at an address is used, and then its DataNode stands in for it", async () => {
  const [first, cacheDir] = [await startSuperNode(), directory()];
  await startDataNode(first.grpc);
  await (await connectTo(first.grpc, cacheDir)).close();
  const connection = new HttpControlDialer(runtime).connect(first.grpc);
  ends.push(connection.close);
  await connection.getMap();
  await first.drain();

  const second = await startSuperNode({ port: parseAddress(first.grpc).port, httpPort: parseAddress(first.http).port });
  expect((await connection.getMap()).map.clusterId).toBe(second.clusterId);
  await startDataNode(second.grpc);
  await (await connectTo(second.grpc, cacheDir)).close();
  await second.drain();
  expect((await connectTo(second.grpc, cacheDir)).map.clusterId).toBe(second.clusterId);
});

test("the clients of a server refuse another store that has taken its port, even if the cache knows it there", async () => {
  const [other, cacheDir] = [await startSuperNode(), directory()];
  const node = await startDataNode(other.grpc);
  await (await connectTo(other.grpc, cacheDir)).close();
  ends.push(unpinOwnCluster);
  pinOwnCluster("own", [other.grpc]);
  expect(await codeFrom(connectTo(other.grpc, cacheDir))).toBe("WRONG_CLUSTER");
  expect((await connectTo(node.grpc)).map.clusterId).toBe(other.clusterId);
  pinOwnCluster(other.clusterId, [other.grpc]);
  expect((await connectTo(other.grpc)).map.clusterId).toBe(other.clusterId);
});

test("a DataNode of another cluster at an address from the map stores no chunk, and reports none as missing", async () => {
  const [local, distant] = [await startSuperNode(), { clusterId: "distant" }];
  const stranger = await startDataNode(local.grpc);
  const [ours, theirs] = [distant, local].map(
    ({ clusterId }) => new HttpBulkClient(runtime, undefined, undefined, () => clusterId),
  );
  ends.push(
    () => ours.close(),
    () => theirs.close(),
  );
  const [chunk, bytes] = ["0123456789abcdef-0", Buffer.from("content")];
  expect(await codeFrom(ours.putChunk(stranger.http, chunk, "/file", bytes, checksumOf(bytes)))).toBe("NODE_UNREACHABLE");
  expect(await codeFrom(theirs.getChunk(stranger.http, chunk))).toBe("NOT_FOUND");
  expect(await codeFrom(ours.getChunk(stranger.http, chunk))).toBe("NODE_UNREACHABLE");
  expect(await codeFrom(ours.chunkDigest(stranger.http, chunk))).toBe("NODE_UNREACHABLE");
  const { map } = await connectTo(local.grpc);
  expect(await blockedNodesHint("QUORUM_UNAVAILABLE", { ...map, clusterId: distant.clusterId })).toContain("--grpc");
});

test.if(LONG).each(["secure to secure", "secure to open", "open to secure"])("a redirect from %s is explained", async (kinds) => {
  const local = await startSuperNode({ secure: kinds.endsWith("secure") });
  const distant = await startSuperNode({ secure: kinds.startsWith("secure"), advertiseHttp: local.http });
  await expectWrongRedirect(distant.founded?.admin ?? distant.grpc);
});

test.each([
  [415, expect.stringContaining("--grpc")],
  [404, undefined],
])("--grpc is advised at a proxy for gRPC, but not at other web servers: status %d", async (status, hint) => {
  using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(null, { status }) });
  const error = await blockedPortError(new QdfsError("CLUSTER_UNREACHABLE", "no server answers"), [proxy.url.host]);
  expect(error?.details.hint).toEqual(hint);
});
