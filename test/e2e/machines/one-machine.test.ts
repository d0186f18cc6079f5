/** One machine as a service for others: `qdfs up --host` and `qdfs server`, with real processes. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import type { S3Access } from "../../../src/cli/serve/serving.ts";
import { MIB } from "../../../src/core/limits.ts";
import type { ReadyLine } from "../../../src/host/supervisor/child-protocol.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { BROWSER, flawsOf, TestBrowser } from "../../frontends/console/browser.ts";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { spawnServer } from "../../support/spawn-server.ts";

/** On Linux, all of 127/8 is this machine. So this address can play that of the network. */
const OUTSIDE = process.platform === "linux" ? "127.0.0.2" : "127.0.0.1";
const FIRST = { accessKey: "first", secretKey: "first $écret!@%&?*" };
const SECOND = { accessKey: "second", secretKey: "second-secret" };

type Key = typeof FIRST;
type Line = ReadyLine & S3Access & { supernode: string; processes: ReadyLine[]; s3: S3Access; console: string };

async function start(home: string, args: readonly string[], env: Record<string, string> = {}) {
  let said = "";
  const onLine = (line: string) => {
    said += line;
  };
  const server = spawnServer<Line>([builtBinary(), ...args, "--json"], { env: { HOME: home, ...env }, onLine });
  return { ...(await server.ready), said: () => said, [Symbol.asyncDispose]: server[Symbol.asyncDispose] };
}

const up = (dir: string, flags: readonly string[], env = {}) =>
  start(dir, ["up", "--host", OUTSIDE, "--port", "0", "--nodes", "1", "--data", join(dir, "data"), ...flags], env);
const envOf = ({ accessKey, secretKey }: Key) => ({ QDFS_S3_ACCESS_KEY: accessKey, QDFS_S3_SECRET_KEY: secretKey });
const statusOf = async (url: string, init?: RequestInit) => (await fetch(url, init)).status;

function signed(endpoint: string, path: string, { accessKey, secretKey }: Key, method: "GET" | "PUT" = "GET"): string {
  const client = new Bun.S3Client({ endpoint, accessKeyId: accessKey, secretAccessKey: secretKey, bucket: path.split("/")[0] });
  return client.presign(path.slice(path.indexOf("/") + 1), { method });
}

const put = (endpoint: string, path: string, key: Key) =>
  statusOf(signed(endpoint, path, key, "PUT"), { method: "PUT", body: "hi" });

function signIn(page: string, key: Key, origin = page) {
  return fetch(`${page}/api/sign-in`, { method: "POST", headers: { origin }, body: new URLSearchParams(key) });
}

/** Uploads an object through a form without a content type, and returns the type with which it is served. */
async function typeAfterForm(endpoint: string, bucket: string, key: string): Promise<string | null> {
  const policy = btoa(JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions: [{ bucket }, { key }] }));
  const signature = new Bun.CryptoHasher("sha1", FIRST.secretKey).update(policy).digest("base64");
  const body = new FormData();
  for (const [name, value] of Object.entries({ key, AWSAccessKeyId: FIRST.accessKey, policy, signature })) body.set(name, value);
  body.set("file", new Blob(["content"]));
  expect(await statusOf(`${endpoint}/${bucket}`, { method: "POST", body })).toBe(204);
  return (await fetch(`${endpoint}/${bucket}/${key}`, { method: "HEAD" })).headers.get("content-type");
}

function listens(host: string, address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(address.split(":").at(-1)), host).once("error", () => resolve(false));
    socket.once("connect", () => resolve(socket.destroy().destroyed));
  });
}

