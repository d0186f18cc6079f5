/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in erasure coding. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const SHARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/stripes/shard-collector.ts", "test/datanode/stripes/stripe-rules.test.ts", [
    ["a holder deletes shards whatever the replicas answer", "!kept.has(shard)", "shard"],
  ]),
  ...disabledGuards("src/datanode/stripes/shard-collector.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["a holder deletes shards although a replica does not answer", "this.waitsFor.add(node); return undefined;", "return [];"],
  ]),
  ...disabledGuards("src/datanode/stripes/shard-store.ts", "test/datanode/stripes/stripe-rules.test.ts", [
    ["a shard is deleted although its holder has just vouched for it", "this.#doomed.has(shard) &&", ""],
  ]),
  ...disabledGuards("src/datanode/stripes/shard-store.ts", "test/datanode/stripes/kept-shards.test.ts", [
    [
      "a shard is deleted while it is being quarantined",
      "this.#doomed.has(shard) && !this.#changing.has(shard)",
      "this.#doomed.has(shard)",
    ],
    [
      "a shard is marked for deletion while it is being written",
      "!this.#changing.has(shard) && store.shardBytes",
      "store.shardBytes",
    ],
    ["an intact shard without a row is deleted", "if (checksumOf(bytes) !== checksumOfShard(shard))", "if (bytes)"],
    [
      "a damaged shard that has a row is deleted as a stray file",
      "|| store.shardBytes(shard) !== undefined) return;",
      ") return;",
    ],
    ["a shard that is being written is deleted as a stray file", "if (this.#changing.has(shard) || store", "if (store"],
    ["a shard is quarantined after a read error", 'if (fault.kind !== "damaged") return;', ""],
    [
      "a shard counts as damaged for lack of file descriptors",
      'if (verdict.kind === "unknown") return false;',
      'if (verdict.kind === "unknown") return this.#markBad(shard, "");',
    ],
    ["a slow check quarantines a shard that is being replaced", "|| this.#indexedBytes(shard) === undefined", ""],
    ["a recheck quarantines the shard that has replaced the bad one", "&& isWaiting())", ")"],
    [
      "a put does not wait for the deletion of the shard's file",
      "while (this.#changing.has(shard)) await this.#changing.get(shard);",
      "",
    ],
    [
      "a shard that has a row is written like a new one",
      "const isIndexed = store.shardBytes(shard) !== undefined;",
      "const isIndexed = false;",
    ],
    ["a holder vouches for a truncated shard", "if (blob?.size === sizeBytes)", "if (blob)"],
    ["a holder vouches for a shard that it cannot read", "|| this.#bad.has(shard) ?", "?"],
    ["a put overwrites a shard that is held", "this.#vouches(shard, true)", "this.#vouches(shard, true) && isWriters"],
  ]),
  ...disabledGuards("src/datanode/stripes/next-step.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["a copy is dropped while a holder counts as down", "wanted.filter((node) => !isUp(node)), waitMs", "[], waitMs"],
    ["a copy is dropped for a stripe of an earlier code", "!isSameCode(row.stripe, code)", "code === undefined"],
  ]),
  ...disabledGuards("src/datanode/stripes/stripe-steps.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["a step drops a copy before its time", "|| next.waitMs > 0", ""],
    ["a step is taken although a holder counts as down", "|| next.waitsFor.length > 0", ""],
    [
      "a node that is no replica any more drops its copy for shards",
      "|| maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === undefined",
      "",
    ],
    [
      "a stripe is dropped although there is no copy",
      "if (recorded.hasCopy) await stripeRecords",
      "if (bytes) await stripeRecords",
    ],
    [
      "a stripe is dropped although the copy is damaged",
      "const bytes = await chunks.readCopy(row, allocate); if (bytes === undefined) throw",
      "const bytes = (await chunks.readCopy(row, allocate)) ?? new Uint8Array(); if (!bytes) throw",
    ],
    ["a holder that does not answer is removed from the stripe", 'answers[place] === "missing" ?', 'answers[place] !== "held" ?'],
    ["a holder that is down is removed from the stripe", 'asked[place] === NO_HOLDER ? "silent" : answer', "answer"],
    ["a holder is replaced by one that has not got the shard", "vouching.has(place) && (isComplete", "(isComplete"],
    ["old bytes are restored over a chunk that was put again", "else if (!attempt.isVoid) await", "else await"],
    ["a stripe is recorded although a shard was not stored", "if (vouching.size < shards.length) throw failure;", ""],
    ["a stripe names a holder that has not answered", 'else if (answer !== "held") throw noAnswerError(node);', ""],
    ["a stripe that is taken over replaces a copy", "store.rowsOfChunk(chunk, 1).length > 0 ? undefined :", ""],
    ["a stripe with another checksum is taken over", "&& stripe.checksum === checksum", ""],
    ["a stripe is taken over while the other replicas still keep copies", "|| found.hasCopy", ""],
    ["a stripe is taken over without a holder that cannot be found again", "if (successors.length > 0)", "if (false)"],
  ]),
  ...disabledGuards("src/datanode/stripes/chunk-digests.ts", "test/datanode/stripes/chunk-macs.test.ts", [
    ["a replica takes the digest of other bytes", "=== known.fingerprint", ""],
    ["one miscomputed digest reaches all replicas", "HASHING_REPLICAS = 2", "HASHING_REPLICAS = 1"],
  ]),
  ...disabledGuards("src/datanode/chunks/shard-holders.ts", "test/datanode/stripes/chunk-macs.test.ts", [
    ["any MAC confirms a writer's parity", "=== chunkMacOf(bytes, vouch.fingerprintKey)", ""],
    ["parity that was fetched is not compared", "stored && Buffer.compare(stored, bytes) === 0", "stored && true"],
  ]),
  ...disabledGuards("src/datanode/stripes/writer-stripes.ts", "test/datanode/stripes/kept-shards.test.ts", [
    ["a writer's stripe is recorded for a chunk that is being repaired", "if (chunks.bad.has(chunk))", "if (false)"],
    [
      "a writer's stripe is acknowledged although the chunk has other bytes",
      "if (chunks.rowOf(row)?.checksum !== row.checksum)",
      "if (false)",
    ],
    ["a writer's stripe is acknowledged while the chunk is being dropped", "if (attempt.isVoid)", "if (false)"],
    ["a writer's stripe is acknowledged although a shard is missing", "throw notRecorded(chunk, NOT_VOUCHED);", "return;"],
    [
      "a writer's stripe is acknowledged although it was not recorded",
      'throw notRecorded(chunk, "it was changed meanwhile");',
      "return;",
    ],
    ["a writer's shards pass the check although they give other bytes", "isChunk && stored", "stored"],
    ["a writer's stripe may have another code than the map", "if (stripe.m !== codeFor(map, stripe.sizeBytes)?.m)", "if (false)"],
    [
      "a replica takes the result of a check that has read other holders",
      "&& Bun.deepEquals(other?.holders, stripe.holders)",
      "",
    ],
    ["a replica takes the result of a check that has to be repeated", "!other?.unchecked &&", ""],
  ]),
];
