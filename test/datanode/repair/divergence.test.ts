/** Data that a disk lost without the protocol noticing is found by comparing replicas, fetched again, and reported. */

import { describe, expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { roleForChunk } from "../../../src/core/register/holdings.ts";
import { Alarms } from "../../../src/datanode/health/alarms.ts";
import { AntiEntropyRepair } from "../../../src/datanode/reconciler/anti-entropy-repair.ts";
import { COMPARE_PAUSE_MS, REPAIR_RETRIES_MAX } from "../../../src/datanode/repair/anti-entropy.ts";
import { CatchUp } from "../../../src/datanode/repair/catch-up.ts";
import { ballot } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The member's disk loses something while its process is dead. Then there is time for one comparison. */
async function afterLoss(cluster: MemoryCluster, number: number, lose: () => void): Promise<void> {
  cluster.crash(number);
  lose();
  cluster.restart(number);
  cluster.runtime.advance(COMPARE_PAUSE_MS);
}

/** Long enough for every idle node to have read all change logs. */
const FOLLOWED_MS = 130_000;

/** Keeps the node's steady comparison among the files, as millions of them would. */
function delaySteadyComparison(cluster: MemoryCluster, number: number): void {
  spyOn(cluster.member(number).node.repairs.ranges, "nameAhead").mockImplementation(async () => {
    await sleep(cluster.runtime.timers, 10_000);
    return "/";
  });
}

describe("a replica that lost", () => {
  test("an accepted value that it had read in a peer's log learns it again, and raises an alarm", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", bytes("first")));
    await cluster.until(client.put("/a", bytes("second")));
    await cluster.until(client.put("/b", bytes("other")));
    cluster.runtime.advance(FOLLOWED_MS);
    const { store } = cluster.disk(2);
    const before = store.register("/a");
    await afterLoss(cluster, 2, () => store.rows.loseAccepted("/a"));
    expect(store.register("/a")?.ballot).toEqual(before?.ballot);
    expect(store.register("/a")?.head).toEqual(before?.head);
    const { findings } = cluster.member(2).node.repairs.antiEntropy;
    expect(findings.alarms()).toEqual([expect.stringContaining("the current version of /a")]);
    expect([findings.lost, findings.late, findings.damaged]).toEqual([1, 0, 0]);
    expect(cluster.member(2).node.metrics()).toContain("\nqdfs_divergences_total 1\n");
    const status = await cluster.until(cluster.superNode.status({ eventual: true }));
    expect(status.alarms.join("\n")).toContain("missing from this disk");
    await cluster.until(cluster.member(2).node.scrub({ start: true }));
    cluster.runtime.advance(2_000);
    expect((await cluster.until(cluster.superNode.status({ eventual: true }))).raised).toEqual([]);
    for (const other of [1, 3]) expect(cluster.member(other).node.repairs.antiEntropy.findings.alarms()).toEqual([]);
    expect(cluster.fatal).toEqual([]);
  });

  test("a value that was proposed together with others learns it again, with the bytes of all (P38)", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(Promise.all(["1", "2", "3"].map((text) => client.put("/a", bytes(text)))));
    cluster.runtime.advance(FOLLOWED_MS);
    const { store } = cluster.disk(2);
    const before = store.register("/a");
    await afterLoss(cluster, 2, () => store.rows.loseAccepted("/a"));
    expect(store.register("/a")?.head).toEqual(before?.head);
    expect(store.rows.contents("/a")).toHaveLength(3);
  });

  test.if(LONG)("everything about a deleted file gets the tombstone again, and nothing older", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", bytes("first")));
    await cluster.until(client.remove("/a"));
    cluster.runtime.advance(FOLLOWED_MS);
    const { store } = cluster.disk(3);
    const before = store.register("/a");
    await afterLoss(cluster, 3, () => store.rows.loseAccepted("/a"));
    expect(store.register("/a")?.ballot).toEqual(before?.ballot);
    expect(store.register("/a")?.head).toEqual(before?.head);
  });

  test("the bytes of an earlier version fetches them, without an alarm, because it may never have had them", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", bytes("first")));
    const { store } = cluster.disk(2);
    const [random = ""] = store.rows.contents("/a");
    await cluster.until(client.put("/a", bytes("second")));
    cluster.runtime.advance(1_000);
    expect(store.rows.contents("/a")).toHaveLength(2);
    await afterLoss(cluster, 2, () => store.rows.loseContent("/a", random));
    expect(store.content("/a", random)).toEqual(bytes("first"));
    const { findings } = cluster.member(2).node.repairs.antiEntropy;
    expect([findings.lost, findings.late]).toEqual([0, 1]);
    expect(findings.alarms()).toEqual([]);
  });

  test("a chunk copies it from another store, if a version still names it", async () => {
    await warmUpChecksums(8);
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", new Uint8Array(10_000).fill(7)));
    cluster.runtime.advance(1_000);
    const { store } = cluster.disk(2);
    const [row] = store.chunksAfter("", 1);
    expect(row).toBeDefined();
    const orphan = { chunk: "00000000000000ff-0", owner: "/a", sizeBytes: 5, checksum: "xxh3:0000000000000000" };
    await cluster.until(cluster.disk(1).store.commit({ accepts: [], trims: [], chunks: [orphan], droppedChunks: [] }));
    await afterLoss(cluster, 2, () => store.loseChunk(row?.chunk ?? ""));
    expect(store.rowsOfChunk(row?.chunk ?? "")).toEqual(row ? [row] : []);
    expect(store.rowsOfChunk(orphan.chunk)).toEqual([]);
  });
});

