/** A coordinator that meets competitors, damage and missing answers. No client is in between, because its retries hide faults. */
import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { bucketName } from "../../src/core/base/register-name.ts";
import { FILE_QUEUE_MAX, HEAD_BYTES_MAX, QUORUM_TIMEOUT_MS } from "../../src/core/limits.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import type { Copy, Head, Mutate, Version } from "../../src/core/wire/generated/messages.ts";
import { Attempt } from "../../src/datanode/coordinator/attempt.ts";
import { ContentSource } from "../../src/datanode/coordinator/content-source.ts";
import { Coordinator } from "../../src/datanode/coordinator/coordinator.ts";
import { FileQueues } from "../../src/datanode/coordinator/file-queue.ts";
import { Rounds } from "../../src/datanode/coordinator/rounds.ts";
import { ANYONE, testMap, testVersion } from "../client/fakes.ts";
import { codeFrom } from "../support/refusal.ts";
import { answerInstead, collectingCluster, SMALL } from "./garbage/collecting-cluster.ts";

const PATH = "/bucket/file";
const BUDGET_MS = 2 * QUORUM_TIMEOUT_MS;

const numbersIn = ({ current, history }: Head): number[] => [current, ...history].map(({ version }) => version);

/** Three replicas that hold versions 1 and 2 of PATH, and the coordinator of dn-1. */
async function startCluster(shape = {}) {
  using assembled = spyOn(Coordinator.prototype, "onRestored");
  const { cluster, client, until, skip } = await collectingCluster({ n: 3, w: 2, r: 2, ...shape });
  const coordinator: Coordinator = assembled.mock.contexts[0];
  let stamp = 1_000;
  const mutate = (change: Partial<Mutate>) => {
    stamp += 1;
    const operation = { stamp, random: `${stamp}`.padStart(16, "0") };
    return until(coordinator.mutate({ path: PATH, operation, attempt: 1, budgetMs: BUDGET_MS, ack: 0, ...change }));
  };
  const put = (change: Partial<Mutate> = {}, content: Uint8Array = SMALL) =>
    mutate({ put: { version: testVersion(0, content), content }, ...change });
  const [{ version: first }, { version: second }] = [await put(), await put()];
  cluster.runtime.advance(100);
  return {
    cluster,
    client,
    until,
    skip,
    coordinator,
    first,
    second,
    mutate,
    put,
    copy: ({ version, operation: { random } }: Version, more: Partial<Copy> = {}) =>
      mutate({ path: "/copy", copy: { from: PATH, version, random, writtenAtMs: 1, by: "", ...more } }),
    settle: () => until(coordinator.settle(PATH, BUDGET_MS)),
    settleAnew: () => until(coordinator.settleAnew(PATH, BUDGET_MS)),
    dropVersions: () => until(coordinator.dropVersions(PATH, ({ history }) => history, BUDGET_MS)),
    readHead: () => until(coordinator.settledHead(PATH, "settle")),
  };
}

test.each([
  ["put", [3, 2, 1]],
  ["settle", [2, 1]],
  ["settleAnew", [2, 1]],
  ["dropVersions", [2]],
])("%s begins again when its ballot is refused", async (operation, numbers) => {
  const bench = await startCluster();
  let prepares = 0;
  using _ = answerInstead(({ prepare }) => (prepare && ++prepares <= 3 ? { refused: { floor: prepare.ballot } } : undefined));
  const [{ status }] = await Promise.allSettled([bench[operation]()]);
  expect(status).toBe("fulfilled");
  expect(prepares).toBeGreaterThan(3);
  expect(numbersIn(await bench.readHead())).toEqual(numbers);
});

test.each([
  ["put", "3,2,1"],
  ["dropVersions", "2"],
])("%s settles a head that only one replica holds before it proposes the next (P6)", async (operation, next) => {
  const bench = await startCluster();
  const { accepts } = bench.cluster;
  const last = accepts.at(-1);
  const accept = { ...last, ballot: { ...last.ballot, counter: last.ballot.counter + 100, node: 3 }, base: null, next: 0 };
  const { node } = bench.cluster.member(1);
  await bench.until(new Promise((answer) => node.request({ id: 1, configuration: 1, accept }, answer, { ...ANYONE, node: 3 })));
  accepts.length = 0;
  await bench[operation]();
  expect([...new Set(accepts.map(({ head }) => numbersIn(headCodec.decode(head)).join()))]).toEqual(["2,1", next]);
});

test.each([
  ["put", "OUTCOME_UNKNOWN"],
  ["settleAnew", "QUORUM_UNAVAILABLE"],
  ["dropVersions", "QUORUM_UNAVAILABLE"],
])("%s reports %s if no accept is answered", async (operation, code) => {
  const bench = await startCluster();
  using _ = answerInstead(({ accept }) => accept && Promise.reject(new QdfsError("NODE_SILENT", "no answer")));
  expect(await codeFrom(bench[operation]())).toBe(code);
});

