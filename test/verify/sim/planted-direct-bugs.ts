/** Planted mistakes (planted-bugs.ts) in writing shards directly. */
import type { Edit, PlantedBug, UnitTestBug } from "./planted-bug.ts";

const editIn =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file: `src/${file}.ts`, find, replace });
const writers = editIn("datanode/stripes/writer-stripes");
const steps = editIn("datanode/stripes/stripe-steps");

const recipe = "direct-shards";
const ALL_VOUCH = 'if (!answers.every((answer) => answer === "held"))';
const HAS_ROWS = "if (store.rowsOfChunk(chunk, 1).length > 0) {";

export const DIRECT_BUGS: readonly PlantedBug[] = [
  {
    name: "writer-stripe-recorded-unvouched",
    wrong: "a replica believes the writer that the holders have their shards (P57)",
    edits: [writers("await holders.vouchAll(chunk, stripe, stripe.holders);", 'stripe.holders.map(() => "held");')],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "recorded-with-k-vouches",
    wrong: "a writer's stripe is recorded when k holders have vouched (P57)",
    edits: [writers(ALL_VOUCH, 'if (answers.filter((answer) => answer === "held").length < stripe.k)')],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "writer-names-holders",
    wrong: "a writer's stripe may have other holders than the map (P57)",
    edits: [
      writers("if (!Bun.deepEquals(stripe.holders, holders.wantedFor(chunk, stripe)))", "if (stripe.holders.length === 0)"),
    ],
    recipe,
    seed: 56_000_009,
  },
  {
    name: "writer-stripe-replaces-a-row",
    wrong: "a writer's stripe replaces the stripe that a replica has (P57)",
    edits: [writers(HAS_ROWS, "if (store.rowsOfChunk(chunk, 1).length > 0 && chunks.hasCopy(chunk)) {")],
    recipe,
    seed: 56_000_000,
  },
  {
    name: "parity-never-checked",
    wrong: "a writer's stripe counts as checked whatever its parity is (P58)",
    edits: [writers("&& stored.every(Boolean)", "&& stored.slice(0, stripe.k).every(Boolean)")],
    recipe,
    seed: 56_000_023,
  },
  {
    name: "two-stripes-stay",
    wrong: "a replica keeps a writer's stripe although another replica has a different one (P58)",
    edits: [writers("other.stripe === undefined || !hasSameShards(other.stripe, stripe)", "other.stripe === undefined")],
    recipe,
    seed: 56_000_000,
  },
];

const test = "test/datanode/stripes/direct-shards.test.ts";

export const DIRECT_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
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
    edits: [steps("isWritersStripe(stripe) && { unchecked: true }", "isWritersStripe(stripe) && { unchecked: false }")],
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
    edits: [editIn("client/chunks/range-read")("if (answer.unchecked)", "if (answer.k === 0)")],
    test,
  },
  {
    name: "coded-beside-a-writers-stripe",
    wrong: "a replica encodes its copy although another replica keeps a writer's stripe (P58)",
    edits: [steps("if (code?.directShards !== undefined)", "if (code?.directShards === true)")],
    test,
  },
];
