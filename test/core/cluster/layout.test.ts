/** The usable space and the tolerated failures that a first start and `qdfs storage` print. */
import { expect, test } from "bun:test";
import { withHolders } from "../../../src/core/cluster/capacity/holders.ts";
import { formatCode } from "../../../src/core/cluster/capacity/storage.ts";
import { withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { statusTolerance } from "../../../src/core/register/tolerance.ts";
import { bestProtection } from "../../../src/core/views/best-protection.ts";
import { formatLayout } from "../../../src/core/views/layout.ts";
import { layoutOf } from "../../../src/core/views/layout-figures.ts";
import { formatTolerance, formatToleranceDetails } from "../../../src/core/views/tolerance.ts";
import { NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { mapOf, nodeOf, POLICY } from "./maps.ts";

/** `devices` has a letter for each DataNode, which names its file system, and `hosts` its machine. `tib`: sizes other than 1. */
function cluster(
  devices: string,
  {
    quorum = "majority",
    code,
    voters = 3,
    silent = 0,
    state = NodeState.UP,
    isListed = true,
    tib = {},
    storage,
    hosts = "",
  } = {},
) {
  const nodes = [...devices].map((_, at) => ({ ...nodeOf(at + 1), grpc: `h:${7101 + at}`, hostId: hosts[at] ?? "h" }));
  const policy = { ...POLICY, ...parseQuorumSpec(quorum) };
  const plain = { ...mapOf(3, 1), nodes, policy, partitions: firstAssignment(nodes, policy, 1024) };
  const members = Array.from({ length: voters }, (_, at) => ({ number: at + 1, address: `h:700${at}`, up: at >= silent }));
  const map = {
    ...(code ? withStorage(plain, code) : plain),
    members,
    voters: [{ numbers: members.map(({ number }) => number) }],
    accounts: isListed ? [{ name: "machine-h-012345", role: "admin" }] : [],
  };
  const reports = nodes.map((node, at) => ({
    node: at === 0 ? { ...node, state } : node,
    usedBytes: 0,
    capacityBytes: (tib[devices[at]] ?? 1) * 2 ** 40 + FREE_BYTES_MIN,
    freeBytes: (tib[devices[at]] ?? 1) * 2 ** 40 + FREE_BYTES_MIN,
    fileSystem: { device: devices[at], usedBytes: 0 },
  }));
  return [
    { ...map, weightsBySize: true },
    { nodes: reports, supernodes: members, storage, raised: [] },
  ] as const;
}

const layout = (...given: Parameters<typeof cluster>) => layoutOf(...cluster(...given));

const FIVE = { quorum: "majority,n=5", voters: 5 };

const tolerance = (...given: Parameters<typeof cluster>) => statusTolerance(...cluster(...given));
const CODED = { k: 2, m: 2 };
const FOUR = { quorum: "n=4,w=3,r=2", code: CODED };

// The figures are for reads, for writes, without loss, and without loss of older data.
test.each([
  ["three copies", "abcd", {}, [1, 1, 1, 2]],
  ["a disk that is down", "abcd", { state: NodeState.DOWN }, [0, 0, 0, 1]],
  ["two disks", "ab", { quorum: "read-optimized,n=2", voters: 2 }, [1, 0, 1, 1]],
  ["four disks", "abcd", FOUR, [2, 1, 2, 2]],
  ["four disks, of which one is down", "abcd", { ...FOUR, state: NodeState.DOWN, silent: 1 }, [1, 0, 1, 1]],
  ["one SuperNode", "abcd", { voters: 1 }, [0, 0, 1, 2]],
  ["a silent SuperNode", "abcd", { ...FOUR, silent: 1 }, [1, 1, 2, 2]],
  ["SuperNodes on unknown disks", "abcd", { isListed: false }, [0, 0, 1, 2]],
  ["a single parity shard", "abcd", { code: { k: 3, m: 1 } }, [1, 1, 1, 1]],
  ["five replicas and 4+2", "abcdef", { ...FIVE, code: { k: 4, m: 2 } }, [2, 2, 2, 2]],
  ["five replicas and three SuperNodes", "abcdef", { ...FIVE, code: { k: 4, m: 2 }, voters: 3 }, [2, 2, 2, 2]],
  ["complete stripes", "abcd", { ...FOUR, storage: { spares: [0, 0, 9] } }, [2, 1, 2, 2]],
  ["stripes of a former code with one parity shard", "abcd", { storage: { spares: [0, 9] } }, [1, 1, 1, 1]],
  ["stripes that wait for two new shards", "abcd", { ...FOUR, storage: { spares: [1, 0, 9] } }, [0, 1, 0, 0]],
  ["an unreadable stripe", "abcd", { ...FOUR, storage: { spares: [0, 0, 9], unreadable: 1 } }, [-1, 1, -1, -1]],
  ["one file system", "aaaa", {}, [0, 0, 0, 0]],
  ["two directories on one file system", "aabc", {}, [0, 0, 0, 1]],
  ["4+2 on pairs of directories", "aabbcc", { ...FIVE, code: { k: 4, m: 2 } }, [1, 1, 1, 1]],
])("the disks that may fail with %s", (_, devices, options, figures) => {
  const { disks, disksForOlderData } = tolerance(devices, options);
  expect([disks.reads, disks.writes, disks.loss, disksForOlderData]).toEqual(figures);
});

test("the summary for scripts counts acknowledged writes, and an outage of either reads or writes", () => {
  expect(layout("abcd")).toMatchObject({ failuresWithoutLoss: 1, failuresWithoutOutage: 1 });
  expect(layout("abcd", FOUR)).toMatchObject({ failuresWithoutLoss: 2, failuresWithoutOutage: 1 });
});

test("directories on one file system are one disk, also while no leader hears their heartbeats", () => {
  const [map, status] = cluster("aabc");
  const nodes = status.nodes.map(({ node, fileSystem }) => ({ node, health: { device: fileSystem.device, unreached: [] } }));
  expect(statusTolerance(map, { ...status, nodes })).toMatchObject({ disks: { reads: 0 }, dataNodes: { reads: 1 } });
});

test.each([
  ["abcd", FOUR, "2 disks may fail without loss of data, 2 for reads and listings, and 1 for writes"],
  ["abc", { state: NodeState.DOWN }, "no further disk may fail without loss of data or an outage"],
  ["aaa", {}, "no disk may fail without loss of data or an outage; DataNodes that share a file system count as one disk"],
  [
    "abc",
    { voters: 1 },
    "1 disk may fail without loss of data, none for reads and listings, and none for writes; too few disks have a running SuperNode",
  ],
  // The SuperNodes of this fake are all on one machine.
  [
    "abc",
    { hosts: "xyz" },
    "1 disk may fail without loss of data or an outage; 1 machine may fail without loss of data, none for reads and listings, and none for writes",
  ],
])("the sentence about the disks %s with %j", (devices, options, sentence) => {
  expect(formatTolerance(tolerance(devices, options))).toBe(sentence);
});

test.each([
  ["three copies", "abc", {}, 1],
  ["one file system", "aaaa", {}, 1 / 3],
  ["4+2", "abcdef", { code: { k: 4, m: 2 } }, 4],
])("the usable space with %s", (_, devices, options, tib) => {
  expect(layout(devices, options).usableBytes / 2 ** 40).toBeCloseTo(tib);
  expect(formatLayout(layout(devices, options)).join("\n")).not.toContain("first disk");
});

test.each([
  ["three copies", "abc", { tib: { a: 0.5 } }, 0.5, 1],
  ["4+2", "abcdef", { code: { k: 4, m: 2 }, tib: { a: 0.5 } }, 2, 3],
])(
  "the usable space with %s includes the copies that fit after a small disk is full",
  (_, devices, options, protectedTib, tib) => {
    const figures = layout(devices, options);
    expect(figures.protectedBytes / 2 ** 40).toBeCloseTo(protectedTib);
    expect(figures.usableBytes / 2 ** 40).toBeWithin(0.95 * tib, 1.01 * tib);
    expect(formatLayout(figures).join("\n")).toContain("the first disk is full at about");
  },
);

test.each([
  ["abc", {}, undefined],
  ["abcd", {}, "2+2"],
  ["aaaa", {}, undefined],
  ["abcdefgh", {}, "6+2"],
  ["abcdef", { code: { k: 4, m: 2 } }, undefined],
  ["abcdefghijkl", FIVE, "10+2"],
  ["abcdefghijkl", { ...FIVE, code: { k: 4, m: 4 } }, "8+4"],
])("the code that is suggested for the disks %s with %j", (devices, options, code) => {
  expect(/qdfs storage set (\S+)/.exec(formatLayout(layout(devices, options)).join("\n"))?.[1]).toBe(code);
});

test("stripes are named as the reason only if they lower the number", () => {
  const textWith = (spares) => formatToleranceDetails(tolerance("abcd", { storage: { spares } })).join("\n");
  expect(textWith([0, 9])).toContain("spare shards");
  expect(textWith([0, 0, 9])).not.toContain("spare shards");
});

test("no space is promised while a DataNode is down", () => {
  expect(formatLayout(layout("abcd", { state: NodeState.DOWN }))).toEqual([expect.stringContaining("unknown")]);
});

test("the suggested command has the variables that reach the store", () => {
  const lines = formatLayout(layout("abcd"), { variables: "QDFS_SERVER_DIR=/a " }).join("\n");
  expect(lines).toContain("run: QDFS_SERVER_DIR=/a qdfs storage set 2+2\n");
});

test("a better code is said to take more CPU time only if the store has copies", () => {
  const code = { k: 2, m: 2 };
  expect(formatLayout(layout("abcdef")).join()).toContain("more CPU time, and a disk can be drained");
  const text = formatLayout(layout("abcdef", { code }), { code }).join("\n");
  expect(text).toContain("storage set 4+2\nwith that erasure code, a disk can be drained");
  const spare = layout("abcdefg", { code, hosts: "xxxyyzz" });
  expect(formatLayout(spare, { code }).join()).toMatch(/storage set 4\+2$/);
});

test.each(["abcd", "aaaa", "abcdef"])("direct shards are offered for the code in force on the disks %s", (devices) => {
  const code = { k: 2, m: 2 };
  const lines = formatLayout(layout(devices, { code }), { code, offersDirectShards: true, variables: "QDFS_SERVER_DIR=/a " });
  expect(lines).toContainEqual(expect.stringMatching(/run: QDFS_SERVER_DIR=\/a qdfs storage set 2\+2 --direct-shards$/));
});

const defaultStorage = (map, status) => bestProtection(map, status, {}).code;

test.each([
  ["three disks", "abc", {}, "n=3 copies"],
  ["four disks", "abcd", {}, "n=4 2+2"],
  ["five disks", "abcde", {}, "n=5 3+2"],
  ["six disks", "abcdef", {}, "n=5 4+2"],
  ["eight disks", "abcdefgh", {}, "n=7 5+3"],
  ["twelve disks", "abcdefghijkl", {}, "n=9 8+4"],
  ["seventeen disks", "abcdefghijklmnopq", {}, "n=9 12+4"],
  ["twenty-four disks", "abcdefghijklmnopqrstuvwx", {}, "n=9 12+4"],
  ["three machines with four disks each", "abcdefghijkl", { hosts: "xxxxyyyyzzzz" }, "n=9 8+4"],
  ["one file system", "aaaaaa", {}, "n=3 copies"],
  ["two directories on one file system", "aabcde", {}, "n=3 copies"],
  ["four machines with two directories on one file system each", "aabbccdd", { hosts: "wwxxyyzz" }, "n=3 2+2"],
  ["three machines with two disks each", "abcdef", { hosts: "xxyyzz" }, "n=5 4+2"],
  ["four machines", "abcd", { hosts: "wxyz" }, "n=4 2+2"],
  ["two machines with three disks each", "abcdef", { hosts: "xxxyyy" }, "n=3 2+2"],
  ["a machine with three of four disks", "abcd", { hosts: "xxxy" }, "n=3 copies"],
  ["one small disk of four", "abcd", { tib: { a: 0.2 } }, "n=4 2+2"],
  ["one small disk of six", "abcdef", { tib: { a: 0.2 } }, "n=5 3+2"],
  ["two copies", "abcdef", { quorum: "majority,n=2" }, "n=2 5+1"],
  ["five copies", "abcdef", FIVE, "n=5 4+2"],
])("the quorum and the storage of a new store with %s", (_, devices, options, expected) => {
  const { quorum, code } = bestProtection(...cluster(devices, options), {
    quorum: options.quorum && parseQuorumSpec(options.quorum),
  });
  expect(`n=${quorum.n} ${formatCode(code)}`).toBe(expected);
});

test("one processor without AVX rules out a code, as a default and as advice", () => {
  const [map, status] = cluster("abcd");
  const nodes = status.nodes.map((node, at) => ({ ...node, lacksSimd: at === 3 }));
  expect(formatCode(defaultStorage(map, { nodes }))).toBe("copies");
  expect(layoutOf(map, { ...status, nodes }).moreSpace).toBeNull();
});

test("the choice waits for a DataNode that is down, unless no code could fit", () => {
  expect(() => defaultStorage(...cluster("abcd", { state: NodeState.DOWN }))).toThrow("needs a report from dn-1");
  expect(formatCode(defaultStorage(...cluster("abc", { state: NodeState.DOWN })))).toBe("copies");
});

test("the choice is the same while the copies of a replaced disk are still being rebuilt", () => {
  const [map, status] = cluster("abcdefg", { code: { k: 4, m: 2 }, state: NodeState.DOWN });
  expect(formatCode(defaultStorage(withHolders(withStanding(map, 1, Standing.DEAD), map), status))).toBe("4+2");
});
