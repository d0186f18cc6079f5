/** Mistakes in ranged reads. */
import type { PlantedBug, UnitTestBug } from "./planted-bug.ts";

const READER = "src/client/chunks/range-read.ts";

export const RANGE_BUGS: readonly PlantedBug[] = [
  {
    name: "list-from-unverified-chunk",
    wrong: "block checksums are derived from a copy that was not verified (I10)",
    edits: [
      {
        file: "src/datanode/chunks/block-reads.ts",
        find: "if (found !== checksum)",
        replace: "if (found.length < 0)",
      },
    ],
    recipe: "ranges",
    seed: 57_000_004,
  },
  {
    name: "range-from-the-wrong-shard",
    wrong: "a range that continues in the next data shard is read from the first one again (I10)",
    edits: [{ file: READER, find: "Math.floor((start + at) / shardBytes)", replace: "Math.floor(start / shardBytes)" }],
    recipe: "shard-ranges",
    seed: 57_000_000,
  },
  {
    name: "sections-not-verified",
    wrong: "a reader does not check the sections of a shard against their checksums (P72, I10)",
    edits: [{ file: READER, find: "=> matchSections(bytes, sections)", replace: "=> bytes.length > 0" }],
    recipe: "large-chunks",
    seed: 11_000_008,
  },
];

export const RANGE_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "blocks-not-verified",
    wrong: "a reader does not check blocks against their checksums (I10); the simulated network damages no bytes",
    edits: [{ file: READER, find: "if (blocks && areIntact(blocks))", replace: "if (blocks)" }],
    test: "test/datanode/ranges.test.ts",
  },
];
