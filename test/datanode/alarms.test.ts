import { expect, test } from "bun:test";
import { formatAlarm } from "../../src/core/cluster/health/alarm.ts";
import { ALARMS_MAX, Alarms } from "../../src/datanode/health/alarms.ts";

function watched(): { alarms: Alarms; lines: string[] } {
  const lines: string[] = [];
  const say = (message: string): void => void lines.push(message);
  return { alarms: new Alarms({ debug: say, info: say, warn: say }), lines };
}

test("an alarm is raised and cleared for each item, and logged each time", () => {
  const { alarms, lines } = watched();
  alarms.raise("divergent", "/a", "/a is older here than elsewhere");
  alarms.raise("divergent", "/a", "/a is older here than elsewhere");
  alarms.raise("divergent", "/b", "/b is missing here");
  alarms.setDiskFull(true);
  expect(alarms.list()).toEqual([
    { kind: "divergent", count: 2, words: ["/a is older here than elsewhere", "/b is missing here"] },
    { kind: "disk-full", count: 1, words: ["the disk is full: new data is refused until 64.0 MiB are free"] },
  ]);
  expect(alarms.diskFull).toBe(true);
  alarms.clear("divergent", "/a");
  alarms.clear("divergent", "/nothing");
  alarms.setDiskFull(false);
  expect(alarms.list()).toEqual([{ kind: "divergent", count: 1, words: ["/b is missing here"] }]);
  expect(alarms.foundCount("divergent")).toBe(2);
  expect(lines).toEqual([
    "alarm: /a is older here than elsewhere",
    "alarm: /b is missing here",
    "alarm: the disk is full: new data is refused until 64.0 MiB are free",
    "alarm cleared",
    "alarm cleared",
  ]);
});

test("of many items some are named and all are counted", () => {
  const { alarms } = watched();
  for (let index = 0; index < ALARMS_MAX + 5; index++) alarms.raise("corrupt", String(index), `chunk ${index}`);
  const [alarm] = alarms.list();
  expect(alarm).toMatchObject({ count: ALARMS_MAX + 5 });
  expect(alarm === undefined ? [] : formatAlarm(alarm).slice(-2)).toEqual([
    `chunk ${ALARMS_MAX - 1}`,
    "and 5 more of kind corrupt",
  ]);
});
