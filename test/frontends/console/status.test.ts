/** What the page says about made-up clusters. */
import { expect, test } from "bun:test";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { observationsOf, observedMembers } from "../../core/doctor/fakes.ts";

test("a dead DataNode: what is wrong once, what it costs, and the commands without their comments", () => {
  const status = statusOf(observationsOf({ dead: [2] }));
  expect(status.headline.sentence).toBe("All files can be read and written, but dn-2 does not answer.");
  expect(status.findings).toMatchObject([
    {
      severity: "warning",
      what: "dn-2 does not answer: down, no heartbeat for 9 s",
      fixes: [
        {
          command: "qdfs datanode --host h2 --port 72 --data DIR --existing --supernode s:7000",
          remark: "Starts dn-2 again; add any other flags that it had",
        },
        { command: "qdfs ls -r --node dn-2", remark: "Names the files that should have a copy there" },
        { command: "qdfs remove --dead dn-2", remark: "Only if it never comes back" },
      ],
    },
  ]);
  expect(status.findings[0]?.details).toEqual([
    "Some copies of 30 files are unavailable: dn-2 does not answer",
    "One more failure could make files unavailable, or lose them",
  ]);
  expect(status.partitions).toEqual({ all: 4, short: 3 });
  expect(status.spare).toMatchObject({ disks: 0, need: 2 });
  expect(status.spare.copies.map(({ state }) => state)).toEqual(["current", "current", "unreachable"]);
  const [first, second] = status.nodes;
  expect(first).toMatchObject({
    id: "dn-1",
    severity: "note",
    state: "up",
    ifItDied: "about 50% of the files would be unavailable, and any S3 request may fail",
  });
  expect(second).toMatchObject({
    severity: "warning",
    state: "down, no heartbeat for 9 s",
    opsPerSec: null,
    usedBytes: null,
    ifItDied: null,
  });
});

test.each([{ dead: [2] }, { dead: [2, 3] }, { dead: [2, 3], headless: true }, { full: [1, 2] }])(
  "a failure is described in files, not in partitions: %j",
  (fault) => {
    const { headline, findings, nodes } = statusOf(observationsOf(fault));
    expect(JSON.stringify([headline, findings, nodes.map(({ ifItDied }) => ifItDied)])).not.toMatch(/partition/i);
  },
);

test("the list of nodes says where each one runs, and has the SuperNodes", () => {
  const statuses = { 1: { directory: "/mnt/a" } };
  const { nodes, superNodeList } = statusOf(observationsOf({ statuses }));
  expect(nodes.slice(0, 2)).toMatchObject([{ address: "h1:71", place: "h1:/mnt/a" }, { place: "h2" }]);
  expect(superNodeList).toMatchObject([{ address: "s:7000", severity: "note", state: "up" }]);
  expect(statusOf(observedMembers({ leader: 2, away: [3] })).superNodeList).toEqual([
    { id: "sn-1", address: "h1:7000", severity: "note", state: "stands by" },
    { id: "sn-2", address: "h2:7001", severity: "note", state: "leads" },
    { id: "sn-3", address: "h3:7002", severity: "warning", state: "does not answer" },
  ]);
});

test("full disks are called full, and none is said to leave the cluster without an outage", () => {
  for (const node of statusOf(observationsOf({ full: [1, 2, 3, 4] })).nodes) {
    expect(node).toMatchObject({ severity: "warning", state: "up, full", isFull: true });
    expect(node.ifItDied).toBe("no further outage");
  }
});

test("a DataNode is called draining only until it holds nothing", () => {
  const observations = observationsOf({});
  const stateWith = (held: object) => {
    const nodes = observations.status.nodes.map((one) => ({
      ...one,
      ...held,
      node: { ...one.node, standing: Standing.DRAINING },
    }));
    return statusOf({ ...observations, status: { ...observations.status, nodes } }).nodes[0].state;
  };
  const held = [{ partitions: 1 }, { partitions: 0, mayHoldShards: true }, { partitions: 0 }];
  expect(held.map(stateWith)).toEqual(["draining", "draining", "drained"]);
});

test("a conversion to an erasure code is work in progress until it has settled", () => {
  const observations = observationsOf({});
  const workOf = (settled: boolean) => {
    const storage = { k: 2, m: 2, spares: [], waitsFor: [], waitingBytes: 1_024, shardBytes: 0, copyBytes: 3_072, settled };
    return statusOf({ ...observations, status: { ...observations.status, storage } }).storage?.work;
  };
  expect([workOf(false), workOf(true)]).toEqual(["1.0 KiB to be coded, or to lose their copies", undefined]);
});