// These tests mostly wait.
test.concurrent("others reach only S3 and the page, buckets exist at once, and health follows the DataNode", async () => {
  using dir = scratch();
  const env = { ...envOf(FIRST), QDFS_BUCKETS: "photos,site:public", QDFS_HEALTH_FILE: join(dir.path, "health") };
  await using one = await up(dir.path, ["--cors-origin", "https://*.Example.com/"], env);
  const { endpoint } = one.s3;
  expect([endpoint, one.console].map((url) => new URL(url).hostname)).toEqual([OUTSIDE, OUTSIDE]);
  for (const address of one.processes.flatMap(({ grpc, http }) => [grpc, http]))
    expect([await listens("127.0.0.1", address), await listens(OUTSIDE, address)]).toEqual([true, OUTSIDE === "127.0.0.1"]);
  for (const { http } of one.processes) expect(await statusOf(`http://${http}/readyz`)).toBe(200);

  expect([await put(endpoint, "photos/a", FIRST), await put(endpoint, "site/a", FIRST)]).toEqual([200, 200]);
  expect([await statusOf(`${endpoint}/photos/a`), await statusOf(`${endpoint}/site/a`)]).toEqual([403, 200]);
  expect(await typeAfterForm(endpoint, "site", "cat.png")).toBe("binary/octet-stream");

  const preflight = (origin: string, path: string) =>
    statusOf(endpoint + path, { method: "OPTIONS", headers: { origin, "access-control-request-method": "PUT" } });
  for (const path of ["/photos/a", "/not-yet", "/"]) expect(await preflight("https://app.example.com", path)).toBe(200);
  expect(await preflight("https://example.org", "/photos/a")).toBe(403);
  const { headers } = await fetch(`${endpoint}/site/a`, { headers: { origin: "https://app.example.com" } });
  expect(headers.get("access-control-expose-headers")).toContain("ETag");

  const routes = ["live", "ready", "cluster", "cluster/read", "cluster?maintenance=true"];
  const health = () => Promise.all(routes.map((route) => statusOf(`${endpoint}/minio/health/${route}`, { method: "HEAD" })));
  const check = async () =>
    (await runCommand(builtBinary(), ["health"], { env: { ...env, HTTP_PROXY: "http://127.0.0.1:1" } })).exit;
  expect(await check()).toBe(0);
  expect((await runCommand(builtBinary(), ["health", endpoint])).exit).toBe(0);
  expect(await health()).toEqual([200, 200, 200, 200, 412]);
  const pid = one.processes[1]?.pid ?? Number.NaN;
  process.kill(pid, "SIGSTOP");
  try {
    await until(async () => (await health()).join() === "200,503,503,503,412", "the gateway misses its DataNode");
    expect(await check()).toBe(5);
    const cookie = (await signIn(one.console, FIRST)).headers.get("set-cookie")?.split(";")[0] ?? "";
    const overview = await (await fetch(`${one.console}/api/status`, { headers: { cookie } })).text();
    expect(overview).toContain(`qdfs up --data ${join(dir.path, "data")}"`);
    expect(overview).not.toContain("--existing");
  } finally {
    process.kill(pid, "SIGKILL");
  }
  await until(async () => (await health()).join() === "200,200,200,200,412", "the DataNode is restarted");
  expect(await statusOf(`${endpoint}/site/a`)).toBe(200);
});

test.concurrent.if(LONG)("the web console aborts the download of a damaged file, and logs why in the log's format", async () => {
  using dir = scratch();
  await using one = await up(dir.path, ["--bucket", "docs", "--log-format", "json"], envOf(FIRST));
  const body = Buffer.alloc(17 * MIB, 1);
  expect(await statusOf(signed(one.s3.endpoint, "docs/a", FIRST, "PUT"), { method: "PUT", body })).toBe(200);
  const chunks = [...new Bun.Glob("data/dn1/chunks/*/*").scanSync({ cwd: dir.path, absolute: true })];
  writeFileSync(chunks.toSorted().at(-1), "damage", { flag: "r+" });

  const cookie = (await signIn(one.console, FIRST)).headers.get("set-cookie")?.split(";")[0] ?? "";
  for (const call of ["content?path=/docs/a&version=1", "zip?path=/docs&name=a"]) {
    const download = fetch(`${one.console}/api/${call}`, { headers: { cookie } }).then((response) => response.bytes());
    expect(await download.then(({ length }) => length).catch(({ code }) => code)).toBe("ECONNRESET");
  }
  const logged = () => one.said().match(/"a download from the web console failed"[^}]*of \/docs\/a/g) ?? [];
  await until(() => logged().length === 2, "both failures are logged");
  expect(one.said()).not.toContain("QdfsError");
});

