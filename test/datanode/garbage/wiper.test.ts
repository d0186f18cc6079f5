/** When a DataNode wipes its database, and what it deletes before that. adapters/storage/wipe.test.ts tests the wipe itself. */

import { expect, mock, spyOn, test } from "bun:test";
import { PurgeStep } from "../../../src/core/wire/generated/messages.ts";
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
