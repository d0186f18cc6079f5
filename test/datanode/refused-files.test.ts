import { expect, test } from "bun:test";
import { limitProbes, NEW_FILE_PROBE_MS } from "../../src/adapters/storage/datanode/new-file-probe.ts";
import { REFUSED_FILES, reportsRefusedFiles } from "../../src/core/cluster/health/refused-files.ts";
import { Alarms } from "../../src/datanode/health/alarms.ts";

test("a volume is probed after writes and until a refusal ends, but not while it is idle", () => {
  let [nowMs, probes, isRefusing] = [0, 0, false];
  const refuses = limitProbes({ monotonicMs: () => nowMs }, () => {
    probes += 1;
    return isRefusing;
  });
  const after = (ms: number, writeCount: number) => {
    nowMs += ms;
    return [refuses(writeCount), probes];
  };
  expect(after(0, 0)).toEqual([false, 1]);
  expect(after(NEW_FILE_PROBE_MS, 0)).toEqual([false, 1]);
  isRefusing = true;
  expect(after(0, 1)).toEqual([true, 2]);
  expect(after(1, 2)).toEqual([true, 2]);
  isRefusing = false;
  expect(after(NEW_FILE_PROBE_MS, 1)).toEqual([false, 3]);
});

test("refused files stop neither small files nor count as a lack of inodes, which would purge the trash", () => {
  const alarms = new Alarms({ debug() {}, info() {}, warn() {} });
  alarms.setDiskFull(false, false, false, true);
  expect(() => alarms.requireRoom()).toThrow(REFUSED_FILES);
  expect([alarms.list().some(reportsRefusedFiles), alarms.databaseFull, alarms.lacksInodes]).toEqual([true, false, false]);
  alarms.setDiskFull(true, false, false, true);
  expect([alarms.list().some(reportsRefusedFiles), alarms.databaseFull]).toEqual([false, true]);
});
