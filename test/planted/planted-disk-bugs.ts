/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in a DataNode's files and database. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const DISK_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/adapters/storage/datanode/chunk-files.ts", "test/adapters/storage/kept-files.test.ts", [
    ["a failed flush deletes a copy that was acknowledged earlier", "if (!replaces) await rm(", "await rm("],
    ["an index row can point to unflushed bytes", "= indexed || replaces;", "= replaces;"],
    ["unflushed bytes replace a durable copy", "= indexed || replaces;", "= indexed;"],
    ["a file that is no chunk is offered to the garbage collector", "&& isChunkName(name)", ""],
    ["a file in the wrong directory is offered to the garbage collector", "name.startsWith(prefix) &&", ""],
    ["a quarantined file replaces an earlier one", "existsSync(join(this.#quarantine, name));", "false;"],
    ["a staged file of the wrong size is acknowledged", "sizeBytes !== staged.sizeBytes ||", ""],
    ["a staged file with another checksum is acknowledged", "|| staged.checksum !== checksum", ""],
    ["a directory is flushed before the bytes of its new file are written out", "isWrittenOut ? both(", "true ? both("],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/chunk-files.ts", "test/adapters/same-machine/own-files.test.ts", [
    ["a staged file is deleted while its gateway still needs it", "if (nowMs - writtenMs > STAGED_AGE_MS_MAX) rmSync", "rmSync"],
    ["a gateway stages chunks with another key than the DataNode's", "const ofKey = key === undefined ?", "const ofKey = true ?"],
  ]),
  ...disabledGuards("src/adapters/storage/files/sealing-key.ts", "test/adapters/same-machine/own-files.test.ts", [
    ["a gateway reads an encrypted chunk without authenticating it", "return opening.isWhole();", "return true;"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/chunk-files.ts", "test/adapters/storage/chunk-files.test.ts", [
    ["a name that is no chunk ID reaches the file system", "if (!isChunkName(chunk))", "if (false)"],
    ["a damaged file returns from the quarantine", "if (checksumOf(bytes) !== checksum) continue;", ""],
    ["a chunk that was damaged in transit is acknowledged", "if (found !== checksum)", "if (false)"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/chunk-files.ts", "test/power/chunks.test.ts", [
    [
      "a chunk is acknowledged although one of its flushes has failed",
      'if (result.status === "rejected") throw result.reason;',
      "void result;",
    ],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-store.ts", "test/adapters/storage/node-store.test.ts", [
    [
      "a row that is being committed hides the chunk's other owners",
      "limit && limit + coming.size",
      "limit",
      "some rows of a chunk",
    ],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-store.ts", "test/power/puts.test.ts", [
    [
      "a commit that adds a chunk skips its flush even with a head (P70)",
      "if (!writes.skipsFlush ||",
      "if (writes.chunks.length === 0 ||",
      "row",
    ],
    [
      "a checkpoint copies a log that is not flushed (P70)",
      "if (isSmall && this.flushMs < FLUSH_HERE_MS) this.#database.syncNow();",
      "if (writes.skipsFlush) void isSmall;",
      "checkpoint",
    ],
  ]),
  ...disabledGuards("src/datanode/chunks/chunk-store.ts", "test/datanode/shared-flush.test.ts", [
    ["a part is acknowledged before the rows of its chunks are flushed (P70)", "!isUpload(owner) && ", ""],
    [
      "a repaired copy is acknowledged before its row is flushed (P70)",
      "!isUpload(owner) && !this.bad.has(chunk)",
      "!isUpload(owner)",
    ],
    ["a chunk from another machine is acknowledged before its row is flushed (P70)", "staged === undefined || ", ""],
  ]),
  ...disabledGuards("src/datanode/replica/commit-batch.ts", "test/datanode/shared-flush.test.ts", [
    ["a ballot ceiling skips its flush together with a chunk (P3, P70)", " && ceilings.length === 0,", ","],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/chunk-index.ts", "test/adapters/storage/node-store.test.ts", [
    [
      "a stripe is deleted with the first of its chunk's rows",
      "if (this.#sql.rowsOfChunk.row(chunk, 1) === undefined) this",
      "this",
    ],
    ["a stripe is stored for a chunk that has no row", "this.rowsOf(row.chunk, 1).length === 0 ? 0 :", ""],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-schema.ts", "test/adapters/storage/node-store.test.ts", [
    [
      "dropping a row drops those of the chunk's other owners",
      "FROM chunks WHERE chunk = ? AND owner = ?",
      "FROM chunks WHERE chunk = ? AND ? NOTNULL",
    ],
    [
      "dropping a row drops those of the owner's other chunks",
      "DELETE FROM chunks WHERE chunk = ?",
      "DELETE FROM chunks WHERE ? NOTNULL",
    ],
    [
      "removing a deletion mark removes those of the owner's other chunks",
      "FROM doomed WHERE chunk = ?",
      "FROM doomed WHERE ? NOTNULL",
    ],
    ["a trim deletes rows of its own ballot", "node) < (?, ?, ?)", "node) <= (?, ?, ?)"],
    ["repaired bytes overwrite other rows", "content = ? WHERE sequence = ?", "content = ? WHERE sequence >= ?"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-schema.ts", "test/adapters/storage/kept-rows.test.ts", [
    [
      "removing a deletion mark removes those of the chunk's other owners",
      "FROM doomed WHERE chunk = ? AND owner = ?",
      "FROM doomed WHERE chunk = ? AND ? NOTNULL",
    ],
    [
      "the change log forgets its newest erasures together with the oldest",
      "FROM erased ORDER BY sequence LIMIT ?",
      "FROM erased WHERE ? NOTNULL",
    ],
    ["ending a refusal deletes the ceiling and the map", "DELETE FROM meta WHERE name = ?", "DELETE FROM meta WHERE ? NOTNULL"],
    [
      "a trim deletes rows of a later configuration",
      "(configuration, counter, node) < (?, ?, ?)",
      "(1, counter, node) < (? NOTNULL, ?, ?)",
    ],
    ["the conversion of an old database marks all chunks for deletion", "WHERE chunk IN (SELECT chunk FROM doomed)", ""],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/stripe-tables.ts", "test/adapters/storage/node-store.test.ts", [
    ["dropping a stripe drops all stripes", "DELETE FROM stripes WHERE chunk = ?", "DELETE FROM stripes WHERE ? NOTNULL"],
    ["dropping a shard drops all shards", "DELETE FROM shards WHERE shard = ?", "DELETE FROM shards WHERE ? NOTNULL"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/stripe-tables.ts", "test/adapters/storage/kept-rows.test.ts", [
    ["an invalid stripe stands in for a copy", "return isValidStripe(stripe) ?", "return stripe ?"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/logged-changes.ts", "test/adapters/storage/node-store.test.ts", [
    ["the change log hides an erasure once the name is used again (P19)", "undefined || newest > sequence", "undefined"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-store.ts", "test/adapters/storage/node-store.test.ts", [
    ["a crash keeps the evidence of a fork without the marks (P34)", "writes.heard !== undefined", "false", "records of other"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/garbage-tables.ts", "test/adapters/storage/node-store.test.ts", [
    ["the change log forgets erasures although it has room for them", "if (this.#erased <= 2 * ERASED_KEPT_MAX) return;", ""],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-commit.ts", "test/adapters/storage/node-store.test.ts", [
    [
      "dropping an absent file lowers the count of files",
      "if (before === undefined) return;",
      "if (before === undefined) return void this.#files--;",
    ],
    ["a crash brings back a trimmed version of a dropped file", "index.deleteTrimmed();", ""],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-commit.ts", "test/adapters/storage/damaged-pages.test.ts", [
    ["a commit deletes the row to which a wrong entry leads", "return row && this.#own(path, row);", "return row;"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/verified-rows.ts", "test/adapters/storage/damaged-pages.test.ts", [
    ["a head that does not match its checksum is served", 'verdict === "head" ? DAMAGED_HEAD : head', "head"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/path-neighbours.ts", "test/adapters/storage/damaged-pages.test.ts", [
    ["a flipped path brings an older version back", "this.#rows.hasOtherPath(sequence, path)", "false", "older version back"],
  ]),
  ...disabledGuards("src/adapters/storage/pages/damaged-log.ts", "test/adapters/storage/salvage/damaged-log.test.ts", [
    ["a start empties a damaged log", "hiddenCount > UNFLUSHED_MAX", "false"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/known-damage.ts", "test/adapters/storage/damaged-pages.test.ts", [
    ["a miss in a damaged index counts as an absent file", 'newest === undefined && this.has("paths")', "false"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-meta.ts", "test/adapters/storage/kept-rows.test.ts", [
    ["any commit deletes the record that the disk was refused", 'if (writes.refused === "")', "if (!writes.refused)"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-meta.ts", "test/adapters/storage/data-dir.test.ts", [
    ["a DataNode uses the database of another disk", "if (owner !== diskId)", "if (false)"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/path-index.ts", "test/adapters/storage/node-store.test.ts", [
    ["deleting a row removes all versions of its file from the path index", "AND sequence = old.sequence", ""],
    [
      "deleting a row deletes all earlier rows",
      "DELETE FROM accepted WHERE sequence = ?",
      "DELETE FROM accepted WHERE sequence <= ?",
    ],
    [
      "deleting a row hides the other recent rows of its file",
      "rows.filter((row) => row.sequence !== sequence)",
      "rows.slice(0, 0)",
    ],
    ["a fold forgets the rows that it has not copied yet", "if (fold.copiedCount === fold.paths.length) this", "this"],
    ["a fold forgets the rows that were added while it ran", "if (rows.some(isLater))", "if (false)"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/path-index.ts", "test/adapters/storage/kept-rows.test.ts", [
    ["the trims of a failed commit take effect", "this.#trimmed.rollback();", "this.#trimmed.commit();"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-store.ts", "test/adapters/storage/kept-rows.test.ts", [
    [
      "the database is shrunk while a commit is being flushed",
      "if (this.#committing !== undefined || this.#checkpointing !== undefined) return true;",
      "",
    ],
    [
      "maintenance writes while a commit is being flushed",
      "if (this.#committing !== undefined || this.#checkpointing !== undefined) return;",
      "",
    ],
    [
      "a commit overwrites the log before its checkpoint is durable",
      "if (this.#checkpointing !== undefined) await this.#checkpointing;",
      "",
    ],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/node-store.ts", "test/adapters/storage/node-store.test.ts", [
    ["a value is marked as chosen by the hint for another ballot", "|| !sameBallot(accepted.ballot, ballot)", ""],
    ["a chunk counts as held before its row is durable", "!coming.has(rowName(row))", "row"],
  ]),
  ...disabledGuards("src/adapters/storage/commit-rules.ts", "test/adapters/storage/node-store.test.ts", [
    ["a trim deletes the accepted value", "row.sequence !== accepted &&", ""],
    ["a trim deletes the versions that the head keeps", "!keep.includes(row.operationId) &&", ""],
  ]),
  ...disabledGuards("src/adapters/storage/sqlite/sqlite.ts", "test/adapters/storage/data-dir.test.ts", [
    ["a log that was deleted after a checkpoint counts as applied", "this.#isMarkDue = true;", "", "deleted log"],
  ]),
  ...disabledGuards("src/core/cluster/capacity/trash-first.ts", "test/datanode/repair/trash-first.test.ts", [
    ["the replacement of an absent disk purges the trash", ": members > needed", ": false", "costs no trash"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/unused-node.ts", "test/adapters/storage/kept-rows.test.ts", [
    ["a database that has lost its log counts as unused", "if (lostItsLog(file)) return false;", "", "unused"],
    ["an unreadable database counts as unused", "catch { return false;", "catch { return true;", "unused"],
    ["a directory counts as an empty bucket", "AND path NOT GLOB '/*/*/'", "", "unused"],
  ]),
  ...disabledGuards("src/adapters/storage/datanode/chosen-marks.ts", "test/adapters/storage/chosen-marks.test.ts", [
    ["every accepted value counts as chosen", "if (!chosen) this.#open.add(sequence);", ""],
    ["a crash marks the latest values as chosen", "if (through < last)", "if (false)"],
    ["a restart marks the open values as chosen", "new Set(open)", "new Set()"],
    ["marks from beyond the end of the log are believed", "through <= last ?", "true ?"],
    ["damaged marks are believed", ".test(saved))", '.test("0"))'],
    ["a value counts as chosen before it is committed", "sequence <= this.#through &&", ""],
  ]),
];
