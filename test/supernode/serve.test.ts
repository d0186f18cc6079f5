/** The assembled SuperNode with real sockets, real SQLite and real DataNodes, in one process. */
import { afterEach, expect, test } from "bun:test";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { readServerKeys } from "../../src/adapters/storage/files/server-keys.ts";
import { HttpControlDialer } from "../../src/adapters/transport/http/control.ts";
import { WebSocketSessionDialer } from "../../src/adapters/transport/http/web-socket-session.ts";
import { connect } from "../../src/client/connect.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { configurationOf, nodeOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import { parseQuorumSpec } from "../../src/core/cluster/quorum/quorum-spec.ts";
import { SCRUB_PERIOD_MS } from "../../src/core/limits.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import { Kind, type ListEntry } from "../../src/core/wire/generated/messages.ts";
import { type DataNodeOptions, type ServedDataNode, serveDataNode } from "../../src/datanode/serve.ts";
import { signerOf } from "../../src/supernode/secure-start.ts";
import { type ServedSuperNode, type SuperNodeOptions, serveSuperNode } from "../../src/supernode/serve.ts";
import { Intruder, stolenFrom } from "../support/intruder.ts";
import { until } from "../support/patience.ts";
import { codeFrom } from "../support/refusal.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { EVERYTHING, refusal } from "./scripted-cluster.ts";

const runtime = realRuntime("quiet");
const host = "127.0.0.1";
const directory = temporaryDirs();
const ends: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of ends.reverse().splice(0)) await end();
});

async function superNode(options: Partial<SuperNodeOptions>): Promise<ServedSuperNode> {
  return endingOnce(await serveSuperNode({ host, port: 0, httpPort: 0, dataDir: "", runtime, ...options }));
}

/** Ends with the test, if the test does not end it before. */
function endingOnce<S extends { drain(): Promise<void> }>(served: S): S {
  let drained: Promise<void> | undefined;
  const once = { ...served, drain: () => (drained ??= served.drain()) };
  ends.push(once.drain);
  return once;
}

