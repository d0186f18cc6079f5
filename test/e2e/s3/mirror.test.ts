/** Mirrors as real processes, behind a link that is cut. Their sources are qdfs, the gateway of 0.2.0, and MinIO. */
import { expect, test } from "bun:test";
import { connect as connectTcp, createServer } from "node:net";
import { join } from "node:path";
import {
  CreateBucketCommand,
  DeleteBucketCommand,
  DeleteObjectCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
  S3Client,
} from "@aws-sdk/client-s3";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { connect } from "../../../src/client/connect.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { Mirrors } from "../../../src/frontends/buckets/mirrors.ts";
import { keptVersions } from "../../../src/frontends/buckets/versions.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { md5 } from "../../frontends/s3/mock-bucket.ts";
import { builtBinary, fails, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_2_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const KEYS = ["a", "a b+c%20&ü?#", "dir/", "dir/x", "dir-y", "z"];
const BUCKETS = ["kept", "plain"];
const SEED = Number(process.env.MIRROR_SEED ?? 1);
const STEPS = 400;

/** Forwards TCP connections to a port of this machine, unless it is cut. */
async function openLink(port: number) {
  const sockets = new Set();
  let isCut = false;
  const server = createServer((near) => {
    if (isCut) return near.destroy();
    const far = connectTcp(port, "127.0.0.1");
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on("error", () => {});
      socket.on("close", () => [near.destroy(), far.destroy(), sockets.delete(socket)]);
    }
    near.pipe(far).pipe(near);
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const cut = (isOn: boolean) => {
    isCut = isOn;
    if (isOn) for (const socket of sockets) socket.destroy();
  };
  return { endpoint: `http://127.0.0.1:${server.address().port}`, cut, [Symbol.dispose]: () => [cut(true), server.close()] };
}

async function qdfsSource(stack: AsyncDisposableStack, binary = builtBinary()) {
  const cluster = stack.use(await startCluster({ ...ONE_NODE, binary, superFlags: ["--secure"], wait: false }));
  await cluster.ok(["ls", "/", "--wait", "3m"]);
  const [{ token }] = await cluster.rows(["token", "create", "--role", "gateway"]);
  const [writer] = await cluster.rows(["token", "create", "--s3", "--role", "writer", "--policies"]);
  const [reader] = await cluster.rows(["token", "create", "--s3", "--role", "reader"]);
  const { endpoint } = stack.use(await S3Gateway.start(cluster, { QDFS_SUPERNODE: token })).ready;
  const restart = async () => {
    await cluster.supernode.stop();
    await cluster.supernode.start();
  };
  return { cluster, endpoint, writer, reader, restart };
}

const SOURCES = {
  qdfs: (stack) => qdfsSource(stack),
  "release 0.2.0": (stack) => qdfsSource(stack, releaseOf(RELEASE_0_2_0.commit)),
  MinIO: async (stack) => {
    const minio = stack.use(await startMinio(stack.use(scratch()).path));
    return { endpoint: minio.endpoint, writer: minio, reader: minio, restart: async () => {} };
  },
};

function s3Of(stack: AsyncDisposableStack, endpoint: string, { accessKey, secretKey }) {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const s3 = new S3Client({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  stack.defer(() => s3.destroy());
  return s3;
}

const keysOf = ({ accessKey, secretKey }) => ({ AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey });

function spawn(stack: AsyncDisposableStack, args: readonly string[], env) {
  const onLine = (line: string) => process.env.QDFS_DEBUG && process.stderr.write(`${line}\n`);
  return stack.use(spawnServer([builtBinary(), ...args], { env, onLine }));
}

for (const [name, startSource] of Object.entries(SOURCES)) {
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each random choice
  test.if(LONG)(`every write to ${name} before the shown time is at the copy, despite kills and a cut link`, async () => {
    await using stack = new AsyncDisposableStack();
    const source = await startSource(stack);
    const s3 = s3Of(stack, source.endpoint, source.writer);
    for (const Bucket of BUCKETS) await s3.send(new CreateBucketCommand({ Bucket }));
    await s3.send(new PutBucketVersioningCommand({ Bucket: "kept", VersioningConfiguration: { Status: "Enabled" } }));
    const link = stack.use(await openLink(Number(new URL(source.endpoint).port)));
    const copy = stack.use(await startCluster({ superFlags: ["--secure"] }));
    const env = keysOf(source.reader);
    const start = () =>
      spawn(stack, ["mirror", link.endpoint, "--every", "1s", "--max-delete", "100", "-q"], { ...copy.env, ...env }).child;
    const client = await connect({ addresses: [copy.address], cacheDir: null });
    stack.defer(() => client.close());
    const mirrors = new Mirrors(client, realRuntime("quiet"));
    const caughtUp = async () => {
      const nowMs = Date.now();
      for (const bucket of BUCKETS)
        await until(async () => (await mirrors.status(bucket))?.completeAtMs > nowMs, `${bucket} has caught up`);
    };

    /** The ETag that each object had from a time on. Undefined: it was deleted. */
    const history = new Map(BUCKETS.flatMap((bucket) => KEYS.map((key) => [`/${bucket}/${key}`, [{ atMs: 0 }]])));
    const shownTimes = new Set();
    const check = async () => {
      for (const [path, states] of history) {
        const { completeAtMs } = await mirrors.status(path.split("/")[1]);
        shownTimes.add(completeAtMs);
        const etags = (await keptVersions({ client }, path, {})).map(({ headers }) => headers.etag);
        const last = states.findLastIndex(({ atMs }) => atMs < completeAtMs);
        expect(
          states.slice(last).map(({ etag }) => etag),
          path,
        ).toContain(etags[0]);
        // MinIO keeps no versions of a directory marker.
        if (path.startsWith("/kept/") && !path.endsWith("/"))
          expect(etags, path).toEqual(expect.arrayContaining(states.slice(0, last + 1).flatMap(({ etag }) => etag ?? [])));
      }
    };
    const random = seededRandom(SEED);
    const below = (count: number) => Math.floor(random.unit() * count);
    let mirror = start();
    await caughtUp();
    for (let step = 1; step <= STEPS; step += 1) {
      const object = { Bucket: BUCKETS[below(2)], Key: KEYS[below(KEYS.length)] };
      const states = history.get(`/${object.Bucket}/${object.Key}`);
      const choice = below(10);
      if (choice < 6) {
        const Body = object.Key.endsWith("/") ? "" : `${step}`.padEnd(below(10) === 0 ? 200_000 : 10);
        await s3.send(
          new PutObjectCommand({ ...object, Body: Buffer.from(Body), ContentLength: Body.length, Metadata: { step: `${step}` } }),
        );
        states.push({ atMs: Date.now(), etag: md5(Body) });
      } else if (choice < 8) {
        await s3.send(new DeleteObjectCommand(object));
        states.push({ atMs: Date.now() });
      } else if (states.at(-1).etag !== undefined)
        await s3.send(new PutObjectTaggingCommand({ ...object, Tagging: { TagSet: [{ Key: "step", Value: `${step}` }] } }));
      if (step % 40 === 10 || step % 40 === 18) link.cut(step % 40 === 10);
      if (step === 150) await source.restart();
      // After a crash, the next process waits for the lease.
      if (step === 70 || step === 100 || step === STEPS - 10) {
        mirror.kill(step === STEPS - 10 ? "SIGKILL" : "SIGTERM");
        expect(await mirror.exited).toBe(step === STEPS - 10 ? 137 : 0);
        mirror = start();
      }
      await Bun.sleep(below(100));
      if (step % 5 === 0) await check();
    }
    await caughtUp();
    await check();
    expect(shownTimes.size).toBeGreaterThan(10);
    for (const bucket of BUCKETS) {
      // Without a feed, new tags arrive only with a comparison.
      if (name !== "qdfs" && (await copy.run(["mirror", "verify", "--repair", bucket], { env })).exit !== 0)
        await until(
          async () => (await mirrors.status(bucket)).comparedAtMs >= (await mirrors.state(bucket)).repairAskedAtMs,
          "it is repaired",
        );
      expect(await copy.rows(["mirror", "verify", bucket], { env })).toMatchObject([{ different: 0 }]);
    }
    const statuses = await copy.rows(["mirror", "status"]);
    expect(statuses).toMatchObject(
      BUCKETS.map((bucket) => ({ bucket, state: "running", everyMs: name === "qdfs" ? null : 1_000 })),
    );
  });
}

test.if(LONG)(
  "a server with --mirror shows the age everywhere, refuses writes, stops for an emptied source, and fails over",
  async () => {
    await using stack = new AsyncDisposableStack();
    const source = await qdfsSource(stack);
    const s3 = s3Of(stack, source.endpoint, source.writer);
    await s3.send(new CreateBucketCommand({ Bucket: "photos" }));
    const keys = Array.from({ length: 30 }, (_, index) => `${index}`);
    for (const Key of keys) await s3.send(new PutObjectCommand({ Bucket: "photos", Key, Body: Key }));
    const dir = stack.use(scratch()).path;
    const env = { PATH: process.env.PATH, HOME: dir, ...keysOf(source.reader) };
    const flags = ["--address", "127.0.0.1:0", "--port", "0", "--no-console", "--mirror", source.endpoint, "--json"];
    const server = spawn(stack, ["server", join(dir, "data"), ...flags], env);
    const ready = await server.ready;
    const at = { env: { ...env, QDFS_SUPERNODE: ready.supernode } };
    const { cluster } = source;
    const statuses = async () => Bun.JSONL.parse((await cluster.run(["mirror", "status", "--json"], at)).stdout.toString());
    const isIn = (state: string) => async () => (await statuses()).some((row) => row.state === state && row.completeAt !== null);
    await until(isIn("running"), "the copy is complete");
    for (const command of ["status", "doctor"])
      expect((await cluster.ok([command], at)).stdout.toString()).toContain("complete as of");
    const metrics = async () => await (await fetch(`${ready.s3.endpoint}/.metrics`)).text();
    await until(async () => (await metrics()).includes('qdfs_mirror_age_seconds{bucket="#'), "the metrics have the age");
    const [own] = await cluster.rows(["key", "create", "--role", "writer"], at);
    const write = () =>
      s3Of(stack, ready.s3.endpoint, own).send(new PutObjectCommand({ Bucket: "photos", Key: "1", Body: "new" }));
    await expect(write()).rejects.toMatchObject({ name: "AccessDenied" });
    await fails(cluster, 2, ["mirror", `${source.endpoint}/photos`], { env: keysOf(source.reader) });
    await fails(cluster, 4, ["mirror", "accept", "photos"], at);

    server.child.kill("SIGSTOP");
    await cluster.ok(["rm", "-r", "/photos/"]).finally(() => server.child.kill("SIGCONT"));
    await until(isIn("stopped"), "the mirror has stopped");
    expect((await cluster.run(["mirror", "status", "--json"], at)).exit).toBe(11);
    const doctor = await cluster.run(["doctor"], at);
    expect([doctor.exit, doctor.stdout.toString()]).toEqual([11, expect.stringContaining("qdfs mirror accept photos")]);
    expect((await cluster.run(["mirror", "verify", "photos"], at)).exit).toBe(11);
    expect(await textOf(cluster, "/photos/1", at)).toBe("1");
    await cluster.ok(["mirror", "end", "photos"], at);
    await write();
    expect(await textOf(cluster, "/photos/1", at)).toBe("new");
    expect((await statuses()).filter(({ state }) => state !== "cannot begin")).toEqual([]);
    server.child.kill("SIGTERM");
    expect(await server.exited).toBe(0);
  },
);

test.if(LONG)("with --keep, restore undoes overwrites and a deleted bucket", async () => {
  await using stack = new AsyncDisposableStack();
  const source = await qdfsSource(stack);
  const s3 = s3Of(stack, source.endpoint, source.writer);
  const put = (Key: string, Body: string) => s3.send(new PutObjectCommand({ Bucket: "photos", Key, Body }));
  const good = { small: "good", "dir/large": "good".repeat(50_000) };
  await s3.send(new CreateBucketCommand({ Bucket: "photos" }));
  for (const [key, text] of Object.entries(good)) await put(key, text);
  const superFlags = ["--keep-versions", "0", "--tombstone-grace", "1s"];
  const copy = stack.use(await startCluster({ ...ONE_NODE, superFlags }));
  const env = { ...copy.env, ...keysOf(source.reader) };
  const run = (...args: string[]) => runCommand(builtBinary(), args, { env });
  const mirror = ["mirror", `${source.endpoint}/photos`, "--max-delete", "100", "-q"];
  const client = await connect({ addresses: [copy.address], cacheDir: null });
  stack.defer(() => client.close());
  const mirrors = new Mirrors(client, realRuntime("quiet"));
  const caughtUp = (nowMs = Date.now()) =>
    until(async () => (await mirrors.status("photos"))?.completeAtMs >= nowMs, "the mirror has caught up");
  spawn(stack, [...mirror, "--keep", "7d"], env);
  await caughtUp();
  await Bun.sleep(SETTINGS_KNOWN_MS);

  const before = new Date().toISOString();
  for (let round = 0; round < 15; round += 1) {
    for (const key of [...Object.keys(good), "ransom"]) await put(key, `bad ${round}`);
    await until(async () => (await client.head("/photos/ransom"))?.version > round, "the overwrites have arrived");
  }
  for (const Key of [...Object.keys(good), "ransom"]) await s3.send(new DeleteObjectCommand({ Bucket: "photos", Key }));
  await caughtUp();
  await s3.send(new DeleteBucketCommand({ Bucket: "photos" }));
  for (const args of [
    ["mirror", "end", "photos"],
    ["purge", "/"],
    ["restore", "-r", "--at", before, "--delete", "/photos"],
  ])
    expect(await run(...args)).toMatchObject({ exit: 0 });
  for (const [key, text] of Object.entries(good)) expect(await textOf(copy, `/photos/${key}`)).toBe(text);
  expect(await client.head("/photos/ransom")).toBeUndefined();

  await copy.ok(["rm", "-r", "/photos/small", "/photos/dir"]);
  expect((await run("bucket", "rm", "photos")).stderr).toContain("qdfs purge /photos --versioned photos");
  expect(await run("purge", "/photos", "--versioned", "photos")).toMatchObject({ exit: 0 });
  expect(await run("bucket", "rm", "photos")).toMatchObject({ exit: 0 });
});
