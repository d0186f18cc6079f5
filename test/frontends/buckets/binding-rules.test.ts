/** The quota, the default retention and a mirror target's read-only state, through every interface of a secure cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { askTlsNames } from "../../../src/adapters/transport/http/tls-names.ts";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import { deriveCredential } from "../../../src/core/access/file-credential.ts";
import { keyFromSeed, SEED_BYTES } from "../../../src/core/access/keys.ts";
import { tokenIn } from "../../../src/core/access/token.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { withBucketRules } from "../../../src/frontends/buckets/rule-guard.ts";
import { serveConsole } from "../../../src/frontends/console/serve.ts";
import * as library from "../../../src/library.ts";
import { runCli } from "../../cli/run-cli.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ROOT_KEY, SharedConsole, Visitor } from "../console/shared-console.ts";
import { PlainFiles } from "../files-service/plain-files.ts";
import { errnoOf, mountOn } from "../mount/mounted.ts";

const CONTENT = "0123456789";
const RETENTION = { mode: "COMPLIANCE", days: 1 };
const STORED = {
  quota: { quotaBytes: CONTENT.length - 1 },
  lock: { objectLock: RETENTION, versioned: [{ fromMs: 0 }] },
  copy: { copyOf: "http://source.invalid/copy" },
};
const BUCKETS = {
  "off-quota": { ...STORED.quota, exemptsWriters: true },
  "off-lock": { ...STORED.lock, exemptsWriters: true },
  "off-copy": { ...STORED.copy, exemptsWriters: true },
  "new-lock": { ...STORED.lock, exemptsWriters: true, objectLock: { ...RETENTION, bindsAll: true } },
  "strict-quota": STORED.quota,
  "strict-lock": STORED.lock,
  "strict-copy": { ...STORED.copy, tags: [["owner", "anna"]] },
  "strict-roomy": { quotaBytes: 1_000_000 },
};

const temporaryDir = temporaryDirs();
const cleanup = new AsyncDisposableStack();
let served: SharedConsole;
let admin: Client;
let folderToken: string;
let folder: Client;

const put = (path: string, client = admin) => client.put(path, Buffer.from(CONTENT));
const store = (name: string, settings: object) => admin.put(bucketName(`/${name}`), Buffer.from(JSON.stringify(settings)));
const open = async (token = served.address) =>
  cleanup.adopt(await library.connect({ addresses: [token], cacheDir: null }), (client) => client.close());
const source = async () => (await put(`/plain/${crypto.randomUUID()}/a`)).path;
const deleted = async (path: string) => (await admin.remove((await put(path)).path)).path;
const parentOf = (path: string) => path.slice(0, path.lastIndexOf("/"));
const command = async (...args: string[]) => (await runCli([...args, "--supernode", served.address], CONTENT)).stderr;

beforeAll(async () => {
  served = cleanup.use(await SharedConsole.start("secure"));
  admin = served.s3.client;
  for (const [name, settings] of Object.entries(BUCKETS)) await store(name, settings);
  const prefixes = [...Object.keys(BUCKETS), "shared"].map((name) => `/${name}/part`);
  folderToken = (await newToken(admin, [served.address], { name: "part", role: "writer", prefixes, untilMs: 0 })).token;
  folder = cleanup.adopt(await connect({ addresses: [folderToken], cacheDir: null }), (client) => client.close());
});

afterAll(() => cleanup.disposeAsync());

async function mountWrite(client: Client, path: string): Promise<string> {
  const root = parentOf(path);
  await admin.makeDirectory(root);
  const mounted = await mountOn(served, { name: "a", client }, { root, timeoutMs: 60_000 });
  const errno = await errnoOf(mounted.writeFile("a", CONTENT));
  await mounted.kernel.idle();
  await mounted.files.stop();
  return errno;
}

type Write = (path: string) => Promise<unknown>;

const uploadAs =
  (visitor: Visitor): Write =>
  async (path) =>
    (await visitor.call("PUT content", { path }, CONTENT)).text;

async function folderConsole(): Promise<Write> {
  const { link, drain } = await serveConsole({ runtime: served.runtime, addresses: [folderToken], port: 0 });
  cleanup.defer(drain);
  const cookie = (await fetch(link, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0];
  return uploadAs(new Visitor(new URL(link).origin, cookie));
}

async function grpc(token: string): Promise<Write> {
  const { ca, servers } = await askTlsNames(served.runtime, tokenIn([served.address]), admin.map);
  const credential = deriveCredential(keyFromSeed(tokenIn([token]).seed), Date.now() + 3_600_000, randomBytes(SEED_BYTES));
  const files = cleanup.use(new PlainFiles(admin.map.nodes[0].grpc, { ca, tlsName: servers[1].tlsName, credential }));
  return (path) => files.call("Put", { path, content: Buffer.from(CONTENT) });
}

const viaLibrary = (write: (client: library.Client, path: string) => Promise<unknown>) => async (): Promise<Write> => {
  const client = await open();
  return (path) => write(client, path);
};

/** What happens in off-quota, off-lock and off-copy. In the other buckets, all writers behave alike. */
const BOUND = ["refused", "locked", "refused"];
const WARNED = ["warned", "warned", "warned"];
const BYPASSED = ["stored", "stored", "stored"];
type Row = [name: string, ifExempt: string[], begin: () => Write | Promise<Write>];