async function dataNode(dataDir: string, supernode: string, advertised: Partial<DataNodeOptions> = {}): Promise<ServedDataNode> {
  const own = { zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const options = { host, port: 0, httpPort: 0, dataDir, supernodes: [supernode], ...own };
  return endingOnce(await serveDataNode({ runtime, ...options, ...advertised }));
}

function control(address: string) {
  const connection = new HttpControlDialer(runtime).connect(address);
  ends.push(() => connection.close());
  return connection;
}

/** On a busy machine DataNodes may answer too late for the first listings, which then say that they are incomplete. */
async function completeList(grpc: string): Promise<readonly ListEntry[]> {
  const connection = control(grpc);
  let entries: readonly ListEntry[] = [];
  await until(async () => {
    const listed = await connection.list(EVERYTHING);
    entries = listed.entries;
    return listed.incomplete === "";
  });
  return entries;
}

async function put(grpc: string, path: string, text: string): Promise<void> {
  const { map } = await control(grpc).getMap();
  const configuration = configurationOf(map, partitionOf(map, path));
  const home = nodeOf(map, configuration.sets[0]?.nodes[0] ?? 0);
  const dialer = new WebSocketSessionDialer(runtime, new HeardCounter(), () => ({
    clusterId: map.clusterId,
    node: 0,
    version: "",
  }));
  const content = Buffer.from(text);
  const version = {
    version: 0,
    tombstone: false,
    operation: { stamp: 1, random: "" },
    sizeBytes: content.length,
    modifiedAtMs: 1,
    writtenAtMs: 1,
    checksum: checksumOf(content),
    contentType: "",
    metadata: {},
    mode: 0,
    by: "test",
    extents: [],
    kind: Kind.FILE,
    modifiedNs: 0,
    headers: {},
  };
  const operation = { stamp: 1, random: runtime.random.hex(16) };
  const mutate = { path, operation, attempt: 1, budgetMs: 5_000, ack: 0, put: { version, content } };
  const answer = await dialer.session(home.grpc).call(configuration.number, { mutate }, 6_000);
  expect(answer.mutated?.outcome.refusal).toBe("");
  dialer.close();
}

test("a SuperNode admits real DataNodes, lists their files, and loses nothing in a restart", async () => {
  const dataDir = directory();
  const first = await superNode({ dataDir, quorum: parseQuorumSpec("n=3,w=2,r=2") });
  const nodes = await Promise.all([1, 2, 3].map(() => dataNode(directory(), first.grpc)));
  expect(nodes.map((node) => node.id).sort()).toEqual(["dn-1", "dn-2", "dn-3"]);
  for (let i = 0; i < 10; i++) {
    await put(first.grpc, `/d/f${i}`, "x".repeat(i));
    expect(await completeList(first.grpc)).toHaveLength(i + 1);
  }
  const connection = control(first.grpc);
  const status = await connection.status({ eventual: false });
  expect(status).toMatchObject({ clusterId: first.clusterId, state: "ok", files: 10, bytes: 45, alarms: [] });
  // A put returns when two of three replicas hold it. The third follows.
  await until(async () => (await connection.status({ eventual: false })).nodes.every((node) => node.files === 10));
  expect(await (await fetch(`http://${first.http}/metrics`)).text()).toContain("qdfs_files 10\n");
  expect((await fetch(`http://${first.http}/healthz`)).status).toBe(200);

  const port = Number(first.grpc.split(":")[1]);
  await first.drain();
  const second = await superNode({ dataDir, port }); // without --quorum, so it uses the stored one
  expect(second.clusterId).toBe(first.clusterId);
  const entries = await completeList(second.grpc);
  expect(entries).toHaveLength(10);
  expect(entries[9]).toMatchObject({
    path: "/d/f9",
    sizeBytes: 9,
    version: 1,
    checksum: checksumOf(Buffer.from("x".repeat(9))),
  });
});

test("a SuperNode that was started with a wrong directory does not list its files as those of the cluster before", async () => {
  const first = await superNode({ dataDir: directory(), quorum: parseQuorumSpec("n=1,w=1,r=1") });
  const node = await dataNode(directory(), first.grpc);
  await put(first.grpc, "/a", "text");
  await first.drain();
  await superNode({ dataDir: directory(), port: Number(first.grpc.split(":")[1]) });
  const client = await connect({ addresses: [node.grpc], cacheDir: null, absentMs: 0, runtime });
  ends.push(() => client.close());
  expect((await client.read("/a")).bytes).toEqual(Buffer.from("text"));
  expect(await refusal(Array.fromAsync(client.list("/")))).toMatch(
    new RegExp(`^CLUSTER_UNREACHABLE: no SuperNode answers .*not to ${first.clusterId}. Was it started with an empty or wrong`),
  );
});

test("the map has the addresses that servers advertise, not those on which they listen", async () => {
  const supernode = await superNode({ dataDir: directory(), advertise: "super.example:17000" });
  const addresses = { advertise: "node.example:17101", advertiseHttp: "node.example:17181" };
  await dataNode(directory(), supernode.grpc, addresses);
  const { map } = await control(supernode.grpc).getMap();
  expect(map.supernodes).toEqual(["super.example:17000"]);
  expect(map.nodes).toMatchObject([{ grpc: "node.example:17101", http: "node.example:17181" }]);
});

test("a SuperNode does not hide from DataNodes on other machines because somebody has forgotten --host", async () => {
  const dataDir = directory();
  const advertise = "10.0.0.9:7000";
  const first = await superNode({ dataDir, advertise });
  const elsewhere = { advertise: "10.0.0.1:7101", advertiseHttp: "10.0.0.1:7181" };
  await (await dataNode(directory(), first.grpc, elsewhere)).drain();
  await dataNode(directory(), first.grpc, elsewhere); // it replaces the other one, which has no address any more
  await first.drain();
  expect(await refusal(superNode({ dataDir }))).toStartWith("BAD_USAGE: the DataNodes are on other machines");
  expect(await codeFrom(superNode({ dataDir: directory(), recoverFrom: ["10.0.0.1:7101"] }))).toBe("BAD_USAGE");
  await superNode({ dataDir, advertise });
});

test("a DataNode that is not told where the SuperNode is finds it by what its directory knows", async () => {
  const supernode = await superNode({ dataDir: directory() });
  const dataDir = directory();
  const first = await dataNode(dataDir, supernode.grpc);
  await first.drain();
  const warnings: string[] = [];
  const log = { ...runtime.log, warn: (text: string) => void warnings.push(text) };
  const port = Number(first.grpc.split(":")[1]);
  const usual = `${host}:1`; // where nobody answers
  await dataNode(dataDir, usual, { port, isGuess: true, runtime: { ...runtime, log } });
  expect(warnings).toEqual([]);
});

test("a DataNode keeps the keys of its cluster when it is started with the token of another one", async () => {
  const [own, other] = await Promise.all([1, 2].map(() => superNode({ dataDir: directory(), secure: true })));
  const dataDir = directory();
  const node = await dataNode(dataDir, own?.founded?.join ?? "");
  await node.drain();
  const keys = () => readFileSync(join(dataDir, "keys.json"), "utf8");
  const before = keys();
  expect(await codeFrom(dataNode(dataDir, other?.founded?.join ?? ""))).toBe("ACCESS_DENIED");
  expect(keys()).toBe(before);
});

test("a map that somebody has forged with the old keys of a cluster does not outlive them", async () => {
  const [dataDir, nodeDir] = [directory(), directory()];
  const quorum = parseQuorumSpec("majority,n=1");
  const first = await superNode({ dataDir, quorum, secure: true });
  const node = await dataNode(nodeDir, first.founded?.join ?? "");
  const stolen = readServerKeys({ path: dataDir });
  if (stolen === undefined) throw new Error("the cluster is not secure");
  using thief = new Intruder(stolenFrom(dataDir));
  const { map } = await thief.server(node.grpc).getMap();
  await first.drain();
  const forged = signerOf(stolen)({ ...map, version: map.version + 1_000, accounts: [] });
  const { generation, version } = forged;
  await thief.ask(node.grpc, { map: { generation, version, map: mapCodec.encode(forged) } });
  expect((await thief.server(node.grpc).getMap()).map.version).toBe(version);
  await node.drain();
  rmSync(join(dataDir, "keys.json"));
  const second = await superNode({ dataDir, replaceKeys: true });
  const failure = await dataNode(nodeDir, second.founded?.join ?? "").catch(String);
  expect(failure).toContain("somebody who had old keys of this cluster has forged the cluster map");
});

test("a flag does not change the quorum of an existing cluster", async () => {
  const dataDir = directory();
  await (await superNode({ dataDir, quorum: parseQuorumSpec("majority,n=5") })).drain();
  // it may have been changed since this flag was written
  const second = await superNode({ dataDir, quorum: parseQuorumSpec("n=3,w=2,r=2") });
  const { map } = await control(second.grpc).getMap();
  expect(map.policy).toMatchObject({ n: 5, w: 3, r: 3, name: "majority" });
});

test("a port or a directory in use is refused, and the attempt leaves nothing behind", async () => {
  const dataDir = directory();
  const first = await superNode({ dataDir });
  const other = directory();
  const port = Number(first.grpc.split(":")[1]);
  expect(await codeFrom(superNode({ dataDir: other, port }))).toBe("ADDRESS_IN_USE");
  // The cluster has not been created yet, so its quorum can still be chosen.
  await superNode({ dataDir: other, quorum: parseQuorumSpec("majority,n=5") });
  expect(await codeFrom(superNode({ dataDir }))).toBe("DATA_DIR_LOCKED");
  expect(existsSync(join(dataDir, "map.db"))).toBe(true);
});

test("no server of an open cluster on loopback starts on another address, not even to become secure", async () => {
  const [superDir, nodeDir] = [directory(), directory()];
  const first = await superNode({ dataDir: superDir, quorum: parseQuorumSpec("n=1,w=1,r=1", 1) });
  await (await dataNode(nodeDir, first.grpc)).drain();
  // This machine does not have the address, so a start that is not refused fails in another way, and reaches no network.
  const beyond = { host: "192.0.2.1" };
  const refusal = "everybody could read and delete";
  for (const dir of [nodeDir, directory()]) await expect(dataNode(dir, first.grpc, beyond)).rejects.toThrow(refusal);
  await first.drain();
  await expect(dataNode(nodeDir, first.grpc, beyond)).rejects.toThrow(refusal);
  for (const becomeSecure of [false, true])
    await expect(superNode({ dataDir: superDir, ...beyond, becomeSecure })).rejects.toThrow(refusal);
  await expect(superNode({ dataDir: directory(), ...beyond, isInsecure: true })).rejects.toThrow("cannot listen on");
});
