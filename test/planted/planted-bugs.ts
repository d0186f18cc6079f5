/**
 * Typical mistakes, each a small change to the text of a production source. They measure how good the simulator is. The sources
 * know nothing of them: plant.ts applies one change while it loads the sources, in a separate process.
 *
 * Each bug has the text to find, the text to put in its place, a recipe and a seed. It counts as found only by a violation, or by
 * a failed expectation in the test that it names. A crash, such as a TypeError, does not count. The type checker makes sure that
 * no edit uses a name that does not exist.
 */

import { AUTO_PURGE_BUGS } from "./planted-auto-purge-bugs.ts";
import { FEW_PROMISES, NO_NEXT_PROMISES, type PlantedBug, SHORT_WINDOW } from "./planted-bug.ts";
import { CLOCK_BUGS } from "./planted-clock-bugs.ts";
import { DIRECT_BUGS } from "./planted-direct-bugs.ts";
import { GARBAGE_BUGS } from "./planted-garbage-bugs.ts";
import { IDENTITY_BUGS } from "./planted-identity-bugs.ts";
import { LOCK_BUGS } from "./planted-lock-bugs.ts";
import { MEMBERSHIP_BUGS } from "./planted-membership-bugs.ts";
import { MOUNT_BUGS } from "./planted-mount-bugs.ts";
import { RANGE_BUGS } from "./planted-range-bugs.ts";
import { REGISTER_BUGS } from "./planted-register-bugs.ts";
import { REPAIR_BUGS } from "./planted-repair-bugs.ts";
import { REPORT_BUGS } from "./planted-report-bugs.ts";
import { REST_BUGS } from "./planted-rest-bugs.ts";
import { ROUND_BUGS } from "./planted-round-bugs.ts";
import { STRIPE_BUGS } from "./planted-stripe-bugs.ts";
import { SIMULATED_THIN_BUGS } from "./planted-thin-bugs.ts";
import { UPGRADE_BUGS } from "./planted-upgrade-bugs.ts";
import { VERSION_BUGS } from "./planted-version-bugs.ts";
import { VOTING_BUGS } from "./planted-voting-bugs.ts";
import { WINDOW_BUGS } from "./planted-window-bugs.ts";

/** Changes that must not break any promise. */
export const HARMLESS: readonly PlantedBug[] = [
  { name: "few-promises", wrong: "nothing: the promise table is small", edits: [FEW_PROMISES], recipe: "hot", seed: 1 },
  {
    name: "no-next-promises",
    wrong: "nothing: each change of a file does phase 1",
    edits: [NO_NEXT_PROMISES],
    recipe: "hot",
    seed: 1,
  },
  {
    name: "few-promises-while-growing",
    wrong: "nothing: the promise table is small",
    edits: [FEW_PROMISES],
    recipe: "grow",
    seed: 1,
  },
  { name: "short-window", wrong: "nothing: heads remember few operations", edits: [SHORT_WINDOW], recipe: "hot", seed: 1 },
];

/** By the part of the program in which they are. */
const BUGS_BY_PART = [
  REGISTER_BUGS,
  ROUND_BUGS,
  REPAIR_BUGS,
  GARBAGE_BUGS,
  AUTO_PURGE_BUGS,
  WINDOW_BUGS,
  MEMBERSHIP_BUGS,
  IDENTITY_BUGS,
  VERSION_BUGS,
  CLOCK_BUGS,
  VOTING_BUGS,
  UPGRADE_BUGS,
  REST_BUGS,
  STRIPE_BUGS,
  RANGE_BUGS,
  DIRECT_BUGS,
  SIMULATED_THIN_BUGS,
  REPORT_BUGS,
  MOUNT_BUGS,
  LOCK_BUGS,
];
export const PLANTED_BUGS: readonly PlantedBug[] = BUGS_BY_PART.flat();