test("what only a SuperNode knows is unknown without one, and never zero", () => {
  const { stored, backedUpAtMs, nodes } = statusOf(observationsOf({ headless: true }));
  expect([stored, backedUpAtMs]).toEqual([null, null]);
  expect(nodes[0]).toMatchObject({ severity: "note", opsPerSec: null, behind: null, usedBytes: null, leads: null });
});

test("all is well only if nothing is wrong", () => {
  expect(statusOf(observationsOf()).headline).toMatchObject({ severity: "note", short: "All well" });
  const raised = [{ node: 2, alarm: { kind: "forged", count: 1, words: ["dn-3 invents maps"] } }];
  const { headline } = statusOf(observationsOf({ status: { raised } }));
  expect(headline).toEqual({ severity: "critical", short: "1 problem", sentence: "All files can be read and written." });
});

test("with one copy, all is well only if there is a backup", () => {
  const saved = {
    target: "/backups",
    successAtMs: 1,
    ageMs: 1,
    ageMsMax: 9,
    schedule: null,
    problem: null,
    findings: [],
    pinned: null,
  };
  const said = (backups, shape = { nodes: 1, n: 1, w: 1, r: 1 }) => statusOf({ ...observationsOf(shape), backups }).headline;
  expect(said([])).toMatchObject({ severity: "warning", short: "No backup", risk: expect.stringContaining("one copy") });
  expect(said([], { nodes: 3, n: 1, w: 1, r: 1 }).risk).toContain("no backup");
  expect(said(undefined).short).toBe("One copy");
  expect(said([saved]).short).toBe("All well");
  expect(said([], {}).short).toBe("All well");
  expect(said([], { nodes: 1, n: 1, w: 1, r: 1, dead: [1] })).toMatchObject({ severity: "critical", short: "Stopped" });
});

test("what would stop includes files that cannot be written now, and could not be read then", () => {
  expect(statusOf(observationsOf({ full: [1], dead: [2] })).nodes[2]?.ifItDied).toBe(
    "about 75% of the files would be unavailable, and any S3 request may fail",
  );
});

test("the failure of the only DataNode that is left is described without partitions", () => {
  expect(statusOf(observationsOf({ nodes: 3, dead: [2, 3] })).nodes[0]?.ifItDied).toBe("no copy of any file would be left");
});

test("names of machines are not changed", () => {
  const [finding] = statusOf(observationsOf({ nodes: 4, hosts: ["alpha", "alpha", "beta", "beta"] })).findings;
  expect(finding?.details[0]).toStartWith("alpha (dn-1 and dn-2): ");
});

const GIB = 2 ** 30;

test("the capacity is that of the DataNodes that are up, and the room for files allows for their copies", () => {
  const disk = { usedBytes: GIB, capacityBytes: 10 * GIB, freeBytes: 100 * GIB };
  const statuses = { 1: disk, 2: disk, 3: disk, 4: disk };
  expect(statusOf(observationsOf({ statuses, dead: [2] })).capacity).toEqual({
    nodes: 3,
    usedBytes: 3 * GIB,
    capacityBytes: 30 * GIB,
    roomBytes: 9 * GIB,
    mayShareDisks: false,
  });
  const large = { ...disk, capacityBytes: 100 * GIB };
  const unequal = statusOf(observationsOf({ statuses: { ...statuses, 4: large } })).capacity;
  expect(unequal?.roomBytes).toBeWithin(9 * GIB, 15 * GIB);
  expect(statusOf(observationsOf({ hosts: ["a", "a", "b", "c"] })).capacity?.mayShareDisks).toBe(true);
  expect(statusOf(observationsOf({ headless: true })).capacity).toBeNull();
});

test("a mirror that is behind or does not run is a problem of the cluster", () => {
  const healthy = {
    ...{ bucket: "copy", source: "https://s3.example.com/photos", state: "running", problem: undefined, everyMs: undefined },
    ...{ completeAtMs: 1, ageMs: 4_000, ageMsMax: 9_000, comparedAtMs: 1, hasVersions: true, failedCount: 0, failed: [] },
    unreadable: [],
  } as const;
  const seen = (change: object) => {
    const { headline, mirrors } = statusOf({ ...observationsOf(), mirrors: [{ ...healthy, ...change }] });
    return [headline.short, mirrors?.[0]?.state, mirrors?.[0]?.behindMs];
  };
  expect(seen({})).toEqual(["All well", "running", 4_000]);
  expect(seen({ ageMs: 10_000 })).toEqual(["1 problem", "behind", 10_000]);
  expect(seen({ unreadable: ["locks"] })).toEqual(["1 problem", "lacks permissions", 4_000]);
  expect(seen({ failedCount: 2 })).toEqual(["1 problem", "cannot copy 2 objects", 4_000]);
  expect(seen({ state: "not running", completeAtMs: 0 })).toEqual(["1 problem", "not running", null]);
  expect(statusOf(observationsOf()).mirrors).toBeNull();
});

