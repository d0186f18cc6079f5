import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { MemoryNodeStore } from "../../../src/adapters/storage/memory/memory-node-store.ts";
import { heardIn, heardText } from "../../../src/adapters/storage/stored-values.ts";
import { newMemberKey, pemOf } from "../../../src/core/access/keys.ts";
import { type CountKey, countKeyOf, signedCount } from "../../../src/core/access/signed-count.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import type { ClusterMap, Hello, Run } from "../../../src/core/wire/generated/messages.ts";
import { Witness } from "../../../src/datanode/replica/witness.ts";
import { testMap } from "../../client/fakes.ts";

const ORIGINAL: Run = { id: "original", from: 0 };
const COPY: Run = { id: "copy", from: 10 };
const RESTARTED: Run = { id: "restarted", from: 15 };

/** What another DataNode remembers of dn-2. */
function witness(): Witness {
  return witnessOf(1, expect.unreachable);
}

function witnessOf(self: number, onRefused: () => void, { key, map = testMap(), store = new MemoryNodeStore() }: Parts = {}) {
  return new Witness(new FakeRuntime(), store, self, { map: () => map, key, onRefused });
}

interface Parts {
  readonly key?: CountKey;
  readonly map?: ClusterMap;
  readonly store?: MemoryNodeStore;
}

function hello(...incarnations: readonly Run[]): Hello {
  return { clusterId: "c", node: 2, version: "", runs: incarnations };
}

test("a disk that was restored to a state before its last known commit is refused", () => {
  const disks = witness();
  expect(disks.met(hello(ORIGINAL))).toBeUndefined();
  disks.heard(hello(ORIGINAL), 20);
  expect(disks.met(hello(ORIGINAL, COPY))?.message).toContain("older copy");
});

test("a witness asks for a commit until its records are stored, and not for a count that it already has", async () => {
  const store = new MemoryNodeStore();
  const disks = witnessOf(1, expect.unreachable, { store });
  disks.heard(hello(ORIGINAL), 20);
  expect(disks.isStoreDue).toBe(true);
  await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...disks.unstored() });
  disks.heard(hello(ORIGINAL), 20);
  expect([disks.isStoreDue, store.commits]).toEqual([false, 0]);
});

test("records that are stored already go only into commits with accepts, which save the chosen marks with them", async () => {
  const store = new MemoryNodeStore();
  const disks = witnessOf(1, expect.unreachable, { store });
  disks.heard(hello(ORIGINAL), 20);
  await store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [], ...disks.unstored() });
  expect([disks.pendingWrites(false), disks.pendingWrites(true)]).toMatchObject([undefined, { heard: [{ commits: 20 }] }]);
});

test("a witness reports and stores a rolled-back disk until the newest directory serves again", () => {
  const disks = witness();
  disks.heard(hello(ORIGINAL), 15);
  disks.met(hello(ORIGINAL, COPY));
  expect(disks.report()).toMatchObject([{ node: 2, refusedRuns: [COPY.id] }]);
  expect(heardIn(heardText(disks.unstored()?.heard ?? []))).toMatchObject([{ refusedRuns: [COPY.id], runs: [ORIGINAL] }]);
  disks.heard(hello(ORIGINAL, RESTARTED), 16);
  expect(disks.report().map(({ refusedRuns }) => refusedRuns)).toEqual([undefined]);
});

test.each([
  ["has served with a rolled-back disk", [ORIGINAL], [ORIGINAL, COPY], "NODE_UNREACHABLE"],
  ["has served with another branch of a disk", [ORIGINAL, RESTARTED], [ORIGINAL, COPY], "NODE_UNREACHABLE"],
  ["has seen a restart", [ORIGINAL], [ORIGINAL, RESTARTED], undefined],
  ["has seen a move", [ORIGINAL], [ORIGINAL, { ...COPY, moved: true }], undefined],
  ["has seen many restarts", [ORIGINAL], [ORIGINAL, ...[..."abcdefghij"].map((id) => ({ id, from: 15 }))], undefined],
] as const)("two DataNodes refuse each other only after a fork: one %s", (_, first, second, code) => {
  const [one, three] = [witness(), witnessOf(3, expect.unreachable)];
  one.heard(hello(...first), 15);
  three.heard(hello(...second), 15);
  const from = (node: number, sender: Witness): Hello => ({ ...hello({ id: "own", from: 0 }), node, heard: sender.report() });
  expect([one.met(from(3, three))?.code, three.met(from(1, one))?.code]).toEqual([code, code]);
});

test("the commit count of an old process that wakes up does not affect the incarnation that replaced it", () => {
  const disks = witness();
  disks.met(hello(ORIGINAL));
  disks.heard(hello(ORIGINAL), 10);
  expect(disks.met(hello(ORIGINAL, COPY))).toBeUndefined();
  disks.heard(hello(ORIGINAL, COPY), 11);
  disks.heard(hello(ORIGINAL), 20); // from a session that began earlier
  expect(disks.met(hello(ORIGINAL, COPY, RESTARTED))).toBeUndefined();
  expect(disks.met(hello(ORIGINAL))?.message).toContain("Another process has been started as dn-2 since");
});

test("a DataNode that has moved may lack the last commits of its old process", () => {
  const disks = witness();
  disks.met(hello(ORIGINAL));
  disks.heard(hello(ORIGINAL), 20);
  expect(disks.met(hello(ORIGINAL, COPY))?.message).toContain("older copy");
  expect(disks.met(hello(ORIGINAL, { ...COPY, moved: true }))).toBeUndefined();
});

