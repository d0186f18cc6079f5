/** Store level 6: new stores have it, and those of 0.9.0 can go back until `qdfs upgrade-store` is run. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { freePort } from "../../../src/tools/free-port.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import { MinioWriter } from "../../host/minio/writer.ts";
import { ask, KEY_A, withKey } from "../../support/customer-keys.ts";
import { builtBinary, bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_9_0, releaseOf } from "../../support/old-release.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { spawnServer } from "../../support/spawn-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { TestNetwork, WITH_MACHINES } from "../machines.ts";

const newDir = temporaryDirs();
const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
/** Inline at every level, inline only at level 6, in one chunk, and in several. */
const SIZES = [3_000, 100_000, 2 ** 21, 9 * 2 ** 20];

type Env = Readonly<Record<string, string>>;

async function run(env: Env, args: readonly string[], binary = builtBinary(), stdin?: Buffer): Promise<Buffer> {
  const { exit, stdout, stderr } = await runCommand(binary, args, { env, stdin });
  expect(exit, `${args.join(" ")}: ${stderr}`).toBe(Exit.DONE);
  return stdout;
}

const levelOf = async (env: Env): Promise<number> => JSON.parse(String(await run(env, ["status", "--json"]))).storeLevel;

async function findingKinds(env: Env): Promise<string[]> {
  const { stdout } = await runCommand(builtBinary(), ["doctor", "--json"], { env });
  return JSON.parse(String(stdout)).findings.map(({ kind }) => kind);
}

/** Returns a function that starts `qdfs server` on the same new directories. */
async function storeOn(disks: number, fill = (_first: string): void => undefined) {
  const home = newDir();
  for (let disk = 1; disk <= disks; disk++) mkdirSync(join(home, `d${disk}`));
  fill(join(home, "d1"));
  const port = String(await freePort([1, 2, 80, 81, 82, 100, 101, 102, 103, 104, 181, 182, 183, 184]));
  const list = join(home, disks === 1 ? "d1" : `d{1...${disks}}`);
  const env = { HOME: home, ...(disks === 1 ? { QDFS_SUPERNODE: `127.0.0.1:${port}` } : { QDFS_SERVER_DIR: join(home, "d1") }) };
  const start = (flags: readonly string[] = [], binary = builtBinary(), variables = {}) =>
    launch(list, ["--port", port, ...flags], binary, { HOME: home, ...variables });
  return { home, env, start };
}

test("separate servers get the level from the command, which only an administrator may run", async () => {
  await using cluster = await startCluster({ ...ONE_NODE, superFlags: ["--secure"] });
  const [{ token }] = await cluster.rows(["token", "create", "--role", "writer"]);
  expect(await cluster.run(["upgrade-store", "--supernode", token])).toMatchObject({ exit: Exit.DENIED });
  const upgrade = async (...flags: string[]) => (await cluster.rows(["upgrade-store", ...flags]))[0];
  expect(await upgrade("--dry-run")).toEqual({ levelBefore: 0, level: 6, changed: false, dryRun: true });
  expect(await upgrade()).toEqual({ levelBefore: 0, level: 6, changed: true, dryRun: false });
  expect(await upgrade()).toEqual({ levelBefore: 6, level: 6, changed: false, dryRun: false });
  expect(JSON.stringify(await cluster.rows(["audit"]))).toContain("upgrade-store");
});

test.each(LONG ? [1, 3] : [1])("`qdfs server` founds a store on %d disks at level 6", async (disks) => {
  const { env, start } = await storeOn(disks);
  await using server = await start();
  await server.ready;
  expect(await levelOf(env)).toBe(6);
});

test.if(LONG)("`qdfs up` founds a store at level 6 and with its code, although its first start is interrupted", async () => {
  const home = newDir();
  const flags = ["--data", join(home, "data"), "--port", "0", "--storage", "2+1", "--accept-risk", "--json"];
  const start = () => spawnServer<{ supernode: string }>([builtBinary(), "up", "--no-s3", ...flags], { env: { HOME: home } });
  {
    await using first = start();
    first.ready.catch(() => undefined);
    await until(() => existsSync(join(home, "data/dn1")), "the first DataNode starts");
  }
  await using second = start();
  const env = { HOME: home, QDFS_SUPERNODE: (await second.ready).supernode };
  expect([await levelOf(env), JSON.parse(String(await run(env, ["storage", "--json"]))).code]).toEqual([6, "2+1"]);
});

