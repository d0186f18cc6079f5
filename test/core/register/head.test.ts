import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { CHECKSUM_BYTES } from "../../../src/core/base/checksum.ts";
import {
  ARCHIVED_RANGES_MAX,
  CHUNK_BYTES_DEFAULT,
  CHUNKS_MAX,
  EXTENTS_MAX,
  HEAD_BYTES_MAX,
  HEADERS_BYTES_MAX,
} from "../../../src/core/limits.ts";
import { decide, WINDOW_OPERATIONS } from "../../../src/core/register/decide.ts";
import { absentHead, isLive, keptVersion } from "../../../src/core/register/head.ts";
import { archiving, versionsBeyondRetention } from "../../../src/core/register/history.ts";
import { HISTORY_BYTES_MAX } from "../../../src/core/register/history-room.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import type { Amend, Extent, Head, Mutate, OperationId, Version } from "../../../src/core/wire/generated/messages.ts";

let drawn = 0;
function id(stamp = 1_000): OperationId {
  drawn += 1;
  return { stamp, random: drawn.toString(16).padStart(16, "0") };
}

function facts(extents: readonly Extent[] = []): Version {
  return {
    version: 0,
    tombstone: false,
    operation: { stamp: 0, random: "" },
    sizeBytes: extents.length === 0 ? 3 : extents.reduce((sum, one) => sum + (one.checksums.length / 8) * one.chunkSizeBytes, 0),
    modifiedAtMs: 1,
    writtenAtMs: 2,
    checksum: "xxh3:0000000000000000",
    contentType: "",
    metadata: {},
    mode: 0o644,
    by: "test",
    extents,
    kind: 0,
    modifiedNs: 0,
    headers: {},
  };
}

const base = (operation: OperationId, attempt = 1): Omit<Mutate, "put"> => ({
  path: "/f",
  operation,
  attempt,
  budgetMs: 1,
  ack: 0,
});
const put = (operation = id(), more: Partial<Mutate> = {}): Mutate => ({
  ...base(operation),
  put: { version: facts(), content: new Uint8Array(3) },
  ...more,
});
const remove = (operation = id(), more: Partial<Mutate> = {}): Mutate => ({
  ...base(operation),
  remove: { writtenAtMs: 3, by: "test" },
  ...more,
});
const restore = (version: number, operation = id()): Mutate => ({
  ...base(operation),
  restore: { version, writtenAtMs: 3, by: "test" },
});

const KEPT = 3;
const KEEP = { keepVersions: KEPT, keepSinceMs: 0, nowMs: 0 };
function apply(head: Head, mutate: Mutate, nowMs = 1): Head {
  const decision = decide(head, mutate, { ...KEEP, nowMs });
  if (decision.kind !== "changed") throw new Error(`expected a change, got ${decision.kind}`);
  return headCodec.decode(headCodec.encode(decision.head));
}

