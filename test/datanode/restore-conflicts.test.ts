import { expect, test } from "bun:test";
import { lineLog } from "../../src/adapters/runtime/log.ts";
import { Alarms } from "../../src/datanode/health/alarms.ts";
import { listRestoredFile } from "../../src/datanode/health/restore-conflicts.ts";

test("the log lists every file whose order is not proven, also without --verbose (P34)", () => {
  const lines: string[] = [];
  const log = lineLog(
    "warn",
    () => 0,
    (line) => lines.push(line),
  );
  const alarms = new Alarms(log);
  for (const order of ["proven", "assumed", "conflict"] as const) listRestoredFile(log, alarms, `/${order}`, order);
  expect(lines.map((line) => /one of several states of "(.*?)"/.exec(line)?.[1])).toEqual(["/assumed", "/conflict"]);
  expect(alarms.foundCount("restore-conflict")).toBe(1);
});
