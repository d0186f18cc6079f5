/** Monthly generations: which ones stay, and how the backup remembers and guards them. */
import { expect, test } from "bun:test";
import { hasExpiryGuard } from "../../../../src/host/backup/format/expiry-guard.ts";
import { expireOnly } from "../../../../src/host/backup/save/expire.ts";
import { ExpiryPlanner } from "../../../../src/host/backup/save/expiry-plan.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { NO_TIMERS } from "./memory-target.ts";
import { openSite } from "./site.ts";

const WEEK = [1, 2, 3, 4, 5, 6, 7].map((day) => `2026-04-0${day}`);

/** Which of these generations, oldest first, expire after a further week. "!" marks an incomplete one. */
function expiredOf(dates: readonly string[], keepMonthly: number, clockErrorMs = 0) {
  const timeOf = (name) => Date.parse(name.replace("!", ""));
  const all = [...dates, ...WEEK].reverse().map((name) => {
    const atMs = timeOf(name) + (WEEK.slice(3).includes(name) ? clockErrorMs : 0);
    return { name, startedAtMs: atMs, finishedAtMs: atMs, problemCount: Number(name.endsWith("!")), packs: [], pins: [] };
  });
  const fileTimes = new Map(all.map(({ name }) => [`generations/${name}`, timeOf(name)]));
  const planner = new ExpiryPlanner(all[0], { keepMs: 0, keepMonthly }, fileTimes);
  for (const generation of all) planner.addGeneration(generation.name, generation);
  return planner.finish().expired;
}

test.each([
  ["the last of each month stays", ["2026-01-31", "2026-02-01", "2026-02-28T23:59Z", "2026-03-01"], ["2026-01-31", "2026-02-01"]],
  ["months without a backup do not count", ["2024-03-05", "2025-03-05", "2026-03-05"], ["2024-03-05"]],
  ["the last complete one stays, too", ["2026-02-01", "2026-02-02", "2026-02-03!", "2026-02-04!"], ["2026-02-01", "2026-02-03!"]],
  ["a run with a wrong date displaces none", ["2026-02-05", "2026-03-05", "1970-01-01"], []],
  ["nor does one whose wrong date is in a kept month", ["2026-02-20", "2026-02-28", "2026-03-31", "2026-02-10"], ["2026-02-20"]],
])("with three monthly generations, %s", (_, dates, expired) => {
  expect(expiredOf(dates, 3)).toEqual(expired);
});

test("a jump of the server's clock expires no monthly generation", () => {
  expect(expiredOf(["2026-01-05", "2026-02-05", "2026-03-05"], 3, 400 * 86_400_000)).toEqual(["2026-01-05"]);
});

/** The generations 1 and 2 end their months, and seven more follow in the third month. */
async function threeMonths() {
  const site = await openSite();
  const saveOn = (date, options = {}) => {
    site.target.nowMs = Date.parse(date);
    const clock = Object.create(site.runtime.clock, {
      wallMs: { value: () => Date.parse(date) },
      monotonicMs: { value: () => site.runtime.clock.monotonicMs() },
    });
    return site.save({ runtime: Object.create(site.runtime, { clock: { value: clock } }), ...options });
  };
  await site.put("/docs/a", "February");
  await saveOn("2026-02-10", { keepMonthly: 3 });
  await site.put("/docs/a", "March");
  await saveOn("2026-03-10", { keepMonthly: 3 });
  for (const date of WEEK) await saveOn(date, { accepts: true });
  return { site, saveOn };
}

test("monthly generations are remembered, survive --accept, raise no alarm, and end with --keep-monthly 0", async () => {
  const { site, saveOn } = await threeMonths();
  expect(await saveOn("2026-04-08")).toMatchObject({ findings: [], heldBack: null, generation: { pins: [] } });
  expect(site.warnings).toEqual([]);
  const expire = (keepMonthly?) => expireOnly(site.backup, new BackupLock(site.target, NO_TIMERS), 0, keepMonthly);
  await expire();
  expect(await site.numbers()).toEqual([1, 2, 4, 5, 6, 7, 8, 9, 10]);
  expect([(await site.verify()).found, await hasExpiryGuard(site.backup)]).toEqual([[], true]);
  await expire(2);
  expect((await site.numbers())[0]).toBe(2);
  await saveOn("2026-04-09", { keepMonthly: 0 });
  expect(site.warnings.at(-1)).toContain("from 3 to 0");
  expect([(await site.numbers())[0], await hasExpiryGuard(site.backup)]).toEqual([5, false]);
});

test("if the file `retention` is lost, all monthly generations stay until their number is given again", async () => {
  const { site, saveOn } = await threeMonths();
  site.target.files.delete("retention");
  for (const date of ["2026-05-01", "2026-06-01"])
    expect(await saveOn(date)).toMatchObject({ heldBack: expect.stringContaining("--keep-monthly") });
  expect((await site.numbers()).slice(0, 3)).toEqual([1, 2, 5]);
  await saveOn("2026-06-02", { keepMonthly: 4 });
  expect((await site.numbers())[0]).toBe(2);
});
