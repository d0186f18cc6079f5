/** Mistakes in the guards of `qdfs salvage`. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const SALVAGE_BUGS: readonly UnitTestBug[] = disabledGuards(
  "src/adapters/storage/salvage/salvage.ts",
  "test/adapters/storage/salvage/salvage.test.ts",
  [
    ["a salvage drops settings without consent", "hasLostSettings ||", "", "lost settings need consent"],
    ["a salvage takes unnamed losses for harmless", "|| rebuilt.unknown.length > 0", "", "losses without names"],
    ["a salvage makes a replica forget votes", "options.acceptLoss ?", "map !== undefined ?", "a replica is referred"],
  ],
);
