/** The cost of an object does not grow with the number of its copies. The tests count the index rows that are read. */
import { expect, spyOn, test } from "bun:test";
import { checkChunk } from "../../../src/core/access/table.ts";
import { findOwner } from "../../../src/datanode/chunks/chunk-owners.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { collectingCluster, newChunk } from "./collecting-cluster.ts";

async function withCopies(count: number, others: string[] = []) {
  const started = await collectingCluster();
  const { store } = started.cluster.disk(1);
  await started.until(started.client.put("/template", newChunk()));
  const [row] = store.chunksAfter("", 1);
  const owners = [...Array.from({ length: count }, (_, at) => `/copies/${at}`), ...others];
  await started.until(store.commit(writes({ chunks: owners.map((owner) => ({ ...row, owner })) })));
  const rowsReadBy = async (work: () => unknown) => {
    using pages = spyOn(store, "chunksAfter");
    using lookUps = spyOn(store, "rowsOfChunk");
    await work();
    return [...pages.mock.results, ...lookUps.mock.results].flatMap(({ value }) => value).length;
  };
  return { ...started, store, row, rowsReadBy };
}

test("copying, reading and freeing an object reads no more rows with 1,000 copies than with 20", async () => {
  const costWith = async (count: number) => {
    const { cluster, client, until, store, row, rowsReadBy, chunkFiles } = await withCopies(count);
    const cost = await rowsReadBy(async () => {
      const { version, random } = await until(client.copy("/template", "/copies/z"));
      const { body } = await until(client.get("/copies/z"));
      expect(Buffer.concat(await until(Array.fromAsync(body)))).toHaveLength(4096);
      await until(client.removeVersion("/copies/z", { version, random }));
      cluster.runtime.advance(11_000);
    });
    expect([store.rowsOfChunk(row.chunk).length, chunkFiles().length]).toEqual([count + 1, 1]);
    return cost;
  };
  expect(await costWith(1_000)).toBeLessThanOrEqual(await costWith(20));
});

test("a chunk is readable through any one of its owners, and through no other path", async () => {
  const others = ["/mine/f", "version /old/f 0000000001", `upload ${"0".repeat(16)} /sent/f`];
  const { store, row, rowsReadBy } = await withCopies(300, others);
  const readAs = (prefix: string) => () => {
    const grant = { name: "app", role: "reader", prefixes: [prefix] };
    checkChunk("read", [row.owner], { grant }, (isWanted, likely) => findOwner(store, row.chunk, isWanted, likely));
  };
  for (const prefix of ["/mine", "/mine/f", "/old", "/old/f"]) expect(await rowsReadBy(readAs(prefix))).toBeLessThan(5);
  expect(readAs("/sent")).not.toThrow();
  for (const prefix of ["/min", "/mine/g", "/other"]) expect(readAs(prefix)).toThrow("no access");
});
