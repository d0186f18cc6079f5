/** An eventual read states how old it may be. It must show every put that was acknowledged before that. */
import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { partitionOf } from "../../../src/core/cluster/map/map.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { type AnswerBody, type Held, Want } from "../../../src/core/wire/generated/messages.ts";
import { CATCH_UP_EVERY_MS } from "../../../src/datanode/housekeeping.ts";
import { ANYONE } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const bytes = (text: string) => new TextEncoder().encode(text);

/** A path whose home is not dn-1. */
function pathOf(cluster: MemoryCluster): string {
  for (let index = 0; ; index += 1) {
    const path = `/f${index}`;
    if (cluster.map.partitions[partitionOf(cluster.map, path)]?.sets[0]?.nodes[0] !== 1) return path;
  }
}

/** Cuts dn-1 off from the other DataNodes, or reconnects it. Clients can always reach it. */
function isolate(cluster: MemoryCluster, cut: boolean): void {
  const [one, ...others] = cluster.members;
  for (const other of others) cluster.network.setCut(one?.proc.endpoint ?? "", other.proc.endpoint, cut);
}

function askOne(cluster: MemoryCluster, path: string): Held {
  let answered: AnswerBody | undefined;
  const read = { path, want: Want.HEAD, version: 0, age: true };
  cluster.member(1).node.request(
    { id: 1, configuration: 1, read },
    (answer) => {
      answered = answer;
    },
    ANYONE,
  );
  cluster.runtime.advance(1);
  if (!answered?.held) throw new Error("dn-1 did not answer");
  return answered.held;
}

const versionIn = ({ head }: Held) => headCodec.decode(head).current.version;

describe("the age of one replica's answer", () => {
  test("covers what the replica missed while it was cut off, and shrinks once it has caught up", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    const path = pathOf(cluster);
    await cluster.until(client.put(path, bytes("one")));
    cluster.runtime.advance(1_000);
    isolate(cluster, true);
    await cluster.until(client.put(path, bytes("two")));
    const acknowledgedMs = cluster.runtime.clock.monotonicMs();
    cluster.runtime.advance(5_000);
    const stale = askOne(cluster, path);
    expect([versionIn(stale), stale.ageKnown]).toEqual([1, true]);
    expect(stale.ageMs ?? 0).toBeGreaterThan(cluster.runtime.clock.monotonicMs() - acknowledgedMs - 2);
    isolate(cluster, false);
    cluster.runtime.advance(CATCH_UP_EVERY_MS + 5_000);
    const fresh = askOne(cluster, path);
    expect(versionIn(fresh)).toBe(2);
    expect(fresh.ageMs).toBeLessThan(CATCH_UP_EVERY_MS);
  });

  test("is unknown before the replica has caught up once, and the read omits it", async () => {
    const cluster = new MemoryCluster();
    const client = await cluster.client();
    const path = pathOf(cluster);
    await cluster.until(client.put(path, bytes("one")));
    cluster.runtime.advance(1_000);
    for (const number of [1, 2, 3]) cluster.crash(number);
    cluster.restart(1);
    expect(askOne(cluster, path).ageKnown).toBeFalsy();
    expect("ageMs" in (await cluster.until(client.read(path, { consistency: "eventual" })))).toBe(false);
  });

  test("is zero if every put needs every replica", async () => {
    const cluster = new MemoryCluster({ n: 3, w: 3, r: 1 });
    const client = await cluster.client();
    const path = pathOf(cluster);
    await cluster.until(client.put(path, bytes("one")));
    expect(askOne(cluster, path)).toMatchObject({ ageKnown: true, ageMs: 0 });
    expect(await cluster.until(client.read(path, { consistency: "eventual" }))).toMatchObject({
      guarantee: "eventual",
      ageMs: 0,
    });
    expect("ageMs" in (await cluster.until(client.read(path)))).toBe(false);
  });
});

test("a peer's change log that has gone back to an earlier state is read again from the beginning", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/a", bytes("one")));
  cluster.runtime.advance(1_000);
  cluster.crash(1);
  const { store } = cluster.disk(1);
  const disks = [2, 3].map((number) => cluster.map.nodes[number - 1]?.diskId ?? "");
  const far = 1_000_000;
  const none = { accepts: [], trims: [], chunks: [], droppedChunks: [] };
  await cluster.until(store.commit({ ...none, cursors: disks.map((diskId) => ({ diskId, sequence: far })) }));
  await cluster.until(client.put("/b", bytes("two")));
  cluster.restart(1);
  cluster.runtime.advance(3_000);
  expect(store.register("/b")).toBeDefined();
  for (const diskId of disks) {
    expect(store.cursor(diskId)).toBeGreaterThan(0);
    expect(store.cursor(diskId)).toBeLessThan(far);
  }
});