const WRITERS: Row[] = [
  ["s3", BOUND, () => async (path) => (await served.s3.send("PUT", path, CONTENT)).text],
  ["console", BOUND, async () => uploadAs(await served.signIn(ROOT_KEY.accessKey))],
  ["mount", ["refused", "locked", "stored"], () => (path) => mountWrite(admin, path)],
  ["library-put", WARNED, viaLibrary((client, path) => client.put(path, CONTENT))],
  ["library-copy", WARNED, viaLibrary(async (client, path) => client.copy(await source(), path))],
  ["library-move", WARNED, viaLibrary(async (client, path) => client.move(await source(), path))],
  ["library-restore", WARNED, viaLibrary(async (client, path) => client.restore(await deleted(path), 0))],
  [
    "library-patch",
    WARNED,
    viaLibrary(async (client, path) => {
      await admin.put(path, Buffer.alloc(0));
      return await client.patch(path, [{ offset: 0, bytes: Buffer.from(CONTENT) }]);
    }),
  ],
  [
    "library-move-directory",
    BYPASSED,
    viaLibrary(async (client, path) => client.moveDirectory(parentOf(await source()), parentOf(path))),
  ],
  ["grpc", WARNED, () => grpc(served.address)],
  ["folder-grpc", WARNED, () => grpc(folderToken)],
  ["folder-library", WARNED, () => open(folderToken).then((client) => (path) => client.put(path, CONTENT))],
  ["folder-mount", BYPASSED, () => (path) => mountWrite(folder, path)],
  ["folder-console", BYPASSED, folderConsole],
];

const COMMANDS: Row[] = [
  ["qdfs-put", WARNED, () => (path) => command("put", "-", path)],
  ["qdfs-cp", WARNED, () => async (path) => command("cp", await source(), path)],
  ["qdfs-mv", WARNED, () => async (path) => command("mv", await source(), path)],
  ["qdfs-sync", WARNED, () => async (path) => command("sync", `qdfs:${parentOf(await source())}`, `qdfs:${parentOf(path)}`)],
  ["qdfs-restore", WARNED, () => async (path) => command("restore", await deleted(path))],
];

async function checkRow(...[name, ifExempt, begin]: Row): Promise<void> {
  const write = await begin();
  const outcomeIn = async (bucket: string): Promise<string> => {
    const path = `/${bucket}/part/${name}/a`;
    const answer = JSON.stringify((await write(path).catch(String)) ?? "");
    const stored = await admin.head(path);
    if (stored?.sizeBytes !== CONTENT.length) return /no room|EDQUOT|read-only copy|EROFS/.test(answer) ? "refused" : answer;
    if (/does not bind this writer|target of a mirror/.test(answer)) return "warned";
    return stored.headers[LOCK.MODE] === RETENTION.mode ? "locked" : "stored";
  };
  expect(await Promise.all(Object.keys(BUCKETS).map(outcomeIn))).toEqual([...ifExempt, "locked", ...BOUND, "stored"]);
}

for (const row of WRITERS) test(`${row[0]} obeys exactly the rules that bind it`, () => checkRow(...row));
for (const row of COMMANDS) test.if(LONG)(`${row[0]} obeys exactly the rules that bind it`, () => checkRow(...row));

