/** What every NodeStore must do. The implementations on SQLite and in memory pass the same suite. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  type AcceptWrite,
  BEFORE_ALL_ROWS,
  type NodeStore,
  type NodeWrites,
  type Trim,
} from "../../../src/core/datanode-ports.ts";
import { ABSENT, compareBallots, sameBallot } from "../../../src/core/register/ballot.ts";
import { allChangesAfter, isFullPage, PAGE_BYTES } from "../../../src/core/store-page.ts";
import type { Ballot, Chosen } from "../../../src/core/wire/generated/messages.ts";
import { LONG } from "../../support/long.ts";
import { acceptOf, ballotOf, bytes, NODE_MAP, type OpenNodeStore, usingStore, writes } from "./node-writes.ts";

export function nodeStoreConformance(name: string, open: () => OpenNodeStore): void {
  const using = usingStore(open);

  describe(`${name} as a node store`, () => {
    test("an empty store holds nothing and begins at sequence 0", () =>
      using(async ({ store }) => {
        expect(store.register("/a")).toBeUndefined();
        expect(store.current("/a")).toBeUndefined();
        expect(store.content("/a", "op-1")).toBeUndefined();
        expect([store.sequence, store.diskState.ceiling, store.cursor("d")]).toEqual([0, 0, 0]);
        expect(store.diskState.map).toBeUndefined();
        expect(store.diskState.followed).toBeUndefined();
        expect(store.changesAfter(0, 10).changes).toEqual([]);
      }));

    test("a store holds the accepted value of a file, and lists the operations whose bytes it has", () =>
      using(async ({ store }) => {
        expect(store.held("/a")).toBeUndefined();
        await store.commit(writes({ accepts: [acceptOf("/a", 5), acceptOf("/b", 6, { content: null })] }));
        await store.commit(
          writes({ accepts: [acceptOf("/a", 7, { content: bytes("") }), acceptOf("/a", 8, { content: null })] }),
        );
        const held = store.held("/a");
        expect(held).toMatchObject({ path: "/a", sequence: 4, ballot: ballotOf(8), chosen: false });
        expect(held?.head).toEqual(Buffer.from("head of op-8"));
        expect([...(held?.contents ?? [])].sort()).toEqual(["op-5", "op-7"]);
        expect(store.held("/b")?.contents).toEqual([]);
      }));

    test("an accept writes the file's register, its bytes, and a change", () =>
      using(async ({ store }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 5)] }));
        const expected = { sequence: 1, ballot: ballotOf(5), chosen: false };
        expect(store.register("/a")).toMatchObject(expected);
        expect(store.register("/a")?.head).toEqual(Buffer.from("head of op-5"));
        expect(text(store.current("/a")?.content)).toBe("bytes of op-5");
        expect(text(store.content("/a", "op-5"))).toBe("bytes of op-5");
        expect(store.changesAfter(0, 10).changes).toMatchObject([{ path: "/a", ...expected }]);
        expect(store.usage().files).toBe(1);
      }));

    test("a disk keeps its incarnations, which of them has moved, and what it has heard of others (P33 to P35)", () =>
      using(async ({ store, reopen }) => {
        store.addIncarnation("first", 0);
        store.addIncarnation("second", 5);
        const heard = [
          { node: 2, diskId: "d2", run: "other", commits: 7, signed: "other 7  c2ln" },
          { node: 3, diskId: "", run: "older", commits: 8, signed: undefined },
        ];
        await store.commit(writes({ moved: true, heard }));
        const check = ({ diskState }: NodeStore): void => {
          expect(diskState.incarnations).toEqual([
            { id: "first", from: 0 },
            { id: "second", from: 5, moved: true },
          ]);
          expect(diskState.heard).toEqual(heard);
        };
        check(store);
        if (reopen !== undefined) check(await reopen());
      }));

    test("an accept can bring the bytes of earlier versions, which get rows before its own (P38)", () =>
      using(async ({ store, reopen }) => {
        const earlier = ["x", "y"].map((operationId) => ({
          operationId,
          head: bytes(`head of ${operationId}`),
          content: bytes(`bytes of ${operationId}`),
        }));
        await store.commit(writes({ accepts: [acceptOf("/a", 5, { earlier })] }));
        // The trim is for the head before, which did not name them.
        await store.commit(writes({ trims: [{ path: "/a", ballot: ballotOf(4), keep: [] }] }));
        const check = (opened: NodeStore): void => {
          expect(opened.register("/a")).toMatchObject({ sequence: 3, ballot: ballotOf(5) });
          const contents = ["x", "y", "op-5"].map((operationId) => text(opened.content("/a", operationId)));
          expect(contents).toEqual(["bytes of x", "bytes of y", "bytes of op-5"]);
          expect(opened.changesAfter(0, 10).changes.map(({ sequence }) => sequence)).toEqual([3]);
          expect(opened.usage().files).toBe(1);
        };
        check(store);
        if (reopen !== undefined) check(reopen());
      }));

    test("pages of large heads end at their bound in bytes, and say that more follows", () =>
      using(async ({ store, reopen }) => {
        const head = new Uint8Array(PAGE_BYTES / 2);
        await store.commit(writes({ accepts: [1, 2, 3].map((at) => ({ ...acceptOf(`/${at}`, at), head })) }));
        const check = (opened: NodeStore): void => {
          const logged = [0, 2].map((after) => opened.changesAfter(after, 10));
          expect(logged.map(({ changes, through }) => `${changes.length} to ${through}`)).toEqual(["2 to 2", "1 to 3"]);
          const pages = [0, 2].flatMap((after) => [opened.rowsAfter(after, 3, 10), opened.headsAfter(after, 10)]);
          expect(pages.map((page) => page.length)).toEqual([2, 2, 1, 1]);
          expect(pages.map((page) => isFullPage(page, 10))).toEqual([true, true, false, false]);
          expect(Array.from(allChangesAfter(opened, 0), ({ path }) => path)).toEqual(["/1", "/2", "/3"]);
        };
        check(store);
        if (reopen !== undefined) check(reopen());
      }));

    test("rows are read in the order of acceptance, and say which one is the accepted value", () =>
      using(async ({ store }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 1, { operationId: "x" }), acceptOf("/b", 2)] }));
        await store.commit(writes({ accepts: [acceptOf("/a", 3, { operationId: "y" })] }));
        const all = store.rowsAfter(BEFORE_ALL_ROWS, store.sequence, 10);
        expect(all.map(({ sequence, path, operationId }) => [sequence, path, operationId])).toEqual([
          [1, "/a", "x"],
          [2, "/b", "op-2"],
          [3, "/a", "y"],
        ]);
        expect(all.map(({ held }) => held && [...held].sort())).toEqual([undefined, ["op-2"], ["x", "y"]]);
        expect(all.map(({ content }) => text(content))).toEqual(["bytes of x", "bytes of op-2", "bytes of y"]);
        const heads = all.map(({ sequence, path, head }) => ({ sequence, path, head }));
        expect([store.headsAfter(0, 2), store.headsAfter(2, 2)]).toMatchObject([heads.slice(0, 2), heads.slice(2)]);
        expect(store.rowsAfter(1, 2, 10).map(({ sequence }) => sequence)).toEqual([2]);
        expect(store.rowsAfter(BEFORE_ALL_ROWS, 3, 2).map(({ sequence }) => sequence)).toEqual([1, 2]);
        expect(store.acceptedRow("/a")).toEqual(all[2]);
        expect(store.acceptedRow("/none")).toBeUndefined();
      }));

    test("repaired bytes replace bad or missing ones, change no register and no log, and go with their version", () =>
      using(async ({ store, reopen }) => {
        const none = { content: null };
        await store.commit(writes({ accepts: [acceptOf("/a", 1, { operationId: "x" })] }));
        await store.commit(writes({ accepts: [acceptOf("/a", 2, { operationId: "y", ...none })] }));
        const before = { register: store.register("/a"), sequence: store.sequence, changes: store.changesAfter(0, 10).changes };
        const repaired = (operationId: string) => ({
          path: "/a",
          operationId,
          head: bytes(`alone ${operationId}`),
          content: bytes(`good ${operationId}`),
        });
        await store.commit(writes({ contents: [repaired("x"), repaired("y"), repaired("old")] }));
        const check = (open: NodeStore) => {
          expect(["x", "y", "old"].map((operationId) => text(open.content("/a", operationId)))).toEqual([
            "good x",
            "good y",
            "good old",
          ]);
          expect(text(open.current("/a")?.content)).toBe("good y");
          expect(open.register("/a")).toMatchObject({ sequence: 2, ballot: ballotOf(2) });
          expect(open.register("/a")?.head).toEqual(Buffer.from("head of y"));
          expect(open.sequence).toBe(before.sequence);
          expect(open.changesAfter(0, 10).changes.map(({ sequence }) => sequence)).toEqual([2]);
          const rows = open.rowsAfter(BEFORE_ALL_ROWS, open.sequence, 10);
          expect(rows.map(({ operationId, head }) => [operationId, text(head)])).toEqual([
            ["old", "alone old"],
            ["x", "alone x"],
            ["y", "head of y"],
          ]);
          expect(open.usage().files).toBe(1);
        };
        check(store);
        const again = reopen?.() ?? store;
        check(again);
        await again.commit(writes({ accepts: [acceptOf("/a", 3, { operationId: "z" })] }));
        const trim: Trim = { path: "/a", ballot: ballotOf(3), keep: ["z", "y"] };
        await again.commit(writes({ trims: [trim] }));
        expect(["x", "old", "y", "z"].map((operationId) => again.content("/a", operationId) !== undefined)).toEqual([
          false,
          false,
          true,
          true,
        ]);
      }));

    test("chunks are read in the order of their ids, and the scrub's position is stored", () =>
      using(async ({ store, reopen }) => {
        const chunk = (id: string) => ({ chunk: id, owner: "/a", sizeBytes: 1, checksum: "xxh3:0" });
        expect(store.diskState.scrub).toBeUndefined();
        await store.commit(writes({ chunks: [chunk("b-0"), chunk("a-1"), chunk("a-0")], scrub: "here" }));
        await store.commit(writes({ unfinishedPuts: "0000000000000012", spaceSamples: "1,2,3" }));
        const again = reopen?.() ?? store;
        expect(again.chunksAfter("", 2).map((row) => row.chunk)).toEqual(["a-0", "a-1"]);
        expect(again.chunksAfter("a-1", 9)).toEqual([chunk("b-0")]);
        expect(again.diskState).toMatchObject({ scrub: "here", unfinishedPuts: "0000000000000012", spaceSamples: "1,2,3" });
      }));

    test("empty content is stored, missing content is not", () =>
      using(async ({ store }) => {
        await store.commit(
          writes({ accepts: [acceptOf("/empty", 1, { content: new Uint8Array(0) }), acceptOf("/none", 2, { content: null })] }),
        );
        expect(store.content("/empty", "op-1")?.length).toBe(0);
        expect(store.current("/empty")?.content?.length).toBe(0);
        expect(store.content("/none", "op-2")).toBeUndefined();
        expect(store.current("/none")?.content).toBeNull();
      }));

    test("a settle keeps the bytes that it does not bring, even those of earlier versions", () =>
      using(async ({ store }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 1, { operationId: "x" })] }));
        await store.commit(writes({ accepts: [acceptOf("/a", 2, { operationId: "y" })] }));
        await store.commit(writes({ accepts: [acceptOf("/a", 3, { operationId: "x", content: null })] }));
        expect(store.register("/a")).toMatchObject({ sequence: 3, ballot: ballotOf(3) });
        expect(text(store.current("/a")?.content)).toBe("bytes of x");
        expect(text(store.content("/a", "y"))).toBe("bytes of y");
        expect(store.usage().files).toBe(1);
      }));

    test("a hint counts for exactly the accepted ballot, and stays if the same ballot arrives again", () =>
      using(async ({ store }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 2)] }));
        expect([store.choose("/a", ballotOf(1)), store.choose("/b", ballotOf(2))]).toEqual([false, false]);
        expect(store.register("/a")?.chosen).toBe(false);
        expect(store.choose("/a", ballotOf(2))).toBe(true);
        expect(store.register("/a")?.chosen).toBe(true);
        await store.commit(writes({ accepts: [acceptOf("/a", 2)] }));
        expect(store.register("/a")).toMatchObject({ sequence: 2, chosen: true });
        await store.commit(writes({ accepts: [acceptOf("/a", 3)] }));
        expect(store.register("/a")?.chosen).toBe(false);
      }));

    test("a trim drops only what was accepted below its ballot, never the accepted value", () =>
      using(async ({ store }) => {
        for (const counter of [1, 2, 3, 4]) await store.commit(writes({ accepts: [acceptOf("/a", counter)] }));
        await store.commit(writes({ trims: [{ path: "/a", ballot: ballotOf(3), keep: ["op-3", "op-2"] }] }));
        expect([1, 2, 3, 4].map((counter) => store.content("/a", `op-${counter}`) !== undefined)).toEqual([
          false,
          true,
          true,
          true,
        ]);
        await store.commit(
          writes({
            trims: [
              { path: "/a", ballot: ballotOf(9), keep: [] },
              { path: "/none", ballot: ballotOf(9), keep: [] },
            ],
          }),
        );
        expect([1, 2, 3, 4].map((counter) => store.content("/a", `op-${counter}`) !== undefined)).toEqual([
          false,
          false,
          false,
          true,
        ]);
        expect(store.register("/a")).toMatchObject({ sequence: 4, ballot: ballotOf(4) });
      }));

    test("the change log omits replaced entries, and continues from a given position", () =>
      using(async ({ store }) => {
        for (const [path, counter] of [
          ["/a", 1],
          ["/b", 2],
          ["/a", 3],
          ["/c", 4],
        ] as const) {
          await store.commit(writes({ accepts: [acceptOf(path, counter)] }));
        }
        const brief = (after: number, limit: number) =>
          store.changesAfter(after, limit).changes.map(({ path, sequence }) => `${path} ${sequence}`);
        expect(brief(0, 10)).toEqual(["/b 2", "/a 3", "/c 4"]);
        expect(brief(0, 2)).toEqual(["/b 2", "/a 3"]);
        expect(brief(3, 10)).toEqual(["/c 4"]);
        expect(brief(4, 10)).toEqual([]);
      }));

    test("the generation that a node follows is stored, and a later one replaces it", () =>
      using(async ({ store, reopen }) => {
        await store.commit(writes({ followed: { generation: 2, incarnation: "one", supernode: "h:1", isRecovery: true } }));
        const followed = { generation: 3, incarnation: "two", supernode: "[::1]:7000" };
        await store.commit(writes({ followed }));
        await store.commit(writes({ ceiling: 5 }));
        expect(store.diskState.followed).toEqual(followed);
        if (reopen !== undefined) expect(reopen().diskState.followed).toEqual(followed);
      }));

    test("a store remembers that the followed SuperNode is a recovery", () =>
      using(async ({ store, reopen }) => {
        const followed = { generation: 2, incarnation: "one", supernode: "h:1", isRecovery: true };
        await store.commit(writes({ followed }));
        expect((reopen?.() ?? store).diskState.followed).toEqual(followed);
      }));

    test("ceiling, map, cursors and chunks are stored", () =>
      using(async ({ store }) => {
        const chunk = { chunk: "0123456789abcdef-0", owner: "/a", sizeBytes: 4096, checksum: "xxh3:0000000000000000" };
        await store.commit(writes({ ceiling: 2 ** 45, map: NODE_MAP, cursors: [{ diskId: "d", sequence: 9 }], chunks: [chunk] }));
        expect([store.diskState.ceiling, store.cursor("d"), store.cursor("e")]).toEqual([2 ** 45, 9, 0]);
        expect(store.diskState.map).toEqual(NODE_MAP);
        expect(store.rowsOfChunk(chunk.chunk)).toEqual([chunk]);
        expect(store.rowsOfChunk("0123456789abcdef-1")).toEqual([]);
        expect(store.usage().bytes).toBeGreaterThanOrEqual(4096);
        await store.commit(writes({ droppedChunks: [chunk, { ...chunk, chunk: "0123456789abcdef-1" }] }));
        expect(store.rowsOfChunk(chunk.chunk)).toEqual([]);
      }));

    test("files and chunks are read page by page, in the order of their UTF-8 bytes", () =>
      using(async ({ store }) => {
        const paths = ["/\u{1f600}", "/\uff5e", "/a", "/b", "/c"]; // as UTF-16 units the first would come before the second
        const chunks = ["b-0", "a-10", "a-2"].map((chunk) => ({ chunk, owner: "/a", sizeBytes: 1, checksum: "" }));
        const accepts = paths.map((path, i) => acceptOf(path, i + 1));
        await store.commit(writes({ accepts: [...accepts, acceptOf("/b", 9)], chunks }));
        const all: string[] = [];
        for (let page = store.pathsAfter("", 2); page.length > 0; page = store.pathsAfter(all.at(-1) ?? "", 2)) all.push(...page);
        expect(all).toEqual(["/a", "/b", "/c", "/\uff5e", "/\u{1f600}"]);
        expect(store.pathsAfter("/a", 2)).toEqual(["/b", "/c"]); // no more than asked for, however new the files are
        expect(store.chunksAfter("a-10", 1)).toEqual([{ chunk: "a-2", owner: "/a", sizeBytes: 1, checksum: "" }]);
        expect(store.chunksAfter("", 10).map(({ chunk }) => chunk)).toEqual(["a-10", "a-2", "b-0"]);
      }));

    test("sequence numbers continue after everything was dropped, also after a restart", () =>
      using(async ({ store, reopen }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 1), acceptOf("/b", 2)] }));
        await store.commit(writes({ dropped: ["/a", "/b"] }));
        expect([store.sequence, store.usage().files]).toEqual([2, 0]);
        expect([store.register("/a"), store.content("/b", "op-2")]).toEqual([undefined, undefined]);
        const again = reopen?.() ?? store;
        expect([again.sequence, again.usage().files, again.changesAfter(0, 10).changes]).toEqual([2, 0, []]);
        await again.commit(writes({ accepts: [acceptOf("/a", 3)] }));
        expect(again.changesAfter(0, 10).changes).toMatchObject([{ path: "/a", sequence: 3 }]);
      }));

    test("any sequence of commits gives the same result as a naive model, before and after a restart", async () => {
      await fc.assert(
        fc.property(fc.array(commitArbitrary, { maxLength: 25 }), (commits) =>
          using(async ({ store, reopen }) => {
            const model: ModelRow[] = [];
            for (const commit of commits) {
              const concrete = concretely(commit, model);
              await store.commit(concrete.commit);
              for (const { path, ballot } of concrete.chosen) store.choose(path, ballot);
              applyToModel(model, concrete.commit, concrete.chosen);
              compare(store, model);
            }
            if (reopen !== undefined) compare(reopen(), model);
          }),
        ),
        { numRuns: LONG ? 60 : 10 },
      );
    });
  });
}

const text = (content: Uint8Array | null | undefined) => content && Buffer.from(content).toString();

// ------------------------------------------------------------------------------------------------------- the model

/** Every accept ever made, in order. `gone`: it was dropped or replaced. */
type ModelRow = AcceptWrite & { readonly sequence: number; readonly gone: boolean };

