/** What commands say when they empty the top directory or a bucket. Their advice is run as printed. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { warnOfEmptying } from "../../../src/cli/locations/deletion-warnings.ts";
import type { Output } from "../../../src/cli/output/output.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import { ifFound } from "../../../src/core/base/if-found.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { NOBODY } from "../../cli/run-cli.ts";
import { scratch, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

const FILES = ["/.hidden/a", "/docs/team/b", "/photos/c"];
/** With this default cluster, advice works only if it names its own cluster. */
const ELSEWHERE = { env: { QDFS_SUPERNODE: NOBODY } };
const local = scratch();
let cluster: LocalCluster;
let client: Client;
let buckets: Buckets;
let token: string;

beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster({ superFlags: ["--secure"] }));
  token = cluster.env.QDFS_SUPERNODE ?? "";
  client = await connect({ addresses: [token] });
  buckets = new Buckets(client, realRuntime("quiet"));
  await cluster.ok(["cluster", "add", "home", token]);
  await buckets.create("photos", "", false, { publicRead: true });
  for (const path of [...FILES, "/docs/deleted-on-purpose"]) await client.put(path, Buffer.from(path));
  await client.makeDirectory("/docs/team");
  await client.remove("/docs/deleted-on-purpose");
  mkdirSync(join(local.path, "dist"));
  writeFileSync(join(local.path, "dist/index.html"), "page");
});

afterAll(async () => {
  await client.close();
  await cluster.stop();
  local[Symbol.dispose]();
});

async function files(): Promise<string[]> {
  const entries = await Array.fromAsync(client.list("/", { recursive: true }));
  return entries.filter(({ directory }) => !directory).map(({ path }) => path);
}

/** Runs the first command that the text suggests with this verb. */
async function follow(text: string, verb: string): Promise<void> {
  const [, command = "no advice"] = new RegExp(`qdfs (${verb} [^#\`\n]+)`).exec(text) ?? [];
  await cluster.ok(command.trim().replaceAll("'", "").split(" "), ELSEWHERE);
}

const listed = async (): Promise<string[]> => (await buckets.list()).map(({ name }) => name);

test.each([
  ["-r /", true],
  ["-rf /*", true],
  ["-r /*/*", true],
  ["-r /.hidden /docs /photos", true],
  ["-r /docs /photos", false],
  ["-r /p*", false],
  ["/*/c", false],
])("rm --dry-run %s deletes nothing, and warns of the top directory: %p", async (typed, warns) => {
  const { stdout, stderr } = await cluster.ok(["rm", "--dry-run", ...typed.split(" ")]);
  expect(`${stdout}`).toContain("would be deleted: /photos/c\n");
  expect(stderr.includes("would delete every file under /")).toBe(warns);
  expect(await files()).toEqual(FILES);
  expect(await client.head("/photos/")).toBeDefined();
});

test.each([
  "rm -r /",
  "rm -rf home:/",
  "rm -r --grpc /",
  "rm -r /photos /",
  "rm -r /*",
  "rm -r /*/",
  "rm /**",
  "rm /*/*",
  "restore -r --at 1h --delete --force /",
  "sync --delete DIST qdfs:/",
  "sync --delete DIST home:",
])("without --yes, %s deletes nothing", async (line) => {
  const { exit, stderr } = await cluster.run(line.replace("DIST", join(local.path, "dist")).split(" "));
  expect([exit, await files()]).toEqual([2, FILES]);
  expect(stderr).toContain("add --yes");
});

test("a dry run discards no version, and fails as the real command does", async () => {
  expect(await cluster.rows(["rm", "-n", "--discard", "1", "/photos/c"])).toEqual([
    { path: "/photos/c", version: 1, dryRun: true },
  ]);
  for (const words of [["/missing"], ["/docs/deleted-on-purpose"], ["/docs"], ["--if-version", "9", "/photos/c"]])
    expect((await cluster.run(["rm", "-n", ...words])).exit).toBe((await cluster.run(["rm", ...words])).exit);
  expect(await files()).toEqual(FILES);
});

test.each(LONG ? ["home:/", "home:/*"] : ["home:/"])(
  "rm -rfq %s warns first, and its undo brings back exactly what it deleted",
  async (path) => {
    const { stderr } = await cluster.ok(["rm", "-rfq", "--yes", path], ELSEWHERE);
    expect(stderr).toStartWith("warning: this command deletes every file under /");
    expect(await listed()).toEqual(["photos"]);
    expect(stderr).not.toContain("no trash");
    expect(await files()).toEqual([]);
    await follow(stderr, "restore");
    expect(await files()).toEqual(FILES);
  },
);

test("sync --delete warns of the buckets that it deletes, and its undo brings them back", async () => {
  const { stderr } = await cluster.ok(
    ["sync", "--delete", "--yes", "--exclude", "/.hidden", join(local.path, "dist"), "home:/"],
    ELSEWHERE,
  );
  expect(stderr).toStartWith("warning: this command deletes from the top directory what the source lacks: /docs, /photos\n");
  expect(stderr).toContain("qdfs bucket rm -c home photos");
  expect(await files()).toEqual(["/.hidden/a", "/index.html"]);
  await follow(stderr, "restore");
  await client.remove("/index.html");
  expect(await files()).toEqual(FILES);
});

