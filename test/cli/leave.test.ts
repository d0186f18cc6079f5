/** What `drain`, `remove --dead`, `quorum set` and `storage set` wait for. */
import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { formatLacking, formatRebuilt, lackingFields, leaveProgress } from "../../src/cli/administration/leave.ts";
import { progressPrinter, waitFor } from "../../src/cli/administration/wait.ts";
import { Output } from "../../src/cli/output/output.ts";
import { drained, quorumInForce, replaced, restored, stored, untilReached } from "../../src/client/admin/goals.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { formatStorageStatus } from "../../src/core/views/storage.ts";
import type { StatusReply } from "../../src/core/wire/generated/messages.ts";
import { NodeState, Standing } from "../../src/core/wire/generated/messages.ts";
import { observationsOf } from "../core/doctor/fakes.ts";

/** dn-4 is being drained. */
function draining(partitions: number): StatusReply {
  const { status } = observationsOf({ statuses: { 4: { partitions } } });
  if (status === undefined) throw new Error("the SuperNode answers");
  const nodes = status.nodes.map((row) =>
    row.node.number === 4 ? { ...row, node: { ...row.node, standing: Standing.DRAINING } } : row,
  );
  return { ...status, nodes };
}

/** Answers with each of these in turn, and then with the last one. Resolves with the answer that ended the wait. */
async function endOf(goal, answers: (StatusReply | QdfsError)[]) {
  const runtime = new FakeRuntime();
  const status = async () => {
    const next = answers.length > 1 ? answers.shift() : answers[0];
    if (next instanceof QdfsError) throw next;
    return next;
  };
  return await runtime.until(untilReached(goal, { status, runtime, onProgress: () => {}, onTrouble: () => {} }));
}

const LEADERLESS = { supernodes: [{ number: 2, leads: false }] };
const CODED = { k: 2, m: 2, copyBytes: 0, shardBytes: 9, waitingBytes: 0, restoringBytes: 0, moving: 0, unreadable: 0 };
const REPORTED = { ...CODED, spares: [], waitsFor: [], collectingWaitsFor: [], current: true, ageMs: 0 };

