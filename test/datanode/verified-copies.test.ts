/** A copy is given up only after those that stay have been read (P65), and a dead disk may be wiped only if nothing needs it. */
import { afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { drained, type Goal, inService, quorumInForce, replaced, stored, untilReached } from "../../src/client/admin/goals.ts";
import { untilSafeToWipe } from "../../src/client/admin/wipe-check.ts";
import type { Client } from "../../src/client/client.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import { isShardName } from "../../src/core/wire/stripe.ts";
import { Holders } from "../../src/datanode/chunks/shard-holders.ts";
import { CopyVerifier } from "../../src/datanode/migration/copy-verifier.ts";
import { LostChunks } from "../../src/datanode/migration/lost-chunks.ts";
import { Scrub } from "../../src/datanode/repair/scrub.ts";
import { LONG } from "../support/long.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const BYTES = Uint8Array.from({ length: 8 * 4096 }, (_, at) => (at * 7 + (at >> 8)) % 251);
const FILES = [["/large", BYTES], ...[1, 2, 3, 4].map((at) => [`/small${at}`, BYTES.slice(at, 100)])];
const [ONE, TWO, THREE] = [
  { n: 1, w: 1, r: 1 },
  { n: 2, w: 2, r: 1 },
  { n: 3, w: 2, r: 2 },
];

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => {
  mock.restore();
  expect(cluster.fatal).toEqual([]);
});

/** No periodic scrub finds the damage first. */
async function start(shape, code?) {
  spyOn(Scrub.prototype, "tick").mockImplementation(() => {});
  cluster = new MemoryCluster({ partitions: 8, ...shape });
  client = await cluster.client();
  for (const [path, bytes] of FILES) await cluster.until(client.put(path, bytes));
  cluster.runtime.advance(100);
  if (code === undefined) return;
  await cluster.until(client.setStorage({ dropCopiesAfterMs: 0, acceptRisk: true, ...code }));
  if (code.dropCopiesAfterMs) cluster.runtime.advance(8_000);
  else await outcomeOf(wait(stored()));
}

const status = () => client.status({ eventual: true });
const wait = (goal: Goal) => untilReached(goal, { status, runtime: cluster.runtime, onProgress: () => {}, onTrouble: () => {} });
const outcomeOf = (waiting) =>
  cluster.until(waiting).then(
    () => "done",
    ({ code, message }) => `${code}: ${message}`,
  );
const setQuorum = (quorum) => cluster.until(client.setQuorum({ ...quorum, name: "custom", dryRun: false }));
const leave = (node, step, acceptLoss = false) => cluster.until(client.leave({ node, step, dryRun: false, acceptLoss }));
const namesAt = (node) => cluster.disk(node).files.names();
const jointCount = () => cluster.map.partitions.filter(({ sets }) => sets.length > 1).length;
const isCopy = (name) => !isShardName(name);

async function lower(quorum = ONE) {
  await setQuorum(quorum);
  return await outcomeOf(wait(quorumInForce(quorum)));
}

function damageFiles(nodes, isChosen = (_name) => true) {
  for (const node of nodes) for (const name of namesAt(node).filter(isChosen)) cluster.disk(node).files.flipBit(name, 9);
}

function damageInline(nodes) {
  for (const { rows } of nodes.map((node) => cluster.disk(node).store))
    for (const path of rows.paths()) for (const operation of rows.contents(path)) rows.flipBit(path, operation, 9);
}

async function expectIntact() {
  for (const [path, bytes] of FILES) expect(await cluster.until(client.read(path)).catch(String)).toMatchObject({ bytes });
}

test.each(LONG ? [TWO, THREE] : [TWO])(
  "one copy instead of $n keeps intact chunks and inline bytes, whichever disk has them",
  async (quorum) => {
    await start(quorum);
    damageFiles([1]);
    damageInline([1]);
    expect(await lower()).toBe("done");
    await expectIntact();
  },
);

test("a chunk that only the leaving replica has in its index is kept", async () => {
  await start({ ...TWO, partitions: 32 });
  for (const { node } of cluster.members) node.repairs.antiEntropy.worker.stop();
  spyOn(cluster.disk(1).store, "chunksAfter").mockReturnValue([]);
  damageFiles([1]);
  expect(await lower()).toBe("done");
  await expectIntact();
});

test("the copies of full disks are verified, and only those that stay are read, once each", async () => {
  await start(TWO);
  const reads = cluster.members.map(({ files }) => spyOn(files, "read"));
  for (const { files } of cluster.members) files.bytesMax = 0;
  cluster.runtime.advance(2_000);
  expect(cluster.map.nodes.map(({ full }) => full)).toEqual([true, true]);
  expect(await lower()).toBe("done");
  expect(reads.flatMap((read) => read.mock.calls)).toHaveLength(8);
});

