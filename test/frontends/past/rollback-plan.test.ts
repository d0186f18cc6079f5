/** What a restore makes of the histories that S3 clients leave behind. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Moment } from "../../../src/cli/locations/moment.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { storedId } from "../../../src/frontends/buckets/versions.ts";
import { lossIn, type PastStore } from "../../../src/frontends/past/coverage.ts";
import { reverse } from "../../../src/frontends/past/old-version.ts";
import { RollbackPlan } from "../../../src/frontends/past/rollback-plan.ts";
import { ClusterSide } from "../../../src/host/sync/cluster-side.ts";
import { until } from "../../support/patience.ts";
import { World } from "../s3/authorization/world.ts";

let world: World;
let store: PastStore;

const must = (method: string, path: string, more = {}) => world.must(world.keys.root, { method, path, ...more });
const put = (path: string, body = path) => must("PUT", path, { body });
const copy = (from: string, to: string, query = {}) => must("PUT", to, { headers: { "x-amz-copy-source": from }, query });

async function erase(path: string): Promise<void> {
  for (const version of await store.client.versions(path)) await store.client.removeVersion(path, storedId(version));
}

/** A time after all earlier writes, and before all later ones. */
async function moment(): Promise<number> {
  const { fastestMs } = await store.client.clocks();
  await until(async () => (await store.client.clocks()).slowestMs > fastestMs + 50);
  return fastestMs;
}

async function planOf(directory: string, atMs: number) {
  const plan = new RollbackPlan(store, directory, atMs, await store.client.clocks());
  const steps = await Array.fromAsync(plan.steps());
  const fates = (await plan.newFiles()).map(({ path, risk }) => [path.slice(directory.length + 1), risk ? "spared" : "deleted"]);
  return { steps, fates: Object.fromEntries(fates) };
}

beforeAll(async () => {
  world = await World.start();
  const [client, runtime] = [world.served.client, realRuntime("quiet")];
  store = { client, runtime, buckets: new Buckets(client, runtime) };
  await store.buckets.create("kept", "", false, { keep: { forMs: DAY_MS, sinceMs: Date.now(), isOwn: true } });
  await store.buckets.create("plain", "");
});
afterAll(() => world.close());

test("once a file of that time has been purged, the past is not whole, and new files may be its only copies", async () => {
  await store.buckets.create("other", "");
  for (const name of ["purged", "trashed", "earlier"]) await put(`/plain/c/${name}`);
  await must("DELETE", "/plain/c/earlier");
  const atMs = await moment();
  const lossAt = async (directory: string, ms = atMs) => (await lossIn(store, directory, ms, await store.client.clocks()))?.code;
  await store.client.purge("/plain/c/earlier", { trash: true });
  for (const name of ["purged", "trashed"]) {
    await copy(`/plain/c/${name}`, `/plain/c/of-${name}`);
    await must("DELETE", `/plain/c/${name}`);
  }
  await copy("/plain/c/of-purged", "/kept/c/inside");
  expect(await lossAt("/plain/c")).toBeUndefined();
  expect((await planOf("/plain/c", atMs)).fates).toEqual({ "of-purged": "deleted", "of-trashed": "deleted" });

  await store.client.purge("/plain/c/purged", { trash: true });
  expect(await Promise.all(["/plain/c", "/", "/other", "/kept"].map((one) => lossAt(one)))).toEqual([
    "INCOMPLETE",
    "INCOMPLETE",
    undefined,
    undefined,
  ]);
  expect((await planOf("/plain/c", atMs)).fates).toEqual({ "of-purged": "spared", "of-trashed": "deleted" });
  expect((await planOf("/kept/c", atMs)).fates).toEqual({ inside: "deleted" });
  expect(await lossAt("/plain/c", await moment())).toBeUndefined();
  // Nothing is known of the time before the SuperNode began its list.
  expect(await lossAt("/other", atMs - DAY_MS)).toBe("INCOMPLETE");
});

test.each([
  ["its only version is discarded", erase],
  [
    "its name is used again at once",
    async (path: string) => {
      await store.client.remove(path);
      await store.client.purge(path, { trash: true });
      await put(path);
    },
  ],
])("the loss of a file is recorded if %s", async (_, lose) => {
  await put("/plain/lost/a");
  // The record covers the files that a SuperNode has heard of, and a listing waits for that.
  await Array.fromAsync(store.client.list("/plain/lost"));
  const atMs = await moment();
  await lose("/plain/lost/a");
  expect(await lossIn(store, "/plain/lost", atMs, await store.client.clocks())).toMatchObject({ code: "INCOMPLETE" });
  await store.client.purge("/plain/lost", { trash: true });
});

test.each([
  ["kept", 0],
  ["plain", 1],
])("a name that is used again after all its versions were discarded: %s reports %d losses", async (bucket, losses) => {
  const directory = `/${bucket}/again`;
  for (const name of ["a", "b"]) await put(`${directory}/${name}`);
  await erase(`${directory}/a`);
  const atMs = await moment();
  await put(`${directory}/a`);
  const { steps, fates } = await planOf(directory, atMs);
  expect([steps.length, fates.a]).toEqual([losses, losses ? undefined : "deleted"]);
  const { client, runtime } = store;
  const then = new Moment(client, runtime, { notice() {}, failLater() {} }, new Date(atMs).toISOString(), await client.clocks());
  const failed: string[] = [];
  await Array.fromAsync(new ClusterSide(client, directory, { moment: then }).items((path) => failed.push(path)));
  expect(failed.length).toBe(losses);
});

test("a version is restored, also from the archive, unless the file was written after the plan", async () => {
  for (const name of ["archived", "busy"]) await put(`/kept/r/${name}`, "old");
  const atMs = await moment();
  for (const name of [...Array(23).fill("archived"), "busy"]) await put(`/kept/r/${name}`, "bad");
  await must("DELETE", "/kept/r/archived");
  const { steps } = await planOf("/kept/r", atMs);
  await put("/kept/r/busy", "meanwhile");
  await Promise.allSettled(steps.map((step) => reverse(store.client, step, "")));
  expect([(await must("GET", "/kept/r/archived")).text, (await must("GET", "/kept/r/busy")).text]).toEqual(["old", "meanwhile"]);
});
