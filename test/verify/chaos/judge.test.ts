import { describe, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { valueIdOf } from "../../../src/verify/chaos/contents.ts";
import { compareAll, differences, explained } from "../../../src/verify/chaos/final.ts";
import { failedAndSeen, Judge, lostPuts } from "../../../src/verify/chaos/judge.ts";
import { Round } from "../../../src/verify/chaos/round.ts";
import { Workload } from "../../../src/verify/chaos/workload.ts";
import type { RecordedOperation } from "../../../src/verify/check/history.ts";

let now = 0;
function operation(changed: Partial<RecordedOperation>): RecordedOperation {
  now += 10;
  return {
    client: 1,
    kind: "put",
    path: "/a",
    version: null,
    valueId: null,
    callNs: now,
    returnNs: now + 5,
    outcome: "ok",
    ...changed,
  };
}

describe("acknowledged puts", () => {
  const kept = (...versions: number[]) => versions.map((version) => ({ version }));

  test("that are among the kept versions, or too old to be kept, are not lost", () => {
    const recorded = [operation({ version: 1 }), operation({ version: 4 }), operation({ kind: "rm", version: 5 })];
    expect(lostPuts(recorded, "/a", kept(5, 4, 3), 2)).toEqual([]);
  });

  test("that retention should have kept, but that are missing, are lost", () => {
    const lost = lostPuts([operation({ version: 4, valueId: "x" })], "/a", kept(5, 3), 2);
    expect(lost).toHaveLength(1);
    expect(lost[0]).toContain("/a@4");
  });

  test("above the current version are lost, even if the file is gone altogether", () => {
    expect(lostPuts([operation({ version: 7 })], "/a", kept(6, 5), 2)).toHaveLength(1);
    expect(lostPuts([operation({ version: 1 })], "/a", [], 10)).toHaveLength(1);
  });

  test("of other files, and unknown or failed ones, prove nothing", () => {
    const recorded = [
      operation({ version: 9, path: "/b" }),
      operation({ outcome: "unknown", returnNs: null }),
      operation({ outcome: "fail" }),
    ];
    expect(lostPuts(recorded, "/a", kept(1), 10)).toEqual([]);
  });
});

describe("what definitely failed", () => {
  test("must not be read", () => {
    const failed = operation({ outcome: "fail", valueId: "bad" });
    expect(failedAndSeen([failed, operation({ kind: "get", version: 3, valueId: "good" })])).toEqual([]);
    expect(failedAndSeen([failed, operation({ kind: "get", version: 3, valueId: "bad" })])).toHaveLength(1);
  });
});

describe("a round", () => {
  test("finds reads of bytes that nobody wrote, and of mixed contents", () => {
    const round = new Round("/chaos/x", 1, 2);
    round.writes("id1", "xxh3:1");
    round.reads("/a", 1, "id1", "xxh3:1");
    expect(round.findings).toEqual([]);
    round.reads("/a", 2, "id1", "xxh3:2");
    round.reads("/a", 3, "id2", "xxh3:1");
    expect(round.findings).toHaveLength(2);
  });
});

describe("at the end", () => {
  const fate = { version: 3, valueId: "c", open: ["d"] };

  test("a file is as it was judged, or an open change has been applied", () => {
    expect(explained(fate, { version: 3, valueId: "c" })).toBe(true);
    expect(explained(fate, { version: 4, valueId: "d" })).toBe(true);
    expect(explained({ ...fate, open: [null] }, null)).toBe(true);
    expect(explained({ version: null, valueId: null, open: [] }, null)).toBe(true);
  });

  test.each([
    ["unknown", []],
    ["fail", expect.arrayContaining([expect.stringContaining("whose put had certainly failed")])],
  ])("a put with the outcome %s takes effect between the reads that check its file", async (outcome, violations) => {
    const [runtime, round] = [realRuntime("quiet"), new Round("/chaos", 1, 1)];
    const [path] = round.paths;
    const contents = [Buffer.alloc(16, 1), Buffer.alloc(16, 2)];
    for (const bytes of contents) round.writes(valueIdOf(bytes), checksumOf(bytes));
    const [first, second] = contents.map((bytes) => ({ path, valueId: valueIdOf(bytes), callNs: -2, returnNs: -1 }));
    round.record(operation({ ...first, version: 1 }));
    round.record(operation({ ...second, outcome, ...(outcome === "unknown" && { returnNs: null }) }));
    let current = 1;
    const client = {
      map: { policy: { keepVersions: 10 }, partitions: [] },
      read: async (_, { version = 0 } = {}) => ({
        version: { version: version || current },
        bytes: contents[(version || current) - 1],
      }),
      // This read reaches the only replica that has accepted the second put, and so completes it.
      async versions() {
        current = 2;
        return [{ version: 2 }, { version: 1 }];
      },
      list: () => Object.assign([{ path, version: current }], { incomplete: "" }),
    };
    const workload = new Workload({ clients: [client], runtime, directory: "/chaos", keep() {}, failed() {} });
    workload.over.push(round);
    const judge = new Judge(client, workload, runtime);
    const isOver = () => true;
    await judge.run(isOver, isOver);
    const changes = await compareAll(client, runtime, "/chaos", judge.fates);
    expect([...judge.result().violations, ...changes]).toEqual(violations);
  });

  test("anything else is reported", () => {
    expect(explained(fate, null)).toBe(false);
    expect(explained(fate, { version: 2, valueId: "b" })).toBe(false);
    expect(explained(fate, { version: 3, valueId: "x" })).toBe(false);
    expect(explained(fate, { version: 4, valueId: "e" })).toBe(false);
    expect(explained({ version: null, valueId: null, open: [] }, { version: 1, valueId: "a" })).toBe(false);
  });

  test("the listing and the reads agree, or the difference is reported", () => {
    const live = new Map([
      ["/a", 1],
      ["/b", 2],
    ]);
    expect(differences(new Map(live), live)).toEqual([]);
    expect(differences(new Map([["/a", 1]]), live)).toEqual([
      "/b: absent in the final listing, version 2 in the strong read before it",
    ]);
    expect(differences(new Map([...live, ["/c", 1]]), live)).toHaveLength(1);
    expect(differences(new Map([...live, ["/a", 7]]), live)).toHaveLength(1);
  });
});
