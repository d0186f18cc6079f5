/** The configuration that the web console shows works in the real clients, whatever characters the keys have. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { clientConfigs, type KeyAccess } from "../../../src/frontends/console/models/client-configs.ts";
import { reachableEndpoint } from "../../../src/frontends/console/models/reachable-endpoint.ts";
import { withGrant } from "../../../src/frontends/iam/grants/statements.ts";
import { addUser, attachPolicies, putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { installClients } from "../s3/clients/install.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith, type Visitor } from "./shared-console.ts";

const KEY = { accessKey: "-o'neil$HOME", secretKey: `-it's "$HOME" \\ \`id\` #=é;` };

test("the endpoint is one that a client can use", () => {
  const from = (page: string, endpoint: string) => reachableEndpoint(endpoint, new URL(page));
  expect(from("http://console.example.com", "http://127.0.0.1:9000")).toBe("");
  expect(from("http://[::1]", "http://127.0.0.1:9000")).toBe("http://127.0.0.1:9000");
  expect(from("http://nas.example", "http://0.0.0.0:9000")).toBe("http://nas.example:9000");
  expect(from("https://nas.example", "http://0.0.0.0:9000")).toBe("");
  expect(from("https://[fd00::1]", "https://[::]:9000")).toBe("https://[fd00::1]:9000");
  expect(from("http://nas.example", "http://10.0.0.0:9000")).toBe("http://10.0.0.0:9000");
});

describe.if(LONG)("the configuration", () => {
  type Key = typeof KEY;
  let served: SharedConsole;
  let root: Visitor;
  const keys: Record<string, Key> = { "all buckets": KEY };
  beforeAll(async () => {
    await installClients();
    served = await SharedConsole.start("secure");
    for (const bucket of ["backups", "photos", "team"]) await served.buckets.create(bucket, "test");
    await served.s3.client.put("/team/docs/a", Buffer.from("a"));
    const uploader = userWith("scanner", allow(["PutObject"], ["team/inbox/*"]));
    await served.changeUsers(
      addUser(KEY.accessKey, KEY.secretKey),
      attachPolicies({ user: KEY.accessKey }, ["readwrite"]),
      uploader,
    );
    root = await served.signIn(ROOT_KEY.accessKey);
    const create = async (call: string, query: Record<string, string>, fields = {}): Promise<Key> =>
      (await root.call(`POST create-${call}`, query, fields)).json;
    keys["one folder"] = await create("user", { name: "writer" }, { path: "team/press kit", level: "write" });
    keys.reading = await create("service-account", { user: KEY.accessKey }, { path: "team/docs", level: "read" });
    keys["one bucket"] = await create("key", { name: "camera", role: "writer", bucket: "photos" });
    // None of the keys may be led to a public folder, or be taken for a reader because of it.
    for (const path of ["/team/inbox/press", "/backups/site"])
      expect((await root.call("POST public", { path, public: "on" })).code).toBe("OK");
    keys.writeonly = await create("user", { name: "dropper" }, { policy: "writeonly" });
    keys.uploading = { accessKey: "scanner", secretKey: secretOf("scanner") };
  });
  afterAll(() => served?.[Symbol.asyncDispose]());

  test("for rclone is right that a final slash spares a user of one folder the 403", async () => {
    using home = scratch();
    const policy = putPolicy("folder", withGrant("", "/backups/2024/", "read"));
    await served.changeUsers(addUser("anna", "anna-secret"), policy, attachPolicies({ user: "anna" }, ["folder"]));
    await served.s3.client.put("/backups/2024/a", Buffer.from("a"));
    const remote = `:s3,provider=Other,access_key_id=anna,secret_access_key=anna-secret,endpoint="${served.s3.gateway.endpoint}"`;
    const env = { PATH: process.env.PATH, HOME: home.path, AWS_EC2_METADATA_DISABLED: "true" };
    const list = (path: string) => Bun.$`rclone lsf --dump headers ${`${remote}:${path}`}`.env(env).nothrow().quiet();
    const { stdout, stderr } = await list("backups/2024/");
    expect([String(stdout), stderr.includes("403 Forbidden")]).toEqual(["a\n", false]);
    // Without the slash, rclone first asks for an object outside the grant. rclone 1.60 ignores the refusal, and 1.73 stops.
    expect(String((await list("backups/2024")).stderr)).toMatch(/HEAD \/backups\/2024 .*403 Forbidden/s);
  });

  test("is for the key that has signed in, and a user learns nothing about other keys", async () => {
    const own = await served.signIn(keys.reading.accessKey, keys.reading.secretKey);
    expect((await own.call("GET key-access")).json).toMatchObject({ accessKey: keys.reading.accessKey, folder: "/team/docs/" });
    const writer = await served.signIn("writer", keys["one folder"].secretKey);
    for (const accessKey of ["scanner", "nobody", keys.reading.accessKey])
      expect((await writer.call("GET key-access", { accessKey })).code).toBe("ACCESS_DENIED");
  });

  /** What a user would do next, to store the file `sent` in `$TO`. */
  const UPLOADS: Readonly<Record<string, string>> = {
    aws: 'aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp sent "s3://$TO"',
    rclone: 'rclone copy $FLAGS sent "qdfs:$TO"',
    mc: 'mc cp sent "qdfs/$TO"',
    restic: "restic backup sent",
    boto3: 'import os; b, k = os.environ["TO"].split("/", 1); s3.upload_file("sent", b, k + "sent")',
  };
  const PLACES = {
    "all buckets": "backups/",
    "one bucket": "photos/",
    "one folder": "team/press kit/",
    reading: "team/docs/",
    uploading: "team/inbox/",
    writeonly: "backups/",
  };

  for (const [kind, place] of Object.entries(PLACES))
    test.each(Object.keys(UPLOADS))(`for %s works with a key for ${kind}`, async (name) => {
      using home = scratch();
      const { endpoint, region } = served.s3.gateway;
      const access: KeyAccess = (await root.call("GET key-access", { accessKey: keys[kind].accessKey })).json;
      expect(access.folder).toBe(`/${place}`);
      const config = clientConfigs({ endpoint, region, ...keys[kind] }, access).find(({ client }) => client === name);
      expect(config === undefined).toBe(name === "restic" && ["reading", "uploading", "writeonly"].includes(kind));
      if (config === undefined) return;
      await Bun.write(`${home.path}/sent`, name);
      const isPython = name === "boto3";
      const command = isPython ? ["uv", "run", "--no-project", "--with", "boto3==1.45.15", "python", "-c"] : ["bash", "-euc"];
      // uv needs its own settings to install boto3. The other clients get an empty home for their configuration.
      const env = {
        ...(isPython ? process.env : { PATH: process.env.PATH, HOME: home.path, LC_ALL: "C.UTF-8" }),
        AWS_EC2_METADATA_DISABLED: "true",
        RESTIC_PASSWORD: "typed",
        TO: place,
        FLAGS: /--[\w-]+/.exec(config.about)?.[0] ?? "",
      };
      const script = kind === "reading" ? config.text : `${config.text}\n${UPLOADS[name]}`;
      const child = Bun.spawn([...command, script], { cwd: home.path, env, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
      const [stdout, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
      if (exit !== 0) throw new Error(`${name} failed: ${stderr}`);
      if (kind === "reading") return expect(stdout).toMatch(/\ba\b/);
      if (name === "restic") expect(await served.s3.client.head(`/${place}restic/config`)).toBeDefined();
      else expect((await served.s3.client.head(`/${place}sent`))?.sizeBytes).toBe(name.length);
    });
});