test("a drain has begun, so its command goes on waiting while the SuperNode restarts", async () => {
  const done = draining(0);
  expect(await endOf(drained(4), [draining(5), new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode answers"), done])).toBe(done);
});

test("a replacement that stands still on a full store ends, and names the full disks", async () => {
  const rebalance = { moving: 1, waiting: 9, moved: 0, files: 0, chunks: 0, sizeBytes: 0, waitsFor: [] };
  const world = { nodes: 3, statuses: { 1: { directory: "/mnt/a" } }, status: { rebalance, quorums: [{ n: 2 }] } };
  const { status } = observationsOf({ ...world, full: [1] });
  await expect(endOf(restored([4]), [status])).rejects.toThrow("makes no progress: no room is left on dn-1 (h1:/mnt/a)");
  const done = { ...status, rebalance: null, quorums: [{ n: 3 }] };
  expect(await endOf(restored([4]), [...Array(400).fill(observationsOf(world).status), done])).toBe(done);
});

test("the old map of a SuperNode that does not lead neither cancels nor completes a change", async () => {
  const old = { ...observationsOf().status, ...LEADERLESS };
  const done = draining(0);
  expect(await endOf(drained(4), [old, done])).toBe(done);
  const inForce = { ...done, policy: { ...done.policy, w: 3, sinceMs: 1 } };
  expect(await endOf(quorumInForce(inForce.policy), [old, inForce])).toBe(inForce);
  expect(await endOf(stored({ k: 0, m: 0 }), [old, old, old, done])).toBe(done);
});

test("a dead DataNode is replaced when the copies and shards exist, not when it has left the map", async () => {
  const done = { ...observationsOf({ nodes: 3 }).status, quorums: [{ n: 3 }], storage: REPORTED };
  const unfinished = [
    { quorums: [{ n: 3 }, { n: 2 }] },
    { storage: { ...REPORTED, moving: 27 } },
    { nodes: done.nodes.map((row) => ({ ...row, catchingUp: 5 })) },
    { storage: { ...REPORTED, current: false } },
    { storage: null, nodes: done.nodes.map((row) => ({ ...row, mayHoldShards: true })) },
  ];
  for (const part of unfinished) expect(await endOf(replaced(4), [...Array(4).fill({ ...done, ...part }), done])).toBe(done);
});

test("a replacement does not wait for shards that a full disk cannot take, and names that disk", async () => {
  const { status } = observationsOf({ nodes: 3 });
  const nodes = status.nodes.map((row) => ({ ...row, node: { ...row.node, full: row.node.number === 2 } }));
  const storage = { ...REPORTED, moving: 7, spares: [0, 7] };
  const waitingFor = (names) => ({ ...status, nodes, quorums: [{ n: 3 }], storage: { ...storage, waitsFor: [names] } });
  const stuck = waitingFor("dn-1, dn-2");
  expect(await endOf(replaced(4), [...Array(4).fill(waitingFor("dn-1")), stuck])).toBe(stuck);
  expect(formatLacking(stuck)).toBe(
    ", but some files may lack a copy until dn-2 has room, and 7 chunks may still lack shards. Those that belong on dn-2 wait until there is room. `qdfs storage` shows the progress",
  );
});

test("shards that have no DataNode left are reported with a way out that needs no new disk", () => {
  const { status } = observationsOf({ nodes: 3 });
  const storage = { ...REPORTED, spares: [10], waitingPlaces: 2048 };
  expect(formatLacking({ ...status, storage })).toContain("until another DataNode joins, or `qdfs storage set auto` chooses");
});

test("a replacement whose copies are complete does not wait for a share that has no room", async () => {
  const moving = { ...observationsOf({ nodes: 3 }).status, quorums: [{ n: 3 }], rebalance: { waitsFor: [] } };
  const stuck = { ...moving, raised: [{ node: 3, alarm: { kind: "repair-waits" } }] };
  const short = { ...stuck, quorums: [{ n: 2 }] };
  expect(await endOf(restored([4]), [...Array(4).fill(moving), ...Array(4).fill(short), stuck])).toBe(stuck);
});

test("a rebuild does not claim that files with shards have all copies", () => {
  const { status } = observationsOf({ nodes: 3 });
  const withShards = (shardBytes) => formatRebuilt({ ...status, storage: { ...REPORTED, shardBytes } });
  expect(withShards(0)).toBe("every file has 3 copies");
  expect(withShards(1)).toBe("every file has 3 copies or is stored as shards");
});

test("a rebuild that has met damage does not claim that every file has its copies", () => {
  const { status } = observationsOf({ nodes: 3 });
  const withAlarm = (kind) => ({ ...status, raised: [1, 2].map((node) => ({ node, alarm: { kind, count: 2, words: [] } })) });
  const [harmless, damaged] = [withAlarm("low-space"), withAlarm("corrupt")];
  const fewShards = { ...status, storage: { ...REPORTED, unreadable: 1 } };
  expect(formatRebuilt(harmless)).toBe("every file has 3 copies");
  expect(formatRebuilt(damaged)).toStartWith("the rebuild has ended, but some copies are damaged");
  expect(formatRebuilt(fewShards)).toStartWith("the rebuild has ended, but 1 chunk cannot be read");
  expect(lackingFields(damaged)).toEqual({ chunksShortOfShards: 0, damagedCopies: 4, mayLackCopies: [] });
});

test.each([
  ["is full", { full: [3] }, "dn-3 has room"],
  ["is down", { dead: [2] }, "dn-2 is up"],
  ["has no room for repairs", { status: { raised: [{ node: 1, alarm: { kind: "repair-waits" } }] } }, "dn-1 has room"],
])("neither a rebuild nor the storage's state claims all copies while another disk %s", (_, world, until) => {
  const status = { ...observationsOf(world).status, storage: { ...REPORTED, settled: true } };
  expect(formatRebuilt(status)).toBe(`the rebuild has ended, but some files may lack a copy until ${until}`);
  expect(formatStorageStatus(status)[0]).toEndWith("nothing is left to convert");
});

test("a full disk without partitions lacks no copy", () => {
  const { status } = observationsOf({ full: [4], statuses: { 4: { partitions: 0 } } });
  expect(formatRebuilt(status)).toBe("every file has 3 copies");
  expect(formatStorageStatus({ ...status, storage: { ...REPORTED, settled: true } })[0]).toEndWith("all as it should be");
});

test("progress is printed at once in the beginning, and later less and less often", () => {
  const runtime = new FakeRuntime();
  const printed: number[] = [];
  const print = progressPrinter({ notice: (text) => void printed.push(Number(text)) }, runtime);
  for (let second = 0; second < 3_600; second++) {
    print(String(Math.min(second, 3_000)));
    runtime.advance(1_000);
  }
  expect(printed.slice(0, 6)).toEqual([0, 5, 10, 20, 40, 80]);
  if (!process.stderr.isTTY) expect(printed.slice(6)).toEqual([160, 320, 640, 1_280, 2_180, 3_000]);
  expect(printed.filter((second) => second === 3_000)).toHaveLength(1);
});

test("a command that waits for a chunk with too few shards names its file", async () => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  const notice = spyOn(output, "notice");
  const empty = draining(0);
  const stuck = {
    ...empty,
    nodes: empty.nodes.map((row) => ({ ...row, mayHoldShards: true, shards: 1, shardBytes: 9 })),
    storage: { ...REPORTED, moving: 1, unreadable: 1 },
  };
  const answers = [stuck, empty];
  const client = { status: async () => answers.shift(), examine: async () => ({ files: { fewShards: ["/films/a b"] } }) };
  await waitFor(client, output, drained(4), leaveProgress(4));
  expect(notice.mock.calls.join()).toMatch(
    /1 shard .* left\n {2}cannot be read: 1 chunk.*\n {2}\/films\/a b\n.*qdfs rm '\/films\/a b'/,
  );
});

test.concurrent.each([
  ["its holders are only slow", { unanswered: 1 }],
  ["it was counted before the newest map", { current: false }],
  ["its shards are back after the search", {}],
])("nobody is told to purge a chunk with too few shards if %s", async (_, report) => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  const notice = spyOn(output, "notice");
  const stuck = { ...draining(1), storage: { ...REPORTED, unreadable: 1, ...report } };
  const fewShards = Object.keys(report).length > 0 ? ["/a"] : [];
  const answers = [stuck];
  const client = {
    status: async () => answers.shift() ?? draining(0),
    examine: async () => ({ files: { fewShards, isAll: true } }),
  };
  await waitFor(client, output, drained(4), leaveProgress(4));
  expect(notice.mock.calls.join()).not.toContain("purge");
});

test("a command that waits while a DataNode is down says once which command ends the wait", async () => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  const notice = spyOn(output, "notice");
  const status = draining(1);
  const nodes = status.nodes.with(1, { ...status.nodes[1], node: { ...status.nodes[1].node, state: NodeState.DOWN } });
  const answers = [
    { ...status, nodes },
    { ...status, nodes },
  ];
  await waitFor({ status: async () => answers.shift() ?? draining(0) }, output, drained(4), leaveProgress(4));
  expect(notice.mock.calls.join().match(/qdfs remove --dead dn-\d/g)).toEqual(["qdfs remove --dead dn-2"]);
});

