/**
 * Damaged or missing data on one disk is restored from the other replicas. The scrub finds it, a reader does, or `qdfs repair`.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { checksumOf, warmUpChecksums } from "../../../src/core/base/checksum.ts";
import type { ChunkId } from "../../../src/core/base/ids.ts";
import { parseFilePath } from "../../../src/core/base/path.ts";
import { chunkPartitionOf, configurationOf, partitionOf } from "../../../src/core/cluster/map/map.ts";
import { CATCH_UP_GRACE_MS, QUORUM_TIMEOUT_MS } from "../../../src/core/limits.ts";
import { decodeHeld } from "../../../src/core/register/reader.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { COMPARE_PAUSE_MS } from "../../../src/datanode/repair/anti-entropy.ts";
import { SCRUB_PERIOD_MS } from "../../../src/verify/sim/data-host.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { ANYONE } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { type Member, MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const PATH = "/x";
const bytesOf = (text: string) => new TextEncoder().encode(text);
const big = (seed: number) => new Uint8Array(10_000).map((_, at) => (at * seed) % 251);

/** `repairedBy`: what finds bad copies. By default, both the scrub and comparisons do. */
async function made(repairedBy?: "scrub"): Promise<{ cluster: MemoryCluster; client: Client }> {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: LONG ? 64 : 4 }, 1, repairedBy);
  const client = await cluster.client();
  for (const text of ["one", "two", "three"]) await cluster.until(client.put(PATH, bytesOf(text)));
  cluster.runtime.advance(LONG ? SCRUB_PERIOD_MS + 2_000 : 2_000);
  return { cluster, client };
}

const randomsOf = ({ store }: Member): readonly string[] => store.rows.contents(PATH);
const contentsOf = (member: Member) =>
  randomsOf(member)
    .map((random) => Buffer.from(member.store.content(PATH, random) ?? []).toString())
    .sort();
const THREE = ["one", "three", "two"];

/** The disk loses the bytes of a version, as if they had never arrived. */
async function forget(cluster: MemoryCluster, { store }: Member, random: string): Promise<void> {
  if (!store.acceptedRow(PATH)?.held?.includes(random)) throw new Error("the file is missing");
  const { ballot = { configuration: 1, counter: 9e9, node: 1 } } = store.register(PATH) ?? {};
  const keep = randomsOf({ store } as Member).filter((each) => each !== random);
  await cluster.until(store.commit(writes({ trims: [{ path: PATH, ballot, keep }] })));
}

async function alarms(cluster: MemoryCluster, client: Client): Promise<readonly string[]> {
  cluster.runtime.advance(1_000); // a heartbeat
  return (await cluster.until(client.status())).alarms;
}

/** Removes a copy from all three disks while only dn-1 runs, and then starts the others. */
function expectAlarmOnlyWhenLost(cluster: MemoryCluster, remove: (member: Member) => void): void {
  const { members } = cluster;
  for (const number of [2, 3]) cluster.crash(number);
  for (const member of members) remove(member);
  cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
  expect(members[0].node.metrics()).toMatch(/^qdfs_unrepaired_copies 1$/m);
  expect(members[0].node.metrics()).not.toContain('qdfs_alarms{kind="corrupt"} 1');
  for (const number of [2, 3]) cluster.restart(number);
  cluster.runtime.advance(SCRUB_PERIOD_MS);
  expect(members[0].node.metrics()).toContain('qdfs_alarms{kind="corrupt"} 1');
}

