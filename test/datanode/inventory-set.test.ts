import { expect, test } from "bun:test";
import { InventorySet } from "../../src/datanode/migration/inventory-set.ts";

const NAMES = Array.from({ length: 500 }, (_, at) => `/ü "\n😀/${at}`);

function setOf(names: readonly string[]): InventorySet<string> {
  const set = new InventorySet<string>((name) => name);
  for (const name of names) set.append(name);
  return set;
}

test("the inventories of two replicas merge into one without duplicates, which is empty after the last deletion", () => {
  const set = setOf(NAMES.slice(0, 300));
  set.merge(setOf(NAMES.slice(100)));
  expect([...set]).toEqual(NAMES);
  for (const [at, name] of NAMES.entries()) {
    const wasThere = set.has(name);
    set.delete(name);
    expect([wasThere, set.has(name), set.size]).toEqual([true, false, NAMES.length - at - 1]);
  }
});

test("deleting other names never makes an inventory look empty", () => {
  const set = setOf(NAMES.slice(0, 9));
  for (const name of NAMES.slice(9, 40)) {
    set.delete(name);
    expect(set.size).toBeGreaterThan(0);
  }
  expect([...set]).toEqual(NAMES.slice(0, 9));
});
