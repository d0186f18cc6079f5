/** What a restore makes of the histories that S3 clients leave behind. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Moment } from "../../../src/cli/locations/moment.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { storedId } from "../../../src/frontends/buckets/versions.ts";
import type { PastStore } from "../../../src/frontends/past/coverage.ts";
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

test("outside a window, a copy is deleted only if its original is known", async () => {
  for (const name of ["purged", "trashed", "unchanged"]) await put(`/plain/c/${name}`);
  const atMs = await moment();
  await put("/plain/c/temporary");
  for (const name of ["purged", "trashed", "unchanged", "temporary"]) await copy(`/plain/c/${name}`, `/plain/c/of-${name}`);
  await copy("/plain/c/purged", "/kept/c/inside");
  for (const name of ["copied-parts", "sent-parts"]) {
    const [path, uploadId] = [`/plain/c/${name}`, await world.beginUpload("plain", `c/${name}`)];
    const query = { uploadId, partNumber: "1" };
    const text = name === "sent-parts" ? "new" : "/plain/c/purged";
    await (name === "sent-parts" ? must("PUT", path, { query, body: text }) : copy(text, path, query));
    const part = `<Part><PartNumber>1</PartNumber><ETag>${Bun.MD5.hash(text, "hex")}</ETag></Part>`;
    await must("POST", path, { query: { uploadId }, body: `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>` });
  }
  await must("DELETE", "/plain/c/purged");
  await store.client.purge("/plain/c", { trash: true });
  for (const name of ["trashed", "temporary"]) await must("DELETE", `/plain/c/${name}`);
  expect((await planOf("/plain/c", atMs)).fates).toEqual({
    "of-purged": "spared",
    "copied-parts": "spared",
    "of-trashed": "deleted",
    "of-unchanged": "deleted",
    "of-temporary": "deleted",
    "sent-parts": "deleted",
  });
  expect((await planOf("/kept/c", atMs)).fates).toEqual({ inside: "deleted" });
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
  const then = new Moment(client, runtime, { notice() {}, warning() {} }, new Date(atMs).toISOString(), await client.clocks());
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
