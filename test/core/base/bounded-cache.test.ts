import { expect, test } from "bun:test";
import { BoundedCache } from "../../../src/core/base/memory/bounded-cache.ts";

const upTo = (count: number) => Array.from({ length: count }, (_, index) => index);

/** A look-up changes the cache, so each key is looked up in a cache of its own. */
function keptOf(count: number, create: () => BoundedCache<number, number>): number[] {
  return upTo(count).filter((key) => {
    const cache = create();
    for (const one of upTo(count)) cache.set(one, one);
    return cache.get(key) === key;
  });
}

test("the newest entries stay, between half of the bound and all of it", () => {
  for (const count of upTo(40)) {
    const kept = keptOf(count, () => new BoundedCache(10));
    expect(kept.slice(-5)).toEqual(upTo(count).slice(-5));
    expect(kept.length).toBeLessThanOrEqual(10);
  }
});

test("entries count by their size", () => {
  expect(keptOf(9, () => new BoundedCache(100, () => 25))).toEqual([6, 7, 8]);
});

test("an entry that is used stays, even if it is null or 0", () => {
  const cache = new BoundedCache<number, number | null>(10);
  cache.set(-1, null);
  cache.set(-2, 0);
  for (const key of upTo(100)) {
    cache.set(key, key);
    expect([cache.get(-1), cache.get(-2)]).toEqual([null, 0]);
  }
});

test("entries that are replaced or deleted take no room", () => {
  const cache = new BoundedCache<string, number>(10);
  cache.set("kept", 1);
  for (const value of upTo(100)) {
    cache.set("replaced", value);
    cache.set("deleted", value);
    cache.delete("deleted");
  }
  expect([cache.get("kept"), cache.get("replaced")]).toEqual([1, 99]);
});

test.each(["delete", "clear"] as const)("after %s, no earlier value comes back from either generation", (how) => {
  for (const others of upTo(12)) {
    const cache = new BoundedCache<number, number>(10);
    cache.set(-1, 1);
    for (const key of upTo(others)) cache.set(key, key);
    cache.set(-1, 2);
    cache[how](-1);
    expect(cache.get(-1)).toBeUndefined();
  }
});
