/** Listing delete markers among files that were deleted before versioning began. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { SKIPPED_NAMES_MAX } from "../../../src/adapters/storage/supernode/catalogue-names.ts";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { fileOf } from "../conformance/super-store.ts";

const temporary = temporaryDirs();

test("a page skips a bounded number of old deletions, and no live file or later deletion", () => {
  const store = SqliteCatalogueStore.open(join(temporary(), "catalogue.db"));
  const deleted = (name: string, writtenAtMs: number) => fileOf(`/b/${name}`, 1, { tombstone: true, writtenAtMs });
  const old = Array.from({ length: SKIPPED_NAMES_MAX + 5 }, (_, at) => deleted(`m-${100_000 + at}`, 9));
  const live = ["b", "y"].map((name) => fileOf(`/b/${name}`, 1, { writtenAtMs: 1 }));
  store.apply({ files: [deleted("a", 10), ...old, ...live, deleted("w/old", 9), deleted("x/1", 9), deleted("x/2", 11)] });
  const pagesOf = (delimiter: string, limit: number) => {
    const pages = [];
    for (let after = "", more = true; more;) {
      const page = store.names({ prefix: "/b/", delimiter, after, limit, deleted: true, deletedSinceMs: 10 });
      pages.push(page.entries.map(({ name }) => name.slice(3)).join(" "));
      [after, more] = [page.entries.at(-1).name, page.more];
    }
    return pages;
  };
  const stop = 100_000 + SKIPPED_NAMES_MAX;
  expect(pagesOf("", 9)).toEqual([`a b m-${stop - 1}`, "x/2 y"]);
  expect(pagesOf("/", 9)).toEqual([`a b m-${stop - 1}`, "x/ y"]);
  expect(pagesOf("-", 9)).toEqual(["a b m-", "x/2 y"]);
  expect(pagesOf("", 1)).toEqual(["a", "b", `m-${stop}`, "x/2", "y"]);
  store.close();
});
