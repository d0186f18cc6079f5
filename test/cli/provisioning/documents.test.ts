/** Numbers in the text fields of a provisioning file, and the bounds of its nesting. */
import { expect, test } from "bun:test";
import { parseSource } from "../../../src/cli/provisioning/source.ts";
import { declare } from "./store.ts";

const valuesOf = (text: string) => declare(text).entries[0].values;
const expected = (prefix: string) => ({ lifecycle: [{ prefix, expireAfterMs: 10 * 86_400_000 }] });

test.each(["2024.10", "2024.0", "2024", "2024.11", "1e3", "2024_10", "0x10", "+1"])(
  "the prefix %s stays as it is written in TOML",
  (prefix) => {
    const rule = `{ Status = "Enabled", Filter.Prefix = ${prefix}, Expiration.Days = 1_0 }`;
    for (const key of ["lifecycle", "lifecycle.LifecycleConfiguration"])
      expect(valuesOf(`[buckets.1e3] # it's 1.0\n${key}.Rules = [${rule}]`)).toMatchObject(expected(prefix));
  },
);

test.each(["2024.10", "2024", "12345678901234567890"])("the prefix %s stays as it is written in JSON", (prefix) => {
  const rules = `{"Rules":[{"Status":"Enabled","Filter":{"Prefix":${prefix}},"Expiration":{"Days":10.0}}]}`;
  for (const text of [`{"buckets":{"abc":{"lifecycle":${rules}}}}`, `[buckets.abc]\nlifecycle = '${rules}'`])
    expect(valuesOf(text)).toMatchObject(expected(prefix));
});

test("names stay as they are written, and a size is still a number", () => {
  expect(valuesOf("[groups.g]\nread = [2024.10, 2025]\nmembers = 1_000")).toMatchObject({
    read: ["2024.10", "2025"],
    members: ["1_000"],
  });
  expect(valuesOf("[buckets.abc]\nquota = 1_000")).toMatchObject({ quota: 1000 });
});

test("the memory for a JSON file does not grow with the length of a key times the number of its members", () => {
  const key = "k".repeat(200_000);
  const members = Array.from({ length: 5_000 }, (_, index) => `"${index}": 0`);
  const before = process.memoryUsage.rss();
  const source = parseSource(`{"${key}": {${members.join(",\n")}}}`, "store.json", ".");
  expect(process.memoryUsage.rss() - before).toBeLessThan((key.length * members.length) / 4);
  expect(source.locationOf([key, "4999"])).toBe("store.json:5000");
});

test("equal keys in different objects of a JSON file are no repetition", () => {
  expect(parseSource('{"a": [[{"a": 1}], [{"a": 2}]], "b": {"a": 3}}', "store.json", ".").root.b).toEqual({ a: 3 });
});

test("megabytes of dotted keys are refused with their line, but dots in strings and comments are not", () => {
  const dots = "a.".repeat(1_000_000);
  for (const text of [`${dots}a = 1`, `[${dots}a]`, `${'"a".'.repeat(500_000)}a = 1`, `a = ${"[".repeat(1_000_000)}`])
    expect(() => declare(`\n${text}`)).toThrow("store.toml:2: tables and lists may be nested only 32 levels deep");
  const many = Array.from({ length: 30_000 }, (_, index) => `k${index}${".a".repeat(30)} = 1`);
  expect(() => declare(many.join("\n"))).toThrow("a file may have only 250000 tables");
  for (const quote of ['"', "'", '"""', "'''"])
    expect(valuesOf(`# ${dots}\n[service-accounts.key]\nname = ${quote}${dots}${quote}`).name?.length).toBe(dots.length);
});
