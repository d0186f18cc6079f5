/** What `qdfs storage set auto` plans and sets. e2e/machines/automatic-layout.test.ts runs it in a real store. */
import { expect, test } from "bun:test";
import { applyAutomaticLayout, planAutomaticLayout } from "../../src/cli/administration/automatic-layout.ts";
import { formatGain } from "../../src/core/cluster/capacity/protection-advice.ts";
import { estimateLayout } from "../../src/core/cluster/capacity/room.ts";
import { shareOnDisks } from "../../src/core/cluster/capacity/share-on-disks.ts";
import { formatCode } from "../../src/core/cluster/capacity/storage.ts";
import { requireCodeFits, schemeOf, withStorage } from "../../src/core/cluster/capacity/storage-plan.ts";
import { firstAssignment } from "../../src/core/cluster/map/placement.ts";
import { leavePlan } from "../../src/core/cluster/membership/leave.ts";
import { formatQuorumSpec, parseQuorumSpec } from "../../src/core/cluster/quorum/quorum-spec.ts";
import { LeaveStep, QuorumSource } from "../../src/core/wire/generated/messages.ts";
import { mapOf, nodeOf, POLICY } from "../core/cluster/maps.ts";

const DISK_BYTES = 2 ** 40;
const { AUTOMATIC, OWNER } = QuorumSource;

/** A leader with the real checks of a code and a quorum. `hosts` has a letter for each disk, of which `full` is used by rows. */
function store(
  hosts: string,
  { quorum = "majority", source, code, full = 0, large = 0, launch, isShared = false, lacksSimd = false, fileBytes = 10 } = {},
) {
  const nodes = [...hosts].map((hostId, at) => ({ ...nodeOf(at + 1), hostId }));
  const policy = { ...POLICY, ...parseQuorumSpec(quorum), source };
  const plain = {
    ...mapOf(3, 1),
    supernodes: ["h:7000"],
    nodes,
    policy,
    partitions: firstAssignment(nodes, policy, 256),
    launch,
  };
  const usedBytes = (full + large) * DISK_BYTES;
  const reports = nodes.map((node) => ({
    node,
    usedBytes,
    freeBytes: DISK_BYTES - usedBytes,
    capacityBytes: DISK_BYTES,
    lacksSimd,
    fileSystem: { device: isShared ? "one" : String(node.number), usedBytes },
  }));
  const diskBytes = large * DISK_BYTES * nodes.length;
  const bytes = (usedBytes * nodes.length) / policy.n;
  const client = {
    map: code ? withStorage(plain, { ...code, directShards: true }) : plain,
    failsQuorum: false,
    refreshMap: async () => client.map,
    examine: async () => ({ map: client.map }),
    status: async () => ({ nodes: reports, policy: client.map.policy, bytes, files: bytes / fileBytes }),
    async setStorage(request) {
      const [before, next] = [schemeOf(client.map), withStorage(client.map, request)];
      if (!request.dryRun) client.map = next;
      return { before, after: schemeOf(next), risk: "", sizeBytes: 0, diskBytes, chunkBytes: diskBytes / policy.n };
    },
    async setQuorum({ n, w, r, name, automatic }) {
      if (client.failsQuorum) throw new Error("interrupted");
      const next = { ...client.map, policy: { ...client.map.policy, n, w, r, name, source: automatic ? AUTOMATIC : OWNER } };
      requireCodeFits(client.map, [next], "with it");
      client.map = next;
    },
  };
  const plan = (...leaving: number[]) =>
    planAutomaticLayout(
      client,
      { warning() {} },
      { without: () => leaving, requestFor: (one) => (one.k > 0 ? { ...one, directShards: true } : one) },
    );
  const set = async (...leaving: number[]): Promise<string> => {
    await applyAutomaticLayout(client, await plan(...leaving));
    return `${formatQuorumSpec(client.map.policy)} ${formatCode(client.map.storage)}`;
  };
  return { client, plan, set, gain: () => formatGain(client.map, { nodes: reports }) };
}

const FOUR = { quorum: "n=4,w=3,r=2", source: AUTOMATIC, code: { k: 2, m: 2 } };