test.if(LONG)("a store on several disks has level 6, although its first start is killed", async () => {
  const { home, env, start } = await storeOn(3);
  const first = await start();
  first.ready.catch(() => undefined);
  await until(() => existsSync(join(home, "d1/super/map.db")), "the SuperNode starts");
  await first.kill();
  await using second = await start();
  await second.ready;
  expect(await levelOf(env)).toBe(6);
});

test.if(LONG).each([false, true])("a move from MinIO founds a store at level 6; prepared: %p", async (isPrepared) => {
  const { env, start } = await storeOn(1, (directory) => {
    const minio = new MinioWriter(directory);
    minio.bucket("data");
    minio.object("data/moved", { body: "from MinIO" });
  });
  if (isPrepared) {
    await using preparation = await start(["--prepare"]);
    preparation.ready.catch(() => undefined);
    expect(await preparation.exited, preparation.log()).toBe(Exit.DONE);
  }
  await using server = await start();
  await server.ready;
  expect([await levelOf(env), String(await run(env, ["cat", "/data/moved"]))]).toEqual([6, "from MinIO"]);
});

test.if(WITH_MACHINES).each([
  ["no", -1, 6],
  ["the first", 0, 2],
  ["the last", 2, 2],
])("if %s machine of a new cluster runs 0.9.0", async (_, older, level) => {
  await using network = await TestNetwork.create(3);
  const [, node2] = network.machines;
  const machine = network.machines[older];
  if (machine !== undefined) machine.binary = releaseOf(RELEASE_0_9_0.commit);
  await network.startAll(network.list(3));
  expect(await node2.rows(["status"])).toMatchObject([{ storeLevel: level }]);
  if (machine === undefined) return;
  expect((await node2.run(["upgrade-store"])).stderr).toMatch(/needs a newer qdfs on sn-\d and dn-\d\./);
  await machine.stop();
  machine.binary = builtBinary();
  await machine.start(network.list(3)).ready;
  await until(async () => (await node2.run(["upgrade-store", "--dry-run"])).exit === Exit.DONE, "all servers have reported");
  expect(await node2.rows(["upgrade-store"])).toMatchObject([{ levelBefore: level, level: 6 }]);
});

test.if(LONG)("a store of 0.9.0 with direct shards goes back until the command has run", async () => {
  const old = releaseOf(RELEASE_0_9_0.commit);
  const { env, start } = await storeOn(4);
  const flags = ["--bucket", "data", "--storage", "2+2", "--direct-shards"];
  const turns = [old, builtBinary(), old, builtBinary()];
  for (const [turn, binary] of turns.entries()) {
    await using server = await start(turn === 0 ? ["--bucket", "data"] : flags, binary);
    await server.ready;
    const s3 = new S3Caller(server).as(server);
    for (const size of SIZES) {
      expect((await s3.send("PUT", `/data/${turn}-${size}`, { body: bytesOf(size, turn), keepalive: false })).status).toBe(200);
      for (let earlier = 0; earlier <= turn; earlier++) {
        const answer = await s3.send("GET", `/data/${earlier}-${size}`, { keepalive: false });
        expect(bytesOf(size, earlier).equals(await answer.bytes()), `${earlier}-${size}`).toBe(true);
      }
    }
    expect(await levelOf(env)).toBe(2);
    if (turn > 0)
      await until(async () => (await findingKinds(env)).includes("store-upgrade") === (binary !== old), "the note fits");
    if (turn < turns.length - 1) continue;
    await run(env, ["upgrade-store"]);
    expect([await levelOf(env), await findingKinds(env)]).toEqual([6, expect.not.arrayContaining(["store-upgrade"])]);
  }
  {
    await using refused = await start(flags, old);
    refused.ready.catch(() => undefined);
    await refused.says("of a newer qdfs");
  }
  await using server = await start(flags);
  await server.ready;
  for (const turn of turns.keys())
    for (const size of SIZES) expect((await run(env, ["cat", `/data/${turn}-${size}`])).equals(bytesOf(size, turn))).toBe(true);
});

async function restart(cluster: LocalCluster, server: ServerProcess, binary: string): Promise<void> {
  await server.stop("SIGTERM");
  server.binary = binary;
  await server.start();
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));
}

