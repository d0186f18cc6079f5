import { expect, test } from "bun:test";
import { spaceOf } from "../../src/datanode/garbage/low-space.ts";
import { roomHints, storageFindings } from "../../src/doctor/storage.ts";
import { FREE_BYTES_MIN, MIB } from "../../src/limits.ts";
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
