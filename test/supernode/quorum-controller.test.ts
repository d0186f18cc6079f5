import { describe, expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { assert } from "../../src/core/base/errors.ts";
import { ADAPTIVE_CALM_MS, ADAPTIVE_DWELL_MS } from "../../src/core/cluster/quorum/adaptive-quorum.ts";
import type { QuorumChangeEnd, QuorumChanger } from "../../src/core/supernode-ports.ts";
import type { AdaptiveStatus, HeartbeatRequest } from "../../src/core/wire/generated/messages.ts";
import { type ClusterMap, NodeState, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import {
  ADAPTIVE_CONFIRM_MS,
  ADAPTIVE_MOVES_PER_HOUR_MAX,
  ADAPTIVE_MOVES_RESERVED,
  QuorumController,
} from "../../src/supernode/rebalancing/quorum-controller.ts";
import { testMap, testNode } from "../client/fakes.ts";
import { heartbeat } from "./scripted-cluster.ts";

const NODES = [1, 2, 3];
/** Looking a file up takes 1 ms, an accept 2 ms. So R = 1 is best for reads, and a majority for writes. */
const PEERS = NODES.map((number) => ({
  number,
  lookUpMs: 1,
  lookUpDeviationMs: 0.2,
  acceptMs: 2,
  acceptDeviationMs: 0.4,
}));
const HOUR_MS = 3_600_000;

class Scene {
  readonly runtime = new FakeRuntime();
  readonly asked: string[] = [];
  readonly controller: QuorumController;
  /** How changes end. */
  end: QuorumChangeEnd = { kind: "done" };
  changeMs = 1_000;
  map: ClusterMap = { ...testMap(), policy: { ...testMap().policy, name: "adaptive" } };
  /** Operations per second at each node. */
  reads = 0;
  writes = 0;
  peers = PEERS;
  /** Reads per second that dn-3 invents. */
  invented = 0;
  #inventedSoFar = 0;
  readonly #beats = new Map<number, HeartbeatRequest>();

  constructor(changer?: QuorumChanger) {
    const change: QuorumChanger["change"] = async ({ w, r }) => {
      this.asked.push(`w=${w},r=${r}`);
      await new Promise<void>((resolve) => void this.runtime.timers.after(this.changeMs, resolve));
      if (this.end.kind === "done") {
        const partitions = this.map.partitions.map(({ number, sets: [set] }) => ({
          number: number + 2,
          sets: [{ nodes: NODES, ...set, w, r }],
        }));
        this.map = { ...this.map, policy: { ...this.map.policy, w, r }, partitions };
      }
      return this.end;
    };
    const watched = { map: () => this.map, heartbeat: (number: number) => this.#beats.get(number) };
    const workers = new Workers({
      runtime: this.runtime,
      onFatal: (error) => {
        throw error;
      },
    });
    this.controller = new QuorumController(workers, watched, changer ?? { change });
    this.controller.start();
    this.#beat({ reads: 0, writes: 0 });
  }

  status(): AdaptiveStatus {
    const status = this.controller.status();
    assert(status !== null, "the quorum is adaptive");
    return status;
  }

  rename(name: string): void {
    this.map = { ...this.map, policy: { ...this.map.policy, name } };
  }

  load(reads: number, writes: number): void {
    this.reads = reads;
    this.writes = writes;
  }

  setUp(number: number, isUp: boolean): void {
    const nodes = this.map.nodes.map((node) =>
      node.number === number ? testNode(number, isUp ? NodeState.UP : NodeState.DOWN) : node,
    );
    this.map = { ...this.map, nodes };
  }

  /** `restarted`: the nodes' counts begin at 0 again. */
  run(spanMs: number, restarted = false): void {
    if (restarted) this.#beat({ reads: 0, writes: 0 });
    for (let i = 0; i < spanMs / 500; i += 1) {
      this.runtime.advance(500);
      const { reads, writes } = this.#beats.get(1) ?? { reads: 0, writes: 0 };
      this.#inventedSoFar += this.invented / 2;
      this.#beat({ reads: reads + this.reads / 2, writes: writes + this.writes / 2 });
    }
  }

  #beat(counts: { reads: number; writes: number }): void {
    for (const number of NODES) {
      const reads = counts.reads + (number === 3 ? this.#inventedSoFar : 0);
      this.#beats.set(number, heartbeat(number, { ...counts, reads, peers: this.peers }));
    }
  }
}

function calm(changer?: QuorumChanger): Scene {
  const scene = new Scene(changer);
  scene.run(ADAPTIVE_CALM_MS);
  return scene;
}

describe("an adaptive quorum", () => {
  test("follows a mix from mostly reads to mostly writes and back, and gives its reasons", () => {
    const scene = calm();
    scene.load(95, 5);
    scene.run(120_000);
    scene.load(5, 95);
    scene.run(120_000);
    scene.load(95, 5);
    scene.run(120_000);
    expect(scene.asked).toEqual(["w=3,r=1", "w=2,r=2", "w=3,r=1"]);
    expect(scene.status()).toMatchObject({ wantedW: 3, wantedR: 1, moves: 3, failed: 0 });
    expect(scene.status().reason).toMatch(/^95 % reads: w=3,r=1 costs/);
    expect(scene.runtime.lines.filter((line) => line.includes("the quorum has changed"))).toHaveLength(3);
  });

  test("does not follow what a single DataNode of a secure cluster invents", () => {
    for (const [mode, asked] of [
      [SecurityMode.OPEN, ["w=3,r=1"]],
      [SecurityMode.SECURE, []],
    ] as const) {
      const scene = calm();
      scene.map = { ...scene.map, security: { recovery: new Uint8Array(0), mode } };
      scene.load(10, 30);
      scene.invented = 1e9;
      scene.run(120_000);
      expect(scene.asked).toEqual([...asked]);
    }
  });

  test("measures the rates of reads and writes, even if DataNodes restart", () => {
    const scene = new Scene();
    scene.load(30, 10);
    scene.run(100_000);
    scene.run(100_000, true);
    const { readsPerSec, writesPerSec } = scene.status();
    expect(readsPerSec).toBeCloseTo(90, -1);
    expect(writesPerSec).toBeCloseTo(30, -1);
  });

  test("does not change under little load, or for little gain", () => {
    const idle = calm();
    idle.load(0.5, 0);
    idle.run(200_000);
    expect(idle.asked).toEqual([]);
    expect(idle.status().reason).toContain("too few reads and writes");
    const even = calm();
    even.load(80, 20);
    even.run(200_000);
    expect(even.asked).toEqual([]);
    expect(even.status().reason).toContain("not worth a move");
  });

  test("a mix that alternates faster than it is averaged changes nothing", () => {
    const scene = calm();
    for (let i = 0; i < 100; i += 1) {
      scene.load(i % 2 === 0 ? 95 : 25, i % 2 === 0 ? 5 : 75);
      scene.run(2_000);
    }
    expect(scene.asked.length).toBeLessThanOrEqual(1);
  });

  test("a reason must persist, and between two changes there is a minimum time", () => {
    const scene = calm();
    const moves: number[] = [];
    for (let i = 0; i < 400; i += 1) {
      if (scene.map.policy.r === 1) scene.load(0, 200);
      else scene.load(200, 0);
      const before = scene.asked.length;
      scene.run(1_000);
      if (scene.asked.length > before) moves.push(scene.runtime.clock.monotonicMs());
    }
    expect(moves.length).toBeGreaterThan(3);
    expect((moves[0] ?? 0) - ADAPTIVE_CALM_MS).toBeGreaterThanOrEqual(ADAPTIVE_CONFIRM_MS);
    for (let i = 1; i < moves.length; i += 1)
      expect((moves[i] ?? 0) - (moves[i - 1] ?? 0)).toBeGreaterThanOrEqual(ADAPTIVE_DWELL_MS);
  });

  test("however the mix changes, the number of quorum changes per hour is limited", () => {
    const scene = calm();
    const startMs = scene.runtime.clock.monotonicMs();
    while (scene.runtime.clock.monotonicMs() < startMs + HOUR_MS - 60_000) {
      if (scene.map.policy.r === 1) scene.load(0, 200);
      else scene.load(200, 0);
      scene.run(5_000);
    }
    expect(scene.asked).toHaveLength(ADAPTIVE_MOVES_PER_HOUR_MAX - ADAPTIVE_MOVES_RESERVED);
  });

  test("a setting that needs every replica waits until all have been up for long", () => {
    const scene = new Scene();
    scene.load(100, 0);
    scene.run(ADAPTIVE_CALM_MS - 5_000);
    expect(scene.asked).toEqual([]);
    scene.setUp(3, false);
    scene.run(5_000);
    scene.setUp(3, true);
    scene.run(ADAPTIVE_CALM_MS - 5_000);
    expect(scene.asked).toEqual([]);
    scene.run(15_000);
    expect(scene.asked).toEqual(["w=3,r=1"]);
  });

  test("a setting that the live nodes cannot serve is left at once, and the change is retried if it fails", () => {
    const scene = calm();
    scene.load(100, 0);
    scene.run(60_000);
    expect(scene.map.policy).toMatchObject({ w: 3, r: 1 });
    scene.end = { kind: "failed", why: "dn-3 has to adopt it" };
    scene.setUp(3, false);
    scene.run(10_000);
    expect(scene.asked.slice(1)).toContain("w=2,r=2");
    expect(scene.status()).toMatchObject({ wantedW: 2, wantedR: 2, reason: "2 of 3 replicas are up" });
    expect(scene.status().failed).toBeGreaterThan(0);
    scene.end = { kind: "done" };
    scene.run(30_000);
    expect(scene.map.policy).toMatchObject({ w: 2, r: 2 });
  });

  test("with too few replicas for any quorum it waits", () => {
    const scene = calm();
    scene.load(100, 0);
    scene.setUp(2, false);
    scene.setUp(3, false);
    scene.run(60_000);
    expect(scene.asked).toEqual([]);
    expect(scene.status().reason).toContain("1 of 3 replicas are up");
  });

  test("nothing is decided while a change runs", () => {
    const scene = calm();
    scene.changeMs = 200_000;
    scene.load(100, 0);
    scene.run(30_000);
    scene.load(0, 100);
    scene.run(150_000);
    expect(scene.asked).toEqual(["w=3,r=1"]);
    scene.run(ADAPTIVE_DWELL_MS + 60_000);
    expect(scene.asked).toEqual(["w=3,r=1", "w=2,r=2"]);
  });

  test("a quorum that becomes fixed is left alone, and one that becomes adaptive is controlled", () => {
    const scene = calm();
    scene.rename("custom");
    scene.load(100, 0);
    scene.run(60_000);
    expect([scene.asked, scene.controller.status()]).toEqual([[], null]);
    scene.rename("adaptive");
    scene.run(20_000);
    expect(scene.asked).toEqual(["w=3,r=1"]);
  });

  test("a change begun by an earlier SuperNode process is completed before anything new is decided", () => {
    const scene = calm();
    scene.map = { ...scene.map, policy: { ...scene.map.policy, w: 3, r: 1 } };
    scene.load(0, 100);
    scene.run(30_000);
    expect(scene.asked).toEqual(["w=3,r=1", "w=2,r=2"]);
    expect(scene.status()).toMatchObject({ moves: 1 });
  });
});
