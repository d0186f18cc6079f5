import { expect, test } from "bun:test";
import { refuseAutoPurge, refuseShorterTrash } from "../../src/supernode/shorter-trash.ts";

const [NOW_MS, STORED_MS] = [10_000, 5_000];
const catalogueOf = (...agesMs) => ({
  trashUsage: (_, beforeMs) => ({ files: agesMs.filter((ageMs) => NOW_MS - ageMs < beforeMs).length }),
});
const start = (catalogue, asked) => () => refuseShorterTrash(catalogue, { tombstoneGraceMs: STORED_MS }, asked, NOW_MS);

test("a shorter trash needs --yes only if it would purge files that the stored period keeps", () => {
  expect(start(catalogueOf(500, 2_000, 6_000), { tombstoneGraceMs: 1_000 })).toThrow("1 file at once");
  expect(start(catalogueOf(2_000), { tombstoneGraceMs: 1_000, yes: true })).not.toThrow();
  expect(start(catalogueOf(500, 6_000), { tombstoneGraceMs: 1_000 })).not.toThrow();
  expect(start(catalogueOf(2_000), {})).not.toThrow();
});

test("a catalogue that was replaced does not show that the trash is empty", () => {
  expect(start({ ...catalogueOf(), wasReplaced: true }, { tombstoneGraceMs: 1_000 })).toThrow("may purge files");
});

test("turning automatic purging on needs --yes only if there may be something to purge", () => {
  const holding = (files: number, oldVersions: number) => ({ trashUsage: () => ({ files }), usage: () => ({ oldVersions }) });
  const turn =
    (catalogue, asked, autoPurge = false) =>
    () =>
      refuseAutoPurge(catalogue, { autoPurge }, asked);
  const on = { autoPurge: true };
  for (const catalogue of [holding(1, 0), holding(0, 1), { ...holding(0, 0), wasReplaced: true }])
    expect(turn(catalogue, on)).toThrow("start once with --yes");
  expect(turn(holding(0, 0), on)).not.toThrow();
  expect(turn(holding(1, 1), on, true)).not.toThrow();
  for (const asked of [{ ...on, yes: true }, { autoPurge: false }, { keepFreePercent: 50 }])
    expect(turn(holding(1, 1), asked)).not.toThrow();
});
