/** What lifecycle rules, and the end of `--keep`, must leave. */

import { expect, spyOn, test } from "bun:test";
import { partName } from "../../../src/core/base/register-name.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { RateLimit } from "../../../src/core/workers/rate-limit.ts";
import { Coordinator } from "../../../src/datanode/coordinator/coordinator.ts";
import { codeFrom } from "../../support/refusal.ts";
import { collectingCluster, interrupt, MINUTE_MS, SMALL, VERSIONED } from "./collecting-cluster.ts";

/** The day of a rule ends at the midnight after it. */
const RULE_DAY_MS = 2 * DAY_MS;
const EVERYTHING = { expireAfterMs: DAY_MS, discardAfterMs: DAY_MS, abortAfterMs: DAY_MS };
const withRules = (...rules) => ({
  ...VERSIONED,
  lifecycle: rules.map((rule, index) => ({ id: `rule-${index}`, prefix: "", tags: {}, ...rule })),
});

/** `runAfter` skips time, and then applies the rules. */
async function bucketWith(settings: object) {
  const store = await collectingCluster({ isOpen: true });
  await store.until(store.set("/b", settings));
  const runAfter = (spanMs: number) => {
    store.skip(spanMs);
    return store.run("lifecycle");
  };
  return { ...store, runAfter };
}

test("a rule leaves young files, versions, delete markers and uploads", async () => {
  const { client, until, put, runAfter, versions } = await bucketWith(withRules(EVERYTHING));
  await until(Promise.all([put("/b/f", 2), client.remove("/b/marker", { always: true })]));
  const upload = await until(client.uploads.begin("/b/f", {}, ""));
  await runAfter(DAY_MS - MINUTE_MS);
  expect(await versions("/b/f", "/b/marker")).toEqual([[2, 1], [1]]);
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBeUndefined();
  await runAfter(DAY_MS);
  expect(await versions("/b/f", "/b/marker")).toEqual([[3, 2], []]);
});

test("a rule leaves the files, versions and delete markers outside its prefix", async () => {
  const { client, until, put, runAfter, versions } = await bucketWith(
    // Without the second rule, the other files would not even be examined.
    withRules({ ...EVERYTHING, expireMarkers: true, prefix: "tmp/" }, { abortAfterMs: DAY_MS }),
  );
  await until(Promise.all([put("/b/tmp/f", 2), put("/b/f", 2), client.remove("/b/marker", { always: true })]));
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/tmp/f", "/b/f", "/b/marker")).toEqual([[3, 2], [2, 1], [1]]);
});

test("a rule that expires all files leaves uploads and the bucket's own directory", async () => {
  const { client, until, put, runAfter, versions } = await bucketWith(withRules({ expireAfterMs: DAY_MS }));
  await until(client.makeDirectory("/b").then(() => put("/b/f")));
  const upload = await until(client.uploads.begin("/b/f", {}, ""));
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/f", "/b/")).toEqual([[2, 1], [1]]);
  expect(await until(codeFrom(client.uploads.attributes(upload)))).toBeUndefined();
});

test("no rule applies to a left-out object of which only some versions have been fetched", async () => {
  const { cluster, until, put, runAfter } = await bucketWith(withRules(EVERYTHING));
  await until(put("/b/f", 2));
  const { store } = cluster.disk(1);
  const stored = store.register("/b/f");
  const marked = { ...stored, head: headCodec.encode({ ...headCodec.decode(stored.head), leftOut: "some" }) };
  const register = store.register.bind(store);
  using _ = spyOn(store, "register").mockImplementation((path) => (path === "/b/f" ? marked : register(path)));
  using discard = spyOn(Coordinator.prototype, "discardOld").mockResolvedValue("not-due");
  await runAfter(RULE_DAY_MS);
  expect(discard).not.toHaveBeenCalled();
});

test("a part that is sent again after a rule has found it expired stays", async () => {
  const { until, put, runAfter } = await bucketWith(withRules(EVERYTHING));
  const send = () => put(partName("/b/f", "0".repeat(16), 1));
  await until(send());
  using remove = interrupt(Coordinator, "remove", send);
  await runAfter(RULE_DAY_MS);
  expect(await remove.mock.results[0].value).toBe(false);
});

test("a delete marker stays while only an archived version is behind it", async () => {
  const { client, until, putAndDelete, runAfter, versions } = await bucketWith(withRules({ expireMarkers: true }));
  await until(client.put("/b/f", SMALL, { headers: () => ({ [LOCK.HOLD]: "ON" }) }));
  await until(putAndDelete("/b/f", 30));
  await until(client.purge("/b", { trash: true, versioned: ["/b"] }));
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/f")).toEqual([[32, 1]]);
});