const PATHS = ["/a", "/b/ü", "/b/c"];
const RANDOMS = ["r1", "r2", "r3", "r4"];

interface AbstractCommit {
  readonly accepts: readonly {
    path: string;
    operationId: string;
    content: string | null;
    raise: number;
    chosen: boolean;
    earlier: readonly string[];
  }[];
  readonly chosen: readonly { path: string; lower: number }[];
  readonly trims: readonly { path: string; lower: number; keep: readonly string[] }[];
  readonly contents: readonly { path: string; operationId: string; content: string }[];
  readonly dropped: readonly string[];
}

const pathArbitrary = fc.constantFrom(...PATHS);
const commitArbitrary: fc.Arbitrary<AbstractCommit> = fc.record({
  accepts: fc.array(
    fc.record({
      path: pathArbitrary,
      operationId: fc.constantFrom(...RANDOMS),
      content: fc.option(fc.string({ maxLength: 6000 }), { nil: null }),
      raise: fc.nat(2),
      chosen: fc.boolean(),
      earlier: fc.oneof({ weight: 3, arbitrary: fc.constant([]) }, { weight: 1, arbitrary: fc.subarray(RANDOMS) }),
    }),
    { maxLength: 4 },
  ),
  chosen: fc.array(fc.record({ path: pathArbitrary, lower: fc.nat(1) }), { maxLength: 2 }),
  trims: fc.array(fc.record({ path: pathArbitrary, lower: fc.nat(2), keep: fc.subarray(RANDOMS) }), { maxLength: 2 }),
  contents: fc.array(
    fc.record({ path: pathArbitrary, operationId: fc.constantFrom(...RANDOMS), content: fc.string({ maxLength: 6000 }) }),
    { maxLength: 2 },
  ),
  dropped: fc.oneof({ weight: 4, arbitrary: fc.constant([]) }, { weight: 1, arbitrary: fc.subarray(PATHS) }),
});