test("a pattern of character classes needs --yes if it spares no bucket, and only then", async () => {
  const { exit, stderr } = await cluster.run(["rm", "-rf", "/[.a-z]*"]);
  expect([exit, stderr]).toEqual([2, expect.stringContaining("add --yes")]);
  expect(await files()).toEqual(FILES);
  await client.put("/spare/a", Buffer.from("x"));
  await cluster.ok(["rm", "-r", "/[s-z]*"]);
  expect(await files()).toEqual(FILES);
});

test("import --delete into the top directory needs --yes", async () => {
  const { exit, stderr } = await cluster.run(["import", "--delete", `http://${NOBODY}/photos`, "/"]);
  expect([exit, stderr]).toEqual([2, expect.stringContaining("add --yes")]);
});

test("a misspelled variable does not lead a command to the default store", async () => {
  const env = { QDFS_SUPERNODE: "", [`QDFS_${"SUPER_NODE"}`]: NOBODY };
  const { exit, stderr } = await cluster.run(["ls", "/"], { env });
  expect([exit, stderr]).toEqual([2, expect.stringContaining("Did you mean QDFS_SUPERNODE?")]);
  await cluster.ok(["ls", "home:/"], { env });
});

test("a file in the top directory does not hide that all buckets are emptied", async () => {
  await client.put("/loose", Buffer.from("x"));
  for (const pattern of ["/*/", "/*/*"])
    expect((await cluster.ok(["rm", "-rn", pattern])).stderr).toContain("would delete every file in all buckets");
  expect((await cluster.ok(["rm", "-r", "/l*"])).stderr).not.toContain("warning");
});

test("mv of everything into a new directory warns first, and its undo moves everything back", async () => {
  const { stderr } = await cluster.ok(["mv", "home:/*", "home:/old/"], ELSEWHERE);
  expect(stderr).toStartWith("warning: this command moves every file under /, in all buckets, to /old\n");
  await follow(stderr, "mv");
  expect(await files()).toEqual(FILES);
});

test("if mv mixes the files of all buckets, its undo restores the old names", async () => {
  await follow((await cluster.ok(["mv", "home:/*/*", "home:/mixed/"], ELSEWHERE)).stderr, "restore");
  await cluster.ok(["rm", "-r", "/mixed"]);
  expect(await files()).toEqual(FILES);
});

test("restore --delete warns only for the top directory, and its undo brings the newer files back", async () => {
  const rollBack = ["restore", "-r", "--at", "1h", "--delete", "--force", "--yes"];
  // That time is before the store began, so its past is not known to be whole.
  expect(await cluster.run([...rollBack, "-n", "/docs"])).toMatchObject({
    exit: 12,
    stderr: expect.not.stringContaining("every file"),
  });
  const { exit, stderr } = await cluster.run([...rollBack, "home:/"], ELSEWHERE);
  expect(exit).toBe(12);
  expect(await files()).toEqual([]);
  await follow(stderr, "restore");
  expect(await files()).toEqual(FILES);
});

test.each([100, 1_500])("the undo includes the newest files if a DataNode's clock is %d ms behind", async (lagMs) => {
  const clocks = await client.clocks();
  using _ = spyOn(client, "clocks").mockResolvedValue({ ...clocks, slowestMs: clocks.fastestMs - lagMs });
  const warnings: string[] = [];
  const output = { warning: (text: string) => void warnings.push(text) } as unknown as Output;
  await warnOfEmptying(client, output, { cluster: undefined, supernode: undefined, dryRun: false }, "everything");
  const at = lagMs === 100 ? `--at ${new Date(clocks.fastestMs).toISOString()} ` : "";
  expect(warnings[0]).toContain(`qdfs restore -r ${at}/\n`);
});

test("a sync of the whole cluster that deletes no bucket does not warn", async () => {
  const copy = join(local.path, "copy");
  await cluster.ok(["sync", "qdfs:/", copy]);
  await client.put("/extra", Buffer.from("x"));
  for (const source of ["home:/", copy])
    expect((await cluster.ok(["sync", "--delete", "--yes", source, "qdfs:/"])).stderr).not.toContain("warning");
  expect(await files()).toEqual(FILES);
});

test("a token for one folder still deletes it, and learns no names of buckets", async () => {
  const [limited] = await cluster.rows<{ token: string }>(["token", "create", "--role", "writer", "--prefix", "/docs/team"]);
  const address = limited?.token ?? "";
  const other = await connect({ addresses: [address] });
  const names = [await other.bucketNames(), await client.bucketNames()].map((stored) => [...stored.keys()]);
  expect(names).toEqual([[], ["photos"]]);
  await other.close();
  expect((await cluster.run(["rm", "-r", "--yes", "--supernode", address, "/"])).stderr).toStartWith("qdfs: ACCESS_DENIED");
  const { stderr } = await cluster.ok(["rm", "-r", "/docs/team"], { env: { QDFS_SUPERNODE: address } });
  expect(stderr).toBe("1 file deleted\n");
});

