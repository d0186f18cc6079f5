/** Planted mistakes (planted-bugs.ts) in writing shards directly. */
import { disabledGuards, type Edit, type PlantedBug, type UnitTestBug } from "./planted-bug.ts";

const editIn =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file: `src/${file}.ts`, find, replace });
const writers = editIn("datanode/stripes/writer-stripes");
const steps = editIn("datanode/stripes/stripe-steps");

const recipe = "direct-shards";
const HAS_ROWS = "if (store.rowsOfChunk(chunk, 1).length > 0) {";

export const DIRECT_BUGS: readonly PlantedBug[] = [
  {
    name: "writer-stripe-recorded-unvouched",
    wrong: "a replica believes the writer that the holders have their shards (P57)",
    edits: [writers("await this.#requireRightParity(chunk, stripe, vouchers);", "")],
    recipe,
    seed: 56_000_001,
  },
  {
    name: "writer-names-holders",
    wrong: "a writer's stripe may have other holders than the map (P57)",
    edits: [writers("if (!Bun.deepEquals(stripe.holders, wanted))", "if (stripe.holders.length === 0)")],
    recipe,
    seed: 50_005,
  },
  {
    name: "writer-stripe-replaces-a-row",
    wrong: "a writer's stripe replaces the stripe that a replica has (P57)",
    edits: [writers(HAS_ROWS, "if (store.rowsOfChunk(chunk, 1).length > 0 && chunks.hasCopy(chunk)) {")],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "two-stripes-stay",
    wrong: "a replica keeps a writer's stripe although another replica has a different one (P58)",
    edits: [writers("other.stripe === undefined || !hasSameShards(other.stripe, stripe)", "other.stripe === undefined")],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "fingerprints-not-compared",
    wrong: "a replica records a stripe whose fingerprints show wrong parity (P68)",
    edits: [writers("hasRightParity(fingerprints, stripe.k)", "fingerprints.length > 0")],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "shard-sizes-not-compared",
    wrong: "a replica records a stripe with a shard that is too short, because its fingerprint is right (P68)",
    edits: [writers("sizeBytes === shardBytesOf(stripe));", "sizeBytes <= shardBytesOf(stripe));")],
    recipe,
    seed: 50_006,
  },
  {
    name: "stripe-never-scrubbed",
    wrong: "the scrub passes over a stripe of which only the fingerprints were checked (P68)",
    edits: [editIn("datanode/repair/scrub")("if (isOurs) this.#stripeBytes +=", "if (!isOurs) this.#stripeBytes +=")],
    recipe,
    seed: 11_000_011,
  },
  {
    name: "every-writer-trusted",
    wrong: "the word of any writer spares its stripe the scrub's check (P68)",
    edits: [writers("caller !== undefined && isTrustedWriter(caller);", "caller !== undefined;")],
    recipe,
    seed: 11_000_009,
  },
];

const test = "test/datanode/stripes/direct-shards.test.ts";
const FINGERPRINTS_TEST = "test/datanode/stripes/checked-parity.test.ts";
const VOUCHERS_TEST = "test/datanode/stripes/vouchers.test.ts";
const NARROW_TEST = "test/datanode/stripes/narrow-stripes.test.ts";

