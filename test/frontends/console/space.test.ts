/** What the web console says about space, the trash and the length of transfers. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { dueAtMs } from "../../../src/core/cluster/retention/lifecycle.ts";
import { contentAnswer } from "../../../src/frontends/console/requests/content.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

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
    ...["dumps", "plain", "team", "sums"].map((name) => served.buckets.create(name, "test")),
    ...["ruled", "markers"].map((name) => served.buckets.create(name, "test", true, { lifecycle })),
    served.changeUsers(
      userWith("writer", allow(["*"], ["team/*"])),
      userWith("guest", allow(["*"], ["team/shared/*"]), allow(["List*"], ["team"], { StringLike: { "s3:prefix": "shared/*" } })),
      userWith("owner", allow(["*"], ["ruled/old"])),
      userWith("reader", allow(["List*", "Get*"])),
      userWith("lister", allow(["List*"])),
    ),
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
  expect((await root.call("GET space", { path: "/ruled" })).json.kept).toMatchObject({ trashBytes: 20, oldVersionBytes: 0 });
  const [a, b] = await trashOf("/ruled");
  expect([a.expiresAtMs, a.isVersioned, b.expiresAtMs]).toEqual([dueAtMs(DAY_MS, a.changedAtMs), true, null]);
  const { json } = await (await served.signIn("lister")).call("GET trash", { path: "/ruled" });
  expect(json.entries).toMatchObject(Array(2).fill({ expiresAtMs: null, mayExpireEarlier: true }));
  expect((await root.call("GET keeping", { path: "/ruled" })).json.hasLifecycle).toBe(true);
});

test("the old name of a moved file is not in the trash, and operators can list and restore it", async () => {
  await put("/plain/a");
  await root.call("POST move-files", {}, [{ path: "/plain/a", to: "/plain/b" }]);
  await served.s3.client.remove("/plain/b");
  expect(await trashOf("/plain")).toMatchObject([{ path: "/plain/b" }]);
  const { json } = await root.call("GET trash", { path: "/plain", withMoved: "" });
  expect(json.entries.map(({ isMoved }) => isMoved)).toEqual([true, false]);
  expect((await root.call("POST restore-files", {}, [{ path: "/plain/a" }])).json).toEqual([{ path: "/plain/a" }]);
});

test("the versions at an old name need the right to read the file where it is now", async () => {
  const { client } = served.s3;
  const [guest, writer] = [await served.signIn("guest"), await served.signIn("writer")];
  const [path, renamed, hidden] = ["/team/shared/pay", "/team/shared/pay 2", "/team/hr/pay"];
  const statuses = (visitor: Visitor) =>
    Promise.all(["1", "3", "4"].map(async (version) => (await visitor.call("GET content", { path, version })).status));
  // Version 1 belongs to an earlier file of this name, which was really deleted.
  await put(path).then(() => client.remove(path));
  await put(path).then(() => put(path));
  await client.move(path, renamed);
  expect(await statuses(guest)).toEqual([200, 200, 200]);
  await client.move(renamed, hidden, { trash: false });
  await put(renamed);
  expect([await statuses(guest), await statuses(writer)]).toEqual([[200, 401, 401], Array(3).fill(200)]);
  expect((await guest.call("POST restore", { path, version: "4" })).text).toContain("was moved");
  expect((await guest.call("POST purge-files", {}, [{ path, version: 4 }])).text).toContain("was moved");
  // Emptying the trash of a later file neither uncovers nor deletes them.
  await put(path).then(() => client.remove(path));
  expect((await guest.call("POST purge-files", {}, [{ path, version: 6 }])).json).toEqual([{ path }]);
  const { entries } = (await guest.call("GET trash", { path: "/team/shared", withMoved: "" })).json;
  expect(entries).toMatchObject([{ path, version: 1, isMoved: false }]);
  expect(await statuses(guest)).toEqual([200, 401, 401]);
  await client.move(hidden, path);
  expect(await statuses(guest)).toEqual([200, 200, 200]);
  // Without the record of the second move, nobody can tell where the file is.
  await client.purge(renamed, { versions: true });
  expect([await statuses(guest), await statuses(root)]).toEqual([[200, 401, 401], Array(3).fill(200)]);
});

test("a moved file stays out of reach when its replacement is moved into the shared folder", async () => {
  const { client } = served.s3;
  const path = "/team/shared/report";
  await put(path).then(() => client.move(path, "/team/hr/report"));
  await put("/team/hr/report").then(() => client.move("/team/hr/report", "/team/shared/redacted"));
  for (const [user, status] of Object.entries({ guest: 401, writer: 200 }))
    expect((await (await served.signIn(user)).call("GET content", { path, version: "1" })).status).toBe(status);
});

test("emptying the trash frees a deleted file at its old names too, and spares those of other files", async () => {
  const { client } = served.s3;
  for (const [name, sizeBytes] of Object.entries({ deleted: 300_000, live: 1, restored: 10 })) {
    await put(`/renames/${name}/0`, sizeBytes);
    for (const step of [0, 1]) await client.move(`/renames/${name}/${step}`, `/renames/${name}/${step + 1}`);
  }
  await client.remove("/renames/restored/2").then(() => client.restore("/renames/restored/2", 0));
  await client.remove("/renames/deleted/2");
  const purged = await client.purge("/renames", { trash: true, versions: false });
  expect(purged).toMatchObject({ trashBytes: 300_000, movedBytes: 600_000, failures: 0 });
  expect(purged.freedBytes).toBeGreaterThan(0);
  expect(await Array.fromAsync(client.trash("/renames", { withMoved: true }))).toHaveLength(4);
});

test("a directory that is moved as a whole leaves no marker in the trash", async () => {
  const { client } = served.s3;
  await put("/plain/from/a");
  await client.moveDirectory("/plain/from", "/plain/to");
  expect((await trashOf("/plain")).filter(({ path }) => path.startsWith("/plain/from"))).toEqual([]);
});

test("a version that S3 lists keeps its rights after a move", async () => {
  await put("/ruled/old").then(() => served.s3.client.move("/ruled/old", "/ruled/new"));
  expect((await (await served.signIn("owner")).call("GET content", { path: "/ruled/old", version: "1" })).status).toBe(200);
});

test("a user finds the trash of its folders from above them, newest first and page by page", async () => {
  for (const name of ["shared/b", "shared/c", "hr/x", "shared/a"]) {
    await put(`/team/${name}`).then(() => served.s3.client.remove(`/team/${name}`));
    await Bun.sleep(2);
  }
  const guest = await served.signIn("guest");
  for (const path of ["/", "/team"]) {
    const page = async (after: string) => (await guest.call("GET trash", { path, newestFirst: "", limit: "2", after })).json;
    const first = await page("");
    const second = await page(first.next);
    expect([[...first.entries, ...second.entries].map((entry) => entry.path.at(-1)).join(""), second.next]).toEqual(["acb", ""]);
    expect((await page("soon")).code).toBe("BAD_REQUEST");
  }
  expect((await guest.call("GET trash", { path: "/team/hr" })).status).toBe(401);
});

test("each figure is what its purge deletes, and the store's figures include deleted buckets", async () => {
  const { client } = served.s3;
  const store = async () => (await root.call("GET store-space")).json;
  const before = (await store()).sizes;
  for (const sizeBytes of [1, 2]) await put("/sums/old", sizeBytes);
  await client.move("/sums/old", "/sums/new");
  await put("/sums/deleted", 4).then(() => client.remove("/sums/deleted"));
  await put("/gone/a", 8).then(() => client.remove("/gone/a"));
  const multipart = client.uploads;
  await multipart.put(await multipart.begin("/sums/open", {}, ""), 1, Buffer.alloc(16), { headers: () => ({}) });
  const { sizes, deletedBuckets } = await store();
  const added = Object.fromEntries(Object.keys(sizes).map((name) => [name, sizes[name] - before[name]]));
  expect(added).toEqual({ currentBytes: 2, oldVersionBytes: 1, movedBytes: 2, trashBytes: 12 });
  expect(deletedBuckets).toEqual([{ name: "gone", sizeBytes: 8 }]);
  const free = async (kind: string) => ({
    ...(await root.call("POST free-space", { name: "sums", [kind]: "" })).json,
    ...(await root.call("GET space", { path: "/sums" })).json.kept,
    uploadsLeft: (await root.call("GET upload-space", { path: "/sums" })).json.sizeBytes,
  });
  expect(await free("trash")).toMatchObject({ sizeBytes: 4, trashBytes: 0, oldVersionBytes: 1, movedBytes: 2 });
  expect(await free("versions")).toMatchObject({ sizeBytes: 1, oldVersionBytes: 0, movedBytes: 0, uploadsLeft: 16 });
  expect(await free("uploads")).toMatchObject({ uploadBytes: 16, uploadsLeft: 0 });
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

test("a lifecycle prefix that begins with the bucket's name is refused with its correction", async () => {
  const { json } = await root.call("POST lifecycle-rule", { name: "plain" }, { id: "x", prefix: "plain/logs/", expireDays: "1" });
  expect(json.message).toContain("Write logs/");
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

test("emptying the trash also deletes a file under its old names, as far as the caller may", async () => {
  const { client } = served.s3;
  const guest = await served.signIn("guest");
  const statusOf = async (path: string) => (await root.call("GET content", { path, version: "1" })).status;
  const purgeAfter = async (visitor: Visitor, first: string, ...later: string[]) => {
    await put(first);
    for (const [at, to] of later.entries()) await client.move(later[at - 1] ?? first, to);
    const path = later.at(-1);
    const { version } = await client.remove(path);
    return (await visitor.call("POST purge-files", {}, [{ path, version: version - 1 }])).json[0].failure;
  };
  await put("/plain/other").then(() => client.move("/plain/other", "/plain/alive"));
  expect(await purgeAfter(root, "/plain/first", "/team/second", "/plain/third")).toBeUndefined();
  expect(await purgeAfter(guest, "/team/shared/there", "/team/shared/away", "/team/shared/there")).toBeUndefined();
  expect(await purgeAfter(guest, "/team/hr/given", "/team/shared/given")).toContain(
    "stays under a former name, where you may not delete it",
  );
  const gone = ["/plain/first", "/team/second", "/plain/third", "/team/shared/there", "/team/shared/away", "/team/shared/given"];
  expect(await Promise.all(gone.map(statusOf))).toEqual(gone.map(() => 404));
  expect([await statusOf("/plain/other"), await statusOf("/team/hr/given")]).toEqual([200, 200]);
});
