/** Which versions stay if each has thousands of parts. */

import { expect, test } from "bun:test";
import { archivedName } from "../../../src/core/base/register-name.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { keptPeriods } from "../../../src/core/cluster/retention/mirror-keep.ts";
import { CHUNK_BYTES_MAX, CHUNKS_MAX, KEY_ENVELOPE_BYTES_MAX, MIB, PARTS_MAX } from "../../../src/core/limits.ts";
import { archivedBelow } from "../../../src/core/register/archived.ts";
import { KEY_ENVELOPE } from "../../../src/core/register/customer-key.ts";
import { decide } from "../../../src/core/register/decide.ts";
import { absentHead, NO_VERSION } from "../../../src/core/register/head.ts";
import { archiving, versionsBeyondRetention } from "../../../src/core/register/history.ts";
import { fitsHead, reducedVersionCount } from "../../../src/core/register/history-room.ts";

const REMOVE = { remove: { by: "" } };

function putOf(parts: number, chunks: number, chunkSizeBytes = 4 * MIB, more = {}) {
  const extents = Array.from({ length: parts }, (_, at) => {
    const count = Math.floor((chunks + at) / parts);
    return {
      upload: "0".repeat(16),
      chunkSizeBytes,
      checksums: new Uint8Array(8 * count),
      first: 0,
      sizeBytes: count * chunkSizeBytes,
    };
  });
  return { put: { version: { ...NO_VERSION, sizeBytes: chunks * chunkSizeBytes, extents, ...more } } };
}

const LARGEST = putOf(PARTS_MAX, CHUNKS_MAX, CHUNK_BYTES_MAX, {
  metadata: { a: "x".repeat(4_000) },
  headers: { a: "x".repeat(8_000) },
});
const LOCKED = { put: { version: { ...LARGEST.put.version, headers: { [LOCK.HOLD]: "ON" } } } };

/** Applies the changes as a coordinator does, at the times 1, 2, 3 …, and returns the numbers of the old versions. */
function keptAfter(changes, { periods = [], keepVersions = 10, path = "/f", random = "" } = {}): number[] {
  let head = absentHead(0);
  for (const [at, change] of changes.entries()) {
    const operation = { stamp: at + 1, random: (random || `${at}`).padStart(16, "0") };
    const leaving = versionsBeyondRetention(head, keepVersions, periods);
    const decision = decide(head, { path, operation, ...change }, { keepVersions, keepSinceMs: 0, nowMs: at + 1 }, { periods });
    head = archiving(decision.head, leaving);
    expect(fitsHead(head)).toBe(true);
  }
  return [...head.history.map(({ version }) => version), ...archivedBelow(head, Number.POSITIVE_INFINITY)];
}

test("the largest object keeps its previous version, unless no old versions are wanted", () => {
  expect(keptAfter([LARGEST, LARGEST, LARGEST])).toEqual([2]);
  expect(keptAfter([LARGEST, LARGEST], { keepVersions: 0 })).toEqual([]);
});

test("the largest seal takes no room from the previous version, with or without versioning", () => {
  const { version } = LARGEST.put;
  const sealed = {
    put: { version: { ...version, headers: { ...version.headers, [KEY_ENVELOPE]: "x".repeat(KEY_ENVELOPE_BYTES_MAX) } } },
  };
  expect(keptAfter([sealed, sealed, sealed])).toEqual([2]);
  expect(keptAfter([sealed, REMOVE, sealed])).toEqual([2, 1]);
  expect(keptAfter([sealed, sealed, LARGEST, sealed, REMOVE], { periods: [{ fromMs: 0 }] })).toEqual([4, 3, 2, 1]);
});

test("the sizes of compressed chunks take no room from the previous version", () => {
  const { version } = LARGEST.put;
  const extents = version.extents.map((extent) => ({ ...extent, compressedSizes: new Uint8Array(extent.checksums.length / 2) }));
  const compressed = { put: { version: { ...version, extents } } };
  expect(keptAfter([compressed, compressed, compressed])).toEqual([2]);
  expect(keptAfter([compressed, REMOVE, compressed])).toEqual([2, 1]);
});

test("it stays in the trash, and also when its name is used again", () => {
  expect(keptAfter([LARGEST, REMOVE])).toEqual([1]);
  expect(keptAfter([LARGEST, REMOVE, LARGEST])).toEqual([2, 1]);
});

test.each([
  ["versioning", LARGEST, [{ fromMs: 0 }]],
  ["--keep", LARGEST, keptPeriods([], { forMs: 100 }, 0)],
  ["a lock", LOCKED, []],
])("%s keeps all its versions", (_, put, periods) => {
  expect(keptAfter([put, put, put, REMOVE], { periods })).toEqual([3, 2, 1]);
});

test("after versioning is suspended, a kept version and the recent ones do not overfill the head", () => {
  const changes = [putOf(6_000, 18_000), ...Array(11).fill(putOf(1_600, 4_800))];
  expect(keptAfter(changes, { periods: [{ fromMs: 0, toMs: 2 }] })).toEqual([11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1]);
});

test("a locked version can be archived again after an interruption, without piling up in its register", () => {
  const archive = { keepVersions: 0, path: archivedName("/f", 1) };
  expect(keptAfter([LOCKED, LOCKED, LOCKED], { ...archive, random: "a" })).toEqual([]);
  expect(keptAfter([LOCKED, LOCKED], archive)).toEqual([1]);
});

test.each([
  [1_900, 2, undefined],
  [3_000, 2, 6],
  [PARTS_MAX, 3, 1],
])("with %i parts of %i chunks, the reported limit of %p is what stays", (parts, chunks, count) => {
  const change = putOf(parts, parts * chunks);
  expect(reducedVersionCount(change.put.version, 10)).toBe(count);
  expect(reducedVersionCount(change.put.version, 1)).toBeUndefined();
  expect(keptAfter(Array((count ?? 10) + 2).fill(change))).toHaveLength(count ?? 10);
});
