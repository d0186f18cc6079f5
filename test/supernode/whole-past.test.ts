import { expect, test } from "bun:test";
import { MemoryCatalogueStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { NO_BYTES } from "../../src/core/base/bytes.ts";
import { CATALOGUE_BEHIND_MS } from "../../src/core/limits.ts";
import { Catalogue } from "../../src/supernode/catalogue/catalogue.ts";
import { ballot, deletedHead, ScriptedCluster } from "./scripted-cluster.ts";

/** A catalogue that has read all change logs to their ends. */
async function started() {
  const { runtime, superNode } = await ScriptedCluster.of(3);
  const store = new MemoryCatalogueStore();
  const open = () => new Catalogue(runtime, store, () => superNode.map);
  let sequence = 0;
  const report = (catalogue: Catalogue, node: number, ...changes: object[]) => {
    const numbered = changes.map((change) => ({ sequence: ++sequence, chosen: true, head: NO_BYTES, ...change }));
    catalogue.take(node, { diskId: `disk${node}`, changes: numbered, through: sequence, current: sequence });
    catalogue.commit();
  };
  const [catalogue, beganMs] = [open(), Math.floor(runtime.clock.wallMs())];
  for (const node of [1, 2, 3]) report(catalogue, node);
  return { runtime, store, open, report, catalogue, beganMs };
}

const ERASURE = { path: "/photos/a", ballot: ballot(5), erased: true };

test("the expiry of a tombstone counts from the deletion, also if a slow replica reports it again", async () => {
  const { runtime, store, open, report, catalogue, beganMs } = await started();
  report(catalogue, 1, { ...ERASURE, erased: false, head: deletedHead(2, 1) });
  const deletedAtMs = store.entry(ERASURE.path).writtenAtMs;
  runtime.advance(2 * CATALOGUE_BEHIND_MS);
  for (const node of [1, 2, 3]) report(catalogue, node, ERASURE);
  expect(store.wholeSince().get("/photos/")).toBe(deletedAtMs);
  // A restart forgets nothing, and does not move the time.
  expect([open().past.sinceMs("/photos"), open().past.sinceMs("/other")]).toEqual([Math.max(beganMs, deletedAtMs), beganMs]);
});

test("a file that came and went between two reads of the log counts from its deletion, also after an earlier one", async () => {
  const { runtime, report, catalogue, beganMs } = await started();
  runtime.advance(1_000);
  report(catalogue, 1, { ...ERASURE, deletedAtMs: beganMs + 500 });
  expect(catalogue.past.sinceMs("/photos")).toBe(beganMs + 500);
  report(catalogue, 1, { path: ERASURE.path, ballot: ballot(6), head: deletedHead(2, 1) });
  report(catalogue, 1, { ...ERASURE, ballot: ballot(9), deletedAtMs: beganMs + 900 });
  expect(catalogue.past.sinceMs("/photos")).toBe(beganMs + 900);
});

test("without the time of its deletion, an erased file that was never listed counts as lost only if the SuperNode was away", async () => {
  const { runtime, report, catalogue, beganMs } = await started();
  runtime.advance(1_000);
  report(catalogue, 1, { ...ERASURE, path: "/photos/never-written" });
  expect(catalogue.past.sinceMs("/photos")).toBe(beganMs);
  runtime.advance(2 * CATALOGUE_BEHIND_MS);
  report(catalogue, 1, ERASURE);
  const nowMs = Math.ceil(runtime.clock.wallMs());
  expect(["/photos/deep", "/", "/other"].map((directory) => catalogue.past.sinceMs(directory))).toEqual([nowMs, nowMs, beganMs]);
});