test("a token for a folder learns only the rules, and only of its own buckets", async () => {
  expect(JSON.parse(Buffer.from(await folder.bucketRules("/strict-copy")).toString())).toEqual({
    copyOf: "hidden",
  });
  await expect(folder.bucketRules("/plain")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  await expect(folder.usage("/plain", { forQuota: true })).rejects.toMatchObject({ code: "ACCESS_DENIED" });
});

test("a full bucket refuses a token for another folder, but allows overwrites, moves and deletions", async () => {
  await store("shared", { quotaBytes: CONTENT.length });
  const client = await open();
  await client.put("/shared/a", CONTENT);
  await expect((await open(folderToken)).put("/shared/part/a", "x")).rejects.toMatchObject({ code: "STORAGE_FULL" });
  await client.put("/shared/a", CONTENT);
  await client.move("/shared/a", "/shared/b");
  expect(await client.remove("/shared/b")).not.toHaveProperty("warnings");
});

test("a locked copy or restore of a large file keeps its content and attributes", async () => {
  const [client, bytes] = [await open(), Buffer.alloc(200_000, "x")];
  const attributes = { mode: 0o640, metadata: { a: "b" }, contentType: "text/plain", modifiedAtMs: 1_000 };
  await client.put("/plain/large", bytes, attributes);
  await client.copy("/plain/large", "/new-lock/large");
  await client.restore("/new-lock/large", 1);
  const read = await client.read("/new-lock/large");
  expect(read.version).toMatchObject({ ...attributes, version: 2, headers: { [LOCK.MODE]: RETENTION.mode } });
  expect(bytes.equals(read.bytes)).toBeTrue();
});

test.each([
  ["recovery", undefined],
  ["rollback", RETENTION.mode],
] as const)("a %s bypasses a strict quota with one warning", async (purpose, mode) => {
  await store(purpose, { ...STORED.quota, ...STORED.lock });
  const warned: string[] = [];
  const client = withBucketRules(admin, served.runtime, purpose, ({ rule }) => warned.push(rule));
  for (const name of ["a", "b"]) await put(`/${purpose}/${name}`, client);
  expect([warned, (await admin.head(`/${purpose}/b`)).headers[LOCK.MODE]]).toEqual([["quota"], mode]);
});

test("unreadable settings stop every writer, unless it has seen that the bucket has no rule", async () => {
  const carefree = await open();
  await carefree.put("/damaged/a", CONTENT);
  await store("damaged", BUCKETS["strict-roomy"]);
  const informed = await open();
  await informed.put("/damaged/a", CONTENT);
  await admin.put(bucketName("/damaged"), Buffer.from("{"));
  await Bun.sleep(SETTINGS_KNOWN_MS);
  await expect(informed.put("/damaged/b", CONTENT)).rejects.toMatchObject({ details: { rule: "unreadableSettings" } });
  expect((await served.s3.send("PUT", "/damaged/b", CONTENT)).status).toBeGreaterThanOrEqual(500);
  await expect((await open()).put("/damaged/b", CONTENT)).rejects.toMatchObject({ details: { rule: "unreadableSettings" } });
  expect((await carefree.put("/damaged/b", CONTENT)).warnings).toMatchObject([{ rule: "unreadableSettings" }]);
});

test("a dry run is refused like the real command", async () => {
  await put("/plain/dry/a");
  const exitOf = async (role: "reader" | "editor", ...args: string[]) => {
    const account = { name: `dry-${randomBytes(4).toString("hex")}`, role, prefixes: ["/plain/dry"], untilMs: 0 };
    const { token } = await newToken(admin, [served.address], account);
    return (await runCli([...args, "--dry-run", "--supernode", token])).exit;
  };
  expect(await exitOf("editor", "rm", "/plain/dry/a")).toBe(Exit.DONE);
  expect(await exitOf("reader", "rm", "/plain/dry/a")).toBe(Exit.DENIED);
  expect(await exitOf("editor", "rm", "--discard", "1", "/plain/dry/a")).toBe(Exit.DENIED);
  expect(await exitOf("editor", "confirm-clock", "2027-01-01")).toBe(Exit.DENIED);
  expect(await exitOf("editor", "cp", "/plain/dry/a", "/plain/dry/b")).toBe(Exit.DONE);
  expect(await exitOf("editor", "cp", "-T", "/plain/dry/a", "/plain/outside")).toBe(Exit.DENIED);
});

test("the dry run of an import of users fails if the import would", async () => {
  const [{ users }, file] = [await open(), join(temporaryDir(), "users.json")];
  await users.add("anna", { secretKey: "the-first-secret" });
  writeFileSync(file, await users.export());
  const exitOf = async (...flags: string[]) =>
    (await runCli(["user", "import", file, "--dry-run", ...flags, "--supernode", served.address])).exit;
  expect(await exitOf()).toBe(Exit.DONE);
  await users.remove("anna");
  await users.add("anna", { secretKey: "another-secret" });
  expect([await exitOf(), await exitOf("--partial")]).toEqual([Exit.PRECONDITION, Exit.DONE]);
});

test("the library and a mount neither remove the directory of a bucket, nor move a private bucket into a public one", async () => {
  await served.buckets.create("site", "", false, { publicRead: true });
  await put("/secrets/a");
  const client = await open();
  await expect(client.remove("/site/")).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  await expect(client.moveDirectory("/secrets", "/site/secrets")).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  const mounted = await mountOn(served, { name: "a", client: admin }, { root: "/", timeoutMs: 60_000 });
  const errnos = [await errnoOf(mounted.rmdir("site")), await errnoOf(mounted.rename("secrets", "site"))];
  await mounted.kernel.idle();
  await mounted.files.stop();
  expect(errnos).toEqual(["EPERM", "EPERM"]);
  expect((await admin.names("/site/")).entries.map(({ name }) => name)).toEqual(["/site/"]);
});