describe("inline bytes", () => {
  test("that are damaged are found by the scrub and restored, in the current and in kept versions", async () => {
    const { cluster } = await made();
    for (const member of LONG ? cluster.members : [cluster.member(1)]) {
      for (const random of randomsOf(member)) expect(member.store.rows.flipBit(PATH, random, 1)).toBe(true);
      expect(contentsOf(member)).not.toEqual(THREE);
      cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
      expect(contentsOf(member)).toEqual(THREE);
    }
    expect(cluster.fatal).toEqual([]);
  });

  test.if(LONG)("that are missing are restored, and survive a restart", async () => {
    const { cluster, client } = await made();
    const [first] = randomsOf(cluster.member(2));
    await forget(cluster, cluster.member(2), first ?? "");
    expect(contentsOf(cluster.member(2))).toEqual(["three", "two"]);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect(contentsOf(cluster.member(2))).toEqual(THREE);
    cluster.crash(2);
    cluster.restart(2);
    expect(contentsOf(cluster.member(2))).toEqual(THREE);
    await cluster.until(client.put(PATH, bytesOf("four")));
    cluster.runtime.advance(2_000);
    await cluster.until(client.put(PATH, bytesOf("five")));
    cluster.runtime.advance(2_000);
    await cluster.until(client.put("/other", bytesOf("a commit for the trims to go with")));
    cluster.runtime.advance(2_000);
    expect(contentsOf(cluster.member(2))).not.toContain("one"); // dropped together with its version
  });

  test("that a reader finds damaged are repaired at once, without a scrub", async () => {
    const { cluster, client } = await made();
    for (const member of cluster.members.slice(0, 1))
      for (const random of randomsOf(member)) member.store.rows.flipBit(PATH, random, 0);
    for (let times = 0; times < 12; times++) {
      const { bytes } = await cluster.until(client.read(PATH));
      expect(new TextDecoder().decode(bytes)).toBe("three");
    }
    cluster.runtime.advance(1_500);
    expect(contentsOf(cluster.member(1))).toEqual(THREE);
  });

  test("that are dropped with their version while they are fetched are not damage", async () => {
    const { cluster, client } = await made("scrub");
    const member = cluster.member(2);
    const configuration = configurationOf(cluster.map, partitionOf(cluster.map, PATH));
    const kept = () => decodeHeld(member.store.register(PATH)?.head ?? new Uint8Array()).history;
    for (let delayMs = 0; delayMs < 1; delayMs += 0.1) {
      await forget(cluster, member, kept().at(-1)?.operation.random ?? "");
      const looked = new Promise<void>((resolve) => {
        cluster.runtime.timers.after(delayMs, async () => {
          const restored = await Array.fromAsync(member.node.repairs.reconciler.contents(PATH, configuration));
          const versions = kept().map(({ version }) => version);
          for (const { version } of restored) expect(versions).toContain(version.version);
          resolve();
        });
      });
      await cluster.until(Promise.all([client.put(PATH, bytesOf(`after ${delayMs}`)), looked]));
      cluster.runtime.advance(1_000);
    }
  });

  test("without a reachable good copy are an alarm until there is one", async () => {
    const { cluster, client } = await made();
    const [random = ""] = randomsOf(cluster.member(1));
    for (const number of [2, 3]) cluster.crash(number);
    cluster.member(1).store.rows.flipBit(PATH, random, 0);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect((await alarms(cluster, client)).join()).toContain("content of /x");
    expect(contentsOf(cluster.member(1))).not.toEqual(THREE);
    cluster.restart(2);
    cluster.runtime.advance(5_000);
    expect(contentsOf(cluster.member(1))).toEqual(THREE);
    expect((await alarms(cluster, client)).join()).not.toContain("content of /x");
  });

  test("that never arrived are no alarm while the others are away, but are one if nobody has them", async () => {
    const { cluster } = await made();
    const [oldest = ""] = randomsOf(cluster.member(1));
    expectAlarmOnlyWhenLost(cluster, ({ store }) => store.rows.loseContent(PATH, oldest));
  });

  test.if(LONG)("that do not fit on the disk are an alarm until there is room", async () => {
    const { cluster, client } = await made();
    const { store } = cluster.member(1);
    store.bytesMax = 1;
    store.rows.flipBit(PATH, randomsOf(cluster.member(1))[0] ?? "", 0);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect((await alarms(cluster, client)).join()).toContain("content of /x");
    store.bytesMax = Number.POSITIVE_INFINITY;
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect(contentsOf(cluster.member(1))).toEqual(THREE);
    expect(await alarms(cluster, client)).toEqual([]);
  });
});