test.concurrent.each(LONG ? [[[]], [["--secure"]]] : [[["--secure"]]])(
  "with %j, a changed key ends the former one, for S3 and for the page",
  async (flags) => {
    using dir = scratch();
    const secrets = join(dir.path, "secrets");
    const secretOf = (name: string) => new RegExp(`^${name}=(.*)$`, "m").exec(readFileSync(secrets, "utf8"))?.[1] ?? "";
    let generated: Key;
    {
      await using first = await up(dir.path, [...flags, "--bucket", "photos:public", "--secrets-file", secrets]);
      generated = { accessKey: secretOf("QDFS_S3_ACCESS_KEY"), secretKey: secretOf("QDFS_S3_SECRET_KEY") };
      expect(await put(first.s3.endpoint, "photos/a", generated)).toBe(200);
      for (const secret of [generated.secretKey, "qdfs1-", ...flags.map(() => secretOf("QDFS_RECOVERY_KEY"))])
        expect(first.said()).not.toContain(secret);
    }
    writeFileSync(join(dir.path, "password"), `${SECOND.secretKey}\n`);
    const env = { MINIO_ROOT_USER: SECOND.accessKey, MINIO_ROOT_PASSWORD_FILE: join(dir.path, "password") };
    await using second = await up(dir.path, [...flags, "--bucket", "photos:private"], env);
    const { s3, console: page } = second;
    expect([await put(s3.endpoint, "photos/b", generated), await put(s3.endpoint, "photos/b", SECOND)]).toEqual([403, 200]);
    expect(await statusOf(`${s3.endpoint}/photos/a`)).toBe(403);

    for (const path of ["/api/status", "/api/content?path=/photos/a"]) expect(await statusOf(page + path)).toBe(401);
    for (const path of ["/metrics", "/cluster"]) expect(await statusOf(page + path)).toBe(404);
    for (const wrong of [generated, { ...SECOND, secretKey: "" }]) expect((await signIn(page, wrong)).status).toBe(401);
    expect((await signIn(page, SECOND, s3.endpoint)).status).toBe(401);
    const cookie = (await signIn(page, SECOND)).headers.get("set-cookie")?.split(";")[0] ?? "";
    const content = await fetch(`${page}/api/content?path=/photos/a`, { headers: { cookie } });
    expect(await content.text()).toBe("hi");
    await fetch(`${page}/api/sign-out`, { method: "POST", headers: { cookie, origin: page } });
    expect(await statusOf(`${page}/api/status`, { headers: { cookie } })).toBe(401);
  },
);

test.concurrent.if(LONG)("the command line makes a bucket, a key and a link, and takes each back", async () => {
  using dir = scratch();
  await using one = await up(dir.path, [], envOf(FIRST));
  const { endpoint } = one.s3;
  const run = (line: string, env = {}) =>
    runCommand(builtBinary(), line.split(" "), { env: { HOME: dir.path, QDFS_SUPERNODE: one.supernode, ...env } });
  expect(String((await run("bucket create photos --quota 1GiB")).stdout)).toMatch(/^photos +none +off +1.0 GiB/m);
  const limited = await run("key create --role writer --prefix /photos");
  expect(limited.stderr).toContain("each S3 key may read and write all buckets");
  const key: Key = JSON.parse(String((await run("key create --name app --json")).stdout));
  await until(async () => (await put(endpoint, "photos/a", key)) === 200, "the gateway knows the key");
  const link = String((await run(`share /photos/a --ttl 1h --endpoint-url ${endpoint}`, envOf(key))).stdout);
  expect(await (await fetch(link)).text()).toBe("hi");
  expect((await run("bucket rm photos")).stderr).toContain("still has objects");
  expect((await run("token revoke app")).exit).toBe(0);
  await until(async () => (await statusOf(link)) === 403, "the link ends with its key");
  for (const line of ["rm /photos/a", "bucket rm photos"]) expect((await run(line)).exit).toBe(0);
  expect(String((await run("bucket ls --json")).stdout)).toBe("");
});

