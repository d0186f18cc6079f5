import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { RecordedListing, RecordedOperation } from "../../../src/verify/check/history.ts";
import { checkListings } from "../../../src/verify/check/listings.ts";
import { roleOf } from "../../../src/verify/check/model.ts";
import { LONG } from "../../support/long.ts";
import { trueHistory } from "./arbitrary.ts";
import { failedPut, ls, put, restore, rm, unknownPut, unknownRm } from "./write.ts";

function ok(history: RecordedOperation[], ...listings: RecordedListing[]): void {
  expect(checkListings(history, listings)).toMatchObject({ verdict: "ok", violations: [] });
}

function violated(history: RecordedOperation[], listing: RecordedListing, contradiction: string): void {
  const verdict = checkListings(history, [listing]);
  expect(verdict.violations.map((violation) => violation.contradiction)).toEqual([contradiction]);
  expect(verdict.verdict).toBe("violated");
}

describe("a put that returned before a listing began", () => {
  test("is in the listing, at that version or a later one", () => {
    const history = [put(0, 1, 1, "a"), put(5, 30, 2, "b")];
    ok(history, ls(2, 3, [1]), ls(6, 20, [1]), ls(6, 20, [2]), ls(40, 50, [2]));
    violated(history, ls(2, 3, []), "a listing lacks a file whose put had returned before it began");
    violated(history, ls(40, 50, [1]), "a listing shows version 1; version 2 had returned before it began");
  });

  test("may be missing while a removal is running or has an unknown outcome", () => {
    ok([put(0, 1, 1, "a"), rm(5, 30, 2)], ls(6, 20, []), ls(6, 20, [1]), ls(2, 5, []));
    ok([put(0, 1, 1, "a"), unknownRm(2)], ls(100, 101, []), ls(100, 101, [1]));
    violated([put(0, 1, 1, "a"), rm(50, 60, 2)], ls(6, 20, []), "a listing lacks a file whose put had returned before it began");
  });

  test("is in the listing, even if an earlier version was removed", () => {
    const history = [put(0, 1, 1, "a"), rm(5, 30, 2), put(6, 20, 3, "b")];
    violated(history, ls(25, 28, []), "a listing lacks a file whose put had returned before it began");
  });

  test("may be missing if the listing says so, is eventual, or is of another directory", () => {
    const history = [put(0, 1, 1, "a")];
    ok(history, ls(2, 3, [], { complete: false }), ls(2, 3, [], { guarantee: "eventual" }), ls(2, 3, [], { path: "/d/f" }));
    violated(history, ls(2, 3, [], { path: "/" }), "a listing lacks a file whose put had returned before it began");
  });
});

describe("a removal that returned before a listing began", () => {
  test("is not followed by a listing of the file, unless the file was written again", () => {
    const history = [put(0, 1, 1, "a"), rm(2, 3, 2)];
    ok(history, ls(5, 6, []));
    violated(history, ls(5, 6, [1]), "a listing shows version 1 of a file whose removal had returned before it began");
    ok([...history, put(4, 10, 3, "b")], ls(5, 6, [3]), ls(5, 6, []));
    ok([...history, restore(4, 10, 3, 1)], ls(5, 6, [3]));
    ok([...history, unknownPut(4, "b")], ls(5, 6, [3]), ls(5, 6, []));
  });

  test("is recognised by time if tombstones may have been erased", () => {
    const judged = (history: RecordedOperation[], listing: RecordedListing) =>
      checkListings(history, [listing], { tombstonesErased: true }).verdict;
    const history = [put(0, 1, 1, "a"), rm(2, 3, 2), put(10, 20, 1, "b")];
    expect(judged(history, ls(15, 16, [1]))).toBe("ok");
    expect(judged(history, ls(15, 16, []))).toBe("ok");
    expect(judged(history, ls(25, 26, []))).toBe("violated");
    expect(judged(history, ls(5, 6, [1]))).toBe("violated");
  });
});

