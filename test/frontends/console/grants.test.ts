/** Access without JSON: what the console's grants allow, and what they leave alone. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { setGrant, setGrantOfKey } from "../../../src/frontends/console/access/grant-changes.ts";
import { examineSettings } from "../../../src/frontends/doctor/examine-settings.ts";
import { grantsIn, NO_ACCESS, withGrant } from "../../../src/frontends/iam/grants/statements.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { NO_USERS } from "../../../src/frontends/iam/users/model.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;

beforeAll(async () => {
  served = await SharedConsole.start("open");
  for (const bucket of ["team", "site", "raced"]) await served.buckets.create(bucket, "test");
  for (const path of ["/team/a*/x", "/team/ab/x", "/site/open/x", "/site/opener/x"])
    await served.s3.client.put(path, Buffer.from("x"));
  const home = allow(["ListBucket"], ["team"], { StringLike: { "s3:prefix": `homes/\${aws:username}/*` } });
  await served.changeUsers(
    userWith("bert", home, allow(["ListBucket"], ["site"])),
    userWith("carla"),
    userWith("scanner", allow(["PutObject"], ["team/inbox/*"])),
  );
  root = await served.signIn(ROOT_KEY.accessKey);
});

afterAll(() => served?.[Symbol.asyncDispose]());

const applied = (...steps: changes.Change[]) =>
  changes.inOrder(userWith("anna"), ...steps)(NO_USERS, { nowMs: 1, random: served.runtime.random, isS3Key: () => false });

test("adding, changing and removing a grant keeps all other statements, including an edited grant", () => {
  const edited = JSON.parse(withGrant("", "/team/b/", "read")).Statement;
  edited[0].Condition = { Bool: { "aws:SecureTransport": true } };
  const text = JSON.stringify({ Version: "2012-10-17", Id: "mine", Statement: [deny(["PutObject"]), ...edited] });
  const changed = withGrant(withGrant(text, "/team/$?/", "write"), "/team/$?/", "read");
  expect(grantsIn(changed)).toEqual([{ path: "/team/$?/", level: "read" }]);
  expect(JSON.parse(withGrant(withGrant(changed, "/team/$?/", undefined), "/team/b/", undefined))).toEqual(JSON.parse(text));
});

test("a grant never replaces a policy of the same name, or takes away the grant of another holder", () => {
  const [read, write] = (["read", "write"] as const).map((level) => ({ path: "/team/", level }));
  const all = applied(
    changes.putPolicy("read-team", NO_ACCESS),
    changes.addToGroup("staff", []),
    setGrant({ group: "staff" }, write),
    setGrant({ user: "anna" }, write),
    setGrant({ user: "anna" }, read),
  );
  expect([all.users.get("anna").policies, all.groups.get("staff").policies]).toEqual([["read-team-2"], ["write-team"]]);
  expect(all.policies.get("read-team").text).toBe(NO_ACCESS);
});

test("a key without its last grant has no access, and its owner cannot lift a manager's grant", () => {
  const grant = (level?: "read" | "write", owner?: string) => setGrantOfKey(owner, "key", { path: "/team/", level });
  const policyAfter = (...steps: changes.Change[]) =>
    applied(changes.addServiceAccount("anna", "key", { secretKey: secretOf("key") }), ...steps).serviceAccounts.get("key").policy;
  expect(policyAfter(grant("read"), grant())).toBe(NO_ACCESS);
  expect(policyAfter(grant("read"), grant(), grant("write"))).toBe(policyAfter(grant("write")));
  expect(() => policyAfter(grant("read"), grant("write", "anna"))).toThrow("only a manager");
});

test.concurrent("a user finds and uses exactly its folder, and its read-only key cannot write", async () => {
  const create = (path: string) =>
    root.call("POST create-user", { name: "anna" }, { secretKey: secretOf("anna"), path, level: "write" });
  expect((await create("taem/a")).json.details.field).toBe("path");
  await create("team/a*");
  const anna = await served.signIn("anna");
  expect((await anna.call("GET files", { path: "/" })).json.entries).toMatchObject([{ path: "/team" }]);
  expect((await anna.call("GET own-folders", { path: "/team" })).json).toEqual(["/team/a*/"]);
  expect((await (await served.signIn("bert")).call("GET own-folders", { path: "/team" })).json).toEqual(["/team/homes/bert/"]);
  expect((await anna.call("GET files", { path: "/team/a*/not-yet" })).json.entries).toEqual([]);
  const statuses = async (who: Visitor, path: string) => [
    (await who.call("GET files", { path })).status,
    (await who.call("GET content", { path: `${path}/x` })).status,
    (await who.call("PUT content", { path: `${path}/y` }, "y")).status,
  ];
  expect(await statuses(anna, "/team/a*")).toEqual([200, 200, 200]);
  expect(await statuses(anna, "/team/ab")).toEqual([401, 401, 401]);
  expect((await anna.call("PUT content", { path: "/team/y" }, "y")).json.message).toBe(
    'You may not store this file here. You can store it in "team/a*", or ask an administrator for access (s3:PutObject).',
  );
  for (const [path, writesOnlyBelow] of Object.entries({ "/team": true, "/team/a*": false }))
    expect((await anna.call("GET folder-rights", { path })).json).toMatchObject({
      mayWrite: true,
      writesOnlyBelow,
      maySeeTrash: true,
      trashOnlyBelow: writesOnlyBelow,
    });
  const useless = await root.call("POST create-service-account", { user: "anna" }, { path: "team/ab", level: "read" });
  expect(useless.json.message).toContain("anna has no access there");
  const { json: key } = await anna.call("POST create-service-account", { user: "anna" }, { path: "team", level: "read" });
  expect(await statuses(await served.signIn(key.accessKey, key.secretKey), "/team/a*")).toEqual([200, 200, 401]);
  expect((await anna.call("GET grants")).json).toMatchObject([{ kind: "key", grants: [{ path: "/team/", level: "read" }] }]);
});

