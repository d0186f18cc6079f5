/** Mistakes that give up whole bytes too early, or that fail to use the shards of thin rows (P75 to P77). */
import { disabledGuards, type PlantedBug, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/datanode/thin-rows.test.ts";
const UNIT_TEST = "test/core/erasure/row-shard.test.ts";

export const SIMULATED_THIN_BUGS: readonly PlantedBug[] = [
  {
    name: "same-place-for-two-replicas",
    wrong: "P75: two replicas make the same shard",
    edits: [{ file: "src/datanode/thinning/thin-batch.ts", find: "version, k, place)", replace: "version, k, place >> 1)" }],
    recipe: "thin-rows",
    seed: 2,
  },
];

export const THIN_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/thinning/thin-batch.ts", TEST, [
    [
      "P75: a silent replica counts as a confirmation",
      "missing === undefined || missing.includes(at)",
      "missing?.includes(at)",
      "does not answer",
    ],
    ["P75: a shard replaces the bytes unchecked", "!isRowShardOf(shard, piece.bytes, version)", "false", "encoder is faulty"],
    ["P75: a refusal counts as a confirmation", "|| missing.includes(at)", "", "only intact copy"],
    ["P76: a shard of another k stays", "piece === undefined || piece.k === k", "piece?.k !== 1 || k === 1", "without the code"],
  ]),
  ...disabledGuards("src/datanode/thinning/piece-checks.ts", TEST, [
    [
      "P75: a damaged piece is confirmed",
      "bytes && piecesNeeded(bytes, wanted)",
      "bytes && (piecesNeeded(bytes, wanted) ?? 2)",
      "only intact copy",
    ],
    ["P75: a piece is confirmed in another configuration", "maps.numberOf(path) !== configuration ||", "", "confirms a piece"],
    [
      "P75: a piece is confirmed at another ballot",
      "|| !sameBallot(replica.accepted(path).ballot, ballot)",
      "",
      "confirms a piece",
    ],
    ["P75: a shard of another k is confirmed", "&& this.#fits(path, piece.k)", "", "confirms a piece"],
  ]),
  ...disabledGuards("src/adapters/storage/commit-rules.ts", TEST, [
    [
      "P75: a shard replaces the bytes of a later accept",
      "thinsAt !== undefined && !sameBallot(accepted.ballot, thinsAt)",
      "false",
      "another ballot",
    ],
  ]),
  ...disabledGuards("src/core/cluster/capacity/thin-rows.ts", UNIT_TEST, [
    ["P75: thin rows survive fewer losses than the code", "|| storage.m >= w", ""],
    ["P75: an upgrade thins the rows of an existing store", "!storage?.codesSmallFiles", "!storage"],
    ["P75: small files are lost with one of two zones", "lostWithDomain(map, n) > n - k", "false"],
    ["P76: W replicas have too few shards", "Math.min(n - w + 1, w)", "n - w + 1"],
  ]),
  ...disabledGuards("src/supernode/rebalancing/leaving.ts", TEST, [
    ["P77: a consent to a loss does not mention old small files", "smallFileLossWithout(map, numbers)", '""', "is asked for"],
  ]),
  ...disabledGuards("src/datanode/reconciler/reconciler.ts", TEST, [
    ["P76: a migration counts a shard of another k", 'configuration, "fitting")', 'configuration, "all")', "ends only when"],
  ]),
  ...disabledGuards("src/core/erasure/row-shard.ts", UNIT_TEST, [
    ["P77: decoded content is not verified", "checksumOf(content) === checksum ? content : undefined", "content"],
    ["P77: a shard is not verified", "=== sumOf(piece, checksum) ? k : undefined", "? k : k"],
  ]),
  ...disabledGuards("src/datanode/coordinator/content-source.ts", TEST, [
    ["P77: lost shards hold up a rebuild for ever", "found.lost && found.wasThin &&", "Boolean(0) &&", "accepted loss"],
    ["P77: the shards of a silent replica count as lost", "found.lost && found.wasThin &&", "found.wasThin &&", "count as lost"],
  ]),
];
