/** The dry run and the start name everything that stands in the way of a move from MinIO, and agree on it. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { MinioWriter } from "../host/minio/writer.ts";
import { runInProcess } from "../support/in-process.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
type Texts = Record<string, string>;

/** A volume with these settings of `mc admin config`, by names such as `notify_webhook:hook`. */
function volumeWith(stored: Record<string, Texts> = {}): string {
  const minio = new MinioWriter(newDir());
  const config: Record<string, object> = {};
  for (const [name, settings] of Object.entries(stored)) {
    const [subsystem, target = "_"] = name.split(":");
    config[subsystem] = { ...config[subsystem], [target]: Object.entries(settings).map(([key, value]) => ({ key, value })) };
  }
  minio.record("config.json", config);
  return minio.root;
}

function run(args: readonly string[], env: Texts) {
  const home = newDir();
  return runInProcess(args, home, { HOME: home, ...env });
}

const dryRun = (root: string, env: Texts = {}, ...flags: string[]) => run(["import", "--dry-run", root, ...flags], env);
const start = (root: string, env: Texts, ...flags: string[]) =>
  run(["server", root, "--address", "127.0.0.1:0", "--port", "0", ...flags], env);

const HOOK = { enable: "on", endpoint: "http://127.0.0.1:1/hidden", auth_token: "hidden", queue_limit: "0", client_cert: "" };
const HOOK_VARIABLES = {
  MINIO_NOTIFY_WEBHOOK_ENABLE_hook: "on",
  MINIO_NOTIFY_WEBHOOK_ENDPOINT_hook: HOOK.endpoint,
  MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_hook: HOOK.auth_token,
};

test("the dry run and the start name all refused variables and stored settings at once, without secrets", async () => {
  const root = volumeWith({ "notify_webhook:hook": HOOK, identity_tls: { enable: "on" } });
  const refused = {
    MINIO_KMS_KES_ENDPOINT: "hidden",
    MINIO_KMS_KES_KEY_NAME: "hidden",
    MINIO_KMS_SECRET_KEY: "hidden",
    MINIO_WORM: "on",
    MINIO_IDENTITY_LDAP_SERVER_ADDR: "ldaps://hidden",
    MINIO_IDENTITY_LDAP_USER_DN_SEARCH_FILTER: "(uid=hidden)",
    MINIO_IDENTITY_OPENID_CONFIG_URL: "hidden",
    MINIO_IDENTITY_OPENID_CLIENT_ID: "",
    MINIO_NOTIFY_MYSQL_ENABLE_db: "on",
    MINIO_NOTIFY_WEBHOOK_ENDPOINT_other: "hidden",
    MINIO_API_ROOT_ACCESS: "off",
    MINIO_API_CORS_ALLOW_ORIGIN: "https://a.test/path",
    MINIO_CONSOLE_ADDRESS: "9001",
    MINIO_DEFAULT_BUCKETS: "one:upload",
    MINIO_OPTS: "--ftp address=:21",
    MINIO_ROOT_PASSWORD: "hidden-secret",
    MINIO_SCHEME: "ftp",
  };
  const env = { ...refused, MINIO_NOTIFY_WEBHOOK_ENABLE_other: "on" };
  const [dry, started] = [await dryRun(root, env), await start(root, env)];
  expect([dry.exit, started.exit]).toEqual([4, 2]);
  const names = [...Object.keys(refused), ...Object.keys(HOOK_VARIABLES), "identity_tls"];
  for (const { output } of [dry, started]) {
    expect(names.filter((name) => !output.includes(name))).toEqual([]);
    expect(output).not.toContain("hidden");
  }
  expect(existsSync(join(root, ".qdfs"))).toBe(false);
});

test("a refused variable fails the dry run, also from MinIO's file of variables and with --leave-out", async () => {
  const [root, file] = [volumeWith(), join(newDir(), "minio.env")];
  writeFileSync(file, "MINIO_WORM=on\n");
  const { exit, stdout } = await dryRun(root, { MINIO_CONFIG_ENV_FILE: file }, "--leave-out", "--json");
  expect(exit).toBe(4);
  expect(JSON.parse(stdout.trim().split("\n").at(-1))).toMatchObject({ startProblems: 1, leftOut: 0 });
});

