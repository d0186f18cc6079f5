/** Policies that use the claims of an OpenID Connect token. In the policies here, `<NAME>` stands for the variable of a claim. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { foldersInPolicies } from "../../../src/frontends/console/requests/policy-folders.ts";
import { ANY_CLAIMS, claimsUsedBy, recordClaims } from "../../../src/frontends/iam/policy/claims.ts";
import { decide } from "../../../src/frontends/iam/policy/decide.ts";
import { parsePolicy } from "../../../src/frontends/iam/policy/parse.ts";
import { parseUserPolicy, withClaims } from "../../../src/frontends/iam/policy/user-dialect.ts";
import { holdsAlways, mayCreateAnyBucket, mayHold } from "../../../src/frontends/iam/policy/user-rights.ts";
import { userPolicyWarnings } from "../../../src/frontends/iam/users/policy-warnings.ts";
import { LONG } from "../../support/long.ts";

const caller = { name: "sso=1", accessKey: "sso=1" };
const arns = (names) => [names].flat().map((name) => `arn:aws:s3:::${name}`);
const on = (Effect, names, Condition = undefined) => ({ Effect, Action: "s3:*", Resource: arns(names), Condition });
const outside = (Effect, names) => ({ Effect, Action: "s3:*", NotResource: arns(names) });
const textOf = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement }).replace(/<(\w+)>/g, `$\{jwt:$1}`);
const parsed = (...sources) => parseUserPolicy(textOf(...sources)).statements;

function signedIn(payload, statements) {
  return withClaims(statements, recordClaims(payload, claimsUsedBy([{ statements }])));
}

function decided(statements, resource, { action = "GetObject", prefix = "", isWorstCase = false } = {}) {
  const valuesOf = (key) => ({ "s3:prefix": [prefix], "aws:username": [caller.name] })[key];
  return decide(statements, { caller, action, resource, valuesOf, isWorstCase });
}

test("a claim is literal text in resources and conditions, and the case of its name does not matter", () => {
  for (const team of ["red", "*", "b???", `$\{aws:username}`, 7]) {
    const statements = signedIn({ teamId: team }, parsed(on("Allow", "b/<TeamID>/*")));
    expect([team, "blue", caller.name].map((one) => decided(statements, `b/${one}/a`))).toEqual(["Allow", undefined, undefined]);
    const listing = signedIn({ team }, parsed(on("Allow", "b", { StringLike: { "s3:prefix": "<team>/*" } })));
    expect([team, "blue"].map((one) => decided(listing, "b", { prefix: `${one}/` }))).toEqual(["Allow", undefined]);
  }
  const anyCase = signedIn({ team: "Red" }, parsed(on("Allow", "b", { StringEqualsIgnoreCase: { "s3:prefix": "X<team>" } })));
  expect(decided(anyCase, "b", { prefix: "xrED" })).toBe("Allow");
});

test.each([
  ["absent", (all) => signedIn({}, all)],
  ["empty", (all) => signedIn({ team: "" }, all)],
  ["a path", (all) => signedIn({ team: "red/a" }, all)],
  ["a list", (all) => signedIn({ team: ["red", "blue"] }, all)],
  ["an object", (all) => signedIn({ team: { name: "red" } }, all)],
  ["spelled twice", (all) => signedIn({ team: "red", Team: "red" }, all)],
  ["not recorded", (all) => withClaims(all, new Map())],
  ["that of an ordinary user", (all) => all],
])("if a variable is %s, an Allow does not apply and a Deny does", (_, bind) => {
  for (const [effect, expected] of [
    ["Allow", undefined],
    ["Deny", "Deny"],
  ]) {
    const ofPrefix = ["StringLike", "StringNotLike"].map((operator) =>
      on(effect, "*", { [operator]: { "s3:prefix": "<team>*" } }),
    );
    for (const source of [on(effect, "b/<team>*"), outside(effect, "b/<team>*"), ...ofPrefix])
      for (const prefix of ["red/a/x", "green/x"])
        expect(decided(bind(parsed(source)), `b/${prefix}`, { prefix })).toBe(expected);
  }
  expect(decided(bind(parsed(outside("Allow", "b/<team>*"))), "other/x")).toBeUndefined();
  // Whatever the value might be, it has no bearing on the other bucket.
  expect(decided(bind(parsed(on("Allow", ["b/<team>/*", "other/*"]), on("Deny", "b/<team>/*"))), "other/x")).toBe("Allow");
});

test.each([
  [{ "ForAnyValue:StringEquals": { "jwt:groups": "/staff" } }, { groups: ["a", "/staff"] }, { groups: ["a"] }],
  [{ StringNotEquals: { "jwt:groups": "guests" } }, {}, { groups: ["a", "guests"] }],
  [{ Bool: { "jwt:email_verified": true } }, { email_verified: true }, { email_verified: false }],
  [{ Null: { "jwt:team": true } }, { team: null }, { team: "red" }],
  [{ StringEquals: { "jwt:owner": "<sub>" } }, { owner: "1", sub: "1" }, { owner: "1", sub: "2" }],
  [{ StringEquals: { "jwt:owner": `$\{aws:username}` } }, { owner: caller.name }, { owner: "x" }],
])("the condition %j sees the claims, and fails closed if it was added after the sign-in", (Condition, meeting, failing) => {
  for (const effect of ["Allow", "Deny"]) {
    const statements = parsed(on(effect, "*", Condition));
    expect([meeting, failing].map((payload) => decided(signedIn(payload, statements), "b/a"))).toEqual([effect, undefined]);
    expect(decided(withClaims(statements, new Map()), "b/a")).toBe(effect === "Deny" ? effect : undefined);
  }
  const managing = parsed({ Effect: "Allow", Action: "admin:*", Condition });
  expect([meeting, failing].map((one) => decided(signedIn(one, managing), "", { action: "Manage" }))).toEqual([
    "Allow",
    undefined,
  ]);
});

test("a negated condition on a list allows no more than on MinIO, for the providers that come from there", () => {
  const text = textOf(on("Allow", "*", { "ForAnyValue:StringNotEquals": { "jwt:groups": "guests" } }));
  const decision = (isMoved) => decided(signedIn({ groups: ["a", "guests"] }, parseUserPolicy(text, isMoved).statements), "b/a");
  expect([false, true].map(decision)).toEqual(["Allow", undefined]);
});

test("an unrecorded claim never gives more than any value, and the analysis of all claims encloses each decision", async () => {
  const effect = fc.constantFrom("Allow", "Deny");
  const names = fc.subarray(["*", "b/<x>/*", "b/red/*", "<x>/*", "b/<y>*"], { minLength: 1, maxLength: 2 });
  const operator = fc.constantFrom("StringLike", "StringNotLike", "ForAllValues:StringEquals", "StringNotEqualsIfExists");
  const compared = fc.dictionary(fc.constantFrom("jwt:x", "jwt:y", "s3:prefix"), fc.subarray(["red", "<x>"], { minLength: 1 }));
  const source = fc.oneof(
    fc.tuple(effect, names, fc.dictionary(operator, compared, { maxKeys: 1 })).map((all) => on(...all)),
    fc.tuple(effect, names).map((all) => outside(...all)),
  );
  const value = fc.constantFrom("red", "b", "", undefined, ["red", "b"]);
  const encloses = fc.property(fc.array(source, { minLength: 1, maxLength: 3 }), value, value, (sources, x, y) => {
    const all = parsed(...sources);
    const [real, any, unrecorded] = [signedIn({ x, y }, all), withClaims(all, ANY_CLAIMS), withClaims(all, new Map())];
    for (const prefix of ["red", "b", "green"]) {
      const allows = (some, isWorstCase = false) => decided(some, `b/${prefix}/a`, { prefix, isWorstCase }) === "Allow";
      expect(allows(real) ? allows(any) : !allows(any, true) && !allows(unrecorded)).toBe(true);
    }
  });
  await fc.assert(encloses, { numRuns: LONG ? 3_000 : 100 });
});

test("a session records only the claims that its policies use", () => {
  const statements = parsed(on("Allow", "b/<Sub>/*", { StringEquals: { "jwt:team": "<unit>" } }), on("Allow", "c/*"));
  const claims = recordClaims({ sub: "1", team: ["a"], groups: ["many"] }, claimsUsedBy([{ statements }]));
  expect(Object.fromEntries(claims)).toEqual({ sub: ["1"], team: ["a"], unit: [] });
});

test("bucket policies refuse claims, and a mistake is refused even in a statement that does not apply", () => {
  for (const source of [on("Deny", "b/<sub>"), on("Deny", "b/*", { Null: { "jwt:sub": true } })])
    expect(() => parsePolicy(textOf({ ...source, Principal: "*" }), "b")).toThrow("only in named policies");
  expect(() => parsed(on("Allow", `<sub>/$\{ldap:nothing}`))).toThrow("not supported");
  expect(() => parsed(on("Allow", "*", { Odd: { "jwt:sub": "<sub>" } }))).toThrow("not supported");
});

test("somebody may pass on, and is shown, only what the own claims give", async () => {
  const all = parsed(
    on("Allow", ["user-<name>", "user-<name>/*", "home/<name>/*"]),
    on("Allow", "project/*", { StringEquals: { "jwt:groups": "staff" } }),
    on("Allow", "home/*", { StringLike: { "s3:prefix": "inbox/<name>/*" } }),
  );
  const summary = async (payload) => {
    const statements = signedIn(payload, all);
    const rights = { granting: [{ title: "", statements }], limiting: [] };
    const where = (check) =>
      ["user-anna", "user-ben", "project"].filter((bucket) => check(rights, caller, { action: "GetObject", bucket }));
    const folders = await foldersInPolicies({ statementsFor: async () => statements, user: caller.name }, "home");
    return [where(holdsAlways), where(mayHold), mayCreateAnyBucket(rights), folders];
  };
  const [own, folders] = [
    ["user-anna", "project"],
    ["/home/", "/home/anna/", "/home/inbox/anna/"],
  ];
  expect(await summary({ name: "anna", groups: ["staff"] })).toEqual([own, own, true, folders]);
  expect(await summary({})).toEqual([[], [], false, []]);
});

test("a policy gets a warning for a claim that people may choose, and none for the subject", () => {
  const warnings = (claim) =>
    userPolicyWarnings("it", textOf(on("Allow", `b/<${claim}>/*`, { StringEquals: { "jwt:groups": "staff" } })));
  expect(warnings("preferred_username")).toEqual([expect.stringContaining("only if people cannot choose")]);
  expect(warnings("sub")).toEqual([]);
});