describe("change functions", () => {
  test("versions are 1, 2, 3 …, with deletes and restores included", async () => {
    const steps = fc.array(fc.constantFrom("put", "remove", "restore"), { maxLength: 30 });
    await fc.assert(
      fc.property(steps, (kinds) => {
        let head = absentHead(0);
        for (const kind of kinds) {
          const before = head.current.version;
          const kept = head.history.find((version) => !version.tombstone)?.version ?? 0;
          const mutate = kind === "put" ? put() : kind === "remove" ? remove() : restore(kept);
          const decision = decide(head, mutate, KEEP);
          if (decision.kind === "refused") {
            expect(decision.head.current.version).toBe(before);
            continue;
          }
          head = apply(head, mutate);
          expect(head.current.version).toBe(before + 1);
          expect(head.history.length).toBeLessThanOrEqual(KEPT);
          expect(head.history.map(({ version }) => version)).toEqual(head.history.map((_, i) => before - i));
        }
      }),
    );
  });

  test("conditions: absent, version, and the version's operation", () => {
    const first = put();
    const one = apply(absentHead(0), first);
    const refusal = (head: Head, mutate: Mutate): string => {
      const decision = decide(head, mutate, KEEP);
      return decision.kind === "refused" ? decision.outcome.refusal : decision.kind;
    };
    expect(refusal(absentHead(0), put(id(), { precondition: { absent: true, version: 0, random: "" } }))).toBe("changed");
    expect(refusal(one, put(id(), { precondition: { absent: true, version: 0, random: "" } }))).toBe("ALREADY_EXISTS");
    expect(refusal(one, put(id(), { precondition: { absent: false, version: 1, random: "" } }))).toBe("changed");
    expect(refusal(one, put(id(), { precondition: { absent: false, version: 2, random: "" } }))).toBe("VERSION_DIFFERS");
    expect(refusal(one, put(id(), { precondition: { absent: false, version: 1, random: first.operation.random } }))).toBe(
      "changed",
    );
    expect(refusal(one, put(id(), { precondition: { absent: false, version: 1, random: "f".repeat(16) } }))).toBe(
      "VERSION_DIFFERS",
    );
    expect(refusal(absentHead(0), remove())).toBe("NOT_FOUND");
    expect(refusal(apply(one, remove()), remove())).toBe("NOT_FOUND");
    expect(refusal(one, restore(9))).toBe("NOT_FOUND");
    const gone = apply(one, remove());
    expect(isLive(gone)).toBe(false);
    expect(refusal(gone, put(id(), { precondition: { absent: true, version: 0, random: "" } }))).toBe("changed");
  });

  test("an amendment changes headers of a kept version, and nothing else", () => {
    const first = put();
    const two = apply(apply(absentHead(0), first), put());
    const amend = (some: Partial<Amend> = {}, operation = id()): Mutate => ({
      ...base(operation),
      amend: { version: 1, random: first.operation.random, headers: { etag: "e" }, ...some },
    });
    const mutate = amend();
    const decision = decide(two, mutate, KEEP);
    if (decision.kind !== "revised") throw new Error(decision.kind);
    const [old] = two.history;
    expect(decision.head).toMatchObject({ current: two.current, history: [{ ...old, headers: { etag: "e" } }] });
    expect(decision.content).toEqual({ from: "version", version: two.current });
    const outcome = { operation: mutate.operation, refusal: "", version: 1 };
    expect(decide(decision.head, mutate, KEEP)).toEqual({ kind: "recorded", outcome, version: null });
    const more = decide(decision.head, amend({ headers: { etag: "", lock: "on" } }), KEEP);
    expect(more.kind === "revised" && more.head.history[0]?.headers).toEqual({ lock: "on" });
    const large = { kind: "refused", outcome: { refusal: "BAD_USAGE" } };
    expect(decide(two, amend({ headers: { a: "x".repeat(HEADERS_BYTES_MAX) } }), KEEP)).toMatchObject(large);
    const gone = apply(two, remove());
    const others: readonly [Head, Mutate][] = [
      [two, amend({ version: 3 })],
      [two, amend({ random: "f".repeat(16) })],
      [absentHead(0), amend({ version: 0, random: "" })],
      [gone, amend({ version: 3, random: gone.current.operation.random })],
    ];
    for (const [head, other] of others)
      expect(decide(head, other, KEEP)).toMatchObject({ kind: "refused", outcome: { refusal: "VERSION_DIFFERS" } });
  });

  test("a restore repeats the old version under a new number, and names the old bytes", () => {
    const one = apply(absentHead(0), put());
    const two = apply(one, put());
    const decision = decide(two, restore(1), KEEP);
    if (decision.kind !== "changed") throw new Error(decision.kind);
    expect(decision.version.version).toBe(3);
    expect(decision.content).toEqual({ from: "version", version: keptVersion(two, 1) ?? two.current });
    expect(decision.head.history.map(({ version }) => version)).toEqual([2, 1]);
  });

  test("the history is bounded by bytes as well as by count, newest first", () => {
    const checksums = new Uint8Array(HISTORY_BYTES_MAX / 2);
    const huge: readonly Extent[] = [{ upload: "0".repeat(16), chunkSizeBytes: 1, checksums, first: 0, sizeBytes: 0 }];
    let head = absentHead(0);
    for (let i = 0; i < 5; i += 1) head = apply(head, put(id(), { put: { version: facts(huge), content: new Uint8Array(0) } }));
    expect(head.history.map(({ version }) => version)).toEqual([4, 3, 2]);
    expect(headCodec.encode(head).length).toBeLessThan(HEAD_BYTES_MAX);
  });
});

