/** Importing users: from MinIO's ZIP file, and from an export of qdfs. */
import { expect, test } from "bun:test";
import { deflateRawSync } from "node:zlib";
import { unzip } from "../../../../src/core/base/zip/zip.ts";
import { parseUserPolicy } from "../../../../src/frontends/iam/policy/user-dialect.ts";
import {
  addToGroup,
  addUser,
  attachPolicies,
  inOrder,
  putPolicy,
  setUserEnabled,
  updateServiceAccount,
} from "../../../../src/frontends/iam/users/changes.ts";
import { decodeUsers, encodeUsers } from "../../../../src/frontends/iam/users/encoding.ts";
import { exportFile, parseExportFile } from "../../../../src/frontends/iam/users/export-file.ts";
import { listingOf } from "../../../../src/frontends/iam/users/listing.ts";
import { mergeUsers } from "../../../../src/frontends/iam/users/merge.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { POLICY, runtime } from "./fixtures.ts";
import { zip } from "./minio-zip.ts";

const CONTEXT = { nowMs: Date.UTC(2030, 0), random: runtime.random, isS3Key: (name: string) => name === "a-key" };
const WIDE = POLICY.replace("photos/*", "*");
const UNKNOWN = { Version: "2012-10-17", Statement: [{ Effect: "Deny", Action: ["s3:Levitate"], Resource: ["arn:aws:s3:::*"] }] };

const user = (status = "enabled") => ({ secretKey: "a-secret-key", status });
const account = (more = {}) => ({
  parent: "anna",
  secretKey: "another-secret",
  status: "on",
  sessionPolicy: null,
  expiration: "1970-01-01T00:00:00Z",
  claims: { "sa-policy": "inherited-policy" },
  ...more,
});
const MINIO = {
  policies: { photos: JSON.parse(POLICY) },
  users: { anna: user(), bert: user("disabled") },
  groups: { staff: { status: "disabled", members: ["anna", "gone"] } },
  svcaccts: { plain: account() },
  user_mappings: { anna: { policy: "photos,deleted" } },
  group_mappings: { staff: { policy: "readonly" } },
};

function imported(file: Uint8Array, target = NO_USERS, rootUser = undefined) {
  const source = parseExportFile(file, rootUser, CONTEXT.nowMs);
  const merged = mergeUsers(target, source.users, CONTEXT);
  const leftOut = [...source.leftOut, ...merged.leftOut].map((reason) => /"(.*?)"/.exec(reason)[1]);
  return { all: merged.users, ...listingOf(merged.users), leftOut };
}

test("MinIO's users keep their status, and the name of a deleted policy does not find a namesake", () => {
  const { all, users, groups, leftOut } = imported(zip(MINIO), putPolicy("deleted", WIDE)(NO_USERS, CONTEXT));
  expect(leftOut).toEqual([]);
  expect(users).toMatchObject([
    { name: "anna", isEnabled: true, policies: ["photos"], groups: ["staff"] },
    { name: "bert", isEnabled: false, policies: [] },
  ]);
  expect(groups).toMatchObject([{ isEnabled: false, members: ["anna"], policies: ["readonly"] }]);
  expect(all.serviceAccounts.get("plain")).toMatchObject({ secretKey: "another-secret", userId: all.users.get("anna").id });
  expect(imported(zip(MINIO), all).all).toBe(all);
});

test("a service account keeps its limits, or is left out", () => {
  const embedded = { "sa-policy": "embedded-policy" };
  const svcaccts = {
    limited: account({ sessionPolicy: JSON.parse(POLICY), claims: embedded }),
    claimed: account({ claims: { ...embedded, sessionPolicy: btoa(POLICY) } }),
    expired: account({ expiration: "2020-01-01T00:00:00Z" }),
    off: account({ status: "off" }),
    "of-root": account({ parent: "admin" }),
    "lost-policy": account({ claims: embedded }),
    "odd-expiry": account({ expiration: "soon" }),
    "of-ldap": account({ claims: { "sa-policy": "inherited-policy", ldapUser: "uid=anna" } }),
    orphan: account({ parent: "gone" }),
    "odd-policy": account({ sessionPolicy: UNKNOWN }),
    "a-key": account(),
  };
  const { serviceAccounts, leftOut } = imported(zip({ ...MINIO, svcaccts }), NO_USERS, "admin");
  expect(leftOut).toEqual(["lost-policy", "odd-expiry", "of-ldap", "orphan", "odd-policy", "a-key"]);
  expect(serviceAccounts).toMatchObject([
    { accessKey: "claimed", policy: POLICY },
    { accessKey: "expired", expiresAtMs: Date.UTC(2020, 0) },
    { accessKey: "limited", policy: POLICY, expiresAtMs: 0 },
    { accessKey: "of-root", user: "s3-root", policy: undefined },
    { accessKey: "off", isEnabled: false },
  ]);
  expect(imported(zip({ ...MINIO, svcaccts })).leftOut).toContain("of-root");
});

