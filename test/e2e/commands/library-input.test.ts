/** What plain JavaScript can pass to the library, which no type checker has seen. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Readable } from "node:stream";
import { throwForLibrary } from "../../../src/client/library-errors.ts";
import { LOGIN_ADVICE } from "../../../src/core/access/table.ts";
import { type Client, connect, QdfsError } from "../../../src/library.ts";
import { NOBODY } from "../../cli/run-cli.ts";
import { startSmallCluster } from "../../support/harness.ts";

let cluster: Awaited<ReturnType<typeof startSmallCluster>>;
let client: Client;

beforeAll(async () => {
  cluster = await startSmallCluster();
  client = await connect({ addresses: cluster.address, cacheDir: null });
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

const textOf = async (path: string, options?: object) => Buffer.from((await client.read(path, options)).bytes).toString();
const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => "done",
    ({ code, message, details }) => `${code}: ${message} ${details?.hint ?? ""}`.trim(),
  );

test("connect refuses an address in the wrong place, instead of using the default one", async () => {
  const before = process.env.QDFS_SUPERNODE;
  process.env.QDFS_SUPERNODE = NOBODY;
  try {
    for (const options of [new URL(`http://${NOBODY}`), { address: NOBODY }, { addresses: [7000] }, null])
      await expect(connect(options as never)).rejects.toThrow('connect({ addresses: ["HOST:PORT"] })');
  } finally {
    if (before === undefined) delete process.env.QDFS_SUPERNODE;
    else process.env.QDFS_SUPERNODE = before;
  }
});

test("put takes text, bytes, Blobs and streams, and refuses everything else", async () => {
  const padded = new TextEncoder().encode("..café!..");
  for (const content of [
    "café!",
    padded.slice(2, 8).buffer,
    new DataView(padded.buffer, 2, 6),
    new Uint16Array(padded.buffer, 2, 3),
    new Blob(["café", "!"]),
    new Response("café!").body,
    Readable.from(["caf", Buffer.from("é!")]),
    [new Uint16Array(padded.buffer, 2, 3)],
  ]) {
    await client.put("/content", "other");
    await client.put("/content", content as never);
    expect(await textOf("/content")).toBe("café!");
  }
  for (const content of [undefined, null, 3, { a: 1 }, [1, 2], Promise.resolve("x")])
    expect(await failureOf(client.put("/content", content as never))).toStartWith("BAD_USAGE");
  for (const edits of [[{ offset: 0, bytes: 3 }], [null], { offset: 0, bytes: "x" }])
    expect(await failureOf(client.patch("/content", edits as never))).toStartWith("BAD_USAGE");
  await client.patch("/content", [{ offset: "end", bytes: "?" }]);
  expect(await textOf("/content")).toBe("café!?");
  await client.put("/typed", new Blob(["x"], { type: "image/png" }));
  expect((await client.head("/typed"))?.contentType).toBe("image/png");
});

test("a condition is a number, or the result of a write or a read", async () => {
  const put = (ifVersion: unknown) => client.put("/conditional", "x", { ifVersion } as never);
  await client.put("/conditional", "x");
  await put(await put(1));
  await put(await client.head("/conditional"));
  await put(await client.stat("/conditional"));
  expect(await failureOf(put(4))).toStartWith("VERSION_DIFFERS");
  expect(await failureOf(put({ version: 5, operation: { random: "0123456789abcdef" } }))).toStartWith("VERSION_DIFFERS");
  for (const unclear of [null, "5", {}]) expect(await failureOf(put(unclear))).toStartWith("BAD_USAGE: ifVersion must be");
  expect((await client.remove("/conditional", { ifVersion: 5 })).version).toBe(6);
  expect((await client.restore("/conditional")).restored).toBe(5);
});

test.each([0, 300_000])("either end of a range may be missing, after %d bytes", async (offset) => {
  await client.put("/range", `${"-".repeat(offset)}012345`);
  expect(await textOf("/range", { range: { start: offset + 2 } })).toBe("2345");
  expect(await textOf("/range", { range: { end: offset + 1 } })).toBe(`${"-".repeat(offset)}01`);
  const { body } = await client.get("/range", { range: { start: offset + 4 } });
  expect(await new Response(body as never).text()).toBe("45");
  for (const range of [[1, 2], "bytes=1-2", { offset: 1, length: 2 }, { start: "1" }])
    expect(await failureOf(textOf("/range", { range }))).toStartWith("BAD_USAGE: range must be");
});

test("attributes may come from fs.stat, and metadata is stored as text", async () => {
  const metadata = { count: 3, isNew: true, unset: undefined };
  await client.put("/described", "", { metadata, mode: 0o100640, modifiedAtMs: new Date(5_000), contentType: null as never });
  const first = await client.head("/described");
  expect([first?.metadata, first?.mode, first?.modifiedAtMs]).toEqual([{ count: "3", isNew: "true" }, 0o640, 5_000]);
  await client.setAttributes("/described", 1, { metadata: { count: 4, isNew: null }, modified: 7_000.2 });
  const second = await client.head("/described");
  expect([second?.metadata, second?.mode, second?.modifiedAtMs]).toEqual([{ count: "4" }, 0o640, 7_000]);
});

test("an argument of the wrong type rejects with its name", async () => {
  for (const [work, name] of [
    [client.put("/wrong", "", { metadata: { a: {} } as never }), "metadata.a"],
    [client.put("/wrong", "", { contentType: 3 as never }), "contentType"],
    [client.remove("/wrong", { trash: "false" as never }), "trash"],
    [client.versions("/wrong", { limit: Number.NaN }), "limit"],
    [client.read("/wrong", "utf8" as never), "the options of read"],
    [client.stat(undefined as never), "a path"],
  ].map(([work, name]) => [failureOf(work as Promise<unknown>), name]))
    expect(await work).toStartWith(`BAD_USAGE: ${name} must be`);
});

test("a directory is not said to be missing", async () => {
  await client.put("/full/file", "x");
  await client.makeDirectory("/empty");
  for (const path of ["/full", "/full/", "/empty"])
    for (const work of [
      () => client.stat(path),
      () => client.remove(path),
      () => client.read(path),
      () => client.move(path, "/x"),
    ])
      expect(await failureOf(work())).toStartWith(`NOT_FOUND: ${path} is a directory`);
  await client.remove("/empty/");
  expect(await failureOf(client.stat("/ful"))).toBe("NOT_FOUND: /ful does not exist");
});

test("errors advise what a program can do, and no flags", async () => {
  await client.put("/present", "x");
  const fromServer = (message: string) => Promise.reject(new QdfsError("WRONG_STATE", message)).catch(throwForLibrary);
  const failures = await Promise.all(
    [
      connect({ addresses: [NOBODY], cacheDir: null }),
      client.restore("/present", 0),
      fromServer(LOGIN_ADVICE),
      fromServer("this cluster has new keys, and this needs a new token: qdfs login"),
      fromServer("Use --accept-risk to continue"),
    ].map(failureOf),
  );
  expect(failures).toEqual([
    expect.stringContaining("connect({ addresses"),
    expect.stringContaining("give the number of an earlier version"),
    expect.stringContaining("pass it to connect as the address"),
    expect.stringContaining("a new token: pass it to connect"),
    expect.stringContaining("Use the option acceptRisk"),
  ]);
  expect(failures.join()).not.toContain("--");
  expect(await failureOf(fromServer("run `qdfs recover --dry-run`"))).toEndWith("`qdfs recover --dry-run`");
});