test("intact copies stay while a full disk cannot replace its damaged ones, and the change ends once it has room", async () => {
  await start(TWO);
  damageFiles([1]);
  cluster.disk(1).files.bytesMax = 0;
  await setQuorum(ONE);
  cluster.runtime.advance(10_000);
  expect(quorumInForce(ONE).obstacle(await cluster.until(status())).message).toMatch(/chunk .* of .large .*(room|space)/);
  await expectIntact();
  cluster.disk(1).files.bytesMax = Number.MAX_SAFE_INTEGER;
  expect(await lower()).toBe("done");
  await expectIntact();
});

test("a chunk without an intact copy is named, and holds up only its partition, across restarts, until it is purged", async () => {
  await start({ ...TWO, changingMax: 1 });
  const [chunk] = namesAt(1);
  damageFiles([1, 2], (name) => name === chunk);
  expect(await lower()).toMatch(new RegExp(`^CORRUPT: .*no replica has an intact copy of chunk ${chunk} of /large`));
  expect((await cluster.until(status())).rebalance).toMatchObject({ moving: 1, waiting: 0, lost: 1, verifiedBytes: 7 * 4096 });
  cluster.crashSuperNode();
  for (const node of [1, 2]) cluster.crash(node);
  cluster.restartSuperNode();
  for (const node of [1, 2]) cluster.restart(node);
  cluster.runtime.advance(8_000);
  expect((await cluster.until(status())).rebalance).toMatchObject({ moving: 1, lost: 1 });
  await cluster.until(client.remove("/large"));
  await cluster.until(client.purge("/large", { trash: true, olderMs: 0 }));
  expect(await lower()).toBe("done");
});

test("inline bytes without an intact copy keep their replicas", async () => {
  await start(TWO);
  damageInline([1, 2]);
  expect(await lower()).toMatch(/^CORRUPT: .*a version of \/small/);
});

test("a damaged chunk that no file needs holds up nothing", async () => {
  await start(TWO);
  const orphan = "00000000000000ff-0";
  for (const { node } of cluster.members)
    await cluster.until(node.chunks.putChunk(orphan, "/gone", once(BYTES), checksumOf(BYTES)));
  damageFiles([1, 2], (name) => name === orphan);
  expect(await lower()).toBe("done");
});

test("the lost chunks of a file share one read of its head", async () => {
  await start(TWO);
  const head = { current: await cluster.until(client.head("/large")), history: [] };
  const coordinator = { settledHead: mock(async () => head) };
  const lost = new LostChunks({ runtime: cluster.runtime, coordinator, chunkRepair: { want: async () => {} } });
  for (const chunk of ["00000000000000ff-0", "00000000000000ff-1", ...namesAt(1)])
    expect(await lost.report({ chunk, owner: "/large" })).toBe(namesAt(1).includes(chunk));
  expect(coordinator.settledHead).toHaveBeenCalledTimes(1);
});

test("a drain repairs the copies that stay before it ends", async () => {
  await start({ ...TWO, nodes: 3 });
  const moving = namesAt(3);
  const reads = spyOn(CopyVerifier.prototype, "isIntact");
  damageFiles([1, 2], (name) => moving.includes(name));
  await leave(3, LeaveStep.DRAIN);
  expect(await outcomeOf(wait(drained(3)))).toBe("done");
  expect(new Set(reads.mock.calls.map(([{ chunk }]) => chunk))).toEqual(new Set(moving));
  for (const node of [1, 3]) cluster.crash(node);
  await expectIntact();
});

/** Lets the replicas drop the copies that they keep beside their stripes. DataNode 1 is late with that. */
async function dropCopiesExceptAtFirst() {
  spyOn(cluster.member(1).node.stripes.steps, "take").mockResolvedValue();
  await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  cluster.runtime.advance(3_000);
}

test("the last copy beside damaged shards is not given up to a replica that has only the stripe", async () => {
  await start(THREE, { k: 2, m: 1, dropCopiesAfterMs: 3_600_000 });
  await dropCopiesExceptAtFirst();
  expect([1, 2, 3].map((node) => namesAt(node).filter(isCopy).length)).toEqual([8, 0, 0]);
  damageFiles([1, 2], isShardName);
  expect(await lower(ONE)).toBe("done");
  await expectIntact();
});

test("copies are not dropped for damaged shards if the first replica's copy is damaged, too", async () => {
  await start(THREE, { k: 2, m: 1, dropCopiesAfterMs: 3_600_000 });
  damageFiles([1, 2], isShardName);
  damageFiles([1], isCopy);
  await dropCopiesExceptAtFirst();
  await expectIntact();
});

