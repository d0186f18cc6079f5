/**
 * Anti-entropy between two stores. It finds exactly what differs in the peer's store, at little cost, and a comparison resumes
 * where it stopped.
 */
import { describe, expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { partitionOf } from "../../../src/core/cluster/map/map.ts";
import type { NodeWrites } from "../../../src/core/datanode-ports.ts";
import { absentHead } from "../../../src/core/register/head.ts";
import { batchCodec, headCodec } from "../../../src/core/wire/codec.ts";
import type { ClusterMap, Compare, Configuration, RequestBody } from "../../../src/core/wire/generated/messages.ts";
import { Workers } from "../../../src/core/workers/workers.ts";
import { Alarms } from "../../../src/datanode/health/alarms.ts";
import type { ChunkDifference, FileDifference, RepairOutcome } from "../../../src/datanode/reconciler/anti-entropy-repair.ts";
import {
  AntiEntropy,
  COMPARE_AGAIN_MS,
  COMPARE_PAGE,
  COMPARE_STEADY_PER_SEC,
} from "../../../src/datanode/repair/anti-entropy.ts";
import { RangeDigests } from "../../../src/datanode/repair/range-digests.ts";
import { LONG } from "../../support/long.ts";

const [US, PEER] = [1, 2];
const set = (...nodes: number[]) => ({ nodes, w: 1, r: nodes.length });
/** Two partitions are shared, one is joint, and one belongs to the peer alone. */
const PARTITIONS: readonly Configuration[] = [
  { number: 4, sets: [set(US, PEER)] },
  { number: 5, sets: [set(PEER, US, 3)] },
  { number: 6, sets: [set(US, PEER), set(PEER, 3)] },
  { number: 7, sets: [set(PEER, 3)] },
];
const isShared = (path: string): boolean => partitionOf({ partitions: PARTITIONS }, path) < 2;

function mapOf(version: number): ClusterMap {
  const nodes = [US, PEER].map((number) => ({
    number,
    grpc: "",
    http: "",
    zone: "",
    weight: 1,
    state: 0 as const,
    diskId: `d${number}`,
  }));
  const policy = {
    n: 2,
    w: 1,
    r: 2,
    name: "",
    chunkSizeBytes: 1,
    inlineLimitBytes: 1,
    keepVersions: 1,
    tombstoneGraceMs: 0,
    orphanAgeMs: 0,
  };
  return {
    clusterId: "c",
    generation: 1,
    version,
    nextNode: 4,
    policy,
    nodes,
    partitions: PARTITIONS,
    supernodes: [],
    waitingFor: "",
  };
}

const [SHARED = ""] = ["/a", "/b", "/c", "/d", "/e", "/f", "/g", "/h"].filter(isShared);

class Bench {
  readonly runtime = new FakeRuntime();
  readonly ours = new MemoryNodeStore();
  readonly theirs = new MemoryNodeStore();
  readonly asked: Compare[] = [];
  readonly files: FileDifference[] = [];
  readonly chunks: ChunkDifference[] = [];
  answers: () => void = () => undefined;
  theirMap = mapOf(1);
  /** On the wire, in both directions. */
  sentBytes = 0;
  repaired: RepairOutcome = { kind: "none", what: "", sizeBytes: 0 };
  readonly entropy: AntiEntropy;

  constructor() {
    const { runtime } = this;
    const replica = { readBetweenCommits: async <T>(read: () => T) => read() };
    const maps = { map: mapOf(1), self: US };
    const bench = this;
    const theirMaps = {
      get map() {
        return bench.theirMap;
      },
      self: PEER,
    };
    const peer = new RangeDigests({ isDoomed: () => false, runtime, store: this.theirs, maps: theirMaps, replica });
    const call = async (_: number, configuration: number, body: RequestBody) => {
      const { compare } = body;
      if (!compare) throw new Error("asked for something else");
      this.asked.push(compare);
      this.answers();
      const answer = { id: 1, compared: await peer.answer(compare) };
      this.sentBytes += batchCodec.encode({ counter: 1, requests: [{ id: 1, configuration, ...body }] }).length;
      this.sentBytes += batchCodec.encode({ counter: 1, answers: [answer] }).length;
      return answer;
    };
    this.entropy = new AntiEntropy({
      runtime,
      store: this.ours,
      maps,
      peers: { call },
      missedChunks: { take: () => false },
      alarms: new Alarms(runtime.log),
      workers: new Workers({ runtime, hasClients: () => false, onFatal: (error) => Promise.reject(error) }),
      ranges: new RangeDigests({ isDoomed: () => false, runtime, store: this.ours, maps, replica }),
      repair: {
        file: async (difference) => {
          this.files.push(difference);
          return this.repaired;
        },
        chunk: async (difference) => {
          this.chunks.push(difference);
          return this.repaired;
        },
      },
    });
  }

  /** Stores the file on both sides. `difference` says how our side differs. */
  async put(path: string, difference: "none" | "absent" | "older" | "no-content" | "only-ours"): Promise<void> {
    const accept = (counter: number, content: Uint8Array | null): Partial<NodeWrites> => ({
      accepts: [
        {
          path,
          ballot: { configuration: 4, counter, node: 1 },
          head: HEAD,
          operationId: RANDOM,
          content,
          chosen: true,
        },
      ],
    });
    if (difference !== "only-ours") await commit(this.theirs, accept(9, CONTENT));
    if (difference === "older") await commit(this.ours, accept(8, CONTENT));
    else if (difference !== "absent") await commit(this.ours, accept(9, difference === "no-content" ? null : CONTENT));
  }

  compare(): Promise<void> {
    return this.runtime.until(this.entropy.with(PEER));
  }

  get found(): readonly string[] {
    return this.files.map(({ path }) => path).sort();
  }
}

const RANDOM = "00000000000000aa";
const CONTENT = Uint8Array.of(1);
const VERSION = { ...absentHead(0).current, version: 1, tombstone: false, operation: { stamp: 1, random: RANDOM } };
const HEAD = headCodec.encode({ current: VERSION, history: [], window: [], forgotten: 0 });

function commit(store: MemoryNodeStore, some: Partial<NodeWrites>): Promise<void> {
  return store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...some });
}

