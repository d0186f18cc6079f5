/** The root key, the secrets and `--secure` of a store with one directory, from one start to the next. */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PutBucketPolicyCommand, S3Client } from "@aws-sdk/client-s3";
import { runCommand } from "../../../src/tools/run-command.ts";
import { freePorts } from "../../support/free-ports.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { spawnServer } from "../../support/spawn-server.ts";
import { filesIn } from "../../support/test-store.ts";

const GIVEN = { accessKey: "given", secretKey: "given-secret" };
const GIVEN_ENV = { MINIO_ROOT_USER: GIVEN.accessKey, MINIO_ROOT_PASSWORD: GIVEN.secretKey };

type Key = typeof GIVEN;

async function storeIn(home: string, command: "server" | "up") {
  const [data, port] = [join(home, "data"), await freePorts()];
  const fixed = ["--data", data, "--port", `${port}`, "--s3-port", "0", "--nodes", "1", "--gateways", "1", "--no-console"];
  const run = async (args: readonly string[], env: Record<string, string>) => {
    const { stdout, stderr } = await runCommand(builtBinary(), args, { env: { HOME: home, ...env }, stdin: "content" });
    return `${stdout}${stderr}`;
  };
  const start = async (flags: readonly string[], env: Record<string, string> = {}) => {
    let said = "";
    const api = Promise.withResolvers<string>();
    const onLine = (line: string): void => {
      said += `${line}\n`;
      const endpoint = /^API: (.*)|"endpoint":"(.*?)"/.exec(line);
      if (endpoint !== null) api.resolve(endpoint[1] ?? endpoint[2]);
    };
    const args = [builtBinary(), command, ...fixed, "--bucket", "photos", ...flags];
    const server = spawnServer(args, { env: { HOME: home, ...env }, onLine });
    await server.ready;
    const endpoint = await api.promise;
    const accepts = async ({ accessKey: accessKeyId, secretKey: secretAccessKey }: Key): Promise<boolean> => {
      const link = Bun.S3Client.presign("a", { endpoint, bucket: "photos", accessKeyId, secretAccessKey, method: "PUT" });
      return (await fetch(link, { method: "PUT", body: "hi" })).ok;
    };
    return { ...server, said: () => said, accepts, endpoint };
  };
  return {
    data,
    start,
    asOwner: (...args: string[]) => run(args, { QDFS_SERVER_DIR: data }),
    withoutToken: (...args: string[]) => run(args, { QDFS_SUPERNODE: `127.0.0.1:${port}` }),
  };
}

function secretsIn(file: string) {
  const read = (name: string): string => new RegExp(`^QDFS_${name}=(.*)$`, "m").exec(readFileSync(file, "utf8"))?.[1] ?? "";
  return { accessKey: read("S3_ACCESS_KEY"), secretKey: read("S3_SECRET_KEY"), recoveryKey: read("RECOVERY_KEY") };
}

test.each(
  (
    [
      ["server", ["--secure"]],
      ["up", []],
      ["server", []],
      ["up", ["--secure"]],
    ] as const
  ).slice(0, LONG ? 4 : 1),
)("`qdfs %s %j` keeps its last root key, and logs no secret", async (command, flags) => {
  using home = scratch();
  const store = await storeIn(home.path, command);
  const file = join(store.data, "generated_secrets");
  let log = "";
  let generated: Key | undefined;
  for (const [env, isGiven] of [
    [{}, false],
    [GIVEN_ENV, true],
    [{}, true],
  ] as const) {
    await using server = await store.start(flags, env);
    generated ??= secretsIn(file);
    expect([await server.accepts(generated), await server.accepts(GIVEN)]).toEqual([!isGiven, isGiven]);
    expect(server.said().includes(`The generated root key is in ${file}`)).toBe(!isGiven);
    log += server.said();
  }
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(secretsIn(file).recoveryKey !== "").toBe(flags.length > 0);
  for (const secret of [generated.secretKey, GIVEN.secretKey, "qdfs1-", "qdfs-recovery-"]) expect(log).not.toContain(secret);
});

test.if(LONG).each(["server", "up"] as const)("of `qdfs %s --json`, only `up` prints its generated secrets", async (command) => {
  using home = scratch();
  const store = await storeIn(home.path, command);
  {
    await using server = await store.start(["--secure", "--json"]);
    const shown = [/"secretKey"/, /qdfs1-/, /qdfs-recovery-/].map((secret) => secret.test(server.said()));
    expect(shown).toEqual(Array(3).fill(command === "up"));
  }
  await using server = await store.start(["--secure", "--json"], GIVEN_ENV);
  expect(server.said()).not.toContain(GIVEN.secretKey);
});

test("--secure closes an open store before it serves, and its keys and its owner's commands keep working", async () => {
  using home = scratch();
  const store = await storeIn(home.path, "server");
  let added: Key;
  {
    await using _ = await store.start([], GIVEN_ENV);
    await store.withoutToken("put", "-", "/photos/kept");
    added = JSON.parse((await store.withoutToken("key", "create", "--name", "app", "--json")).split("\n")[0]);
  }
  await using server = await store.start(["--secure"]);
  expect(await store.withoutToken("cat", "/photos/kept")).toContain("ACCESS_DENIED");
  expect(await store.asOwner("cat", "/photos/kept")).toBe("content");
  expect([await server.accepts(GIVEN), await server.accepts(added)]).toEqual([true, true]);
  expect(statSync(join(store.data, "own_token")).mode & 0o777).toBe(0o600);
});