test("a moved shard that is damaged at its new holder is sent again", async () => {
  await start({ ...THREE, nodes: 4 }, { k: 2, m: 1 });
  spyOn(CopyVerifier.prototype, "isIntact").mockResolvedValue(true);
  const moving = new Set(namesAt(4));
  const { send } = Holders.prototype;
  spyOn(Holders.prototype, "send").mockImplementation(async function (node, shard, bytes) {
    await send.call(this, node, shard, bytes);
    if (moving.delete(shard)) damageFiles([node], (name) => name === shard);
  });
  await leave(4, LeaveStep.DRAIN);
  expect(await outcomeOf(wait(drained(4)))).toBe("done");
  for (const node of [1, 4]) cluster.crash(node);
  await expectIntact();
});

test("a recovery does not wait for a stalled drain", async () => {
  await start({ nodes: 3, ...TWO });
  spyOn(CopyVerifier.prototype, "isIntact").mockReturnValue(new Promise(() => {}));
  await leave(3, LeaveStep.DRAIN);
  cluster.runtime.advance(8_000);
  const stalled = await cluster.until(status());
  expect(stalled.rebalance.moving).toBeGreaterThan(0);
  expect(inService().isReached(stalled)).toBe(true);
  const lacking = { ...stalled, quorums: [{ n: 1, w: 1, r: 1 }], rebalance: { moving: 1, waitsFor: ["dn-2"] } };
  expect(inService().isReached(lacking)).toBe(false);
  expect(inService().obstacle(lacking)?.code).toBe("CLUSTER_WAITING");
});

test("a recovery that lowers N is in service before any copy is verified", async () => {
  await start({ n: 3, w: 3, r: 1, changingMax: 1 });
  spyOn(CopyVerifier.prototype, "isIntact").mockReturnValue(new Promise(() => {}));
  cluster.crash(3);
  cluster.runtime.advance(8_000);
  await setQuorum(ONE);
  await leave(3, LeaveStep.REMOVE_DEAD, true);
  const beganMs = cluster.runtime.clock.monotonicMs();
  expect(await outcomeOf(wait(inService()))).toBe("done");
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(15_000);
  expect(jointCount()).toBeGreaterThan(0);
  await cluster.until(client.put("/new", BYTES));
});

/** Does what `qdfs remove --dead` does. `scrubs` counts the passes that it starts. */
async function removeDead(node, meanwhile = () => {}) {
  cluster.crash(node);
  cluster.runtime.advance(8_000);
  await meanwhile();
  const rebuild = { goal: replaced(node), dead: [node], before: cluster.map };
  await leave(node, LeaveStep.REMOVE_DEAD);
  let scrubs = 0;
  const scrub = (number, start) => {
    scrubs += Number(start);
    return client.scrub(number, { start });
  };
  const outcome = await outcomeOf(untilSafeToWipe({ runtime: cluster.runtime, wait, scrub, onProgress: () => {} }, rebuild));
  expect(jointCount()).toBe(0);
  return { outcome, scrubs };
}

test("a dead disk may be wiped without a scrub if the rebuild has repaired all damage", async () => {
  await start({ ...THREE, nodes: 4 });
  damageFiles([1]);
  damageInline([1]);
  expect(await removeDead(4)).toEqual({ outcome: "done", scrubs: 0 });
});

async function damageOldVersions() {
  damageInline([1, 2]);
  for (const [path, bytes] of FILES) await cluster.until(client.put(path, bytes));
}

test.each([
  ["chunk", () => damageFiles([1, 2])],
  ["content", damageOldVersions],
])("a dead disk with the last intact %s is removed, but may not be wiped", async (what, damage) => {
  await start({ ...TWO, nodes: 3 });
  await damage();
  expect((await removeDead(3)).outcome).toMatch(new RegExp(`^CORRUPT: .*last intact copy.*: ${what} `));
});

test.each([
  [[], /^done/],
  [[1], /^CORRUPT/],
])(
  "shards and copies that are not rebuilt are scrubbed before a dead disk may be wiped: damage at %j",
  async (nodes, expected) => {
    await start({ ...TWO, nodes: 3 }, { k: 2, m: 1 });
    damageFiles(nodes);
    expect((await removeDead(3)).outcome).toMatch(expected);
    await start(TWO);
    damageFiles(nodes);
    expect((await removeDead(2, () => setQuorum(ONE))).outcome).toMatch(expected);
  },
);

test("holders of shards that are slow to answer do not make the removal of a dead disk a loss", async () => {
  await start({ ...TWO, nodes: 3 }, { k: 2, m: 1 });
  cluster.crash(3);
  const isUp = spyOn(Holders.prototype, "isUp").mockImplementation((node) => node === 1);
  cluster.runtime.advance(12_000);
  const asking = client.vacate({ nodes: [3], acceptLoss: false, dryRun: true, cancel: false });
  cluster.runtime.advance(2_000);
  isUp.mockRestore();
  expect(await cluster.until(asking)).toMatchObject({ shardLoss: "" });
});
