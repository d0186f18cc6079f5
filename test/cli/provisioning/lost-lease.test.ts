/** A run stalls after it has stored its users, and another run takes over its lease. */
import { expect, spyOn, test } from "bun:test";
import { provisionRegister } from "../../../src/frontends/buckets/provision-record.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { LONG } from "../../support/long.ts";
import { startProvisioned } from "./store.ts";

const FILE = `[users.anna]\nsecret-key-env = "ANNA_SECRET"\n[buckets.photos]\nquota = "1GiB"`;

function takeOverOnce(store, taken = []) {
  const { store: storeUsers } = UserAdministration.prototype;
  return spyOn(UserAdministration.prototype, "store").mockImplementationOnce(async function (...args) {
    const result = await storeUsers.apply(this, args);
    taken.push(await provisionRegister(store.client).update((record) => ({ ...record, holder: "" })));
    return result;
  });
}

test("the command stops and fails, leaves the other run's record alone, and can be repeated", async () => {
  await using store = await startProvisioned({ isSecure: LONG });
  const taken = [];
  using _ = takeOverOnce(store, taken);
  await expect(store.apply(FILE)).rejects.toMatchObject({ code: "CONFLICT", message: expect.stringContaining("taken over") });
  expect(await store.versionsOf("bucket /photos")).toEqual([undefined]);
  expect((await provisionRegister(store.client).read()).value).toEqual(taken[0]);
  expect(await store.apply(FILE)).toContain("photos");
  expect(await store.apply(FILE, { dryRun: true })).toBe("");
});

test("a server that starts plans again, and applies the rest", async () => {
  await using store = await startProvisioned({ isSecure: LONG });
  using _ = takeOverOnce(store);
  expect(await store.start(FILE)).toContain("applied 1 change");
  expect(await store.apply(FILE, { dryRun: true })).toBe("");
});