describe("retention by age", () => {
  const putAt = (head: Head, nowMs: number): Head => apply(head, put(), nowMs);
  const written = [100, 200, 300].reduce(putAt, absentHead(0));
  const keptAfter = (keepSinceMs: number): readonly number[] => {
    const decision = decide(written, put(), { keepVersions: 10, keepSinceMs, nowMs: 400 });
    if (decision.kind !== "changed") throw new Error(decision.kind);
    return decision.head.history.map(({ version }) => version);
  };

  test("counts from when a version was replaced, not from when it was written, and always keeps the last one", () => {
    expect(keptAfter(0)).toEqual([3, 2, 1]);
    expect(keptAfter(200)).toEqual([3, 2, 1]); // version 1 was replaced at 200, version 2 at 300
    expect(keptAfter(201)).toEqual([3, 2]);
    expect(keptAfter(301)).toEqual([3]);
    expect(keptAfter(1_000_000)).toEqual([3]);
  });

  test("no version is older than the one before it, even if the coordinator's clock went back", () => {
    const back = [300, 100, 400].reduce(putAt, absentHead(0));
    expect([back.current, ...back.history].map(({ writtenAtMs }) => writtenAtMs)).toEqual([400, 300, 300]);
    expect(putAt(apply(back, remove(), 50), 60).current.writtenAtMs).toBe(400);
  });
});

describe("exactly once (P12, P13)", () => {
  test("an operation that the head still lists is answered with its outcome, before any condition is checked", () => {
    const first = put(id(), { precondition: { absent: true, version: 0, random: "" } });
    const one = apply(absentHead(0), first);
    const again = decide(one, { ...first, attempt: 2 }, KEEP);
    expect(again).toMatchObject({ kind: "recorded", outcome: { refusal: "", version: 1 }, version: { version: 1 } });
  });

  test("a recorded refusal stays a refusal, even if the condition has become true", () => {
    const refused = put(id(), { precondition: { absent: false, version: 2, random: "" }, attempt: 2 });
    const decision = decide(apply(absentHead(0), put()), refused, KEEP);
    if (decision.kind !== "refused") throw new Error(decision.kind);
    expect(decision.head.current.version).toBe(1);
    const later = apply(decision.head, put());
    expect(decide(later, refused, KEEP)).toMatchObject({ kind: "recorded", outcome: { refusal: "VERSION_DIFFERS" } });
  });

  test("a refusal can be recorded for a file that does not exist, and its first version is still 1", () => {
    const decision = decide(absentHead(0), remove(id(), { attempt: 2 }), KEEP);
    if (decision.kind !== "refused") throw new Error(decision.kind);
    const recorded = headCodec.decode(headCodec.encode(decision.head));
    expect(isLive(recorded)).toBe(false);
    expect(apply(recorded, put()).current.version).toBe(1);
    expect(apply(recorded, put()).history).toHaveLength(0);
  });

  test("an operation is never applied twice, whatever the order of stamps: the head lists it or has forgotten its stamp", async () => {
    const stamps = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 3 * WINDOW_OPERATIONS });
    await fc.assert(
      fc.property(stamps, (drawnStamps) => {
        let head = absentHead(0);
        const applied: Mutate[] = [];
        for (const stamp of drawnStamps) {
          const mutate = put(id(stamp));
          const decision = decide(head, mutate, KEEP);
          if (decision.kind === "changed") {
            head = decision.head;
            applied.push(mutate);
          } else expect(decision.kind).toBe("stale");
          expect(head.window.length).toBeLessThanOrEqual(WINDOW_OPERATIONS);
        }
        for (const mutate of applied) expect(decide(head, { ...mutate, attempt: 2 }, KEEP).kind).not.toBe("changed");
      }),
    );
  });
});

