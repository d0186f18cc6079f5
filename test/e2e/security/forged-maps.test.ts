/** What a compromised DataNode achieves by inventing a cluster map. All servers run in this process. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import { newMemberKey, publicPartOf } from "../../../src/core/access/keys.ts";
import { formatToken, tokenIn } from "../../../src/core/access/token.ts";
import { SCRUB_PERIOD_MS } from "../../../src/core/limits.ts";
import { mapCodec } from "../../../src/core/wire/codec.ts";
import { type ClusterMap, Want } from "../../../src/core/wire/generated/messages.ts";
import { type ServedDataNode, serveDataNode } from "../../../src/datanode/serve.ts";
import { type ServedSuperNode, serveSuperNode } from "../../../src/supernode/serve.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { credentialsIn, Intruder, stolenFrom } from "../../support/intruder.ts";
import { until } from "../../support/patience.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { forged, type Impostor, startImpostor } from "../impostor.ts";

const runtime = realRuntime("quiet");

let superNode: ServedSuperNode;
let nodes: ServedDataNode[];
/** In the place of dn-1. */
let impostor: Impostor;
let admin: Intruder;
let client: Client;
let before: ClusterMap;

beforeAll(async () => {
  superNode = await serveSuperNode({ ...(await served("sn")), secure: true });
  nodes = [await startNode("dn1"), await startNode("dn2"), await startNode("dn3")]; // the first one to join is dn-1
  const token = superNode.founded?.admin ?? "";
  admin = new Intruder(await credentialsIn(token));
  client = await connect({ addresses: [token], cacheDir: null });
  await client.put("/a", Buffer.from("genuine"));
  before = await mapOf(nodes[0]);
  await nodes[0]?.drain();
  if (nodes[0]) impostor = await startImpostor(nodes[0], forged(before));
});

afterAll(async () => {
  await client?.close();
  admin?.[Symbol.dispose]();
  impostor?.stop();
  for (const node of nodes?.slice(1) ?? []) await node.drain();
  await superNode?.drain();
});
const root = temporaryDirs()(); // removed when the servers have ended

/** With port 0, a server could get the address of one that has stopped, which the maps and tokens still name. */
async function served(name: string) {
  return { host: "127.0.0.1", port: await freePort(), httpPort: await freePort(), dataDir: join(root, name), runtime };
}

async function startNode(name: string): Promise<ServedDataNode> {
  const { founded, grpc } = superNode;
  const own = { zone: "", weight: 1, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  return await serveDataNode({ ...(await served(name)), ...own, supernodes: [founded?.join ?? grpc] });
}

async function mapOf(server: { readonly grpc: string } | undefined): Promise<ClusterMap> {
  return (await admin.server(server?.grpc ?? "").getMap()).map;
}

const namesIn = ({ accounts = [] }: ClusterMap) => accounts.map(({ name }) => name).sort();

test("other DataNodes do not adopt a forged map, whether they ask for it or are given it", async () => {
  const [, other] = nodes;
  const newer = { read: { path: "/a", want: Want.HEAD, version: 0 } };
  // It looks for a newer map before it refuses, sooner or later also at dn-1.
  await until(async () => {
    expect(await codeFrom(admin.ask(other?.grpc ?? "", newer, 1_000))).toBe("CONFIGURATION_STALE");
    const { raised } = await admin.server(superNode.grpc).status({ eventual: true });
    return raised.some(
      ({ node, alarm }) => node === 2 && alarm.kind === "forged" && alarm.words.join().startsWith("dn-1 has sent"),
    );
  });
  using thief = new Intruder(stolenFrom(join(root, "dn1")), 1);
  const { generation, version } = forged(before);
  for (const map of [forged(before), { ...before, version, accounts: [] }])
    expect(await codeFrom(thief.ask(other?.grpc ?? "", { map: { generation, version, map: mapCodec.encode(map) } }))).toBe(
      "BAD_REQUEST",
    );
  expect(namesIn(await mapOf(other))).toEqual(namesIn(before));
});

test("a client does not believe a forged map", async () => {
  const token = tokenIn([superNode.founded?.admin ?? ""]);
  if (token === undefined) throw new Error("the cluster is not secure");
  const addresses = [formatToken({ ...token, addresses: [nodes[0]?.grpc ?? ""] })];
  const failure = await connect({ addresses, cacheDir: null }).catch(String);
  expect(failure).toContain("the SuperNode has not signed it");
});

test("a genuine map reaches a DataNode through another one while no SuperNode runs, and an older one is ignored", async () => {
  await nodes[2]?.drain();
  const key = publicPartOf(newMemberKey());
  await client.addAccount({ name: "anna", key, role: "reader", prefixes: ["/"], untilMs: 0, madeAtMs: Date.now() });
  await superNode.drain();
  nodes[2] = await startNode("dn3");
  await until(async () => namesIn(await mapOf(nodes[2])).includes("anna"));
  using thief = new Intruder(stolenFrom(join(root, "dn1")), 1);
  const { generation, version } = before;
  await thief.ask(nodes[2].grpc, { map: { generation, version, map: mapCodec.encode(before) } });
  expect(namesIn(await mapOf(nodes[2]))).toContain("anna");
});

test("a new SuperNode recovers the genuine map, although the first DataNode that it asks has forged one", async () => {
  const recoverFrom = nodes.map(({ grpc }) => grpc);
  const { recoveryKey = "" } = superNode.founded ?? {};
  superNode = await serveSuperNode({ ...(await served("recovered")), recoverFrom, recoveryKey });
  const names = namesIn(await mapOf(superNode));
  expect(names).toContain("anna");
  expect(names).not.toContain("mallory");
  // The read needs dn-3, which has been restarted on another port. The map has that port only once dn-3 has joined again.
  await until(async () => (await mapOf(superNode)).nodes.some(({ grpc }) => grpc === nodes[2]?.grpc));
  expect(Buffer.from((await client.read("/a")).bytes).toString()).toBe("genuine");
});
