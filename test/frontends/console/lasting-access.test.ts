/** Access belongs to names. The console says which access would outlast a folder or a user, and ends it on request. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { removeWithGrants, setGrant, setGrantOfKey } from "../../../src/frontends/console/access/grant-changes.ts";
import { clientConfigs } from "../../../src/frontends/console/models/client-configs.ts";
import { sharesOf } from "../../../src/frontends/iam/grants/ending.ts";
import { withGrant } from "../../../src/frontends/iam/grants/statements.ts";
import { readUsers } from "../../../src/frontends/iam/users/administration.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { NO_USERS } from "../../../src/frontends/iam/users/model.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;

const read = (path: string) => ({ path, level: "read" }) as const;
const DENIAL = { ...deny(["GetObject"], ["docs/gone/secret/*"]), Principal: "*" };
const keyPolicy = JSON.stringify({ Version: "2012-10-17", Statement: [deny(["GetObject"], ["docs/gone/secret/*"])] });

beforeAll(async () => {
  served = await SharedConsole.start("open", {}, [], { corsOrigins: ["*"] });
  await served.buckets.create("docs", "test");
  await served.buckets.create("locked", "test", true);
  for (const path of ["gone/sub/a", "goner/a", "plain/a"]) await served.s3.client.put(`/docs/${path}`, Buffer.from("a"));
  await served.changeUsers(
    userWith("anna"),
    userWith("cleaner", allow(["ListBucket", "DeleteObject"])),
    userWith("scanner", allow(["PutObject"], ["*"])),
    userWith("robot", allow(["GetObject"], ["docs/gone/*.csv"])),
    userWith("bert"),
    changes.addToGroup("staff", ["bert"]),
    changes.setGroupEnabled("staff", false),
    changes.addServiceAccount("anna", "key", { secretKey: secretOf("key"), policy: keyPolicy }),
    ...["/docs/", "/docs/gone/", "/docs/goner/"].map((path) => setGrant({ user: "anna" }, read(path))),
    ...["/docs/Goner/", "/docs/later/"].map((path) => setGrant({ user: "bert" }, read(path))),
    setGrant({ group: "staff" }, { path: "/docs/gone/sub/", level: "write" }),
    setGrantOfKey(undefined, "key", read("/docs/gone/")),
  );
  root = await served.signIn(ROOT_KEY.accessKey);
  const denying = JSON.stringify({ Version: "2012-10-17", Statement: [DENIAL] });
  const text = ["/docs/gone/sub/", "/docs/goner/"].reduce((all, path) => withGrant(all, path, "public"), denying);
  expect((await root.call("POST bucket-policy", { name: "docs" }, { text })).code).toBe("OK");
});

afterAll(() => served?.[Symbol.asyncDispose]());

const lasting = async (who: Visitor, folder: string) => (await who.call("POST lasting-access", {}, [folder])).json;

test("a manager is told of the access to a folder and its subfolders, and of nothing beside or above it", async () => {
  expect(await lasting(root, "/docs/gone/")).toEqual({
    published: ["/docs/gone/sub/"],
    shares: [
      "The user anna may read docs/gone.",
      "The group staff may read and write docs/gone/sub.",
      "The key key of anna may read docs/gone.",
    ],
    staying: ["What the policy of-robot allows here."],
  });
  expect(await lasting(root, "/docs/plain/")).toEqual({ published: [], shares: [], staying: [] });
  expect((await lasting(root, "/docs/")).shares).not.toContain("The user anna may read docs.");
});

test("anybody else is told that the access stays, and learns no names", async () => {
  const cleaner = await served.signIn("cleaner");
  expect(await lasting(cleaner, "/docs/gone/")).toEqual({
    published: [],
    shares: [],
    staying: ["Public access, which you may not change.", expect.stringContaining("only an administrator can end")],
  });
  expect((await lasting(cleaner, "/docs/plain/")).staying).toEqual([]);
});

test("ending the shares of a folder leaves all others, and every Deny", async () => {
  for (let round = 0; round < 2; round++) expect((await root.call("POST end-shares", {}, ["/docs/gone/"])).code).toBe("OK");
  const all = await readUsers(served.s3.client, served.runtime);
  const paths = sharesOf(all).map(({ path }) => path);
  expect(paths.sort()).toEqual(["/docs/", "/docs/Goner/", "/docs/goner/", "/docs/later/"]);
  expect(JSON.parse(all.serviceAccounts.get("key").policy)).toEqual(JSON.parse(keyPolicy));
  expect([all.policies.has("read-docs-gone"), all.policies.has("of-robot")]).toEqual([false, true]);
});

test("a grant says that its folder does not exist, and that a disabled group is in its way", async () => {
  const grantsOf = async (user: string) => (await root.call("GET grants")).json.find(({ name }) => name === user).grants;
  const obstacle = "the group staff is disabled, which locks its members out";
  expect(await grantsOf("bert")).toMatchObject([
    { obstacle, absence: expect.stringMatching(/^There is no such folder.* Did you mean docs\/goner\?$/) },
    { obstacle, absence: expect.stringMatching(/^There is no such folder.*later\.$/) },
  ]);
  const decision = (await root.call("GET can", { accessKey: "bert", action: "GetObject", resource: "docs/later/a" })).json;
  expect(decision).toEqual({ isAllowed: false, reason: expect.stringContaining("staff, which is disabled") });
  expect((await grantsOf("anna")).filter(({ absence }) => absence !== undefined)).toEqual([]);
});

test("public folders do not count as the rights of a key for which a configuration is made", async () => {
  const access = (await root.call("GET key-access", { accessKey: "scanner" })).json;
  expect(access).toMatchObject({ folder: "/docs/", reach: { read: "none", list: "none" } });
  const connection = { endpoint: "http://s3.example", region: "r", accessKey: "scanner", secretKey: "s" };
  const { text } = clientConfigs(connection, access).find(({ client }) => client === "rclone");
  expect([text.includes("NO_HEAD=true"), text.includes("rclone ls")]).toEqual([true, false]);
  expect((await root.call("GET key-access", { accessKey: "anna" })).json.reach).toMatchObject({ read: "all", list: "all" });
});

test("the dialogs learn what applies without CORS rules, and whether a move can lose a lock", async () => {
  expect((await root.call("GET default-cors", { name: "docs" })).json).toEqual({ origins: ["*"] });
  const hasLock = async (path: string) => (await root.call("GET keeping", { path })).json.hasObjectLock;
  expect([await hasLock("/locked"), await hasLock("/docs")]).toEqual([true, undefined]);
});

test("the generated policies of a deleted user go with it, unless somebody else has them", () => {
  const all = changes.inOrder(
    userWith("anna", allow(["GetObject"])),
    userWith("bert"),
    ...["/docs/own/", "/docs/both/"].map((path) => setGrant({ user: "anna" }, read(path))),
    setGrant({ user: "bert" }, read("/docs/both/")),
    removeWithGrants({ user: "anna" }),
  )(NO_USERS, { nowMs: 1, random: served.runtime.random, isS3Key: () => false });
  expect([...all.policies.keys()].sort()).toEqual(["of-anna", "read-docs-both"]);
});
