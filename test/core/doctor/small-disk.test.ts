import { expect, test } from "bun:test";
import { roomHints, storageFindings } from "../../../src/core/doctor/storage.ts";
import { trashFindings } from "../../../src/core/doctor/trash.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { spaceOf } from "../../../src/datanode/garbage/auto-purge/low-space.ts";
import { observationsOf } from "./fakes.ts";

test.each([400, 1024, 4096])("a disk of %d MiB gets a warning only if automatic purging cannot keep its room", (mib) => {
  const kindsWith = (spareBytes: number) => {
    const freeBytes = FREE_BYTES_MIN + spareBytes;
    const seen = observationsOf({ statuses: { 1: { freeBytes, usedBytes: mib * MIB - freeBytes } } });
    const map = { ...seen.map, policy: { ...seen.map.policy, autoPurge: true } };
    return storageFindings({ ...seen, map }).map(({ kind }) => kind);
  };
  const { lowBytes } = spaceOf(0, mib * MIB);
  expect([kindsWith(0.9 * lowBytes), kindsWith(0.42 * lowBytes)]).toEqual([[], ["disk-filling"]]);
});

test("draining is suggested only if another DataNode can take the data", () => {
  expect([3, 4].map((nodes) => roomHints(observationsOf({ nodes })).join().includes("qdfs drain"))).toEqual([false, true]);
});

test("the advice to add a DataNode says that a full one may have to be drained afterwards", () => {
  expect(roomHints(observationsOf({ nodes: 1, n: 1, w: 1, r: 1 })).at(-1)).toMatch(/then drain/);
});

test("a disk without free inodes is reported as full, with the cause", () => {
  const found = storageFindings(observationsOf({ statuses: { 1: { lacksInodes: true } } }));
  expect(found).toMatchObject([{ kind: "disk-full", severity: "critical", what: expect.stringContaining("inodes") }]);
});

test("a rewrite is suggested for a large database of an earlier release, but not for a small one", () => {
  const fixFor = (usedBytes: number) =>
    trashFindings(observationsOf({ statuses: { 1: { oldDatabase: { usedBytes, reusableBytes: 0 } } } })).flatMap(
      ({ fix }) => fix,
    );
  expect([fixFor(MIB), fixFor(100 * MIB)]).toEqual([[], [expect.stringMatching(/^qdfs compact DIR/)]]);
});

test("nobody is told to stop a server for a rewrite that would be refused", () => {
  const statuses = { 1: { freeBytes: 102 * MIB, oldDatabase: { usedBytes: 100 * MIB, reusableBytes: 0 } } };
  const { fix } = trashFindings(observationsOf({ statuses })).find(({ kind }) => kind === "database-needs-rewrite");
  expect(fix[0]).toContain("first free 3.0 MiB");
});

test("nobody is told to purge a disk that damaged files have filled", () => {
  const hintsWith = (quarantinedBytes: number, other = {}) => {
    const fileSystem = { device: "1", usedBytes: 0, dataDir: "/mnt/a b", quarantinedBytes };
    return roomHints(observationsOf({ statuses: { 1: { freeBytes: MIB, usedBytes: 100 * MIB, fileSystem }, 2: other } })).join(
      "\n",
    );
  };
  expect(hintsWith(8_192 * MIB)).toMatch(
    /^qdfs scrub --node dn-1 .* 8.0 GiB of damaged files are in '\/mnt\/a b\/quarantine'[^\n]*$/,
  );
  for (const hints of [hintsWith(2 * MIB), hintsWith(8_192 * MIB, { freeBytes: MIB })])
    expect(hints).toMatch(/quarantine.*qdfs purge/s);
  expect(hintsWith(0)).not.toContain("quarantine");
});
