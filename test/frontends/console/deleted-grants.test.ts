/** The deletion of a bucket ends the access that the web console has given to it, whoever deletes it. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { withBucketRules } from "../../../src/frontends/buckets/rule-guard.ts";
import { grantsIn } from "../../../src/frontends/iam/grants/statements.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { runCli } from "../../cli/run-cli.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;
let users: UserAdministration;
let key: string;

beforeAll(async () => {
  served = await SharedConsole.start("secure");
  users = new UserAdministration(served.s3.client, served.runtime);
  await served.changeUsers(userWith("owner", allow(["DeleteBucket", "ListBucket", "GetBucketLocation"])));
  await users.add("anna");
  await users.changeGroup("team", { add: [] });
  key = (await users.addServiceAccount("anna")).accessKey;
  root = await served.signIn(ROOT_KEY.accessKey);
  await granted("other");
});
afterAll(() => served[Symbol.asyncDispose]());

async function granted(bucket: string): Promise<void> {
  await served.buckets.create(bucket, "");
  for (const [kind, name, path] of [
    ["user", "anna", `/${bucket}/`],
    ["group", "team", `/${bucket}/folder/`],
    ["key", key, `/${bucket}/`],
  ])
    expect((await root.call("POST grant", { kind, name }, { path, level: "write" })).code).toBe("OK");
}

/** The buckets that the user, the group and the key have grants for. */
async function grantedBuckets(): Promise<string[]> {
  const all = await users.list();
  const named = [all.users.find(({ name }) => name === "anna"), all.groups[0]].flatMap(({ policies }) => policies);
  const ofKey = grantsIn(all.serviceAccounts[0].policy ?? "").map(({ path }) => path.split("/")[1]);
  return [...named.map((policy) => policy.split("-")[1]), ...ofKey];
}

const bucketRm = (bucket: string, token: string) => runCli(["bucket", "rm", bucket, "--supernode", token]);

test.each([
  ["gateway", (bucket: string) => served.s3.send("DELETE", `/${bucket}`)],
  ["console", (name: string) => root.call("POST remove-bucket", { name })],
  ["user", async (name: string) => (await served.signIn("owner")).call("POST remove-bucket", { name })],
  ["command", (bucket: string) => bucketRm(bucket, served.address)],
])("a deletion through the %s ends the grants of that bucket only", async (bucket, remove) => {
  await granted(bucket);
  await remove(bucket);
  expect(await served.buckets.readSettings(bucket)).toBeUndefined();
  expect(await grantedBuckets()).toEqual(["other", "other", "other"]);
});

test("a deletion that fails ends no grant, and a token that cannot end them deletes only a bucket without any", async () => {
  await served.s3.send("PUT", "/other/a", "x");
  expect((await served.s3.send("DELETE", "/other")).status).toBe(409);
  await served.s3.send("DELETE", "/other/a");
  const wanted = { name: "writer", role: "writer", prefixes: ["/"], untilMs: 0 };
  const { token } = await newToken(served.s3.client, [served.address], wanted);
  expect((await bucketRm("other", token)).stderr).toContain("has given users access");
  expect((await served.s3.send("HEAD", "/other")).status).toBe(200);
  expect(await grantedBuckets()).toEqual(["other", "other", "other"]);
  await served.buckets.create("unshared", "");
  expect((await bucketRm("unshared", token)).stderr).toContain("is deleted");
});

test("a bucket that is renamed gets a new directory, because its settings stay", async () => {
  await served.buckets.create("renamed", "");
  await served.s3.client.makeDirectory("/no-settings");
  const client = withBucketRules(served.s3.client, served.runtime);
  for (const name of ["renamed", "no-settings"]) await client.moveDirectory(`/${name}`, `/${name}-2`);
  const markers = await Promise.all(["/renamed/", "/renamed-2/", "/no-settings/"].map((marker) => client.head(marker)));
  expect(markers.map(Boolean)).toEqual([true, true, false]);
});

test("S3 lists a bucket whose settings have no directory, but only to keys that may see it", async () => {
  await served.buckets.create("lost", "");
  await served.s3.client.remove("/lost/");
  expect((await served.s3.send("GET", "/")).text).toContain("<Name>lost<");
  const limited = await new S3Keys(served.s3.client, served.runtime).create({
    name: "limited",
    role: "reader",
    prefixes: ["/other"],
    untilMs: 0,
  });
  const text = await (await served.s3.as(limited).send("GET", "/")).text();
  expect([text.includes("<Name>other<"), text.includes("lost")]).toEqual([true, false]);
});