test("status reports what a node found damaged and repaired, but not what had never arrived", async () => {
  const { cluster, client } = await made("scrub");
  const counts = async () => {
    await alarms(cluster, client);
    const { nodes } = await cluster.until(client.status());
    return nodes.map(({ badCopiesFound, badCopiesRepaired }) => [badCopiesFound, badCopiesRepaired]);
  };
  const [random = ""] = randomsOf(cluster.member(2));
  cluster.member(2).store.rows.flipBit(PATH, random, 0);
  cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
  expect(await counts()).toEqual([
    [0, 0],
    [1, 1],
    [0, 0],
  ]);
  // A write needs only W replicas, so one of them may have missed a version that others keep.
  const { history } = decodeHeld(cluster.member(1).store.register(PATH)?.head ?? new Uint8Array());
  await forget(cluster, cluster.member(1), history[0]?.operation.random ?? "");
  cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
  expect(contentsOf(cluster.member(1))).toEqual(THREE);
  expect((await counts())[0]).toEqual([0, 0]);
  cluster.crash(3);
  for (const text of ["four", "five"]) await cluster.until(client.put(PATH, bytesOf(text)));
  cluster.restart(3);
  cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
  expect(contentsOf(cluster.member(3))).toEqual(contentsOf(cluster.member(2)));
  expect((await counts())[2]).toEqual([0, 0]);
  expect(await alarms(cluster, client)).toEqual([]);
});

describe("chunks", () => {
  async function chunked(): Promise<{ cluster: MemoryCluster; client: Client; names: readonly ChunkId[] }> {
    const { cluster, client } = await made();
    await cluster.until(client.put("/big", big(7)));
    cluster.runtime.advance(2_000);
    return { cluster, client, names: cluster.member(1).files.names() };
  }
  const whole = ({ store, files }: Member, names: readonly ChunkId[]) =>
    names.every((name) => checksumOf(files.peek(name) ?? new Uint8Array(1)) === store.rowsOfChunk(name)[0]?.checksum);

  test("that are damaged or missing are found by the scrub and fetched again, and damaged ones go to quarantine", async () => {
    const { cluster, names } = await chunked();
    expect(names.length).toBeGreaterThan(2);
    const member = cluster.member(1);
    const [first = "", second = "", third = ""] = names;
    member.files.flipBit(first, 5);
    await member.files.remove(second);
    await cluster.until(member.store.commit(writes({ droppedChunks: [{ chunk: third, owner: "/big" }] })));
    expect(whole(member, names)).toBe(false);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect(whole(member, names)).toBe(true);
    expect([...member.files.quarantined()].sort()).toEqual([first, second].sort());
  });

  test("that never arrived are no alarm while the others are away, but are one if nobody has them", async () => {
    const { cluster, names } = await chunked();
    expectAlarmOnlyWhenLost(cluster, ({ store, files }) => {
      store.loseChunk(names[0]);
      void files.remove(names[0]);
    });
  });

  test("in quarantine are not confirmed, not even after a restart, and are replaced when a peer is back", async () => {
    const { cluster, client, names } = await chunked();
    for (const number of [2, 3]) cluster.crash(number);
    const [first = ""] = names;
    cluster.member(1).files.flipBit(first, 5);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    const [upload = "", index = ""] = first.split("-");
    const asked = { path: "/big", upload, indexes: [Number(index)], configurations: [1] };
    expect(cluster.member(1).node.chunks.missing(asked)).toEqual([Number(index)]);
    cluster.crash(1);
    cluster.restart(1);
    expect(cluster.member(1).node.chunks.missing(asked)).toEqual([Number(index)]);
    expect((await alarms(cluster, client)).join()).toContain(`chunk ${first}`);
    cluster.restart(2);
    cluster.runtime.advance(10_000);
    expect(whole(cluster.member(1), names)).toBe(true);
    expect((await alarms(cluster, client)).join()).not.toContain("chunk");
  });

  /** A bad copy that is queued until a peer is back. */
  async function waiting() {
    const { cluster, client, names } = await chunked();
    for (const number of [2, 3]) cluster.crash(number);
    const [first = ""] = names;
    const member = cluster.member(1);
    member.files.flipBit(first, 5);
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
    expect((await alarms(cluster, client)).join()).toContain(`chunk ${first}`);
    const back = () => {
      for (const number of [2, 3]) cluster.restart(number);
      cluster.runtime.advance(10_000);
    };
    return { cluster, client, names, first, row: { chunk: first, owner: "/big" }, member, back };
  }

  test("that are marked for deletion while they wait for a good copy are no longer an alarm, and are not fetched", async () => {
    const { cluster, client, names, first, row, member, back } = await waiting();
    await cluster.until(member.node.chunks.doom([row]));
    expect((await alarms(cluster, client)).join()).not.toContain("chunk");
    back();
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS); // the scrub does not fetch it either
    expect([whole(member, names), member.node.chunks.isDoomed(row)]).toEqual([false, true]);
    expect((await alarms(cluster, client)).join()).not.toContain("chunk");
    expect(await cluster.until(member.node.repairs.chunks.replaceNow(first))).toBe(true); // there is nothing to repair
    expect(whole(member, names)).toBe(false);
    expect(cluster.fatal).toEqual([]);
  });

  test("that lose this mark while their copy is damaged are an alarm again, and are fetched", async () => {
    const { cluster, client, names, first, row, member, back } = await waiting();
    await cluster.until(member.node.chunks.doom([row]));
    await cluster.until(member.node.chunks.spare([row]));
    expect((await alarms(cluster, client)).join()).toContain(`chunk ${first}`);
    back();
    expect(whole(member, names)).toBe(true);
    expect((await alarms(cluster, client)).join()).not.toContain("chunk");
  });
});