test.each([
  ["three disks", "aaa", {}, "majority,n=3 copies", undefined],
  ["four disks", "aaaa", { code: { k: 2, m: 2 } }, "n=4,w=3,r=2 2+2", "read without any 2 disks instead of 1"],
  ["a single parity shard", "aaaaaa", { code: { k: 5, m: 1 } }, "majority,n=5 4+2", "read without any 2 disks"],
  ["four parity shards", "aaaaaaaa", { code: { k: 4, m: 4 } }, "n=8,w=5,r=4 4+4", "read without any 4 disks"],
  ["eight disks", "a".repeat(8), { code: { k: 4, m: 2 } }, "majority,n=7 5+3", "any 3 disks instead of 1"],
  ["twelve disks", "a".repeat(12), { code: { k: 4, m: 2 } }, "majority,n=9 8+4", "any 4 disks instead of 1"],
  ["twelve disks and no AVX", "a".repeat(12), { lacksSimd: true }, "majority,n=5 copies", "any 2 disks instead of 1"],
  ["a fifth disk", "aaaaa", FOUR, "majority,n=5 3+2", "writes would work without any 2 disks"],
  ["two small machines beside the first", "aaaabc", FOUR, "majority,n=3 2+2", "any one machine could fail"],
  ["one file system", "aaaaaa", { isShared: true }, "majority,n=3 copies", undefined],
  ["the owner's majority of three", "aaaaaa", { source: OWNER }, "majority,n=3 4+2", undefined],
  ["a quorum of an earlier release that was no default", "aaaaaa", { quorum: "n=3,w=2,r=2" }, "n=3,w=2,r=2 4+2", undefined],
  [
    "the default of an earlier chart",
    "abcd",
    { quorum: "n=3", launch: { helmRelease: "a/b" } },
    "n=4,w=3,r=2 2+2",
    "read without",
  ],
])("a store with %s", async (_, hosts, options, layout, gain) => {
  const one = store(hosts, options);
  expect(one.gain()).toEqual(gain && expect.stringContaining(gain));
  expect(await one.set()).toBe(layout);
  expect(one.gain()).toBeUndefined();
});

test("a plan changes nothing, and a second run takes the step that an interrupted one has left", async () => {
  const { client, plan, set } = store("aaaaaa");
  const before = client.map;
  expect((await plan()).lines.join("\n")).toMatch(
    /needs 5 SuperNodes\. With 1, listings survive the loss of 0 disks.*\n.*--join/,
  );
  expect(client.map).toBe(before);
  client.failsQuorum = true;
  await expect(set()).rejects.toThrow("interrupted");
  client.failsQuorum = false;
  expect(await set()).toBe("majority,n=5 4+2");
});

test("more copies of small files are refused if they do not fit, but a store that is as full of large files gets its code", async () => {
  const small = store("aaaaaa", { full: 0.7 });
  const before = small.client.map;
  await expect(small.set()).rejects.toMatchObject({ code: "STORAGE_FULL" });
  expect(small.client.map).toBe(before);
  expect(await store("aaaaaa", { full: 0.3 }).set()).toBe("majority,n=5 4+2");
  expect(await store("aaaaaa", { large: 0.7 }).set()).toBe("majority,n=5 4+2");
});

test("small files that become shards count as shards, and those that become copies as copies", async () => {
  expect(await store("aaaaaa", { full: 0.7, fileBytes: 60_000 }).set()).toBe("majority,n=5 4+2");
  const thin = { quorum: "majority,n=5", source: AUTOMATIC, code: { k: 3, m: 2 }, fileBytes: 60_000 };
  await expect(store("aaaaa", { ...thin, full: 0.85 }).plan(2)).rejects.toMatchObject({ code: "STORAGE_FULL" });
  const { usedBytes, neededBytes } = (await store("aaaaa", { ...thin, full: 0.2 }).plan(2)).fields;
  expect(neededBytes / usedBytes).toBeCloseTo(4 / 2 / (5 / 3));
});