test("an incarnation that is refused before it serves does not count against the disk", () => {
  const disks = witness();
  disks.heard(hello(ORIGINAL), 5); // this witness has missed the latest commits, but others refuse the older copy
  expect(disks.met(hello(ORIGINAL, COPY))).toBeUndefined();
  expect(disks.met(hello(ORIGINAL, RESTARTED))).toBeUndefined();
});

test("a disk is not taken for a copy of another one that a lost SuperNode had given the same number", () => {
  const disks = witness();
  disks.met({ ...hello(ORIGINAL), diskId: "first" });
  disks.heard({ ...hello(ORIGINAL), diskId: "first" }, 20);
  expect(disks.met({ ...hello(COPY), diskId: "disk2" })).toBeUndefined();
  disks.heard({ ...hello(COPY), diskId: "disk2" }, 12);
  disks.heard({ ...hello(ORIGINAL), diskId: "first" }, 30); // its number belongs to the other one now
  expect(disks.met({ ...hello(RESTARTED), diskId: "disk2" })?.message).toContain("is a copy");
});

/**
 * dn-2 runs as `original` on this disk, and signs its commit count. What dn-1 then says about a disk with these incarnations;
 * whether the DataNode with that disk ends.
 */
function refusedDisk(...incarnations: readonly Run[]) {
  const key = countKeyOf(pemOf(newMemberKey()));
  const [original, other] = [new MemoryNodeStore(), new MemoryNodeStore()];
  original.addIncarnation(ORIGINAL.id, ORIGINAL.from);
  for (const { id, from } of incarnations) other.addIncarnation(id, from);
  const serving = witnessOf(2, expect.unreachable, { key, store: original });
  serving.serve();
  const signed = serving.signedCommits();
  const peer = witness();
  peer.met(hello(ORIGINAL));
  peer.heard(hello(ORIGINAL), 10, signed);
  const refusal = peer.met(hello(...incarnations));
  const endedBy = (error: QdfsError, parts: Parts = {}): boolean => {
    let isEnded = false;
    const end = (): void => {
      isEnded = true;
    };
    witnessOf(2, end, { key, store: other, ...parts }).refused(1, error);
    return isEnded;
  };
  return { refusal, endedBy, signed };
}

test("a disk is not refused by whoever answers at a former address of another DataNode", () => {
  const map = testMap();
  const grpc = map.nodes[0]?.grpc;
  const endedAt = (at: string | undefined): boolean => {
    let isEnded = false;
    const disks = witnessOf(2, () => (isEnded = true), { map });
    disks.refused(1, new QdfsError("DISK_REFUSED", "it is a copy"), at);
    return isEnded;
  };
  expect([undefined, grpc, "former:1"].map(endedAt)).toEqual([true, true, false]);
});

test("a DataNode of a secure cluster ends when another one proves that its disk is a copy", () => {
  const { refusal, endedBy } = refusedDisk(COPY);
  expect(refusal?.message).toContain("is a copy");
  expect(refusal && endedBy(refusal)).toBe(true);
});

test("a DataNode of a secure cluster cannot end another one by refusing its disk without a proof", () => {
  const { endedBy, signed } = refusedDisk(COPY);
  const stranger = countKeyOf(pemOf(newMemberKey()));
  const forged = signedCount({ run: "invented", commits: 1, restoredBy: "" }, stranger);
  for (const proof of [undefined, "", forged, signed?.replace(ORIGINAL.id, "invented")])
    expect(endedBy(new QdfsError("DISK_REFUSED", "it is a copy", { proof }))).toBe(false);
});

test("a DataNode of a secure cluster ignores a proof that says nothing against its disk", () => {
  const { refusal, endedBy, signed } = refusedDisk(ORIGINAL, RESTARTED);
  expect(refusal).toBeUndefined();
  expect(endedBy(new QdfsError("DISK_REFUSED", "it is a copy", { proof: signed }))).toBe(false);
});

test("after all disks were restored from a snapshot, what they signed before proves nothing", () => {
  const { refusal, endedBy } = refusedDisk(COPY);
  expect(refusal && endedBy(refusal, { map: testMap({ restored: 2, restoredBy: "life" }) })).toBe(false);
});

test("a DataNode of an open cluster ends when another one refuses its disk", () => {
  const { refusal, endedBy } = refusedDisk(COPY);
  expect(refusal && endedBy(new QdfsError("DISK_REFUSED", refusal.message), { key: undefined })).toBe(true);
});

test("a commit count from a client, or without an incarnation, changes no record", () => {
  const disks = witness();
  disks.heard({ ...hello(ORIGINAL), node: 0 }, 20);
  expect(disks.about(0)).toBeUndefined();
  disks.heard(hello(ORIGINAL), 10);
  disks.heard(hello(), 20);
  expect(disks.about(2)).toMatchObject({ run: ORIGINAL.id, commits: 10 });
});

test("an invalid description of a disk is refused before it can be stored", () => {
  const tooLong = "x".repeat(10_000);
  expect(witness().met(hello({ id: tooLong, from: 0 }))?.code).toBe("BAD_REQUEST");
  expect(witness().met({ ...hello(ORIGINAL), diskId: tooLong })?.code).toBe("BAD_REQUEST");
});

test("a count that arrives late does not make an older copy of the disk acceptable", () => {
  const disks = witness();
  for (const commits of [20, 5]) disks.heard(hello(ORIGINAL), commits);
  expect(disks.met(hello(ORIGINAL, COPY))?.code).toBe("DISK_REFUSED");
});