describe("heads", () => {
  async function replaceHead(cluster: MemoryCluster, member: Member, head: Uint8Array): Promise<void> {
    const current = member.store.current(PATH);
    const row = member.store.acceptedRow(PATH);
    if (current === undefined || row === undefined) throw new Error("the file is missing");
    const { ballot, content, chosen } = current;
    await cluster.until(
      member.store.commit(writes({ accepts: [{ path: PATH, ballot, head, operationId: row.operationId, content, chosen }] })),
    );
  }
  const headAt = ({ store }: Member) => Buffer.from(store.register(PATH)?.head ?? []).toString("hex");

  test("that can no longer be decoded are copied from the others at the same ballot", async () => {
    const { cluster, client } = await made();
    const good = headAt(cluster.member(3));
    await replaceHead(cluster, cluster.member(2), Uint8Array.of(255, 255, 255));
    cluster.runtime.advance(2 * SCRUB_PERIOD_MS + (LONG ? 5 : 2) * COMPARE_PAUSE_MS); // every replica compares again
    expect(await alarms(cluster, client)).toEqual([]);
    expect(headAt(cluster.member(2))).toBe(good);
    expect(contentsOf(cluster.member(2))).toEqual(THREE);
    expect(cluster.fatal).toEqual([]);
  });

  test("that differ from the others' remain an alarm while nobody or only one answers, until they are replaced", async () => {
    const { cluster, client } = await made("scrub");
    const good = headAt(cluster.member(3));
    const head = headCodec.decode(Buffer.from(good, "hex"));
    await replaceHead(cluster, cluster.member(2), headCodec.encode({ ...head, history: [] }));
    const { store } = cluster.member(2);
    store.bytesMax = 1; // no room for the good head
    await cluster.until(client.repair(PATH));
    for (const number of [1, 3]) cluster.crash(number);
    cluster.runtime.advance(10_000);
    expect((await alarms(cluster, client)).join()).toContain("head of /x");
    cluster.restart(3);
    cluster.runtime.advance(60_000);
    expect((await alarms(cluster, client)).join()).toContain("head of /x");
    store.bytesMax = Number.POSITIVE_INFINITY;
    cluster.restart(1);
    cluster.runtime.advance(40_000);
    expect(headAt(cluster.member(2))).toBe(good);
    expect(await alarms(cluster, client)).toEqual([]);
  });

  test("that fewer than W replicas have accepted are not learned as chosen (P6)", async () => {
    const cluster = new MemoryCluster({ n: 3, w: 3, r: 1 }, 1, "scrub");
    await cluster.until((await cluster.client()).put(PATH, bytesOf("one")));
    cluster.runtime.advance(2_000);
    cluster.crash(3);
    const { store } = cluster.member(1);
    const { head, ballot: last } = store.register(PATH);
    const [ballot, operationId] = [{ ...last, counter: last.counter + 1 }, decodeHeld(head).current.operation.random];
    const accept = { path: PATH, ballot, head, operationId, content: bytesOf("one"), chosen: false };
    await cluster.until(store.commit(writes({ accepts: [accept] })));
    cluster.crash(1);
    cluster.restart(1);
    cluster.runtime.advance(1_000);

    const behind = cluster.member(2);
    await cluster.until(behind.node.repairs.reconciler.takeFrom(1, PATH));
    expect(cluster.member(1).store.register(PATH)).toMatchObject({ ballot, chosen: false });
    expect(behind.store.register(PATH)).toMatchObject({ ballot: last });
  });

  test("that decode to a wrong value are outvoted in a repair", async () => {
    const { cluster, client } = await made();
    const good = headAt(cluster.member(3));
    const head = headCodec.decode(Buffer.from(good, "hex"));
    const other = headCodec.encode({ ...head, current: { ...head.current, contentType: "text/rotten" } });
    await replaceHead(cluster, cluster.member(2), other);
    const repairs = await cluster.until(client.repair(PATH));
    expect(repairs.map(({ node, findings }) => [node, findings.map(({ what, repaired }) => [what, repaired])])).toEqual([
      ["dn-1", []],
      ["dn-2", [["head", true]]],
      ["dn-3", []],
    ]);
    expect(headAt(cluster.member(2))).toBe(good);
  });
});

