/** Thin rows (P75 to P77, I16), in a simulated cluster without random faults. */

import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { isSettled } from "../../src/client/admin/goals.ts";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { codeOf, QdfsError } from "../../src/core/base/errors.ts";
import { configurationOf, partitionOf, replicasOf } from "../../src/core/cluster/map/map.ts";
import * as reedSolomon from "../../src/core/erasure/reed-solomon.ts";
import { piecesNeeded } from "../../src/core/erasure/row-shard.ts";
import { FREE_BYTES_MIN, LOW_SPACE_BYTES } from "../../src/core/limits.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { Peers } from "../../src/datanode/membership/peers.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const bytesOf = (seed: number) => Uint8Array.from({ length: 1_001 }, (_, at) => (at * 7 + (at >> 8) + seed) % 251);
const BYTES = bytesOf(0);
const FOUR = { n: 4, w: 3, r: 2, nodes: 4 };
const FIVE = { n: 5, w: 3, r: 3, nodes: 5 };
const NINE = { n: 9, w: 5, r: 5, nodes: 9 };

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const setCode = (k, m) => cluster.until(cluster.superNode.setStorage({ k, m, acceptRisk: true }));
const replicas = () => replicasOf(configurationOf(cluster.map, partitionOf(cluster.map, "/f")));
const rowOf = (node, path = "/f") => cluster.disk(node).store.rows.accepted(path);
const read = async (options = {}) => new Uint8Array((await cluster.until(client.read("/f", options))).bytes);
const put = (bytes = BYTES, path = "/f") => cluster.until(client.put(path, bytes));

async function start(shape = FOUR, m = shape.w - 1) {
  cluster = new MemoryCluster({ ...shape, partitions: 2 });
  if (m > 0) await setCode(2, m);
  cluster.runtime.advance(1_000);
  client = await cluster.client();
}

/** For each replica, how many pieces like its own give the current version: 1 if it is whole, 0 if it is missing or damaged. */
function forms(nodes = replicas()) {
  return nodes.map((node) => {
    const row = rowOf(node);
    return (row?.content && piecesNeeded(row.content, headCodec.decode(row.head).current)) || 0;
  });
}

function expectBecomes(k, withinMs = 30_000) {
  cluster.runtime.advanceUntil(() => forms().every((one) => one === k), withinMs);
  expect(forms()).toEqual(replicas().map(() => k));
}

async function startThin(shape = FOUR) {
  await start(shape);
  await put();
  expectBecomes(shape.n - shape.w + 1);
}

function damage(node) {
  expect(cluster.disk(node).store.rows.flipBit("/f", rowOf(node)?.operationId ?? "", 20)).toBe(true);
}

/** Makes a replica refuse to confirm its pieces, so that no other one thins. */
const withhold = (node) =>
  spyOn(cluster.member(node).node.repairs.thinner.checks, "answer").mockRejectedValue(new QdfsError("OVERLOADED", "not now"));

test.each([FOUR, FIVE, NINE])("with n=$n, each replica keeps one shard, and reads need no write without W-1", async (shape) => {
  await startThin(shape);
  const k = shape.n - shape.w + 1;
  expect(replicas().map((node) => rowOf(node)?.content?.length)).toEqual(replicas().map(() => 10 + Math.ceil(1_001 / k)));
  for (const node of replicas().slice(0, shape.w - 1)) cluster.crash(node);
  const [accepts, prepares] = [cluster.accepts.length, cluster.preparesServed];
  expect(await read()).toEqual(BYTES);
  expect(await read({ consistency: "eventual" })).toEqual(BYTES);
  expect([cluster.accepts.length, cluster.preparesServed]).toEqual([accepts, prepares]);
});

test("a read of a thin row takes one round trip, also for an old version", async () => {
  await startThin(FIVE);
  await put(bytesOf(1));
  expectBecomes(3);
  const requests = cluster.members.map(({ node }) => spyOn(node, "request"));
  expect([await read(), await read({ version: 1 })]).toEqual([bytesOf(1), BYTES]);
  expect(requests.flatMap(({ mock }) => mock.calls).filter(([request]) => request.fetch)).toEqual([]);
});