test("the warning names the buckets without a trash, hides a token, and its undo restores the other buckets", async () => {
  await buckets.create("cache", "", false, { hasNoTrash: true });
  const before = await files();
  await client.put("/cache/lost", Buffer.from("x"));
  const { stderr } = await cluster.ok(["rm", "-r", "--yes", "--json", "--supernode", token, "/"]);
  const { warning } = JSON.parse(stderr.split("\n")[0] ?? "");
  expect(warning).toMatchObject({ withoutTrash: ["cache"], message: expect.stringContaining("no trash: cache") });
  expect(stderr).not.toContain(token);
  writeFileSync(join(local.path, "token"), token, { mode: 0o600 });
  await cluster.run(warning.undo.replace("TOKEN_FILE", join(local.path, "token")).split(" ").slice(1), ELSEWHERE);
  // A bucket without a trash is purged in the background, so its file may still have come back.
  await ifFound(client.remove("/cache/lost"));
  expect(await files()).toEqual(before);
  await buckets.remove("cache", "");
});

test.each([[[]], [["--grpc"]]])(
  "rm -r %j leaves a bucket listed with its settings, until bucket rm deletes it",
  async (flags) => {
    const lifecycle = [{ id: "old", prefix: "", tags: {}, expireAfterMs: 86_400_000 }];
    await buckets.create("share", "", false, { publicRead: true, lifecycle });
    for (const path of ["/share/a", "/plain/a"]) await client.put(path, Buffer.from("x"));
    const { stderr } = await cluster.ok(["rm", "-r", ...flags, "home:/share", "home:/plain"]);
    expect(await listed()).not.toContain("plain");
    expect(await buckets.list()).toContainEqual(expect.objectContaining({ name: "share", publicRead: true, lifecycle }));
    expect((await client.names("/share/")).entries.map(({ name }) => name)).toEqual(["/share/"]);
    await follow(stderr, "bucket rm");
    expect([await buckets.readSettings("share"), (await listed()).includes("share")]).toEqual([undefined, false]);
  },
);

test("settings without a directory are listed in order, and a bucket that is created again does not inherit their access", async () => {
  for (const name of ["lost", "zz-lost"]) {
    await buckets.create(name, "", false, { publicRead: true });
    await client.remove(`/${name}/`);
  }
  const all = await listed();
  expect(all).toEqual(expect.arrayContaining(["lost", "photos", "zz-lost"]));
  const paged: string[] = [];
  for (let page = await buckets.list({ limit: 1 }); page.length > 0; page = await buckets.list({ limit: 1, after: paged.at(-1) }))
    paged.push(page[0].name);
  expect([all, paged]).toEqual([all.toSorted(), all]);
  await buckets.create("lost", "");
  expect((await buckets.readSettings("lost"))?.publicRead).toBe(false);
  for (const name of ["lost", "zz-lost"]) await cluster.ok(["bucket", "rm", name]);
});

test("mv names the settings that stay behind, and the command that deletes them", async () => {
  await buckets.create("site", "", false, { publicRead: true });
  await client.put("/site/page", Buffer.from("x"));
  const { stderr } = await cluster.ok(["mv", "home:/site", "home:/archive"]);
  expect(stderr).toContain("stay with the name /site: public access");
  expect(await client.head("/site/")).toBeDefined();
  await follow(stderr, "bucket rm");
  expect(await buckets.readSettings("site")).toBeUndefined();
  expect(await files()).toContain("/archive/page");
});

test("bucket rm says how to delete the versions that rm -r has left", async () => {
  await buckets.create("versioned", "");
  await cluster.ok(["bucket", "set", "versioned", "--versions", "on"]);
  await cluster.ok(["put", join(local.path, "dist/index.html"), "/versioned/a"]);
  await cluster.ok(["rm", "-r", "/versioned"]);
  await follow((await cluster.run(["bucket", "rm", "-c", "home", "versioned"], ELSEWHERE)).stderr, "purge");
  await cluster.ok(["bucket", "rm", "versioned"]);
});

test("purge says when it covers the whole cluster", async () => {
  expect((await cluster.ok(["purge", "/"])).stderr).toContain("purging the whole cluster");
});

test("no undo is promised if no file has a trash", async () => {
  await cluster.ok(["rm", "-r", "--yes", "/"]);
  for (const name of await listed()) await buckets.remove(name, "");
  await buckets.create("scratch", "", false, { hasNoTrash: true });
  const { stderr } = await cluster.ok(["rm", "-r", "--yes", "/"]);
  expect(stderr).toContain("The trash will keep none of these files.");
  expect(stderr).not.toContain("qdfs restore");
});
