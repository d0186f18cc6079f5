/** The trash of names that moved files have left. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { setGrant } from "../../../src/frontends/console/access/grant-changes.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;
let anna: Visitor;

const put = (path: string, text: string) => served.s3.client.put(path, Buffer.from(text));
const textOf = async (path: string) => Buffer.from((await served.s3.client.read(path)).bytes).toString();
const trashOf = async (path: string, visitor = anna, query = {}) =>
  (await visitor.call("GET trash", { path, ...query })).json.entries;
const contentsOf = async (path: string) =>
  (await served.s3.client.versions(path)).flatMap(({ version, tombstone }) => (tombstone ? [] : version));

/** Deletes a file, writes another one of its name, and renames that. */
async function cover(path: string): Promise<void> {
  const { client } = served.s3;
  await put(path, "deleted").then(() => client.remove(path));
  await put(path, "later").then(() => client.move(path, `${path} renamed`));
}

beforeAll(async () => {
  served = await SharedConsole.start("open");
  await Promise.all([
    served.buckets.create("docs", "test"),
    served.buckets.create("versioned", "test", true),
    served.buckets.create("kept", "test", false, { keep: { forMs: DAY_MS, isOwn: true } }),
  ]);
  await served.changeUsers(
    userWith("anna", allow(["*"], ["docs", "docs/*"])),
    userWith("bert"),
    setGrant({ user: "bert" }, { path: "/docs/team/", level: "write" }),
    userWith("uploader", allow(["PutObject"])),
  );
  [root, anna] = await Promise.all([served.signIn(ROOT_KEY.accessKey), served.signIn("anna")]);
});

afterAll(() => served?.[Symbol.asyncDispose]());

test("a deleted file is listed and restored although a later file of its name was renamed", async () => {
  const { client } = served.s3;
  for (const name of ["a", "b"]) await cover(`/docs/restored/${name}`);
  const path = "/docs/restored/a";
  expect(await trashOf("/docs/restored")).toMatchObject([{ path, version: 1, sizeBytes: 7, isMoved: false }, {}]);
  expect((await anna.call("POST restore-files", {}, [{ path }])).json).toEqual([{ path }]);
  await client.restore("/docs/restored/b", 0);
  expect(await Promise.all([path, "/docs/restored/b", `${path} renamed`].map(textOf))).toEqual(["deleted", "deleted", "later"]);
});

test("the row of an old name restores the moved file, and not the deleted one", async () => {
  const path = "/docs/old-name/a";
  await cover(path);
  await root.call("POST restore-files", {}, await trashOf("/docs/old-name", root, { withMoved: "" }));
  expect(await textOf(path)).toBe("later");
});

test("the row of an old name says if it stands in the place of a deleted file", async () => {
  await cover("/docs/covering/a");
  await put("/docs/covering/b", "moved").then(() => served.s3.client.move("/docs/covering/b", "/docs/covering/c"));
  const rows = await trashOf("/docs/covering", root, { withMoved: "" });
  expect(rows.map(({ coversDeleted }) => coversDeleted)).toEqual([true, false]);
});

test("the trash of all buckets offers only what the user may do in one of them", async () => {
  const offeredTo = async (visitor: Visitor) => {
    const { maySeeTrash, mayWrite, mayPurge } = (await visitor.call("GET folder-rights", { path: "/" })).json;
    return [maySeeTrash, mayWrite, mayPurge];
  };
  expect(await Promise.all([root, anna, await served.signIn("bert"), await served.signIn("uploader")].map(offeredTo))).toEqual([
    [true, true, true],
    [true, true, true],
    [true, true, false],
    [false, false, false],
  ]);
});

test("a file that was edited or restored before its move is not in the trash, and uses up no place on a page", async () => {
  const { client } = served.s3;
  const [edited, restored] = ["/docs/harmless/a", "/docs/harmless/b"];
  for (const path of [edited, edited, restored]) await put(path, path);
  await client.remove(restored).then(() => client.restore(restored, 0));
  for (const path of [edited, restored]) await client.move(path, `${path} renamed`);
  await cover("/docs/harmless/c");
  expect(await Array.fromAsync(client.trash("/docs/harmless", { limit: 1 }))).toMatchObject([{ path: "/docs/harmless/c" }]);
});

test("the deleted and the moved file of one name are deleted permanently each on its own", async () => {
  const [first, second] = ["/docs/first/a", "/docs/second/a"];
  for (const path of [first, second]) await cover(path);
  expect((await anna.call("POST purge-files", {}, await trashOf("/docs/first"))).json).toEqual([{ path: first }]);
  expect([await contentsOf(first), await trashOf("/docs/first")]).toEqual([[3], []]);

  await root.call("POST purge-files", {}, await trashOf("/docs/second", root, { withMoved: "" }));
  expect(await contentsOf(second)).toEqual([1]);
  expect((await anna.call("POST purge-files", {}, await trashOf("/docs/second"))).json).toEqual([{ path: second }]);
  expect(await contentsOf(second)).toEqual([]);
});

test("files that came from buckets with a history or versioning leave the trash, and stay in those buckets", async () => {
  const { client } = served.s3;
  for (const bucket of ["kept", "versioned"]) {
    await put(`/${bucket}/a`, bucket);
    await client.move(`/${bucket}/a`, `/docs/came/${bucket}`).then(() => client.remove(`/docs/came/${bucket}`));
  }
  const { json } = await root.call("POST purge-files", {}, await trashOf("/docs/came"));
  expect(json).toEqual([
    { path: "/docs/came/kept", keptBy: "the history of kept" },
    { path: "/docs/came/versioned", keptBy: "the versioning of versioned" },
  ]);
  expect([await trashOf("/docs/came"), await contentsOf("/kept/a"), await contentsOf("/versioned/a")]).toEqual([[], [1], [1]]);
});

test("the versions of a name mark the file that its trash lists, and no file that was only moved", async () => {
  await cover("/docs/marked/a");
  await put("/docs/marked/b", "moved").then(() => served.s3.client.move("/docs/marked/b", "/docs/marked/c"));
  const marked = async (path: string) =>
    (await anna.call("GET versions", { path })).json.flatMap(({ version, isInTrash }) => (isInTrash ? version : []));
  expect([await marked("/docs/marked/a"), await marked("/docs/marked/b")]).toEqual([[1], []]);
});

test("a repeated request for one of the two files of a name succeeds, and leaves the other one alone", async () => {
  const cases = [
    ["moved", "purge-files", { withMoved: "" }, [1]],
    ["deleted", "purge-files", {}, [3]],
    ["restored", "restore-files", {}, [5, 3, 1]],
  ] as const;
  const outcomes = [];
  for (const [name, call, query] of cases) {
    const path = `/docs/repeated/${name}/a`;
    await cover(path);
    const rows = await trashOf(`/docs/repeated/${name}`, root, query);
    await root.call(`POST ${call}`, {}, rows);
    outcomes.push([(await root.call(`POST ${call}`, {}, rows)).json[0].failure, await contentsOf(path)]);
  }
  expect(outcomes).toEqual(cases.map(([, , , kept]) => [undefined, kept]));
});

test("a file that was restored and moved after the question is not reported as deleted", async () => {
  const { client } = served.s3;
  const path = "/docs/meanwhile/a";
  await put(path, "deleted").then(() => client.remove(path));
  const rows = await trashOf("/docs/meanwhile");
  await client.restore(path, 0).then(() => client.move(path, `${path} renamed`));
  expect((await root.call("POST purge-files", {}, rows)).json).toMatchObject([{ isOutdated: true }]);
  expect(await contentsOf(path)).toEqual([3, 1]);
});
