import { expect, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { KnownUsers } from "../../../../src/frontends/iam/known-users.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";

function gateway() {
  const state = { nowMs: 0, serial: 5, reads: 0, tookMs: 0, isCutOff: false };
  const read = async () => {
    state.reads += 1;
    const users = { ...NO_USERS, serial: state.serial };
    state.nowMs += state.tookMs;
    if (state.isCutOff) throw new QdfsError("QUORUM_UNAVAILABLE", "nobody answers");
    return state.isSealed ? { users: NO_USERS, version: {} } : { users };
  };
  const known = new KnownUsers({ read }, { monotonicMs: () => state.nowMs });
  const serial = () =>
    known.current().then(
      ({ users }) => users.serial,
      ({ code }) => code,
    );
  return { state, serial };
}

test("a request is judged by a read that began less than a second before it", async () => {
  const { state, serial } = gateway();
  state.tookMs = 900;
  expect([await serial(), await serial(), state.reads]).toEqual([5, 5, 1]);
  Object.assign(state, { serial: 6, nowMs: 1_000 });
  expect(await serial()).toBe(6);
});

test.each([{ isCutOff: true }, { serial: 4 }])("with %j, the last users stay for a minute, and then get 503", async (fault) => {
  const { state, serial } = gateway();
  await serial();
  Object.assign(state, fault, { nowMs: 59_999 });
  expect(await serial()).toBe(5);
  state.nowMs = 60_000;
  expect(await serial()).toBe("ServiceUnavailable");
  Object.assign(state, { isCutOff: false, serial: 7 });
  expect(await serial()).toBe(7);
});

test("a gateway from the open time refuses all users at once when they have been adopted, and it cannot read them", async () => {
  const { state, serial } = gateway();
  await serial();
  Object.assign(state, { isSealed: true, nowMs: 1_000 });
  expect(await serial()).toBe("ServiceUnavailable");
});

test("disabled and deleted access keys are recognized for the logs", async () => {
  const disabled = (name: string) => new Map([[name, { isEnabled: false }]]);
  let [nowMs, users] = [0, { ...NO_USERS, users: disabled("anna"), serviceAccounts: disabled("app") }];
  const known = new KnownUsers({ read: async () => ({ users }) }, { monotonicMs: () => nowMs });
  for (; nowMs <= 2_000; nowMs += 1_000) {
    await known.current();
    expect(["anna", "app", "a-secret"].filter((key) => known.hasSeen(key))).toEqual(["anna", "app"]);
    users = { ...NO_USERS };
  }
});