test.if(LONG && BROWSER !== undefined)("a browser signs in to the page with the key, and out again", async () => {
  using dir = scratch();
  await using one = await up(dir.path, ["--bucket", "photos"], envOf(FIRST));
  await using browser = await TestBrowser.start();
  const page = await browser.open(new URL(one.console).host, "files", { shows: "form" });
  expect(await flawsOf(page)).toEqual([]);
  await page.getByLabel("Access key").fill(FIRST.accessKey);
  for (const [secret, shown] of [
    ["wrong", "is wrong"],
    [FIRST.secretKey, "photos"],
  ] as const) {
    await page.getByLabel("Secret key").fill(secret);
    await page.keyboard.press("Enter");
    await page.getByText(shown).first().waitFor();
  }
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByLabel("Secret key").waitFor();
});

test("MinIO's command and variables start a server, and `qdfs s3` finds it through the list of clusters", async () => {
  using dir = scratch();
  const data = join(dir.path, "data");
  mkdirSync(join(data, "by-mkdir"), { recursive: true });
  mkdirSync(join(data, "lost+found"));
  const env = { MINIO_ROOT_USER: FIRST.accessKey, MINIO_ROOT_PASSWORD: FIRST.secretKey, MINIO_UPDATE: "off", QDFS_PORT: "0" };
  const args = ["minio", "server", data, "--address", `${OUTSIDE}:0`, "--console-address", "127.0.0.1:0", "--anonymous"];
  await using server = await start(dir.path, args, { ...env, MINIO_DEFAULT_BUCKETS: "one;two:download" });
  const { endpoint } = server.s3;
  expect(server.processes).toHaveLength(2);
  for (const bucket of ["by-mkdir", "one", "two"]) expect(await put(endpoint, `${bucket}/a`, FIRST)).toBe(200);
  const { status, headers } = await fetch(`${endpoint}/two/a`, { headers: { origin: "http://localhost:3000" } });
  expect([status, headers.get("access-control-allow-origin")]).toEqual([200, "*"]);
  expect(server.said()).toContain("no effect on qdfs: MINIO_UPDATE");
  expect(await typeAfterForm(endpoint, "two", "cat.png")).toBe("image/png");
  expect(await typeAfterForm(endpoint, "two", "page.html")).toBe("binary/octet-stream");

  await runCommand(builtBinary(), ["cluster", "add", "home", server.supernode], { env: { HOME: dir.path } });
  await using gateway = await start(dir.path, ["s3", "--port", "0"]);
  expect(await statusOf(`${gateway.endpoint}/two/a`)).toBe(200);
  expect(await statusOf(`${gateway.endpoint}/minio/health/cluster?maintenance=true`)).toBe(200);
});

test("an incomplete directory of MinIO is refused, and stays as it is", async () => {
  using dir = scratch();
  mkdirSync(join(dir.path, ".minio.sys"));
  const { exit, stderr } = await runCommand(builtBinary(), ["server", dir.path, "--address", "127.0.0.1:0"], {
    env: { HOME: dir.path },
  });
  expect([exit, stderr]).toEqual([7, expect.stringContaining("qdfs import")]);
  expect(readdirSync(dir.path)).toEqual([".minio.sys"]);
});

test.concurrent("two directories make a secure cluster with two copies, which their owner uses without a token", async () => {
  using dir = scratch();
  const port = await freePorts();
  const flags = ["--port", `${port}`, "--address", "127.0.0.1:0", "--no-console", "--gateways", "1", "--bucket", "photos"];
  await using server = await start(dir.path, ["server", join(dir.path, "disk{1...2}"), ...flags], envOf(FIRST));
  expect(await put(server.s3.endpoint, "photos/a", FIRST)).toBe(200);
  const status = (env) => runCommand(builtBinary(), ["status", "--json"], { env: { HOME: dir.path, ...env } });
  const [owner, other] = await Promise.all([
    status({ QDFS_SERVER_DIR: join(dir.path, "disk2") }),
    status({ QDFS_SUPERNODE: `127.0.0.1:${port}` }),
  ]);
  expect(owner.exit, `${owner.stderr}\nThe server said: ${server.said()}`).toBe(0);
  expect(JSON.parse(owner.stdout.toString())).toMatchObject({ state: "ok", quorum: { n: 2 } });
  expect(other.stderr).toContain("ACCESS_DENIED");
  const up = await runCommand(builtBinary(), ["up", "--data", join(dir.path, "disk1"), "--port", "0"], {
    env: { HOME: dir.path },
  });
  expect(up.stderr).toContain("is one directory of a larger cluster");
});