describe("when the replicas change", () => {
  test("chunks that now belong elsewhere are neither fetched nor reported missing", async () => {
    const cluster = new MemoryCluster({ n: 3, w: 3, r: 1, nodes: 4 });
    const client = await cluster.client();
    await cluster.until(client.put("/big", big(7)));
    cluster.runtime.advance(2_000);
    const names = new Set(cluster.members.flatMap(({ files }) => files.names()));
    for (const { node, store, files } of cluster.members) {
      for (const name of [...names].filter((each) => !files.names().includes(each))) {
        const row = cluster.members.flatMap((other) => other.store.rowsOfChunk(name))[0];
        if (row === undefined) throw new Error("no node holds the file");
        await cluster.until(node.repairs.chunks.want(row));
        await cluster.until(node.repairs.chunks.check(row, true));
        expect(store.rowsOfChunk(name)).toEqual([]);
      }
    }
    expect(await alarms(cluster, client)).toEqual([]);
  });

  test("a file whose bytes nobody sends is given up at its first version, so it can be requested again soon", async () => {
    const { cluster } = await made("scrub");
    const [one, ...others] = cluster.members;
    const { ballot } = one?.store.register(PATH) ?? {};
    if (one === undefined || ballot === undefined) throw new Error("the file is missing");
    for (const random of randomsOf(one)) await forget(cluster, one, random);
    for (const { proc } of others) cluster.network.setCut(one.proc.endpoint, proc.endpoint, true);
    const { clock } = cluster.runtime;
    const beganMs = clock.monotonicMs();
    const now = configurationOf(cluster.map, partitionOf(cluster.map, PATH));
    const completed = cluster.until(one.node.repairs.reconciler.complete({ path: PATH, ballot }, now));
    await expect(completed).rejects.toMatchObject({ code: "QUORUM_UNAVAILABLE" });
    expect(clock.monotonicMs() - beganMs).toBeLessThanOrEqual(others.length * QUORUM_TIMEOUT_MS + 100);
  });

  test("an empty file is complete without other replicas", async () => {
    const { cluster, client } = await made("scrub");
    await cluster.until(client.put(PATH, new Uint8Array(0)));
    await cluster.until(client.put(PATH, bytesOf("five")));
    cluster.runtime.advance(1_000);
    const [one, ...others] = cluster.members;
    const { ballot, head = new Uint8Array(0) } = one?.store.register(PATH) ?? {};
    if (one === undefined || ballot === undefined) throw new Error("the file is missing");
    await forget(cluster, one, decodeHeld(head).history[0]?.operation.random ?? "");
    for (const { proc } of others) cluster.network.setCut(one.proc.endpoint, proc.endpoint, true);
    const now = configurationOf(cluster.map, partitionOf(cluster.map, PATH));
    const completed = await cluster.until(one.node.repairs.reconciler.complete({ path: PATH, ballot }, now));
    expect(completed).toEqual({ sizeBytes: 0, lost: 0 });
  });

  test("a file is not complete for a configuration that is no longer in force", async () => {
    const { cluster } = await made();
    const { node, store } = cluster.member(1);
    const { ballot } = store.register(PATH) ?? {};
    if (ballot === undefined) throw new Error("the file is missing");
    const now = configurationOf(cluster.map, partitionOf(cluster.map, PATH));
    const complete = (number: number) =>
      cluster.until(node.repairs.reconciler.complete({ path: PATH, ballot }, { ...now, number }));
    expect(await complete(now.number)).toEqual({ sizeBytes: 0, lost: 0 });
    await expect(complete(now.number - 1)).rejects.toMatchObject({ code: "CONFIGURATION_STALE" });
  });
});