describe("while the steady comparison is busy with other files", () => {
  test.if(LONG).each([
    { failingMs: COMPARE_PAUSE_MS, isRepaired: true },
    { failingMs: 2 * REPAIR_RETRIES_MAX * COMPARE_PAUSE_MS, isRepaired: false },
  ])("a repair that has failed is retried a limited number of times: %j", async ({ failingMs, isRepaired }) => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/a", bytes("first")));
    cluster.runtime.advance(FOLLOWED_MS);
    const { store } = cluster.disk(2);
    const failing = spyOn(AntiEntropyRepair.prototype, "file").mockImplementation(async () => {
      throw new QdfsError("QUORUM_UNAVAILABLE", "not now");
    });
    try {
      cluster.crash(2);
      store.rows.loseAccepted("/a");
      cluster.restart(2);
      cluster.runtime.advanceUntil(() => failing.mock.calls.length > 0, COMPARE_PAUSE_MS);
      delaySteadyComparison(cluster, 2);
      cluster.runtime.advance(failingMs);
    } finally {
      failing.mockRestore();
    }
    expect(store.register("/a")).toBeUndefined();
    cluster.runtime.advance(2 * COMPARE_PAUSE_MS);
    expect(store.register("/a") !== undefined).toBe(isRepaired);
  });

  function missingChunks(cluster: MemoryCluster, number: number): string[] {
    const all = new Set(cluster.members.flatMap(({ store }) => store.chunksAfter("", 1_000).map(({ chunk }) => chunk)));
    const { store } = cluster.disk(number);
    return [...all].filter((id) => roleForChunk(cluster.map, number, id) === "serving" && store.rowsOfChunk(id).length === 0);
  }

  test.each([
    ...(LONG ? [["was cut off", 4, ["client", "dn-1:1", "dn-3:1", "dn-4:1"]]] : []),
    ["was left out by the writer", 3, ["client"]],
  ])("a DataNode that %s gets the chunks that it has missed", async (_, nodes, others) => {
    await warmUpChecksums(8);
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes }, 1, "comparing");
    const client = await cluster.client();
    delaySteadyComparison(cluster, 2);
    cluster.runtime.advance(1.5 * COMPARE_PAUSE_MS);
    for (const other of others) cluster.network.setCut("dn-2:1", other, true);
    for (let i = 0; i < 6; i += 1) await cluster.until(client.put(`/${i}`, new Uint8Array(10_000).fill(i + 1)));
    cluster.runtime.advance(10_000);
    for (const other of others) cluster.network.setCut("dn-2:1", other, false);
    cluster.runtime.advance(2 * COMPARE_PAUSE_MS);
    expect(missingChunks(cluster, 2)).toEqual([]);
    expect(cluster.member(2).node.repairs.antiEntropy.findings.late).toBeGreaterThan(0);
    expect(cluster.fatal).toEqual([]);
  });

  test.if(LONG)("the first comparison after a restart continues with a peer that was down", async () => {
    // Two replicas lose the value. With R = 2, its repair would depend on which replicas answer first.
    const cluster = new MemoryCluster({ n: 3, w: 2, r: 3 });
    const client = await cluster.client();
    await cluster.until(client.put("/a", bytes("first")));
    cluster.runtime.advance(FOLLOWED_MS);
    for (const number of [1, 3]) cluster.crash(number);
    for (const number of [1, 2]) cluster.disk(number).store.rows.loseAccepted("/a");
    cluster.restart(1);
    delaySteadyComparison(cluster, 1);
    cluster.member(2).node.repairs.antiEntropy.worker.stop();
    cluster.runtime.advance(COMPARE_PAUSE_MS);
    cluster.restart(3);
    cluster.runtime.advance(2 * COMPARE_PAUSE_MS);
    expect(cluster.member(1).node.repairs.antiEntropy.findings.lost).toBe(1);
  });
});

