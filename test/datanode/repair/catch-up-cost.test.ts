/**
 * What it costs a DataNode to catch up: bytes between the nodes, and time. Three real DataNodes with SQLite talk over a network
 * in memory. All of them hold the same files, and some files are written while one node is away. Small by default. For other
 * sizes, and to print the figures:
 *
 *   QDFS_CATCH_UP_COST=FILES,WRITES bun test --timeout 600000 test/datanode/repair/catch-up-cost.test.ts
 */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { NODE_MIGRATIONS } from "../../../src/adapters/storage/datanode/node-schema.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { MemoryChunkFiles } from "../../../src/adapters/storage/memory/memory-chunk-files.ts";
import { Database, LARGE_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { MemoryBulkClient } from "../../../src/adapters/transport/memory/bulk.ts";
import { MemoryControlDialer } from "../../../src/adapters/transport/memory/control.ts";
import { type MemoryListener, MemoryNetwork } from "../../../src/adapters/transport/memory/network.ts";
import { MemorySessionDialer } from "../../../src/adapters/transport/memory/session.ts";
import { SessionBudget } from "../../../src/adapters/transport/session/budget.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import type { AcceptWrite } from "../../../src/core/datanode-ports.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { batchCodec, headCodec } from "../../../src/core/wire/codec.ts";
import type { AnswerBody, ClusterMap, RequestBody } from "../../../src/core/wire/generated/messages.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { DataNode } from "../../../src/datanode/datanode.ts";
import { Alarms } from "../../../src/datanode/health/alarms.ts";
import { SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { AntiEntropy } from "../../../src/datanode/repair/anti-entropy.ts";
import { RangeDigests } from "../../../src/datanode/repair/range-digests.ts";
import { ANYONE } from "../../client/fakes.ts";
import { joinRequest } from "../../supernode/scripted-cluster.ts";
import { LONG } from "../../support/long.ts";

const FLAG = process.env.QDFS_CATCH_UP_COST;
const [FILES = 0, WRITES = 0] = (FLAG ?? "5000,50").split(",").map(Number);
const NODES = [1, 2, 3];
const AWAY = 3;
const PARTITIONS = 1024;
const CONTENT = new Uint8Array(100);
const VERSION = {
  ...absentHead(0).current,
  version: 1,
  nextNode: 4,
  tombstone: false,
  sizeBytes: CONTENT.length,
  checksum: checksumOf(CONTENT),
};

const directory = mkdtempSync(join(tmpdir(), "qdfs-cost-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));
const databaseOf = (node: number): string => join(directory, `node-${node}.db`);
const diskOf = (node: number): string => `disk-${node}`;
const pathOf = (i: number): string => `/directory-${String(Math.floor(i / 1000)).padStart(4, "0")}/file-${i}`;

const MAP: ClusterMap = {
  clusterId: "cost",
  generation: 1,
  nextNode: 4,
  version: 1,
  policy: {
    n: 3,
    w: 2,
    r: 2,
    name: "majority",
    chunkSizeBytes: 4096,
    inlineLimitBytes: 1024,
    keepVersions: 10,
    tombstoneGraceMs: 0,
    orphanAgeMs: 0,
  },
  nodes: NODES.map((number) => ({
    number,
    grpc: `dn-${number}:1`,
    http: `dn-${number}:2`,
    zone: "",
    weight: 1,
    state: 0,
    diskId: diskOf(number),
  })),
  partitions: Array.from({ length: PARTITIONS }, () => ({ number: 1, sets: [{ nodes: NODES, w: 2, r: 2 }] })),
  supernodes: [],
  waitingFor: "",
};

function acceptOf(i: number): AcceptWrite {
  const random = i.toString(16).padStart(16, "0");
  const operation = { stamp: 1, random };
  const head = headCodec.encode({
    current: { ...VERSION, operation, writtenAtMs: 1_700_000_000_000, by: "cost" },
    history: [],
    window: [{ operation, refusal: "", version: 1 }],
    forgotten: 0,
  });
  return {
    path: pathOf(i),
    ballot: { configuration: 1, counter: 1, node: 1 },
    head,
    operationId: random,
    content: CONTENT,
    chosen: true,
  };
}

/** Puts the same files on every disk. Each node has already read the others' change logs to their ends. */
async function fill(): Promise<void> {
  const store = SqliteNodeStore.open(databaseOf(1), diskOf(1));
  for (let at = 0; at < FILES; at += 4096) {
    const accepts = Array.from({ length: Math.min(4096, FILES - at) }, (_, i) => acceptOf(at + i));
    await store.commit({ accepts, trims: [], chunks: [], droppedChunks: [] });
  }
  const cursors = NODES.map((node) => ({ diskId: diskOf(node), sequence: store.sequence }));
  // A disk without a time would coordinate no write while a DataNode is away (P59).
  await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], cursors, map: MAP, writtenAtMs: Date.now() });
  store.close();
  for (const node of NODES.slice(1)) {
    copyFileSync(databaseOf(1), databaseOf(node));
    const database = Database.open(databaseOf(node), {
      synchronous: "FULL",
      pageBytes: LARGE_PAGE_BYTES,
      migrations: NODE_MIGRATIONS,
    });
    database.transaction(() => database.prepare("UPDATE meta SET value = ? WHERE name = 'disk'").run(diskOf(node)), 65_536);
    database.close();
  }
}

if (LONG || FLAG !== undefined) beforeAll(fill);

const runtime = realRuntime("warn");
const network = new MemoryNetwork(
  runtime,
  () => 0,
  (place) => place.split(":")[0] ?? place,
);

function nodeOf(number: number): DataNode {
  const name = `dn-${number}`;
  const node: DataNode = new DataNode({
    runtime,
    store: SqliteNodeStore.open(databaseOf(number), diskOf(number)),
    files: new MemoryChunkFiles(),
    sessions: (counter, hello) => new MemorySessionDialer(network, name, runtime, counter, hello),
    bulk: new MemoryBulkClient(network, name, runtime),
    supernodes: new SuperNodes(runtime, new MemoryControlDialer(network, name, runtime), [], []),
    joined: joinRequest({ number, diskId: diskOf(number), grpc: `${name}:1` }),
    self: number,
    diskId: diskOf(number),
    map: MAP,
    version: "cost",
    capacityBytes: 1e12,
    scrubPeriodMs: Number.POSITIVE_INFINITY,
    onFatal: (error) => {
      throw error;
    },
  });
  return node;
}

const listeners: MemoryListener[] = [];

async function serve(node: DataNode, number: number): Promise<void> {
  await node.open();
  const sessions = { handler: node, hello: () => node.greeting(), counter: node.counter, budget: new SessionBudget() };
  listeners.push(network.listen(`dn-${number}:1`, { sessions, control: node }));
}

function write(node: DataNode, i: number): Promise<void> {
  const operation = { stamp: 1, random: (2 ** 40 + i).toString(16).padStart(16, "0") };
  const mutate = {
    path: pathOf(i),
    operation,
    attempt: 1,
    budgetMs: 10_000,
    ack: 0,
    put: { version: VERSION, content: CONTENT },
  };
  return new Promise((resolve, reject) => {
    const answer = ({ mutated, failure }: AnswerBody) => (mutated ? resolve() : reject(new Error(failure?.message)));
    node.request({ id: 1, configuration: 1, mutate }, answer, ANYONE);
  });
}

function say(figures: object): void {
  if (FLAG !== undefined) process.stdout.write(`${JSON.stringify(figures)}\n`);
}

function countOf(node: DataNode, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)`, "m").exec(node.metrics())?.[1]);
}

test.if(LONG)("a returning node copies data in proportion to what was written, not to what is stored", async () => {
  const nodes = [nodeOf(1), nodeOf(2)];
  await Promise.all(nodes.map((node, at) => serve(node, at + 1)));
  const [first] = nodes;
  if (first === undefined) throw new Error("no node");
  // The changed files are spread over all that are stored.
  const written = Array.from({ length: WRITES }, (_, k) => Math.floor((k * FILES) / WRITES));
  for (let at = 0; at < written.length; at += 256) await Promise.all(written.slice(at, at + 256).map((i) => write(first, i)));

  let sentBytes = 0;
  const encode = batchCodec.encode.bind(batchCodec);
  const spy = spyOn(batchCodec, "encode").mockImplementation((batch, sizeBytes) => {
    const bytes = encode(batch, sizeBytes);
    sentBytes += bytes.length;
    return bytes;
  });
  const back = nodeOf(AWAY);
  await serve(back, AWAY);
  const startedMs = performance.now();
  back.start();
  while (countOf(back, "qdfs_catch_up_taken_total") < WRITES || countOf(back, "qdfs_catch_up_behind") > 0) await Bun.sleep(10);
  const tookMs = performance.now() - startedMs;
  spy.mockRestore();
  say({ files: FILES, writes: WRITES, sentBytes, bytesPerWrite: Math.round(sentBytes / WRITES), tookMs: Math.round(tookMs) });
  expect(sentBytes / WRITES).toBeLessThan(4_000);
  for (const listener of listeners) listener.close();
  await Promise.all([...nodes, back].map((node) => node.stop()));
});

test.if(LONG || FLAG !== undefined)(
  "comparing everything costs a few bytes per thousand files, and a few kilobytes per difference",
  async () => {
    // One of the two loses some files.
    const stores = [
      SqliteNodeStore.open(databaseOf(1), diskOf(1)),
      SqliteNodeStore.open(databaseOf(AWAY), diskOf(AWAY)),
    ] as const;
    const [theirs, ours] = stores;
    const lost = [0.1, 0.5, 0.9].map((share) => pathOf(Math.floor(share * FILES)));
    await ours.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], dropped: lost });
    const fake = new FakeRuntime();
    const replica = { readBetweenCommits: async <T>(read: () => T) => read() };
    const part = { runtime: fake, replica };
    const peer = new RangeDigests({ isDoomed: () => false, ...part, store: theirs, maps: { map: MAP, self: 1 } });
    const maps = { map: MAP, self: AWAY };
    const found: string[] = [];
    let sentBytes = 0;
    const call = async (_: number, configuration: number, body: RequestBody) => {
      if (!body.compare) throw new Error("asked for something else");
      const answer = { id: 1, compared: await peer.answer(body.compare) };
      sentBytes += batchCodec.encode({ counter: 1, requests: [{ id: 1, configuration, ...body }] }).length;
      sentBytes += batchCodec.encode({ counter: 1, answers: [answer] }).length;
      return answer;
    };
    const entropy = new AntiEntropy({
      missedChunks: { take: () => false },
      runtime: fake,
      store: ours,
      maps,
      peers: { call },
      alarms: new Alarms(fake.log),
      workers: new Workers({ runtime: fake, hasClients: () => false, onFatal: (error) => Promise.reject(error) }),
      ranges: new RangeDigests({ isDoomed: () => false, ...part, store: ours, maps }),
      repair: {
        file: async ({ path }) => {
          found.push(path);
          return { kind: "lost", what: path, sizeBytes: 0 };
        },
        chunk: async () => ({ kind: "none", what: "", sizeBytes: 0 }),
      },
    });
    const before = process.cpuUsage();
    await fake.until(entropy.with(1), 1e9);
    const { user, system } = process.cpuUsage(before);
    say({
      compared: FILES,
      differences: lost.length,
      sentBytes,
      cpuUsPerFileOfBoth: Math.round((100 * (user + system)) / FILES) / 100,
    });
    expect(found.sort()).toEqual(lost.sort());
    expect(sentBytes).toBeLessThan(FILES / 10 + lost.length * 16_000);
    for (const store of stores) store.close();
  },
);
