import { expect, test } from "bun:test";
import { hasFeature } from "../../../src/core/cluster/levels/features.ts";
import { FORMAT_LEVEL } from "../../../src/core/cluster/levels/format-level.ts";

// These numbers are stored in cluster maps, and released servers and clients act on them.
test.each([
  ["sharedChunks", "format", 2],
  ["objects", "format", 3],
  ["versioning", "format", 4],
  ["severalSuperNodes", "storeLevel", 1],
  ["encryption", "storeLevel", 1],
  ["erasureCoding", "storeLevel", 1],
  ["fileSystem", "storeLevel", 1],
  ["bucketPolicies", "storeLevel", 1],
  ["packedBucketSettings", "storeLevel", 1],
  ["keyRights", "storeLevel", 1],
  ["leases", "storeLevel", 2],
  ["replacingVersions", "storeLevel", 2],
  ["leadingSlashes", "storeLevel", 5],
  ["fingerprintedStripes", "storeLevel", 6],
  ["largeInline", "storeLevel", 6],
  ["customerKeys", "storeLevel", 6],
])("%s is available from %s %d, whatever the other level is", (feature, scale, level) => {
  expect(hasFeature({}, feature)).toBe(false);
  expect(hasFeature({ format: 9, storeLevel: 9, [scale]: level - 1 }, feature)).toBe(false);
  expect(hasFeature({ [scale]: level }, feature)).toBe(true);
});

test("no feature needs a format level that released clients refuse", () => {
  expect(FORMAT_LEVEL).toBe(4);
});
