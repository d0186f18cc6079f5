/** Each of these mistakes disables one condition before a migration ends, and before the data of a partition is dropped. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const MIGRATION_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/migration/unowned-data-sweep.ts", "test/datanode/unowned-data-sweep.test.ts", [
    ["a partition is dropped without the waiting period", "<= nowMs;", "<= Infinity;", "waiting period"],
    ["a partition that is back keeps its deadline", "this.#dueMs.delete(partition);", "continue;", "waiting period"],
  ]),
  ...disabledGuards("src/datanode/migration/unowned-data-sweep.ts", "test/datanode/migration-guards.test.ts", [
    ["the sweep ignores the current map", "maps.numberOfPartition(partition) === undefined &&", "", "comes back"],
    ["files of a partition that is back are dropped", "paths.filter(isLeftFile)", "paths", "comes back"],
    ["chunks of a partition that is back are dropped", "some.filter(isLeftChunk)", "some", "comes back"],
    ["joining drops the files of other partitions", "return joined.has(partition);", "return true;", "joining a"],
    ["joining drops new files of other partitions", "isJoined(partitionOf(map, path))", "true", "joining a"],
    ["joining drops the chunks of other partitions", "(map, isJoined)", "(map, () => true)", "joining a"],
  ]),
  ...disabledGuards("src/datanode/migration/partition-migration.ts", "test/datanode/migration-guards.test.ts", [
    ["a migration ends without a write quorum", "reachesIn(to, writeNeed, have) &&", "", "not done"],
    ["a migration ends without the joining replica", "&& joining.every((node) => have.has(node))", "", "not done"],
    ["missing chunks count as copied", "&& missing.length === 0", "", "not done"],
    ["any answer confirms chunks", "answer.taken &&", "", "not done"],
    ["any answer confirms a file", "answer.completed ? undefined", "true ? undefined", "not done"],
    ["any answer confirms the erased operations", "answer.remembered ?", "true ?", "not done"],
    ["a migration ends without the erased operations", "&& left.forgotten === 0", "", "not done"],
    ["a second inventory forgets all chunks", "!found.chunks.has(chunk)", "true", "not done"],
    ["a migration inherits an earlier one's progress", "&& known.change.of.number === number ?", "?", "starts again"],
  ]),
  ...disabledGuards("src/datanode/migration/inventory.ts", "test/datanode/migration-guards.test.ts", [
    ["the scan precedes the joining replica's adoption", "joined && reachesIn", "reachesIn", "not done"],
    ["the scan precedes the barrier", "&& reachesIn(from, barrierNeed, adopters)", "", "barrier"],
    ["an old map counts as adopted", "if (map && !isNewerMap", "if (map || !isNewerMap", "not done"],
    ["too few replicas are scanned", "found.enough(change.from) ?", "true ?", "not done"],
    ["a failed scan counts as complete", "return; } for (const change", "} for (const change", "not done"],
    ["only the first page is migrated", "answer.scanned?.next ||", "", "not done"],
  ]),
  ...disabledGuards("src/datanode/migration/inventory-service.ts", "test/datanode/migration-guards.test.ts", [
    [
      "a replica is scanned in another configuration",
      "this.#maps.checkPartition(partition, number);",
      "{};",
      "another configuration",
    ],
    ["a full page skips the names that do not fit", "of(before)[0]", "last", "long names"],
  ]),
  ...disabledGuards("src/datanode/migration/backfill.ts", "test/datanode/migration-guards.test.ts", [
    [
      "chunks are taken in another configuration",
      "this.#parts.maps.checkPartition(partition, number); const",
      "const",
      "another configuration",
    ],
    ["an unavailable chunk counts as taken", "missing.push(", 'taken === "rebuilding" && missing.push(', "as missing"],
    ["a chunk that is being rebuilt counts as taken", "missing.push(", 'taken === "unavailable" && missing.push(', "as missing"],
  ]),
];