test("harmless variables and MinIO's stored defaults pass", async () => {
  const root = volumeWith({
    api: { root_access: "on", cors_allow_origin: "*" },
    identity_tls: { skip_verify: "off" },
    notify_mysql: { enable: "off", format: "namespace", max_open_connections: "2" },
    "notify_webhook:old": { ...HOOK, enable: "off" },
  });
  const { exit, output } = await dryRun(root, { MINIO_ROOT_USER: "someone", MINIO_SITE_NAME: "home", MINIO_WORM: "off" });
  expect([exit, output]).toEqual([0, expect.stringContaining("no effect on qdfs: MINIO_SITE_NAME")]);
});

test("a stored target is an obstacle until all its variables are set, or it is turned off", async () => {
  const root = volumeWith({ "notify_webhook:hook": HOOK });
  const { MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_hook: _, ...withoutToken } = HOOK_VARIABLES;
  const incomplete = await dryRun(root, withoutToken);
  expect([incomplete.exit, incomplete.output]).toEqual([4, expect.stringContaining("set MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_hook ")]);
  const ways = [
    HOOK_VARIABLES,
    { ...HOOK_VARIABLES, MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_hook: "" },
    { MINIO_NOTIFY_WEBHOOK_ENABLE_hook: "off" },
  ];
  for (const env of ways) expect((await dryRun(root, env)).exit).toBe(0);
});

test.each([
  [{ QDFS_QUEUE: "jobs=mqtt://127.0.0.1:1/events?colour=red" }, "colour is not a setting"],
  [{ QDFS_AUDIT_WEBHOOK_TOKEN: "token" }, "needs --audit-webhook"],
  [Object.fromEntries(["ENCRYPTION"].map((name) => [`QDFS_${name}`, "true"])), "Did you mean QDFS_ENCRYPT?"],
  [{ QDFS_CONFIG: "/nowhere/qdfs.toml" }, "/nowhere/qdfs.toml"],
])("the dry run fails as the start does with %j", async (env, why) => {
  const root = volumeWith();
  for (const { exit, output } of [await dryRun(root, env), await start(root, env)])
    expect([exit === 0, output]).toEqual([false, expect.stringContaining(why)]);
});

test("the dry run knows the targets and origins that our own variables define", async () => {
  const root = volumeWith({ "notify_webhook:hook": HOOK, api: { cors_allow_origin: "https://a.test" } });
  expect((await dryRun(root, { QDFS_WEBHOOK: "hook=http://127.0.0.1:1/", QDFS_CORS_ORIGIN: "https://a.test" })).exit).toBe(0);
});

test("a refused start also names a bad flag for a target, and a bad audit variable only once", async () => {
  const env = { MINIO_WORM: "on", QDFS_QUEUE: "jobs=mqtt://127.0.0.1:1/" };
  for (const run of [dryRun, start]) {
    expect((await run(volumeWith(), env)).output).toMatch(/MINIO_WORM.*topic must be set/s);
    const { output } = await run(volumeWith(), { MINIO_AUDIT_WEBHOOK_ENABLE: "on" });
    expect(output.match(/MINIO_AUDIT_WEBHOOK_ENDPOINT/g)).toHaveLength(1);
  }
});

test("a refused start does not ask for what its flags define or leave out", async () => {
  const root = volumeWith({ "notify_webhook:hook": HOOK, api: { cors_allow_origin: "https://a.test" } });
  const said = async (...flags: string[]) => (await start(root, { MINIO_WORM: "on" }, ...flags)).output;
  expect(await said()).toMatch(/3 problems.*MINIO_API_CORS_ALLOW_ORIGIN=https:\/\/a\.test/s);
  for (const flags of [["--webhook", "hook=http://127.0.0.1:1/", "--cors-origin", "https://b.test"], ["--leave-out"]])
    expect(await said(...flags)).toStartWith("qdfs: BAD_USAGE: MINIO_WORM cannot be honoured");
});

test("a stored region and events that wait in MinIO's queues are warnings", async () => {
  const [stored, named, drained] = [newDir(), newDir(), newDir()];
  for (const directory of [stored, named, drained]) mkdirSync(join(directory, "minio-webhook-hook"));
  for (const directory of [stored, named]) writeFileSync(join(directory, "minio-webhook-hook", "1.event"), "{}");
  const root = volumeWith({ "notify_webhook:hook": { ...HOOK, queue_dir: stored }, site: { region: "eu-1" } });
  const queues = { MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_a: named, MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_b: drained };
  const { exit, output } = await dryRun(root, { ...HOOK_VARIABLES, ...queues });
  expect(exit).toBe(0);
  expect(output.match(/(?<=MinIO's queue )\S+/g)).toEqual([stored, named]);
  expect(output).toContain("set MINIO_SITE_REGION=eu-1");
});
