import { describe, expect, test } from "bun:test";
import { FLAP_MEMORY_MS } from "../../src/core/cluster/health/flap-damping.ts";
import { NO_ADDRESS } from "../../src/core/cluster/map/map.ts";
import { FLAP_HOLD_MS, FLAPS_FREE, FREE_BYTES_MIN, PARTITIONS } from "../../src/core/limits.ts";
import type { JoinRequest, Run } from "../../src/core/wire/generated/messages.ts";
import { type ClusterMap, LeaveStep, NodeState } from "../../src/core/wire/generated/messages.ts";
import { heartbeat, joinRequest, refusal, ScriptedCluster } from "./scripted-cluster.ts";

const DISK_FULL = { kind: "disk-full", count: 1, words: ["disk full"] };

const stateOf = (map: ClusterMap, number: number) => map.nodes.find((node) => node.number === number)?.state;

describe("admission", () => {
  test("new DataNodes get the next number, on disk, and the status says what the cluster waits for", async () => {
    const cluster = new ScriptedCluster();
    expect(cluster.superNode.map.waitingFor).toBe("waiting for 3 more DataNodes: 0 of 3 have joined");
    await cluster.join(cluster.addNode());
    expect(cluster.superNode.map.waitingFor).toBe("waiting for 2 more DataNodes: 1 of 3 have joined");
    expect(cluster.maps.load()).toMatchObject({ nextNode: 2, nodes: [{ number: 1 }] });
    await cluster.join(cluster.addNode());
    expect(cluster.superNode.map.partitions).toEqual([]);
    await cluster.join(cluster.addNode());
    expect(cluster.superNode.map.waitingFor).toBe("");
    expect(cluster.nodes.map((node) => node.number)).toEqual([1, 2, 3]);
  });

  test("when N have joined, every partition gets configuration 1 with one set", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { partitions } = cluster.superNode.map;
    expect(partitions).toHaveLength(PARTITIONS);
    for (const { number, sets } of partitions) {
      expect(number).toBe(1);
      expect(sets).toMatchObject([{ w: 2, r: 2 }]);
      expect([...(sets[0]?.nodes ?? [])].sort()).toEqual([1, 2, 3]);
    }
  });

  test("a DataNode that joins later is a member without partitions", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { partitions } = cluster.superNode.map;
    await cluster.join(cluster.addNode());
    expect(cluster.superNode.map.nodes).toHaveLength(4);
    expect(cluster.superNode.map.partitions).toEqual(partitions);
  });

  test("a Join whose answer was lost gets the same number again", async () => {
    const cluster = new ScriptedCluster();
    const node = cluster.addNode();
    const first = await cluster.until(cluster.superNode.join(joinRequest(node)));
    const version = cluster.superNode.map.version;
    const second = await cluster.until(cluster.superNode.join(joinRequest(node)));
    expect(second.number).toBe(first.number);
    expect(cluster.superNode.map.version).toBe(version);
  });

  test("in a secure cluster, nobody has the number of one DataNode and the disk of another", async () => {
    const cluster = await ScriptedCluster.of(3);
    const as = (node: number) => ({ address: "", node, grant: { name: `dn-${node}`, role: "datanode", prefixes: [] } }) as const;
    const claims = (node: number, changes: Partial<JoinRequest>) =>
      refusal(cluster.until(cluster.superNode.join({ ...joinRequest(cluster.node(2)), ...changes }, as(node))));
    expect(await claims(1, {})).toStartWith("ACCESS_DENIED: dn-1 speaks for dn-2");
    for (const newcomer of [1, 4])
      expect(await claims(newcomer, { number: 0 })).toStartWith("DISK_REFUSED: this data directory has the keys of");
    expect(await claims(2, { number: 0, diskId: "wiped" })).toStartWith("DISK_REFUSED");
    expect(await claims(2, { number: 0 })).toBe("undefined: undefined"); // no error
  });

  describe("of a member that joins tentatively while another does not answer (P33)", () => {
    async function restarted() {
      const cluster = await ScriptedCluster.of(3);
      const known = { ...joinRequest(cluster.node(2)), clusterId: cluster.superNode.map.clusterId, tentative: true };
      const runAfterJoin = async (ids: string[], changes: Partial<JoinRequest> = {}) => {
        const runs = ids.map((id) => ({ id, from: 0 }));
        return (await cluster.until(cluster.superNode.join({ ...known, runs, ...changes }))).map.nodes[1]?.run?.id;
      };
      await runAfterJoin(["a"]);
      cluster.node(3).reach = "unreachable";
      return { cluster, runAfterJoin };
    }

    test("ends when it has greeted the others, or when all answer", async () => {
      const { cluster, runAfterJoin } = await restarted();
      expect(await runAfterJoin(["a", "b"])).toBe("a");
      expect(await runAfterJoin(["a", "b"], { tentative: false })).toBe("b");
      cluster.node(3).reach = cluster.node(1).reach;
      expect(await runAfterJoin(["a", "b", "c"])).toBe("c");
    });

    test("leaves the place to the newest disk if the others refuse this one, and says why", async () => {
      const { cluster, runAfterJoin } = await restarted();
      await runAfterJoin(["a", "older"]);
      const alarms = [{ kind: "refused", count: 1, words: ["it is an older copy"] }];
      await refusal(cluster.superNode.heartbeat(heartbeat(2, { run: "older", leaving: true, alarms })));
      const { events } = await cluster.superNode.events({ after: 0, sinceMs: 0, limit: 1 });
      expect(events[0]).toMatchObject({ kind: "alarm-raised", node: 2 });
      expect(await runAfterJoin(["a", "newest"], { tentative: false })).toBe("newest");
    });

    test("still needs the fence at another address (P35)", async () => {
      const { cluster, runAfterJoin } = await restarted();
      cluster.node(2).reach = "unreachable";
      expect(await refusal(runAfterJoin(["a", "b"], { grpc: "elsewhere:1" }))).toMatch(/^CLUSTER_WAITING/);
    });
  });

  describe("of a member that returns at another address", () => {
    const run = (id: string, from: number) => ({ id, from });

    async function moved(cluster: ScriptedCluster, changes: Partial<JoinRequest> = {}) {
      cluster.node(2).reach = "unreachable";
      const { clusterId } = cluster.superNode.map;
      return { ...joinRequest(cluster.node(2)), grpc: "elsewhere:1", hostId: "another", clusterId, ...changes };
    }

    function goesBy(cluster: ScriptedCluster, node: number): void {
      const { generation, version } = cluster.superNode.map;
      void cluster.superNode.heartbeat(heartbeat(node, { mapGeneration: generation, mapVersion: version }));
    }

    test("waits until the others refuse requests that its old process may still answer (P35)", async () => {
      const cluster = await ScriptedCluster.of(3);
      const [before] = cluster.superNode.map.partitions;
      const request = await moved(cluster);
      const waits = /^CLUSTER_WAITING: dn-2 is at elsewhere:1 now.* as soon as dn-1 and dn-3 know/;
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(waits);
      expect(cluster.superNode.map.partitions[0]).toEqual({ ...before, number: 3, sets: before?.sets ?? [] });
      goesBy(cluster, 1);
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(
        /^CLUSTER_WAITING: .* as soon as dn-3 knows?/,
      );
      goesBy(cluster, 3);
      expect((await cluster.until(cluster.superNode.join(request))).number).toBe(2);
      const state = { number: 2, grpc: "elsewhere:1", hostId: "another", state: NodeState.UP };
      expect(cluster.maps.load()?.nodes[1]).toMatchObject(state);
    });

    test("has vanished once, although the map names its new incarnation while it waits", async () => {
      const cluster = await ScriptedCluster.of(3);
      cluster.runtime.advance(600);
      const request = await moved(cluster, { runs: [run("a", 0), run("b", 0)] });
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(/^CLUSTER_WAITING/);
      for (const other of [1, 3]) goesBy(cluster, other);
      const { map } = await cluster.until(cluster.superNode.join(request));
      await cluster.until(cluster.superNode.join({ ...request, entered: map.nodes[1]?.entering ?? 0 }));
      const { nodes } = await cluster.until(cluster.superNode.status({ eventual: true }));
      expect(nodes[1]?.flaps).toBe(1);
    });

    test("continues after a restart of the SuperNode", async () => {
      const cluster = await ScriptedCluster.of(3);
      const request = await moved(cluster);
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(/^CLUSTER_WAITING/);
      cluster.restart();
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(/^CLUSTER_WAITING/);
    });

    test("needs no wait if the old process has certainly ended, or an operator vouches for that", async () => {
      const alone = await ScriptedCluster.of(3);
      expect((await alone.until(alone.superNode.join(await moved(alone, { alone: true })))).number).toBe(2);
      const cluster = await ScriptedCluster.of(3);
      const request = await moved(cluster);
      const vouch = { node: 2, step: LeaveStep.VOUCH, dryRun: false, acceptLoss: false };
      expect(await refusal(cluster.superNode.leave(vouch))).toMatch(/^WRONG_STATE/);
      expect(await refusal(cluster.until(cluster.superNode.join(request)))).toMatch(/qdfs admit dn-2/);
      await cluster.superNode.leave(vouch);
      expect((await cluster.until(cluster.superNode.join(request))).number).toBe(2);
    });

    test("is refused when another incarnation has served since, or when commits are missing (P33, P34)", async () => {
      const cluster = await ScriptedCluster.of(3);
      const { clusterId } = cluster.superNode.map;
      const join = (...incarnations: Run[]) =>
        cluster.until(cluster.superNode.join({ ...joinRequest(cluster.node(2)), clusterId, runs: incarnations }));
      await join(run("a", 0));
      await cluster.superNode.heartbeat(heartbeat(2, { run: "a", commits: 90 }));
      expect(await refusal(join(run("a", 0), run("b", 89)))).toMatch(/^DISK_REFUSED: dn-2 .* older copy/);
      const { events } = await cluster.superNode.events({ after: 0, sinceMs: 0, limit: 1 });
      expect(events[0]).toMatchObject({ kind: "alarm-raised", node: 2, words: expect.stringContaining("older copy") });
      await join(run("a", 0), run("b", 90));
      expect(await refusal(join(run("a", 0), run("c", 95)))).toMatch(/^DISK_REFUSED: dn-2 .* a copy/);
      expect(await refusal(cluster.superNode.heartbeat(heartbeat(2, { run: "a", commits: 99 })))).toMatch(/^NOT_ALLOWED/);
    });

    test("is refused by what a DataNode knows that has only just started, while the session to it still pauses (P34)", async () => {
      const cluster = await ScriptedCluster.of(3);
      const known = { ...joinRequest(cluster.node(2)), clusterId: cluster.superNode.map.clusterId };
      const join = (...runs: Run[]) => cluster.until(cluster.superNode.join({ ...known, runs }));
      await join(run("a", 0));
      const [witness, session] = [cluster.node(1), cluster.session.bind(cluster)];
      const answer = witness.answer.bind(witness);
      const heard = { node: 2, diskId: known.diskId, run: "a", commits: 90 };
      witness.answer = async (body) => (body.sequence ? { sequence: { ...(await answer(body)).sequence, heard } } : answer(body));
      const close = () => {
        witness.reach = "up";
      };
      witness.reach = "unreachable";
      cluster.session = (address) => ({ ...session(address), ...(address === witness.grpc && { state: "unreachable", close }) });
      expect(await refusal(join(run("a", 0), run("b", 89)))).toMatch(/^DISK_REFUSED: dn-2 .* older copy/);
    });

    test("is refused after a restart of the SuperNode if it lacks commits that came with its change log (P34)", async () => {
      const cluster = await ScriptedCluster.of(3);
      const { clusterId, generation: mapGeneration } = cluster.superNode.map;
      const known = { ...joinRequest(cluster.node(2)), clusterId, mapGeneration };
      const join = (...incarnations: Run[]) => cluster.until(cluster.superNode.join({ ...known, runs: incarnations }));
      await join(run("a", 0));
      cluster.catalogue.apply({ files: [], heard: new Map([[known.diskId, { run: "a", commits: 50 }]]) });
      cluster.restart();
      expect(await refusal(join(run("a", 0), run("b", 49), run("c", 90)))).toMatch(/^DISK_REFUSED: dn-2 .* older copy/);
      expect((await join(run("a", 0), run("d", 50))).number).toBe(2);
    });

    test("no longer needs an operator when the old process is heard again", async () => {
      const cluster = await ScriptedCluster.of(3, "n=3,w=3,r=1");
      const request = await moved(cluster);
      const join = () => refusal(cluster.until(cluster.superNode.join(request)));
      expect(await join()).toMatch(/^CLUSTER_WAITING: .*qdfs admit dn-2/);
      const vouch = { node: 2, step: LeaveStep.VOUCH, acceptLoss: false, dryRun: false };
      await cluster.superNode.leave(vouch);
      await cluster.superNode.heartbeat(heartbeat(2));
      expect(await join()).toMatch(/^CLUSTER_WAITING/);
    });
  });

  test("a node of another cluster, with an unknown number, or with another disk is refused", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { clusterId } = cluster.superNode.map;
    const known = { ...joinRequest(cluster.node(1)), clusterId };
    const join = (changes: object) => refusal(cluster.until(cluster.superNode.join({ ...known, ...changes })));
    expect(await join({ clusterId: "other" })).toMatch(/^WRONG_CLUSTER: .*cluster other, and this SuperNode to cluster/);
    expect(await join({ number: 7 })).toMatch(/^NOT_ALLOWED: dn-7 is not a member/);
    expect(await join({ diskId: "wiped" })).toMatch(/^DISK_REFUSED: dn-1 .*different disk.*empty data directory/);
    expect(await join({ diskId: "" })).toMatch(/^BAD_REQUEST/);
  });

  test("values that do not belong in a map are refused or clamped", async () => {
    const cluster = new ScriptedCluster();
    const request = joinRequest(cluster.addNode());
    const nonsense = [
      { diskId: "" },
      { grpc: "" },
      { http: "" },
      { grpc: "a b:1" },
      { http: "\u001b[2J" },
      { grpc: "a;reboot;:7101" }, // doctor shows commands with it
      { runs: [{ id: "x".repeat(65), from: 0 }] },
      { diskId: "x".repeat(301) },
    ];
    for (const some of [...nonsense, { zone: "z\n" }, { zone: "z".repeat(65) }, { hostId: "h\u0000" }]) {
      const said = await refusal(cluster.until(cluster.superNode.join({ ...request, ...some })));
      expect([some, said.split(":")[0]]).toEqual([some, "BAD_REQUEST"]);
    }
    await cluster.until(cluster.superNode.join({ ...request, weight: 2 ** 32 - 1 }));
    expect(cluster.superNode.map.nodes.map(({ weight }) => weight)).toEqual([1_000]);
  });

  test("if two processes have the same identity, the running one stays and the other is refused", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { clusterId } = cluster.superNode.map;
    const copy = { ...joinRequest(cluster.node(2)), grpc: "copy:1", clusterId };
    expect(await refusal(cluster.until(cluster.superNode.join(copy)))).toMatch(
      /^DISK_REFUSED: dn-2 is already running at node:2/,
    );
    expect(cluster.superNode.map.nodes[1]?.grpc).toBe("node:2");
  });

  test("a DataNode that leaves loopback, and still answers there on the same port, is not taken for its own copy", async () => {
    const cluster = await ScriptedCluster.of(3);
    const node = cluster.addNode("127.0.0.1:7101");
    await cluster.join(node);
    node.run = "a";
    const runs = [{ id: "a", from: 0 }];
    const moved = { ...joinRequest(node), grpc: "node1:7101", clusterId: cluster.superNode.map.clusterId, alone: true, runs };
    for (const copy of [{ alone: false }, { grpc: "node1:7102" }])
      expect(await refusal(cluster.until(cluster.superNode.join({ ...moved, ...copy })))).toContain("is already running");
    await cluster.until(cluster.superNode.join(moved));
    expect(cluster.superNode.map.nodes[3]?.grpc).toBe("node1:7101");
  });

  test("a renumbered DataNode may answer at its old address, but the original of a cloned virtual machine may not", async () => {
    const cluster = await ScriptedCluster.of(3);
    const node = cluster.node(2);
    const { clusterId } = cluster.superNode.map;
    const moved = { ...joinRequest(node), grpc: "other:2", clusterId, alone: true, runs: [{ id: "b", from: 0 }] };
    for (const run of ["a", undefined]) {
      node.run = run;
      expect(await refusal(cluster.until(cluster.superNode.join(moved)))).toContain("is already running");
    }
    node.run = "b";
    await cluster.until(cluster.superNode.join(moved));
    expect(cluster.superNode.map.nodes[1]?.grpc).toBe("other:2");
  });

  test("a wiped disk at a member's address joins as a new node, and is not taken for the old one", async () => {
    const cluster = await ScriptedCluster.of(3);
    cluster.node(3).reach = "unreachable";
    await cluster.join(cluster.addNode("node:3"));
    const nodes = cluster.superNode.map.nodes;
    expect(nodes.map(({ number, grpc }) => [number, grpc])).toEqual([
      [1, "node:1"],
      [2, "node:2"],
      [3, NO_ADDRESS],
      [4, "node:3"],
    ]);
  });

  test("a new node that claims an address where a member answers is refused", async () => {
    const cluster = await ScriptedCluster.of(3);
    const twin = { ...joinRequest(cluster.node(3)), number: 0, diskId: "new" };
    expect(await refusal(cluster.until(cluster.superNode.join(twin)))).toMatch(/^NOT_ALLOWED: dn-3 answers at node:3/);
  });

  test("numbers are never reused, not even after a restart", async () => {
    const cluster = await ScriptedCluster.of(3);
    cluster.restart();
    await cluster.join(cluster.addNode());
    expect(cluster.nodes.map((node) => node.number)).toEqual([1, 2, 3, 4]);
  });

  test("before the first assignment only nodes that are up count", async () => {
    const cluster = new ScriptedCluster();
    await cluster.join(cluster.addNode());
    await cluster.join(cluster.addNode());
    cluster.node(1).reach = "unreachable";
    cluster.runtime.advance(8_000);
    await cluster.join(cluster.addNode());
    expect(cluster.superNode.map.waitingFor).toBe("waiting for 1 more DataNode: 2 of 3 have joined");
    cluster.node(1).reach = "up";
    cluster.runtime.advance(1_000);
    expect(cluster.superNode.map.partitions).toHaveLength(PARTITIONS);
  });
});