const lastOf = (model: readonly ModelRow[]) => Math.max(0, ...model.map(({ sequence }) => sequence));

const newestOf = (model: readonly ModelRow[], path: string) => model.findLast((row) => row.path === path && !row.gone);

/** Ballots of a path never fall. Each accept is at the path's highest ballot or a little above. */
function concretely(commit: AbstractCommit, model: readonly ModelRow[]): { commit: NodeWrites; chosen: readonly Chosen[] } {
  const highest = new Map(PATHS.map((path) => [path, newestOf(model, path)?.ballot.counter ?? 1]));
  const accepts = commit.accepts.map(({ path, operationId, content, raise, chosen, earlier: others }) => {
    const counter = (highest.get(path) ?? 1) + raise;
    highest.set(path, counter);
    const earlier = others
      .filter((other) => other !== operationId)
      .map((other) => ({ operationId: other, head: bytes("alone"), content: bytes(`${counter} ${other}`) }));
    return acceptOf(path, counter, { operationId, content: content === null ? null : bytes(content), chosen, earlier });
  });
  const at = (path: string, lower: number): Chosen => ({ path, ballot: ballotOf(Math.max(1, (highest.get(path) ?? 1) - lower)) });
  const trims = commit.trims.map(({ path, lower, keep }) => ({ ...at(path, lower), keep }));
  const held = ({ path }: { readonly path: string }) =>
    accepts.some((accept) => accept.path === path) || (newestOf(model, path) !== undefined && !commit.dropped.includes(path));
  const contents = commit.contents
    .filter(held)
    .map((write) => ({ ...write, head: bytes("alone"), content: bytes(write.content) }));
  return {
    commit: writes({ dropped: commit.dropped, accepts, contents, trims }),
    chosen: commit.chosen.map(({ path, lower }) => at(path, lower)),
  };
}