test.if(LONG)("an outdated value no longer counts as unrepaired once a write has replaced it", async () => {
  const { cluster, client } = await made("scrub");
  const member = cluster.member(3);
  await cluster.until(member.store.commit(writes({ dropped: [PATH] })));
  member.node.repairs.files.suspect(parseFilePath(PATH));
  cluster.runtime.advance(1.5 * CATCH_UP_GRACE_MS); // it has asked the others, and still waits in case the value is merely late
  for (const number of [1, 2]) cluster.crash(number);
  cluster.runtime.advance(CATCH_UP_GRACE_MS);
  expect(member.node.metrics()).toContain("\nqdfs_unrepaired_copies 1\n");
  for (const number of [1, 2]) cluster.restart(number);
  await cluster.until(client.put(PATH, bytesOf("four")));
  cluster.runtime.advance(2 * SCRUB_PERIOD_MS);
  expect(contentsOf(cluster.member(3))).toContain("four");
  expect(await alarms(cluster, client)).toEqual([]);
  expect(member.node.metrics()).toContain("\nqdfs_unrepaired_copies 0\n");
});

test("a repair finds and repairs every kind of damage to one file, reports it, and then has nothing left to do", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/big", big(3)));
  cluster.runtime.advance(2_000);
  const [random = ""] = randomsOf(cluster.member(1));
  cluster.member(1).store.rows.flipBit(PATH, random, 0);
  const [chunk = ""] = cluster.member(3).files.names();
  cluster.member(3).files.flipBit(chunk, 0);
  const summary = async (path: string) =>
    (await cluster.until(client.repair(path))).map(({ node, findings }) => [
      node,
      findings.map(({ what, repaired }) => `${what} ${repaired ? "repaired" : "not repaired"}`),
    ]);
  expect(await summary(PATH)).toEqual([
    ["dn-1", ["content repaired"]],
    ["dn-2", []],
    ["dn-3", []],
  ]);
  expect(await summary("/big")).toEqual([
    ["dn-1", []],
    ["dn-2", []],
    ["dn-3", ["chunk repaired"]],
  ]);
  for (const path of [PATH, "/big"]) expect((await summary(path)).every(([, findings]) => findings?.length === 0)).toBe(true);
});

