/** The pages of a view, over a catalogue in memory. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { ViewListing } from "../../../../src/frontends/s3/gateway/view-listing.ts";

const AT_MS = 10;
const FATES = {
  unchanged: { existed: true, writtenAtMs: AT_MS, version: 1, deleted: false },
  replaced: { existed: true, writtenAtMs: 11, version: 2, deleted: false },
  deletedSince: { existed: true, writtenAtMs: 11, version: 2, deleted: true },
  deletedBefore: { existed: false, writtenAtMs: 9, version: 2, deleted: true },
  created: { existed: false, writtenAtMs: 11, version: 1, deleted: false },
  createdAndReplaced: { existed: false, writtenAtMs: 11, version: 2, deleted: false },
};

function groupIn(prefix: string, delimiter: string | undefined, name: string): string | undefined {
  const at = delimiter && name.startsWith(prefix) ? name.indexOf(delimiter, prefix.length) : -1;
  return at === -1 ? undefined : name.slice(0, at + 1);
}

async function pagesOf(
  keys: Record<string, string>,
  { prefix = "", delimiter = "", limit = 1000, work = 1000, incomplete = "" },
) {
  let reads = 0;
  const client = {
    names: async (below, { after, limit, delimiter }) => {
      const inside = Object.keys(keys).filter((key) => key.startsWith(below));
      const names = [...new Set(inside.map((key) => groupIn(below, delimiter, key) ?? key))]
        .filter((name) => name > after)
        .sort();
      const entryOf = (name) => (groupIn(below, delimiter, name) ? { name, group: true } : { name, ...FATES[keys[name]] });
      return { entries: names.slice(0, limit).map(entryOf), more: names.length > limit, incomplete };
    },
    versionAtTime: async (name) => {
      reads += 1;
      return { version: FATES[keys[name]].existed ? { headers: {} } : undefined };
    },
  };
  const groupOf = (name) => groupIn(prefix, delimiter, name);
  const query = { client, atMs: AT_MS, prefix, delimiter, groupOf, requireMaySee: async () => {} };
  const pages = [];
  for (let marker = ""; marker !== undefined; reads = 0) {
    const { entries, next } = await new ViewListing(query, work).page(marker, limit);
    expect(next).not.toBe(marker);
    pages.push({ names: entries.map(({ name }) => name), reads });
    marker = next;
  }
  return pages;
}

test("the pages together have each key or common prefix of that time once, wherever they end", async () => {
  const key = fc.string({ unit: fc.constantFrom("a", "b", "/"), minLength: 1, maxLength: 5 });
  const fate = fc.constantFrom(...Object.keys(FATES), ...Array(6).fill("createdAndReplaced"));
  const options = fc.record({
    prefix: fc.constantFrom("", "a", "a/"),
    delimiter: fc.constantFrom("", "/", "b"),
    limit: fc.integer({ min: 1, max: 6 }),
    work: fc.integer({ min: 1, max: 20 }),
  });
  const property = fc.property(fc.dictionary(key, fate, { maxKeys: 60, size: "max" }), options, async (keys, asked) => {
    const pages = await pagesOf(keys, asked);
    const existed = Object.keys(keys).filter((name) => FATES[keys[name]].existed && name.startsWith(asked.prefix));
    const expected = new Set(existed.map((name) => groupIn(asked.prefix, asked.delimiter, name) ?? name));
    expect(pages.flatMap(({ names }) => names)).toEqual([...expected].sort());
    expect(pages.every(({ names }) => names.length <= asked.limit)).toBe(true);
  });
  await fc.assert(property, { numRuns: 200 });
});

test("only a key that has changed since costs a read", async () => {
  const keys = { a: "unchanged", b: "replaced", c: "deletedBefore", d: "created" };
  expect(await pagesOf(keys, {})).toEqual([{ names: ["a", "b"], reads: 1 }]);
});

test.each(["", "/"])("a long search is spread over pages, with the delimiter %p", async (delimiter) => {
  const later = Array.from({ length: 300 }, (_, index) => [`d/${index}`, "createdAndReplaced"]);
  const pages = await pagesOf({ ...Object.fromEntries(later), "d/z": "deletedSince" }, { delimiter, limit: 5, work: 20 });
  expect(pages.flatMap(({ names }) => names)).toEqual([delimiter ? "d/" : "d/z"]);
  expect(Math.max(...pages.map(({ reads }) => reads))).toBeLessThanOrEqual(40);
});

test("an incomplete catalogue is an error, and not an empty page", async () => {
  await expect(pagesOf({}, { incomplete: "dn-1 does not answer" })).rejects.toThrow("may be incomplete");
});
