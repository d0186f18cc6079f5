/** What the web console says about space, the trash and the length of transfers. */
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { dueAtMs } from "../../../src/core/cluster/retention/lifecycle.ts";
import { contentAnswer } from "../../../src/frontends/console/requests/content.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

setDefaultTimeout(120_000);

let served: SharedConsole;
let root: Visitor;

const put = (path: string, sizeBytes = 10) => served.s3.client.put(path, Buffer.alloc(sizeBytes));
const trashOf = async (path: string) => (await root.call("GET trash", { path })).json.entries;

beforeAll(async () => {
  served = await SharedConsole.start("open");
  const rule = { tags: {}, discardAfterMs: DAY_MS };
  const lifecycle = [
    { ...rule, id: "a", prefix: "a" },
    { ...rule, id: "b", prefix: "b", keepOld: 1 },
  ];
  await Promise.all([
    ...["dumps", "plain"].map((name) => served.buckets.create(name, "test")),
    ...["ruled", "markers"].map((name) => served.buckets.create(name, "test", true, { lifecycle })),
    served.changeUsers(userWith("reader", allow(["List*", "Get*"])), userWith("lister", allow(["List*"]))),
  ]);
  root = await served.signIn(ROOT_KEY.accessKey);
});

afterAll(() => served?.[Symbol.asyncDispose]());

test("old versions and the trash are counted, hidden from readers, and can be freed separately", async () => {
  for (const key of ["a", "a", "a", "b"]) await put(`/dumps/${key}`);
  await served.s3.client.remove("/dumps/b");
  const spaceFor = async (visitor: Visitor) => (await visitor.call("GET space", { path: "/dumps" })).json;
  const count = { objects: 1, sizeBytes: 10 };
  expect(await spaceFor(root)).toMatchObject({ count, kept: { oldVersionBytes: 20, trashBytes: 10 } });
  expect(await spaceFor(await served.signIn("reader"))).toEqual({ count });
  expect((await root.call("POST free-space", { name: "dumps", versions: "" })).json).toEqual({
    sizeBytes: 20,
    lockedVersions: 0,
  });
  expect(await spaceFor(root)).toMatchObject({ count, kept: { oldVersionBytes: 0, trashBytes: 10 } });
});

test("the size of a folder says nothing about a file of the same name", async () => {
  const countOf = async () => (await root.call("GET space", { path: "/plain/twin" })).json.count;
  await put("/plain/twin", 7);
  expect(await countOf()).toEqual({ objects: 0, sizeBytes: 0 });
  await served.s3.send("PUT", "/plain/twin/a", "abc");
  expect(await countOf()).toEqual({ objects: 1, sizeBytes: 3 });
});

test("the trash shows when a lifecycle rule deletes a file, and versions are freed only with consent", async () => {
  for (const path of ["/ruled/a", "/ruled/b"]) await put(path).then(() => served.s3.client.remove(path));
  expect((await root.call("POST free-space", { name: "ruled", trash: "" })).code).toBe("WRONG_STATE");
  const [a, b] = await trashOf("/ruled");
  expect([a.expiresAtMs, a.isVersioned, b.expiresAtMs]).toEqual([dueAtMs(DAY_MS, a.changedAtMs), true, null]);
  const { json } = await (await served.signIn("lister")).call("GET trash", { path: "/ruled" });
  expect(json.entries).toMatchObject(Array(2).fill({ expiresAtMs: null, mayExpireEarlier: true }));
  expect((await root.call("GET keeping", { path: "/ruled" })).json.hasLifecycle).toBe(true);
});

test("the trash tells the old name of a moved file from a deleted file", async () => {
  await put("/plain/a");
  await root.call("POST move-files", {}, [{ path: "/plain/a", to: "/plain/b" }]);
  await served.s3.client.remove("/plain/b");
  expect((await trashOf("/plain")).map(({ isMoved }) => isMoved)).toEqual([true, false]);
});

test("a bucket can be deleted when only delete markers are left, and not before", async () => {
  const { client } = served.s3;
  const version = await put("/markers/a");
  await client.remove("/markers/a");
  expect((await root.call("POST remove-bucket", { name: "markers" })).json.message).toContain("still has");
  expect(await client.versions("/markers/a")).toHaveLength(2);
  await client.removeVersion("/markers/a", version);
  expect((await root.call("POST remove-bucket", { name: "markers" })).code).toBe("OK");
});

test("a lifecycle prefix that is written as a path is refused with its correction", async () => {
  const { json } = await root.call(
    "POST lifecycle-rule",
    { name: "plain" },
    { id: "x", prefix: "/plain/logs/", expireDays: "1" },
  );
  expect(json.message).toContain('Write "logs/"');
});

test("a download states its length, and lacks its end if the last check fails", async () => {
  await put("/plain/large", 2 ** 21);
  const { headers, text } = await root.call("GET content", { path: "/plain/large" });
  expect([headers.get("content-length"), text.length]).toEqual([`${2 ** 21}`, 2 ** 21]);
  async function* damaged() {
    yield Buffer.from("abc");
    throw new Error("the checksum differs");
  }
  const request = { runtime: served.runtime, signal: new AbortController().signal };
  const { body } = await contentAnswer(request, "/a", damaged(), { "content-length": "3" });
  expect(
    await body
      ?.getReader()
      .read()
      .catch(() => "failed"),
  ).toBe("failed");
});

test("an interrupted upload stores nothing", async () => {
  const { host, port } = new URL(served.link);
  const socket = connect(Number(port), "127.0.0.1").resume();
  const headers = `Host: ${host}\r\nOrigin: ${served.link}\r\nCookie: ${root.cookie}\r\nContent-Length: 9`;
  await once(socket.end(`PUT /api/content?path=/plain/cut HTTP/1.1\r\n${headers}\r\n\r\nabc`), "close");
  expect((await root.call("PUT content", { path: "/plain/cut" }, "whole")).json.version).toBe(1);
});
