/** Messages from strangers must neither stop a DataNode nor leave unreadable data behind. */
import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { configurationOf, partitionOf, replicasOf } from "../../src/core/cluster/map/map.ts";
import { CEILING_STEP, CHUNKS_MAX, DATE_MS_MAX } from "../../src/core/limits.ts";
import type { Grant } from "../../src/core/ports.ts";
import { batchCodec, headCodec } from "../../src/core/wire/codec.ts";
import type { AnswerBody, RequestBody } from "../../src/core/wire/generated/messages.ts";
import { ANYONE, testVersion } from "../client/fakes.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

/** Delivers one message as a session would, decoded from its bytes. `node`: of the sender. `grant`: in a secure cluster. */
function deliver(
  cluster: MemoryCluster,
  body: RequestBody,
  node = (body.prepare ?? body.accept)?.ballot.node ?? 0,
  grant?: Grant,
): AnswerBody {
  const [request] =
    batchCodec.decode(batchCodec.encode({ counter: 1, requests: [{ id: 1, configuration: 1, ...body }] })).requests ?? [];
  if (request === undefined) throw new Error("no request");
  let answered: AnswerBody | undefined;
  const answer = (told: AnswerBody) => {
    answered = told;
  };
  cluster.member(1).node.request(request, answer, { ...ANYONE, node, grant });
  cluster.runtime.advance(100);
  if (answered === undefined) throw new Error("no answer");
  return answered;
}

test("a DataNode of a secure cluster changes only files of which it is a replica", () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 });
  const replicas = (path: string) => replicasOf(configurationOf(cluster.map, partitionOf(cluster.map, path)));
  const paths = Array.from({ length: 100 }, (_, at) => `/${at}`).filter((path) => replicas(path).includes(1));
  const [own, other] = [true, false].map((isOwn) => paths.find((path) => replicas(path).includes(4) === isOwn) ?? "");
  const ballot = { configuration: 1, counter: 99, node: 4 };
  const grant = { name: "dn-4", role: "datanode", prefixes: ["/"] } as const;
  const refusals = (path = "") => {
    const of = { partition: partitionOf(cluster.map, path), number: 1 };
    const bodies: RequestBody[] = [
      { prepare: { path, ballot } },
      { erase: { path, ballot, forgotten: 0, remove: false } },
      { complete: { path, ballot } },
      { remember: { of, forgotten: 0 } },
    ];
    return bodies.map((body) => deliver(cluster, body, 4, grant).failure?.code === "ACCESS_DENIED");
  };
  expect([refusals(own), refusals(other)]).toEqual([Array(4).fill(false), Array(4).fill(true)]);
});

