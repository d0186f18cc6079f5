/** Planted mistakes (planted-bugs.ts) in garbage collection: erasing tombstones and collecting chunks. */
import { type PlantedBug, SHORT_WINDOW } from "./planted-bug.ts";

export const GARBAGE_BUGS: readonly PlantedBug[] = [
  {
    name: "unflushed-rows-in-a-cluster",
    wrong: "the row of a chunk waits for a head that another DataNode stores (P70, I6)",
    edits: [{ file: "src/datanode/chunks/chunk-store.ts", find: " || this.#parts.maps.map.nodes.length > 1", replace: "" }],
    recipe: "grow",
    seed: 1,
  },
  {
    name: "head-skips-its-flush",
    wrong: "a head that is committed together with the row of a chunk is not flushed (P70, I1)",
    edits: [{ file: "src/datanode/replica/commit-batch.ts", find: " && skipping === this.waiting.length", replace: "" }],
    recipe: "crashes",
    seed: 171,
  },
  {
    name: "erased-with-one-replica-behind",
    wrong: "a tombstone is erased although one replica is not ready (P14)",
    edits: [
      {
        file: "src/datanode/garbage/expiry/tombstone-collector.ts",
        find: "if (late.length > 0) {",
        replace: "if (late.length > 1) {",
      },
      {
        file: "src/datanode/garbage/expiry/tombstone-collector.ts",
        find: "if (left.length > 0) return",
        replace: "if (left.length > 1) return",
      },
    ],
    recipe: "garbage",
    seed: 50_080,
  },
  {
    name: "erased-without-a-floor",
    wrong: "erasing leaves no floor, so an accept that was still on its way is taken (P14, I9)",
    edits: [
      {
        file: "src/datanode/replica/erase-executor.ts",
        find: "{ floor: ballot, forgotten: stamp }",
        replace: "{ floor: ABSENT, forgotten: stamp }",
      },
    ],
    recipe: "garbage",
    seed: 15,
  },
  {
    name: "erasing-forgets-nothing",
    wrong: "erasing a tombstone does not raise `forgotten`, so its operations may be applied again (P12, P14)",
    edits: [
      SHORT_WINDOW,
      {
        file: "src/datanode/replica/erase-executor.ts",
        find: "{ floor: ballot, forgotten: stamp }",
        replace: "{ floor: ballot, forgotten: 0 }",
      },
    ],
    recipe: "garbage",
    seed: 50_011,
  },
  {
    name: "chunks-deleted-without-a-settle",
    wrong: "a store deletes a chunk after only reading the owner's head, without having it settled (P22)",
    edits: [
      {
        file: "src/datanode/garbage/chunks/chunk-collector.ts",
        find: 'ownedIn(owner, await this.#parts.coordinator.settledHead(owner, "settleAnew"))',
        replace:
          'ownedIn(owner, (await anyHead(this.#parts, owner)) ?? (await this.#parts.coordinator.settledHead(owner, "settle")))',
      },
    ],
    recipe: "garbage",
    seed: 5,
  },
  {
    name: "doomed-chunks-confirmed",
    wrong: "a store confirms chunks that are marked for deletion (P21, P22)",
    edits: [
      {
        file: "src/datanode/chunks/chunk-store.ts",
        find: "return this.isDoomed(row) || this.rowOf(row) === undefined;",
        replace: "return this.rowOf(row) === undefined;",
      },
    ],
    recipe: "garbage",
    seed: 50_408,
  },
  {
    name: "kept-versions-collected",
    wrong: "a store deletes chunks that only an earlier, kept version names (P22)",
    edits: [
      {
        file: "src/core/register/holdings.ts",
        find: "for (const version of versionsOf(head)) {",
        replace: "for (const version of versionsOf({ ...head, history: [] })) {",
      },
    ],
    recipe: "garbage",
    seed: 6,
  },
  {
    name: "bytes-deleted-with-one-of-two-owners",
    wrong: "a chunk's bytes are deleted with the first row that goes, though another file owns it, too (P22)",
    edits: [
      {
        file: "src/datanode/chunks/chunk-store.ts",
        find: "if ((isOwned && this.hasCopy(chunk)) || this.#arriving.has(chunk)) continue;",
        replace: "if (this.#arriving.has(chunk)) continue;",
      },
    ],
    recipe: "garbage",
    seed: 2,
  },
  {
    name: "copies-not-owned",
    wrong: "a copy names the chunks of its source without owning them (P21)",
    edits: [
      {
        file: "src/datanode/chunks/chunk-store.ts",
        find: "if (rows().length > 0) await this.#parts.replica.write(() => ({ chunks: rows() }));\n    return this.missing(confirm);",
        replace: "return this.missing({ ...confirm, path: from ?? path });",
      },
    ],
    recipe: "garbage",
    seed: 2,
  },
];
