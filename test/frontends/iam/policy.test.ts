/** Policies as pure logic: the parser, and the decisions beside a plain model of Amazon's rules. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { parseJson } from "../../../src/core/base/json.ts";
import { jsonMistakeIn } from "../../../src/core/base/json-mistake.ts";
import { BucketError } from "../../../src/core/bucket-settings/bucket-error.ts";
import { decide, isPublic } from "../../../src/frontends/iam/policy/decide.ts";
import { parsePolicy } from "../../../src/frontends/iam/policy/parse.ts";
import { fuzzing } from "../../fuzz/fuzz.ts";
import { anyText, changed } from "../../fuzz/texts.ts";

const fuzz = fuzzing(import.meta.path);
const ALLOW = { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::b/*" };
const textOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const parse = (...statements) => parsePolicy(textOf(...statements), "b").statements;

test.each([
  [{ Action: "s3:GetObjects" }, "invalid action: s3:GetObjects"],
  [{ Actions: "s3:GetObject" }, "Statement.0.Actions: A policy has no such field"],
  [{ Effect: "allow" }, "Statement.0.Effect"],
  [{ Effect: undefined }, "Statement.0.Effect: The field is missing"],
  [{ Action: [] }, "Statement.0.Action"],
  [{ NotAction: "s3:PutObject" }, "either Action or NotAction"],
  [{ Resource: "arn:aws:s3:::other/*" }, "is not in b"],
  [{ Resource: "arn:aws:s3:::b" }, "No action of a statement applies"],
  [{ Resource: ["arn:aws:s3:::b/$", "{jwt:sub}"].join("") }, "is not supported"],
  [{ Principal: { Service: "logging.s3.amazonaws.com" } }, "Statement.0.Principal"],
  [{ Principal: { AWS: "arn:aws:iam::111122223333:root" } }, "Invalid principal"],
  [{ Principal: undefined, NotPrincipal: { AWS: "anna" } }, "only for a Deny"],
  [{ Action: "s3:PutBucketPolicy", Resource: "arn:aws:s3:::b" }, "--policies"],
  [{ Condition: { StringEquals: { "aws:SourceVpc": "vpc-1" } } }, "aws:SourceVpc is not supported"],
  [{ Condition: { StringMatches: { "aws:Referer": "a" } } }, "StringMatches is not supported"],
  [{ Condition: { constructor: { "aws:Referer": "a" } } }, "Statement.0.Condition"],
  [{ Condition: { IpAddress: { "aws:SourceIp": "192.0.2.0/33" } } }, "is not an address"],
  [{ Condition: { DateLessThan: { "aws:CurrentTime": "2031-02-30" } } }, "is not a time"],
  [{ Condition: { Bool: { "aws:SecureTransport": "no" } } }, "neither true nor false"],
])("what cannot be enforced is refused with its cause: %j", (change, message) => {
  expect(() => parse({ ...ALLOW, ...change })).toThrow(message);
});

test("a field that appears twice is refused, because JSON would keep only one", () => {
  expect(() => parsePolicy(textOf(ALLOW).replace('"Action"', '"Action":"s3:PutObject","Action"'), "b")).toThrow("twice");
});

test("a file with a byte order mark, and one statement without a list, are read", () => {
  expect(parsePolicy(`\ufeff${JSON.stringify({ Statement: ALLOW }, null, "\t")}\r\n`, "b").statements).toHaveLength(1);
});

test("a policy that MinIO has saved is read, and one that aws has wrapped gets a hint", () => {
  expect(parsePolicy(JSON.stringify({ ID: "mine", Statement: ALLOW }), "b").id).toBe("mine");
  expect(() => parsePolicy(JSON.stringify({ Policy: textOf(ALLOW) }), "b")).toThrow("--query Policy --output text");
});

test("a session's statement for another service may have that service's conditions", () => {
  const Condition = { StringEquals: { "kms:ViaService": "s3" } };
  const session = (Action) => parsePolicy(textOf({ Effect: "Allow", Action, Resource: "*", Condition }), undefined);
  expect(session("kms:Decrypt").statements[0].actions.size).toBe(0);
  expect(() => session(["kms:Decrypt", "s3:GetObject"])).toThrow("kms:ViaService is not supported");
});

test("a statement for everybody is public unless it names few addresses or users", () => {
  const conditions = [
    { StringLike: { "aws:Referer": "https://example.com/*" } },
    { IpAddress: { "aws:SourceIp": "0.0.0.0/1" } },
    { NotIpAddress: { "aws:SourceIp": "192.0.2.0/24" } },
    { IpAddress: { "aws:SourceIp": "192.0.2.0/24" } },
    { StringEquals: { "aws:username": "anna" } },
  ];
  expect(parse(...conditions.map((Condition) => ({ ...ALLOW, Condition }))).map(isPublic)).toEqual([
    true,
    true,
    true,
    false,
    false,
  ]);
});

// The model works on the JSON itself, with regular expressions, as the IAM User Guide words the rules.
const listOf = (value) => [value].flat();
const USER = ["$", "{aws:username}"].join("");

function isLike(pattern, text, user, flags = "") {
  if (pattern.includes(USER) && user === undefined) return false;
  const source = pattern
    .replaceAll(USER, user)
    .replace(/[.+^$(){}|[\]\\]/g, "\\$&")
    .replaceAll("*", ".*")
    .replaceAll("?", ".");
  return new RegExp(`^${source}$`, `su${flags}`).test(text);
}

const bitsOf = (address) =>
  address
    .split(".")
    .map((byte) => Number(byte).toString(2).padStart(8, "0"))
    .join("");
const TESTS = {
  StringEquals: (value, wanted, user) => value === wanted.replaceAll(USER, user ?? "\0"),
  StringEqualsIgnoreCase: (value, wanted, user) => value.toLowerCase() === wanted.replaceAll(USER, user ?? "\0").toLowerCase(),
  StringLike: (value, wanted, user) => isLike(wanted, value, user),
  NumericEquals: (value, wanted) => Number(value) === wanted,
  NumericLessThanEquals: (value, wanted) => Number(value) <= wanted,
  NumericGreaterThan: (value, wanted) => Number(value) > wanted,
  Bool: (value, wanted) => value === String(wanted),
  IpAddress: (value, wanted) =>
    bitsOf(value).startsWith(bitsOf(wanted.split("/")[0]).slice(0, Number(wanted.split("/")[1] ?? 32))),
};

function holds(operator, wanted, values, user) {
  if (operator === "Null") return wanted.includes(values.length === 0);
  const isNegated = operator.includes("Not");
  if (values.length === 0) {
    if (operator.endsWith("IfExists") || operator.startsWith("ForAllValues")) return true;
    return isNegated && !operator.startsWith("ForAnyValue");
  }
  const compare = TESTS[operator.replace(/^\w+:|Not|IfExists/g, "")];
  const fits = (value) =>
    isNegated ? wanted.every((one) => !compare(value, one, user)) : wanted.some((one) => compare(value, one, user));
  return operator.startsWith("ForAllValues") ? values.every(fits) : values.some(fits);
}

function modelled(statements, { user, action, resource, context }) {
  const applying = statements.filter((statement) => {
    const field = (name, isMatch) => {
      const written = statement[name] ?? statement[`Not${name}`];
      return listOf(written.AWS ?? written).some(isMatch) === name in statement;
    };
    const names =
      user === undefined ? ["*"] : ["*", user, `KEY-${user}`, `arn:aws:iam::qdfs:user/${user}`, "arn:aws:iam::qdfs:root"];
    return (
      field("Principal", (one) => names.includes(one)) &&
      field("Action", (one) => isLike(one, `s3:${action}`, user, "i")) &&
      field("Resource", (one) => isLike(one, `arn:aws:s3:::${resource}`, user)) &&
      Object.entries(statement.Condition).every(([operator, keys]) =>
        Object.entries(keys).every(([key, wanted]) => {
          const sent = context[key.toLowerCase()] ?? [];
          // qdfs: a comparison with an empty Referer also has MinIO's meaning, where that grants less.
          const readings = key === "aws:Referer" && sent.length === 0 && wanted.includes("") ? [[], [""]] : [sent];
          return readings[statement.Effect === "Deny" ? "some" : "every"]((values) => holds(operator, wanted, values, user));
        }),
      )
    );
  });
  return applying.some(({ Effect }) => Effect === "Deny") ? "Deny" : applying[0]?.Effect;
}

const one = fc.constantFrom;
const some = (item) => fc.array(item, { minLength: 1, maxLength: 3 });
const words = (...parts) => fc.array(one(...parts), { maxLength: 4 }).map((chosen) => chosen.join(""));
const pattern = words("a", "A", "/", ".", "🦆", "*", "*", "?", USER);
const name = words("a", "A", "/", ".", "🦆", "anna");
const condition = fc.oneof(
  fc.tuple(
    one("StringEquals", "StringNotEquals", "StringLike", "StringNotLike", "StringLikeIfExists", "StringNotEqualsIgnoreCase"),
    one("s3:prefix", "aws:Referer"),
    some(pattern),
  ),
  fc.tuple(
    one("ForAnyValue:StringLike", "ForAllValues:StringEquals", "ForAnyValue:StringNotLike", "ForAllValues:StringNotEquals"),
    one("s3:RequestObjectTagKeys"),
    some(pattern),
  ),
  fc.tuple(one("NumericNotEquals", "NumericLessThanEquals", "NumericGreaterThanIfExists"), one("s3:max-keys"), some(fc.nat(3))),
  fc.tuple(one("IpAddress", "NotIpAddress"), one("aws:SourceIp"), some(one("192.0.2.0/25", "192.0.2.200", "0.0.0.0/0"))),
  fc.tuple(one("Bool", "Null"), one("aws:SecureTransport"), some(fc.boolean())),
);
const plainOrNot = (field, values) =>
  fc.tuple(one("", "", "", "Not"), values).map(([not, value]) => ({ [`${not}${field}`]: value }));
const statement = fc
  .tuple(
    one("Allow", "Allow", "Deny"),
    plainOrNot(
      "Principal",
      fc.oneof(
        one("*"),
        fc.record({ AWS: some(one("*", "anna", "KEY-bert", "arn:aws:iam::qdfs:user/bert", "arn:aws:iam::qdfs:root")) }),
      ),
    ),
    plainOrNot("Action", some(one("*", "s3:*", "s3:Get*", "S3:getobject", "s3:???Object", "s3:ListBucket"))),
    plainOrNot(
      "Resource",
      some(
        fc.oneof(
          one("arn:aws:s3:::b/*", "arn:aws:s3:::b*"),
          pattern.map((key) => `arn:aws:s3:::b/${key}`),
        ),
      ),
    ),
    fc.array(condition, { maxLength: 2 }),
  )
  .map(([Effect, principal, action, resource, conditions]) => ({
    Effect: "NotPrincipal" in principal ? "Deny" : Effect,
    ...principal,
    ...action,
    ...resource,
    Condition: Object.fromEntries(conditions.map(([operator, key, wanted]) => [operator, { [key]: wanted }])),
  }))
  .filter(({ Action, Resource }) => !Action?.every((action) => action === "s3:ListBucket") || Resource === undefined);
const atMostOne = (item) => fc.array(item, { maxLength: 1 });
const request = fc.record({
  user: one(undefined, "anna", "bert"),
  action: one("GetObject", "PutObject", "GetObjectTagging", "ListBucket"),
  resource: fc.oneof(
    one("b"),
    name.map((key) => `b/${key}`),
  ),
  context: fc.record({
    "s3:prefix": atMostOne(name),
    "aws:referer": atMostOne(name),
    "s3:requestobjecttagkeys": fc.array(name, { maxLength: 3 }),
    "s3:max-keys": atMostOne(fc.nat(3).map(String)),
    "aws:sourceip": atMostOne(one("192.0.2.1", "192.0.2.200", "198.51.100.1")),
    "aws:securetransport": atMostOne(one("true", "false")),
  }),
});

function decided(statements, { user, action, resource, context }) {
  const caller = user && { name: user, accessKey: `KEY-${user}` };
  return decide(statements, { caller, action, resource, valuesOf: (key) => context[key] ?? [] });
}

const cases = fc.tuple(some(statement), fc.array(request, { minLength: 10, maxLength: 10 }));

fuzz(
  "the decisions are those of a plain model of Amazon's rules",
  cases,
  ([statements, requests]) => {
    const parsed = parse(...statements);
    expect(requests.map((asked) => decided(parsed, asked))).toEqual(requests.map((asked) => modelled(statements, asked)));
  },
  { runs: 500 },
);

test("the generated policies and requests reach every decision often", async () => {
  const samples = await fc.sample(cases, { seed: 1, numRuns: 100 });
  const decisions = samples.flatMap(([statements, requests]) => requests.map((asked) => modelled(statements, asked)));
  for (const decision of ["Allow", "Deny", undefined])
    expect(decisions.filter((made) => made === decision).length).toBeGreaterThan(80);
});

const policyText = some(statement).map((statements) => textOf(...statements));
const withJunk = fc
  .tuple(statement, one("Sid", "Effect", "Principal", "Action", "NotResource", "Condition"), fc.jsonValue())
  .map(([valid, field, junk]) => textOf({ ...valid, [field]: junk }));

fuzz(
  "any text is a policy that decides, or is refused",
  fc.tuple(fc.oneof(changed(policyText), withJunk, anyText), request),
  ([text, asked]) => {
    try {
      expect(["Allow", "Deny", undefined]).toContain(decided(parsePolicy(text, "b").statements, asked));
    } catch (error) {
      if (!(error instanceof BucketError)) throw error;
    }
  },
  { runs: 500, cpuMsMax: 400 },
);

fuzz(
  "no pattern takes long",
  fc.tuple(fc.integer({ min: 1, max: 5_000 }), one("*a", "*?", "a*", "*")),
  ([count, part]) => {
    const statements = parse({ ...ALLOW, Resource: `arn:aws:s3:::b/${part.repeat(count)}b` });
    expect(decided(statements, { action: "GetObject", resource: `b/${"a".repeat(1_024)}`, context: {} })).toBeUndefined();
  },
  { runs: 20, cpuMsMax: 400 },
);

test.each([
  ['{\n "Version": "1"\n "Statement": []\n}', "line 3, column 2: expected a comma"],
  ['{\r\n "Statement": [],\r\n}', "line 2, column 17: remove the comma before }"],
  ["{\n // all\n}", "line 2, column 2: JSON has no comments"],
  ["{\n\n “Statement”: []}", "line 3, column 2: expected a name or a value; names and strings stand in straight double quotes"],
  ['{"Statement": [\n{}\n', "line 2, column 3: expected a comma or ], but the text ends"],
  ['{"Id": "a",\n"Id": "b"}', 'line 2, column 1: "Id" is given twice'],
  ['{"Id":\u00a0"a"}', "line 1, column 7: remove the invisible character"],
])("a mistake in the JSON is reported with its line: %j", (text, message) => {
  expect(() => parsePolicy(text, "b")).toThrow(message);
});

test("nesting of any depth is a mistake, and does not overflow the stack", () => {
  for (const opener of ["[", '{"a":']) expect(jsonMistakeIn(opener.repeat(1_000_000))?.kind).toBe("depth");
});

test("a mistake is found in exactly the texts that JSON.parse refuses", () => {
  const whole = '{"a":[1,-2.5e+3,null,{},[]],"b\\n":{"c":"d"}}';
  for (let at = 0; at <= whole.length; at += 1)
    for (const put of ["", ...'{}[],:"\\\n\t 0x\u00a0'])
      for (const rest of [whole.slice(at), whole.slice(at + 1), ""]) {
        const text = whole.slice(0, at) + put + rest;
        expect(jsonMistakeIn(text) === undefined, text).toBe(parseJson(text) !== undefined);
      }
});
