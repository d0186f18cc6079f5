/** Planted mistakes (planted-bugs.ts) in configurations, recovery of the SuperNode, repair and anti-entropy. */
import type { PlantedBug } from "./planted-bug.ts";

export const REPAIR_BUGS: readonly PlantedBug[] = [
  {
    name: "generation-forgotten-in-a-crash",
    wrong: "the generation that a DataNode follows is not written to disk (P17)",
    edits: [
      {
        file: "src/datanode/assemble.ts",
        find: "mapDisk, store.diskState.followed);",
        replace: "mapDisk);",
      },
    ],
    recipe: "recovery",
    seed: 50_147,
  },
  {
    name: "older-generation-adopted",
    wrong: "a DataNode that follows a new generation still adopts maps of the previous SuperNode (P17)",
    edits: [
      {
        file: "src/datanode/membership/adopted-map.ts",
        find: "map.generation < this.generation || ",
        replace: "",
      },
    ],
    recipe: "recovery",
    seed: 3,
  },
  {
    name: "backup-goes-on",
    wrong: "a SuperNode continues from a backup as if it were the latest state (P17), and DataNodes take its maps (P36)",
    edits: [
      {
        file: "src/supernode/recovery/begin.ts",
        find: "stored !== undefined && !maps.isBackup",
        replace: "stored !== undefined",
      },
      { file: "src/supernode/recovery/begin.ts", find: "if (parts.recoverFrom !== undefined) throw inUse(stored);", replace: "" },
      {
        file: "src/supernode/recovery/begin.ts",
        find: "await takeOver({ runtime, control, address, alone, early }, begun)",
        replace: "begun",
      },
      {
        file: "src/datanode/membership/adopted-map.ts",
        find: "if (this.#validateLineage(map.generation, map.lives ?? []) !== undefined) return;",
        replace: "",
      },
    ],
    recipe: "grow-recovery",
    seed: 50_006,
  },
  {
    name: "damaged-copy-trusted",
    wrong: "damaged inline bytes on the node's own disk count as good",
    edits: [
      {
        file: "src/datanode/reconciler/reconciler.ts",
        find: "if (isHeld ? fits : ",
        replace: "if (isHeld ? true : ",
      },
    ],
    recipe: "disks",
    seed: 50_006,
  },
  {
    name: "scrub-skips-chunks",
    wrong: "the scrub checks the database but not the chunk files",
    edits: [
      {
        file: "src/datanode/repair/scrub.ts",
        find: "store.chunksAfter(state.afterChunk, SCRUB_CHUNKS)",
        replace: 'store.chunksAfter("~", SCRUB_CHUNKS)',
      },
    ],
    recipe: "disks",
    seed: 16,
  },
  {
    name: "kept-versions-left-out",
    wrong: "a repair only covers what the current version names",
    edits: [
      {
        file: "src/datanode/reconciler/file-repair.ts",
        find: "contents, chunks } = holdingsOf(maps.map, maps.self, path, head)",
        replace: "contents, chunks } = holdingsOf(maps.map, maps.self, path, { ...head, history: [] })",
      },
      {
        file: "src/datanode/reconciler/file-repair.ts",
        find: "const { chunks } = holdingsOf(maps.map, maps.self, path, head)",
        replace: "const { chunks } = holdingsOf(maps.map, maps.self, path, { ...head, history: [] })",
      },
    ],
    recipe: "disks",
    seed: 8,
  },
  {
    name: "joined-again",
    wrong: "a new generation renumbers when replicas joined, so they drop data that others count on (P15)",
    edits: [
      {
        file: "src/core/cluster/map/generation.ts",
        find: "return raised(configuration, Math.max(first,",
        replace:
          "const sets = configuration.sets.map((set) => ({ ...set, since: set.since?.map((one) => (one > 0 ? first : 0)) ?? [] }));\n  return raised({ ...configuration, sets }, Math.max(first,",
      },
    ],
    recipe: "grow-recovery",
    seed: 50_185,
  },
  {
    name: "contents-not-compared",
    wrong: "a file's digest does not cover which contents are held",
    edits: [
      {
        file: "src/datanode/repair/held-digest.ts",
        find: "Bun.hash.xxHash3(head), ...held]",
        replace: "Bun.hash.xxHash3(head)]",
      },
    ],
    recipe: "divergence",
    seed: 50_010,
  },
  {
    name: "values-not-compared",
    wrong: "two ranges count as equal if they hold the same number of items",
    edits: [
      { file: "src/datanode/repair/anti-entropy.ts", find: "if (own.equals(range))", replace: "if (own.count === range.count)" },
    ],
    recipe: "divergence",
    seed: 21,
  },
  {
    name: "descends-into-the-first-part",
    wrong: "if a range differs, only its first part is compared",
    edits: [
      {
        file: "src/datanode/repair/anti-entropy.ts",
        find: "for (const part of compared.ranges)",
        replace: "for (const part of compared.ranges.slice(0, 1))",
      },
    ],
    recipe: "divergence",
    seed: 8,
  },
  {
    name: "chunks-not-compared",
    wrong: "files are compared, but chunks are not",
    edits: [{ file: "src/datanode/repair/anti-entropy.ts", find: "if (position.chunks) break;", replace: "break;" }],
    recipe: "divergence",
    seed: 7,
  },
  {
    name: "lateness-is-an-alarm",
    wrong: "a value that is merely late counts as lost, so the alarm means nothing",
    edits: [
      {
        file: "src/datanode/reconciler/anti-entropy-repair.ts",
        find: 'first.operation.random === current.operation.random ? "lost" : "late"',
        replace: '"lost"',
      },
    ],
    recipe: "crashes",
    seed: 50_011,
  },
];
