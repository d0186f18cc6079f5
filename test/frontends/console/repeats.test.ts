/** The web console's changes, when they are sent again because their answer was lost. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { CHANGE_ID_HEADER } from "../../../src/frontends/console/models/model.ts";
import { ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;

const put = (path: string) => served.s3.client.put(path, Buffer.from(path));
const withId = (digit: string) => ({ [CHANGE_ID_HEADER]: digit.repeat(32) });
const failureOf = async (call: string, item: object) => (await root.call(`POST ${call}`, {}, [item])).json[0].failure;

beforeAll(async () => {
  served = await SharedConsole.start("open");
  await Promise.all([served.buckets.create("docs", "test"), served.changeUsers(userWith("anna"))]);
  root = await served.signIn(ROOT_KEY.accessKey);
});
afterAll(() => served?.[Symbol.asyncDispose]());

test("a change with a known ID is made once, and only its own caller gets the answer again", async () => {
  const create = (visitor: Visitor, digit: string) =>
    visitor.call("POST create-key", { name: "app", role: "writer" }, {}, withId(digit));
  const [first, second] = await Promise.all([create(root, "1"), create(root, "1")]);
  expect([first.code, second.json, (await create(root, "1")).json]).toEqual(["OK", first.json, first.json]);
  expect((await create(root, "2")).code).not.toBe("OK");
  expect((await create(await served.signIn("anna"), "1")).code).toBe("ACCESS_DENIED");
});

test("a change that has failed is tried again", async () => {
  const create = () => root.call("POST create-folder", { path: "/later/a" }, {}, withId("3"));
  expect((await create()).code).not.toBe("OK");
  await served.buckets.create("later", "test");
  await served.s3.gateway.authority().settingsChanged();
  expect((await create()).code).toBe("OK");
});

test("a repeated move, deletion or restore succeeds without an ID, and another change still fails", async () => {
  await put("/docs/a");
  for (const _ of [1, 2]) expect(await failureOf("move-files", { path: "/docs/a", to: "/docs/b" })).toBeUndefined();
  expect(await failureOf("move-files", { path: "/docs/a", to: "/docs/c" })).toContain("does not exist");
  expect(await failureOf("remove-files", { path: "/docs/a", version: 1 })).toContain("does not exist");
  const { version } = await put("/docs/d");
  for (const _ of [1, 2]) expect(await failureOf("remove-files", { path: "/docs/d", version })).toBeUndefined();
  for (const _ of [1, 2]) expect(await failureOf("restore-files", { path: "/docs/d" })).toBeUndefined();
  expect((await served.s3.client.head("/docs/d"))?.version).toBe(3);
});

test("a rule that has been changed meanwhile is refused for that reason", async () => {
  for (const call of ["cors-rule", "remove-cors-rule", "lifecycle-rule", "remove-lifecycle-rule"])
    expect((await root.call(`POST ${call}`, { name: "docs", seen: "0" }, {})).json.message).toContain(
      "has been changed or removed",
    );
});

test("a restored file has the time that S3 shows", async () => {
  const path = "/docs/times/old";
  await served.s3.client.put(path, Buffer.from("old"), { modifiedAtMs: 1_000 });
  await served.s3.client.remove(path);
  expect(await failureOf("restore-files", { path })).toBeUndefined();
  const listed = (await served.s3.send("GET", "/docs?prefix=times/")).text;
  const atMs = Date.parse(/<LastModified>(.+?)</.exec(listed)?.[1] ?? "");
  for (const call of ["files", "tree"])
    expect((await root.call(`GET ${call}`, { path: "/docs/times" })).json.entries[0].changedAtMs).toBe(atMs);
  expect((await root.call("GET file", { path })).json).toMatchObject({ writtenAtMs: atMs, modifiedAtMs: 1_000 });
});