describe("a listing", () => {
  test("is judged as its rule says, whatever the history", async () => {
    const shape = { operations: 12, overlap: 4, untold: 15, removals: true };
    const span = fc.tuple(fc.integer({ min: -10, max: 150 }), fc.integer({ min: 0, max: 40 }));
    const shown = fc.option(fc.integer({ min: 1, max: 8 }));
    const seen = { ok: 0, violated: 0 };
    const numRuns = LONG ? 3000 : 600;
    await fc.assert(
      fc.property(trueHistory(shape), span, shown, (history, [callNs, lastsNs], version) => {
        const listing = ls(callNs, callNs + lastsNs, [], {
          path: "/",
          entries: version === null ? [] : [{ path: "/f", version }],
        });
        const { verdict } = checkListings(history, [listing], { listsOnlyChosen: true });
        seen[verdict]++;
        expect(verdict).toBe(isPromised(history, listing, version) ? "ok" : "violated");
      }),
      { numRuns },
    );
    expect(Math.min(seen.ok, seen.violated)).toBeGreaterThan(numRuns / 10);
  });

  test("shows only files that somebody wrote", () => {
    const stranger = ls(2, 3, [], { entries: [{ path: "/d/other", version: 1 }] });
    violated([], stranger, "a listing shows a file that no operation wrote");
    violated([put(0, 1, 1, "a")], ls(2, 3, [2]), "a listing shows version 2, which no operation had created");
    violated([put(5, 6, 1, "a")], ls(2, 3, [1]), "a listing shows version 1, which no operation had created");
    violated(
      [failedPut(0, 1, "a")],
      ls(2, 3, [1], { complete: false }),
      "a listing shows version 1, which no operation had created",
    );
    violated([put(0, 1, 1, "a"), rm(5, 9, 2)], ls(6, 8, [2]), "a listing shows version 2, which no operation had created");
    ok([unknownPut(0, "a")], ls(2, 3, [1]), ls(2, 3, []));
  });

  test("may show a change that is undone later, unless the cluster lists only what is chosen", () => {
    for (const later of [put(5, 6, 1, "b"), rm(1, 6, 1)]) {
      const [history, listing] = [[unknownPut(0, "a"), later], ls(2, 3, [1])];
      ok(history, listing);
      expect(checkListings(history, [listing], { listsOnlyChosen: true }).verdict).toBe("violated");
    }
    violated([unknownPut(0, "a"), rm(1, 2, 1)], ls(3, 4, [1]), "a listing shows version 1, which no operation had created");
  });

  test("that is wrong is shown with its entry for the file and what contradicts it", () => {
    const other = put(0, 1, 1, "x", { path: "/d/g" });
    const history = [put(0, 1, 1, "a"), put(2, 3, 2, "b"), other];
    const listing = ls(5, 6, [1]);
    const both = { ...listing, entries: [...listing.entries, { path: "/d/g", version: 1 }] };
    expect(checkListings(history, [both]).violations[0]?.operations).toEqual([put(2, 3, 2, "b"), listing]);
  });
});

/** The rule for one file, checked against the whole history. `version` is the listed one, or null if the file is not listed. */
function isPromised(
  history: readonly RecordedOperation[],
  { callNs, returnNs }: RecordedListing,
  version: number | null,
): boolean {
  const done = history.filter((change) => roleOf(change) === "change");
  const open = history.filter((change) => roleOf(change) === "open" && change.callNs <= returnNs);
  const before = done.filter((change) => (change.returnNs ?? 0) < callNs);
  if (version === null) {
    const removedLater = (put: RecordedOperation) =>
      open.some(({ kind }) => kind === "rm") ||
      done.some((rm) => rm.kind === "rm" && rm.callNs <= returnNs && (rm.version ?? 0) > (put.version ?? 0));
    return before.every((put) => put.kind === "rm" || removedLater(put));
  }
  const maker = done.find((change) => change.version === version);
  const wasMade = maker === undefined ? open.some(({ kind }) => kind !== "rm") : maker.kind !== "rm" && maker.callNs <= returnNs;
  return wasMade && before.every((change) => (change.version ?? 0) <= version);
}
