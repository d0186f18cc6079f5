import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { codeOf } from "../../../src/core/base/errors.ts";
import { archivedBelow } from "../../../src/core/register/archived.ts";
import { fileIdOf } from "../../../src/core/register/file-id.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { Kind, type Version } from "../../../src/core/wire/generated/messages.ts";
import { operationsNamed, summarizeHead, versionsNamed } from "../../../src/core/wire/head-summary.ts";
import { labelsOf } from "../../../src/core/wire/object-labels.ts";

const number = fc.nat(2 ** 40);
const operation = fc.record({ stamp: number, random: fc.constantFrom("", "00112233445566aa") });
/** Sizes and chunk lists that match, as the codec requires. */
const content = fc.oneof(
  fc.record({ sizeBytes: fc.nat(2 ** 40), extents: fc.constant([]) }),
  fc
    .record({ chunkCount: fc.integer({ min: 1, max: 25 }), chunkSizeBytes: fc.integer({ min: 1, max: 2 ** 20 }) })
    .map(({ chunkCount, chunkSizeBytes }) => ({
      sizeBytes: chunkCount * chunkSizeBytes,
      extents: [
        { upload: "00112233445566bb", chunkSizeBytes, checksums: new Uint8Array(8 * chunkCount), first: 0, sizeBytes: 0 },
      ],
    })),
);
const facts = fc.record({
  version: fc.nat(1000),
  tombstone: fc.boolean(),
  operation,
  modifiedAtMs: fc.integer({ min: -(2 ** 50), max: 2 ** 50 }),
  writtenAtMs: fc.integer({ min: -(2 ** 50), max: 2 ** 50 }),
  checksum: fc.string(),
  contentType: fc.string(),
  metadata: fc.dictionary(fc.string(), fc.string(), { maxKeys: 3, noNullPrototype: true }),
  mode: fc.nat(0o777),
  by: fc.string(),
  kind: fc.constantFrom(Kind.FILE, Kind.LINK),
  fileId: fc.constantFrom(undefined, "00112233445566aa", "00112233445566cc"),
  modifiedNs: fc.nat(999_999),
  headers: fc.dictionary(fc.constantFrom("etag", "expires", "x-amz-checksum-sha1"), fc.string(), { noNullPrototype: true }),
});
const version: fc.Arbitrary<Version> = fc.tuple(facts, content).map(([some, more]) => ({ ...some, ...more }));
const heads = fc.record({
  current: version,
  history: fc.array(version, { maxLength: 4 }),
  window: fc.array(fc.record({ operation, refusal: fc.constantFrom("", "NOT_FOUND"), version: fc.nat(9) }), { maxLength: 4 }),
  forgotten: number,
  older: fc.option(
    fc.record({ last: number, archived: fc.constantFrom([], [3, 3], [1, 4, 6, 7]), storedBytes: fc.nat(2 ** 40) }),
  ),
});

const shown = (v: Version | undefined) =>
  v && {
    version: v.version,
    tombstone: v.tombstone,
    sizeBytes: v.sizeBytes,
    modifiedAtMs: v.modifiedAtMs,
    writtenAtMs: v.writtenAtMs,
    checksum: v.checksum,
    by: v.by,
    kind: v.kind,
    etag: v.headers.etag ?? "",
    labels: labelsOf(v.headers),
  };

describe("the summary of a head", () => {
  test("agrees with the codec for every head", async () => {
    await fc.assert(
      fc.property(heads, (head) => {
        const bytes = headCodec.encode(head);
        const decoded = headCodec.decode(bytes);
        const summary = summarizeHead(bytes);
        const named = [decoded.current, ...decoded.history].map((v) => v.operation.random);
        expect(operationsNamed(bytes)).toEqual(named);
        expect(versionsNamed(bytes)).toBe(named.length);
        expect(summary.current).toEqual(shown(decoded.current) ?? summary.current);
        expect(summary.previous).toEqual(shown(decoded.history[0]));
        const archived = [...archivedBelow(decoded, Number.POSITIVE_INFINITY)];
        expect(summary.oldVersions).toBe(decoded.history.filter(({ tombstone }) => !tombstone).length + archived.length);
        const versions = [decoded.current, ...decoded.history];
        const isSole = versions.length + archived.length === 1 && !decoded.current.tombstone;
        expect(summary.soleOperation).toBe(isSole ? named[0] : undefined);
        expect(summary.last).toBe(Math.max(decoded.current.version, decoded.older?.last ?? 0));
        expect(summary.kept).toEqual(versions.map(({ version, writtenAtMs }) => ({ version, writtenAtMs })));
        const other = versions.findIndex((one) => fileIdOf(one) !== fileIdOf(decoded.current));
        expect(summary.replacing).toEqual(summary.kept[other - 1]);
        expect(summary.storedBytes).toBe(versions.reduce((sum, v) => sum + v.sizeBytes, decoded.older?.storedBytes ?? 0));
      }),
    );
  });

  test("a damaged archive gives counts that the catalogue can store", async () => {
    const head = { current: (await fc.sample(version, { numRuns: 1 }))[0], history: [], window: [], forgotten: 1 };
    const bytes = headCodec.encode({
      ...head,
      older: { last: 9, archived: [9, 2], storedBytes: Number.MAX_SAFE_INTEGER },
    } as never);
    expect(summarizeHead(bytes)).toMatchObject({ oldVersions: 0, storedBytes: Number.MAX_SAFE_INTEGER });
  });

  // 26, 0 is an empty operation, which every version needs.
  test.each([
    ["the tag of a version", (wide) => [...wide(10), 2, 26, 0]],
    ["the length of a version", (wide) => [10, ...wide(2), 26, 0]],
    ["a tag in a version", (wide) => [10, 8, ...wide(8), 1, 26, 0]],
    ["the length of an operation", (wide) => [10, 6, 26, ...wide(0)]],
    ["the length of a header", (wide) => [10, 9, 26, 0, 130, 1, ...wide(0)]],
    ["a tag in a header", (wide) => [10, 11, 26, 0, 130, 1, 6, ...wide(10), 0]],
    ["a tag after the versions", (wide) => [32, 0, ...wide(32), 1]],
    ["a tag in the archive", (wide) => [42, 6, ...wide(8), 1]],
  ])("%s may not have more than 32 bits", (_, headWith) => {
    const bytesWith = (fifthByte) => Uint8Array.from(headWith((low) => [low | 128, 128, 128, 128, fifthByte]));
    expect(() => summarizeHead(bytesWith(0))).not.toThrow();
    expect(() => summarizeHead(bytesWith(16))).toThrow("more than 32 bits");
  });

  test("bytes that are not a head are refused", async () => {
    const bytes = headCodec.encode({
      current: (await fc.sample(version, { numRuns: 1 }))[0],
      history: [],
      window: [],
      forgotten: 1,
    } as never);
    expect(() => summarizeHead(bytes.subarray(0, 5))).toThrow();
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (garbage) => {
        try {
          summarizeHead(garbage);
        } catch (error) {
          expect(codeOf(error)).toBe("CORRUPT");
        }
      }),
    );
  });
});
