/** Changes of one file that are proposed together (P38) do not get into each other's way. */
import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { configurationOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import { WINDOW_OPERATIONS } from "../../src/core/register/decide.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import type { AnswerBody, Mutate, OperationId } from "../../src/core/wire/generated/messages.ts";
import { HOUSEKEEPING_MS } from "../../src/datanode/housekeeping.ts";
import { ANYONE, testVersion } from "../client/fakes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const PATH = "/hot";

function put(text: string, changes: Parameters<typeof testVersion>[2] = {}): Pick<Mutate, "put"> {
  const content = new TextEncoder().encode(text);
  return { put: { version: testVersion(0, content, changes), content } };
}

function operation(index: number): OperationId {
  return { stamp: 1_000 + index, random: `${index}`.padStart(16, "0") };
}

/** Sends the changes to the file's home at once, without a client that would try them again. The first takes the others along. */
function answersTo(cluster: MemoryCluster, changes: readonly Partial<Mutate>[]): Promise<readonly AnswerBody[]> {
  const home = configurationOf(cluster.map, partitionOf(cluster.map, PATH)).sets[0]?.nodes[0] ?? 0;
  const { node } = cluster.member(home);
  const answers = changes.map((change, index) => {
    const mutate = { path: PATH, operation: operation(index), attempt: 1, budgetMs: 1_000, ack: 0, ...change };
    return new Promise<AnswerBody>((answer) => node.request({ id: index, configuration: 1, mutate }, answer, ANYONE));
  });
  return cluster.until(Promise.all(answers));
}

test("the bytes of each put stay its own, even if a client says that its put is a deletion", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await answersTo(cluster, [put("1"), put("2", { tombstone: true }), put("3")]);
  expect(new Set(cluster.accepts.map(({ ballot }) => ballot.counter)).size).toBe(1);
  for (const version of [1, 2, 3]) {
    const { bytes } = await cluster.until(client.read(PATH, { version }));
    expect(new TextDecoder().decode(bytes)).toBe(`${version}`);
  }
});

test("a full disk takes deletions but no puts, whichever comes first", async () => {
  const remove = { remove: { writtenAtMs: 1, by: "" } };
  for (const changes of [
    [put("2"), remove],
    [put("2"), remove, put("3")],
  ]) {
    const cluster = new MemoryCluster();
    await answersTo(cluster, [put("1")]);
    for (const { files } of cluster.members) files.bytesMax = 0;
    cluster.runtime.advance(HOUSEKEEPING_MS);
    const answers = await answersTo(
      cluster,
      changes.map((change, index) => ({ ...change, operation: operation(10 + index) })),
    );
    const told = answers.map(({ failure, mutated }) => failure?.code ?? mutated?.version?.version);
    expect(told).toEqual(["STORAGE_FULL", 2, "STORAGE_FULL"].slice(0, changes.length));
  }
});

test("a head lists the outcomes of all changes that it brings, however many versions are kept (P12)", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, keepVersions: 100 });
  await answersTo(
    cluster,
    Array.from({ length: 2 * WINDOW_OPERATIONS }, (_, index) => put(`${index}`)),
  );
  const heads = cluster.accepts.map(({ head }) => headCodec.decode(head));
  expect(Math.max(...heads.map(({ combined = 0 }) => combined))).toBe(WINDOW_OPERATIONS - 1);
  for (const { current, history, combined = 0, window } of heads) {
    const listed = window.map((outcome) => outcome.operation.random);
    for (const version of [current, ...history.slice(0, combined)]) expect(listed).toContain(version.operation.random);
  }
});
