/** A bucket exceeds its quota by at most the uploads under way. All times are simulated. */
import { expect, spyOn, test } from "bun:test";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ObjectWrite, WRITE_RULES } from "../../../src/frontends/buckets/object-writes.ts";
import { withBucketRules } from "../../../src/frontends/buckets/rule-guard.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

test.each([
  [1, 1],
  [1, 4],
  [3, 1],
  [3, 4],
])("three gateways keep a quota with %d DataNodes and %d uploads at a time", async (n, uploads) => {
  const cluster = new MemoryCluster({ n, w: Math.min(n, 2), r: Math.min(n, 2), nodes: n });
  const client = await cluster.client();
  const gateways = [1, 2, 3].map(() => ({ client, buckets: new Buckets(client, cluster.runtime) }));
  await cluster.until(gateways[0].buckets.create("small", "", false, { quotaBytes: 10 }));
  let [sent, stored] = [0, 0];
  const fill = async () => {
    while (sent < 40) {
      const path = `/small/${sent++}`;
      await (await ObjectWrite.begin(gateways[sent % 3], WRITE_RULES.s3, path)).requireRoom(1);
      await client.put(path, Buffer.alloc(1));
      stored += 1;
    }
  };
  const codes = await cluster.until(Promise.all(Array.from({ length: uploads }, () => fill().catch(({ code }) => code))));
  expect(codes).toEqual(Array(uploads).fill("QuotaExceeded"));
  expect(stored).toBeWithin(10, 10 + uploads);

  for (let index = 0; index < 5; index++) await cluster.until(client.remove(`/small/${index}`));
  await cluster.until(fill().catch(() => {}));
  expect(stored).toBe(15);
});

test("the parallel writes of one client fill a strict quota exactly, and can all be overwritten", async () => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1 });
  const plain = await cluster.client();
  await cluster.until(plain.put(bucketName("/small"), Buffer.from(JSON.stringify({ quotaBytes: 10 }))));
  const client = withBucketRules(plain, cluster.runtime);
  const storedOf = async (paths: string[]) => {
    const results = await cluster.until(Promise.allSettled(paths.map((path) => client.put(path, Buffer.alloc(1)))));
    for (const result of results) if (result.status === "rejected") expect(result.reason.code).toBe("STORAGE_FULL");
    return paths.filter((_, index) => results[index].status === "fulfilled");
  };
  const stored = await storedOf(Array.from({ length: 40 }, (_, index) => `/small/${index}`));
  expect(stored).toHaveLength(10);
  expect(await storedOf(stored)).toEqual(stored);
});

test("a full bucket whose size is slow or unavailable does not count as empty", async () => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1 });
  const plain = await cluster.client();
  await cluster.until(new Buckets(plain, cluster.runtime).create("small", "", false, { quotaBytes: 10 }));
  await cluster.until(plain.put("/small/a", Buffer.alloc(10)));
  const refusals = () => {
    const gateway = { client: plain, buckets: new Buckets(plain, cluster.runtime) };
    const writes = [
      withBucketRules(plain, cluster.runtime).put("/small/b", Buffer.alloc(1)),
      ObjectWrite.begin(gateway, WRITE_RULES.s3, "/small/b").then((write) => write.requireRoom(1)),
    ];
    return cluster.until(Promise.all(writes.map((write) => write.catch(({ code }) => code))));
  };
  const usage = plain.usage.bind(plain);
  using counting = spyOn(plain, "usage");
  counting.mockImplementation((...args) => sleep(cluster.runtime.timers, 3_000).then(() => usage(...args)));
  expect(await refusals()).toEqual(["STORAGE_FULL", "QuotaExceeded"]);
  counting.mockRejectedValue(new QdfsError("CLUSTER_UNREACHABLE", "no SuperNode answers. Writes do not need one"));
  expect(await refusals()).toEqual(["CLUSTER_UNREACHABLE", "CLUSTER_UNREACHABLE"]);
  const refused = withBucketRules(plain, cluster.runtime).put("/small/b", Buffer.alloc(1));
  expect(await cluster.until(refused.catch(({ message }) => message))).toEndWith("no SuperNode can be asked for it");
});

test("while a bucket's settings lack a quorum, a new writer goes by what one replica has", async () => {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1 });
  const plain = await cluster.client();
  await cluster.until(new Buckets(plain, cluster.runtime).create("small", "", false, { quotaBytes: 10 }));
  const read = plain.read.bind(plain);
  using _ = spyOn(plain, "read").mockImplementation(async (path, options) => {
    if (options?.consistency !== "eventual") throw new QdfsError("QUORUM_UNAVAILABLE", "too few replicas answer");
    return await read(path, options);
  });
  const put = (path: string) => cluster.until(withBucketRules(plain, cluster.runtime).put(path, Buffer.alloc(1)));
  expect(await put("/free/a")).toMatchObject({ version: 1, warnings: [{ rule: "unreadableSettings" }] });
  expect(await put("/small/a").catch(({ code }) => code)).toBe("QUORUM_UNAVAILABLE");
});
