/** When every copy of a version is damaged, the commands that the doctor prints end the alarm. */

import { beforeAll, expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { observedHeadline } from "../../../src/core/doctor/headline.ts";
import { OwnerSearch } from "../../../src/datanode/garbage/chunks/owner-search.ts";
import { statusWithoutNames } from "../../../src/supernode/without-names.ts";
import { someBytes } from "../../client/fakes.ts";
import { MemoryCluster } from "../../datanode/memory-cluster.ts";
import { LONG } from "../../support/long.ts";

beforeAll(() => warmUpChecksums(8));

/** A cluster with the file /f. */
async function start(n: number, kind: string) {
  const cluster = new MemoryCluster({ n, w: Math.min(n, 2), r: Math.min(n, 2), partitions: LONG ? 64 : 8 });
  const client = await cluster.client();
  await cluster.until(client.put("/f", someBytes(kind === "small" ? 100 : 4096, 1)));
  if (kind === "coded") await cluster.until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  cluster.runtime.advance(kind === "coded" ? 15_000 : 500);
  const problems = async () => diagnose(await cluster.until(client.examine(10))).filter(({ severity }) => severity !== "note");
  const damage = (...numbers: number[]) => {
    for (const { files, store } of numbers.map((number) => cluster.disk(number))) {
      for (const name of files.names()) files.flipBit(name, 0);
      for (const operation of store.rows.contents("/f")) store.rows.flipBit("/f", operation, 0);
    }
    for (const number of numbers) cluster.member(number).node.repairs.scrub.force();
    cluster.runtime.advance(15_000);
  };
  return { cluster, client, problems, damage };
}

test.each([
  ["small", 1, "left alone"],
  ["small", 1, "put again"],
  ["large", 1, "put again"],
  ["large", 1, "deleted"],
  ["large", 3, "left alone"],
  ["coded", 3, "put again"],
])("a lost %s file with n=%d that was %s can be discarded", async (kind, n, after) => {
  const { cluster, client, problems, damage } = await start(n, kind);
  damage(...cluster.members.map(({ number }) => number));
  if (after === "put again") await cluster.until(client.put("/f", someBytes(50, 2)));
  if (after === "deleted") await cluster.until(client.remove("/f"));
  const found = (await problems()).find(({ kind }) => kind === (after === "left alone" ? "lost-chunks" : "lost-versions"));
  expect(found?.fix).toEqual([expect.stringMatching(/^qdfs scrub /), expect.stringMatching(/^qdfs rm --discard 1 \/f /)]);
  const seen = await cluster.until(client.examine(10));
  const { sentence } = observedHeadline(seen);
  // The DataNodes count the chunks that lack shards, but do not know to which versions they belong.
  const ofOldVersion = kind === "coded" ? "Some large files" : "1 old version";
  expect(sentence).toStartWith(`${after === "left alone" ? "1 file" : ofOldVersion} cannot be read`);
  const status = statusWithoutNames(await cluster.until(client.status()), { role: "reader", prefixes: ["/other"] });
  expect(JSON.stringify(status)).not.toContain("/f");

  const [{ operation }] = await cluster.until(client.versions("/f", { below: 2, limit: 1 }));
  await cluster.until(client.removeVersion("/f", { version: 1, random: operation.random }));
  for (const { node } of cluster.members) await cluster.until(node.scrub({ start: true }));
  cluster.runtime.advance(kind === "coded" ? 40_000 : 2_000);
  expect([await problems(), cluster.fatal]).toEqual([[], []]);
});

test.each(["small", "large"])("a %s file is not called lost while a replica that may have it is down", async (kind) => {
  const { cluster, problems, damage } = await start(3, kind);
  cluster.crash(3);
  damage(1, 2);
  const found = await problems();
  expect(found.map(({ kind }) => kind)).toContain("corrupt");
  expect(found.flatMap(({ fix }) => fix).join()).not.toContain("--discard");
});

test("the doctor advises no discard while the database is damaged, because a salvage may find the content", async () => {
  const { cluster, problems, damage } = await start(1, "large");
  cluster.disk(1).store.reportDamage("chunks", "a bad sector");
  damage(1);
  const advice = (await problems()).flatMap(({ fix }) => fix).join();
  expect(advice).toContain("qdfs salvage");
  expect(advice).not.toContain("--discard");
});

test("the scrub takes back the only copy of a chunk whose index rows are lost, for all its owners", async () => {
  const { cluster, client, problems } = await start(1, "large");
  const { store } = cluster.disk(1);
  await cluster.until(client.copy("/f", "/g"));
  cluster.runtime.advance(500);
  const rows = store.chunksAfter("", 99);
  await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: rows }));
  cluster.member(1).node.repairs.scrub.force();
  cluster.runtime.advance(15_000);
  expect(store.chunksAfter("", 99)).toEqual(rows);
  expect(await problems()).toEqual([]);
  expect(Buffer.from((await cluster.until(client.read("/f"))).bytes)).toEqual(Buffer.from(someBytes(4096, 1)));
});

