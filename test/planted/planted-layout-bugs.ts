/** Disabled guards of the code that chooses a store's quorum, erasure code and SuperNodes. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const AUTO_TEST = "test/cli/automatic-layout.test.ts";

export const LAYOUT_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/core/cluster/capacity/protection.ts", "test/core/cluster/protection.test.ts", [
    ["one machine of three gets so many replicas that it is needed", "inHost > spare", "false", "the real placement"],
    ["one zone of three gets so many replicas that it is needed", "&& inZone > spare", "&& false", "the real placement"],
  ]),
  ...disabledGuards("src/core/cluster/capacity/protection.ts", AUTO_TEST, [
    ["the automatic layout lowers the parity", "isHigher ? parity : undefined", "undefined", "four parity shards"],
    ["the automatic layout replaces a chosen quorum", "isOwnersQuorum(map) ? map.policy : undefined", "undefined", "the owner"],
  ]),
  ...disabledGuards("src/cli/administration/automatic-layout.ts", AUTO_TEST, [
    ["a layout is set although it does not fit", "requireRoomForLayout(estimate.shortages);", "", "are refused if"],
  ]),
  ...disabledGuards("src/host/supervisor/machines/further-plan.ts", "test/host/supervisor/further-supernodes.test.ts", [
    ["a machine gets two of three SuperNodes", "hasSpreadSuperNodes(map) && ", "", "only two machines"],
  ]),
];
