/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in the chunk store. */
import { disabledGuards } from "./disabled-guards.ts";
import type { UnitTestBug } from "./planted-bug.ts";

export const CHUNK_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("datanode/chunks/chunk-store", "datanode/stripes/stripe-rules", [
    ["owned-file-deleted", "a chunk's file is deleted although it has an owner", "(isOwned && this.hasCopy(chunk)) ||", ""],
    [
      "unjudged-copy-quarantined",
      "a copy is quarantined for lack of file descriptors",
      'verdict.kind !== "unknown" && this.held',
      "this.held",
    ],
  ]),
  ...disabledGuards("datanode/chunks/chunk-store", "datanode/kept-chunks", [
    [
      "arriving-file-deleted",
      "a chunk's file is deleted while it is being put again",
      "|| this.#arriving.has(chunk)) continue;",
      ") continue;",
    ],
    [
      "spared-row-dropped",
      "a row is dropped although its deletion was cancelled",
      "gone = rows.filter((row) => this.isDoomed(row));",
      "gone = rows;",
    ],
    [
      "restored-while-leaving",
      "a copy is restored while its file is being deleted",
      "if (this.#leaving.has(chunk) || this.#arriving.has(chunk)) return;",
      "if (this.#arriving.has(chunk)) return;",
    ],
    [
      "restored-while-arriving",
      "a copy is restored while another one is being written",
      "if (this.#leaving.has(chunk) || this.#arriving.has(chunk)) return;",
      "if (this.#leaving.has(chunk)) return;",
    ],
    [
      "put-overtakes-a-deletion",
      "a put does not wait for the deletion of the chunk's file",
      "await this.#leaving.get(row.chunk);",
      "",
    ],
    ["put-keeps-the-mark", "a put does not cancel the deletion of its chunk", "await this.spare([row]);", ""],
    [
      "earlier-deletion-forgotten",
      "a put waits only for the later of two deletions",
      ", ...chunks.flatMap((chunk) => this.#leaving.get(chunk) ?? [])",
      "",
    ],
    [
      "later-deletion-forgotten",
      "a put waits only for the earlier of two deletions",
      "if (this.#leaving.get(chunk) === quietly) this",
      "this",
    ],
    [
      "needed-repair-given-up",
      "marking one owner's row ends the repair for all owners",
      "if (this.bad.neededRow(chunk) === undefined) this",
      "this",
    ],
    ["coded-repair-given-up", "dropping one owner's row ends the repair of an erasure-coded chunk", "if (!isOwned) this", "this"],
    [
      "dropped-chunk-quarantined",
      "a chunk that was dropped during a read counts as damaged",
      "&& this.held(row.chunk).length > 0",
      "",
    ],
    [
      "coded-chunk-quarantined",
      "a chunk whose copy gave way to shards during a read counts as damaged",
      "> 0 && this.hasCopy(row.chunk))",
      "> 0)",
    ],
    [
      "unjudged-recheck-quarantines",
      "a recheck quarantines a copy for lack of file descriptors",
      'verdict.kind === "unknown" ||',
      "",
    ],
    [
      "replacement-quarantined",
      "a recheck quarantines the copy that has replaced the bad one",
      "|| this.#rowToRecheck(chunk)?.checksum !== row.checksum",
      "",
    ],
    [
      "arriving-copy-quarantined",
      "a recheck quarantines a new copy whose row is being committed",
      "this.#arriving.has(chunk) || this.#leaving.has(chunk) || !this",
      "this.#leaving.has(chunk) || !this",
    ],
    [
      "other-bytes-acknowledged",
      "a put of other bytes under a stored chunk's ID is acknowledged",
      "row.owner === owner && row.checksum === checksum",
      "row.owner === owner",
    ],
    [
      "marked-during-a-put",
      "a repeated put is acknowledged although the chunk was marked for deletion meanwhile",
      "await this.stays(wanted);",
      "",
    ],
    [
      "deleted-during-a-put",
      "a repeated put is acknowledged although the chunk was deleted meanwhile",
      "const row = this.rowOf(wanted);",
      "const row = held[0];",
    ],
    [
      "concurrent-put-overwrites",
      "the second of two concurrent puts overwrites the first",
      "if (arriving !== undefined)",
      "if (false)",
    ],
    [
      "bad-copy-replaced-by-other-bytes",
      "any bytes may replace a damaged copy",
      "this.bad.has(chunk) && !this.bad.canReplace(chunk, checksum)",
      "false",
    ],
    [
      "chunk-row-not-announced",
      "a chunk that has a row is written like a new one",
      "const indexed = store.rowsOfChunk(chunk).length > 0;",
      "const indexed = false;",
    ],
    ["bad-copy-confirmed", "a damaged copy is confirmed", "this.bad.has(chunk) ? [] :", ""],
    [
      "marked-row-confirmed",
      "a row that is marked for deletion is confirmed",
      "this.isDoomed(row) || this.rowOf(row) === undefined",
      "this.rowOf(row) === undefined",
    ],
    [
      "confirmed-in-an-old-configuration",
      "a chunk is confirmed for another configuration",
      "maps.checkPartition(chunkPartitionOf(maps.map, row.chunk), configurations[at] ?? 0);",
      "",
    ],
    ["other-bytes-shared", "a file becomes an owner of a chunk with another checksum", "isRight(row) &&", ""],
    [
      "shared-from-any-owner",
      "a file gets a chunk that its source does not own",
      "&& (from === undefined || row.owner === from)",
      "",
    ],
    [
      "shared-while-joining",
      "a new row keeps a stripe that the node must drop to join the partition",
      "stripeRecords.isJoining(chunk) && stripeRecords.of(chunk) !== undefined",
      "false",
    ],
    [
      "marks-lost-at-a-restart",
      "a restart forgets the deletion marks",
      "parts.store.doomed().map(",
      "parts.store.doomed().slice(0, 0).map(",
    ],
  ]),
  ...disabledGuards("datanode/chunks/chunk-store", "datanode/stripes/kept-shards", [
    [
      "restored-copy-deleted",
      "a copy that was restored from shards is deleted at once",
      "if (store.rowsOfChunk(chunk).length === 0) await files",
      "await files",
    ],
  ]),
  ...disabledGuards("datanode/chunks/bad-copies", "datanode/kept-chunks", [
    ["unreadable-copy-quarantined", "a copy is quarantined after a read error", 'fault.kind === "unreadable" ||', ""],
    [
      "returned-copy-quarantined",
      "a file that is copied in during a recheck is quarantined",
      '|| (wasBad && fault.kind === "missing")',
      "",
    ],
    [
      "given-up-copy-counts",
      "a damaged copy counts as intact once its repair is given up",
      "if (this.#parts.store.rowsOfChunk(chunk).length === 0) this",
      "this",
    ],
    ["row-for-other-bytes", "a new copy is stored for owners that expect other bytes", "&& other.checksum === checksum", ""],
  ]),
  ...disabledGuards("datanode/chunks/file-checks", "datanode/kept-chunks", [
    ["read-error-is-damage", "a read error counts as damage", 'if (code === "CORRUPT")', "if (code)"],
  ]),
  ...disabledGuards("datanode/chunks/stripe-records", "datanode/stripes/stripe-rules", [
    ["named-shard-unneeded", "a replica gives up a shard that its stripe names", "if (holders.includes(holder)) return [];", ""],
    ["void-attempt-writes", "a void attempt writes its stripe", "isWritten = !attempt.isVoid;", "isWritten = true;"],
  ]),
  ...disabledGuards("datanode/chunks/stripe-records", "datanode/stripes/kept-shards", [
    [
      "attempt-begins-during-a-change",
      "an attempt that begins while the chunk's rows change may write",
      "this.#changes.has(chunk) ||",
      "",
    ],
    [
      "attempt-begins-while-joining",
      "an attempt that begins while the node joins the partition may write",
      "|| this.isJoining(chunk) }",
      "}",
    ],
    [
      "attempts-overlap",
      "two attempts on one chunk run at the same time",
      "while (this.#attempts.has(chunk)) await this.#attempts.get(chunk)?.ended;",
      "",
    ],
    [
      "second-change-forgotten",
      "an attempt may write once the first of two changes has ended",
      "if (others === 0)",
      "if (others >= 0)",
    ],
  ]),
  ...disabledGuards("datanode/chunks/shard-holders", "datanode/stripes/stripe-rules", [
    [
      "silent-holder-vouches",
      "a holder that does not answer is taken to have its shard",
      'shards.map(() => "silent")',
      'shards.map(() => "held")',
    ],
  ]),
  ...disabledGuards("datanode/chunks/shard-holders", "datanode/stripes/kept-shards", [
    ["shard-on-another-disk", "the receipt of another disk counts for a holder", "requireStoredBy(maps.map, node, receipt);", ""],
    [
      "damaged-shard-moved",
      "a damaged shard is passed on instead of being rebuilt",
      "if (checksumOf(bytes) === checksumOfShard(shard)) return",
      "return",
    ],
  ]),
];