test("rows stay whole without a code, with a code that promises more than the quorum, and if they are tiny", async () => {
  for (const [m, bytes] of [
    [0, BYTES],
    [2, BYTES],
    [1, BYTES.slice(0, 100)],
  ] as const) {
    await start({ n: 3, w: 2, r: 2, nodes: 4 }, m);
    await put(bytes);
    cluster.runtime.advance(10_000);
    expect(forms()).toEqual([1, 1, 1]);
  }
});

test("no row is thinned while a replica lacks the version, and all are after its return, also across a restart", async () => {
  await start();
  cluster.crash(4);
  await put();
  cluster.runtime.advance(10_000);
  expect(forms([1, 2, 3, 4])).toEqual([1, 1, 1, 0]);
  cluster.crash(1);
  for (const node of [1, 4]) cluster.restart(node);
  expectBecomes(2, 15_000);
});

test("rows that have waited for a replica are thinned, although it was silent only for a moment", async () => {
  await start();
  const doubtful = spyOn(Peers.prototype, "doubtful");
  await put();
  doubtful.mockReturnValue(true);
  cluster.runtime.advance(4_200);
  doubtful.mockRestore();
  expect(forms()).toEqual([1, 1, 1, 1]);
  expectBecomes(2, 6_000);
});

test("no row is thinned while a replica does not answer the check", async () => {
  await start();
  withhold(4);
  await put();
  cluster.runtime.advance(10_000);
  expect(forms([1, 2, 3])).toEqual([1, 1, 1]);
});

test("the scrub restores the damaged head of an older version's row, which is thinned then", async () => {
  await start();
  await put();
  cluster.runtime.advance(100);
  const { store } = cluster.disk(1);
  const { head, operationId } = rowOf(1);
  expect(store.rows.damageHead("/f")).toBe(true);
  await put(BYTES.toReversed());
  const form = () => piecesNeeded(store.content("/f", operationId), headCodec.decode(head).current);
  cluster.runtime.advanceUntil(() => form() === 2, 30_000);
  expect(form()).toBe(2);
  expect(headCodec.decode(store.rows.find("/f", operationId).head).current.version).toBe(1);
  expect(await read({ version: 1 })).toEqual(BYTES);
});

test("the only intact copy is not thinned", async () => {
  await start();
  await put();
  cluster.runtime.advance(100);
  const repairs = [2, 3, 4].map((node) => spyOn(cluster.member(node).node.repairs.files, "suspect").mockReturnValue());
  for (const node of [2, 3, 4]) damage(node);
  cluster.runtime.advance(6_000);
  expect(forms([1])).toEqual([1]);
  for (const repair of repairs) repair.mockRestore();
  expectBecomes(2);
  expect(await read()).toEqual(BYTES);
});

test("a replica confirms a piece only for its own configuration and ballot, and only with the wanted k", async () => {
  await startThin();
  const { node } = cluster.member(1);
  const { ballot, head, operationId } = rowOf(1) ?? expect.unreachable();
  const { sizeBytes, checksum } = headCodec.decode(head).current;
  const configuration = configurationOf(cluster.map, partitionOf(cluster.map, "/f")).number;
  const piece = { path: "/f", configuration, ballot, random: operationId, sizeBytes, checksum };
  const missing = async (...pieces) => (await cluster.until(node.repairs.thinner.checks.answer({ pieces }))).missing;
  const others = [{ configuration: configuration + 1 }, { ballot: { ...ballot, counter: ballot.counter + 1 } }, { random: "0" }];
  expect(await missing(piece, ...others.map((other) => ({ ...piece, ...other })))).toEqual([1, 2, 3]);
  spyOn(node.repairs.reconciler, "makeWhole").mockResolvedValue();
  await setCode(0, 0);
  cluster.runtime.advance(11_000);
  expect(await missing(piece)).toEqual([0]);
});

test("a shard is not written after the replica has accepted another ballot", async () => {
  await start();
  withhold(4);
  await put();
  cluster.runtime.advance(100);
  const { ballot, head, operationId } = rowOf(1) ?? expect.unreachable();
  const write = {
    path: "/f",
    operationId,
    head,
    content: BYTES.slice(0, 9),
    thinsAt: { ...ballot, counter: ballot.counter - 1 },
  };
  await cluster.until(cluster.disk(1).store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], contents: [write] }));
  expect(forms([1])).toEqual([1]);
});