test("the keys of older releases inherit only where MinIO lets them, and an export without expiries is reported", () => {
  const old = (sessionPolicy) => account({ claims: null, expiration: undefined, sessionPolicy });
  const embedding = (text) => account({ claims: { "sa-policy": "embedded-policy", sessionPolicy: btoa(text) } });
  const svcaccts = {
    console: embedding('{"Version":"","Statement":null}'),
    nothing: embedding('{"Version":"2012-10-17","Statement":[]}'),
    limited: old(JSON.parse(POLICY)),
    unknown: old(undefined),
    whole: old(null),
  };
  const file = zip({ ...MINIO, svcaccts });
  const inheriting = imported(file).serviceAccounts.filter(({ policy }) => policy === undefined);
  expect(inheriting.map(({ accessKey }) => accessKey)).toEqual(["console", "whole"]);
  expect(parseExportFile(file, undefined, 0).warnings).toEqual([expect.stringContaining("never expire")]);
  expect(parseExportFile(zip(MINIO), undefined, 0).warnings).toEqual([]);
});

test("whoever depends on a policy that cannot be enforced is left out too", () => {
  const file = zip({ ...MINIO, policies: { ...MINIO.policies, odd: UNKNOWN }, group_mappings: { staff: { policy: "odd" } } });
  expect(imported(file)).toMatchObject({ leftOut: ["odd", "staff", "anna", "plain"], users: [{ name: "bert" }] });
});

test.each([
  ["policy", putPolicy("photos", WIDE), ["photos", "anna", "plain"]],
  ["built-in policy", putPolicy("readonly", WIDE), ["readonly", "staff", "anna", "plain"]],
  ["group", inOrder(addToGroup("staff", []), attachPolicies({ group: "staff" }, ["readwrite"])), ["staff", "anna", "plain"]],
  ["user", inOrder(addUser("anna", "a-secret-key"), attachPolicies({ user: "anna" }, ["readwrite"])), ["anna", "plain"]],
])("nobody gains the permissions of an existing %s with the same name", (_, change, leftOut) => {
  expect(imported(zip(MINIO), change(NO_USERS, CONTEXT)).leftOut).toEqual(leftOut);
});

test("a repeated import leaves out only the service account that was changed meanwhile", () => {
  const { all } = imported(zip(MINIO));
  expect(imported(zip(MINIO), all).leftOut).toEqual([]);
  for (const settings of [{ isEnabled: false }, { secretKey: "a-newer-secret" }, { policy: POLICY }, { expiresAtMs: 4e12 }]) {
    const changed = updateServiceAccount("plain", settings)(all, CONTEXT);
    const again = imported(zip(MINIO), changed);
    expect(again.leftOut).toEqual(["plain"]);
    expect(again.all).toBe(changed);
  }
});

test("an import does not override a built-in policy that somebody holds", () => {
  const target = inOrder(addUser("carl", "carls-secret"), attachPolicies({ user: "carl" }, ["writeonly"]))(NO_USERS, CONTEXT);
  const file = zip({ ...MINIO, policies: { ...MINIO.policies, writeonly: JSON.parse(WIDE) } });
  expect([imported(file, target).leftOut, imported(file).leftOut]).toEqual([["writeonly"], []]);
});

test("an export brings everything into another cluster", () => {
  const { all, ...first } = imported(zip(MINIO));
  const second = imported(exportFile(all));
  expect(second).toMatchObject(first);
  expect(second.all.users.get("anna").secretKey).toBe("a-secret-key");
});