test.each([
  [{ dead: [1] }, "Stopped"],
  [{ full: [1] }, "Writes stopped"],
])("the outage of a single DataNode is described without partitions or replicas: %j", (fault, short) => {
  const { headline, findings } = statusOf(observationsOf({ nodes: 1, n: 1, w: 1, r: 1, ...fault }));
  expect([headline.short, findings[0]?.severity]).toEqual([short, "critical"]);
  expect(JSON.stringify([headline, findings])).not.toMatch(/partition|replica|quorum|cop(y|ies)|--dead/i);
});

test("the forecast repeats the warnings of the DataNodes, and is unknown without a SuperNode", () => {
  const calm = observationsOf({});
  const raised = [{ node: 2, alarm: { kind: "full-soon", words: ["the disk will be full in about 9 days"] } }];
  const cases = [calm, { ...calm, status: { ...calm.status, raised } }, observationsOf({ headless: true })];
  expect(cases.map((one) => statusOf(one).forecast)).toEqual([[], ["dn-2 (h2): the disk will be full in about 9 days"], null]);
});

test("a DataNode without room may lack copies, but is not unavailable", () => {
  const raised = [{ node: 2, alarm: { kind: "repair-waits", count: 1, words: ["no room"] } }];
  const { nodes, partitions } = statusOf(observationsOf({ full: [1], status: { raised } }));
  expect([nodes.map(({ mayLackCopies }) => mayLackCopies), partitions.short]).toEqual([[true, true, false, false], 0]);
});

test("a failure that stops only writes, and an outage of all files, are called that", () => {
  expect(statusOf(observationsOf({ nodes: 3, w: 3, r: 1 })).nodes[0].ifItDied).toBe("all files could be read, but not written");
  const shortOf = (world) => statusOf(observationsOf(world)).headline.short;
  const worlds = [{ nodes: 3, dead: [1, 2] }, { nodes: 3, w: 3, r: 1, dead: [1] }, { dead: [1, 2] }];
  expect(worlds.map(shortOf)).toEqual(["Stopped", "Writes stopped", "Part stopped"]);
});

test("four directories on one disk tolerate no failed disk", () => {
  const onOneDisk = { fileSystem: { device: "8:1", usedBytes: 0 } };
  const statuses = { 1: onOneDisk, 2: onOneDisk, 3: onOneDisk, 4: onOneDisk };
  const { spare, nodes } = statusOf(observationsOf({ hosts: ["a", "a", "a", "a"], statuses }));
  expect([spare.disks, nodes[0].ifItDied]).toEqual([0, "no outage; if its shared disk fails, no copy of any file would be left"]);
});

test("the fault tolerance speaks of failures only if a DataNode has failed", () => {
  const worlds = [{ dead: [2] }, { dead: [1, 2] }, { full: [1, 2, 3, 4] }].map((world) => observationsOf(world));
  const verdicts = [observedMembers({ leader: 1, away: [] }), ...worlds].map((world) => statusOf(world).spare.verdict);
  expect(verdicts).toEqual(["1 disk failure", "No further failure", "Exceeded", "None without an outage"]);
});

test("the advice for several full disks is given once", () => {
  const raised = [1, 2, 3, 4].map((node) => ({ node, alarm: { kind: "disk-full", count: 1, words: ["the disk is full"] } }));
  const { findings } = statusOf(observationsOf({ full: [1, 2, 3, 4], status: { raised } }));
  expect(findings.filter(({ what }) => what.includes("new data is refused"))).toHaveLength(4);
  expect(findings.filter(({ fixes }) => fixes.some(({ command }) => command.includes("--reclaimable")))).toHaveLength(1);
});

test("a finding keeps its id while its words count the time", () => {
  const after = (time: string) => {
    const raised = [{ node: 2, alarm: { kind: "down", count: 1, words: [`down, no heartbeat for ${time}`] } }];
    return statusOf(observationsOf({ dead: [2], status: { raised } })).findings[0];
  };
  expect(after("9 s").what).not.toBe(after("11 s").what);
  expect(after("9 s").id).toBe(after("11 s").id);
});
