/** A bucket exceeds its quota by at most the uploads under way. All times are simulated. */
import { expect, test } from "bun:test";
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