test("a repair that met a write of the file still reads every chunk when it is repeated", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 }, 1, "comparing"); // without the scrub, which would find the chunk
  const client = await cluster.client();
  await cluster.until(client.put("/big", big(3)));
  cluster.runtime.advance(2_000);
  const { files, store } = cluster.member(3);
  const [chunk = ""] = files.names();
  files.flipBit(chunk, 0);
  const commit = store.commit.bind(store);
  store.commit = async (some) => {
    await new Promise<void>((resolve) => cluster.runtime.timers.after(1_000, resolve));
    await commit(some);
  };
  await cluster.until(client.put("/big", bytesOf("small")));
  await cluster.until(client.repair("/big"));
  store.commit = commit;
  expect(checksumOf(files.peek(chunk) ?? bytesOf(""))).not.toBe(store.rowsOfChunk(chunk)[0]?.checksum ?? "");
  cluster.runtime.advance(10_000);
  expect(checksumOf(files.peek(chunk) ?? bytesOf(""))).toBe(store.rowsOfChunk(chunk)[0]?.checksum ?? "");
});

test("the scrub resumes after a restart, and starts over when its period has passed", async () => {
  const { cluster, client } = await made();
  if (!LONG) cluster.runtime.advance(SCRUB_PERIOD_MS); // the first pass
  const report = async () => await cluster.until(client.scrub(1));
  const { pass } = await report();
  expect(pass).toBeGreaterThan(0);
  cluster.crash(1);
  cluster.restart(1);
  cluster.runtime.advance(100);
  expect((await report()).pass).toBe(pass);
  const forced = await cluster.until(client.scrub(1, { start: true }));
  expect(forced).toMatchObject({ pass: pass + 1, running: true, forced: true });
  cluster.runtime.advance(1_000);
  expect(await report()).toMatchObject({ pass: pass + 1, running: false, files: 1, contents: 3, found: 0, unrepaired: 0 });
  cluster.runtime.advance(SCRUB_PERIOD_MS + 1_000);
  expect((await report()).pass).toBe(pass + 2);
});

test("under constant client load the scrub pauses, but resumes early enough to end within its period", async () => {
  const { cluster, client } = await made();
  if (!LONG) cluster.runtime.advance(SCRUB_PERIOD_MS); // the first pass
  const { scrub } = cluster.member(1).node.repairs;
  const { pass } = scrub.state;
  const isUnderWay = () => scrub.state.pass === pass || scrub.state.finishedAtMs === 0;
  let wasPaused = false;
  cluster.runtime.advance(SCRUB_PERIOD_MS - 6_000);
  for (let reads = 0; isUnderWay() && reads < 3_000; reads += 1) {
    await cluster.until(client.stat(PATH));
    cluster.runtime.advance(8);
    wasPaused ||= scrub.isPaused;
  }
  expect([wasPaused, isUnderWay()]).toEqual([true, false]);
  // A large store needs half of the period from here on.
  expect(scrub.state.finishedAtMs - scrub.state.startedAtMs).toBeLessThan(SCRUB_PERIOD_MS / 2);
});

test("a second request for a chunk that is being fetched waits for the same copy", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/big", big(7)));
  cluster.runtime.advance(2_000);
  const [first, ...others] = cluster.members;
  const row = first?.store.chunksAfter("", 10)[0];
  if (first === undefined || row === undefined) throw new Error("the file has no chunks");
  await cluster.until(first.store.commit(writes({ droppedChunks: [row] })));
  let opened = 0;
  for (const { files } of others) {
    const blob = files.blob.bind(files);
    files.blob = (chunk) => {
      opened += 1;
      return blob(chunk);
    };
  }
  const partition = chunkPartitionOf(cluster.map, row.chunk);
  const of = { partition, number: cluster.map.partitions[partition]?.number ?? 0 };
  const take = () =>
    new Promise((resolve) => first.node.request({ id: 1, configuration: 0, take: { of, chunks: [row] } }, resolve, ANYONE));
  const taken = { taken: { missing: [], lost: [], sizeBytes: row.sizeBytes, verified: false, verifiedBytes: 0 } };
  expect(await cluster.until(Promise.all([take(), take()]))).toEqual([taken, taken]);
  expect(opened).toBe(1);
});