test("a put changes nothing if its acknowledgements are out of reach, or its head is too large", async () => {
  const { cluster, put, readHead } = await startCluster();
  const version = testVersion(0, SMALL, { by: "x".repeat(HEAD_BYTES_MAX) });
  expect(await codeFrom(put({ put: { version, content: SMALL } }))).toBe("BAD_REQUEST");
  expect(await codeFrom(put({ ack: 4 }))).toBe("BAD_USAGE");
  cluster.crash(3);
  cluster.runtime.advance(100);
  expect(await codeFrom(put({ ack: 3 }))).toBe("QUORUM_UNAVAILABLE");
  expect(numbersIn(await readHead())).toEqual([2, 1]);
  expect(await put({ ack: 2 })).toMatchObject({ acks: 2 });
});

test("a refusal of a repeated attempt also holds for the first attempt that arrives late (P13)", async () => {
  const { mutate, put } = await startCluster();
  const create = { operation: { stamp: 2_000, random: "f".repeat(16) }, precondition: { absent: true, version: 0, random: "" } };
  const { refusal } = (await put({ ...create, attempt: 2 })).outcome;
  expect(refusal).not.toBe("");
  await mutate({ remove: { writtenAtMs: 1, by: "" } });
  expect((await put(create)).outcome.refusal).toBe(refusal);
});

test("damage on the coordinator's replica does not spread to a copy", async () => {
  const { cluster, client, until, copy, second } = await startCluster();
  expect(cluster.disk(1).store.rows.flipBit(PATH, second.operation.random, 1)).toBe(true);
  await copy(second);
  expect(cluster.accepts.findLast(({ path }) => path === "/copy").content.toHex()).toBe(SMALL.toHex());
  expect((await until(client.read("/copy"))).bytes.toHex()).toBe(SMALL.toHex());
});

test("a version is restored from another replica if the coordinator's database cannot read it", async () => {
  const { cluster, client, until } = await startCluster();
  const [home] = cluster.map.partitions[0].sets[0].nodes;
  using content = spyOn(cluster.disk(home).store, "content").mockImplementation(() => {
    throw new QdfsError("DATA_DIR_UNUSABLE", "the database is damaged");
  });
  expect(await codeFrom(until(client.restore(PATH, 1)))).toBeUndefined();
  expect(content).toHaveBeenCalled();
  expect(cluster.accepts.at(-1).content.toHex()).toBe(SMALL.toHex());
});

test("the error of an unreadable database is reported if no other replica has the content", async () => {
  const { cluster, client, until } = await startCluster({ n: 1, w: 1, r: 1 });
  using _ = spyOn(cluster.disk(1).store, "content").mockImplementation(() => {
    throw new QdfsError("DATA_DIR_UNUSABLE", "the database is damaged");
  });
  expect(await codeFrom(until(client.restore(PATH, 1)))).toBe("DATA_DIR_UNUSABLE");
});

test("only the very version that was named is copied, and only the current one is moved", async () => {
  const { copy, first, second } = await startCluster();
  expect(await codeFrom(copy({ ...second, operation: first.operation }))).toBe("NOT_FOUND");
  expect(await codeFrom(copy(first, { move: { claim: "" } }))).toBe("NOT_FOUND");
  expect(await codeFrom(copy(first))).toBeUndefined();
  expect(await codeFrom(copy(second, { move: { claim: "" } }))).toBeUndefined();
});

test.each([
  ["unreadable", "{", "QUORUM_UNAVAILABLE", [5, 4, 3, 2, 1]],
  ["readable", "{}", undefined, [5, 4, 3]],
])("versions go only if the settings of their bucket are known: %s", async (_, settings, code, numbers) => {
  const { coordinator, until, mutate, put, readHead, second } = await startCluster();
  await put({ path: bucketName("/bucket") }, Buffer.from(settings));
  coordinator.buckets.uncache("");
  for (let count = 0; count < 3; count += 1) await put();
  expect(await codeFrom(until(coordinator.keeps(PATH, await readHead())))).toBe(code);
  expect(await codeFrom(mutate({ discard: { version: 2, random: second.operation.random, sparesWindow: true } }))).toBe(code);
  expect(numbersIn(await readHead())).toEqual(numbers);
});

test("an editor takes back only its own versions, and only for a short time", async () => {
  const { skip, mutate, put, readHead } = await startCluster();
  const putBy = async (by: string, content = SMALL) => {
    await put({ put: { version: { ...testVersion(0, content), by }, content } });
    const { version, operation } = (await readHead()).current;
    const discard = { version, random: operation.random, takesBack: true, editor: "job" };
    return async () => (await mutate({ discard })).outcome.refusal;
  };
  const [old, empty] = [await putBy("job"), await putBy("job", new Uint8Array(0))];
  skip(11 * 60_000);
  const [foreign, fresh] = [await putBy("anna"), await putBy("job")];
  expect([await old(), await foreign(), await empty(), await fresh()]).toEqual(["ACCESS_DENIED", "ACCESS_DENIED", "", ""]);
});