function applyToModel(
  model: ModelRow[],
  { dropped: goes = [], accepts, contents = [], trims }: NodeWrites,
  chosen: readonly Chosen[],
): void {
  const change = (row: ModelRow, some: Partial<ModelRow>) => {
    model[model.indexOf(row)] = { ...row, ...some };
  };
  for (const row of model.filter(({ path, gone }) => goes.includes(path) && !gone)) change(row, { gone: true });
  for (const accept of accepts) {
    const { path, ballot, earlier = [] } = accept;
    const before = newestOf(model, path);
    const known = before?.chosen === true && sameBallot(before.ballot, ballot);
    for (const row of [...earlier.map((one) => ({ path, ballot, ...one, chosen: false })), accept]) {
      const twin = model.find((other) => other.path === path && other.operationId === row.operationId && !other.gone);
      if (twin !== undefined) change(twin, { gone: true });
      const chosen = row === accept && (accept.chosen || known);
      model.push({ ...row, content: row.content ?? twin?.content ?? null, chosen, sequence: lastOf(model) + 1, gone: false });
    }
  }
  for (const { path, operationId, head, content } of contents) {
    if (newestOf(model, path) === undefined) continue;
    const twin = model.find((row) => row.path === path && row.operationId === operationId && !row.gone);
    if (twin !== undefined) change(twin, { content });
    else model.unshift({ path, ballot: ABSENT, operationId, head, content, chosen: false, sequence: -1, gone: false });
  }
  for (const trim of trims) for (const row of dropped(model, trim)) change(row, { gone: true });
  for (const { path, ballot } of chosen) {
    const newest = newestOf(model, path);
    if (newest !== undefined && sameBallot(newest.ballot, ballot)) change(newest, { chosen: true });
  }
}

