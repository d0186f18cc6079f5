/** Listings with files in doubt must page like those of a catalogue that has stored these files (P73). */
import { expect, test } from "bun:test";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { MemoryCatalogueStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import type { CatalogueFile } from "../../src/core/supernode-ports.ts";
import { Kind, ListKind } from "../../src/core/wire/generated/messages.ts";
import { ShownFiles } from "../../src/supernode/catalogue/shown-files.ts";

const PATHS = ["/d/", "/d/a", "/d/a/", "/d/a/x", "/d/a-b", "/d/b/x", "/d/b/y/z", "/d/c", "/d/e", "/d/f", "/e"];

function fileAt(path: string, version: number, tombstone: boolean): CatalogueFile {
  const ballot = { configuration: 1, counter: version, node: 1 };
  const sizes = { sizeBytes: version, storedBytes: version, oldVersions: version - 1 };
  const rest = { modifiedAtMs: version, writtenAtMs: version, by: "", checksum: "", kind: Kind.FILE, etag: "" };
  return { path, ballot, partition: 0, version, tombstone, ...sizes, ...rest };
}

function drawn(seed: number) {
  const random = seededRandom(seed);
  const some = (version: number): CatalogueFile[] =>
    // Only files directly in /d are deleted, because a directory stays while the deletion of its last file is in doubt.
    PATHS.filter(() => random.unit() < 0.5).map((path) =>
      fileAt(path, version, /^\/d\/[^/]+$/.test(path) && random.unit() < 0.4),
    );
  const [stored, doubtful] = [some(1), some(2)];
  const [store, expected] = [new MemoryCatalogueStore(), new MemoryCatalogueStore()];
  store.apply({ files: stored });
  expected.apply({ files: [...stored, ...doubtful] });
  return { shown: new ShownFiles(store, () => doubtful), expected };
}

const SEEDS = Array.from({ length: 12 }, (_, seed) => seed);
const PAGES = [1, 2, 20].flatMap((limit) => ["", "/d/a", "/d/a/", "/d/b/x", "/d/e"].map((after) => ({ limit, after })));

test("pages of a directory have the newest values", () => {
  for (const { shown, expected } of SEEDS.map(drawn))
    for (const kind of [ListKind.FILES, ListKind.TRASH])
      for (const query of PAGES.flatMap((page) => [true, false].map((recursive) => ({ ...page, prefix: "/d", kind, recursive }))))
        expect(shown.list(query), JSON.stringify(query)).toEqual(expected.list(query));
});

test("pages of names have the newest values", () => {
  for (const { shown, expected } of SEEDS.map(drawn))
    for (const deleted of [true, false])
      for (const query of PAGES.flatMap((page) => ["", "/"].map((delimiter) => ({ ...page, prefix: "/d/", deleted, delimiter }))))
        expect(shown.names(query), JSON.stringify(query)).toEqual(expected.names(query));
});

test("totals and subdirectories include the newest values", () => {
  for (const { shown, expected } of SEEDS.map(drawn)) {
    expect(shown.usage("/d")).toEqual(expected.usage("/d"));
    expect(new Set(shown.subdirectories("/d/", 20))).toEqual(new Set(expected.subdirectories("/d/", 20)));
  }
});