/** Waits for a drain that takes ten minutes, unless the command gives up. Resolves with the error, and the minutes. */
async function longDrain(statusAt: (nowMs: number) => object) {
  const runtime = new FakeRuntime();
  const [running, done, beganMs] = [draining(1), draining(0), runtime.clock.monotonicMs()];
  const elapsedMs = () => runtime.clock.monotonicMs() - beganMs;
  const status = async () => (elapsedMs() < 600_000 ? { ...running, ...statusAt(elapsedMs()) } : done);
  const waiting = untilReached(drained(4), { status, runtime, onProgress: () => {}, onTrouble: () => {} });
  const { exit, message } = await runtime.until(waiting, 700_000).catch((error) => error);
  return { exit, message, minutes: Math.round(elapsedMs() / 60_000) };
}

test.each([
  ["dn-2 is not up", { rebalance: { moving: 0, waitsFor: ["dn-2 is not up"] } }],
  ["shards wait for dn-2", { storage: { ...REPORTED, collectingWaitsFor: [2] } }],
  ["no SuperNode leads", LEADERLESS],
])("a drain that makes no progress fails with the reason: %s", async (reason, status) => {
  expect(await longDrain(() => status)).toEqual({ exit: 5, message: expect.stringContaining(reason), minutes: 2 });
});

test("a drain is awaited while other partitions make progress, and while nothing holds it up", async () => {
  const slow = (nowMs) => ({ rebalance: { moving: 2, chunks: Math.floor(nowMs / 100_000), waitsFor: ["dn-2 is not up"] } });
  expect(await longDrain(slow)).toEqual({ minutes: 10 });
  expect(await longDrain(() => ({ rebalance: { moving: 2, waitsFor: [] } }))).toEqual({ minutes: 10 });
});
