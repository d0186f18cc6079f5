/** What a mirror adds to its copy of one object, for each way in which the copy can differ from the source. */
import { expect, test } from "bun:test";
import { LOCK } from "../../../../src/core/cluster/retention/locks.ts";
import { amendmentFor } from "../../../../src/frontends/s3/import/labels.ts";
import { planFor } from "../../../../src/frontends/s3/mirror/plan.ts";
import { formatOrigin, UPLOAD } from "../../../../src/frontends/s3-protocol/attributes.ts";

/** The name "v2" is a version from second 2, and "d3" is a delete marker from second 3. The version "u" has no time. */
const timeOf = (name: string) => 1_000 * Number(name.slice(1));

function atSource(name: string) {
  const modifiedAt = name === "u" ? undefined : new Date(timeOf(name)).toISOString();
  return { key: "a", versionId: name, modifiedAt, etag: name, sizeBytes: 1, isDeleteMarker: name.startsWith("d") };
}

function atCopy(name: string, index: number) {
  const tombstone = name.startsWith("d");
  const headers = tombstone ? {} : { etag: name, [UPLOAD]: formatOrigin(atSource(name)) };
  return { version: index + 1, operation: { random: "00" }, writtenAtMs: timeOf(name), sizeBytes: 1, tombstone, headers };
}

const namesIn = (text: string) => text.split(" ").filter(Boolean);
const textOf = (versions = []) => [...versions].map(({ versionId }) => versionId).join(" ");

test.each([
  ["neither side has the object", "", "", {}],
  ["the source has nothing of a deleted object", "", "v1 d2", {}],
  ["the source has nothing of a current object", "", "v1", { removes: true, isLoss: true }],
  ["the object is new", "v1 v2", "", { missing: "v1 v2" }],
  ["a new object is already deleted", "v1 d2", "", { missing: "v1 d2" }],
  ["both sides have the same versions", "v1 v2", "v1 v2", {}],
  ["both sides have the same deletion", "v1 d2", "v1 d2", {}],
  ["the source has discarded an old version", "v2", "v1 v2", {}],
  ["the copy has discarded an old version", "v1 v2", "v2", {}],
  ["the copy has discarded all but a deletion", "v1 d2", "d2", {}],
  ["the source has newer versions", "v1 v2 v3", "v1", { missing: "v2 v3" }],
  ["the source has replaced its only version", "v2", "v1", { missing: "v2" }],
  ["the source has replaced a version within the same second", "w1", "v1", { missing: "w1" }],
  ["the source has a version without a time", "u", "v1", { missing: "u" }],
  ["the source has deleted the object", "v1 d2", "v1", { missing: "d2", isLoss: true }],
  ["the source has deleted the object and written it again", "v1 d2 v3", "v1", { missing: "d2 v3" }],
  ["the source has deleted a deleted object again", "v1 d2 d3", "v1 d2", { missing: "d3" }],
  ["the source has discarded its current version", "v1", "v1 v2", { missing: "v1", setBack: "v1", isLoss: true }],
  ["the source has discarded its delete marker", "v1", "v1 d2", { missing: "v1", setBack: "v1" }],
  ["the source has only versions that are older than the copy's", "v1 v2", "v3", { missing: "v2", setBack: "v2", isLoss: true }],
  ["the source has gone back to a deletion", "v1 d2", "v1 d2 v3", { missing: "d2", setBack: "d2", isLoss: true }],
  ["the source has gone back behind a deleted object", "v1", "v1 v2 d3", { missing: "v1", setBack: "v1" }],
  ["an older version follows a newer one at the source", "v2 v3 v1", "v2", { missing: "v3 v1", setBack: "v1", isLoss: true }],
  ["the copy has already gone back with the source", "v1", "v1 v2 v1", {}],
])("the plan when %s", (_, source, copy, expected) => {
  const { missing, setBack, ...plan } = planFor(namesIn(source).map(atSource), namesIn(copy).map(atCopy).toReversed());
  const nothing = { missing: "", setBack: "", removes: false, isLoss: false };
  expect({ ...plan, missing: textOf(missing), setBack: textOf(setBack) }).toEqual({ ...nothing, ...expected });
});

const lock = (mode: string, second: number) => ({ [LOCK.MODE]: mode, [LOCK.UNTIL]: new Date(1_000 * second).toISOString() });

test.each([
  ["releases its hold", { [LOCK.HOLD]: "ON" }, { [LOCK.HOLD]: "OFF" }, {}],
  ["shortens its retention", lock("GOVERNANCE", 5), lock("GOVERNANCE", 2), {}],
  ["has a stricter but shorter retention", lock("GOVERNANCE", 5), lock("COMPLIANCE", 2), lock("COMPLIANCE", 5)],
  [
    "has a longer but weaker retention",
    lock("COMPLIANCE", 5),
    lock("GOVERNANCE", 9),
    { [LOCK.UNTIL]: new Date(9_000).toISOString() },
  ],
])("the lock of the copy is not weakened when the source %s", (_, own, source, expected) => {
  expect(amendmentFor(own, source, 1_000)).toEqual(expected);
});
