/** Content that a backup has is not uploaded again, and a restore downloads little more than it needs. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import * as fc from "fast-check";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { Backup, sha256Of } from "../../../../src/host/backup/format/backup.ts";
import { PieceReader } from "../../../../src/host/backup/restore/piece-reader.ts";
import { PackUsage } from "../../../../src/host/backup/save/pack-usage.ts";
import { PieceTable } from "../../../../src/host/backup/save/piece-table.ts";
import { LONG } from "../../../support/long.ts";
import { codeFrom } from "../../../support/refusal.ts";
import { MemoryTarget } from "./memory-target.ts";
import { openSite } from "./site.ts";

const MIB = 2 ** 20;

test("copies, renamed files and the files of an adopting store add nothing", async () => {
  const site = await openSite();
  for (const path of ["/m", "/n"]) await site.put(path, "content");
  expect((await site.save()).addedBytes).toBe(7);
  await site.until(site.client.move("/m", "/a"));
  await site.until(site.client.copy("/n", "/z"));
  expect(await site.save()).toMatchObject({ addedBytes: 0, generation: { packs: [{ sizeBytes: 7, usedBytes: 7 }] } });
  expect(await site.contents()).toEqual({ "/a": ["content"], "/n": ["content"], "/z": ["content"] });

  const next = await openSite();
  next.target.files = site.target.files;
  for (const path of ["/z", "/n", "/a"]) await next.put(path, "content");
  expect((await next.save({ adopts: true })).addedBytes).toBe(0);
});

test("content that returns from a pinned generation adds nothing", async () => {
  const site = await openSite();
  await site.put("/b/lost", "content");
  await site.save();
  await site.until(site.client.remove("/b/lost"));
  await site.save();
  await site.put("/b/lost", "content");
  expect([(await site.save()).addedBytes, await site.contents()]).toEqual([0, { "/b/lost": ["content"] }]);
});

test.each(["damaged", "cut", "missing"])("a renamed file does not reuse a %s pack", async (how) => {
  const site = await openSite();
  await site.put("/a", "content");
  await site.save();
  const [pack] = site.target.names("packs/");
  await (how === "missing" ? site.target.delete(pack) : site.target.put(pack, how === "cut" ? "con" : "CONTENT"));
  if (how === "damaged") await site.verify();
  await site.until(site.client.move("/a", "/b"));
  expect([(await site.save()).addedBytes, await site.contents()]).toEqual([7, { "/b": ["content"] }]);
});

test.if(LONG)("a large file continues after a crash, and a change saves only its piece", async () => {
  const site = await openSite({ shape: { chunkSizeBytes: 3 * MIB } });
  const content = randomBytes(41 * MIB);
  await site.put("/large", content);
  let packs = 0;
  const around = async (what, operation) => {
    if (!what.startsWith("put packs/") || ++packs <= 2) return operation();
    throw new QdfsError("LOCAL_FILE", "the disk was unplugged");
  };
  expect([await codeFrom(site.save({ around })), await site.numbers()]).toEqual(["LOCAL_FILE", []]);
  expect((await site.save()).addedBytes).toBe(17 * MIB);
  expect(site.target.names("lists/00000000-")).toEqual([]);
  content[5 * MIB] ^= 1;
  await site.put("/large", content);
  expect((await site.save()).addedBytes).toBe(4 * MIB);
  expect((await site.contents())["/large"][0] === content.toString("latin1")).toBe(true);
});

test("a table has more room for larger pieces, and counts what it omits", () => {
  const table = new PieceTable(4, 5);
  // All these hashes fall into one bucket.
  const pieceOf = (length, index) => ({
    pack: `${index}`,
    offset: index,
    length,
    sha256: `${index}`.padStart(32, "0").repeat(2),
  });
  const pieces = [1, 1, 1, MIB - 1, MIB - 1, MIB - 1, MIB, MIB].map(pieceOf);
  for (const piece of [...pieces, pieces[0]]) table.add(piece);
  const found = pieces.map(({ sha256, length }) => table.find(sha256, length));
  expect(found).toEqual([pieces[0], pieces[1], undefined, pieces[3], pieces[4], undefined, pieces[6], undefined]);
  expect(table.omittedBytes).toBe(2 * MIB);
});

test("a table finds all its pieces after it has grown", () => {
  const table = new PieceTable();
  const pieces = Array.from({ length: 300 }, (_, offset) => ({
    pack: "p",
    offset,
    length: 1,
    sha256: sha256Of(Buffer.from(`${offset}`)),
  }));
  for (const piece of pieces) table.add(piece);
  expect(pieces.map(({ sha256 }) => table.find(sha256, 1))).toEqual(pieces);
});

test("a piece counts once towards the use of its pack, in any order", async () => {
  const property = fc.property(fc.array(fc.nat(12), { minLength: 1, maxLength: 30, size: "max" }), (indexes) => {
    const usage = new PackUsage();
    for (const index of indexes) usage.add({ pack: "p", offset: 10 * index, length: 10, sha256: "" });
    expect([...usage]).toEqual([["p", 10 * new Set(indexes).size]]);
  });
  await fc.assert(property, { seed: 1 });
});

test.each([
  ["all", 1, 1, 200],
  ["half", 2, 1.25, 2_000],
])("a restore of %s of the small files in 100 interleaved packs reads little else", async (_, step, ratioMax, requestsMax) => {
  const backup = await Backup.create(new MemoryTarget(), undefined);
  const packs = Array.from({ length: 100 }, () => randomBytes(5_000));
  const reads = [];
  backup.readPack = async (id, { offset, length }) => {
    reads.push(length);
    return packs[id].subarray(offset, offset + length);
  };
  async function* lines() {
    for (let offset = 0; offset < 5_000; offset += 100 * step)
      for (const [pack, bytes] of packs.entries())
        yield { versions: [{ pieces: [{ pack, offset, length: 100, sha256: sha256Of(bytes.subarray(offset, offset + 100)) }] }] };
  }
  const reader = new PieceReader(backup, () => {});
  let restoredBytes = 0;
  for await (const { versions } of reader.planning(lines())) restoredBytes += (await reader.content(versions[0])).length;
  expect(restoredBytes).toBe(500_000 / step);
  expect(reads.reduce((sum, length) => sum + length)).toBeLessThanOrEqual(ratioMax * restoredBytes);
  expect(reads.length).toBeLessThanOrEqual(requestsMax);
});

test("the census and the reading of saved content count as progress, although they leave the target alone", async () => {
  const site = await openSite();
  await site.put("/a", "content");
  await site.save();
  await site.put("/a", "content");
  const [reads, readCounts] = [site.watch("get"), new Set()];
  const { addedBytes } = await site.save({ onProgress: () => readCounts.add(reads.length) });
  expect([addedBytes, [...readCounts]]).toEqual([0, [0, 1]]);
});