test("a coordinator that was overtaken changes nothing in the archive (P37)", () => {
  const path = "version /f 0000000001";
  const decided = (head: Head, mutate: Mutate) => decide(head, { ...mutate, path }, { ...KEEP, keepVersions: 0 });
  const first = decided(absentHead(0), put(id(20)));
  if (first.kind !== "changed") throw new Error("an empty register takes every version");
  expect(decided(first.head, put(id(20)))).toMatchObject({ kind: "refused", outcome: { refusal: "VERSION_DIFFERS" } });
  expect(decided(first.head, remove(id(19)))).toMatchObject({ kind: "refused", outcome: { refusal: "VERSION_DIFFERS" } });
  const removed = decided(first.head, remove(id(30)));
  if (removed.kind !== "changed") throw new Error("a newer coordinator may delete the register");
  expect(decided(removed.head, put(id(25)))).toMatchObject({ kind: "refused", outcome: { refusal: "VERSION_DIFFERS" } });
  expect(decided(removed.head, put(id(31)))).toMatchObject({ kind: "changed" });
});

test("a head that keeps every version has room for the largest ones (P37)", () => {
  const always = [{ fromMs: 0 }];
  const extentsOf = (parts: number, chunks: number): Extent[] =>
    Array.from({ length: parts }, (_, part) => ({
      upload: "0123456789abcdef",
      chunkSizeBytes: CHUNK_BYTES_DEFAULT,
      first: part * chunks,
      sizeBytes: chunks * CHUNK_BYTES_DEFAULT,
      checksums: new Uint8Array(CHECKSUM_BYTES * chunks),
    }));
  let head = absentHead(0);
  const largest = extentsOf(EXTENTS_MAX, 3);
  for (const extents of [extentsOf(1, CHUNKS_MAX - 1_000), largest, largest, largest]) {
    const leaving = versionsBeyondRetention(head, KEPT, always);
    const mutate = put(id(), { put: { version: facts(extents), content: new Uint8Array(0) } });
    const decision = decide(head, mutate, { ...KEEP, nowMs: 1 }, { periods: always });
    if (decision.kind !== "changed") throw new Error(`expected a change, got ${decision.kind}`);
    head = leaving.length > 0 ? archiving(decision.head, leaving) : decision.head;
    expect(headCodec.encode(head).length).toBeLessThanOrEqual(HEAD_BYTES_MAX);
  }
});

test("when the archive has too many gaps, the current version can be discarded, and those that leave no new gap", () => {
  const archived = Array.from({ length: ARCHIVED_RANGES_MAX }, (_, index) => [10 * index + 1, 10 * index + 3]).flat();
  const written = apply(absentHead(0), put());
  const head = {
    ...written,
    current: { ...written.current, version: 100_000 },
    older: { last: 100_000, archived, storedBytes: 0 },
  };
  const discarded = (version: number) => {
    const discard = { version, random: head.current.operation.random };
    const decision = decide(head, { ...base(id()), discard }, KEEP);
    return decision.kind === "stale" ? decision.kind : decision.outcome.refusal;
  };
  expect([1, 2, 3, 11, 12, 13].map(discarded)).toEqual(["", "BAD_USAGE", "", "", "BAD_USAGE", ""]);
  expect(discarded(100_000)).toBe("");
});

test("if a head holds very many versions, the oldest are archived first, some at a time (P37)", () => {
  const always = [{ fromMs: 0 }];
  let head = absentHead(0);
  for (let version = 1; version <= 300; version += 1) {
    const decision = decide(head, put(id(1_000 + version)), { ...KEEP, nowMs: 1 }, { periods: always });
    if (decision.kind === "changed") head = decision.head;
  }
  const archived = [];
  for (
    let leaving = versionsBeyondRetention(head, KEPT, always);
    leaving.length > 0;
    leaving = versionsBeyondRetention(head, KEPT, always)
  ) {
    expect(leaving.length).toBeLessThanOrEqual(100);
    head = archiving(head, leaving);
    archived.push(...leaving.map(({ version }) => version).reverse());
  }
  const kept = head.history.map(({ version }) => version).reverse();
  expect([...archived, ...kept]).toEqual(Array.from({ length: 299 }, (_, index) => index + 1));
});