test("the settings of a bucket that is being deleted delete nothing", async () => {
  const { cluster, coordinator, until, put } = await startCluster();
  const lifecycle = [{ id: "all", prefix: "", tags: {}, expireAfterMs: 1 }];
  const storeAndRead = async (bucket: string, deletingSinceMs?: number) => {
    await put({ path: bucketName(bucket) }, Buffer.from(JSON.stringify({ lifecycle, hasNoTrash: true, deletingSinceMs })));
    return await until(coordinator.buckets.require(bucket));
  };
  expect(await storeAndRead("/stays")).toMatchObject({ rules: lifecycle, hasNoTrash: true });
  expect(await storeAndRead("/goes", cluster.runtime.clock.wallMs())).toMatchObject({ rules: [], hasNoTrash: false });
});

const FETCHES = {
  intact: async () => ({ fetched: { held: true, content: SMALL } }),
  damaged: async () => ({ fetched: { held: true, content: Uint8Array.of(0, 1, 0) } }),
  missing: async () => ({ fetched: { held: false, content: new Uint8Array(0) } }),
  failing: () => Promise.reject(new QdfsError("CORRUPT", "cannot be read")),
};

test.each([
  ["damaged", "intact", { bytes: SMALL }],
  ["failing", "intact", { bytes: SMALL }],
  ["damaged", "missing", { lost: true }],
  ["failing", "missing", { lost: false }],
])("content is taken only if intact, and is lost only if all others say so: %s and %s", async (second, third, expected) => {
  const call = (node: number) => FETCHES[["failing", second, third][node - 1]]();
  const source = new ContentSource({ content: () => undefined }, { self: 1, inOrder: (nodes) => nodes, call });
  expect(await source.find(PATH, testMap().partitions[0], testVersion(1, SMALL))).toMatchObject(expected);
});

test("the error for lost content says what each replica holds, also the one that asks", async () => {
  const call = (node: number) => (node === 2 ? FETCHES.damaged() : FETCHES.missing());
  const source = new ContentSource({ content: () => undefined }, { self: 1, inOrder: (nodes) => nodes, call });
  const { error } = await source.find(PATH, testMap().partitions[0], testVersion(1, SMALL));
  expect(error.message).toContain("(dn-1: has no intact copy; dn-2: holds damaged bytes; dn-3: does not hold the bytes)");
});

test.each([
  ["no longer a replica gives up at once", undefined, "CONFIGURATION_STALE", 1],
  ["still a replica tries again", 2, undefined, 2],
])("after a change of the map, a coordinator that is %s", async (_, number, code, expectedTries) => {
  const runtime = new FakeRuntime();
  const maps = { configurationOf: () => testMap().partitions[0], seekNewer: async () => {}, numberOf: () => number };
  const rounds = new Rounds({ runtime, maps, counter: { next: () => 1 } });
  let tries = 0;
  const done = rounds.untilDone(new Attempt(runtime, PATH, BUDGET_MS), async () => {
    if (++tries === 1) throw new QdfsError("CONFIGURATION_STALE", "there is a newer map");
  });
  expect(await codeFrom(runtime.until(done, BUDGET_MS))).toBe(code);
  expect(tries).toBe(expectedTries);
});

test("a proposal that no replica took does not make an earlier, undecided one a definite failure", () => {
  const attempt = new Attempt(new FakeRuntime(), PATH, BUDGET_MS);
  const failProposal = () => {
    attempt.mayChange();
    attempt.changedNothing();
    return attempt.asOutcome(new QdfsError("STORAGE_FULL", "no room")).code;
  };
  expect(failProposal()).toBe("STORAGE_FULL");
  attempt.mayChange();
  expect(failProposal()).toBe("OUTCOME_UNKNOWN");
});

test.each([
  ["one file", FILE_QUEUE_MAX + 1, () => PATH, undefined],
  ["all files", 16_384, (index: number) => `/${index}`, "OVERLOADED"],
])("only so many operations wait for %s", async (_, count, pathOf, codeOfOtherFile) => {
  const queues = new FileQueues();
  const run = (path: string) => queues.run(path, async () => {});
  const admitted = Array.from({ length: count }, (_, index) => run(pathOf(index)));
  expect(await Promise.all([PATH, "/other"].map(run).map(codeFrom))).toEqual(["OVERLOADED", codeOfOtherFile]);
  await Promise.all(admitted);
  expect(await codeFrom(run(PATH))).toBeUndefined();
});
