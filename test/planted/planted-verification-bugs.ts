/** Each of these mistakes gives up a copy that may be the last intact one (P65), or waits where it must not. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/datanode/verified-copies.test.ts";

export const VERIFICATION_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/core/cluster/map/must-verify.ts", TEST, [
    ["fewer copies need no verification", "to.nodes.length < from.nodes.length", "false", "instead of 2"],
    ["a drain needs no verification", "return drains &&", "return false &&", "a drain repairs"],
  ]),
  ...disabledGuards("src/datanode/migration/partition-migration.ts", TEST, [
    ["a lost chunk counts as verified", "job.verifies && lost.length > 0", "false", "is named"],
    ["lost inline bytes count as verified", "job.verifies && answer.completed?.lost", "false", "keep their replicas"],
    ["the index of an old replica counts as a read", "job.verifies && !verified", "false", "ignore the request"],
  ]),
  ...disabledGuards("src/datanode/migration/inventory.ts", TEST, [
    ["the leaving replica is not scanned", "!to.nodes.includes(node) &&", "false &&", "in its index"],
  ]),
  ...disabledGuards("src/datanode/migration/backfill.ts", TEST, [
    ["damaged garbage holds up a change", "isNeeded === false", "false", "no file needs"],
  ]),
  ...disabledGuards("src/datanode/migration/copy-verifier.ts", TEST, [
    ["a stripe counts as verified", "await stripes.steps.hasIntactShards(row)", "true", "only the stripe"],
  ]),
  ...disabledGuards("src/datanode/stripes/stripe-steps.ts", TEST, [
    ["only the first replica has shards read", "stripe.holders, mustRead);", "stripe.holders, isHome);", "not dropped"],
    ["a moved shard is not read", "[shard], holders.isUp(", "[shard], false && holders.isUp(", "moved shard"],
  ]),
  ...disabledGuards("src/supernode/rebalancing/rebalancer.ts", TEST, [
    ["a lost chunk holds up other partitions", "!this.#carried.get(partition)?.stalled", "true", "is named"],
    ["a recovery waits for verifications", "|| hasDead(change)", "", "a recovery"],
  ]),
  ...disabledGuards("src/supernode/rebalancing/live-storage.ts", TEST, [
    ["slow holders count as lost", "if (status.unanswered &&", "if (false &&", "slow to answer"],
  ]),
  ...disabledGuards("src/client/admin/wipe-check.ts", TEST, [
    ["a disk may be wiped despite damage", "&& unrepairedDamage(status) === undefined", "", "may not be wiped"],
    ["copies that are not rebuilt go unread", "isNotRebuilt ||", "", "are scrubbed"],
    ["shards that are not rebuilt go unread", "thinStripes(storage) > 0)) return", "false)) return", "are scrubbed"],
  ]),
];