export const DIRECT_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "writer-marks-its-parity-checked",
    wrong: "a replica keeps the marks that a writer has put on its stripe (P68)",
    edits: [
      writers("withMarks(given, { parityChecked: true, ...(trusted && { trusted }) });", "{ ...given, parityChecked: true };"),
    ],
    test: "test/datanode/stripes/checked-parity.test.ts",
    testName: "marks that a writer",
  },
  {
    name: "parity-never-checked",
    wrong: "a writer's stripe counts as checked whatever its parity is (P58)",
    edits: [writers("&& stored.every(Boolean)", "&& stored.slice(0, stripe.k).every(Boolean)")],
    test: "test/datanode/stripes/direct-shards.test.ts",
    testName: "after the lie wrong-parity",
  },
  {
    name: "shard-stored-without-a-ticket",
    wrong: "a holder takes a writer's shard under any name (P57)",
    edits: [editIn("core/access/table")("!(isShardName(name) && fitsTicket(name, ticket))", "!isShardName(name)")],
    test,
  },
  {
    name: "copy-gives-way-to-a-writer",
    wrong: "a replica that has a copy takes a writer's stripe instead (P57)",
    edits: [writers(HAS_ROWS, "if (stripeRecords.of(chunk) !== undefined) {")],
    test,
  },
  {
    name: "recorded-while-joining",
    wrong: "a replica records a writer's stripe before holders have to ask it (P42, P57)",
    edits: [writers('roleForChunk(map, self, chunk) !== "serving"', 'roleForChunk(map, self, chunk) === "none"')],
    test,
  },
  {
    name: "one-record-ends-the-put",
    wrong: "a chunk counts as durable when one replica has recorded its stripe (P57)",
    edits: [editIn("client/chunks/direct-put")("if (reaches(configuration, writeNeed, recorded))", "if (recorded.size > 0)")],
    test,
  },
  {
    name: "checked-by-take-over",
    wrong: "a writer's stripe that is taken over counts as checked (P58)",
    edits: [
      steps(
        "isWritersStripe(stripe) ? asUnchecked(stripe) : stripe",
        "isWritersStripe(stripe) ? { ...stripe, unchecked: false } : stripe",
      ),
    ],
    test,
  },
  {
    name: "moved-to-a-forged-shard",
    wrong: "a writer's shard moves to a holder that has other bytes under its name (P58)",
    edits: [steps("if (Buffer.compare(stored, bytes) !== 0)", "if (stored.length !== bytes.length)")],
    test,
  },
  {
    name: "writer-replaces-a-damaged-shard",
    wrong: "a holder lets a writer replace a damaged shard (P58)",
    edits: [
      editIn("datanode/stripes/shard-store")(
        "isWriters && store.shardBytes(shard) !== undefined",
        "isWriters && shard === diskId",
      ),
    ],
    test,
  },
  {
    name: "range-from-unchecked-shards",
    wrong: "a range is read from a writer's shards before they are checked (P58)",
    edits: [editIn("client/chunks/range-read")("if (!hasUsableShards(answer))", "if (answer.k === 0)")],
    test,
  },
  {
    name: "coded-beside-a-writers-stripe",
    wrong: "a replica encodes its copy although another replica keeps a writer's stripe (P58)",
    edits: [steps("if (code?.directShards !== undefined &&", "if (code?.directShards === true &&")],
    test,
  },
  ...disabledGuards("src/datanode/stripes/writer-stripes.ts", FINGERPRINTS_TEST, [
    [
      "a check that the scrub has begun takes a result of fingerprints (P68)",
      "!stripe.parityChecked && ",
      "",
      "could not finish",
    ],
    ["a writer that has not vouched for its shards is trusted (P68)", "isVerified === true && ", "", "drops the marks"],
    ["a check waits for a replica that trusts the writer (P68)", "!other.stripe?.trusted && ", "", "others trust"],
  ]),
  ...disabledGuards("src/datanode/stripes/writer-stripes.ts", FINGERPRINTS_TEST, [
    ["a replica takes a fingerprint under another key (P68)", "opened[place]?.key === key ?", "opened[place] ?", "another key"],
  ]),
  ...disabledGuards("src/datanode/stripes/vouchers.ts", VOUCHERS_TEST, [
    [
      "a voucher outlasts the release of its shard (P79)",
      "if (released.has(chunk))",
      "if (released.size < 0)",
      "has released is",
    ],
    ["a voucher counts that is older than the replica's memory (P79)", ">= holder.collections", ">= 0", "nor is it"],
    ["a replica's memory of releases outlasts its map (P79)", "this.#memory?.map !== map", "!this.#memory", "was not asked"],
  ]),
  ...disabledGuards("src/datanode/stripes/voucher-seal.ts", VOUCHERS_TEST, [
    ["a voucher counts for any shard (P79)", "      decipher.final();\n", "", "another shard"],
  ]),
  ...disabledGuards("src/datanode/stripes/stripe-steps.ts", FINGERPRINTS_TEST, [
    ["shards that no scrub has checked count as their chunk (P65, P68)", " && !awaitsScrub(stripe)) {", ") {", "count as intact"],
    [
      "replicas go on serving shards that are not their chunk (P68)",
      "if (node !== maps.self) writerStripes.askTo",
      "if (node === 0) writerStripes.askTo",
      "other bytes",
    ],
  ]),
  ...disabledGuards("src/datanode/stripes/stripe-steps.ts", NARROW_TEST, [
    [
      "a stripe is replaced by one that lacks a shard (P78)",
      "if (vouching.size < shards.length) throw",
      "if (vouching.size < (recorded ? target.k : shards.length)) throw",
      "refuses its shard",
    ],
    ["a replica does not check its parity (P44, P78)", "|| !hasRightFolds(shards, stripe.k)", "", "encoder is faulty"],
  ]),
  ...disabledGuards("src/core/erasure/parity-folds.ts", "test/core/erasure/parity-folds.test.ts", [
    ["folds of zeros count as right (P68)", "&& foldOf(ONE)[0] !== 1", "&& false", "only zeros"],
  ]),
  ...disabledGuards("src/datanode/repair/file-sample.ts", "test/datanode/repair/file-sample.test.ts", [
    ["a half-deleted shard counts as lost", "await parts.stripes.collector.isAnyKept(shards)", "shards.length > 0", "is no loss"],
  ]),
  ...disabledGuards("src/datanode/stripes/shard-collector.ts", "test/datanode/repair/file-sample.test.ts", [
    ["a scrub takes silent replicas for consent", "kept !== undefined).length >", "kept !== null).length >", "a scrub reports"],
  ]),
  ...disabledGuards("src/datanode/stripes/next-step.ts", NARROW_TEST, [
    [
      "a narrow stripe that has lost a shard waits for the missing disk (P78)",
      "holders.every(stays)",
      "holders.some(stays)",
      "loses a shard",
    ],
  ]),
  ...disabledGuards("src/client/chunks/direct-put.ts", FINGERPRINTS_TEST, [
    [
      "a writer sends shards of a chunk that has changed in its memory (P68)",
      "if (!shardsMatchChunk(encoded, bytes))",
      "if (bytes.length === 0)",
      "flips in the chunk",
    ],
    [
      "a trusted writer does not check its parity (P68)",
      "hasRightFolds(encoded.shards, encoded.stripe.k)",
      "bytes.length > 0",
      "notices that",
    ],
  ]),
];
