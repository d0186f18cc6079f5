/** What `qdfs top` shows, from the numbers to the lines. */
import { expect, test } from "bun:test";
import { orderAfter, topLines, topOf } from "../../../src/core/views/top.ts";
import type { Series } from "../../../src/core/wire/generated/messages.ts";
import { observationsOf } from "../doctor/fakes.ts";

const GIB = 2 ** 30;
const LOAD: Series = {
  node: 0,
  reads: [0, 0],
  writes: [500, 1_000],
  readP50Us: [0, 0],
  readP99Us: [0, 0],
  writeP50Us: [0, 0],
  writeP99Us: [4_000, 8_000],
};

function timesOf(number: number, acceptMs: number) {
  return { number, acceptMs, lookUpMs: 0, acceptDeviationMs: 0, lookUpDeviationMs: 0 };
}

function topWith(dead: readonly number[]) {
  const statuses = {
    1: { usedBytes: 3 * GIB, capacityBytes: 4 * GIB, opsPerSec: 4 },
    2: { opsPerSec: 1_234.5 },
    3: { peers: [timesOf(1, 2.5), timesOf(2, 80)] },
  };
  const { map, status } = observationsOf({ dead, statuses });
  if (status === undefined) throw new Error("a SuperNode answers");
  const event = { serial: 7, atMs: 1_700_000_000_000, kind: "node-down", node: 4, words: "dn-4 is down", severity: "warning" };
  return topOf({
    map,
    status,
    history: { stepMs: 5_000, endMs: 1_700_000_000_000, series: [LOAD] },
    events: [event],
    wallMs: 0,
  });
}

test("the screen says how the cluster is, how fast, and what one more failure would stop", () => {
  const lines = topLines(topWith([4]), "name", 24);
  expect(lines[1]).toBe("!  All files can be read and written, but dn-4 does not answer.");
  expect(lines[2]).toStartWith("no further disk may fail without loss of data or an outage");
  expect(lines.find((line) => line.startsWith("writes"))).toMatch(/^writes +200\/s +▄█ +8\.0 ms +▄█$/);
  expect(lines.find((line) => line.startsWith("dn-1"))).toMatch(
    /^dn-1 +up +4 +2\.5 ms +██████░░ +75% +0 +any S3 request may fail$/,
  );
  expect(lines.find((line) => line.startsWith("dn-4"))).toMatch(/^dn-4 +DOWN .* \? +-$/);
  expect(lines.slice(-2)).toEqual(["lately", "2023-11-14 22:13:20Z !  dn-4 is down"]);
  expect(topLines(topWith([]), "name", 24).join("\n")).toContain("nothing stops");
});

test("a disk is full as soon as nothing more fits, whoever fills it", () => {
  const { map, status } = observationsOf({ statuses: { 1: { usedBytes: GIB, capacityBytes: 100 * GIB, freeBytes: 2 ** 20 } } });
  if (status === undefined) throw new Error("a SuperNode answers");
  const history = { stepMs: 5_000, endMs: 0, series: [LOAD] };
  const top = topOf({ map, status, history, events: [], wallMs: 0 });
  expect(topLines(top, "full disks", 24).find((line) => line.startsWith("dn-"))).toMatch(/^dn-1 .* ████████ 100% /);
});

test("the DataNodes can be sorted by each column, and there is never more than fits", () => {
  const top = topWith([]);
  const first = (order: Parameters<typeof topLines>[1]) => topLines(top, order, 24).find((line) => line.startsWith("dn-"));
  expect(first("operations per second")).toStartWith("dn-2");
  expect(first("time to store")).toStartWith("dn-2");
  expect(first("full disks")).toStartWith("dn-1");
  expect(orderAfter("name")).toBe("operations per second");
  expect(orderAfter("full disks")).toBe("name");
  expect(topLines(top, "name", 14)).not.toContain("lately");
});
