/** Which DataNode is slow, and what another quorum would cost, from what the DataNodes measure of each other. */

import { expect, test } from "bun:test";
import { SmoothedTime } from "../../../src/core/routing/smoothed.ts";
import { responseTimes, timesAsSeenBy, timesWith } from "../../../src/core/views/response-times.ts";
import { observationsOf, type World } from "../doctor/fakes.ts";

const SLOW = 3;

/** Every disk takes 2 ms, that of dn-3 40 ms. */
function clusterWith(world: World = {}) {
  const numbers = [1, 2, 3, 4];
  const seenBy = (by: number) =>
    numbers.map((number) => ({
      number,
      lookUpMs: number === by ? 0 : 1,
      acceptMs: number === SLOW ? 40 : 2,
      lookUpDeviationMs: 0,
      acceptDeviationMs: 0,
    }));
  const statuses = Object.fromEntries(numbers.map((number) => [number, { peers: seenBy(number) }]));
  const { map, status } = observationsOf({ statuses, ...world });
  if (status === undefined) throw new Error("a SuperNode answers");
  return { map, nodes: status.nodes };
}

test("a slow disk is seen by all others, and makes nobody else slow", () => {
  const { nodes } = clusterWith();
  expect(responseTimes(nodes).map(({ storeMs }) => storeMs)).toEqual([2, 2, 40, 2]);
  expect(timesAsSeenBy(nodes, SLOW)).toEqual(["dn-1", "dn-2", "dn-4"].map((node) => ({ node, lookUpMs: 1, storeMs: 40 })));
  const away = clusterWith({ dead: [SLOW] });
  expect(responseTimes(away.nodes)[2]).toEqual({ node: "dn-3", lookUpMs: null, storeMs: null });
  expect([timesAsSeenBy(away.nodes, SLOW), timesAsSeenBy(away.nodes, 1).map(({ node }) => node)]).toEqual([[], ["dn-2", "dn-4"]]);
});

test("a write that waits for all copies also waits for a slow disk, and a read from one copy for nobody", () => {
  const { map, nodes } = clusterWith();
  const times = timesWith(map, nodes, 3);
  const [all, majority] = [times({ w: 3, r: 1 }), times({ w: 2, r: 2 })];
  expect(all.writeMs).toBeGreaterThan(20);
  expect(majority.writeMs).toBeLessThan(15);
  expect(all.readMs).toBeLessThan(majority.readMs ?? 0);
});

test("nothing is said about a quorum that cannot be served now, or has too few DataNodes, or before anything was measured", () => {
  const { map, nodes } = clusterWith({ dead: [1] });
  const times = timesWith(map, nodes, 3);
  expect(times({ w: 3, r: 1 })).toEqual({ readMs: expect.any(Number), writeMs: null });
  const unknown = { readMs: null, writeMs: null };
  expect(timesWith(map, nodes, 5)({ w: 3, r: 3 })).toEqual(unknown);
  const { map: quiet, status } = observationsOf();
  expect(timesWith(quiet, status?.nodes ?? [], 3)({ w: 2, r: 2 })).toEqual(unknown);
});

test("a replica whose peers are all down has no known read time", () => {
  const { map, nodes } = clusterWith({ nodes: 3, dead: [2, 3] });
  expect(timesWith(map, nodes, 3)({ w: 1, r: 1 }).readMs).toBeNull();
});

test("nothing is shown or estimated from a load that ended over a minute ago", () => {
  const time = new SmoothedTime();
  time.observe(5, 1_000);
  expect([time.isOldAt(60_000), time.isOldAt(62_000)]).toEqual([false, true]);
  const { map, nodes } = clusterWith();
  const idle = nodes.map((one) => ({ ...one, peers: one.peers.map((times) => ({ ...times, isAcceptOld: true })) }));
  const { readMs, writeMs } = timesWith(map, idle, 3)({ w: 2, r: 2 });
  expect({ readMs, writeMs }).toEqual({ readMs: expect.any(Number), writeMs: null });
  expect(responseTimes(idle)[0]).toEqual({ node: "dn-1", lookUpMs: 1, storeMs: null });
  expect(timesAsSeenBy(idle, SLOW)[0]).toEqual({ node: "dn-1", lookUpMs: 1, storeMs: null });
});
