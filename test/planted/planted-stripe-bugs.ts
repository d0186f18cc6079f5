/** Planted mistakes (planted-bugs.ts) in erasure coding: those that the simulator finds, and those that need one exact moment. */
import type { Edit, PlantedBug, UnitTestBug } from "./planted-bug.ts";

const editIn =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file: `src/${file}.ts`, find, replace });
const steps = editIn("datanode/stripes/stripe-steps");
const nextStep = editIn("datanode/stripes/next-step");
const collector = editIn("datanode/stripes/shard-collector");
const shards = editIn("datanode/stripes/shard-store");
const stripes = editIn("datanode/stripes/stripes");
const records = editIn("datanode/chunks/stripe-records");
const leaving = editIn("supernode/rebalancing/leaving");

export const STRIPE_BUGS: readonly PlantedBug[] = [
  {
    name: "incomplete-stripe-recorded",
    wrong: "a stripe is recorded when k holders have vouched (P40)",
    edits: [steps("if (vouching.size < shards.length) throw failure;", "if (vouching.size < code.k) throw failure;")],
    recipe: "three-shards",
    seed: 8,
  },
  {
    name: "stripe-of-an-earlier-code",
    wrong: "a stripe counts for any code (P41)",
    edits: [nextStep("if (!isSameCode(row.stripe, code))", "if (row.stripe.k === 0)")],
    recipe: "recode",
    seed: 17,
  },
  {
    name: "copy-dropped-at-once",
    wrong: "a copy is dropped without waiting for the time in the map (P41)",
    edits: [nextStep("keptMs - Math.abs", "-Math.abs")],
    recipe: "three-shards",
    seed: 4,
  },
  {
    name: "stripe-dropped-without-a-copy",
    wrong: "on the way back to copies, a row is taken for a copy (P41)",
    edits: [steps("if (recorded.hasCopy) await stripeRecords.write(", "if (bytes.length > 0) await stripeRecords.write(")],
    recipe: "three-shards",
    seed: 5,
  },
  {
    name: "shard-deleted-with-one-stripe",
    wrong: "a shard is deleted as soon as one replica does not need it (P42)",
    edits: [collector("!kept.has(shard))", "!kept.has(shard) || answers.some((answer) => !answer.includes(shard)))")],
    recipe: "recode",
    seed: 2,
  },
  {
    name: "shard-deleted-on-a-quorum",
    wrong: "a replica that does not answer is taken to need no shard (P42)",
    edits: [collector("this.waitsFor.add(node); return undefined;", "return [];")],
    recipe: "three-shards",
    seed: 11,
  },
  {
    name: "shards-deleted-with-the-code",
    wrong: "a holder deletes its shards when the map has no code (P42)",
    edits: [collector("!kept.has(shard))", "!kept.has(shard) || !this.#parts.maps.map.storage)")],
    recipe: "three-shards",
    seed: 1,
  },
  {
    name: "shards-dropped-on-joining",
    wrong: "a holder that becomes a replica drops its shards with all else (P15, P42)",
    edits: [
      editIn("datanode/migration/unowned-data-sweep")(
        "return { map, dropped, droppedChunks: held.chunks };",
        'return { map, dropped, droppedChunks: held.chunks, droppedShards: store.shardsAfter("", 1e9).map(({ shard }) => shard) };',
      ),
    ],
    recipe: "shard-moves",
    seed: 4,
  },
  {
    name: "holder-left-empty",
    wrong: "a place moves to a holder that has not got its shard (P43)",
    edits: [
      steps(
        "await this.#ensureShardsStored(chunk, stripe, wanted, places,",
        "await this.#ensureShardsStored(chunk, stripe, stripe.holders, places,",
      ),
    ],
    recipe: "shard-moves",
    seed: 4,
  },
  {
    name: "missing-shard-overlooked",
    wrong: "a place stays filled although its holder says that it lacks the shard (P43)",
    edits: [steps("if (struck > 0) await", "if (struck > 0 && hasCopy) await")],
    recipe: "shard-loss",
    seed: 4,
  },
  {
    name: "returned-holder-not-asked",
    wrong: "a holder that is back, perhaps on an older copy of its disk, is not asked to vouch again (P35, P43)",
    edits: [
      stripes("this.audit.again(); this.collector.lookAgain();", "this.collector.lookAgain();"),
      stripes("!incarnations.has(run?.id))) this.audit.again();", "!incarnations.has(run?.id))) return;"),
      editIn("datanode/stripes/stripe-timing")("auditIntervalMs: 3_600_000", "auditIntervalMs: 3_600_000_000"),
    ],
    recipe: "shard-loss",
    seed: 50_085,
  },
];

