/** What makes a bucket's rules bind all writers, and what is refused before anything changes. */
import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { requestedLock } from "../../../src/core/bucket-settings/binding.ts";
import { defaultSettings } from "../../../src/core/bucket-settings/settings.ts";
import { applyOptions, parseOptions } from "../../../src/frontends/buckets/bucket-options.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { checkOptions } from "../../../src/frontends/buckets/check-options.ts";
import { unboundRulesOf } from "../../../src/frontends/buckets/unbound-rules.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

const newCluster = () => new MemoryCluster({ n: 1, w: 1, r: 1, nodes: 1, partitions: 1, isOpen: true });
const DAY = { mode: "GOVERNANCE", days: 1 };
const BINDING = { ...DAY, bindsAll: true };

test.each([
  [undefined, DAY, true],
  [{}, DAY, true],
  [DAY, DAY, undefined],
  [DAY, { ...DAY, days: 2 }, true],
  [DAY, { ...DAY, mode: "COMPLIANCE" }, true],
  [BINDING, DAY, true],
  [BINDING, {}, undefined],
])("a request that changes the retention %j to %j binds all writers: %p", (before, asked, bindsAll) => {
  expect(requestedLock(before, asked)).toEqual({ ...asked, bindsAll });
});

test("--strict off exempts writers from the quota, but not from a retention that a user has set", async () => {
  const cluster = newCluster();
  const buckets = new Buckets(await cluster.client(), cluster.runtime);
  await cluster.until(buckets.create("work", "", true, { objectLock: BINDING, quotaBytes: 9 }));
  const unbound = async (strict: string) => {
    await cluster.until(applyOptions(buckets, "work", parseOptions({ strict }), ""));
    return unboundRulesOf({ ...(await cluster.until(buckets.readSettings("work"))), name: "work" });
  };
  expect(await unbound("on")).toEqual([]);
  expect(await unbound("off")).toMatchObject([{ what: expect.stringContaining("the quota of the bucket work") }]);
});

test("options are checked together", async () => {
  const cluster = newCluster();
  const client = await cluster.client();
  const check = (before: object, typed: object, keepMs?: number) =>
    cluster
      .until(checkOptions(client, "work", { ...defaultSettings(0), ...before }, { ...parseOptions(typed), keepMs }))
      .catch((error) => error.code);
  const keep = { forMs: 60_000, isOwn: true };
  expect(await check({ keep, versioned: [{ fromMs: 0 }] }, { trash: "off" }, 0)).toBe("InvalidBucketState");
  expect(await check({ keep }, { trash: "off" }, 0)).toBeUndefined();
  expect(await check({ hasNoTrash: true }, { public: "read" }, 60_000)).toBe("InvalidBucketState");
  expect(await check({ hasNoTrash: true }, { trash: "on" }, 60_000)).toBeUndefined();
  expect(await check({ objectLock: {} }, { versions: "off" })).toBe("InvalidBucketState");
  expect(await check({ publicAccessBlock: { blockPublicPolicy: true } }, { public: "read" })).toBe("AccessDenied");
});

test("a copy has the headers of its source, except for a public ACL", async () => {
  const cluster = newCluster();
  const client = await cluster.client();
  const headers = { "x-qdfs-public": "id", "cache-control": "no-cache" };
  await cluster.until(client.put("/work/public", Buffer.from("text"), { headers: () => headers }));
  await cluster.until(client.copy("/work/public", "/work/private"));
  expect((await cluster.until(client.head("/work/private")))?.headers).toEqual({ "cache-control": "no-cache" });
});