test.concurrent.if(LONG)(
  "the open cluster of an interrupted first start, which has no DataNode, becomes secure with a list",
  async () => {
    using dir = scratch();
    const port = await freePorts();
    const open = ["supernode", "--data", join(dir.path, "disk/super"), "--port", "0", "--quorum", "majority,n=1"];
    await (await start(dir.path, open))[Symbol.asyncDispose]();
    const flags = ["--port", `${port}`, "--address", "127.0.0.1:0", "--no-console", "--gateways", "1"];
    await using _ = await start(dir.path, ["server", `http://localhost${dir.path}/disk`, ...flags]);
    const { stderr } = await runCommand(builtBinary(), ["nodes", "--supernode", `127.0.0.1:${port}`], {
      env: { HOME: dir.path },
    });
    expect(stderr).toContain("ACCESS_DENIED");
  },
);

test("a secure cluster starts from one file, with no token in an output or a process list", async () => {
  using dir = scratch();
  const at = (name: string) => join(dir.path, name);
  const toml = [
    "port = 0",
    "[supernode]",
    `data = "${at("super")}"\nsecure = true\nquorum = "majority,n=2"\nsecrets-file = "${at("super/secrets")}"`,
    "[datanode]",
    `data = ["${at("a")}", "${at("b")}"]\nsupernode-file = "${at("join")}"`,
  ];
  writeFileSync(at("qdfs.toml"), toml.join("\n"));
  const env = { QDFS_CONFIG: at("qdfs.toml"), QDFS_HEALTH_FILE: at("health") };
  await using supernode = await start(dir.path, ["supernode"], env);
  for (const name of ["join", "admin"]) {
    const line = new RegExp(`^QDFS_${name.toUpperCase()}_TOKEN=(.*)$`, "m");
    writeFileSync(at(name), line.exec(readFileSync(at("super/secrets"), "utf8"))?.[1] ?? "");
  }
  await using datanode = await start(dir.path, ["datanode"], env);
  const run = async (args: string[], more = {}, stdin = "") =>
    (await runCommand(builtBinary(), args, { env: { HOME: dir.path, ...more }, stdin })).exit;
  expect(await run(["put", "-", "/a", "--wait", "5m"], { QDFS_SUPERNODE_FILE: at("admin") })).toBe(0);
  expect(await run(["login", "-"], {}, readFileSync(at("admin"), "utf8"))).toBe(0);
  expect([await run(["cat", "/a"]), await run(["health"], env)]).toEqual([0, 0]);
  const listed = Bun.spawnSync(["ps", "-ww", "-o", "args=", "-p", String(datanode.pid)]).stdout.toString();
  expect(listed).toContain("datanode");
  expect(listed + supernode.said() + datanode.said()).not.toContain("qdfs1-");
});

test("a DataNode that waits to be admitted is alive, but not ready", async () => {
  using dir = scratch();
  const port = await freePort();
  const args = ["datanode", "--data", dir.path, "--port", "0", "--http-port", `${port}`, "--supernode", "127.0.0.1:1"];
  const child = Bun.spawn([builtBinary(), ...args], { env: {}, stderr: "ignore" });
  endWithThisProcess(child);
  try {
    // A connection is not enough, because the command first opens the port briefly to see whether it is free.
    await until(() => statusOf(`http://127.0.0.1:${port}/healthz`).catch(() => false), "it answers");
    const statuses = ["healthz", "readyz"].map((route) => statusOf(`http://127.0.0.1:${port}/${route}`));
    expect(await Promise.all(statuses)).toEqual([200, 503]);
  } finally {
    child.kill("SIGKILL");
  }
});
