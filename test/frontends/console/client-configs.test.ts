/** The configuration that the web console shows works in the real clients, whatever characters the keys have. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { clientConfigs, parseEndpoint, reachableEndpoint } from "../../../src/frontends/console/models/client-configs.ts";
import { withGrant } from "../../../src/frontends/iam/grants/statements.ts";
import { addUser, attachPolicies, putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { installClients } from "../s3/clients/install.ts";
import { SharedConsole } from "./shared-console.ts";

const KEY = { accessKey: "-o'neil$HOME", secretKey: `-it's "$HOME" \\ \`id\` #=é;` };

test("the endpoint is one that a client can use", () => {
  expect(reachableEndpoint("http://127.0.0.1:9000", "console.example.com")).toBe("");
  expect(reachableEndpoint("http://127.0.0.1:9000", "[::1]")).toBe("http://127.0.0.1:9000");
  expect(reachableEndpoint("http://0.0.0.0:9000", "nas.example")).toBe("http://nas.example:9000");
  expect(reachableEndpoint("https://[::]:9000", "[fd00::1]")).toBe("https://[fd00::1]:9000");
  expect(reachableEndpoint("http://10.0.0.0:9000", "nas.example")).toBe("http://10.0.0.0:9000");
  expect(parseEndpoint(" https://s3.example.com/ ")).toBe("https://s3.example.com");
  for (const wrong of ["s3.example.com:9000", "http://a/bucket", "http://me:secret@a", "ftp://a", ""])
    expect([wrong, parseEndpoint(wrong)]).toEqual([wrong, undefined]);
});

describe.if(LONG)("the configuration", () => {
  let served: SharedConsole;
  beforeAll(async () => {
    await installClients();
    served = await SharedConsole.start("open");
    await served.buckets.create("backups", "test");
    await served.changeUsers(addUser(KEY.accessKey, KEY.secretKey), attachPolicies({ user: KEY.accessKey }, ["readwrite"]));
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

  test.each(["aws", "rclone", "mc", "restic", "boto3"])("for %s reaches the bucket", async (name) => {
    using home = scratch();
    const { endpoint, region } = served.s3.gateway;
    const { text = "" } =
      clientConfigs({ endpoint, region, ...KEY, bucket: "backups" }).find(({ client }) => client === name) ?? {};
    const isPython = name === "boto3";
    const command = isPython ? ["uv", "run", "--no-project", "--with", "boto3==1.45.9", "python", "-c"] : ["bash", "-euc"];
    // uv needs its own settings to install boto3. The other clients get an empty home for their configuration.
    const env = {
      ...(isPython ? process.env : { PATH: process.env.PATH, HOME: home.path, LC_ALL: "C.UTF-8" }),
      AWS_EC2_METADATA_DISABLED: "true",
      RESTIC_PASSWORD: "typed",
    };
    const child = Bun.spawn([...command, text], { cwd: home.path, env, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
    const [stdout, stderr, exit] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    expect({ exit, stderr }).toMatchObject({ exit: 0 });
    expect(stdout).toContain("backups");
  });
});