test("a damaged shard besides a missing replica is passed over by readers, and repaired", async () => {
  await startThin();
  const [first = 0, second = 0] = replicas();
  cluster.crash(first);
  damage(second);
  expect(await read()).toEqual(BYTES);
  cluster.member(second).node.repairs.scrub.force();
  cluster.runtime.advanceUntil(() => forms([second])[0] === 1, 10_000);
  expect(forms([second])).toEqual([1]);
  cluster.restart(first);
  expectBecomes(2);
});

test("copies, renames and restored versions have the content of thin rows, and become thin", async () => {
  await startThin();
  await cluster.until(client.copy("/f", "/g"));
  await put(bytesOf(1));
  expectBecomes(2);
  await cluster.until(client.restore("/f", 1));
  expectBecomes(2);
  expect(await read()).toEqual(BYTES);
  await cluster.until(client.move("/g", "/f"));
  expectBecomes(2);
  expect(await read()).toEqual(BYTES);
});

test("without the code, rows become whole again, and thin with it", async () => {
  await startThin();
  await setCode(0, 0);
  expectBecomes(1);
  await setCode(2, 2);
  expectBecomes(2);
});

test.each([
  { n: 3, w: 2, r: 2, k: 1 },
  { n: 4, w: 3, r: 2, k: 2 },
])("a change to n=$n and w=$w ends only when W replicas have an old version whole", async ({ k, ...quorum }) => {
  await startThin(FIVE);
  const { operationId } = rowOf(1) ?? expect.unreachable();
  await put(bytesOf(1));
  expectBecomes(3);
  await cluster.until(cluster.superNode.setQuorum({ ...quorum, name: "custom", dryRun: false }));
  const hasEnded = () => cluster.map.partitions.every(({ sets }) => sets.length === 1 && sets[0]?.nodes.length === quorum.n);
  const thinners = cluster.members.map(({ node }) => spyOn(node.repairs.reconciler, "makeWhole").mockResolvedValue());
  cluster.runtime.advanceUntil(hasEnded, 30_000);
  const whole = replicas().filter((node) => cluster.disk(node).store.content("/f", operationId)?.length === BYTES.length);
  expect([hasEnded(), whole.length >= quorum.w]).toEqual([true, true]);
  for (const thinner of thinners) thinner.mockRestore();
  expectBecomes(k);
  expect(await read({ version: 1 })).toEqual(BYTES);
});

test("two dead replicas are rebuilt from the two shards that are left", async () => {
  await startThin({ ...FOUR, nodes: 6 });
  const dead = replicas().slice(0, 2);
  for (const node of dead) cluster.crash(node);
  await declareDead(dead);
  expectBecomes(2);
  for (const node of replicas().slice(0, 2)) cluster.crash(node);
  expect(await read()).toEqual(BYTES);
});

test("an accepted loss of too many shards ends, and the file can be written again", async () => {
  await startThin({ ...FOUR, nodes: 7 });
  const dead = replicas().slice(0, 3);
  for (const node of dead) cluster.crash(node);
  await declareDead(dead, true);
  expect(await read().catch(codeOf)).toBe("CORRUPT");
  await put(bytesOf(1));
  expectBecomes(2);
});

test("the consent that is asked for says that old small files are lost, if they are", async () => {
  await startThin({ ...FOUR, nodes: 7 });
  const dead = replicas().slice(0, 3);
  for (const node of dead) cluster.crash(node);
  cluster.runtime.advance(15_000);
  const vacate = (nodes) => cluster.until(cluster.superNode.vacate({ nodes, dryRun: false, acceptLoss: false, cancel: false }));
  await expect(vacate(dead)).rejects.toThrow("have too few shards left, however old they are");
  cluster.restart(dead[2] ?? 0);
  cluster.runtime.advance(15_000);
  expect(await vacate(dead.slice(0, 2))).toEqual({ losing: 0, shardLoss: "" });
});

