/** Mistakes that show while enough replicas are left to read, but too few to write. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/datanode/outages.test.ts";

export const OUTAGE_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/client/files/read.ts", TEST, [
    ["a file in doubt is read like a setting (P73)", "?? isSetting(request.path)", "?? true", "newest value of each file"],
    ["a setting in doubt cannot be read (P73)", "?? isSetting(request.path)", "?? false", "settings in doubt"],
  ]),
  ...disabledGuards("src/frontends/buckets/stored-value.ts", TEST, [
    ["an update relies on a setting in doubt (P73)", "{ acceptsDoubt: false }", "{}", "settings in doubt"],
  ]),
  ...disabledGuards("src/supernode/catalogue/listing.ts", TEST, [
    ["a listing leaves out the values in doubt (P73)", "() => catalogue.doubtful", "() => []", "newest value of each file"],
    ["a bucket's deletion believes a deletion in doubt (P73)", "request.settled &&", "false &&", "its last object is in doubt"],
  ]),
  ...disabledGuards("src/supernode/catalogue/catalogue.ts", TEST, [
    [
      "a value in doubt is stored in the catalogue (P73)",
      "if (!isAbsent(ballot)) this.#report(path, node, ballot, chosen, head);",
      "if (!isAbsent(ballot)) this.#report(path, node, ballot, chosen || true, head);",
      "never chosen",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/rounds.ts", TEST, [
    ["a settle is proposed to too few replicas (P74)", "await this.requireReachable(at.configuration);", "", "cannot succeed"],
    ["an idle session proves that a replica works (P74)", "peers.hasJustAnswered(node)", "peers.ready(node)", "idle machines"],
  ]),
  ...disabledGuards("src/datanode/lost-marks.ts", TEST, [
    ["lost marks are restored only while all replicas are up (P74)", ">= policy.w", ">= policy.n", "marks that a crash"],
  ]),
];
