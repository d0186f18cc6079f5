/** Messages and input that must be plain to somebody who does not know the internals. */
import { expect, test } from "bun:test";
import { parseTomlFile } from "../../src/cli/config/toml-file.ts";
import { fullOverview } from "../../src/cli/entry/overview.ts";
import { formatAccess } from "../../src/cli/serve/s3-access.ts";
import { parseDocument } from "../../src/frontends/iam/policy/parse.ts";
import { compare, comparisonLines } from "../../src/verify/bench/compare.ts";
import { resultsOf } from "../../src/verify/bench/result-file.ts";

test("no-break spaces in TOML count as spaces, except inside strings", () => {
  const file = parseTomlFile('[buckets.a]\n\u00a0\u00a0name\u00a0=\u00a0"x\u00a0y"\u200b # \u00a0\nsize =\u202f3\n', "f.toml");
  expect(file.root).toEqual({ buckets: { a: { name: "x\u00a0y", size: 3 } } });
  expect(file.locationOf(["buckets", "a", "size"])).toBe("f.toml:3");
});

test("an error in TOML names no byte", () => {
  expect(() => parseTomlFile("a = “b”", "f.toml")).toThrow(/^f.toml:1: .*a special character/);
});

const statement = { Effect: "Allow", Action: "s3:*", Resource: "*" };
test.each([
  [
    { Version: "2026-01-01", Statement: statement },
    'Version: Expected "2012-10-17", which is the version of the policy language.',
  ],
  [{ Statement: { ...statement, Effect: "allow" } }, 'Statement.0.Effect: Expected "Allow" or "Deny".'],
  [{ Statement: { ...statement, Sid: 1 } }, "Statement.0.Sid: Expected a text."],
  [{ Statement: "all" }, "Statement.0: Expected an object."],
  [{ Statement: { ...statement, Condition: { Bool: true } } }, "Statement.0.Condition.Bool: Expected an object."],
])("the mistake in the policy %j is explained in words", (policy, message) => {
  expect(() => parseDocument(JSON.stringify(policy))).toThrow(message);
});

test.each(["[::]", "0.0.0.0"])("a server that listens on %s shows an address that clients can use", (host) => {
  const [first] = formatAccess({ endpoint: `http://${host}:9000`, accessKey: "", secretKey: "", region: "r" }, false);
  expect(first).toBe("For S3 clients, at http://127.0.0.1:9000 and this machine's other addresses:");
});

test("a comparison of benchmarks shows no names of JSON fields", () => {
  const get = { count: 1, perSec: 5, bytesPerSec: 2048, p50Ms: 1, p999Ms: 2 };
  const run = (inFlight: number) => resultsOf([JSON.stringify({ mix: "balanced", inFlight, operations: { get } })], "f");
  const text = comparisonLines(compare(run(1), run(2)), "a", "b").join("\n");
  expect(text).toMatch(/^get bytes\/s +2.0 KiB/m);
  expect(text).toMatch(/^get p99.9 ms/m);
  expect(text).not.toMatch(/[a-z\d][A-Z][a-z]/);
});

test("the full overview names the basic commands on its first screen", () => {
  expect(fullOverview().split("\n").slice(0, 20).join("\n")).toContain("supernode, datanode, put, get, ls and bench");
});