describe("heartbeats", () => {
  test("a silent node is suspected, then down, and up again when it is heard", async () => {
    const cluster = await ScriptedCluster.of(3);
    const before = cluster.superNode.map.version;
    cluster.runtime.advance(10_000);
    expect(cluster.superNode.map.version).toBe(before);
    cluster.node(2).reach = "silent";
    cluster.runtime.advance(2_300);
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.SUSPECT);
    cluster.runtime.advance(4_000);
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.DOWN);
    expect(cluster.superNode.map.version).toBe(before + 2);
    expect(cluster.maps.load()).toEqual(cluster.superNode.map);
    cluster.node(2).reach = "up";
    cluster.runtime.advance(600);
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.UP);
    expect(cluster.runtime.lines.filter((line) => line.includes("dn-2 is ")).length).toBe(3);
  });

  test("a node that says goodbye is down at once", async () => {
    const cluster = await ScriptedCluster.of(3);
    await cluster.superNode.heartbeat(heartbeat(2, { leaving: true }));
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.DOWN);
  });

  test("a delayed or repeated heartbeat neither revives a dead node, nor gives a full one room", async () => {
    const cluster = await ScriptedCluster.of(3);
    const send = (serial, changes = {}) => cluster.superNode.heartbeat(heartbeat(2, { serial, ...changes }));
    cluster.node(2).reach = "silent";
    await send(50, { freeBytes: 0 });
    cluster.runtime.advance(7_000);
    for (const serial of [10, 50]) expect(await send(serial)).toMatchObject({ newestSerial: 50 });
    cluster.runtime.advance(600);
    expect(cluster.superNode.map.nodes[1]).toMatchObject({ state: NodeState.DOWN, full: true });
    await send(51);
    expect(cluster.superNode.map.nodes[1]).toMatchObject({ state: NodeState.UP, full: false });
  });

  test("heartbeats of a new process count from 1 again, and those of an older release have no numbers", async () => {
    const cluster = await ScriptedCluster.of(3);
    const isFullAfter = async (changes) => {
      await cluster.superNode.heartbeat(heartbeat(2, changes));
      return cluster.superNode.map.nodes[1]?.full;
    };
    expect(await isFullAfter({ run: "first", serial: 50, freeBytes: 0 })).toBe(true);
    expect(await isFullAfter({ run: "second", serial: 1 })).toBe(false);
    expect(await isFullAfter({ run: "older", freeBytes: 0 })).toBe(true);
    expect(await isFullAfter({ run: "older" })).toBe(false);
  });

  test("if the SuperNode itself was paused, no node is blamed", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { clock } = cluster.runtime;
    const now = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => now() + 60_000; // SIGSTOP for a minute
    cluster.runtime.advance(1_000);
    expect(cluster.superNode.map.nodes.map((node) => node.state)).toEqual([0, 0, 0]);
  });

  test("a newer map is sent with the answer, and the load figures always are", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { map } = cluster.superNode;
    const old = await cluster.superNode.heartbeat(heartbeat(1, { mapGeneration: 1, mapVersion: map.version - 1 }));
    expect(old.map).toEqual(map);
    cluster.runtime.advance(600);
    const current = await cluster.superNode.heartbeat(heartbeat(1, { mapGeneration: 1, mapVersion: map.version }));
    expect(current.map).toBeNull();
    expect(current.loads.map((load) => load.opsPerSec)).toEqual([10, 20, 30]);
    expect((await cluster.superNode.getMap()).loads).toEqual(current.loads);
  });

  test("a heartbeat of an unknown node is refused", async () => {
    const cluster = await ScriptedCluster.of(3);
    expect(await refusal(cluster.superNode.heartbeat(heartbeat(9)))).toMatch(/^NOT_ALLOWED: dn-9/);
    expect(await refusal(cluster.superNode.heartbeat(heartbeat(1, { clusterId: "other" })))).toMatch(/^WRONG_CLUSTER/);
  });
});

