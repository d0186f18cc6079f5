/** Which saved versions of one file a restore writes, for each state in which it can find that file in the store. */
import { expect, test } from "bun:test";
import { defaultSettings } from "../../../../src/core/bucket-settings/settings.ts";
import { LOCK } from "../../../../src/core/cluster/retention/locks.ts";
import { Kind } from "../../../../src/core/wire/generated/messages.ts";
import { originHeaders } from "../../../../src/frontends/s3-protocol/attributes.ts";
import { planFile } from "../../../../src/host/backup/restore/plan-file.ts";

const NOW_MS = 1_000;
const DIFFERS = "differs from the backup";
const HELD = { headers: { [LOCK.HOLD]: "ON" } };
const retained = (untilMs) => ({ headers: { [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: new Date(untilMs).toISOString() } });

const VERSIONED = { versioned: [{ fromMs: 0 }] };
const LOCKING = { ...VERSIONED, objectLock: {} };
const OVERWRITE = { overwrite: true };

/** Version `number` in the backup. It was written at ten times that number, and has a content of its own. */
function saved(number, fields = {}) {
  const identity = { version: number, random: "saved", versionId: `${number}-saved`, writtenAtMs: 10 * number };
  const attributes = { contentType: "", metadata: {}, headers: {}, mode: 0, modifiedAtMs: 1, modifiedNs: 0 };
  return { ...identity, ...attributes, kind: "file", sizeBytes: 1, checksum: `xxh3:${number}`, ...fields };
}

/** The version in the store from which `version` was saved. */
function original(version, fields = {}) {
  const { kind, random } = version;
  return { ...version, operation: { random }, tombstone: kind === "deleted", kind: kind === "link" ? Kind.LINK : 0, ...fields };
}

/** The version that an earlier restore has made of `version`. A delete marker has no origin. */
function restored(version, fields = {}) {
  const headers = version.kind === "deleted" ? {} : originHeaders({ versionId: version.versionId, modifiedAt: "" }, [], {});
  return original(version, { operation: { random: "restored" }, headers, ...fields });
}

const [first, second, third] = [saved(1), saved(2), saved(3)];
const marker = (number) => saved(number, { kind: "deleted", sizeBytes: 0 });
const [newer, deletion] = [original(saved(8)), original(marker(9))];
const [empty, held] = [saved(1, { sizeBytes: 0 }), saved(1, HELD)];
const unchecked = saved(1, { checksum: "" });

function plan(versions, stored, { path = "/b/a", overwrite = false, ...settings } = {}) {
  return planFile({ path, versions }, stored, { ...defaultSettings(0), ...settings }, overwrite, NOW_MS);
}

/** "2" writes version 2 with its old time, and "2 now" with the present one. What is empty is left out. */
function summaryOf({ steps, repair, difference, skippedVersions }) {
  const nameOf = ({ version, keepsTime }) => `${version.version}${keepsTime ? "" : " now"}`;
  const writes = steps.map(nameOf).join(", ") || undefined;
  return { writes, repair: repair && nameOf(repair), difference, skipped: skippedVersions || undefined };
}

test.each([
  ["has no versioning", [first, second], {}, { writes: "2", skipped: 1 }],
  ["has no versioning, and the file was deleted", [first, marker(2)], {}, { skipped: 1 }],
  ["has versioning", [first, marker(2), third], VERSIONED, { writes: "1, 2, 3" }],
  ["got versioning later", [first, second], { versioned: [{ fromMs: 15 }] }, { writes: "1 now, 2 now" }],
  [
    "had a pause in its versioning",
    [first, second],
    { versioned: [{ fromMs: 0, toMs: 15 }, { fromMs: 25 }] },
    { writes: "1, 2 now" },
  ],
  ["suspended versioning afterwards", [first, second], { versioned: [{ fromMs: 0, toMs: 25 }] }, { writes: "1, 2" }],
  ["suspended versioning in between", [first, second], { versioned: [{ fromMs: 0, toMs: 15 }] }, { writes: "2", skipped: 1 }],
  ["has an open window", [first, second], { keep: { sinceMs: 1 } }, { writes: "2 now", skipped: 1 }],
  ["has an open window and versioning", [first, second], { ...VERSIONED, keep: { sinceMs: 1 } }, { writes: "1 now, 2 now" }],
])("the plan for a file that the store lacks, if its bucket %s", (_, versions, settings, expected) => {
  expect(summaryOf(plan(versions, [], settings))).toEqual(expected);
});

test.each([
  ["stopped after a version", [first, second, third], [restored(first)], { writes: "2, 3" }],
  ["stopped after a delete marker", [first, marker(2), third], [restored(marker(2)), restored(first)], { writes: "3" }],
  ["stopped before the last delete marker", [first, marker(2)], [restored(first)], { writes: "2" }],
  ["wrote only a delete marker", [marker(1), second], [restored(marker(1))], { writes: "2" }],
  ["has finished", [first, second], [restored(second), restored(first)], { repair: "2 now" }],
  ["was followed by a write", [first, second], [newer, restored(first)], { difference: DIFFERS }],
  ["was followed by a deletion", [first, second, third], [deletion, restored(first)], { writes: "3 now", skipped: 1 }],
  ["left an origin on other content", [first, second], [restored(first, { checksum: "xxh3:8" })], { difference: DIFFERS }],
  ["brought back an old version on purpose", [first, second], [restored(first), original(second)], { difference: DIFFERS }],
])("the plan if an earlier restore %s", (_, versions, stored, expected) => {
  expect(summaryOf(plan(versions, stored, VERSIONED))).toEqual(expected);
});

test.each([
  ["is the same", [first], [original(first)], {}, { repair: "1 now" }],
  ["is the same, with --overwrite", [first], [original(first)], OVERWRITE, { repair: "1 now" }],
  ["is the same, and empty", [empty], [original(empty)], {}, {}],
  ["is the same, but lacks an old version", [first, second], [original(second)], VERSIONED, { repair: "2 now", skipped: 1 }],
  ["was only touched", [first], [original(first, { modifiedAtMs: 2 })], {}, { repair: "1 now" }],
  ["has other content", [first], [newer], {}, { difference: DIFFERS }],
  ["has other content, with --overwrite", [first, second], [newer], OVERWRITE, { writes: "2 now", skipped: 1 }],
  ["has no checksum, and the same size", [unchecked], [original(unchecked)], {}, { repair: "1 now" }],
  ["has no checksum, and another size", [unchecked], [original(unchecked, { sizeBytes: 2 })], {}, { difference: DIFFERS }],
  ["has another mode", [first], [original(first, { mode: 0o600 })], {}, { difference: DIFFERS }],
  ["has become a link", [first], [original(first, { kind: Kind.LINK })], {}, { difference: DIFFERS }],
  ["was deleted", [first], [deletion, original(first)], {}, { writes: "1 now" }],
  ["is deleted in the backup", [first, marker(2)], [newer], VERSIONED, { skipped: 1 }],
  ["is deleted in the backup, with --overwrite", [marker(2)], [newer], { ...VERSIONED, ...OVERWRITE }, {}],
  ["is deleted on both sides", [first, marker(2)], [original(marker(2)), original(first)], VERSIONED, {}],
  ["is a directory with another mode", [empty], [original(empty, { mode: 0o700 })], { path: "/b/d/" }, {}],
  [
    "is a directory with another mode, with --overwrite",
    [empty],
    [original(empty, { mode: 0o700 })],
    { path: "/b/d/", ...OVERWRITE },
    { writes: "1 now" },
  ],
  ["is a directory whose saved marker has content", [first], [newer], { path: "/b/d/" }, { difference: DIFFERS }],
  [
    "has lost its legal hold",
    [held],
    [original(first)],
    LOCKING,
    { difference: "lacks the legal hold that it has in the backup" },
  ],
  ["has lost its legal hold, with --overwrite", [held], [original(first)], { ...LOCKING, ...OVERWRITE }, { writes: "1 now" }],
  ["has lost its legal hold and its content", [held], [newer], LOCKING, { difference: DIFFERS }],
  ["lacks a legal hold in a bucket without object lock", [held], [original(first)], VERSIONED, { repair: "1 now" }],
  [
    "has a shorter retention",
    [saved(1, retained(3_000))],
    [original(first, retained(2_000))],
    LOCKING,
    { difference: "has a shorter retention than in the backup" },
  ],
  ["has a longer retention", [saved(1, retained(2_000))], [original(first, retained(3_000))], LOCKING, { repair: "1 now" }],
  ["lacks a retention that has ended", [saved(1, retained(NOW_MS))], [original(first)], LOCKING, { repair: "1 now" }],
])("the plan for a file in the store that %s", (_, versions, stored, options, expected) => {
  expect(summaryOf(plan(versions, stored, options))).toEqual(expected);
});

test("a repair keeps the time, the lock and the ETag that the file has in the store", () => {
  const { repair } = plan([first], [original(first, { ...HELD, version: 7, modifiedAtMs: 2, modifiedNs: 3 })], LOCKING);
  expect(repair.version).toEqual({ ...first, modifiedAtMs: 2, modifiedNs: 3, headers: { ...HELD.headers, etag: "1-7" } });
});
