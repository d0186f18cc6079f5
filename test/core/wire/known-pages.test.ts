/** A listing that a client repeats costs little, and still shows every change. */
import { expect, test } from "bun:test";
import { codecOf } from "../../../src/core/wire/codec.ts";
import type { NameEntry, NamePage, NamesRequest } from "../../../src/core/wire/generated/messages.ts";
import { KnownPages, pageEncoder } from "../../../src/core/wire/known-pages.ts";

const REQUEST: NamesRequest = { prefix: "/", delimiter: "", after: "", limit: 0, deleted: false, eventual: false };

function entry(name: string): NameEntry {
  const facts = { sizeBytes: 1, version: 1, writtenAtMs: 2, modifiedAtMs: 3, checksum: "c", etag: "" };
  return { name, group: false, deleted: false, ...facts };
}

/** A client of a server that has these names. `sizes` collects the sizes of the answers. */
function clientOf(names: () => readonly string[], sizes: number[]) {
  const encode = pageEncoder(codecOf("NamePage"));
  const known = new KnownPages<NamesRequest, NamePage>();
  const answer = async (request: NamesRequest) => {
    const bytes = encode({ entries: names().map(entry), more: false, incomplete: "" }, request);
    sizes.push(bytes.length);
    return codecOf("NamePage").decode(bytes);
  };
  return async (prefix = "/") => (await known.ask({ ...REQUEST, prefix }, answer)).entries.map(({ name }) => name);
}

test("entries that the client has are not sent again, until one of them changes", async () => {
  const sizes: number[] = [];
  let names = Array.from({ length: 100 }, (_, index) => `/f${index}`);
  const list = clientOf(() => names, sizes);
  expect([await list(), await list()]).toEqual([names, names]);
  names = [...names, "/new"];
  expect([await list(), await list()]).toEqual([names, names]);
  const [first = 0, second = 0, third = 0, fourth = 0] = sizes;
  expect([second < first / 10, third > first, fourth]).toEqual([true, true, second]);
});

test("each request has its own page, and an empty one is not mistaken for one that the client has", async () => {
  let names: readonly string[] = ["/a"];
  const list = clientOf(() => names, []);
  expect(await list()).toEqual(["/a"]);
  names = [];
  expect([await list(), await list(), await list("/other")]).toEqual([[], [], []]);
  names = ["/a"];
  expect([await list(), await list("/other")]).toEqual([["/a"], ["/a"]]);
});

test("the answers of a server that sends no tags are taken as they are", async () => {
  const known = new KnownPages<NamesRequest, NamePage>();
  for (const names of [["/a"], [], ["/b"]]) {
    const page: NamePage = { entries: names.map(entry), more: false, incomplete: "", tag: "" };
    expect(await known.ask(REQUEST, async () => page)).toEqual(page);
  }
});

test("the pages of a backup have no tag, so that the client does not keep them", () => {
  const page: NamePage = { entries: [entry("/a")], more: true, incomplete: "" };
  const bytes = pageEncoder(codecOf("NamePage"))(page, { stamps: true });
  expect(codecOf("NamePage").decode(bytes)).toMatchObject({ ...page, tag: "" });
});