test("what compression saves is not taken for small files", () => {
  const { map } = store("aaaaaa").client;
  const target = store("aaaaaa", { quorum: "majority,n=5", code: { k: 4, m: 2 } }).client.map;
  const nodes = map.nodes.map((node) => ({ node, usedBytes: 1e9, freeBytes: DISK_BYTES }));
  const storage = { copyBytes: 0, shardBytes: 1.5e9, codedBytes: 1e9 };
  const figures = (sizes) => [
    estimateLayout(map, target, { nodes, files: 1_000, ...sizes }, { chunkBytes: 1e9, diskBytes: 3e9 }).neededBytes,
    shareOnDisks(target, { storage, files: 1_000, ...sizes }),
  ];
  expect(figures({ bytes: 5e9, savedBytes: 4e9 })).toEqual(figures({ bytes: 1e9 }));
  expect(figures({ bytes: 5e9, savedBytes: 4e9 })[1]).toBe(1.5 / 5);
});

test("a layout that survives fewer disks needs --accept-risk", async () => {
  await expect(store("aaaa", { ...FOUR, isShared: true }).set()).rejects.toThrow("only 1 file system. Use --accept-risk");
});

test.each([
  ["aaaa", FOUR, "majority,n=3 copies"],
  ["aaaaa", { quorum: "majority,n=5", source: AUTOMATIC, code: { k: 3, m: 2 } }, "n=4,w=3,r=2 2+2"],
  ["aaaaaaa", { quorum: "majority,n=7", source: AUTOMATIC, code: { k: 4, m: 3 } }, "majority,n=5 4+2"],
  ["aaaaaaaaa", { quorum: "majority,n=9", source: AUTOMATIC, code: { k: 5, m: 4 } }, "majority,n=7 5+3"],
])("on the disks %s, a refused drain names the command that allows it", async (hosts, options, layout) => {
  const { client, set } = store(hosts, options);
  const hint = expect.stringMatching(/first run: qdfs storage set auto --without dn-2$/);
  const drain = () => leavePlan(client.map, 2, LeaveStep.DRAIN);
  expect(drain).toThrow(expect.objectContaining({ details: expect.objectContaining({ hint }) }));
  expect(await set(2)).toBe(layout);
  expect(drain).not.toThrow();
});

test.each([
  [8, 7, { k: 5, m: 3 }],
  [12, 9, { k: 8, m: 4 }],
])("on %d disks, a refused drain names the narrower code that keeps the parity", (disks, n, { k, m }) => {
  const { client } = store("a".repeat(disks), { quorum: `majority,n=${n}`, source: AUTOMATIC, code: { k, m } });
  const hint = expect.stringContaining(`qdfs storage set ${k - 1}+${m}`);
  const drain = () => leavePlan(client.map, 2, LeaveStep.DRAIN);
  expect(drain).toThrow(expect.objectContaining({ details: expect.objectContaining({ hint }) }));
  client.map = withStorage(client.map, { k: k - 1, m });
  expect(drain).not.toThrow();
});

test("an old store's small chunks count as coded, also when a run is repeated during the conversion", () => {
  const { client } = store("aaaaaa", { code: { k: 4, m: 2 } });
  const target = client.map;
  const old = { ...target, storage: { ...target.storage, codesSmallFiles: false } };
  const nodes = target.nodes.map((node) => ({ node, usedBytes: 500, freeBytes: DISK_BYTES }));
  const needed = (map, waitingBytes) => {
    const storage = { copyBytes: 3_000, waitingBytes, current: true, settled: waitingBytes === 0 };
    return estimateLayout(map, target, { nodes, storage }, { chunkBytes: 1_000, diskBytes: 3_000 }).neededBytes;
  };
  expect([needed(old, 0), needed(target, 1_000), needed(target, 0)]).toEqual([1_500, 1_500, 3_000]);
});

test("what compression saves is not taken for small files that a code would shrink", () => {
  const { map: coded } = store("aaaaaa", { code: { k: 4, m: 2 } }).client;
  const target = { ...coded, policy: { ...coded.policy, n: 4, w: 3, r: 2 } };
  const map = { ...target, storage: undefined };
  const nodes = target.nodes.map((node) => ({ node, usedBytes: 1e9, freeBytes: DISK_BYTES }));
  const needed = (sizes: { bytes: number; savedBytes?: number }) =>
    estimateLayout(map, target, { nodes, files: 10, ...sizes }, { chunkBytes: 1e9, diskBytes: 3e9 }).neededBytes;
  expect(needed({ bytes: 5e9 })).toBeLessThan(needed({ bytes: 1e9 }));
  expect(needed({ bytes: 5e9, savedBytes: 4e9 })).toBe(needed({ bytes: 1e9 }));
});
