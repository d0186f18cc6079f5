/** Puts that race with the deletion of their bucket, in seeded interleavings and with crashes. All times are simulated. */
import { expect, test } from "bun:test";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ObjectWrite, WRITE_RULES } from "../../../src/frontends/buckets/object-writes.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

const REQUESTS = ["read", "put", "remove", "names", "makeDirectory"];
const outcome = (work: Promise<unknown>) => work.then(() => "done").catch((error) => error.code ?? Promise.reject(error));

/** The bucket `data` with object lock. */
async function start(seed = 1) {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1, partitions: LONG ? 64 : 2 }, seed);
  const direct = await cluster.client();
  /** `before` runs ahead of each request of this gateway. */
  const gateway = (before = async (_call: string, _name: string) => {}) => {
    const get = (_, key) => {
      if (REQUESTS.includes(key)) return (...request) => before(key, request[0]).then(() => direct[key](...request));
      return typeof direct[key] === "function" ? direct[key].bind(direct) : direct[key];
    };
    const client = new Proxy(direct, { get });
    return { client, buckets: new Buckets(client, cluster.runtime) };
  };
  const { buckets } = gateway();
  await cluster.until(buckets.create("data", "", true, { objectLock: { mode: "COMPLIANCE", days: 1 } }));
  const wait = (ms: number) => sleep(cluster.runtime.timers, ms);
  const put = async (store, path: string, uploadMs = 0) => {
    const write = await ObjectWrite.begin(store, WRITE_RULES.s3, path);
    expect(write.settings.objectLock?.mode).toBe("COMPLIANCE");
    async function* body() {
      await wait(uploadMs);
      yield Buffer.alloc(1);
    }
    const headers = await write.retentionHeaders();
    await write.confirm(await store.client.put(path, await write.withinQuota(body(), 1), { headers: () => headers }));
  };
  const modes = async () => (await cluster.until(buckets.list())).map(({ objectLock }) => objectLock?.mode ?? "none");
  return { cluster, gateway, wait, put, modes };
}

test("a listing of names reads no settings, and shows at once what another gateway has created or deleted", async () => {
  const { cluster, gateway } = await start();
  const reads: string[] = [];
  const { buckets } = gateway(async (call, name) => void (call === "read" && reads.push(name)));
  const other = gateway().buckets;
  const listed = () => cluster.until(buckets.list({ namesOnly: true }));
  expect(await listed()).toEqual(await listed());
  expect(reads).toEqual([]);
  expect(await cluster.until(buckets.settings("new"))).toBeUndefined();
  await cluster.until(other.create("new", "", false, { createdAtMs: 5 }));
  expect(await listed()).toMatchObject([{ name: "data" }, { name: "new", createdAtMs: 5 }]);
  const removal = other.remove("new", "");
  cluster.runtime.advance(900);
  await listed();
  await cluster.until(removal);
  expect(await listed()).toMatchObject([{ name: "data" }]);
});

test("either the deletion fails or all racing puts do, and the settings stay until then", async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= (LONG ? 200 : 12); seed++) {
    const { cluster, gateway, wait, put, modes } = await start(seed);
    let draws = 0;
    const below = (limit: number) => Number(BigInt(Bun.hash(`${seed}/${draws++}`)) % BigInt(limit));
    const slow = () => gateway(() => wait(below(100)));
    const puts = [1, 2].map((key) => wait(below(3_000)).then(() => put(slow(), `/data/${key}`, below(2_000))));
    const removal = wait(500).then(() => slow().buckets.remove("data", ""));
    const [removed, ...stored] = await cluster.until(Promise.all([removal, ...puts].map(outcome)));
    const [each, left] = removed === "done" ? ["NoSuchBucket", []] : ["done", ["COMPLIANCE"]];
    expect([seed, stored, await modes()]).toEqual([seed, [each, each], left]);
    seen.add(removed);
  }
  expect([...seen].sort()).toEqual(["BucketNotEmpty", "done"]);
});

test.each(["put bucket /data", "remove /data/", "remove bucket /data"])("a crash before `%s` loses no settings", async (step) => {
  for (const next of ["put", "create", "remove"]) {
    const { cluster, gateway, wait, put, modes } = await start();
    const crashing = gateway(async (call, name) => (`${call} ${name}` === step ? await new Promise<void>(() => {}) : undefined));
    void crashing.buckets.remove("data", "");
    await cluster.until(wait(6_000));
    const work = next === "put" ? put(gateway(), "/data/a") : gateway().buckets[next]("data", "");
    expect(await cluster.until(outcome(work))).toBe(next === "create" ? "BucketAlreadyOwnedByYou" : "done");
    expect(await modes()).toEqual(next === "remove" ? [] : ["COMPLIANCE"]);
  }
});

test("two deletions succeed together, and a writer that may not change settings waits for them", async () => {
  const { cluster, gateway, wait, put, modes } = await start();
  const limited = gateway(async (call, name) => {
    if (call === "put" && name === "bucket /data") throw new QdfsError("ACCESS_DENIED", "only files may be changed");
  });
  const work = [...[1, 2].map(() => gateway().buckets.remove("data", "")), wait(500).then(() => put(limited, "/data/a"))];
  expect(await cluster.until(Promise.all(work.map(outcome)))).toEqual(["done", "done", "NoSuchBucket"]);
  expect(await modes()).toEqual([]);
});
