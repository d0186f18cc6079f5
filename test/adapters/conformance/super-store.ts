/** What every MapStore and every CatalogueStore must do. The implementations on SQLite and in memory pass the same suites. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { MemoryCatalogueStore } from "../../../src/adapters/storage/memory/memory-super-store.ts";
import { EVENTS_KEPT_MAX } from "../../../src/core/limits.ts";
import type {
  CatalogueFile,
  CatalogueQuery,
  CatalogueStore,
  CatalogueWrites,
  EventStore,
  ListedFile,
  MapStore,
  NamesQuery,
} from "../../../src/core/supernode-ports.ts";
import { Kind, ListKind } from "../../../src/core/wire/generated/messages.ts";
import { LONG } from "../../support/long.ts";
import { MAP } from "./sample-map.ts";

export interface OpenedStore<T> {
  readonly store: T;
  readonly reopen?: () => T;
  readonly dispose: () => void;
}

function using<T>(open: () => OpenedStore<T>, run: (opened: OpenedStore<T>) => void): void {
  const opened = open();
  try {
    run(opened);
  } finally {
    opened.dispose();
  }
}

export function mapStoreConformance(name: string, open: () => OpenedStore<MapStore>): void {
  describe(`${name} as a map store`, () => {
    test("the last saved map is loaded, also after a restart", async () => {
      const { store, reopen, dispose } = open();
      expect(store.load()).toBeUndefined();
      await store.save(MAP);
      const expected = { ...MAP, version: 8, nextNode: 9 };
      await store.save(expected);
      expect(store.load()).toEqual(expected);
      if (reopen !== undefined) expect(reopen().load()).toEqual(expected);
      dispose();
    });

    test("the last saved vote is kept apart from the map, also after a restart", async () => {
      const { store, reopen, dispose } = open();
      await store.save(MAP);
      expect(store.loadVote()).toEqual({ promised: null, accepted: null });
      const promised = { generation: 1, round: 2 ** 40, incarnation: "b" };
      await store.saveVote({ promised, accepted: null });
      const vote = { promised, accepted: { ...MAP, version: 99 } };
      await store.saveVote(vote);
      const later = reopen?.() ?? store;
      expect([later.loadVote(), later.load()]).toEqual([vote, MAP]);
      dispose();
    });
  });
}

export function eventStoreConformance(name: string, open: () => OpenedStore<EventStore>): void {
  describe(`${name} as an event store`, () => {
    test("numbers events without gaps, also after a restart, and finds the newest ones", async () => {
      const { store, reopen, dispose } = open();
      const at = (atMs: number) => ({ atMs, kind: "node-up", node: 3, severity: "note", words: `at ${atMs}` });
      const all = { after: 0, sinceMs: 0, limit: 0 };
      expect(store.find(all)).toEqual([]);
      for (const atMs of [10, 20, 15]) await store.add(at(atMs));
      const found = [10, 20, 15].map((atMs, index) => ({ serial: index + 1, ...at(atMs) }));
      expect(store.find(all)).toEqual(found);
      expect(store.find({ ...all, limit: 2 })).toEqual(found.slice(1));
      expect(store.find({ ...all, after: 1, sinceMs: 20 })).toEqual(found.slice(1, 2));
      const later = reopen?.() ?? store;
      const times = Array.from({ length: EVENTS_KEPT_MAX - 2 }, (_, index) => index);
      await Promise.all(times.map((atMs) => later.add(at(atMs))));
      const kept = later.find(all);
      expect([kept.length, kept[0]?.serial, kept.at(-1)?.serial]).toEqual([EVENTS_KEPT_MAX, 2, EVENTS_KEPT_MAX + 1]);
      dispose();
    });

    test("the events of a leader replace all own ones from their first number on", async () => {
      const { store, reopen, dispose } = open();
      const event = (words: string) => ({ atMs: 1, kind: "node-up", node: 3, severity: "note", words });
      for (const words of ["a", "b", "c", "d"]) await store.add(event(words));
      store.replace([]);
      store.replace([{ serial: 2, ...event("B") }]);
      const later = reopen?.() ?? store;
      await later.add(event("next"));
      const found = later.find({ after: 0, sinceMs: 0, limit: 0 }).map(({ serial, words }) => `${serial} ${words}`);
      expect([found, later.last]).toEqual([["1 a", "2 B", "3 next"], 3]);
      dispose();
    });
  });
}

export function fileOf(path: string, counter: number, some: Partial<ListedFile> = {}): ListedFile {
  return {
    path,
    ballot: { configuration: 1, counter, node: 1 },
    partition: path.length % 3,
    version: counter,
    tombstone: false,
    sizeBytes: 10 * counter,
    storedBytes: 11 * counter,
    oldVersions: counter,
    modifiedAtMs: 1_700_000_000_000 + counter,
    writtenAtMs: 1_700_000_000_500 + counter,
    by: "me",
    checksum: "xxh3:0123456789abcdef",
    kind: Kind.FILE,
    etag: "e",
    ...some,
  };
}

export function queryOf(some: Partial<CatalogueQuery> = {}): CatalogueQuery {
  return { prefix: "/", recursive: false, kind: ListKind.FILES, after: "", limit: 100, ...some };
}

const shown = (store: CatalogueStore, some: Partial<CatalogueQuery>): string[] =>
  store.list(queryOf(some)).entries.map(({ path, directory }) => `${path}${directory ? "/" : ""}`);

const paths = (store: CatalogueStore, some: Partial<CatalogueQuery>): string[] =>
  store.list(queryOf(some)).entries.map(({ path }) => path);

export function catalogueStoreConformance(name: string, open: () => OpenedStore<CatalogueStore>): void {
  const listing = (paths: readonly string[], run: (store: CatalogueStore) => void) =>
    using(open, ({ store }) => {
      store.apply({ files: paths.map((path, index) => fileOf(path, index + 1)) });
      run(store);
    });

  describe(`${name} as a catalogue store`, () => {
    test("a file is listed as of its highest ballot, whatever the order of the changes", () =>
      using(open, ({ store }) => {
        store.apply({ files: [fileOf("/a", 2), fileOf("/a", 1), fileOf("/a", 3, { tombstone: true })] });
        expect(store.entry("/a")).toEqual(fileOf("/a", 3, { tombstone: true }));
        store.apply({ files: [fileOf("/a", 3), fileOf("/a", 2)] });
        expect(store.entry("/a")?.tombstone).toBe(true);
        store.apply({ files: [fileOf("/a", 4)] });
        expect(store.entry("/a")).toEqual(fileOf("/a", 4));
        expect(store.entry("/b")).toBeUndefined();
      }));

    test("the times since which the past is whole survive a restart, but not a rebuild", () =>
      using(open, ({ store, reopen }) => {
        for (const atMs of [7, 5]) store.apply({ files: [], wholeSince: new Map([["/d/", atMs]]) });
        const later = reopen?.() ?? store;
        expect([...later.wholeSince()]).toEqual([["/d/", 5]]);
        later.clear();
        expect(later.wholeSince().size).toBe(0);
      }));

    test("a directory's time follows its own names, and goes up even for a change that is read late", () =>
      using(open, ({ store }) => {
        const changed = (writes) => {
          const before = ["/", "/d/", "/d/sub/"].map((marker) => [marker, store.changedAtUs(marker)]);
          store.apply({ files: [], ...writes });
          return before.flatMap(([marker, atUs]) => (store.changedAtUs(marker) > atUs ? [marker] : []));
        };
        expect(changed({ files: [fileOf("/d/f", 5)] })).toEqual(["/", "/d/"]);
        expect(store.changedAtUs("/d/")).toBe(1000 * fileOf("/d/f", 5).writtenAtMs);
        expect(changed({ files: [fileOf("/d/f", 6), fileOf("/d/", 7), fileOf("multipart /d/g 0123456789abcdef", 8)] })).toEqual(
          [],
        );
        expect(changed({ files: [fileOf("/d/late", 1)] })).toEqual(["/d/"]);
        expect(changed({ files: [fileOf("/d/f", 9, { replacing: fileOf("/d/f", 8) })] })).toEqual(["/d/"]);
        expect(changed({ files: [fileOf("/d/f", 10, { replacing: fileOf("/d/f", 8) })] })).toEqual([]);
        expect(changed({ files: [fileOf("/d/sub/1", 11)] })).toEqual(["/d/", "/d/sub/"]);
        expect(changed({ files: [fileOf("/d/sub/1", 12, { tombstone: true }), fileOf("/d/sub/2", 12)] })).toEqual(["/d/sub/"]);
        expect(store.subdirectories("/d/", 9).map(({ name }) => name)).toEqual(["/d/sub/"]);
        expect(changed({ erased: [fileOf("/d/sub/1", 12)] })).toEqual([]);
        expect(changed({ erased: [fileOf("/d/late", 2)] })).toEqual(["/d/"]);
        expect(changed({ files: [fileOf("/d/sub/2", 13, { tombstone: true })] })).toEqual(["/d/", "/d/sub/"]);
        expect([store.subdirectories("/d/", 9), store.subdirectories("/", 9).length]).toEqual([[], 1]);
      }));

    test("a file moves to the end of the log with each new version, and only then", () =>
      using(open, ({ store }) => {
        const logged = (after: number, base = after, limit = 9) =>
          store.changes(after, base, limit).map(({ file, first }) => `${file.path}@${file.version} from ${first}`);
        const kept = (...versions: number[]) =>
          versions.map((version) => ({ version, writtenAtMs: fileOf("/a", version).writtenAtMs }));
        store.apply({ files: [fileOf("/a", 1), fileOf("/b", 1), fileOf("/d/", 1), fileOf("multipart /a 0123456789abcdef", 1)] });
        const begin = store.log.sequence;
        expect(logged(0)).toEqual(["/a@1 from 1", "/b@1 from 1"]);
        store.apply({ files: [fileOf("/a", 3, { ballot: { configuration: 1, counter: 9, node: 1 } })] });
        store.apply({ files: [fileOf("/a", 3, { ballot: { configuration: 1, counter: 10, node: 1 } })] }); // it was settled
        expect(store.log.sequence).toBe(begin + 1);
        expect([logged(begin), logged(0), logged(0, 0, 1)]).toEqual([
          ["/a@3 from 2"],
          ["/b@1 from 1", "/a@3 from 1"],
          ["/b@1 from 1"],
        ]);
        // Version 3 is discarded, and then there is another one.
        const discarded = { ballot: { configuration: 1, counter: 11, node: 1 }, last: 3, kept: kept(2, 1) };
        store.apply({ files: [fileOf("/a", 2, discarded)] });
        expect(store.log.sequence).toBe(begin + 1);
        store.apply({ files: [fileOf("/a", 4, { ballot: { configuration: 1, counter: 12, node: 1 }, kept: kept(4, 2, 1) })] });
        expect([logged(begin + 1), logged(begin)]).toEqual([["/a@4 from 4"], ["/a@4 from 2"]]);
      }));

    test("the log says how old a reader may be to see all deletions", () =>
      using(open, ({ store }) => {
        store.apply({ files: [fileOf("/a", 1), fileOf("/b", 1)] });
        store.apply({ files: [fileOf("/a", 2, { tombstone: true })] });
        const deleted = store.log.sequence;
        store.apply({ files: [fileOf("/c", 1)] });
        expect(store.log.erased).toEqual(new Map());
        store.apply({ files: [], erased: [{ path: "/a", ballot: fileOf("/a", 2).ballot, wasDeleted: true }] });
        expect(store.log).toMatchObject({ sequence: deleted + 1, erased: new Map([["/", deleted]]) });
        // The deletion was never listed, so nobody can have seen it.
        store.apply({ files: [], erased: [{ path: "/b", ballot: fileOf("/b", 3).ballot, wasDeleted: true }] });
        expect(store.log).toMatchObject({ sequence: deleted + 2, erased: new Map([["/", deleted + 2]]) });
        // The versions of a file that was erased begin at 1 again.
        store.apply({ files: [fileOf("/c", 2, { tombstone: true })] });
        const before = store.log.sequence;
        store.apply({ files: [fileOf("/c", 9, { version: 2 })] });
        expect(store.changes(before, before, 9).map(({ first }) => first)).toEqual([1]);
      }));

    test("the log has the erasures of each top-level directory, also after a restart", () =>
      using(open, ({ store, reopen }) => {
        store.apply({ files: [fileOf("/a/x/1", 1, { tombstone: true }), fileOf("/b/1", 1)] });
        const { sequence } = store.log;
        store.apply({ files: [], erased: [{ path: "/a/x/1", ballot: fileOf("/a/x/1", 1).ballot, wasDeleted: true }] });
        expect((reopen?.() ?? store).log.erased).toEqual(new Map([["/a/", sequence - 1]]));
      }));

    test("a restart continues the log far above all numbers that a power loss may have undone, and a rebuild begins another one", () =>
      using(open, ({ store, reopen }) => {
        if (reopen === undefined) return;
        store.apply({ files: [fileOf("/a", 1)] });
        const { id, sequence } = store.log;
        const again = reopen();
        expect(again.log.id).toBe(id);
        expect(again.log.sequence).toBeGreaterThan(sequence + 1_000_000);
        expect(again.changes(0, 0, 9).map((change) => change.sequence)).toEqual([sequence]);
        again.apply({ files: [fileOf("/b", 1)] });
        expect(again.changes(sequence, sequence, 9)[0]?.sequence).toBeGreaterThan(sequence + 1_000_000);
        again.clear();
        expect(again.log.id).not.toBe(id);
      }));

    test("each subdirectory is one entry, and paths are sorted by their bytes", () =>
      listing(["/b/x/1", "/b/x/2", "/b.txt", "/b", "/a-1/f", "/a/f", "/a.b", "/ü", "/z", "/𐍈", "/\uffee"], (store) => {
        expect(shown(store, {})).toEqual(["/a/", "/a-1/", "/a.b", "/b", "/b/", "/b.txt", "/z", "/ü", "/\uffee", "/𐍈"]);
        expect(shown(store, { prefix: "/b" })).toEqual(["/b/x/"]);
        expect(shown(store, { prefix: "/b/x" })).toEqual(["/b/x/1", "/b/x/2"]);
        expect(shown(store, { prefix: "/none" })).toEqual([]);
        expect(shown(store, { prefix: "/b", recursive: true })).toEqual(["/b/x/1", "/b/x/2"]);
        expect(shown(store, { recursive: true }).slice(0, 6)).toEqual(["/a-1/f", "/a.b", "/a/f", "/b", "/b.txt", "/b/x/1"]);
      }));

    test("a page that ends between a file and a directory of the same name has both", () =>
      listing(["/a", "/a/b", "/c"], (store) => {
        expect(shown(store, { limit: 1 })).toEqual(["/a", "/a/"]);
        expect(store.list(queryOf({ limit: 1 })).more).toBe(true);
        expect(shown(store, { limit: 1, after: "/a" })).toEqual(["/c"]);
        expect(store.list(queryOf({ limit: 1, after: "/a" })).more).toBe(false);
      }));

    test("any text is a name, and a directory whose own name is empty is not the one above it", () =>
      listing(["/b/a/", "/b/a/!", "/b/a//x", "/b/a//", "/b/a//../y", "/b/a/./z", "/b/a/\t", "//t"], (store) => {
        expect(shown(store, { prefix: "/b" })).toEqual(["/b/a/"]);
        expect(paths(store, { prefix: "/b/a" })).toEqual(["/b/a/\t", "/b/a/!", "/b/a/.", "/b/a//"]);
        expect(paths(store, { prefix: "/b/a", after: "/b/a/!", limit: 1 })).toEqual(["/b/a/."]);
        expect(paths(store, { prefix: "/b/a", after: "/b/a/." })).toEqual(["/b/a//"]);
        expect(paths(store, { prefix: "/b/a//" })).toEqual(["/b/a//..", "/b/a//x"]);
        expect(paths(store, { prefix: "/b/a//", recursive: true })).toEqual(["/b/a//../y", "/b/a//x"]);
        expect([paths(store, {}), paths(store, { prefix: "//" })]).toEqual([["//", "/b"], ["//t"]]);
        expect([store.usage("/b/a").files, store.usage("/b/a//").files, store.usage("//").files]).toEqual([5, 2, 1]);
      }));

    test("deleted files are only in the trash, and do not count elsewhere", () =>
      using(open, ({ store }) => {
        store.apply({ files: [fileOf("/d/a", 1), fileOf("/d/b", 2), fileOf("/e/c", 3)] });
        store.apply({ files: [fileOf("/d/a", 4, { tombstone: true }), fileOf("/e/c", 5, { tombstone: true })] });
        expect(shown(store, {})).toEqual(["/d/"]);
        expect(shown(store, { kind: ListKind.TRASH })).toEqual(["/d/", "/e/"]);
        expect(shown(store, { kind: ListKind.TRASH, recursive: true })).toEqual(["/d/a", "/e/c"]);
        expect(store.usage("/")).toEqual({ files: 1, sizeBytes: 20, storedBytes: 22, oldVersions: 2 });
        expect(store.usage("/e")).toEqual({ files: 0, sizeBytes: 0, storedBytes: 0, oldVersions: 0 });
        store.apply({ files: [fileOf("/d/a", 6, { tombstone: true, oldVersions: 0 })] });
        expect(shown(store, { kind: ListKind.TRASH, recursive: true, restorable: true })).toEqual(["/e/c"]);
      }));

    test("usage counts the files below a path and the file at that path", () =>
      listing(["/a", "/a/b", "/a/b/c", "/ab"], (store) => {
        expect(store.usage("/a")).toEqual({ files: 3, sizeBytes: 60, storedBytes: 66, oldVersions: 6 });
        expect(store.usage("/a/b")).toEqual({ files: 2, sizeBytes: 50, storedBytes: 55, oldVersions: 5 });
        expect(store.usage("/")).toEqual({ files: 4, sizeBytes: 100, storedBytes: 110, oldVersions: 10 });
        expect(store.usage("/none")).toEqual({ files: 0, sizeBytes: 0, storedBytes: 0, oldVersions: 0 });
      }));

    test("names are listed by any prefix and delimiter, page by page, as sorting and cutting all of them would", () =>
      fc.assert(
        fc.property(
          fc.uniqueArray(nameArbitrary, { maxLength: 40 }),
          fc.array(namesArbitrary, { minLength: 20 }),
          (names, queries) =>
            using(open, ({ store }) => {
              const files = names.map((name, index) => fileOf(name, index + 1, { tombstone: index % 3 === 0 }));
              store.apply({ files });
              for (const query of queries) compareNames(store, files, query);
            }),
        ),
        { numRuns: LONG ? 20 : 4 },
      ));

    test("a listed name has the facts of its file", () =>
      using(open, ({ store }) => {
        store.apply({ files: [fileOf("/b/k", 2, { tombstone: true })] });
        const { ballot, partition, path, tombstone, storedBytes, oldVersions, by, kind, ...facts } = fileOf("/b/k", 2);
        const query = { prefix: "/b/", delimiter: "/", after: "", limit: 9 };
        expect(store.names({ ...query, deleted: false })).toEqual({ entries: [], more: false });
        const [entry] = store.names({ ...query, deleted: true }).entries;
        expect(entry).toEqual({ name: path, group: false, deleted: true, ...facts });
      }));

    test("a common prefix tells whether it has a file that is unchanged since a time", () =>
      using(open, ({ store }) => {
        const times = { "/first/a": 10, "/later/a": 11, "/third/a": 11, "/third/b": 11, "/third/c": 9 };
        const files = Object.entries(times).map(([path, writtenAtMs]) => fileOf(path, 1, { writtenAtMs }));
        store.apply({ files: [...files, fileOf("/deleted/a", 1, { tombstone: true, writtenAtMs: 9 })] });
        const { entries } = store.names({
          prefix: "/",
          delimiter: "/",
          after: "",
          limit: 9,
          deleted: true,
          unchangedSinceMs: 10,
        });
        expect(entries.filter(({ hasUnchanged }) => hasUnchanged).map(({ name }) => name)).toEqual(["/first/", "/third/"]);
      }));

    test("multipart uploads and their parts have names, but are in no directory, no total and no trash", () =>
      listing([UPLOAD, PART], (store) => {
        const names = store.names({ prefix: "multipart /b/", delimiter: "", after: "", limit: 9, deleted: false });
        expect(names.entries.map(({ name }) => name)).toEqual([UPLOAD]);
        expect([shown(store, {}), shown(store, { recursive: true }), store.totals().size]).toEqual([[], [], 0]);
        expect(store.usage("/").files).toBe(0);
        store.apply({ files: [fileOf(UPLOAD, 9, { tombstone: true })] });
        expect(shown(store, { kind: ListKind.TRASH })).toEqual([]);
        expect(store.trashUsage("/").files).toBe(0);
        store.apply({ files: [], erased: [{ path: UPLOAD, ballot: fileOf(UPLOAD, 9).ballot }] });
        expect(store.entry(UPLOAD)).toBeUndefined();
      }));

    test("an erased file disappears unless it was written again", () =>
      using(open, ({ store }) => {
        store.apply({
          files: [fileOf("/d/a", 1, { tombstone: true }), fileOf("/d/b", 3)],
          cursors: [{ diskId: "d", sequence: 5 }],
        });
        const at = (counter: number) => ({ configuration: 1, counter, node: 1 });
        store.apply({
          files: [],
          erased: [
            { path: "/d/a", ballot: at(1) },
            { path: "/d/b", ballot: at(2) },
            { path: "/x", ballot: at(9) },
          ],
        });
        expect(store.entry("/d/a")).toBeUndefined();
        expect(store.entry("/d/b")?.version).toBe(3);
        expect(store.cursor("d")).toBe(5);
        expect(shown(store, { kind: ListKind.TRASH })).toEqual([]);
      }));

    test("clearing keeps what was heard of disks", () =>
      using(open, ({ store }) => {
        for (const commits of [5, 9]) store.apply({ files: [], heard: new Map([["d", { run: "a", commits }]]) });
        store.clear();
        expect([store.heard("d"), store.heard("e")]).toEqual([{ run: "a", commits: 9 }, undefined]);
      }));

    test("clearing forgets everything else", () =>
      using(open, ({ store }) => {
        store.apply({ files: [fileOf("/d/a", 1)], cursors: [{ diskId: "d", sequence: 5 }] });
        store.clear();
        expect([store.cursor("d"), store.entry("/d/a"), shown(store, {}), store.totals().size]).toEqual([0, undefined, [], 0]);
        store.apply({ files: [fileOf("/d/a", 1)] });
        expect(shown(store, {})).toEqual(["/d/"]);
      }));

    test("any sequence of changes gives the same pages as the store in memory, before and after a restart", () =>
      fc.assert(
        fc.property(fc.array(writesArbitrary, { maxLength: 12 }), (runs) =>
          using(open, ({ store, reopen }) => {
            const model = new MemoryCatalogueStore();
            for (const writes of runs) {
              store.apply(writes);
              model.apply(writes);
            }
            compare(store, model);
            if (reopen !== undefined) compare(reopen(), model);
          }),
        ),
        { numRuns: LONG ? 60 : 5 },
      ));
  });
}

const UPLOAD = "multipart /b/k 0123456789abcdef";
const PART = "part /b/k 0123456789abcdef 00001";
const PATHS = [
  UPLOAD,
  PART,
  "/d/",
  "/d/e/",
  "/a",
  "/a/b",
  "/a/b/c",
  "/a/b.c",
  "/a-b",
  "/a-b/c",
  "/a.b/c/d",
  "/ü/1",
  "/z",
  "/a//",
  "/a//b",
  "/a///c",
  "/a/../d",
  "//e",
];

const characters = ["a", "b", "/", "-", "\u{10ffff}", "\ud7ff", "\uffee", "ü"];
const short = (maxLength: number) => fc.array(fc.constantFrom(...characters), { maxLength }).map((all) => all.join(""));
const nameArbitrary = short(6).map((name) => `/${name}`);
const namesArbitrary: fc.Arbitrary<NamesQuery> = fc.record({
  prefix: fc.oneof(short(2), nameArbitrary),
  delimiter: fc.oneof(fc.constantFrom("", "/"), short(2)),
  after: fc.oneof(fc.constant(""), nameArbitrary),
  limit: fc.integer({ min: 1, max: 5 }),
  deleted: fc.boolean(),
});

/** The entries after `after`, and whether each is a common prefix. */
function plainNames(files: readonly CatalogueFile[], { prefix, delimiter, after, deleted }: NamesQuery): [string, boolean][] {
  const entryOf = (name: string): [string, boolean] => {
    const [first = "", ...rest] = delimiter === "" ? [name] : name.slice(prefix.length).split(delimiter);
    return rest.length === 0 ? [name, false] : [prefix + first + delimiter, true];
  };
  const isGroup = after.startsWith(prefix) && entryOf(after)[1] && entryOf(after)[0] === after;
  const names = files.filter(({ path, tombstone }) => path.startsWith(prefix) && (deleted || !tombstone)).map(({ path }) => path);
  const behind = names.filter((name) => Buffer.compare(Buffer.from(name), Buffer.from(after)) > 0);
  const entries = behind.filter((name) => !isGroup || !name.startsWith(after)).map(entryOf);
  const unique = new Map(entries.map(([name, group]) => [`${name}\0${group}`, [name, group] as [string, boolean]]));
  return [...unique.values()].sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

function compareNames(store: CatalogueStore, files: readonly CatalogueFile[], query: NamesQuery): void {
  let { after } = query;
  for (let more = true; more;) {
    const page = store.names({ ...query, after });
    const all = plainNames(files, { ...query, after });
    expect(page.entries.map(({ name, group }) => [name, group])).toEqual(all.slice(0, query.limit));
    expect(page.more).toBe(all.length > query.limit);
    after = page.entries.at(-1)?.name ?? after;
    more = page.more;
  }
}

const pathArbitrary = fc.constantFrom(...PATHS);
const ballotArbitrary = fc.record({
  configuration: fc.integer({ min: 1, max: 2 }),
  counter: fc.integer({ min: 1, max: 5 }),
  node: fc.constant(1),
});
const fileArbitrary = fc
  .record({ path: pathArbitrary, ballot: ballotArbitrary, tombstone: fc.boolean(), sizeBytes: fc.nat(1000) })
  .map(({ path, ballot, tombstone, sizeBytes }) =>
    fileOf(path, 1, {
      ballot,
      tombstone,
      sizeBytes,
      storedBytes: 2 * sizeBytes,
      ...(sizeBytes % 3 === 1 && { savedBytes: 1, allSavedBytes: sizeBytes }),
      writtenAtMs: sizeBytes,
      ...(tombstone && sizeBytes % 2 === 1 && { moved: true }),
    }),
  );
const writesArbitrary: fc.Arbitrary<CatalogueWrites> = fc.record({
  files: fc.array(fileArbitrary, { maxLength: 6 }),
  erased: fc.array(fc.record({ path: pathArbitrary, ballot: ballotArbitrary }), { maxLength: 2 }),
  cursors: fc.array(fc.record({ diskId: fc.constantFrom("d", "e"), sequence: fc.nat(99) }), { maxLength: 2 }),
});

const PREFIXES = ["/", "/a", "/a/b", "/a-b", "/ü", "//", "/a//", "/a///", "/a/.."];
const PARTITION_SETS = [undefined, new Set([0]), new Set([1, 2])];

function compare(store: CatalogueStore, model: CatalogueStore): void {
  for (const path of PATHS) expect(store.entry(path)).toEqual(model.entry(path));
  for (const disk of ["d", "e"]) expect(store.cursor(disk)).toBe(model.cursor(disk));
  const nonEmpty = (totals: ReturnType<CatalogueStore["totals"]>) =>
    [...totals]
      .flatMap(([partition, { files, sizeBytes, storedBytes }]) =>
        files > 0 ? [[partition, files, sizeBytes, storedBytes]] : [],
      )
      .sort(([a], [b]) => a - b);
  expect(nonEmpty(store.totals())).toEqual(nonEmpty(model.totals()));
  for (const prefix of PREFIXES) {
    expect([store.usage(prefix), store.trashUsage(prefix)]).toEqual([model.usage(prefix), model.trashUsage(prefix)]);
    expect(store.trashUsage(prefix, 500)).toEqual(model.trashUsage(prefix, 500));
    expect(store.movedUsage(prefix)).toEqual(model.movedUsage(prefix));
    for (const recursive of [true, false]) {
      for (const kind of [ListKind.FILES, ListKind.TRASH]) {
        for (const partitions of PARTITION_SETS)
          comparePages(store, model, queryOf({ prefix, recursive, kind, partitions, limit: 2 }));
      }
      comparePages(
        store,
        model,
        queryOf({ prefix, recursive, kind: ListKind.TRASH, restorable: true, withoutMoved: true, limit: 2 }),
      );
    }
  }
}

function comparePages(store: CatalogueStore, model: CatalogueStore, first: CatalogueQuery): void {
  let after = first.after;
  for (let more = true; more;) {
    const page = store.list({ ...first, after });
    expect(page).toEqual(model.list({ ...first, after }));
    after = page.entries.at(-1)?.path ?? after;
    more = page.more;
  }
}
