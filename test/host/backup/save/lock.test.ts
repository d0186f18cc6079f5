/** When a run may remove the lock of another one, and when it must give up its own. */
import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../../src/adapters/runtime/fake-runtime.ts";
import { BackupLock, LAPSE_MS } from "../../../../src/host/backup/save/lock.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { MemoryTarget, NO_TIMERS } from "./memory-target.ts";

const OTHER_LOCK = `locks/${"0".repeat(32)}`;
const NO_SUCH_PID = 2 ** 30;
const [REFUSED, TAKEN] = [{ code: "CONFLICT", left: [OTHER_LOCK] }, { left: [] }];

/** Tries to lock a target that has another lock. `textOf` makes its content from that of a lock of this process. */
async function lockBeside(textOf, { ageMs = 0, name = OTHER_LOCK } = {}) {
  const target = new MemoryTarget();
  const lock = new BackupLock(target, NO_TIMERS);
  await target.put(name, textOf(JSON.parse(await lock.holding(() => target.get(lock.name)))));
  target.nowMs += ageMs;
  return { code: await codeFrom(lock.holding(async () => {})), left: target.names("") };
}

const holder = (fields) => (own) => JSON.stringify({ ...own, ...fields });

test.each([
  ["of a running process", holder({}), 0, REFUSED],
  ["of another machine", holder({ pid: NO_SUCH_PID, pidSpace: "another machine" }), 0, REFUSED],
  ["that is empty", () => "", 0, REFUSED],
  ["that is about to lapse", holder({}), LAPSE_MS, REFUSED],
  ["that has lapsed", holder({}), LAPSE_MS + 1, TAKEN],
])("what a run does about a lock %s", async (_, textOf, ageMs, expected) => {
  expect(await lockBeside(textOf, { ageMs })).toEqual(expected);
});

test("the lock of another user's process stays", async () => {
  using _kill = spyOn(process, "kill").mockImplementation(() => {
    throw Object.assign(new Error("not permitted"), { code: "EPERM" });
  });
  expect(await lockBeside(holder({}))).toEqual(REFUSED);
});

test("a foreign file among the locks stays", async () => {
  expect(await lockBeside(() => "", { name: "locks/notes", ageMs: 2 * LAPSE_MS })).toEqual({ left: ["locks/notes"] });
});

test("a target whose files have no times cannot be locked", async () => {
  const target = Object.assign(new MemoryTarget(), { nowMs: Number.NaN });
  expect(await codeFrom(new BackupLock(target, NO_TIMERS).holding(async () => {}))).toBe("WRONG_STATE");
});

test.each([
  ["it was deleted", (target) => target.files.clear()],
  ["it could have lapsed", (target) => Object.assign(target, { nowMs: LAPSE_MS - 1 })],
  ["the target's clock has gone back", (target) => Object.assign(target, { nowMs: -LAPSE_MS })],
])("a lock is lost for good if %s", async (_, disturb) => {
  const target = new MemoryTarget();
  const lock = new BackupLock(target, NO_TIMERS);
  await lock.holding(async () => {
    disturb(target);
    expect([await codeFrom(lock.confirm()), await codeFrom(lock.confirm())]).toEqual(["CONFLICT", "CONFLICT"]);
  });
});

test("a lock is renewed for as long as it is held", async () => {
  const [target, runtime] = [new MemoryTarget(), new FakeRuntime(1)];
  const lock = new BackupLock(target, runtime.timers);
  await lock.holding(async () => {
    for (; target.nowMs < 2 * LAPSE_MS; target.nowMs += 60_000) {
      runtime.advance(60_000);
      await new Promise(setImmediate);
    }
    expect(await codeFrom(lock.confirm())).toBeUndefined();
  });
});