test("the chunks of many files whose index rows are lost cost one search of the heads", async () => {
  const { cluster, client, problems } = await start(1, "large");
  const { store } = cluster.disk(1);
  for (let file = 0; file < 8; file += 1) await cluster.until(client.put(`/${file}`, someBytes(4096, file + 2)));
  cluster.runtime.advance(500);
  const rows = store.chunksAfter("", 99);
  await cluster.until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: rows }));
  using searches = spyOn(OwnerSearch.prototype, "rowsFor");
  cluster.member(1).node.repairs.scrub.force();
  cluster.runtime.advance(15_000);
  expect(store.chunksAfter("", 99)).toEqual(rows);
  expect(await problems()).toEqual([]);
  expect(searches).toHaveBeenCalledTimes(1);
});

test.each([
  ["checksum", "scrub"],
  ["checksum", "reader"],
  ["checksum", "reader before a restart"],
  ["size", "scrub"],
  ["size", "reader"],
])("a damaged %s in the index row of the only copy is corrected, if it is first met by a %s", async (column, finder) => {
  const { cluster, client, problems } = await start(1, "large");
  const { store } = cluster.disk(1);
  const rows = store.chunksAfter("", 99);
  const [row] = rows;
  const checksum = row.checksum.replace(/.$/, (digit) => (digit === "0" ? "1" : "0"));
  const damaged = column === "size" ? { ...row, sizeBytes: row.sizeBytes ^ 1 } : { ...row, checksum };
  await cluster.until(store.commit({ accepts: [], trims: [], chunks: [damaged], droppedChunks: [] }));
  if (finder !== "scrub") await cluster.until(cluster.member(1).node.chunks.reportChunk(row.chunk));
  if (finder.endsWith("restart")) {
    cluster.crash(1);
    cluster.restart(1);
  }
  cluster.runtime.advance(15_000);
  cluster.member(1).node.repairs.scrub.force();
  cluster.runtime.advance(15_000);
  expect(store.chunksAfter("", 99)).toEqual(rows);
  expect(await problems()).toEqual([]);
  expect(Buffer.from((await cluster.until(client.read("/f"))).bytes)).toEqual(Buffer.from(someBytes(4096, 1)));
});

test("a head with a wrong checksum does not change the index row of a damaged copy", async () => {
  const { cluster, damage } = await start(1, "large");
  const { store } = cluster.disk(1);
  const rows = store.chunksAfter("", 99);
  const { chunks } = cluster.member(1).node;
  damage(1);
  await cluster.until(chunks.recheckAgainstHead({ ...rows[0], checksum: "0".repeat(rows[0].checksum.length) }));
  expect(store.chunksAfter("", 99)).toEqual(rows);
  expect(chunks.bad.has(rows[0].chunk)).toBe(true);
});
