import { expect, test } from "bun:test";
import { refuseShorterTrash } from "../../src/supernode/shorter-trash.ts";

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
