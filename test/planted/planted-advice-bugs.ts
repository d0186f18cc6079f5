/** Mistakes that make an operator give up a disk that is needed, or continue from an outdated cluster map. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const FAILED_DISK = "test/core/doctor/failed-disk.test.ts";

export const ADVICE_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/core/doctor/servers.ts", FAILED_DISK, [
    ["an outdated disk is replaced although it is needed", "survivorsHaveEverything(observations) &&", ""],
    ["an outdated disk is replaced while a witness is silent", "|| !away.every((other) => isRefused(observations, other))", ""],
  ]),
  ...disabledGuards("src/core/doctor/machines.ts", FAILED_DISK, [
    ["the advice overlooks writes that only silent disks have", "losesWrites(set, silent)", "false"],
    ["the advice overlooks unreadable stripes", "unreadable > unanswered ||", ""],
    ["the advice overlooks files with too few shards", "|| fewShards.length > 0", ""],
    ["the advice overlooks files without a copy", "|| lacksCopies", ""],
    ["a recovery promises to keep what only lost disks have", "|| !survivorsSufficeByMap(observations)", ""],
    ["a recovery is advised while writes work", "|| !areTooFew", ""],
  ]),
  ...disabledGuards("src/core/cluster/quorum/quorum-in-force.ts", "test/core/doctor/quorum-change.test.ts", [
    ["a recovery is advised for a quorum that is not in force", "Math.max(currentQuorum(map).w,", "Math.max(map.policy.w,"],
    ["a recovery is advised for a change that can be taken back", "isChanging && !recovered", "false"],
  ]),
  ...disabledGuards("src/core/doctor/supernodes.ts", "test/client/recover.test.ts", [
    ["the surviving SuperNode with the older map continues", '|| told(b, "mapVersion") - told(a, "mapVersion")', ""],
  ]),
  ...disabledGuards("src/host/supervisor/machines/restore-source.ts", "test/host/supervisor/restore-source.test.ts", [
    ["a restore uses the first SuperNode although it is outdated", "|| isLater(one, latest)", ""],
    ["a restore uses a removed SuperNode", "!isRemoved(one) &&", ""],
    ["a restore trusts a version that refused starts have raised", "haveBranched &&", "false &&"],
  ]),
  ...disabledGuards("src/core/cluster/health/lagging.ts", "test/cli/leave.test.ts", [
    ["a rebuild claims all copies beside a full disk", "Boolean(node.full ||", "Boolean(false ||"],
  ]),
  ...disabledGuards("src/core/register/tolerance.ts", "test/core/cluster/layout.test.ts", [
    ["the printed tolerance overlooks missing shards", "reported === undefined ? planned", "true ? planned"],
    ["the printed tolerance overlooks the latest writes", "nodes.length - w + 1", "1"],
    ["the printed tolerance overlooks that listings need a SuperNode", "Math.min(reads, besideSuperNodes)", "reads"],
    ["the printed tolerance takes each directory for a disk", "hostId && device ?", "false ?"],
  ]),
];
