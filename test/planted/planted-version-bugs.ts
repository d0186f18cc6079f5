/** Mistakes with the versions that a bucket must keep. */
import type { PlantedBug } from "./planted-bug.ts";

export const VERSION_BUGS: readonly PlantedBug[] = [
  {
    name: "versioning-overlooked",
    wrong: "a head drops versions that the bucket must keep (P37)",
    edits: [{ file: "src/core/register/history.ts", find: "if (isWanted || mustStay(", replace: "if (isWanted && mustStay(" }],
    recipe: "versions",
    seed: 1,
  },
  {
    name: "dropped-before-archived",
    wrong: "a version leaves the head before it has a register of its own (P37)",
    edits: [
      {
        file: "src/datanode/coordinator/decider.ts",
        find: 'if (!(await archive.store(this.#path, leaving, counter))) return "retry";',
        replace: "void archive.store(this.#path, leaving, counter).catch(() => undefined);",
      },
    ],
    recipe: "versions",
    seed: 50_085,
  },
  {
    name: "undecided-version-left-out",
    wrong: "a listing leaves out an archived version that the batched read has not decided (P37)",
    edits: [
      { file: "src/client/files/versions.ts", find: "heads[at] === undefined)", replace: "heads.length === 0 && at >= 0)" },
    ],
    recipe: "versions",
    seed: 50_015,
  },
  {
    name: "number-given-twice",
    wrong: "the number of a discarded version is given to the next one (I3)",
    edits: [
      {
        file: "src/core/register/mutations.ts",
        find: "const version = lastNumber(base) + 1;",
        replace: "const version = base.current.version + 1;",
      },
    ],
    recipe: "versions",
    seed: 2,
  },
  {
    name: "trash-of-versions-emptied",
    wrong: "the trash is emptied although the bucket keeps every version (P37)",
    edits: [
      {
        file: "src/datanode/garbage/expiry/tombstone-collector.ts",
        find: "if (await coordinator.keeps(path, head)) {",
        replace: "if (false) {",
      },
    ],
    recipe: "versions",
    seed: 4,
  },
];
