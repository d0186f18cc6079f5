/** Reports about access, compared with what a gateway does. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { keptPolicies, refusalReasons } from "../../../../src/cli/output/user-changes.ts";
import { grantFindings } from "../../../../src/core/doctor/grants.ts";
import { optionsOf } from "../../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { publicAcls } from "../../../../src/frontends/buckets/public-acls.ts";
import { bucketAccess } from "../../../../src/frontends/iam/bucket-access.ts";
import { endedAllows } from "../../../../src/frontends/iam/ended-allows.ts";
import { matches, parsePattern } from "../../../../src/frontends/iam/policy/pattern.ts";
import { sampleKeys } from "../../../../src/frontends/iam/policy/sample-keys.ts";
import * as changes from "../../../../src/frontends/iam/users/changes.ts";
import { explainAccess } from "../../../../src/frontends/s3/gateway/explain.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { World } from "./world.ts";

const runtime = realRuntime("quiet");
const allow = (action, name, more = {}) => ({
  Effect: "Allow",
  Action: `s3:${action}`,
  Resource: `arn:aws:s3:::${name}`,
  ...more,
});
const deny = (action, name, more = {}) => allow(action, name, { Effect: "Deny", ...more });
const patternOf = (text) => parsePattern(text, { hasWildcards: true, hasVariables: true });
const OFFICE = { Condition: { IpAddress: { "aws:SourceIp": "192.0.2.0/24" } } };
const HOME = `\${aws:username}`;

test("sample keys have every combination of matching patterns that any short key has", () => {
  const patterns = ["b/a*", "b/*b", "*a/*", "b/??", "b/ab", `b/${HOME}/*`, "c/*", "b/*a*a"].map(patternOf);
  const combination = (key) => patterns.map((pattern) => matches(pattern, `b/${key}`, "ba")).join();
  const sampled = new Set(sampleKeys("b", patterns, "ba").keys.map(combination));
  let keys = [""];
  for (let length = 1; length <= 6; length++) {
    keys = keys.flatMap((key) => [..."ab/x"].map((character) => key + character));
    expect(keys.filter((key) => !sampled.has(combination(key)))).toEqual([]);
  }
});

test("the search for sample keys says when it gives up", () => {
  expect(
    sampleKeys(
      "b",
      [..."abcdefghijklmnop"].map((one) => patternOf(`b/*${one}*`)),
      "",
    ).isComplete,
  ).toBe(false);
});

test("detach and enable report what groups and expiry still decide", () => {
  const all = {
    users: [{ name: "anna", isEnabled: true, policies: ["own"], groups: ["staff"] }],
    groups: [{ name: "staff", isEnabled: false, policies: ["shared"] }],
    serviceAccounts: [{ accessKey: "app", user: "anna", expiresAtMs: 5 }],
  };
  expect(keptPolicies(all, { user: "anna" }, ["shared", "gone"])).toEqual(["anna still has shared through the group staff"]);
  expect(keptPolicies(all, { group: "staff" }, ["own"])).toEqual(["anna still has own directly"]);
  expect(refusalReasons(all, "app", 4)).toEqual(["the group staff is disabled"]);
  expect(refusalReasons(all, "app", 5)).toContain("it has expired");
});

describe.each(["open", "secure"])("in a cluster that is %s", (kind) => {
  let world: World;
  beforeAll(async () => {
    world = await World.start({ isSecure: kind === "secure" });
  });
  afterAll(() => world.close());

  const rowsOf = async (bucket) => (await bucketAccess(world.served.client, runtime, bucket)).rows;
  const grantsOf = (rows, who) =>
    rows.filter((row) => row.name === who && row.kind !== "direct").map(({ source, actions }) => `${source} ${actions}`);
  const put = (path, more) => world.must(world.keys.root, { method: "PUT", path, ...more });
  const status = async (key, path, peer = {}) => (await world.send(key, { method: "GET", path, peer })).status;

  test("grants for a prefix or under a condition are listed, and those that are denied entirely are not", async () => {
    await world.makeBucket("docs");
    await put("/docs/a/b.jpg");
    const owner = await world.user([allow("GetObject", "docs/a/*")]);
    const member = await world.user(undefined, [allow("GetObject", "do*", OFFICE), deny("*", "docs/x/*")]);
    const reaching = [owner, member, await world.serviceAccount(owner, [allow("*", "*.jpg")])];
    const refused = [
      await world.serviceAccount(owner, [allow("*", "docs/b/*")]),
      await world.user([allow("GetObject", "docs/a/*")], [deny("*", "docs/a*")]),
      await world.user([allow("*", "docs2/*")]),
    ];
    const rows = await rowsOf("docs");
    for (const key of [...reaching, ...refused]) {
      const found = [await status(key, "/docs/a/b.jpg", { address: "192.0.2.1" }), grantsOf(rows, key.accessKey).length];
      expect(found).toEqual(reaching.includes(key) ? [200, 1] : [403, 0]);
    }
    expect(rows.filter((row) => row.kind === "group")).toMatchObject([
      { members: [member.accessKey], statement: OFFICE, limitedBy: [deny("*", "docs/x/*")] },
    ]);
    expect([...grantsOf(rows, "*"), ...grantsOf(rows, "guest")]).toEqual([]);
    expect(rows.find((row) => row.accessKey === world.keys.root.accessKey).actions).toContain("PutBucketPolicy");
    expect(rows.at(-1).kind).toBe(kind === "open" ? "direct" : "token");
    expect(JSON.stringify(rows)).not.toContain(owner.secretKey);
  });

  test("a statement for everybody is repeated only for callers that get more from it", async () => {
    await world.makeBucket("homes");
    const user = await world.user();
    await world.putPolicy("homes", [allow("GetObject", "homes/pub/*", OFFICE), allow("PutObject", `homes/${HOME}/*`)]);
    const rows = await rowsOf("homes");
    expect(grantsOf(rows, "*")).toEqual([expect.stringMatching(/^bucket-policy GetObject/)]);
    expect(grantsOf(rows, user.accessKey)).toEqual([expect.stringMatching(/^bucket-policy .*PutObject/)]);
  });

  test("public ACLs are reported until the bucket ignores them", async () => {
    const { client } = world.served;
    const reports = async () => [
      await status(undefined, "/acls/a"),
      (await rowsOf("acls")).filter((row) => row.kind === "everybody").map(({ source }) => source),
      grantFindings({ publicAcls: await publicAcls(client, runtime) }).map((one) => one.kind),
      optionsOf(await new Buckets(client, runtime).require("acls")).public,
    ];
    const headers = { "x-amz-acl": "public-read" };
    await put("/acls", {});
    await world.served.honorAcls("acls");
    await put("/acls", { query: { acl: "" }, headers });
    await put("/acls/a", { headers });
    expect(await reports()).toEqual([200, ["bucket-acl", "object-acl"], ["public-by-acl"], "custom"]);
    await put("/acls", {
      query: { publicAccessBlock: "" },
      body: xml("PublicAccessBlockConfiguration", { IgnorePublicAcls: true }),
    });
    expect(await reports()).toEqual([403, [], [], "none"]);
  });

  test("an Allow that has ended with its user is reported", async () => {
    const { client } = world.served;
    await world.makeBucket("reports");
    const { accessKey, secretKey } = await world.user();
    const Statement = allow("GetObject", "reports/*", { Principal: { AWS: accessKey } });
    await put("/reports", { query: { policy: "" }, body: JSON.stringify({ Statement }) });
    expect(grantsOf(await rowsOf("reports"), accessKey)).toHaveLength(1);
    expect(await endedAllows(client, runtime)).toEqual([]);
    await world.removeUsers();
    expect(await endedAllows(client, runtime)).toEqual([{ bucket: "reports", name: accessKey, isNameReused: false }]);
    await world.changeUsers(changes.addUser(accessKey, secretKey));
    expect(grantFindings({ endedAllows: await endedAllows(client, runtime) })).toMatchObject([
      { severity: "note", what: expect.stringContaining("earlier user") },
    ]);
    expect(grantsOf(await rowsOf("reports"), accessKey)).toEqual([]);
    const { reason } = await explainAccess(client, runtime, { accessKey, action: "GetObject", resource: "reports/a" });
    expect(reason).toContain("earlier user");
  });

  test("a question about a listing can have a delimiter", async () => {
    const { accessKey } = await world.user([
      allow("ListBucket", "tree", { Condition: { StringEquals: { "s3:delimiter": "/" } } }),
    ]);
    const ask = (delimiter) =>
      explainAccess(world.served.client, runtime, { accessKey, action: "ListBucket", resource: "tree", delimiter });
    expect([(await ask("/")).isAllowed, (await ask(undefined)).isAllowed]).toEqual([true, false]);
  });
});