describe("a flapping node", () => {
  /** The node is silent until it is suspected, and then returns for a moment. */
  const flap = (cluster: ScriptedCluster): void => {
    cluster.node(2).reach = "silent";
    cluster.runtime.advance(4_000); // its earlier silences have made the detector more patient
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.SUSPECT);
    cluster.node(2).reach = "up";
    cluster.runtime.advance(600);
    expect(stateOf(cluster.superNode.map, 2)).toBe(NodeState.UP);
  };
  const isHeld = ({ superNode }: ScriptedCluster) => superNode.map.nodes[1]?.held ?? false;

  test("is held back from the third time on, twice as long each time, until it has been steady", async () => {
    const cluster = await ScriptedCluster.of(3);
    for (let times = 1; times <= FLAPS_FREE; times++) flap(cluster);
    expect(isHeld(cluster)).toBe(false);
    flap(cluster);
    expect(isHeld(cluster)).toBe(true);
    const leads = async () => {
      const status = await cluster.until(cluster.superNode.status({ eventual: true }));
      return status.nodes[1]?.leads ?? -1;
    };
    expect(await leads()).toBe(0);
    cluster.runtime.advance(FLAP_HOLD_MS - 1_500);
    expect(isHeld(cluster)).toBe(true);
    cluster.runtime.advance(2_000);
    expect(isHeld(cluster)).toBe(false);
    expect(await leads()).toBeGreaterThan(PARTITIONS / 5);
    flap(cluster);
    cluster.runtime.advance(2 * FLAP_HOLD_MS - 2_000);
    expect(isHeld(cluster)).toBe(true);
    cluster.runtime.advance(2_500);
    expect(isHeld(cluster)).toBe(false);
    expect(cluster.runtime.lines.filter((line) => /dn-2 (comes and goes|is steady again)/.test(line))).toHaveLength(4);
  });

  test("shows in status and metrics; saying goodbye does not count", async () => {
    const cluster = await ScriptedCluster.of(3);
    for (let times = 0; times < 5; times++) {
      await cluster.superNode.heartbeat(heartbeat(2, { leaving: true }));
      await cluster.join(cluster.node(2), { clusterId: cluster.superNode.map.clusterId });
    }
    expect(isHeld(cluster)).toBe(false);
    for (let times = 0; times < 3; times++) flap(cluster);
    const status = await cluster.until(cluster.superNode.status({ eventual: true }));
    expect(status.nodes[1]).toMatchObject({ flaps: 3, node: { state: NodeState.UP, held: true } });
    expect(status.nodes[1]?.heldForMs).toBeGreaterThan(FLAP_HOLD_MS / 2);
    expect(status.alarms.join()).toMatch(/^dn-2: comes and goes \(3 times recently\)/);
    expect(cluster.superNode.metrics()).toContain('qdfs_node_held{node="dn-2"} 1');
  });

  test("a process that restarts before it is missed counts as a flap, but a Join that is sent twice does not", async () => {
    const cluster = await ScriptedCluster.of(3);
    const { clusterId } = cluster.superNode.map;
    for (let times = 0; times < 5; times++) await cluster.join(cluster.node(2), { clusterId });
    expect(isHeld(cluster)).toBe(false);
    for (let times = 0; times < 3; times++) {
      cluster.runtime.advance(600);
      await cluster.join(cluster.node(2), { clusterId });
    }
    expect(isHeld(cluster)).toBe(true);
  });

  test("is forgotten when the SuperNode restarts, and after some time", async () => {
    const cluster = await ScriptedCluster.of(3);
    for (let times = 0; times < 3; times++) flap(cluster);
    cluster.restart();
    cluster.runtime.advance(1_100);
    expect(isHeld(cluster)).toBe(false);
    for (let times = 0; times < 2; times++) flap(cluster);
    cluster.runtime.advance(FLAP_MEMORY_MS);
    flap(cluster);
    expect(isHeld(cluster)).toBe(false);
  });
});

