import { expect, test } from "bun:test";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { fits, isChange, type S3Operation, type Value } from "../../../src/verify/s3/history.ts";
import { searchKey } from "../../../src/verify/s3/search.ts";
import { LONG } from "../../support/long.ts";

/** Tries every order, without any shortcut. */
function hasOrder(rest: readonly S3Operation[], current: Value): boolean {
  if (rest.every(({ outcome }) => outcome === "unknown")) return true;
  return rest.some((next) => {
    const others = rest.filter((other) => other !== next);
    if (others.some(({ returnNs }) => returnNs !== null && returnNs < next.callNs)) return false;
    if (next.outcome === "unknown" && next.returnNs !== null && hasOrder(others, current)) return true;
    return fits(next, current) && hasOrder(others, isChange(next) ? next.value : current);
  });
}

function randomHistory(seed: number): S3Operation[] {
  const random = seededRandom(seed);
  const below = (count: number) => Math.floor(random.unit() * count);
  const anyValue = () => (below(3) === 0 ? null : `w${below(2)}`);
  return Array.from({ length: 7 }, (_, index): S3Operation => {
    const callNs = index + below(6);
    const common = { client: index, endpoint: "", key: "key", callNs, returnNs: callNs + below(5), status: null, response: "" };
    if (index > 1 && below(3) === 0) return { ...common, kind: "get", value: anyValue(), outcome: "ok" };
    const value = index > 1 && below(3) === 0 ? null : `w${index}`;
    const expected = below(2) === 0 ? undefined : anyValue();
    const write = { ...common, kind: value === null ? "delete" : "put", value, expected } as const;
    if (below(5) < 2) return { ...write, outcome: "unknown", returnNs: below(3) === 0 ? common.returnNs : null };
    return { ...write, outcome: expected !== undefined && below(2) === 0 ? "refused" : "ok" };
  });
}

test("the search agrees with trying every order", () => {
  const count = LONG ? 100_000 : 2_000;
  let valid = 0;
  for (let seed = 0; seed < count; seed++) {
    const history = randomHistory(seed);
    const expected = hasOrder(history, null) ? "order" : "no order";
    expect(searchKey(history), `seed ${seed}`).toBe(expected);
    if (expected === "order") valid++;
  }
  expect(Math.min(valid, count - valid)).toBeGreaterThan(count / 5);
});

test("a search that runs out of steps claims no violation", () => {
  expect(searchKey(randomHistory(1), 0)).toBe("gave up");
});
