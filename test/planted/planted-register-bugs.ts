/**
 * Planted mistakes (planted-bugs.ts) in operations on one file while the cluster does not change: ballots, quorums, operation
 * ids, commits, listings, chunks.
 */
import { FEW_PROMISES, type PlantedBug, SHORT_WINDOW } from "./planted-bug.ts";

export const REGISTER_BUGS: readonly PlantedBug[] = [
  {
    name: "ballot-reused-after-restart",
    wrong: "after a restart a node counts from the beginning again, and reuses its old ballots (P3)",
    edits: [
      { file: "src/core/register/counter.ts", find: "this.#current = ceiling;", replace: "this.#current = 0;" },
      { file: "src/core/register/counter.ts", find: "this.ceilingAtStart = ceiling;", replace: "this.ceilingAtStart = 0;" },
      {
        file: "src/core/register/counter.ts",
        find: "Math.max(counter, this.#current) + CEILING_STEP",
        replace: "CEILING_STEP * 4",
      },
    ],
    recipe: "duels",
    seed: 50_013,
  },
  {
    name: "eviction-without-floor",
    wrong: "an evicted promise leaves no floor (P2)",
    edits: [
      FEW_PROMISES,
      {
        file: "src/core/register/promises.ts",
        find: "this.#floors[bucket] = highestBallot(this.#floors[bucket] ?? ABSENT, { ...oldest[1], configuration: 0 });",
        replace: "this.#floors[bucket] = ABSENT;",
      },
    ],
    recipe: "lossy",
    seed: 50_019,
  },
  {
    name: "read-without-write-back",
    wrong: "a read returns the highest ballot that it sees, settled or not (P11)",
    edits: [
      {
        file: "src/core/register/reader.ts",
        find: "if (isKnown) this",
        replace: "if (isKnown || !isKnown) this",
      },
    ],
    recipe: "duels",
    seed: 50_205,
  },
  {
    name: "old-ballots-decide-reads",
    wrong: "N-R+1 holders decide a read even if their ballot is from an old configuration with a smaller R (P11)",
    edits: [
      { file: "src/core/register/reader.ts", find: "return ballot.configuration + 1 >= number;", replace: "return number > 0;" },
    ],
    recipe: "rift",
    seed: 50_219,
  },
  {
    name: "r-plus-w-equals-n",
    wrong: "phase 1 and reads ask one replica too few (P6, P11)",
    edits: [
      {
        file: "src/core/register/quorum.ts",
        find: "readNeed: QuorumRule = (set) => set.r;",
        replace: "readNeed: QuorumRule = (set) => Math.max(1, set.nodes.length - set.w);",
      },
    ],
    recipe: "hot",
    seed: 3,
  },
  {
    name: "retried-under-a-new-id",
    wrong: "a put that timed out is sent again as another operation (P12)",
    edits: [
      {
        file: "src/client/files/mutate.ts",
        find: "operation: this.#operation, attempt,",
        replace: "operation: attempt === 1 ? this.#operation : this.#newOperation(), attempt,",
      },
    ],
    recipe: "lossy",
    seed: 1,
  },
  {
    name: "unsettled-value-superseded",
    wrong: "a new head is built on a value that is not known to be chosen (P6)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "if (!prepared.knownChosen) {",
        replace: "if (false as boolean) {",
      },
    ],
    recipe: "duels",
    seed: 16,
  },
  {
    name: "chosen-mark-before-w",
    wrong: "the hint that a value is chosen is sent even if the proposal failed (P6)",
    edits: [
      {
        file: "src/datanode/coordinator/rounds.ts",
        find: 'if (proposed.kind === "chosen") for (const node of replicas)',
        replace: "for (const node of replicas)",
      },
    ],
    recipe: "duels",
    seed: 50_013,
  },
  {
    name: "answer-before-fsync",
    wrong: "an accept is answered before it is on disk (P1)",
    edits: [
      {
        file: "src/datanode/replica/executor.ts",
        find: "batch.waiting.push({ entry, answer: { accepted: {} } });",
        replace: "entry.reply({ accepted: {} });",
      },
    ],
    recipe: "crashes",
    seed: 1,
  },
  {
    name: "refusal-not-recorded",
    wrong: "a later attempt is refused without a record, and the stalled first one is applied afterwards (P13)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "if (this.#isRepeated) return await this.#carryOut",
        replace: "if (false as boolean) return await this.#carryOut",
      },
    ],
    recipe: "hot",
    seed: 1,
  },
  {
    name: "operation-not-looked-up",
    wrong: "the coordinator does not check whether the head already lists the operation (P12)",
    edits: [
      { file: "src/core/register/decide.ts", find: "if (recorded !== undefined) {", replace: "if (recorded?.version === -1) {" },
    ],
    recipe: "lossy",
    seed: 1,
  },
  {
    name: "uncommitted-overlooked",
    wrong: "a prepare is answered from committed data while an accept of the file is being committed (P1)",
    edits: [
      {
        file: "src/datanode/replica/replica.ts",
        find: "if (this.isWriting(entry.request.path)) return false;",
        replace: 'if (entry.kind !== "prepare" && this.isWriting(entry.request.path)) return false;',
      },
    ],
    recipe: "hot",
    seed: 11,
  },
  {
    name: "chunks-not-confirmed",
    wrong: "the client is content with one copy of a chunk, and the coordinator does not have it confirmed (P21)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "if (version !== null && hasChunks(version)) await chunks.confirm(path, version, this.#chunksFrom);",
        replace: "",
      },
      {
        file: "src/client/chunks/chunk-put.ts",
        find: 'if (this.#isDurable || this.#tally.vote() !== "won") return;',
        replace: "if (this.#isDurable) return;",
      },
    ],
    recipe: "disks",
    seed: 5,
  },
  {
    name: "bytes-not-verified",
    wrong: "inline bytes are passed on without a check of their checksum",
    edits: [
      {
        file: "src/client/files/read.ts",
        find: "const pieces = new Pieces(version);",
        replace: "const pieces = new Pieces(version); pieces.content = read.content;",
      },
    ],
    recipe: "disks",
    seed: 50_012,
  },
  {
    name: "settle-kept-for-ever",
    wrong: "a settle is answered with the result of an earlier one of the same file (P11)",
    edits: [
      {
        file: "src/datanode/coordinator/settler.ts",
        find: "if (begun) return settled;",
        replace: "",
      },
    ],
    recipe: "duels",
    seed: 50_063,
  },
  {
    name: "listing-without-wait",
    wrong: "a listing does not wait for entries that are still in the change logs, but claims to be complete (P20)",
    edits: [
      {
        file: "src/supernode/catalogue/listing.ts",
        find: 'return eventual ? "" : await this.#listingWait.untilComplete(scope);',
        replace: 'return "";',
      },
    ],
    recipe: "swarm",
    seed: 1,
  },
  {
    name: "evicted-with-its-configuration",
    wrong: "an evicted promise of a moved partition blocks files of its bucket in lower-numbered configurations (P2)",
    edits: [
      FEW_PROMISES,
      { file: "src/core/register/promises.ts", find: "{ ...oldest[1], configuration: 0 }", replace: "oldest[1]" },
      { file: "src/core/register/promises.ts", find: "{ ...evicted, configuration }", replace: "evicted" },
      { file: "src/core/register/promises.ts", find: "PROMISE_BUCKETS = 4096", replace: "PROMISE_BUCKETS = 1" },
    ],
    recipe: "grow",
    seed: 6,
  },
  {
    name: "promise-not-kept",
    wrong: "a replica forgets a ballot as soon as it has promised it (P2)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "this.#counter.observe(ballot.counter);\n    this.#promises.promise(path, ballot);",
        replace: "this.#counter.observe(ballot.counter);",
      },
    ],
    recipe: "duels",
    seed: 1,
  },
  {
    name: "accepted-is-no-floor",
    wrong: "a replica accepts ballots below the one that it has accepted (P2)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "const voted = highestBallot(this.#promises.floor(path, configuration), accepted.ballot);",
        replace: "const voted = this.#promises.floor(path, configuration);",
      },
    ],
    recipe: "duels",
    seed: 10,
  },
  {
    name: "any-promise-will-do",
    wrong: "a new head is built on the first value that a promise shows, not on the one with the highest ballot (P6)",
    edits: [
      {
        file: "src/core/register/newest.ts",
        find: "if (compareBallots(shown.ballot, ballot) > 0) ballot = shown.ballot;",
        replace: "if (isAbsent(ballot)) ballot = shown.ballot;",
      },
    ],
    recipe: "duels",
    seed: 10,
  },
  {
    name: "chosen-by-another-w",
    wrong: "a ballot of an earlier configuration counts as chosen once the current W replicas hold it (P6)",
    edits: [
      {
        file: "src/core/register/proposer.ts",
        find: "(accepted.configuration === configuration.number && reaches(",
        replace: "(reaches(",
      },
    ],
    recipe: "rift",
    seed: 50_016,
  },
  {
    name: "refused-from-own-head",
    wrong: "the home refuses an operation because of its own head, which may be outdated (P8)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "const change = this.#changeUnasked(own.head);",
        replace:
          'const told = this.#decider.atOnce(own.head); if (told?.kind === "refused" && !this.#isRepeated) { this.#answer({ outcome: told.outcome, version: null, acks: 0, chosen: true }); return "done"; } const change = this.#changeUnasked(own.head);',
      },
    ],
    recipe: "hot",
    seed: 50_157,
  },
  {
    name: "forgets-quietly",
    wrong: "an operation leaves the head's list without raising `forgotten` (P12)",
    edits: [
      SHORT_WINDOW,
      {
        file: "src/core/register/decide.ts",
        find: "forgotten = Math.max(forgotten, evicted?.operation.stamp ?? 0);",
        replace: "",
      },
    ],
    recipe: "lossy",
    seed: 4,
  },
  {
    name: "one-ack-is-enough",
    wrong: "the coordinator answers after one accept and reports the value as chosen (P9)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: 'const early = decision.kind === "changed" ? this.#mutate.ack : 0;',
        replace: 'const early = decision.kind === "changed" ? 1 : 0;',
      },
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "if (enough) this.#answer({ outcome, version, acks, chosen });",
        replace: "if (enough) this.#answer({ outcome, version, acks, chosen: true });",
      },
    ],
    recipe: "hot",
    seed: 50_003,
  },
  {
    name: "settled-without-its-bytes",
    wrong: "a value is settled without its inline bytes (P6)",
    edits: [
      {
        file: "src/datanode/coordinator/rounds.ts",
        find: "encodeValue(head, contents), onAccept",
        replace: "{ ...encodeValue(head, []), inline: false }, onAccept",
      },
    ],
    recipe: "rift",
    seed: 50_065,
  },
  {
    name: "settled-and-changed-at-one-ballot",
    wrong: "the new head is proposed at the ballot that settled the previous one (P3, P6)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: 'return "retry"; // the new head follows at the next ballot (P6)\n    }\n    const found',
        replace: "}\n      const found",
      },
    ],
    recipe: "duels",
    seed: 6,
  },
  {
    name: "one-holder-too-few",
    wrong: "N-R holders decide a read, so a later phase 1 may miss all of them (P11)",
    edits: [
      {
        file: "src/core/register/quorum.ts",
        find: "decisiveNeed: QuorumRule = (set) => set.nodes.length - set.r + 1;",
        replace: "decisiveNeed: QuorumRule = (set) => Math.max(1, set.nodes.length - set.r);",
      },
    ],
    recipe: "rift",
    seed: 8,
  },
  {
    name: "read-overtakes-an-accept",
    wrong: "a read is answered from committed data while an accept of the file is being committed (P1)",
    edits: [
      {
        file: "src/datanode/replica/replica.ts",
        find: "if (this.isWriting(entry.request.path)) return false;",
        replace: 'if (entry.kind !== "read" && this.isWriting(entry.request.path)) return false;',
      },
    ],
    recipe: "hot",
    seed: 50_009,
  },
  {
    name: "stale-stamp-applied",
    wrong: "an operation whose stamp is at or below `forgotten` is applied, perhaps for the second time (P12)",
    edits: [
      SHORT_WINDOW,
      {
        file: "src/core/register/decide.ts",
        find: 'if (mutate.operation.stamp <= base.forgotten) return { kind: "stale" };',
        replace: "",
      },
    ],
    recipe: "lossy",
    seed: 50_019,
  },
];