test.concurrent("a public folder can be read without a key, is marked, and leaves the rest of the policy alone", async () => {
  const text = JSON.stringify({ Statement: [{ ...deny(["DeleteObject"], ["site/*"]), Principal: "*" }] });
  await root.call("POST bucket-policy", { name: "site" }, { text });
  const statuses = () =>
    Promise.all(
      ["/open/x", "/opener/x", ""].map(async (key) => (await fetch(`${served.s3.gateway.endpoint}/site${key}`)).status),
    );
  await root.call("POST public", { path: "/site/open/", public: "on" });
  expect(await statuses()).toEqual([200, 403, 403]);
  expect((await root.call("GET public", { path: "/" })).json).toEqual([{ path: "/site/open/", isWhole: true, isGrant: true }]);
  const bert = await served.signIn("bert");
  expect((await bert.call("GET public", { path: "/site" })).json).toEqual([]);
  expect((await bert.call("GET public", { path: "/site/open" })).json).toMatchObject([{ isWhole: true }]);
  await root.call("POST public", { path: "/site/open/", public: "off" });
  expect(await statuses()).toEqual([403, 403, 403]);
  expect(JSON.parse((await root.call("GET bucket-policy", { name: "site" })).json.text)).toEqual(JSON.parse(text));
});

test.concurrent("of two simultaneous saves of a policy, only the one that is stored is confirmed", async () => {
  const { seen } = (await root.call("GET bucket-policy", { name: "raced" })).json;
  const texts = ["a", "b"].map((key) =>
    JSON.stringify({ Statement: { ...deny(["GetObject"], [`raced/${key}`]), Principal: "*" } }),
  );
  const answers = await Promise.all(texts.map((text) => root.call("POST bucket-policy", { name: "raced", seen }, { text })));
  const stored = (await root.call("GET bucket-policy", { name: "raced" })).json.text;
  expect(texts.filter((_, index) => answers[index].code === "OK")).toEqual([stored]);
});

test.concurrent("a user changes its secret key only with the current one, and its sessions end", async () => {
  const carla = await served.signIn("carla");
  const change = (current: string, secretKey: string) => carla.call("POST own-secret", {}, { current, secretKey });
  expect((await change("mistyped", "a-new-secret")).json.details.field).toBe("current");
  expect((await change(secretOf("carla"), "")).json.details.field).toBe("secretKey");
  expect((await change(secretOf("carla"), "a-new-secret")).code).toBe("OK");
  expect((await carla.call("GET session")).code).toBe("ACCESS_DENIED");
  const again = await served.signIn("carla", "a-new-secret");
  const codes: string[] = [];
  for (const current of ["fourth", "fifth", "a-new-secret"])
    codes.push((await again.call("POST own-secret", {}, { current, secretKey: "taken-over" })).code);
  expect(codes).toEqual(["BAD_USAGE", "BAD_USAGE", "OVERLOADED"]);
  await served.signIn("carla", "a-new-secret");
});

test("a save of the policy does not publish a bucket again that is made private at the same time", async () => {
  await served.buckets.create("closing", "test", false, { publicRead: true });
  const [closed] = await Promise.all([
    root.call("POST public", { path: "/closing/", public: "off" }),
    root.call("POST public", { path: "/closing/open/", public: "on" }),
  ]);
  expect((await served.buckets.requireCurrent("closing")).publicRead).toBe(closed.code !== "OK");
});

test("a user that may list nothing is told where it can upload", async () => {
  const scanner = await served.signIn("scanner");
  for (const path of ["/", "/team", "/team/inbox"])
    expect((await scanner.call("GET files", { path })).json.message).toMatch(
      /^You may not see .* You can upload into "team\/inbox"/,
    );
});

test("public writing is found while a DataNode is silent, unless files cannot be read", async () => {
  const { client } = served.s3;
  await served.buckets.create("drop", "test");
  const text = JSON.stringify({ Statement: { ...allow(["PutObject"], ["drop/*"]), Principal: "*" } });
  await root.call("POST bucket-policy", { name: "drop" }, { text });
  const examined = await client.examine(0);
  const without = (node: number) =>
    examineSettings(client, served.runtime, { ...examined, nodes: new Map(examined.nodes).set(node, { answer: "timed out" }) });
  expect((await without(2))?.publicWrites).toMatchObject([{ bucket: "drop" }]);
  expect(await without(1)).toBeUndefined();
});

test("the refusal to delete a versioned bucket whose files were moved out has advice that works", async () => {
  const name = "vacated";
  await served.buckets.create(name, "test", true);
  await served.s3.client.put("/vacated/a", Buffer.from("abc"));
  expect((await root.call("POST remove-bucket", { name })).json.message).toContain("still has objects");
  await served.s3.client.move("/vacated/a", "/team/arrived");
  expect((await root.call("POST remove-bucket", { name })).json.message).toContain("Free space");
  expect((await root.call("POST free-space", { name, versions: "", versioned: "" })).json.movedBytes).toBe(3);
  expect((await root.call("POST remove-bucket", { name })).code).toBe("OK");
  expect((await root.call("GET content", { path: "/team/arrived" })).text).toBe("abc");
});
