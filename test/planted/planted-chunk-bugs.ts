/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in the chunk store. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const CHUNK_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/chunks/chunk-store.ts", "test/datanode/stripes/stripe-rules.test.ts", [
    ["a chunk's file is deleted although it has an owner", "(isOwned && this.hasCopy(chunk)) ||", ""],
    ["a copy is quarantined for lack of file descriptors", 'verdict.kind !== "unknown" && this.held', "this.held"],
  ]),
  ...disabledGuards("src/datanode/chunks/chunk-store.ts", "test/datanode/kept-chunks.test.ts", [
    ["a chunk's file is deleted while it is being put again", "|| this.#arriving.has(chunk)) continue;", ") continue;"],
    ["a row is dropped although its deletion was cancelled", "gone = rows.filter((row) => this.isDoomed(row));", "gone = rows;"],
    [
      "a copy is restored while its file is being deleted",
      "if (this.#leaving.has(chunk) || this.#arriving.has(chunk)) return;",
      "if (this.#arriving.has(chunk)) return;",
    ],
    [
      "a copy is restored while another one is being written",
      "if (this.#leaving.has(chunk) || this.#arriving.has(chunk)) return;",
      "if (this.#leaving.has(chunk)) return;",
    ],
    ["a put does not wait for the deletion of the chunk's file", "await this.#leaving.get(row.chunk);", ""],
    ["a put does not cancel the deletion of its chunk", "await this.spare([row]);", ""],
    ["a put waits only for the later of two deletions", ", ...chunks.flatMap((chunk) => this.#leaving.get(chunk) ?? [])", ""],
    ["a put waits only for the earlier of two deletions", "if (this.#leaving.get(chunk) === quietly) this", "this"],
    ["marking one owner's row ends the repair for all owners", "if (this.bad.neededRow(chunk) === undefined) this", "this"],
    ["dropping one owner's row ends the repair of an erasure-coded chunk", "if (!isOwned) this", "this"],
    ["a chunk that was dropped during a read counts as damaged", "&& this.held(row.chunk).length > 0", ""],
    ["a chunk whose copy gave way to shards during a read counts as damaged", "> 0 && this.hasCopy(row.chunk))", "> 0)"],
    ["a recheck quarantines a copy for lack of file descriptors", 'verdict.kind === "unknown" ||', ""],
    [
      "a recheck quarantines the copy that has replaced the bad one",
      "|| this.#rowToRecheck(chunk)?.checksum !== row.checksum",
      "",
    ],
    [
      "a recheck quarantines a new copy whose row is being committed",
      "return !this.#arriving.has(chunk) && !this.#leaving.has(chunk)",
      "return !this.#leaving.has(chunk)",
    ],
    [
      "a put of other bytes under a stored chunk's ID is acknowledged",
      "this.rowOf(wanted)?.checksum === checksum",
      "this.rowOf(wanted) !== undefined",
    ],
    ["a repeated put is acknowledged although the chunk was marked for deletion meanwhile", "await this.stays(wanted);", ""],
    [
      "a repeated put is acknowledged although the chunk was deleted meanwhile",
      "const row = this.rowOf(wanted);",
      "const row = this.rowOf(wanted) ?? { ...wanted, checksum, sizeBytes: 0 };",
    ],
    ["the second of two concurrent puts overwrites the first", "if (arriving !== undefined)", "if (false)"],
    ["any bytes may replace a damaged copy", "this.bad.has(chunk) && !this.bad.canReplace(chunk, checksum)", "false"],
    [
      "a chunk that has a row is written like a new one",
      "const indexed = store.rowsOfChunk(chunk, 1).length > 0;",
      "const indexed = false;",
    ],
    ["a damaged copy is confirmed", "this.bad.has(wanted.chunk) ? undefined :", ""],
    [
      "a row that is marked for deletion is confirmed",
      "this.isDoomed(row) || this.rowOf(row) === undefined",
      "this.rowOf(row) === undefined",
    ],
    [
      "a chunk is confirmed for another configuration",
      "maps.checkPartition(chunkPartitionOf(maps.map, row.chunk), configurations[at] ?? 0);",
      "",
    ],
    ["a file becomes an owner of a chunk with another checksum", "checksum === undefined || row.checksum === checksum", "true"],
    ["a file gets a chunk that its source does not own", "from === undefined ? findRow", "true ? findRow"],
    [
      "a new row keeps a stripe that the node must drop to join the partition",
      "stripeRecords.isJoining(chunk) && stripeRecords.of(chunk) !== undefined",
      "false",
    ],
    ["a restart forgets the deletion marks", "parts.store.doomed().map(", "parts.store.doomed().slice(0, 0).map("],
  ]),
  ...disabledGuards("src/datanode/chunks/chunk-store.ts", "test/datanode/stripes/kept-shards.test.ts", [
    [
      "a copy that was restored from shards is deleted at once",
      "if (store.rowsOfChunk(chunk, 1).length === 0) await files",
      "await files",
    ],
  ]),
  ...disabledGuards("src/datanode/chunks/bad-copies.ts", "test/datanode/kept-chunks.test.ts", [
    ["a copy is quarantined after a read error", 'fault.kind === "unreadable" ||', ""],
    ["a file that is copied in during a recheck is quarantined", '|| (wasBad && fault.kind === "missing")', ""],
    [
      "a damaged copy counts as intact once its repair is given up",
      "if (this.#parts.store.rowsOfChunk(chunk, 1).length === 0) this",
      "this",
    ],
    ["a new copy is stored for owners that expect other bytes", "&& other.checksum === checksum", ""],
  ]),
  ...disabledGuards("src/datanode/chunks/file-checks.ts", "test/datanode/kept-chunks.test.ts", [
    ["a read error counts as damage", 'if (code === "CORRUPT")', "if (code)"],
  ]),
  ...disabledGuards("src/datanode/chunks/stripe-records.ts", "test/datanode/stripes/stripe-rules.test.ts", [
    ["a replica gives up a shard that its stripe names", "if (holders.includes(holder)) return [];", ""],
    ["a void attempt writes its stripe", "isWritten = !attempt.isVoid;", "isWritten = true;"],
  ]),
  ...disabledGuards("src/datanode/chunks/stripe-records.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["an attempt that begins while the chunk's rows change may write", "this.#changes.has(chunk) ||", ""],
    ["an attempt that begins while the node joins the partition may write", "|| this.isJoining(chunk) }", "}"],
    [
      "two attempts on one chunk run at the same time",
      "while (this.#attempts.has(chunk)) await this.#attempts.get(chunk)?.ended;",
      "",
    ],
    ["an attempt may write once the first of two changes has ended", "if (others === 0)", "if (others >= 0)"],
  ]),
  ...disabledGuards("src/datanode/chunks/shard-holders.ts", "test/datanode/stripes/stripe-rules.test.ts", [
    ["a holder that does not answer is taken to have its shard", 'shards.map(() => "silent")', 'shards.map(() => "held")'],
  ]),
  ...disabledGuards("src/datanode/chunks/shard-holders.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["the receipt of another disk counts for a holder", "requireStoredBy(maps.map, node, receipt);", ""],
    [
      "a damaged shard is passed on instead of being rebuilt",
      "if (checksumOf(bytes) === checksumOfShard(shard)) return",
      "return",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/chunk-confirmer.ts", "test/datanode/chunk-confirmer.test.ts", [
    [
      "a DataNode that finds a chunk lost counts as its holder",
      "taken.missing.length + taken.lost.length === 0",
      "taken.missing.length === 0",
    ],
    ["a DataNode that could not fetch a chunk counts as its holder", "taken.missing.length +", ""],
  ]),
];