const test = "test/datanode/stripes/stripe-rules.test.ts";

export const STRIPE_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "stripe-outlives-rows",
    wrong: "an attempt writes its stripe although the chunk's rows have changed (P40)",
    edits: [records("if (running !== undefined) running.attempt.isVoid = true;", "")],
    test,
  },
  {
    name: "leaving-shard-vouches",
    wrong: "a holder vouches for a shard that it is deleting (P40)",
    edits: [shards("return this.#changing.has(shard) || this.#bad.has(shard) ?", "return this.#bad.has(shard) ?")],
    test,
  },
  {
    name: "coded-while-joining",
    wrong: "a replica codes its copy before holders have to ask it (P40, P42)",
    edits: [nextStep('if (roleForChunk(map, self, chunk) === "joining") return undefined;', "")],
    test,
  },
  {
    name: "recorded-after-joining-again",
    wrong: "an attempt goes on after its replica has left the partition and joined it again (P15, P40)",
    edits: [records("attempt.isVoid ||= this.isJoining(attempt.chunk);", "void attempt;")],
    test,
  },
  {
    name: "copy-dropped-unasked",
    wrong: "a copy is dropped whatever the holders say (P41)",
    edits: [steps('if (answers.every((answer) => answer === "held"))', "if (answers.length > 0)")],
    test,
  },
  {
    name: "chosen-drop-time-shortened",
    wrong: "a low disk drops its copies before the time that the owner has chosen (P41)",
    edits: [editIn("core/cluster/capacity/storage")(" && !storage.dropTimeIsChosen", "")],
    test: "test/datanode/stripes/full-store.test.ts",
    testName: "that the owner has chosen",
  },
  {
    name: "trash-purged-before-copies",
    wrong: "automatic purging does not count the copies that are about to be dropped (P41, P60)",
    edits: [editIn("datanode/garbage/auto-purge/shortage")("unreportedBytes + copyBytes", "unreportedBytes")],
    test: "test/datanode/stripes/full-store.test.ts",
    testName: "copies that only wait",
  },
  {
    name: "copy-dropped-unread",
    wrong: "no replica has the holders read their shards before it drops its copy (P41)",
    edits: [steps("stripe.holders, mustRead);", "stripe.holders, false);")],
    test,
  },
  {
    name: "shard-deleted-after-a-vouch",
    wrong: "a vouch does not cancel the doom (P42)",
    edits: [shards("this.#doomed.delete(shard);", "")],
    test,
  },
  {
    name: "attempt-needs-no-shard",
    wrong: "a replica needs only the shards that its stripe names already (P42)",
    edits: [records("&& !this.#attempts.has(chunk) &&", "&&")],
    test,
  },
  {
    name: "shard-deleted-by-an-old-map",
    wrong: "a replica answers a holder that has another configuration (P42)",
    edits: [records("if (isSameConfiguration && ", "if (")],
    test,
  },
  {
    name: "shard-deleted-while-joint",
    wrong: "a holder asks only the old set of a joint configuration (P42)",
    edits: [collector("for (const node of replicasOf(configuration))", "for (const node of configuration.sets[0]?.nodes ?? [])")],
    test,
  },
  {
    name: "empty-place-keeps-nothing",
    wrong: "the shard of an empty place is deleted (P42)",
    edits: [records("&& !holders.includes(NO_HOLDER))", ")")],
    test,
  },
  {
    name: "taken-over-without-a-vouch",
    wrong: "a replica takes over the holders of another's stripe without asking them (P40, P43)",
    edits: [steps('(answers[place] === "held" ? node : NO_HOLDER)', "(place >= 0 ? node : NO_HOLDER)")],
    test,
  },
  {
    name: "unreadable-stripe-taken-over",
    wrong: "a stripe with fewer than k shards is taken over (P43)",
    edits: [steps(".length < stripe.k) return", ".length < 1) return")],
    test,
  },
  {
    name: "places-moved-one-by-one",
    wrong: "a shard moves although another has to wait, so one disk has two (P43)",
    edits: [steps("vouching.has(place) && (isComplete || !holders.isUp(node))", "vouching.has(place) && node >= 0")],
    test,
  },
  {
    name: "drained-node-takes-shards",
    wrong: "a node takes shards although its map does not name it (P43)",
    edits: [shards(".includes(maps.self))", ".some((node) => node > 0))")],
    test,
  },
  {
    name: "weakest-stripes-wait",
    wrong: "stripes are rebuilt in any order (P43)",
    edits: [editIn("datanode/stripes/stripe-planner")("isUrgent ? spare - 100 :", "isUrgent ? -100 :")],
    test: "test/datanode/stripes/stripes.test.ts",
  },
  {
    name: "stripe-in-one-domain",
    wrong: "a host may hold any number of a stripe's shards (P43)",
    edits: [editIn("core/cluster/capacity/holders")("&& one.host.shards < limits.host &&", "&&")],
    test: "test/core/cluster/holders.test.ts",
  },
  {
    name: "two-hosts-unlimited",
    wrong: "with fewer than N hosts, only disks count as domains (P43)",
    edits: [
      editIn("core/cluster/capacity/domains")(
        "countDomains(map, domain) > 1 ? m :",
        "countDomains(map, domain) >= map.policy.n ? m :",
      ),
    ],
    test: "test/core/cluster/holders.test.ts",
  },
  {
    name: "removed-with-shards",
    wrong: "a DataNode is removed while it may hold shards (P43)",
    edits: [leaving("if (step === LeaveStep.REMOVE && storage.possibleHolders(map).has(number)) throw holdsShards(node);", "")],
    test: "test/supernode/live-storage.test.ts",
  },
  {
    name: "dead-holders-uncounted",
    wrong: "more than m holders are given up without consent (P18, P43)",
    edits: [leaving('if (shardLoss !== "") throw', 'if (shardLoss === "never") throw')],
    test: "test/supernode/live-storage.test.ts",
  },
  {
    name: "damaged-copy-coded",
    wrong: "shards are made from a copy that was not verified (P44)",
    edits: [editIn("datanode/chunks/file-checks")("const found = checksumOf(bytes);", "const found = checksum;")],
    test,
  },
  {
    name: "rebuilt-unverified",
    wrong: "a chunk from shards is stored again without checking its digest (P44)",
    edits: [
      editIn("datanode/chunks/shard-holders")("if (!digest || sha256(bytes) === digest) return", "if (bytes.length > 0) return"),
    ],
    test,
  },
  {
    name: "two-stripes-mixed",
    wrong: "the name of a shard does not depend on the whole chunk (P44)",
    edits: [editIn("datanode/stripes/chunk-digests")("digest = sha256(bytes)", 'digest = "0".repeat(64)')],
    test,
  },
  {
    name: "shard-read-unverified",
    wrong: "a reader does not check a shard against the stripe (P44)",
    edits: [editIn("core/erasure/read-stripe")(" && checksumOf(bytes) === stripe.checksums[place]", "")],
    test: "test/core/erasure/read-stripe.test.ts",
  },
];
