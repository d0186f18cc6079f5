import { expect, test } from "bun:test";
import { statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fillReserve, RESERVE_FILE, withReserve } from "../../../src/adapters/storage/files/reserve.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { scratch } from "../../support/harness.ts";

const MIB = 2 ** 20;
const full = () => new QdfsError("STORAGE_FULL", "no room");

test("the reserve occupies its space, even after a copy has made it sparse", () => {
  using directory = scratch();
  const file = join(directory.path, RESERVE_FILE);
  writeFileSync(file, "");
  truncateSync(file, 4 * MIB);
  fillReserve(directory.path, 4 * MIB);
  expect(statSync(file).blocks * 512).toBeGreaterThanOrEqual(4 * MIB);
});

test("only a write that lacks room gets a part of the reserve, and it fails when the reserve is used up", () => {
  using directory = scratch();
  const size = () => statSync(join(directory.path, RESERVE_FILE)).size;
  const failing = (error) => () =>
    withReserve(directory.path, () => {
      throw error;
    });
  expect(failing(full())).toThrow("no room"); // there is no reserve yet
  fillReserve(directory.path, 4 * MIB);
  expect(failing(new QdfsError("DATA_DIR_UNUSABLE", "broken"))).toThrow("broken");
  expect(size()).toBe(4 * MIB);
  withReserve(directory.path, () => {
    if (size() === 4 * MIB) throw full();
  });
  expect(size()).toBe(3.5 * MIB);
  expect(failing(full())).toThrow("no room");
  expect(size()).toBe(0);
  fillReserve(directory.path, 4 * MIB);
  expect(size()).toBe(4 * MIB);
});