describe("comparing with a peer", () => {
  test("finds what differs in the partitions that both share, and nothing else", async () => {
    const differences = fc.constantFrom("none", "none", "none", "absent", "older", "no-content", "only-ours" as const);
    const names = fc.uniqueArray(fc.tuple(fc.string({ unit: "grapheme", maxLength: 12 }), differences), {
      selector: ([name]) => name,
      maxLength: 300,
    });
    await fc.assert(
      fc.property(names, async (all) => {
        const bench = new Bench();
        const files = all.map(([name, difference]) => [`/${name}`, difference] as const);
        for (const [path, difference] of files) await bench.put(path, difference);
        await bench.compare();
        const missed = files.filter(
          ([path, difference]) => isShared(path) && difference !== "none" && difference !== "only-ours",
        );
        // The peer has to find what only we hold. Here, such a file may make the next name suspect.
        const onlyOurs = files.some(([, difference]) => difference === "only-ours");
        const expected = missed.map(([path]) => path).sort();
        if (onlyOurs) expect(new Set(bench.found).isSupersetOf(new Set(expected))).toBe(true);
        else expect(bench.found).toEqual(expected);
        expect(bench.found.every(isShared)).toBe(true);
      }),
      { numRuns: LONG ? 60 : 20 },
    );
  });

  test.if(LONG)("only descends into ranges that differ: one difference in ten thousand files costs a few kilobytes", async () => {
    const [equal, one] = [new Bench(), new Bench()];
    const different = Array.from({ length: 9 }, (_, i) => `/files/of/some/length/777${i}`).find(isShared) ?? "";
    for (let i = 0; i < 10_000; i += 1) {
      const path = `/files/of/some/length/${i}`;
      await equal.put(path, "none");
      await one.put(path, path === different ? "older" : "none");
    }
    for (const { entropy, runtime } of [equal, one]) {
      entropy.begin(); // as after a restart
      await runtime.until(entropy.worker.idle());
    }
    expect(one.found).toEqual([different]);
    expect(equal.asked.length).toBeLessThanOrEqual(2 * Math.ceil(10_000 / COMPARE_PAGE) + 3);
    expect(equal.sentBytes).toBeLessThan(1_500);
    expect(one.sentBytes).toBeLessThan(8_000);
  });

  test("the steady comparison is slow and has no bursts, and finds what follows the last name that is held here", async () => {
    const bench = new Bench();
    const paths = Array.from({ length: 1_500 }, (_, i) => `/f/${1_000 + i}`).filter(isShared);
    for (const path of paths) await bench.put(path, path === paths.at(-1) ? "absent" : "none");
    const askedAtMs: number[] = [];
    bench.answers = () => void askedAtMs.push(bench.runtime.clock.monotonicMs());
    await bench.compare();
    expect(bench.found).toEqual(paths.slice(-1));
    expect(bench.asked[0]?.through).toBe(paths[255]);
    expect(askedAtMs[1] - askedAtMs[0]).toBeCloseTo((256 / COMPARE_STEADY_PER_SEC) * 1_000, -2);
  });

  test("gives new writes time to arrive", async () => {
    const bench = new Bench();
    await bench.put(SHARED, "older");
    const started = bench.runtime.clock.monotonicMs();
    await bench.compare();
    expect(bench.runtime.clock.monotonicMs() - started).toBeGreaterThanOrEqual(COMPARE_AGAIN_MS);
    expect(bench.found).toEqual([SHARED]);
  });

  test("reports what the peer has accepted, and whether its log had been read beyond that", async () => {
    const bench = new Bench();
    const paths = ["/a", "/b", "/c", "/d", "/e", "/f", "/g", "/h"].filter(isShared);
    for (const path of paths) await bench.put(path, "absent");
    await commit(bench.ours, { cursors: [{ diskId: "d2", sequence: 1 }] });
    await bench.compare();
    const ballot = { configuration: 4, counter: 9, node: 1 };
    expect(bench.files.map(({ path, followed, chosen }) => [path, followed, chosen])).toEqual(
      paths.map((path, at) => [path, at === 0, true]),
    );
    for (const difference of bench.files) expect(difference).toMatchObject({ peer: PEER, ballot });
  });

  test("finds a chunk that the peer holds, with its owner and checksum", async () => {
    const bench = new Bench();
    const rows = Array.from({ length: 40 }, (_, index) => ({
      chunk: `0123456789abcdef-${index}`,
      owner: "/a",
      sizeBytes: 5,
      checksum: "xxh3:00000000000000ff",
    }));
    await commit(bench.theirs, { chunks: rows });
    await commit(bench.ours, { chunks: rows.filter((_, index) => index % 10 !== 3) });
    await bench.compare();
    expect(bench.chunks.length).toBeGreaterThan(0);
    for (const { chunk, ...rest } of bench.chunks) {
      expect(chunk).toMatch(/3$/);
      expect(rest).toEqual({ peer: PEER, owner: "/a", checksum: "xxh3:00000000000000ff" });
    }
  });

  test("resumes where the peer broke off", async () => {
    const bench = new Bench();
    for (let i = 0; i < (LONG ? 3 * COMPARE_PAGE : COMPARE_PAGE + 10); i += 1) await bench.put(`/${i}`, "none");
    bench.answers = () => {
      if (bench.asked.length === 2) throw new QdfsError("NODE_SILENT", "gone");
    };
    await expect(bench.compare()).rejects.toThrow("gone");
    const brokenOffAt = bench.asked.at(-1)?.after;
    expect(brokenOffAt).not.toBe("");
    await bench.compare();
    expect(bench.asked[2]?.after).toBe(brokenOffAt ?? "");
  });

  test("skips a row that cannot be read, as if it were missing", async () => {
    const bench = new Bench();
    await bench.put(SHARED, "none");
    await bench.put("/zzz", "none");
    const held = bench.ours.held.bind(bench.ours);
    spyOn(bench.ours, "held").mockImplementation((path) => {
      if (path === SHARED) throw new QdfsError("DATA_DIR_UNUSABLE", "a damaged row");
      return held(path);
    });
    await bench.compare();
    expect(bench.found).toEqual([SHARED]);
  });

  test("is refused by a peer with another map, and the refusal says which map is newer", async () => {
    const bench = new Bench();
    await bench.put("/a", "absent");
    bench.theirMap = mapOf(2);
    await expect(bench.compare()).rejects.toMatchObject({ code: "CONFIGURATION_STALE", details: { behind: false } });
    bench.theirMap = mapOf(0);
    await expect(bench.compare()).rejects.toMatchObject({ code: "CONFIGURATION_STALE", details: { behind: true } });
    expect(bench.files).toEqual([]);
  });
});

describe("a difference", () => {
  const after = async (repaired: RepairOutcome): Promise<Bench> => {
    const bench = new Bench();
    await bench.put(SHARED, "absent");
    bench.repaired = repaired;
    await bench.compare();
    return bench;
  };

  test("is an alarm if the data had been here before, or cannot be repaired", async () => {
    const lost = await after({ kind: "lost", what: "the current version of /a", sizeBytes: 3 });
    expect(lost.entropy.findings.alarms()).toEqual([expect.stringContaining("1 item was missing from this disk")]);
    const damaged = await after({ kind: "damaged", what: "two heads", sizeBytes: 0 });
    expect(damaged.entropy.findings.alarms()).toEqual([expect.stringContaining("two heads")]);
    expect(Object.fromEntries(lost.entropy.findings.metrics().map(([name, , value]) => [name, value]))).toMatchObject({
      qdfs_divergences_total: 1,
      qdfs_compare_fetched_bytes_total: 3,
    });
  });

  test("is not an alarm if the data had not arrived yet", async () => {
    const late = await after({ kind: "late", what: "the content of /a@1", sizeBytes: 3 });
    expect(late.entropy.findings.alarms()).toEqual([]);
    expect(late.entropy.findings.late).toBe(1);
  });
});
