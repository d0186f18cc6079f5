/** Each bug disables one condition before a deletion, an overwrite or an acknowledgement in erasure coding. */
import { disabledGuards } from "./disabled-guards.ts";
import type { UnitTestBug } from "./planted-bug.ts";

export const SHARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("datanode/stripes/shard-collector", "datanode/stripes/stripe-rules", [
    ["needed-shard-collected", "a holder deletes shards whatever the replicas answer", "!kept.has(shard)", "shard"],
  ]),
  ...disabledGuards("datanode/stripes/shard-collector", "datanode/stripes/kept-shards", [
    [
      "silent-replica-needs-nothing",
      "a holder deletes shards although a replica does not answer",
      "this.waitsFor.add(node); return shards;",
      "return [];",
    ],
  ]),
  ...disabledGuards("datanode/stripes/shard-store", "datanode/stripes/stripe-rules", [
    [
      "vouched-shard-collected",
      "a shard is deleted although its holder has just vouched for it",
      "this.#doomed.has(shard) &&",
      "",
    ],
  ]),
  ...disabledGuards("datanode/stripes/shard-store", "datanode/stripes/kept-shards", [
    [
      "changing-shard-collected",
      "a shard is deleted while it is being quarantined",
      "this.#doomed.has(shard) && !this.#changing.has(shard)",
      "this.#doomed.has(shard)",
    ],
    [
      "arriving-shard-marked",
      "a shard is marked for deletion while it is being written",
      "!this.#changing.has(shard) && store.shardBytes",
      "store.shardBytes",
    ],
    [
      "intact-stray-shard-deleted",
      "an intact shard without a row is deleted",
      "if (checksumOf(bytes) !== checksumOfShard(shard))",
      "if (bytes)",
    ],
    [
      "indexed-shard-adopted",
      "a damaged shard that has a row is deleted as a stray file",
      "|| store.shardBytes(shard) !== undefined) return;",
      ") return;",
    ],
    [
      "arriving-shard-adopted",
      "a shard that is being written is deleted as a stray file",
      "if (this.#changing.has(shard) || store",
      "if (store",
    ],
    ["unreadable-shard-quarantined", "a shard is quarantined after a read error", 'if (fault.kind !== "damaged") return;', ""],
    [
      "unjudged-shard-given-up",
      "a shard counts as damaged for lack of file descriptors",
      '|| verdict.kind === "unknown" || this.#indexedBytes(shard) === undefined) return;',
      '|| !this.#indexedBytes(shard)) return; if (verdict.kind === "unknown") return this.#markBad(shard, "");',
    ],
    [
      "arriving-shard-quarantined",
      "a slow check quarantines a shard that is being replaced",
      "|| this.#indexedBytes(shard) === undefined",
      "",
    ],
    ["replaced-shard-quarantined", "a recheck quarantines the shard that has replaced the bad one", "&& isWaiting())", ")"],
    [
      "shard-put-overtakes-a-deletion",
      "a put does not wait for the deletion of the shard's file",
      "while (this.#changing.has(shard)) await this.#changing.get(shard);",
      "",
    ],
    [
      "shard-row-not-announced",
      "a shard that has a row is written like a new one",
      "const isIndexed = store.shardBytes(shard) !== undefined;",
      "const isIndexed = false;",
    ],
    ["short-shard-vouched-for", "a holder vouches for a truncated shard", "if (blob?.size === sizeBytes)", "if (blob)"],
    ["bad-shard-vouched-for", "a holder vouches for a shard that it cannot read", "|| this.#bad.has(shard) ?", "?"],
    [
      "held-shard-overwritten",
      "a put overwrites a shard that is held",
      "if (this.#vouches(shard)) {",
      "if (this.#vouches(shard) && isWriters) {",
    ],
  ]),
  ...disabledGuards("datanode/stripes/next-step", "datanode/stripes/kept-shards", [
    [
      "copy-dropped-beside-a-down-holder",
      "a copy is dropped while a holder counts as down",
      "wanted.filter((node) => !isUp(node)), waitMs",
      "[], waitMs",
    ],
    [
      "copy-dropped-for-an-old-code",
      "a copy is dropped for a stripe of an earlier code",
      "!isSameCode(row.stripe, code)",
      "code === undefined",
    ],
  ]),
  ...disabledGuards("datanode/stripes/stripe-steps", "datanode/stripes/kept-shards", [
    ["step-does-not-wait", "a step drops a copy before its time", "|| next.waitMs > 0", ""],
    ["blocked-step-taken", "a step is taken although a holder counts as down", "|| next.waitsFor.length > 0", ""],
    [
      "former-replica-drops-its-copy",
      "a node that is no replica any more drops its copy for shards",
      "|| maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === undefined",
      "",
    ],
    [
      "only-stripe-dropped",
      "a stripe is dropped although there is no copy",
      "if (recorded.hasCopy) await stripeRecords",
      "if (bytes) await stripeRecords",
    ],
    [
      "stripe-dropped-for-a-damaged-copy",
      "a stripe is dropped although the copy is damaged",
      "const bytes = await chunks.readCopy(row, allocate); if (bytes === undefined) throw",
      "const bytes = (await chunks.readCopy(row, allocate)) ?? new Uint8Array(); if (!bytes) throw",
    ],
    [
      "silent-holder-unassigned",
      "a holder that does not answer is removed from the stripe",
      'answers[place] === "missing" ?',
      'answers[place] !== "held" ?',
    ],
    [
      "down-holder-unassigned",
      "a holder that is down is removed from the stripe",
      'asked[place] === NO_HOLDER ? "silent" : answer',
      "answer",
    ],
    [
      "moved-without-a-vouch",
      "a holder is replaced by one that has not got the shard",
      "vouching.has(place) && (isComplete",
      "(isComplete",
    ],
    [
      "void-attempt-restores",
      "old bytes are restored over a chunk that was put again",
      "else if (!attempt.isVoid) await",
      "else await",
    ],
    [
      "stripe-recorded-with-a-gap",
      "a stripe is recorded although a shard was not stored",
      "if (vouching.size < shards.length) throw failure;",
      "",
    ],
    [
      "silent-holder-recorded",
      "a stripe names a holder that has not answered",
      'else if (answer !== "held") throw noAnswerError(node);',
      "",
    ],
    [
      "take-over-replaces-a-copy",
      "a stripe that is taken over replaces a copy",
      "store.rowsOfChunk(chunk).length > 0 ? undefined :",
      "",
    ],
    ["stripe-of-other-bytes-taken-over", "a stripe with another checksum is taken over", "&& stripe.checksum === checksum", ""],
    ["stripe-taken-over-too-early", "a stripe is taken over while the other replicas still keep copies", "|| found.hasCopy", ""],
    [
      "take-over-forgets-a-holder",
      "a stripe is taken over without a holder that cannot be found again",
      "if (successors.length > 0)",
      "if (false)",
    ],
  ]),
  ...disabledGuards("datanode/stripes/writer-stripes", "datanode/stripes/kept-shards", [
    [
      "writer-stripe-over-a-bad-copy",
      "a writer's stripe is recorded for a chunk that is being repaired",
      "if (chunks.bad.has(chunk))",
      "if (false)",
    ],
    [
      "writer-stripe-of-other-bytes",
      "a writer's stripe is acknowledged although the chunk has other bytes",
      "if (chunks.rowOf(row)?.checksum !== row.checksum)",
      "if (false)",
    ],
    [
      "writer-stripe-of-a-leaving-chunk",
      "a writer's stripe is acknowledged while the chunk is being dropped",
      "if (attempt.isVoid)",
      "if (false)",
    ],
    [
      "writer-stripe-with-a-gap",
      "a writer's stripe is acknowledged although a shard is missing",
      'if (!answers.every((answer) => answer === "held"))',
      "if (false)",
    ],
    [
      "unwritten-stripe-acknowledged",
      "a writer's stripe is acknowledged although it was not recorded",
      'throw notRecorded(chunk, "it was changed meanwhile");',
      "return;",
    ],
    [
      "shards-of-other-bytes-pass",
      "a writer's shards pass the check although they give other bytes",
      "isChunk && stored",
      "stored",
    ],
    [
      "writer-chooses-the-code",
      "a writer's stripe may have another code than the map",
      "if (!isSameCode(stripe, codeFor(map, stripe.sizeBytes)))",
      "if (false)",
    ],
    [
      "check-of-other-holders-counts",
      "a replica takes the result of a check that has read other holders",
      "&& Bun.deepEquals(other?.holders, stripe.holders)",
      "",
    ],
    ["withdrawn-check-counts", "a replica takes the result of a check that has to be repeated", "!other?.unchecked &&", ""],
  ]),
];