test.each([
  ["spend", RateLimit],
  ["discardOld", Coordinator],
])("an expired version that is current again just before %s stays", async (method, type) => {
  const { client, until, put, skip, run, versions } = await bucketWith(withRules({ discardAfterMs: DAY_MS }));
  await until(put("/b/f"));
  const { version, random } = await until(client.put("/b/f", SMALL));
  skip(RULE_DAY_MS);
  using _ = interrupt(type, method, () => client.removeVersion("/b/f", { version, random }));
  await run("lifecycle");
  expect(await versions("/b/f")).toEqual([[1]]);
});

test("--keep holds replaced and deleted versions for its whole time", async () => {
  const { until, put, putAndDelete, runAfter, versions } = await bucketWith({ keep: { forMs: 30 * DAY_MS, isOwn: true } });
  await until(Promise.all([put("/b/f", 2), putAndDelete("/b/deleted")]));
  await runAfter(30 * DAY_MS - MINUTE_MS);
  expect(await versions("/b/f", "/b/deleted")).toEqual([
    [2, 1],
    [2, 1],
  ]);
  await runAfter(DAY_MS);
  expect(await versions("/b/f", "/b/deleted")).toEqual([[2], []]);
});

test("after the --keep of a mirror, the cluster's retention still applies", async () => {
  const { until, put, putAndDelete, runAfter, versions } = await bucketWith({ keep: { forMs: DAY_MS } });
  await until(Promise.all([put("/b/f", 6), put("/b/single"), putAndDelete("/b/deleted")]));
  await runAfter(6 * DAY_MS);
  expect(await versions("/b/deleted")).toEqual([[2, 1]]);
  await runAfter(2 * DAY_MS);
  expect(await versions("/b/f", "/b/single", "/b/deleted")).toEqual([[6, 5, 4, 3], [1], []]);
});

test("the end of --keep leaves what was written before versioning was suspended", async () => {
  const { cluster, client, until, put, set, runAfter, versions } = await bucketWith(VERSIONED);
  await until(Promise.all([put("/b/f", 2), client.remove("/b/marker", { always: true })]));
  const versioned = [{ fromMs: 0, toMs: cluster.runtime.clock.wallMs() + 1 }];
  await until(set("/b", { versioned, keep: { forMs: DAY_MS, isOwn: true } }));
  await until(put("/b/later", 2));
  await runAfter(8 * DAY_MS);
  expect(await versions("/b/f", "/b/marker", "/b/later")).toEqual([[2, 1], [1], [2]]);
});

test("a file that is written after a mirror has ended is left to the tombstone collector, which watches it first", async () => {
  const { until, putAndDelete, runAfter, versions } = await bucketWith({ keep: { forMs: DAY_MS, endedAtMs: 1 } });
  await until(putAndDelete("/b/f"));
  await runAfter(8 * DAY_MS);
  expect(await versions("/b/f")).toEqual([[2, 1]]);
});

test("a rule finishes a key that is written before each of its deletions", async () => {
  const { until, put, runAfter, versions } = await bucketWith(withRules({ discardAfterMs: DAY_MS }));
  await until(put("/b/f", 4));
  const { discardOld } = Coordinator.prototype;
  using _ = spyOn(Coordinator.prototype, "discardOld").mockImplementation(async function (...parameters) {
    await put("/b/f");
    return await discardOld.apply(this, parameters);
  });
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/f")).toEqual([[7, 6, 5, 4]]);
});

test("an expired version stays if it becomes current and is replaced again", async () => {
  const { client, until, put, runAfter, versions } = await bucketWith(withRules({ discardAfterMs: DAY_MS }));
  await until(put("/b/f"));
  const { version, random } = await until(client.put("/b/f", SMALL));
  using _ = interrupt(Coordinator, "discardOld", () => client.removeVersion("/b/f", { version, random }).then(() => put("/b/f")));
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/f")).toEqual([[3, 1]]);
});

test("a refused version is tried again in the next round", async () => {
  const { until, put, runAfter, versions } = await bucketWith(withRules({ discardAfterMs: DAY_MS }));
  await until(put("/b/f", 2));
  using _ = spyOn(Coordinator.prototype, "mutate").mockResolvedValueOnce({ outcome: { refusal: "BAD_USAGE" } });
  await runAfter(RULE_DAY_MS);
  expect(await versions("/b/f")).toEqual([[2]]);
});
