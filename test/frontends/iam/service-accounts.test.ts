import { describe, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { USERS_MAX } from "../../../src/core/limits.ts";
import {
  addAs,
  OWN_SERVICE_ACCOUNTS_MAX,
  RESERVED_KEYS_MAX,
  removeAs,
  updateAs,
} from "../../../src/frontends/iam/service-accounts.ts";
import { UserDirectory } from "../../../src/frontends/iam/user-directory.ts";
import { addUser, inOrder, removeUser } from "../../../src/frontends/iam/users/changes.ts";
import { decodeUsers, encodeUsers } from "../../../src/frontends/iam/users/encoding.ts";
import { exportFile, parseExportFile } from "../../../src/frontends/iam/users/export-file.ts";
import { mergeUsers } from "../../../src/frontends/iam/users/merge.ts";
import { fromMinio } from "../../../src/frontends/iam/users/minio-records.ts";
import { NO_USERS } from "../../../src/frontends/iam/users/model.ts";

const { random } = realRuntime("warn");
const context = { nowMs: 1_000, random, isS3Key: () => false };
const later = { ...context, nowMs: 9_000 };
const MANAGER = undefined;
const allowing = (Action) => JSON.stringify({ Statement: [{ Effect: "Allow", Action, Resource: "arn:aws:s3:::*" }] });
const READ = allowing("s3:GetObject");

const run = (...steps) => inOrder(addUser("anna", "anna-secret"), ...steps)(NO_USERS, context);
const add = (caller, settings = {}, key = "key") => addAs(caller, "anna", key, { secretKey: "a-secret-key", ...settings });
const set = (caller, settings) => updateAs(caller, "key", settings);
const remove = (caller, key = "key") => removeAs(caller, key);
const store = (all) => decodeUsers(encodeUsers(all, undefined, random), undefined, random).users;
const reimport = (all) => mergeUsers(NO_USERS, parseExportFile(exportFile(all), undefined, 0).users, context).users;

describe.each([
  ["enabling a key", { isEnabled: false }, { isEnabled: true }],
  ["widening a key's policy", { policy: READ }, { policy: allowing("s3:*") }],
  ["removing a key's policy", { policy: READ }, { policy: null }],
  ["extending a key's life", { expiresAtMs: 5_000 }, { expiresAtMs: 5_001 }],
  ["removing a key's expiry", { expiresAtMs: 5_000 }, { expiresAtMs: 0 }],
])("%s", (_, limit, lift) => {
  test("is refused to the owner if a manager has set the limit", () => {
    for (const steps of [
      [add(MANAGER, limit), store, reimport],
      [add("anna"), set(MANAGER, limit)],
      [add("anna", limit), set(MANAGER, limit)],
      [add(MANAGER, limit), set("anna", { ...limit, name: "mine", secretKey: "another-secret" })],
    ]) {
      const all = run(...steps);
      expect(() => set("anna", lift)(all, context)).toThrow("only a manager");
      expect(() => inOrder(remove("anna"), reimport, add("anna"))(all, context)).toThrow("create it again");
    }
  });

  test("is allowed to the owner who has set the limit", () => {
    const unlimited = { isEnabled: true, policy: null, expiresAtMs: 0 };
    for (const steps of [
      [add("anna", limit), set(MANAGER, { description: "reviewed" }), reimport],
      [add(MANAGER, limit), set(MANAGER, unlimited), set("anna", limit)],
      [add(MANAGER, limit), remove(MANAGER), add("anna", limit)],
      [add(MANAGER, limit), remove("anna"), add(MANAGER), set("anna", limit)],
    ])
      expect(run(...steps, set("anna", lift)).serviceAccounts.get("key")).not.toMatchObject(limit);
  });
});

test("the limits of a key from MinIO count as a manager's", () => {
  const [none, entry] = [new Map(), { secretKey: "a-secret-key", status: "off", name: "", description: "" }];
  const serviceAccounts = new Map([["key", { ...entry, parent: "anna", claims: { "sa-policy": "inherited-policy" } }]]);
  const rest = { policies: none, groups: none, userPolicies: none, groupPolicies: none, personPolicies: none };
  const moved = fromMinio({ ...rest, users: new Map([["anna", entry]]), serviceAccounts }, 0).users;
  expect(() => set("anna", { isEnabled: true })(mergeUsers(NO_USERS, moved, context).users, context)).toThrow("only a manager");
});

test("the locks of deleted keys are bounded, and end with their user", () => {
  const keys = Array.from({ length: RESERVED_KEYS_MAX + 1 }, (_, at) => `key-${at}`);
  const all = run(...keys.flatMap((key) => [add(MANAGER, { isEnabled: false }, key), remove("anna", key)]));
  expect(all.keyLocks.map(({ accessKey }) => accessKey)).toEqual(keys.slice(1));
  expect(removeUser("anna")(all, context).keyLocks).toEqual([]);
});

test.each([
  [OWN_SERVICE_ACCOUNTS_MAX, "anna"],
  [USERS_MAX, MANAGER],
])("at the limit of %d, a new key replaces only the one that expired first", (count, caller) => {
  const all = run(add("anna", { expiresAtMs: 5_000 }), add("anna", { expiresAtMs: 4_000 }, "first"));
  const valid = { ...all.serviceAccounts.get("key"), expiresAtMs: 0 };
  for (let at = 2; at < count; at++) all.serviceAccounts.set(`key-${at}`, { ...valid, accessKey: `key-${at}` });
  expect(() => add(caller, {}, "new")(all, context)).toThrow(`${count} service accounts`);
  const { serviceAccounts } = add(caller, {}, "new")(all, later);
  expect([serviceAccounts.size, serviceAccounts.has("first"), serviceAccounts.has("new")]).toEqual([count, false, true]);
});

test("sessions end only when the secret or a limit of their key changes", () => {
  const all = run(add("anna", { policy: READ }));
  const binding = (users) => new UserDirectory(users).get("key", 0).sessionBinding;
  const ends = (...edits) => binding(inOrder(...edits.map((edit) => set(MANAGER, edit)))(all, later)) !== binding(all);
  expect(ends({ name: "a", description: "b", secretKey: "a-secret-key", isEnabled: true, policy: ` ${READ}` })).toBe(false);
  for (const edit of [{ secretKey: "another-secret" }, { policy: null }, { expiresAtMs: 10_000 }, { isEnabled: false }])
    expect(ends(edit, { isEnabled: true })).toBe(true);
});
