/** The forms for lifecycle and CORS rules change what was edited and nothing else, and name the field that is wrong. */
import { expect, test } from "bun:test";
import { DAY_MS } from "../../../src/core/base/units.ts";
import type { LifecycleRule } from "../../../src/core/cluster/retention/lifecycle.ts";
import { CORS_FORM } from "../../../src/frontends/console/buckets/cors-form.ts";
import { LIFECYCLE_FORM } from "../../../src/frontends/console/buckets/lifecycle-form.ts";
import { shownRules, withoutRule, withRule } from "../../../src/frontends/console/buckets/rule-form.ts";
import { indented } from "../../../src/frontends/console/page/common/policy-text.ts";

const narrow: LifecycleRule = {
  id: "narrow",
  isOff: true,
  prefix: " logs/",
  tags: { "a&b=": " 50% + é ", kind: "" },
  aboveBytes: 1_234_567,
  belowBytes: 2 ** 30,
  expireFromMs: Date.UTC(2040, 0, 2),
  discardAfterMs: 0,
  keepOld: 3,
};
const legacy = { id: "legacy", isOldForm: true, prefix: "tmp/", tags: {}, abortAfterMs: DAY_MS, ofNewerVersion: 1 };
const rules = [narrow, legacy];
const shown = shownRules(LIFECYCLE_FORM, rules);

function refusalOf(change: () => unknown) {
  try {
    change();
  } catch (error) {
    return { code: error.code, field: error.details?.field };
  }
}

test("a lifecycle rule is the same after all of its fields have been sent back", () => {
  for (const { seen, fields } of shown) expect(withRule(LIFECYCLE_FORM, rules, seen, fields)).toEqual(rules);
  expect(shown[1].summary).toBe('Applies to objects with the prefix "tmp/". Aborts incomplete uploads after 1 day.');
});

test("an edit keeps the other rules, and what the form does not show", () => {
  const edited = withRule(LIFECYCLE_FORM, rules, shown[1].seen, { expireDays: "7" });
  expect(edited).toEqual([narrow, { ...legacy, expireAfterMs: 7 * DAY_MS }]);
  const cors = [{ id: "site", origins: ["*"], methods: ["GET"], headers: [], exposed: ["ETag"], maxAgeSec: -1 }];
  const [{ seen }] = shownRules(CORS_FORM, cors);
  expect(withRule(CORS_FORM, cors, seen, { methods: "get, put" })).toEqual([{ ...cors[0], methods: ["GET", "PUT"] }]);
});

test("a rule in the legacy format gets the current one with a tag, or S3 clients would see it without its condition", () => {
  const [, edited] = withRule(LIFECYCLE_FORM, rules, shown[1].seen, { tags: "a=b", abortDays: "", expireDays: "1" });
  expect([edited.isOldForm, edited.tags]).toEqual([undefined, { a: "b" }]);
});

test("a rule that somebody else has changed is neither saved nor removed", () => {
  const changed = [{ ...narrow, keepOld: 4 }, legacy];
  expect(refusalOf(() => withRule(LIFECYCLE_FORM, changed, shown[0].seen, {}))?.code).toBe("VERSION_DIFFERS");
  expect(refusalOf(() => withoutRule(changed, shown[0].seen))?.code).toBe("VERSION_DIFFERS");
  expect(withoutRule(changed, shown[1].seen)).toEqual([changed[0]]);
});

test.each([
  ["id", { id: " " }],
  ["id", { id: "legacy" }],
  ["id", { id: "x".repeat(256) }],
  ["status", { status: "maybe" }],
  ["expireDays", { expireDays: "0" }],
  ["expireDays", { expireDays: "1.5" }],
  ["expireDays", { expireDays: "" }],
  ["expireDate", { expireDate: "2040-01-02" }],
  ["expireDate", { expireDays: "", expireDate: "2040-02-30" }],
  ["tags", { tags: "kind" }],
  ["tags", { tags: "a=1&a=2" }],
  ["tags", { tags: "=1" }],
  ["above", { above: "big" }],
  ["below", { below: "0" }],
  ["below", { above: "2 MiB", below: "1 MiB" }],
  ["keepOld", { keepOld: "-1" }],
  ["abortDays", { abortDays: "1", tags: "a=b" }],
  ["markers", { markers: "on", above: "1" }],
])("a lifecycle rule is refused at its field %s for %j", (field, sent) => {
  const refusal = refusalOf(() => withRule(LIFECYCLE_FORM, rules, null, { id: "new", expireDays: "1", ...sent }));
  expect(refusal).toEqual({ code: "BAD_USAGE", field });
});

test.each([
  ["origins", { origins: "" }],
  ["origins", { origins: "https://*.*.example.com" }],
  ["origins", { origins: "https://example.com/shop" }],
  ["headers", { headers: "Content-Type:" }],
  ["exposed", { exposed: "x-amz-*" }],
  ["methods", { methods: "GET PATCH" }],
  ["headers", { headers: "x-*-*" }],
  ["maxAge", { maxAge: "soon" }],
])("a CORS rule is refused at its field %s for %j", (field, sent) => {
  const refusal = refusalOf(() => withRule(CORS_FORM, [], null, { origins: "*", methods: "GET", ...sent }));
  expect(refusal).toEqual({ code: "BAD_USAGE", field });
});

test("indenting a policy changes only the white space between its values", () => {
  const text = String.raw`{"a":["x]",{"b":"[ {, \" : "}],"c":["one","two"],"d":["[","  "],"e":12345678901234567890,"f":[]}`;
  expect(JSON.parse(indented(text))).toEqual(JSON.parse(text));
  expect(indented(text)).toContain('\n  "e": 12345678901234567890,\n');
  const long = JSON.stringify({ a: ["]  ,x", "y"], b: ['a"]  :', "}"] });
  expect(JSON.parse(indented(long))).toEqual(JSON.parse(long));
});

test("the forms refuse values that an S3 request could not carry", () => {
  const cors = (sent: Record<string, string>) => () => withRule(CORS_FORM, [], null, { origins: "*", methods: "GET", ...sent });
  expect(cors({ maxAge: "10000000000" })).toThrow("MaxAgeSeconds");
  expect(cors({ headers: "a ".repeat(100_000) })).toThrow("too many entries");
  const rule = (sent: Record<string, string>) => () => withRule(LIFECYCLE_FORM, [], null, { id: "a", oldDays: "1", ...sent });
  expect(rule({ above: "2PiB" })).toThrow("ObjectSizeGreaterThan");
  expect(rule({ below: "0" })).toThrow("ObjectSizeLessThan");
  expect(rule({ keepOld: "1000000000000000" })).toThrow("NewerNoncurrentVersions");
  expect(rule({ expireDate: "+010000-01-01" })).toThrow("Date");
});