describe("a stranger", () => {
  test("cannot store a head that cannot be decoded, a proposal without a ballot, or a path that no file can have", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/x", new TextEncoder().encode("one")));
    const garbage = Uint8Array.of(255, 255, 255);
    const ballot = { configuration: 1, counter: 99, node: 3 };
    const accept = { path: "/x", ballot, head: garbage, content: garbage, random: "0".repeat(16), inline: true };
    for (const body of [
      { accept },
      { accept: { ...accept, path: "a/b" } },
      { accept: { ...accept, ballot: { configuration: 1, counter: 0, node: 0 } } },
      { prepare: { path: "/x", ballot: { configuration: 7, counter: 99, node: 3 } } },
    ]) {
      expect(["BAD_REQUEST", "BAD_PATH", "CONFIGURATION_STALE"]).toContain(deliver(cluster, body).failure?.code ?? "accepted");
    }
    const { bytes } = await cluster.until(client.read("/x"));
    expect(new TextDecoder().decode(bytes)).toBe("one");
    expect(cluster.fatal).toEqual([]);
  });

  test("cannot use the ballots of a DataNode (I3)", async () => {
    const cluster = new MemoryCluster();
    const prepare = { path: "/x", ballot: { configuration: 1, counter: 2 ** 42, node: 3 } };
    expect(deliver(cluster, { prepare }, 2).failure).toMatchObject({
      code: "BAD_REQUEST",
      message: "test uses a ballot of dn-3, and is not that node",
    });
    expect(deliver(cluster, { prepare }, 3).failure).toBeUndefined();
  });

  test("cannot get a next promise that is not above its accept (P7)", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/x", new TextEncoder().encode("one")));
    const held = cluster.member(1).store.register("/x");
    if (held === undefined) throw new Error("nothing was stored");
    const { random } = headCodec.decode(held.head).current.operation;
    const { configuration, counter } = held.ballot;
    const ballot = { configuration, counter: counter + 5, node: 3 };
    const accept = { path: "/x", ballot, head: held.head, content: new TextEncoder().encode("one"), random, inline: true };
    const answer = (next: number) => deliver(cluster, { accept: { ...accept, next } });
    expect([answer(counter + 5), answer(counter)].map(({ failure }) => failure?.code)).toEqual(["BAD_REQUEST", "BAD_REQUEST"]);
    expect(answer(counter + 6)).toMatchObject({ accepted: {} });
  });

  test("cannot store a time that no date can represent", async () => {
    const cluster = new MemoryCluster();
    await cluster.client();
    const content = new TextEncoder().encode("x");
    const put = (modifiedAtMs: number) => ({
      path: "/x",
      operation: { stamp: 1, random: "0123456789abcdef" },
      attempt: 1,
      budgetMs: 1_000,
      ack: 0,
      put: { version: testVersion(0, content, { modifiedAtMs }), content },
    });
    expect(deliver(cluster, { mutate: put(DATE_MS_MAX + 2) }).failure?.code).toBe("BAD_REQUEST");
    expect(deliver(cluster, { mutate: put(DATE_MS_MAX) }).failure?.code).not.toBe("BAD_REQUEST");
  });

  test("cannot ask for more chunks than a version may have", () => {
    const cluster = new MemoryCluster();
    const confirm = (count: number) => ({
      path: "/x",
      upload: "0".repeat(16),
      indexes: Array<number>(count).fill(1),
      configurations: Array<number>(count).fill(1),
    });
    expect(deliver(cluster, { confirm: confirm(CHUNKS_MAX) }).confirmed?.missing).toHaveLength(CHUNKS_MAX);
    expect(deliver(cluster, { confirm: confirm(CHUNKS_MAX + 1) }).failure?.code).toBe("BAD_REQUEST");
  });

  test("cannot claim a stamp that no counter has reached", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    await cluster.until(client.put("/x", new TextEncoder().encode("one")));
    const remove = { writtenAtMs: 1, by: "stranger" };
    const operation = { stamp: 2 ** 50, random: "0".repeat(16) };
    const answer = deliver(cluster, { mutate: { path: "/x", operation, attempt: 1, budgetMs: 1000, ack: 0, remove } });
    expect(answer.failure?.code).toBe("STALE_STAMP"); // honest clients try again
    expect(cluster.member(1).node.counter.current()).toBeLessThan(CEILING_STEP);
  });

  test("cannot use up the counters with ever higher stamps (P4)", async () => {
    const cluster = new MemoryCluster();
    const { counter } = cluster.member(1).node;
    const remove = { writtenAtMs: 1, by: "stranger" };
    const leap = (): string | undefined => {
      const operation = { stamp: counter.current() + CEILING_STEP, random: "0".repeat(16) };
      return deliver(cluster, { mutate: { path: "/x", operation, attempt: 1, budgetMs: 1000, ack: 99, remove } }).failure?.code;
    };
    const before = counter.current();
    const codes = Array.from({ length: 30 }, leap); // each takes 100 ms
    expect(codes.filter((code) => code !== "STALE_STAMP").length).toBeWithin(3, 5);
    expect(counter.current()).toBeLessThan(before + 5 * CEILING_STEP);
  });
});