test("shards do not count as lost while a replica is silent", async () => {
  await startThin();
  for (const node of [2, 3, 4]) cluster.crash(node);
  const { node } = cluster.member(1);
  const { ballot, head } = rowOf(1) ?? expect.unreachable();
  const settled = { ballot: { ...ballot, counter: ballot.counter + 1 }, head };
  const learning = node.repairs.reconciler.learnSettled("/f", ballot.configuration, settled);
  expect(await cluster.until(learning).catch(codeOf)).toBe("QUORUM_UNAVAILABLE");
});

async function declareDead(nodes, acceptLoss = false) {
  cluster.runtime.advance(15_000);
  for (const node of nodes)
    await cluster.until(cluster.superNode.leave({ node, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss }));
  const hasEnded = () =>
    cluster.map.partitions.every(({ sets }) => sets.length === 1) && !nodes.some((node) => replicas().includes(node));
  cluster.runtime.advanceUntil(hasEnded, 60_000);
  expect(hasEnded()).toBe(true);
}

test("a full disk keeps its shard when the head changes", async () => {
  await startThin();
  cluster.disk(1).files.bytesMax = FREE_BYTES_MIN / 2;
  cluster.runtime.advance(1_000);
  await cluster.until(client.amend("/f", { version: 1, random: rowOf(1)?.operationId ?? "" }, { "cache-control": "no-cache" }));
  cluster.runtime.advance(100);
  expect(forms([1, 2, 3, 4])).toEqual([2, 1, 1, 1]);
  expect(rowOf(1)?.ballot).toEqual(rowOf(2)?.ballot);
});

test("many rows share their requests and commits, and nothing is written afterwards", async () => {
  await start();
  await cluster.until(
    Promise.all(["/f", ...Array.from({ length: 40 }, (_, at) => `/${at}`)].map((path) => client.put(path, BYTES))),
  );
  const { node, store } = cluster.member(1);
  const [checks, commits] = [spyOn(node.repairs.thinner.checks, "answer"), spyOn(store, "commit")];
  const writes = () => commits.mock.calls.filter(([{ contents, hints }]) => contents?.length || hints?.length).length;
  cluster.runtime.advance(8_000);
  expect([forms(), checks.mock.calls.length, writes()]).toEqual([[2, 2, 2, 2], 3, 2]);
  cluster.runtime.advance(30_000);
  expect([checks.mock.calls.length, writes()]).toEqual([3, 2]);
});

test("a change of the code is settled only when the rows have their new form, whatever is written meanwhile", async () => {
  await start(FIVE, 0);
  await put();
  const status = () => cluster.until(cluster.superNode.status({ eventual: true }));
  for (const [k, m, pieces] of [
    [2, 2, 3],
    [0, 0, 1],
  ]) {
    await setCode(k, m);
    let seconds = 0;
    for (; seconds < 40 && !isSettled(await status()); seconds += 1) {
      await put(BYTES, `/new-${k}-${seconds}`);
      cluster.runtime.advance(1_000);
    }
    expect([forms(), seconds < 40]).toEqual([replicas().map(() => pieces), true]);
  }
});

test("thin rows become copies only if those fit", async () => {
  await startThin(FIVE);
  const free = spyOn(cluster.member(1).files, "freeBytes").mockReturnValue(LOW_SPACE_BYTES);
  cluster.runtime.advance(1_000);
  await expect(setCode(0, 0)).rejects.toThrow("no room for copies: dn-1 needs");
  await expect(setCode(2, 3)).rejects.toThrow("no room for copies of small files: dn-1 needs");
  expect((await setCode(3, 2)).after.k).toBe(3);
  free.mockRestore();
  cluster.runtime.advance(1_000);
  expect((await setCode(0, 0)).after.k).toBe(0);
});

test("a replica keeps its whole bytes while its encoder is faulty", async () => {
  await start();
  const { interpolateShards } = reedSolomon;
  using faulty = spyOn(reedSolomon, "interpolateShards").mockImplementation((known, lacking) => {
    interpolateShards(known, lacking);
    for (const shard of lacking.values()) shard[100] ^= 4;
  });
  await put();
  cluster.runtime.advance(15_000);
  expect(forms([1, 2, 3, 4])).toEqual([2, 2, 1, 1]);
  faulty.mockRestore();
  expectBecomes(2, 120_000);
  for (const node of [1, 2]) cluster.crash(node);
  expect(await read()).toEqual(BYTES);
});