describe("status", () => {
  test("is ok, degraded or unavailable, depending on what quorums need", async () => {
    const cluster = await ScriptedCluster.of(3);
    const state = async () => (await cluster.until(cluster.superNode.status({ eventual: true }))).state;
    expect(await state()).toBe("ok");
    cluster.node(3).reach = "unreachable";
    cluster.runtime.advance(3_000);
    expect(await state()).toBe("degraded");
    cluster.node(2).reach = "unreachable";
    cluster.runtime.advance(3_000);
    expect(await state()).toBe("unavailable");
    cluster.node(2).reach = "up";
    cluster.node(3).reach = "up";
    cluster.runtime.advance(1_000);
    expect(await state()).toBe("ok");
    expect((await new ScriptedCluster().superNode.status({ eventual: true })).state).toBe("unavailable");
  });

  test("counts a full node as one that cannot be written and is no home, also after a restart of the SuperNode", async () => {
    const cluster = await ScriptedCluster.of(3);
    const status = () => cluster.until(cluster.superNode.status({ eventual: true }));
    const report = async (freeBytes: number) => {
      cluster.runtime.advance(600);
      await cluster.superNode.heartbeat(heartbeat(1, { freeBytes }));
    };
    await report(FREE_BYTES_MIN - 1);
    expect(await status()).toMatchObject({ state: "degraded", nodes: [{ leads: 0 }, {}, {}] });
    expect(cluster.superNode.metrics()).toContain("qdfs_cluster_ok 0\n");
    expect(cluster.superNode.metrics()).toContain("qdfs_cluster_available 1\n");
    cluster.restart();
    expect((await status()).nodes[0]?.leads).toBe(0);
    cluster.node(3).reach = "unreachable";
    cluster.runtime.advance(3_000);
    await report(FREE_BYTES_MIN - 1);
    expect((await status()).state).toBe("unavailable");
    expect(cluster.superNode.metrics()).toContain("qdfs_cluster_available 0\n");
    await report(FREE_BYTES_MIN);
    expect((await status()).state).toBe("degraded");
  });

  test("shows what nodes hold, lead and report, and names them in alarms", async () => {
    const cluster = await ScriptedCluster.of(3);
    cluster.runtime.advance(600);
    await cluster.superNode.heartbeat(heartbeat(1, { alarms: [DISK_FULL], freeBytes: 1024, catchingUp: 7 }));
    const status = await cluster.until(cluster.superNode.status({ eventual: true }));
    expect(status.nodes.reduce((sum, node) => sum + node.leads, 0)).toBe(PARTITIONS);
    expect(status.nodes[0]).toMatchObject({ catchingUp: 7, opsPerSec: 10, usedBytes: 5 });
    expect(status.alarms).toEqual(["dn-1: disk full", "dn-1: low disk space: 1.0 KiB left"]);
    expect(status.raised.map(({ node, alarm }) => [node, alarm.kind])).toEqual([
      [1, "disk-full"],
      [1, "low-space"],
    ]);
    expect(cluster.superNode.metrics()).toContain('qdfs_node_alarms{node="dn-1",kind="disk-full"} 1');
    cluster.node(3).reach = "unreachable";
    cluster.runtime.advance(10_000);
    const later = await cluster.until(cluster.superNode.status({ eventual: true }));
    expect(later.alarms.join()).toMatch(/^dn-3: down, no heartbeat for 1\d\.\d s$/);
  });
});
