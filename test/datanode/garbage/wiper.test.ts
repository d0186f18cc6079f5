/** When a DataNode wipes its database, and what it deletes before that. adapters/storage/wipe.test.ts tests the wipe itself. */

import { expect, mock, spyOn, test } from "bun:test";
import { requirePurged } from "../../../src/cli/output/purged.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { PurgeStep } from "../../../src/core/wire/generated/messages.ts";
import { Replica } from "../../../src/datanode/replica/replica.ts";
import { VersionTrimmer } from "../../../src/datanode/replica/version-trimmer.ts";
import { collectingCluster } from "./collecting-cluster.ts";

const ALL = { trash: true, versions: true };

async function clusterWithWipe() {
  const made = await collectingCluster();
  let stepsLeft = 0;
  const wipeStep = mock(async () => (stepsLeft-- > 0 ? "advanced" : "done"));
  const begin = mock(() => {
    stepsLeft = 3;
  });
  Object.assign(made.cluster.member(1).store, { wipeAfter: () => begin, wipeStep });
  return { ...made, begin, wipeStep };
}

test("a purge waits for a short wipe, after which the worker rests, and a dry run wipes nothing", async () => {
  const { cluster, client, until, putAndDelete, begin, wipeStep } = await clusterWithWipe();
  await until(putAndDelete("/f"));
  await until(client.purge("/", { ...ALL, dryRun: true }));
  expect(begin).not.toHaveBeenCalled();
  await until(client.purge("/", ALL));
  expect(wipeStep).toHaveBeenCalledTimes(4);
  cluster.runtime.advance(60_000);
  expect([begin.mock.calls.length, wipeStep.mock.calls.length]).toEqual([1, 4]);
});

test("a purge waits for a long wipe, unless it is told not to", async () => {
  const { cluster, client, until, putAndDelete, wipeStep } = await clusterWithWipe();
  await until(putAndDelete("/f"));
  const { clock, timers } = cluster.runtime;
  const endMs = clock.monotonicMs() + 25_000;
  wipeStep.mockImplementation(() => sleep(timers, 500).then(() => (clock.monotonicMs() < endMs ? "advanced" : "done")));
  await until(client.purge("/", { ...ALL, noWait: true }));
  expect(clock.monotonicMs()).toBeLessThan(endMs - 20_000);
  expect(await until(client.purge("/", ALL))).not.toHaveProperty("unwiped");
  expect(clock.monotonicMs()).toBeGreaterThanOrEqual(endMs);
});

test.each([
  ["a short pause", ["waiting", "waiting", "advanced"], undefined],
  ["a wipe that cannot continue", Array(50).fill("waiting"), "dn-1: its disk is full"],
  ["damaged pages", ["advanced", "left-damage"], "dn-1: some pages of its database are damaged"],
])("the purge's verdict after %s", async (_, steps, why) => {
  const { client, until, putAndDelete, wipeStep } = await clusterWithWipe();
  await until(putAndDelete("/f"));
  wipeStep.mockImplementation(async () => steps.shift() ?? "done");
  const purged = await until(client.purge("/", ALL));
  if (why === undefined) expect(() => requirePurged(purged)).not.toThrow();
  else expect(() => requirePurged(purged)).toThrow(why);
});

test("a purge says that a replica could not delete the bytes of dropped versions", async () => {
  const { client, until, putAndDelete } = await clusterWithWipe();
  await until(putAndDelete("/f"));
  using _ = spyOn(Replica.prototype, "untrimmed").mockImplementation(() => {
    throw new QdfsError("QUORUM_UNAVAILABLE", "no quorum");
  });
  expect((await until(client.purge("/", ALL))).unwiped).toContainEqual({ node: "dn-1", why: "no quorum" });
});

test("a purge whose client has gone is wiped, too", async () => {
  const { cluster, until, putAndDelete, begin } = await clusterWithWipe();
  await until(putAndDelete("/f"));
  const scope = { ...ALL, id: "0".repeat(16), prefix: "/", beforeMs: 2 ** 50, uploads: false, versioned: [], absent: [] };
  await until(cluster.member(1).node.purge({ ...scope, step: PurgeStep.HEADS }));
  expect(begin).not.toHaveBeenCalled();
  cluster.runtime.advance(25_000);
  expect(begin).toHaveBeenCalledTimes(1);
});

test("a second purge deletes the bytes that a replica has forgotten to delete, as after a kill", async () => {
  const { cluster, client, until, put } = await collectingCluster();
  const held = () => cluster.disk(1).store.held("/d/f")?.contents.length;
  await until(put("/d/f", 3));
  {
    using _replaced = spyOn(VersionTrimmer.prototype, "replaced").mockImplementation(() => {});
    using _found = spyOn(VersionTrimmer.prototype, "found").mockImplementation(() => {});
    await until(client.purge("/d", ALL));
  }
  expect(held()).toBe(3);
  await until(client.purge("/d", ALL));
  expect(held()).toBe(1);
});
