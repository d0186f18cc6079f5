/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in a DataNode's files and database. */
import { disabledGuards } from "./disabled-guards.ts";
import type { UnitTestBug } from "./planted-bug.ts";

export const DISK_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("adapters/storage/datanode/chunk-files", "adapters/storage/kept-files", [
    [
      "failed-flush-deletes-a-copy",
      "a failed flush deletes a copy that was acknowledged earlier",
      "if (!replaces) await rm(",
      "await rm(",
    ],
    ["indexed-chunk-renamed-unflushed", "an index row can point to unflushed bytes", "= indexed || replaces;", "= replaces;"],
    ["copy-replaced-unflushed", "unflushed bytes replace a durable copy", "= indexed || replaces;", "= indexed;"],
    [
      "foreign-file-listed",
      "a file that is no chunk is offered to the garbage collector",
      "&& (CHUNK_ID.test(name) || isShardName(name))",
      "",
    ],
    [
      "misplaced-file-listed",
      "a file in the wrong directory is offered to the garbage collector",
      "name.startsWith(prefix) &&",
      "",
    ],
    [
      "quarantined-file-overwritten",
      "a quarantined file replaces an earlier one",
      "existsSync(join(this.#quarantine, name));",
      "false;",
    ],
    ["short-staged-file-stored", "a staged file of the wrong size is acknowledged", "sizeBytes !== staged.sizeBytes ||", ""],
    ["other-staged-file-stored", "a staged file with another checksum is acknowledged", "|| staged.checksum !== checksum", ""],
    [
      "name-flushed-too-early",
      "a directory is flushed before the bytes of its new file are written out",
      "isWrittenOut ? both(",
      "true ? both(",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/chunk-files", "adapters/transport/http/local-chunks", [
    [
      "young-staged-file-deleted",
      "a staged file is deleted while its gateway still needs it",
      "if (nowMs - writtenMs > STAGED_AGE_MS_MAX) rmSync",
      "rmSync",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/chunk-files", "adapters/storage/chunk-files", [
    [
      "any-name-is-a-chunk",
      "a name that is no chunk ID reaches the file system",
      "if (!CHUNK_ID.test(chunk) && !isShardName(chunk))",
      "if (false)",
    ],
    [
      "damaged-file-reinstated",
      "a damaged file returns from the quarantine",
      "if (checksumOf(bytes) !== checksum) continue;",
      "",
    ],
    ["damaged-body-stored", "a chunk that was damaged in transit is acknowledged", "if (found !== checksum)", "if (false)"],
  ]),
  ...disabledGuards("adapters/storage/datanode/chunk-files", "power/chunks", [
    [
      "failed-shared-flush-ignored",
      "a chunk is acknowledged although one of its flushes has failed",
      'if (result.status === "rejected") throw result.reason;',
      "void result;",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/chunk-index", "adapters/storage/node-store", [
    [
      "stripe-dropped-with-one-owner",
      "a stripe is deleted with the first of its chunk's rows",
      "if (this.rowsOf(chunk).length === 0) this",
      "this",
    ],
    ["stripe-without-a-row", "a stripe is stored for a chunk that has no row", "this.rowsOf(row.chunk).length === 0 ? 0 :", ""],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-schema", "adapters/storage/node-store", [
    [
      "rows-of-all-owners-dropped",
      "dropping a row drops those of the chunk's other owners",
      "FROM chunks WHERE chunk = ? AND owner = ?",
      "FROM chunks WHERE chunk = ? AND ? NOTNULL",
    ],
    [
      "rows-of-all-chunks-dropped",
      "dropping a row drops those of the owner's other chunks",
      "DELETE FROM chunks WHERE chunk = ?",
      "DELETE FROM chunks WHERE ? NOTNULL",
    ],
    [
      "marks-of-all-chunks-removed",
      "removing a deletion mark removes those of the owner's other chunks",
      "FROM doomed WHERE chunk = ?",
      "FROM doomed WHERE ? NOTNULL",
    ],
    ["trim-includes-its-ballot", "a trim deletes rows of its own ballot", "node) < (?, ?, ?)", "node) <= (?, ?, ?)"],
    [
      "repair-overwrites-later-rows",
      "repaired bytes overwrite other rows",
      "content = ? WHERE sequence = ?",
      "content = ? WHERE sequence >= ?",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-schema", "adapters/storage/kept-rows", [
    [
      "marks-of-all-owners-removed",
      "removing a deletion mark removes those of the chunk's other owners",
      "FROM doomed WHERE chunk = ? AND owner = ?",
      "FROM doomed WHERE chunk = ? AND ? NOTNULL",
    ],
    [
      "all-erasures-forgotten",
      "the change log forgets its newest erasures together with the oldest",
      "FROM erased ORDER BY sequence LIMIT ?",
      "FROM erased WHERE ? NOTNULL",
    ],
    [
      "all-metadata-dropped",
      "ending a refusal deletes the ceiling and the map",
      "DELETE FROM meta WHERE name = ?",
      "DELETE FROM meta WHERE ? NOTNULL",
    ],
    [
      "trim-ignores-the-configuration",
      "a trim deletes rows of a later configuration",
      "(configuration, counter, node) < (?, ?, ?)",
      "(1, counter, node) < (? NOTNULL, ?, ?)",
    ],
    [
      "conversion-marks-all-chunks",
      "the conversion of an old database marks all chunks for deletion",
      "WHERE chunk IN (SELECT chunk FROM doomed)",
      "",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/stripe-tables", "adapters/storage/node-store", [
    [
      "all-stripes-dropped",
      "dropping a stripe drops all stripes",
      "DELETE FROM stripes WHERE chunk = ?",
      "DELETE FROM stripes WHERE ? NOTNULL",
    ],
    [
      "all-shards-dropped",
      "dropping a shard drops all shards",
      "DELETE FROM shards WHERE shard = ?",
      "DELETE FROM shards WHERE ? NOTNULL",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/stripe-tables", "adapters/storage/kept-rows", [
    ["invalid-stripe-believed", "an invalid stripe stands in for a copy", "return isValidStripe(stripe) ?", "return stripe ?"],
  ]),
  ...disabledGuards("adapters/storage/datanode/garbage-tables", "adapters/storage/node-store", [
    [
      "erasures-forgotten-at-once",
      "the change log forgets erasures although it has room for them",
      "if (this.#erased <= 2 * ERASED_KEPT_MAX) return;",
      "",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-commit", "adapters/storage/node-store", [
    [
      "absent-file-dropped",
      "dropping an absent file lowers the count of files",
      "if (before === undefined) return;",
      "if (before === undefined) return void this.#files--;",
    ],
    ["dropped-file-returns", "a crash brings back a trimmed version of a dropped file", "index.deleteTrimmed();", ""],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-meta", "adapters/storage/kept-rows", [
    [
      "refusal-dropped-by-any-commit",
      "any commit deletes the record that the disk was refused",
      'if (writes.refused === "")',
      "if (!writes.refused)",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-meta", "adapters/storage/data-dir", [
    ["database-of-another-disk-used", "a DataNode uses the database of another disk", "if (owner !== diskId)", "if (false)"],
  ]),
  ...disabledGuards("adapters/storage/datanode/path-index", "adapters/storage/node-store", [
    [
      "all-versions-unindexed",
      "deleting a row removes all versions of its file from the path index",
      "AND sequence = old.sequence",
      "",
    ],
    [
      "earlier-rows-deleted",
      "deleting a row deletes all earlier rows",
      "DELETE FROM accepted WHERE sequence = ?",
      "DELETE FROM accepted WHERE sequence <= ?",
    ],
    [
      "all-young-rows-forgotten",
      "deleting a row hides the other recent rows of its file",
      "rows.filter((row) => row.sequence !== sequence)",
      "rows.slice(0, 0)",
    ],
    [
      "fold-ends-early",
      "a fold forgets the rows that it has not copied yet",
      "if (fold.copiedCount === fold.paths.length) this",
      "this",
    ],
    ["fold-forgets-later-rows", "a fold forgets the rows that were added while it ran", "if (rows.some(isLater))", "if (false)"],
  ]),
  ...disabledGuards("adapters/storage/datanode/path-index", "adapters/storage/kept-rows", [
    ["failed-trim-deletes", "the trims of a failed commit take effect", "this.#trimmed.rollback();", "this.#trimmed.commit();"],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-store", "adapters/storage/kept-rows", [
    [
      "shrunk-during-a-commit",
      "the database is shrunk while a commit is being flushed",
      "if (this.#committing !== undefined || this.#checkpointing !== undefined) return true;",
      "",
    ],
    [
      "maintained-during-a-commit",
      "maintenance writes while a commit is being flushed",
      "if (this.#committing !== undefined || this.#checkpointing !== undefined) return;",
      "",
    ],
    [
      "commit-during-a-checkpoint",
      "a commit overwrites the log before its checkpoint is durable",
      "if (this.#checkpointing !== undefined) await this.#checkpointing;",
      "",
    ],
  ]),
  ...disabledGuards("adapters/storage/datanode/node-store", "adapters/storage/node-store", [
    [
      "other-ballot-marked-chosen",
      "a value is marked as chosen by the hint for another ballot",
      "|| !sameBallot(accepted.ballot, ballot)",
      "",
    ],
    ["unflushed-row-shown", "a chunk counts as held before its row is durable", "!coming.has(rowName(row))", "row"],
  ]),
  ...disabledGuards("adapters/storage/commit-rules", "adapters/storage/node-store", [
    ["accepted-row-trimmed", "a trim deletes the accepted value", "row.sequence !== accepted &&", ""],
    ["kept-row-trimmed", "a trim deletes the versions that the head keeps", "!keep.includes(row.operationId) &&", ""],
  ]),
];
