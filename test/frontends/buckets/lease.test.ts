/**
 * The lease in a format that stores the time of each renewal. test/frontends/s3/webhook-lease.test.ts covers one that does not.
 */
import { expect, test } from "bun:test";
import * as v from "valibot";
import { LEASE_TIMEOUT_MS, Lease } from "../../../src/frontends/buckets/lease.ts";
import { json, StoredValue } from "../../../src/frontends/buckets/stored-value.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";

const CODEC = {
  holderOf: ({ holder }) => holder,
  withHolder: (value, holder, atMs) => ({ ...value, holder, atMs }),
  renewedAtMs: ({ atMs }) => atMs,
};

async function heldByAnother(renewedAgoMs: number) {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, partitions: 4 });
  const register = new StoredValue(await cluster.client(), "/lease", json(v.any(), "the lease"));
  const change = (fields) => cluster.until(register.update((before) => ({ ...before, ...fields })));
  await change({ holder: "another", atMs: cluster.runtime.clock.wallMs() - renewedAgoMs });
  const lease = new Lease(cluster.runtime, register, CODEC, {});
  const acquires = async () =>
    lease.isHeldIn(await cluster.until(lease.read().then((found) => lease.tryAcquire(found, found.value))));
  return { cluster, lease, change, acquires };
}

test("a lease expires although its holder's clock was ahead, and an operator's change does not renew it", async () => {
  const { cluster, change, acquires } = await heldByAnother(-3_600_000);
  expect(await acquires()).toBe(false);
  cluster.runtime.advance(LEASE_TIMEOUT_MS - 1_000);
  await change({ setting: 1 });
  expect(await acquires()).toBe(false);
  cluster.runtime.advance(1_000);
  expect(await acquires()).toBe(true);
});

test("an expired lease is acquired at once, a renewal keeps other fields, and a former holder stores nothing", async () => {
  const { cluster, lease, change, acquires } = await heldByAnother(LEASE_TIMEOUT_MS);
  expect(await acquires()).toBe(true);
  await change({ setting: 1 });
  expect(await cluster.until(lease.renew({ position: 7 }))).toMatchObject({ setting: 1, position: 7 });
  const taken = await change({ holder: "another" });
  expect(await cluster.until(lease.renew({ position: 8 }))).toBeUndefined();
  await cluster.until(lease.release({ position: 9 }));
  expect((await cluster.until(lease.read())).value).toEqual(taken);
});