test("a damaged or incomplete file is refused, or gives the same users", () => {
  const { group_mappings, ...incomplete } = MINIO;
  for (const file of [zip(incomplete), Buffer.from("{}"), Buffer.alloc(0), zip({ ...MINIO, users: { anna: { secretKey: 1 } } })])
    expect(() => imported(file)).toThrow("not an export of users");
  const good = zip(MINIO);
  const { all, ...expected } = imported(good);
  for (let at = 0; at < good.length; at += 3) {
    let outcome: unknown;
    try {
      outcome = imported(good.with(at, good[at] ^ 0x55));
    } catch (error) {
      outcome = error;
    }
    expect(outcome).toMatchObject(outcome instanceof Error ? { code: "BAD_USAGE" } : expected);
  }
});

test("entries of a ZIP file cannot share their compressed bytes, which would multiply the work", () => {
  const good = zip({ a: "x".repeat(40) + runtime.random.hex(2_000) });
  const [start, end] = [good.readUInt32LE(good.length - 6), Buffer.from(good.subarray(-22))];
  const entry = good.subarray(start, -22);
  const entries = [..."abc"].map((name) => Buffer.from(entry.toString("latin1").replace("/a.json", `/${name}.json`), "latin1"));
  end.writeUInt16LE(entries.length, 10);
  expect(() => unzip(Buffer.concat([good.subarray(0, start), ...entries, end]), 1e6)).toThrow("overlap");
});

test("an imported user cannot make the register unreadable, and a service account has the usual limits", () => {
  const file = JSON.parse(Buffer.from(exportFile(imported(zip(MINIO)).all)).toString());
  file.users[0].sessionEpoch = Number.MAX_SAFE_INTEGER;
  const [plain] = file.serviceAccounts;
  file.serviceAccounts.push({ ...plain, accessKey: "long", description: "x".repeat(1e5) });
  file.serviceAccounts.push({ ...plain, accessKey: "lines", name: "a\nb" });
  const { all, leftOut } = imported(Buffer.from(JSON.stringify(file)));
  const bytes = encodeUsers(setUserEnabled("anna", false)(all, CONTEXT), undefined, runtime.random);
  expect(decodeUsers(bytes, undefined, runtime.random).users.users.get("anna").isEnabled).toBe(false);
  expect(leftOut).toEqual(["long", "lines"]);
});

test("sealed users cannot be changed without the key", () => {
  const key = { accessKey: "qdfs-users-1", secretKey: "the-sealing-secret" };
  const bytes = encodeUsers(imported(zip(MINIO)).all, key, runtime.random);
  expect(decodeUsers(bytes, key, runtime.random).origin).toBe("current");
  const changed = deflateRawSync(Buffer.from(Bun.inflateSync(bytes)).toString().replace('["photos"]', '["readwrite"]'));
  expect(() => decodeUsers(changed, key, runtime.random)).toThrow("cannot be read");
});

test("MinIO's action for deleting CORS rules is accepted, and never widens a policy", () => {
  const coversCors = (Effect, field) => {
    const Statement = { Effect, [field]: "s3:DeleteBucketCors", Resource: "*" };
    return parseUserPolicy(JSON.stringify({ Statement })).statements[0].actions.has("PutBucketCORS");
  };
  expect([coversCors("Allow", "Action"), coversCors("Allow", "NotAction")]).toEqual([false, false]);
  expect([coversCors("Deny", "Action"), coversCors("Deny", "NotAction")]).toEqual([true, true]);
});

test("NotAction and the resource * are read in the form in which MinIO stores them", () => {
  const written = { Effect: "Allow", NotAction: ["s3:DeleteObject"], Resource: ["*"] };
  for (const Action of [null, []]) {
    const stored = { Statement: [{ ...written, Action, Resource: ["**"] }] };
    const svcaccts = { limited: account({ claims: { sessionPolicy: btoa(JSON.stringify(stored)) } }) };
    const { all, leftOut } = imported(zip({ ...MINIO, policies: { photos: stored }, svcaccts }));
    expect(leftOut).toEqual([]);
    expect(JSON.parse(all.policies.get("photos").text)).toEqual({ Statement: [written] });
    expect(JSON.parse(all.serviceAccounts.get("limited").policy)).toEqual({ Statement: [written] });
  }
});
