/** Planted mistakes (planted-bugs.ts) in deciding which process may act for a disk. Recipe: copies. */
import type { PlantedBug } from "./planted-bug.ts";

export const IDENTITY_BUGS: readonly PlantedBug[] = [
  {
    name: "moved-at-once",
    wrong: "a DataNode that has moved votes while its old process may still vote (P35)",
    edits: [
      {
        file: "src/supernode/membership/admission.ts",
        find: "const hasMoved = member.grpc !== request.grpc && !request.alone && !isUntouched(map, member);",
        replace: "const hasMoved = false;",
      },
    ],
    recipe: "copies",
    seed: 50_104,
  },
  {
    name: "two-runs-of-one-disk",
    wrong: "nobody checks which incarnation of a disk is sending (P33)",
    edits: [
      {
        file: "src/core/cluster/map/lineage.ts",
        find: '? undefined : "copied";',
        replace: "? undefined : undefined;",
      },
    ],
    recipe: "copies",
    seed: 50_031,
  },
  {
    name: "older-copy-votes",
    wrong: "a disk that was restored to an older state still votes (P34)",
    edits: [
      {
        file: "src/core/cluster/map/lineage.ts",
        find: 'return lacks(incarnations[at + 1], heard.commits) ? "older" : undefined;',
        replace: "return undefined;",
      },
    ],
    recipe: "copies",
    seed: 50_274,
  },
  {
    name: "busy-witness-forgets",
    wrong: "a DataNode stores what it has heard of other disks so rarely that a crash after a few puts hides a rollback (P34)",
    edits: [{ file: "src/datanode/replica/witness.ts", find: "STORE_EVERY_MS = 10;", replace: "STORE_EVERY_MS = 1_000;" }],
    recipe: "rollback",
    seed: 5,
  },
  {
    name: "fork-overwrites-witness",
    wrong: "the two sides of a fork exchange data, so a higher ballot overwrites the only copy of a put (P34)",
    edits: [{ file: "src/datanode/replica/witness.ts", find: "contradict(own, other)", replace: "false" }],
    recipe: "rollback",
    seed: 1,
  },
  {
    name: "restore-trusts-ballots",
    wrong: "a restore keeps the highest ballot, so a repair on the rolled-back side of a fork undoes a put (P34)",
    edits: [{ file: "src/core/register/restored-heads.ts", find: "overrides(other, best.head)", replace: "false" }],
    recipe: "rollback",
    seed: 1,
  },
  {
    name: "restore-trusts-marks",
    wrong: "during a restore, readers and repairs take a value that was chosen on only one side of a fork (P34)",
    edits: [{ file: "src/datanode/replica/executor.ts", find: "this.#maps.awaitsComparison(path, ballot)", replace: "false" }],
    recipe: "rollback",
    seed: 1,
  },
  {
    name: "fork-blames-current-side",
    wrong: "after the maps have forked, the untouched SuperNode is told that its directory is a backup (P26)",
    edits: [{ file: "src/supernode/membership/incarnations.ts", find: "areForked(own, other)", replace: "false" }],
    recipe: "rollback",
    seed: 6,
  },
  {
    name: "newest-disk-refused",
    wrong: "the SuperNode lets an older copy in without asking what others know of the disk, and then refuses the newest (P34)",
    edits: [
      {
        file: "src/supernode/membership/admission.ts",
        find: "if (member !== undefined && !isUntouched(map, member)) {",
        replace: "if (false) {",
      },
    ],
    recipe: "copies",
    seed: 50_022,
  },
  {
    name: "two-lives",
    wrong: "a SuperNode issues maps although DataNodes follow another one with a copy of its directory (P36)",
    edits: [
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
    recipe: "copies",
    seed: 113,
  },
];
