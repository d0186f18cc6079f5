/**
 * A disaster drill with real servers and the commands of docs/operations/second-site.md. The test keeps a record of what the
 * mirror has confirmed, and compares each site with it. MIRROR_SEED chooses the writes and the attack.
 */
import { expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { S3 } from "@aws-sdk/client-s3";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { connect } from "../../../src/client/connect.ts";
import { Mirrors } from "../../../src/frontends/buckets/mirrors.ts";
import { storedVersions } from "../../../src/frontends/buckets/versions.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { md5 } from "../../frontends/s3/mock-bucket.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const SEED = Number(process.env.MIRROR_SEED ?? 1);
const BUCKETS = ["versioned", "plain"];
const KEYS = ["a b+ü", "dir/x", "dir/y", ...Array.from({ length: 9 }, (_, index) => `key-${index}`)];
const ROOT_KEY = { accessKey: "drill-root", secretKey: "drill-secret" };
/** The attack must reach the copy, so that only --keep protects it. */
const UNGUARDED = ["--max-delete", "100"];

const eachBucket = (work) => Promise.all(BUCKETS.map(work));

function s3Of(stack: AsyncDisposableStack, endpoint: string, { accessKey, secretKey }) {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  const s3 = new S3({ endpoint, region: "us-east-1", forcePathStyle: true, credentials, maxAttempts: 1 });
  return stack.adopt(s3, () => s3.destroy());
}

/** Starts `qdfs server`. */
async function openSite(outer: AsyncDisposableStack, data: string, { port = 0, flags = [], key = ROOT_KEY } = {}) {
  const stack = outer.use(new AsyncDisposableStack());
  const env = {
    PATH: process.env.PATH,
    HOME: stack.use(scratch()).path,
    MINIO_ROOT_USER: key.accessKey,
    MINIO_ROOT_PASSWORD: key.secretKey,
    AWS_ACCESS_KEY_ID: key.accessKey,
    AWS_SECRET_ACCESS_KEY: key.secretKey,
  };
  const spawn = (...args: string[]) => {
    const child = Bun.spawn([builtBinary(), ...args], { env, stdout: "pipe", stderr: "pipe" });
    endWithThisProcess(child);
    stack.defer(async () => {
      child.kill("SIGTERM");
      await child.exited;
    });
    return child;
  };
  const run = async (...args: string[]) => {
    const child = spawn(...args);
    const [exit, ...said] = await Promise.all([child.exited, child.stdout.text(), child.stderr.text()]);
    return { exit, said: said.join("") };
  };
  const usual = ["--address", `127.0.0.1:${port}`, "--port=0", "--gateways=1", "--no-console", "--json"];
  const ready = await stack.use(spawnServer([builtBinary(), "server", data, ...usual, ...flags], { env })).ready;
  env.QDFS_SUPERNODE = ready.supernode;
  const client = stack.adopt(await connect({ addresses: [ready.supernode], cacheDir: null }), (opened) => opened.close());
  const mirrors = new Mirrors(client, realRuntime("quiet"));
  const site = {
    endpoint: ready.s3.endpoint,
    s3: s3Of(stack, ready.s3.endpoint, key),
    client,
    mirrors,
    run,
    stop: () => stack.disposeAsync(),
    async ok(...args: string[]) {
      const { exit, said } = await run(...args);
      expect(exit, `${args.join(" ")}: ${said}`).toBe(0);
    },
    async caughtUp() {
      const nowMs = Date.now();
      await eachBucket((bucket) =>
        until(async () => (await mirrors.status(bucket))?.completeAtMs > nowMs, `${bucket} is complete`),
      );
    },
    async follow({ endpoint }, ...more: string[]) {
      const exits = BUCKETS.map((bucket) => run("mirror", `${endpoint}/${bucket}`, ...more));
      expect(await Promise.race([site.caughtUp(), ...exits])).toBeUndefined();
      await eachBucket((bucket) => site.ok("mirror", "verify", bucket));
    },
    end: () => eachBucket((bucket) => site.ok("mirror", "end", bucket)),
  };
  return site;
}

/** Writes to a site, and records what every site must have afterwards. */
class Writer {
  /** The MD5 of each current object, by `BUCKET/KEY`. */
  current = {};
  /** The versions whose IDs the writer was given. */
  versions = [];
  readonly #paths = new Set();
  readonly #random = seededRandom(SEED);

  async createBuckets({ s3 }) {
    await eachBucket((Bucket) => s3.createBucket({ Bucket }));
    await s3.putBucketVersioning({ Bucket: "versioned", VersioningConfiguration: { Status: "Enabled" } });
  }

  shuffledKeys() {
    const ranks = new Map(KEYS.map((key) => [key, this.#random.unit()]));
    return KEYS.toSorted((a, b) => ranks.get(a) - ranks.get(b));
  }

  async put({ s3 }, Key: string) {
    for (const Bucket of BUCKETS) {
      const Body = this.#random.hex(16).repeat(this.#random.unit() < 0.1 ? 10_000 : 1);
      const { VersionId } = await s3.putObject({ Bucket, Key, Body });
      if (Bucket === "versioned") this.versions.push({ Bucket, Key, VersionId, etag: md5(Body) });
      this.current[`${Bucket}/${Key}`] = md5(Body);
      this.#paths.add(`/${Bucket}/${Key}`);
    }
  }

  async remove({ s3 }, Key: string) {
    await eachBucket((Bucket) => s3.deleteObject({ Bucket, Key }));
    for (const bucket of BUCKETS) delete this.current[`${bucket}/${Key}`];
  }

  /** Deletes one key, and writes `count` others, in each bucket. */
  async work(site, count: number) {
    const [deleted, ...others] = this.shuffledKeys();
    await this.remove(site, deleted);
    for (const key of others.slice(0, count)) await this.put(site, key);
  }

  /** How many versions with content a site stores, including those that S3 does not show. */
  async countStored(site) {
    const all = await Promise.all([...this.#paths].map((path) => Array.fromAsync(storedVersions(site, path))));
    return all.flat().filter(({ tombstone }) => !tombstone).length;
  }

  async check({ s3 }) {
    const read = async (object) => md5(await (await s3.getObject(object)).Body.transformToString());
    const found = {};
    for (const Bucket of BUCKETS)
      for (const { Key } of (await s3.listObjectsV2({ Bucket })).Contents ?? [])
        found[`${Bucket}/${Key}`] = await read({ Bucket, Key });
    expect(found).toEqual(this.current);
    for (const { etag, ...version } of this.versions) expect(await read(version), JSON.stringify(version)).toBe(etag);
  }
}

/** Deletes, renames and overwrites objects. Returns the function that fails over to the copy, and undoes the attack there. */
async function attack(writer: Writer, home, copy, overwrites: number) {
  await copy.caughtUp();
  const [confirmed, at] = [{ ...writer.current }, new Date().toISOString()];
  await Bun.sleep(2);
  const [overwritten, purged, ...others] = writer.shuffledKeys().filter((key) => `plain/${key}` in confirmed);
  const { Versions } = await home.s3.listObjectVersions({ Bucket: "versioned", Prefix: purged });
  await writer.remove(home, purged);
  for (const { Key, VersionId } of Versions) await home.s3.deleteObject({ Bucket: "versioned", Key, VersionId });
  for (const key of others.slice(0, 3)) await writer.put(home, `${key}.locked`);
  for (const key of others.slice(0, 6)) await writer.remove(home, key);
  for (let count = 0; count < overwrites; count += 1) {
    await writer.put(home, overwritten);
    // Without versioning, the copy receives only the overwrites that it has time to see.
    const hasArrived = async () =>
      (await copy.s3.headObject({ Bucket: "plain", Key: overwritten })).ETag.includes(writer.current[`plain/${overwritten}`]);
    await until(hasArrived, "the overwrite has arrived");
  }
  await copy.caughtUp();
  await writer.check(copy);
  return async () => {
    await copy.end();
    await eachBucket((bucket) => copy.ok("restore", "-r", "--at", at, "--delete", `/${bucket}`));
    writer.current = confirmed;
    await writer.check(copy);
  };
}

/** Moves the writers from the copy to `home`, and lets the copy follow again. */
async function failBack(writer: Writer, home, copy) {
  await writer.work(copy, 4);
  await home.follow(copy, ...UNGUARDED);
  const loop = await copy.run("mirror", `${home.endpoint}/plain`, "--accept");
  expect(loop).toEqual({ exit: 4, said: expect.stringContaining("is a copy of the bucket plain") });
  await home.end();
  await writer.check(home);
  await expectOnlyNewCopied(writer, home, copy, UNGUARDED);
}

async function expectOnlyNewCopied(writer: Writer, home, copy, flags: readonly string[]) {
  const before = await writer.countStored(copy);
  await writer.work(home, 5);
  await copy.follow(home, ...flags);
  await writer.check(copy);
  expect((await writer.countStored(copy)) - before).toBe(5 * BUCKETS.length);
}

test.if(LONG)(
  `a copy survives an attack, a rollback and the loss of its source, and fails back (MIRROR_SEED=${SEED})`,
  async () => {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(scratch());
    const open = (name: string, options = {}) => openSite(stack, join(path, name), options);
    const writer = new Writer();
    let [home, copy] = await Promise.all([open("home"), open("copy")]);
    await writer.createBuckets(home);
    await writer.work(home, KEYS.length);
    await home.stop();
    cpSync(join(path, "home"), join(path, "snapshot"), { recursive: true });
    home = await open("home");
    await copy.follow(home, ...UNGUARDED);
    for (let round = 0; round < 3; round += 1) await writer.work(home, 6);
    const failOver = await attack(writer, home, copy, 50);

    await home.stop();
    home = await open("snapshot", { port: new URL(home.endpoint).port, flags: ["--restored"] });
    await eachBucket((bucket) =>
      until(async () => (await copy.mirrors.status(bucket)).state === "stopped", `${bucket} has stopped`),
    );
    await writer.check(copy);
    await home.stop();
    await failOver();
    home = await open("new");
    await failBack(writer, home, copy);

    // The second time, the attacked site survives, and gets back only what it lacks.
    await (await attack(writer, home, copy, 2))();
    await failBack(writer, home, copy);
  },
);

test.if(LONG)("a mirror stores nothing twice after its source has moved from MinIO to qdfs", async () => {
  await using stack = new AsyncDisposableStack();
  const volume = stack.use(scratch()).path;
  const running = stack.use(new AsyncDisposableStack());
  const minio = running.use(await startMinio(volume));
  const old = { endpoint: minio.endpoint, s3: s3Of(stack, minio.endpoint, minio) };
  const copy = await openSite(stack, stack.use(scratch()).path, { key: minio });
  const writer = new Writer();
  await writer.createBuckets(old);
  for (let round = 0; round < 3; round += 1) await writer.work(old, 8);
  await copy.follow(old);
  await running.disposeAsync();
  const home = await openSite(stack, join(volume, "drive"), { key: minio });
  await expectOnlyNewCopied(writer, home, copy, ["--accept"]);
});