function dropped(model: readonly ModelRow[], { path, ballot, keep }: Trim): ModelRow[] {
  const older = model.filter(
    (row) => row.path === path && row !== newestOf(model, path) && compareBallots(row.ballot, ballot) < 0,
  );
  return older.filter((row) => !keep.includes(row.operationId));
}

function byUtf8(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

const shown = (row: { sequence: number; ballot: Ballot; head: Uint8Array; chosen: boolean } | undefined) =>
  row && [row.sequence, row.ballot, text(row.head), row.chosen];

function compare(store: NodeStore, model: readonly ModelRow[]): void {
  for (const path of PATHS) {
    const newest = newestOf(model, path);
    expect(shown(store.register(path))).toEqual(shown(newest));
    expect(shown(store.current(path))).toEqual(shown(newest));
    expect(text(store.current(path)?.content)).toEqual(newest && text(newest.content));
    for (const operationId of RANDOMS) {
      const row = model.find((candidate) => candidate.path === path && candidate.operationId === operationId && !candidate.gone);
      expect(text(store.content(path, operationId)) ?? null).toEqual(text(row?.content) ?? null);
    }
  }
  const newest = PATHS.map((path) => newestOf(model, path)).filter((row) => row !== undefined);
  expect(store.sequence).toBe(lastOf(model));
  expect(store.usage().files).toBe(newest.length);
  expect(store.pathsAfter("", 10)).toEqual(PATHS.filter((path) => newestOf(model, path) !== undefined).sort(byUtf8));
  const changes = store
    .changesAfter(Math.floor(model.length / 2), 2)
    .changes.map((change) => [change.path, ...(shown(change) ?? [])]);
  const expected = newest.filter((row) => row.sequence > Math.floor(model.length / 2)).sort((a, b) => a.sequence - b.sequence);
  expect(changes).toEqual(expected.slice(0, 2).map((row) => [row.path, ...(shown(row) ?? [])]));
}
