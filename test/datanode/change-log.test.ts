import { expect, spyOn, test } from "bun:test";
import { ANYONE } from "../client/fakes.ts";
import { collectingCluster } from "./garbage/collecting-cluster.ts";

test("a peer gets no empty page for replaced entries, because 0.7.0 would stop catching up there", async () => {
  const { cluster, until, put } = await collectingCluster();
  await until(put("/f", 5));
  const { store } = cluster.disk(1);
  const changesAfter = store.changesAfter.bind(store);
  // Like the SQLite store, this one examines only so many entries for a page.
  using _ = spyOn(store, "changesAfter").mockImplementation((after, limit) => ({
    changes: changesAfter(after, limit).changes.filter(({ sequence }) => sequence === after + 1),
    through: Math.min(after + 1, store.sequence),
  }));
  const pageAfter = async (after: number) => {
    const request = { id: 1, configuration: 0, changes: { after, limit: 9, waitMs: 0, heads: false } };
    return (await until(new Promise((resolve) => cluster.member(1).node.request(request, resolve, ANYONE)))).changes;
  };
  expect(await pageAfter(0)).toMatchObject({ changes: [{ path: "/f" }], through: store.sequence });
  expect(await pageAfter(store.sequence)).toMatchObject({ changes: [], through: store.sequence });
});
