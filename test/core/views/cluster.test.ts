/** What is news about a cluster. */
import { expect, test } from "bun:test";
import { clusterNews, formatBadCopies, nodeRow } from "../../../src/core/views/cluster.ts";
import { observationsOf, type World } from "../doctor/fakes.ts";

function newsOf(world: World): object {
  const { status } = observationsOf(world);
  if (status === undefined) throw new Error("a SuperNode answers");
  return clusterNews(status);
}

const downFor = (time: string) => [{ node: 4, alarm: { kind: "down", count: 1, words: [`down, no heartbeat for ${time}`] } }];

test("load, space, suspicion and the age of an alarm are no news", () => {
  const busy = { opsPerSec: 99, suspicion: 0.7, files: 11, usedBytes: 5, freeBytes: 6, leads: 2 };
  expect(newsOf({ statuses: { 1: busy }, status: { files: 41, bytes: 7, mapVersion: 6 } })).toEqual(newsOf({}));
  expect(newsOf({ dead: [4], status: { raised: downFor("1 min") } })).toEqual(newsOf({ dead: [4] }));
});

test.each<World>([
  { dead: [4] },
  { statuses: { 1: { version: "1.1.0" } } },
  { statuses: { 1: { badCopiesFound: 2, badCopiesRepaired: 1 } } },
  { statuses: { 1: { catchingUp: 3 } } },
  { statuses: { 1: { partitions: 0 } } },
  { status: { state: "degraded" } },
  { status: { alarms: ["this cluster is open"] } },
  { status: { waitingFor: "waiting for 1 more DataNode" } },
  { w: 3 },
])("%j is news", (world) => {
  expect(newsOf(world)).not.toEqual(newsOf({}));
});

test("copies that had only missed a write are not reported as bad", () => {
  const found = { badCopiesFound: 7, badCopiesRepaired: 7 };
  const { status } = observationsOf({ statuses: { 1: { ...found, olderCopiesFound: 7 }, 2: { ...found, olderCopiesFound: 6 } } });
  expect(formatBadCopies(status?.nodes.map(nodeRow) ?? [])).toEqual([
    "dn-2: 7 bad copies (damaged, missing or old) found since it started, 7 repaired; 6 had only missed a write",
  ]);
});