test.if(LONG)("the command names each server of 0.9.0, and its clients and gateways work at level 6", async () => {
  const [old, current] = [releaseOf(RELEASE_0_9_0.commit), builtBinary()];
  await using cluster = await startCluster({ binary: old });
  const { env } = cluster;
  await cluster.ok(["storage", "set", "2+1", "--accept-risk", "--direct-shards"]);
  await using oldGateway = await S3Gateway.start(cluster);
  await oldGateway.send("PUT", "/data");
  const expectRefusal = async (names: string) => {
    const refusal = async () => await runCommand(current, ["upgrade-store"], { env });
    await until(async () => (await refusal()).stderr.includes(`needs a newer qdfs on ${names}.`), `only ${names} are named`);
    expect([(await refusal()).exit, await levelOf(env)]).toEqual([Exit.PRECONDITION, 2]);
  };
  await expectRefusal("sn-1, dn-1, dn-2 and dn-3");
  for (const node of cluster.nodes) await restart(cluster, node, current);
  await expectRefusal("sn-1");
  await restart(cluster, cluster.node(1), old);
  await restart(cluster, cluster.supernode, current);
  await expectRefusal("dn-2");
  await restart(cluster, cluster.node(1), current);
  await run(env, ["upgrade-store"]);
  expect(await levelOf(env)).toBe(6);

  await using newGateway = await S3Gateway.start({ binary: current, env });
  const users = [
    ...[old, current].map((binary) => ({
      write: (path: string, body: Buffer) => run(env, ["put", "-", path], binary, body),
      read: (path: string) => run(env, ["cat", path], binary),
    })),
    ...[oldGateway, newGateway].map((gateway) => ({
      write: async (path: string, body: Buffer) => expect((await gateway.send("PUT", path, { body })).status).toBe(200),
      read: async (path: string) => await (await gateway.send("GET", path)).bytes(),
    })),
  ];
  const files = [...users.keys()].flatMap((by) =>
    SIZES.map((size) => ({ by, path: `/data/${by}-${size}`, body: bytesOf(size, by) })),
  );
  const readAll = async () => {
    for (const [reader, { read }] of users.entries())
      for (const { path, body } of files) expect(body.equals(await read(path)), `${reader} reads ${path}`).toBe(true);
  };
  for (const { by, path, body } of files) await users[by].write(path, body);
  await readAll();
  await cluster.ok(["repair"]); // a put returns when two of three replicas have the file
  await cluster.node(0).stop("SIGKILL");
  await readAll();
});

test.if(LONG)(
  "0.9.0 still backs up and restores a store in which a bucket blocks SSE-C, or MinIO's variable has opened one",
  async () => {
    const old = releaseOf(RELEASE_0_9_0.commit);
    const [source, target, upgraded] = [await storeOn(1), await storeOn(1), await storeOn(1)];
    const backup = (name: string) => [join(source.home, name), "--backup-key", join(source.home, `${name}.key`)];
    const proxy = ["--trusted-proxy", "127.0.0.1"];
    const block = xml("ServerSideEncryptionConfiguration", { Rule: { BlockedEncryptionTypes: { EncryptionType: "SSE-C" } } });
    const putWithKey = async (caller: S3Caller) => (await ask(caller, "PUT", "/data/a", withKey(KEY_A), "x")).outcome;
    const started = async (store: typeof source, flags: readonly string[], binary?: string, variables = {}) => {
      const server = await store.start(flags, binary, variables);
      await server.ready;
      return server;
    };
    await (await started(source, [], old))[Symbol.asyncDispose]();
    {
      await using server = await started(source, [], builtBinary(), { MINIO_DEFAULT_BUCKETS: "data:public" });
      expect((await ask(new S3Caller(server), "PUT", "/data?encryption", {}, block)).outcome).toBe("200");
      await run(source.env, ["backup", "--init", "--to", ...backup("new")]);
    }
    {
      await using _ = await started(source, [], old);
      await run(source.env, ["backup", "--init", "--to", ...backup("old")], old);
    }
    {
      await using _ = await started(target, [], old);
      for (const name of ["new", "old"]) await run(target.env, ["restore-backup", "--from", ...backup(name)], old);
    }
    {
      await using server = await started(source, proxy);
      await run(source.env, ["upgrade-store"]);
      await until(async () => (await putWithKey(new S3Caller(server))) === "403 AccessDenied", "the block is in force");
    }
    await using server = await started(upgraded, proxy);
    await run(upgraded.env, ["restore-backup", "--from", ...backup("new")]);
    await run(upgraded.env, ["bucket", "set", "data", "--quota", "1GiB"], old);
    expect(await putWithKey(new S3Caller(server))).toBe("403 AccessDenied");
  },
);