test("two heads at one ballot are an alarm on both sides, and neither side copies the other's", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/a", bytes("first")));
  cluster.runtime.advance(1_000);
  const { store } = cluster.disk(2);
  const held = store.register("/a");
  if (held === undefined) throw new Error("the file was not stored");
  cluster.crash(2);
  const head = held.head.map((byte, at) => (at === held.head.length - 1 ? byte ^ 1 : byte));
  const [random = ""] = store.rows.contents("/a");
  const accept = { path: "/a", ballot: held.ballot, head, operationId: random, content: bytes("first"), chosen: true };
  await cluster.until(store.commit({ accepts: [accept], trims: [], chunks: [], droppedChunks: [] }));
  cluster.restart(2);
  cluster.runtime.advance(3 * COMPARE_PAUSE_MS);
  for (const number of [1, 2, 3])
    expect(cluster.member(number).node.repairs.antiEntropy.findings.alarms()).toEqual([
      expect.stringContaining("different heads of /a"),
    ]);
  expect(Buffer.from(store.register("/a")?.head ?? "")).toEqual(Buffer.from(head));

  // The alarm ends soon after a repair, however long the steady comparison takes to reach the file again.
  delaySteadyComparison(cluster, 1);
  cluster.runtime.advance(2 * COMPARE_PAUSE_MS);
  const { findings } = cluster.member(1).node.repairs.antiEntropy;
  expect(findings.alarms()).toHaveLength(1);
  await cluster.until(client.put("/a", bytes("second")));
  cluster.runtime.advance(2 * COMPARE_PAUSE_MS);
  expect(findings.alarms()).toEqual([]);
});

test("a peer's log that ends before the point already read is read again from its beginning", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  cluster.crash(2);
  await cluster.until(client.put("/a", bytes("first")));
  const { store } = cluster.disk(2);
  const cursors = [1, 3].map((number) => ({ diskId: cluster.disk(number).diskId, sequence: 1_000 }));
  await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], cursors }));
  cluster.restart(2);
  cluster.runtime.advance(1_500); // before the first comparison
  expect(store.register("/a")).toBeDefined();
  expect(store.cursor(cluster.disk(1).diskId)).toBeLessThan(1_000);
});

test.each([
  ["lost", [[1, 2, 3]]],
  [
    "late",
    [
      [2, 3, 4],
      [1, 2, 3],
    ],
  ],
])("a value that a replica has read in a peer's log and lacks is %s if the sets are %j (P15)", async (kind, sets) => {
  const configuration = { number: 4, sets: sets.map((nodes) => ({ nodes, w: 2, r: 2 })) };
  const repair = new AntiEntropyRepair({
    maps: { self: 1, partitionOf: () => 0, configurationOf: () => configuration },
    replica: { accepted: () => ({ ballot: ABSENT }), erasureOf: () => ({ floor: ABSENT }) },
    reconciler: { complete: async () => ({ sizeBytes: 1 }) },
  });
  expect(await repair.file({ path: "/a", peer: 2, ballot: ballot(5), chosen: true, followed: true })).toMatchObject({ kind });
});

test("a write that a replica has merely missed is repaired without an alarm", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  cluster.crash(3);
  await cluster.until(client.put("/a", bytes("missed")));
  cluster.runtime.advance(1_000);
  using _backlog = spyOn(CatchUp.prototype, "with").mockImplementation(() => new Promise(() => {}));
  using raised = spyOn(Alarms.prototype, "raise");
  cluster.restart(3);
  expect(cluster.disk(3).store.register("/a")).toBeUndefined();
  cluster.member(3).node.repairs.files.suspect("/a"); // as a reader does
  cluster.runtime.advance(3_000);
  expect(cluster.disk(3).store.register("/a")).toBeDefined();
  expect(raised).not.toHaveBeenCalled();
});

test("a DataNode does not pass over a peer's log before it knows the first assignment of partitions", async () => {
  const written = [];
  const catchUp = new CatchUp({
    runtime: new FakeRuntime(),
    maps: { self: 1, map: { nodes: [{ number: 2, diskId: "two" }], partitions: [] } },
    peers: { call: async () => ({ changes: { diskId: "two", current: 5, through: 5, changes: [] } }) },
    store: { cursor: () => 0 },
    replica: { write: (writes) => written.push(writes) },
    freshness: { caughtUp: () => {} },
    workers: { add: () => ({ track: () => {}, advance: () => {} }) },
  });
  await catchUp.with(2);
  expect(written).toEqual([]);
});

test("files that cannot be fetched cause one warning a minute, which counts the others", async () => {
  const runtime = new FakeRuntime();
  using warn = spyOn(runtime.log, "warn");
  const changes = [1, 2, 3].map((sequence) => ({ path: `/${sequence}`, sequence, ballot: ballot(5), chosen: true }));
  const catchUp = new CatchUp({
    runtime,
    maps: { self: 1, map: { nodes: [{ number: 2, diskId: "two" }], partitions: [{ sets: [{ nodes: [1, 2] }] }] } },
    peers: { call: async () => ({ changes: { diskId: "two", current: 3, through: 3, changes } }) },
    store: { cursor: () => 0 },
    replica: { accepted: () => ({ ballot: ABSENT }) },
    reconciler: { takeFrom: () => Promise.reject(new QdfsError("NODE_SILENT", "dn-2 is slow")) },
    workers: { add: () => ({ track: () => {}, advance: () => {}, recordOrThrow: () => {} }) },
  });
  await catchUp.with(2);
  runtime.advance(60_000);
  await catchUp.with(2);
  expect(warn.mock.calls.map(([, fields]) => fields.omitted)).toEqual([undefined, 2]);
});
