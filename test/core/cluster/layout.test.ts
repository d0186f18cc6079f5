/** The usable space and the tolerated failures that a first start and `qdfs storage` print. */
import { expect, test } from "bun:test";
import { withHolders } from "../../../src/core/cluster/capacity/holders.ts";
import { formatCode } from "../../../src/core/cluster/capacity/storage.ts";
import { withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { firstAssignment } from "../../../src/core/cluster/map/placement.ts";
import { withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { parseQuorumSpec } from "../../../src/core/cluster/quorum/quorum-spec.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { bestProtection } from "../../../src/core/views/best-protection.ts";
import { formatLayout } from "../../../src/core/views/layout.ts";
import { layoutOf } from "../../../src/core/views/layout-figures.ts";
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
    { nodes: reports, supernodes: members, storage },
  ] as const;
}

const layout = (...given: Parameters<typeof cluster>) => layoutOf(...cluster(...given));

const FIVE = { quorum: "majority,n=5", voters: 5 };

test.each([
  ["three copies", "abcd", {}, 2, 1],
  ["a late heartbeat", "abcd", { state: NodeState.SUSPECT }, 2, 1],
  ["two disks", "ab", { quorum: "read-optimized,n=2", voters: 1 }, 1, 0],
  ["one SuperNode", "abcd", { voters: 1 }, 2, 0],
  ["a silent SuperNode", "abcd", { silent: 1 }, 2, 0],
  ["SuperNodes on unknown disks", "abcd", { isListed: false }, 2, 0],
  ["a single parity shard", "abcd", { code: { k: 3, m: 1 } }, 1, 1],
  ["five copies and 4+4", "abcdefgh", { ...FIVE, code: { k: 4, m: 4 } }, 4, 2],
  ["five copies and three SuperNodes", "abcdefgh", { ...FIVE, voters: 3 }, 4, 1],
  ["complete stripes", "abcd", { code: { k: 2, m: 2 }, storage: { spares: [0, 0, 9] } }, 2, 1],
  ["stripes of a former code with one parity shard", "abcd", { storage: { spares: [0, 9] } }, 1, 1],
  ["stripes that wait for two new shards", "abcd", { code: { k: 2, m: 2 }, storage: { spares: [1, 0, 9] } }, 0, 0],
  ["an unreadable stripe", "abcd", { code: { k: 2, m: 2 }, storage: { spares: [0, 0, 9], unreadable: 1 } }, 0, 0],
  ["one file system", "aaaa", {}, 0, 0],
  ["two directories on one file system", "aabc", {}, 1, 0],
  ["five copies on pairs of directories", "aabbccdd", FIVE, 2, 1],
])("the disks that may fail with %s", (_, devices, options, failuresWithoutLoss, failuresWithoutOutage) => {
  expect(layout(devices, options)).toMatchObject({ failuresWithoutLoss, failuresWithoutOutage });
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
  ["abcdefgh", {}, "4+2"],
  ["abcdefgh", { code: { k: 4, m: 2 } }, undefined],
  ["abcdefghijkl", FIVE, "8+4"],
])("the code that is suggested for the disks %s with %j", (devices, options, code) => {
  expect(/qdfs storage set (\S+)/.exec(formatLayout(layout(devices, options)).join("\n"))?.[1]).toBe(code);
});

test("stripes are named as the reason only if they lower the number", () => {
  const textWith = (spares) => formatLayout(layout("abcd", { storage: { spares } })).join("\n");
  expect(textWith([0, 9])).toContain("spare shards");
  expect(textWith([0, 0, 9])).not.toContain("spare shards");
});

test("nothing is promised while a DataNode is down", () => {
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
  expect(formatLayout(layout("abcdefg", { code }), { code }).join()).not.toContain("with that erasure code");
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
  ["twelve disks", "abcdefghijkl", {}, "n=5 10+2"],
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