test("`qdfs up --temp` removes its directory, with the secrets in it", async () => {
  using home = scratch();
  const args = [builtBinary(), "up", "--temp", "--secure", "--no-s3", "--nodes", "1", "--port", "0"];
  const server = spawnServer<string>(args, { env: { HOME: home.path, TMPDIR: home.path } });
  const [, data] = / in (\S+)\.$/.exec(await server.ready) ?? [];
  expect(existsSync(join(data, "generated_secrets"))).toBe(true);
  await server[Symbol.asyncDispose]();
  expect([await server.exited, existsSync(data)], server.log()).toEqual([0, false]);
});

test.if(LONG)("closing a store again brings back no root key that was replaced meanwhile", async () => {
  using home = scratch();
  const store = await storeIn(home.path, "server");
  const keys = ["first", "second", "third"].map((name) => ({ accessKey: name, secretKey: `${name}-secret` }));
  const startWith = async (flags: readonly string[], key?: Key, modes: readonly string[] = []): Promise<boolean[]> => {
    await using server = await store.start(flags, key && { MINIO_ROOT_USER: key.accessKey, MINIO_ROOT_PASSWORD: key.secretKey });
    const accepted = await Promise.all(keys.map(server.accepts));
    for (const mode of modes) expect(await store.asOwner("security", mode)).not.toContain("qdfs:");
    return accepted;
  };
  await startWith([], keys[0]);
  expect(await startWith(["--secure"], keys[1], ["mixed"])).toEqual([false, true, false]);
  expect(await startWith(["--secure"], undefined, ["mixed", "open"])).toEqual([false, true, false]);
  expect(await startWith([])).toEqual([false, true, false]);
  expect(await startWith([], keys[2])).toEqual([false, false, true]);
  expect(await startWith(["--secure"])).toEqual([false, false, true]);
});

test.if(LONG)("a revoked S3 key stays revoked, and a policy in force, when a store is opened and closed again", async () => {
  using home = scratch();
  const store = await storeIn(home.path, "server");
  const create = async (name: string): Promise<Key> =>
    JSON.parse((await store.withoutToken("key", "create", "--name", name, "--json")).split("\n")[0]);
  let keys: Key[];
  {
    await using _ = await store.start([], GIVEN_ENV);
    keys = [await create("early"), await create("late"), await create("kept")];
  }
  {
    await using server = await store.start(["--secure"]);
    const credentials = { accessKeyId: GIVEN.accessKey, secretAccessKey: GIVEN.secretKey };
    const s3 = new S3Client({ endpoint: server.endpoint, region: "us-east-1", forcePathStyle: true, credentials });
    const Statement = [{ Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::photos/a" }];
    await s3.send(new PutBucketPolicyCommand({ Bucket: "photos", Policy: JSON.stringify({ Version: "2012-10-17", Statement }) }));
    s3.destroy();
    await store.asOwner("key", "revoke", "early");
    await store.asOwner("key", "create", "--name", "limited", "--prefix", "/photos", "--signature-v2");
    await store.asOwner("security", "mixed");
    expect(await store.asOwner("security", "open")).toContain("so replace them: limited\n");
  }
  {
    await using server = await store.start([]);
    expect(await Promise.all(keys.map(server.accepts))).toEqual([false, true, true]);
    expect((await fetch(`${server.endpoint}/photos/a`)).status).toBe(200);
    await store.withoutToken("key", "revoke", "late");
  }
  await using server = await store.start(["--secure"]);
  expect(await Promise.all([...keys, GIVEN].map(server.accepts))).toEqual([false, false, true, true]);
  expect((await fetch(`${server.endpoint}/photos/a`)).status).toBe(200);
  expect(await store.asOwner("key", "ls")).toContain("limited");
});

test.if(LONG)("an encrypted store has no readable secret on its disk, and none in the arguments of its servers", async () => {
  using home = scratch();
  const store = await storeIn(home.path, "server");
  const keyFile = join(home.path, "key");
  writeFileSync(keyFile, "ab".repeat(32), { mode: 0o600 });
  await (await store.start(["--secure"]))[Symbol.asyncDispose]();
  const { secretKey, recoveryKey } = secretsIn(join(store.data, "generated_secrets"));
  const [, file] = /are now in (.*)/.exec(await store.asOwner("encrypt", store.data, "--key-file", keyFile)) ?? [];
  const anchor = join(home.path, "secret-anchor");
  await using server = await store.start(["--secure", "--encrypt", "--key-file", keyFile], { QDFS_AUDIT_ANCHOR: anchor });
  expect(server.said()).toContain(`The generated root key is in ${file}`);
  expect(secretsIn(file)).toMatchObject({ secretKey, recoveryKey });
  expect(await store.asOwner("status")).toContain("All files can be read and written");
  const secrets = [secretKey, recoveryKey, "qdfs1-"];
  expect(filesIn([store.data]).filter((path) => secrets.some((one) => readFileSync(path).includes(one)))).toEqual([]);
  const listed = String(Bun.spawnSync(["ps", "-ww", "-o", "args=", "--ppid", `${server.child.pid}`]).stdout);
  expect(listed).toContain("supernode");
  for (const secret of [...secrets, anchor]) expect(listed).not.toContain(secret);
  await server[Symbol.asyncDispose]();
  expect(existsSync(anchor)).toBe(true);
});
