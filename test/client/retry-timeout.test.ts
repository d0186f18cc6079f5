/** A client with `retryTimeoutMs` outlasts the loss of a quorum, in the cluster in memory. */
import { expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { LAST_ANSWERS_MS, RECONNECT_MAX_MS, RETRY_MAX_MS } from "../../src/core/limits.ts";
import { chunksOf } from "../../src/core/wire/extents.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { someBytes } from "./fakes.ts";

const RETRY_TIMEOUT_MS = 30_000;
const AWAY_MS = 20_000;
const LARGE = someBytes(3 * 4096);

async function made(seed = 1, retryTimeoutMs = RETRY_TIMEOUT_MS) {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: LONG ? 64 : 8 }, seed);
  return { cluster, client: await cluster.client("mount", retryTimeoutMs) };
}

/** Each takes the quorum away, and returns what brings it back. */
const OUTAGES = {
  "two DataNodes crash": (cluster) => crash(cluster, [1, 2]),
  "all DataNodes crash": (cluster) => crash(cluster, [1, 2, 3]),
  "two DataNodes freeze": ({ network }) => {
    for (const host of ["dn-1", "dn-2"]) network.hold(host);
    return () => {
      for (const host of ["dn-1", "dn-2"]) network.release(host);
    };
  },
};

function crash(cluster, nodes) {
  for (const node of nodes) cluster.crash(node);
  return () => {
    for (const node of nodes) cluster.restart(node);
  };
}

const SEEDS = Array.from({ length: LONG ? 12 : 1 }, (_, index) => index + 1);

const TESTED_OUTAGES = LONG ? Object.keys(OUTAGES) : ["two DataNodes crash", "two DataNodes freeze"];

test.each(TESTED_OUTAGES.flatMap((outage) => SEEDS.map((seed) => [outage, seed])))(
  "when %s for 20 s, reads and changes wait, and each change is applied once (seed %i)",
  async (outage, seed) => {
    const { cluster, client } = await made(seed);
    const paths = Array.from({ length: 6 }, (_, index) => `/f${index}`);
    await cluster.until(Promise.all([...paths, "/gone"].map((path) => client.put(path, someBytes(5)))));
    // The outage begins while these are under way.
    const puts = paths.map((path, index) => client.put(path, someBytes(9), index % 2 ? { ifVersion: { version: 1 } } : {}));
    cluster.runtime.advance(seed / 4);
    const end = OUTAGES[outage](cluster);
    const upload = client.chunkUpload("/pieces", "");
    const waiting = [
      client.put("/large", LARGE),
      client.put("/new", someBytes(3), { ifAbsent: true }),
      client.remove("/gone"),
      client.read("/f0").then(() => ({ version: 0 })),
      upload.put(0, 5, (buffer) => buffer.fill(7), { isEarly: true }).then((chunk) => upload.commit([chunk], {})),
    ];
    let ended = 0;
    for (const one of waiting) void codeFrom(one).then(() => ended++);
    cluster.runtime.advance(AWAY_MS);
    expect(ended).toBe(0);
    end();
    const backMs = cluster.runtime.clock.monotonicMs();
    const results = await cluster.until(Promise.all([...puts, ...waiting]));
    expect(cluster.runtime.clock.monotonicMs() - backMs).toBeLessThan(2 * (RECONNECT_MAX_MS + RETRY_MAX_MS));
    expect(results.map(({ version }) => version)).toEqual([...paths.map(() => 2), 1, 1, 2, 0, 1]);
    cluster.runtime.advance(2_000);
    const counts = [...paths, "/large", "/new", "/gone", "/pieces"].map(async (path) => (await client.versions(path)).length);
    expect(await cluster.until(Promise.all(counts))).toEqual([...paths.map(() => 2), 1, 1, 2, 1]);
    expect(cluster.fatal).toEqual([]);
  },
);

test("a chunk is read, and one is stored, as soon as their stores are back", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/a", LARGE));
  const [chunk] = chunksOf((await cluster.until(client.stat("/a"))).version);
  const end = crash(cluster, [1, 2, 3]);
  const reading = client.readChunk("/a", chunk);
  const storing = client.chunkUpload("/b", "").put(0, 5, (buffer) => buffer.fill(7), { isEarly: false });
  cluster.runtime.advance(AWAY_MS);
  end();
  expect(await cluster.until(reading)).toEqual(LARGE.subarray(0, 4096));
  expect((await cluster.until(storing)).sizeBytes).toBe(5);
});

test("retrying has an end, and an operation's own time limit comes first", async () => {
  const { cluster, client } = await made(1, 8_000);
  crash(cluster, [1, 2, 3]);
  cluster.runtime.advance(100);
  const { clock } = cluster.runtime;
  const startedMs = clock.monotonicMs();
  const timed = async (work) => [await codeFrom(work), Math.floor((clock.monotonicMs() - startedMs) / 1_000)];
  const all = [
    client.read("/a"),
    client.put("/a", someBytes(1)),
    client.chunkUpload("/a", "").put(0, 1, () => {}, { isEarly: false }),
    client.read("/a", { timeoutMs: 5_000 }),
    client.put("/a", someBytes(1), { timeoutMs: 5_000 }),
  ];
  expect(await cluster.until(Promise.all(all.map(timed)))).toEqual([8, 8, 8, 5, 5].map((sec) => ["QUORUM_UNAVAILABLE", sec]));
});

test.each([
  ["its time limit", "DEADLINE"],
  ["its signal", "INTERRUPTED"],
])("%s ends a large put that waits for a quorum before its upload", async (_, code) => {
  const { cluster, client } = await made();
  const { clock, timers } = cluster.runtime;
  OUTAGES["two DataNodes freeze"](cluster);
  const stop = new AbortController();
  timers.after(1_000, () => stop.abort());
  const beganMs = clock.monotonicMs();
  const put = client.put("/large", LARGE, code === "DEADLINE" ? { timeoutMs: 1_000 } : { signal: stop.signal });
  expect(await codeFrom(cluster.until(put))).toBe(code);
  expect(clock.monotonicMs() - beganMs).toBeCloseTo(1_000, -2);
});

test("a read that runs out of time does not blame the replica that answers", async () => {
  const { cluster, client } = await made();
  crash(cluster, [1, 2]);
  cluster.network.link("mount", "dn-3").delayMs = () => 5;
  cluster.runtime.advance(100);
  const reads = [500, 1_000, 2_000, 3_000].map((timeoutMs) => client.read("/a", { timeoutMs }).catch(({ message }) => message));
  for (const message of await cluster.until(Promise.all(reads))) {
    expect(message).toContain("read needs 2 of 3, got 1");
    expect(message).not.toContain("dn-3");
  }
});

test("a failed read counts a replica that has answered any attempt, and says if it has not waited for one", async () => {
  const { cluster, client } = await made(1, 2_000);
  const { network, runtime } = cluster;
  crash(cluster, [1, 2]);
  runtime.advance(100);
  const failure = () => cluster.until(client.read("/a").catch(({ message }) => message));
  runtime.timers.after(500, () => {
    network.link("mount", "dn-3").delayMs = () => 2 * LAST_ANSWERS_MS;
  });
  expect(await failure()).toContain("read needs 2 of 3, got 1 (");
  expect(await failure()).toMatch(/got 0 so far .*dn-3: no answer yet/);
});
