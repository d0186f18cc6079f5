/** What every NodeStore must do with garbage: erased files, and chunks that are marked for deletion. */

import { describe, expect, test } from "bun:test";
import type { ChunkRow, NodeStore } from "../../../src/core/datanode-ports.ts";
import { encodeStripe } from "../../../src/core/erasure/encode-stripe.ts";
import { ABSENT } from "../../../src/core/register/ballot.ts";
import { acceptOf, type OpenNodeStore, usingStore, writes } from "./node-writes.ts";

export function nodeStoreGarbageConformance(name: string, open: () => OpenNodeStore): void {
  const using = usingStore(open);

  describe(`${name} as a node store that forgets`, () => {
    test("erasing a file adds an entry to the change log, which stays when the file is written again (P14, P19)", () =>
      using(async ({ store, reopen }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 1), acceptOf("/b", 2), acceptOf("/c", 3)] }));
        const floor = store.register("/b")?.ballot ?? ABSENT;
        const erasures = [{ partition: 7, floor, forgotten: 9 }];
        await store.commit(writes({ erased: [{ path: "/b", ballot: floor }], erasures }));
        expect([store.register("/b"), store.content("/b", "op-2"), store.usage().files]).toEqual([undefined, undefined, 2]);
        const check = (one: NodeStore): void => {
          expect(one.erasures()).toEqual(new Map([[7, { floor, forgotten: 9 }]]));
          const changes = one.changesAfter(0, 10).changes.map(({ path, sequence, erased = false }) => [path, sequence, erased]);
          expect(changes).toEqual([
            ["/a", 1, false],
            ["/c", 3, false],
            ["/b", 4, true],
          ]);
          expect(one.changesAfter(1, 1).changes.map(({ path }) => path)).toEqual(["/c"]);
          expect(one.changesAfter(3, 1).changes).toMatchObject([{ path: "/b", ballot: floor, erased: true }]);
          expect([one.pathsAfter("", 10), one.sequence]).toEqual([["/a", "/c"], 4]);
        };
        check(store);
        const again = reopen?.() ?? store;
        check(again);
        await again.commit(writes({ accepts: [acceptOf("/b", 5)] }));
        for (const after of [0, 3])
          expect(again.changesAfter(after, 10).changes.slice(-2)).toMatchObject([
            { path: "/b", sequence: 4, erased: true },
            { path: "/b", sequence: 5 },
          ]);
      }));

    test("a file may be erased and written again in one commit", () =>
      using(async ({ store }) => {
        await store.commit(writes({ accepts: [acceptOf("/a", 1)] }));
        const ballot = store.register("/a")?.ballot ?? ABSENT;
        await store.commit(writes({ erased: [{ path: "/a", ballot }], accepts: [acceptOf("/a", 2)] }));
        expect([store.usage().files, store.changesAfter(0, 10).changes.map(({ path, sequence }) => [path, sequence])]).toEqual([
          1,
          [
            ["/a", 2],
            ["/a", 3],
          ],
        ]);
      }));

    test("a stripe stands in for a copy, needs a row, and goes with the last one (P40)", () =>
      using(async ({ store, reopen }) => {
        const stripe = {
          ...encodeStripe(new Uint8Array(3_000_000), { k: 2, m: 1 }).stripe,
          unchecked: false,
          chunkDigest: "",
          parityChecked: false,
          sectionBytes: 1 << 20,
          sectionChecksums: Buffer.alloc(48, 7),
          trusted: false,
        };
        const row = (chunk: string, owner: string) => ({ chunk, owner, sizeBytes: stripe.sizeBytes, checksum: stripe.checksum });
        const recorded = (chunk: string, hasCopy: boolean) => ({ chunk, stripe, hasCopy, recordedAtMs: 5 });
        const copies = (one: NodeStore) => Math.floor(one.usage().bytes / stripe.sizeBytes);
        const stripes = [recorded("a", false), recorded("b", true), recorded("rowless", false)];
        await store.commit(writes({ chunks: [row("a", "/1"), row("a", "/2"), row("b", "/1"), row("c", "/1")], stripes }));
        expect(copies(store)).toBe(2);
        const again = reopen?.() ?? store;
        expect([again.stripesAfter("", 9), again.stripesAfter("a", 1), copies(again)]).toEqual([
          stripes.slice(0, 2),
          [stripes[1]],
          2,
        ]);
        await again.commit(writes({ droppedChunks: [row("a", "/1")], stripes: [recorded("b", false)] }));
        expect([again.stripeOf("a"), copies(again)]).toEqual([stripes[0], 1]);
        await again.commit(writes({ droppedChunks: [row("a", "/2")], stripes: [recorded("a", false)], droppedStripes: ["b"] }));
        expect([again.stripesAfter("", 9), copies(again)]).toEqual([[], 2]);
      }));

    test("shards are counted once, also after a restart", () =>
      using(async ({ store, reopen }) => {
        const [a, b] = [
          { shard: "a", sizeBytes: 10 },
          { shard: "b", sizeBytes: 7 },
        ];
        await store.commit(writes({ shards: [b, a] }));
        await store.commit(writes({ shards: [a], droppedShards: ["unknown"] }));
        expect(store.shardUsage()).toEqual({ shards: 2, sizeBytes: 17 });
        const again = reopen?.() ?? store;
        expect([again.shardsAfter("", 9), again.shardsAfter("a", 9), again.shardBytes("b")]).toEqual([[a, b], [b], 7]);
        await again.commit(writes({ droppedShards: ["b"] }));
        expect([again.shardUsage(), again.shardBytes("b")]).toEqual([{ shards: 1, sizeBytes: 10 }, undefined]);
      }));

    test("some rows of a chunk can be read, and a row that is being committed does not hide the others", () =>
      using(async ({ store }) => {
        const rowOf = (owner: string) => ({ chunk: "a-0", owner, sizeBytes: 1, checksum: "" });
        await store.commit(writes({ chunks: ["/b", "/d", "/c"].map(rowOf) }));
        expect(["/", "/c", "/cc", "/e"].map((from) => ownersOf(store.rowsOfChunk("a-0", 2, from)).join())).toEqual([
          "/b,/c",
          "/c,/d",
          "/d",
          "",
        ]);
        const committed = store.commit(writes({ chunks: [rowOf("/a")] }));
        expect(ownersOf(store.rowsOfChunk("a-0", 1))).toEqual(["/b"]);
        await committed;
      }));

    test("a chunk has a row for each owner, and its bytes count once", () =>
      using(async ({ store, reopen }) => {
        const row = { chunk: "a-0", owner: "/a", sizeBytes: 1_000_000, checksum: "xxh3:0" };
        await store.commit(writes({ chunks: [row] }));
        const { bytes } = store.usage();
        await store.commit(writes({ chunks: [{ ...row, owner: "/b" }], doomed: [row] }));
        const again = reopen?.() ?? store;
        expect(again.rowsOfChunk("a-0").map(({ owner }) => owner)).toEqual(["/a", "/b"]);
        expect(again.usage().bytes - bytes).toBeLessThan(row.sizeBytes);
        expect([again.chunksAfter("", 1), again.chunksAfter("a-0 /a", 9), again.chunksAfter("a-0", 9)].map(ownersOf)).toEqual([
          ["/a"],
          ["/b"],
          [], // the place after all rows of the chunk
        ]);
        await again.commit(writes({ droppedChunks: [row] }));
        expect([ownersOf(again.rowsOfChunk("a-0")), again.doomed()]).toEqual([["/b"], []]);
      }));

    test("marks for deletion stay until they are removed or the chunk is gone (P22)", () =>
      using(async ({ store, reopen }) => {
        const chunks = ["a-0", "a-1", "a-2"].map((chunk) => ({ chunk, owner: "/a", sizeBytes: 1, checksum: "" }));
        await store.commit(writes({ chunks }));
        const [first, second, third] = chunks.map(({ chunk, owner }) => ({ chunk, owner }));
        if (!first || !second || !third) throw new Error("there are three chunks");
        await store.commit(writes({ doomed: [first, second, third] }));
        await store.commit(writes({ spared: [second], droppedChunks: [third] }));
        const again = reopen?.() ?? store;
        expect(again.doomed()).toEqual([first]);
        expect(["a-0", "a-2"].map((chunk) => again.rowsOfChunk(chunk).length)).toEqual([1, 0]);
      }));

    test("a row that is marked and dropped in one commit leaves no mark", () =>
      using(async ({ store }) => {
        const row = { chunk: "a-0", owner: "/a" };
        await store.commit(writes({ chunks: [{ ...row, sizeBytes: 1, checksum: "" }] }));
        await store.commit(writes({ doomed: [row], droppedChunks: [row] }));
        expect(store.doomed()).toEqual([]);
      }));
  });
}

function ownersOf(rows: readonly ChunkRow[]): readonly string[] {
  return rows.map(({ owner }) => owner);
}
