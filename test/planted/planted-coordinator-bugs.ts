/** Disabled guards of coordinators, replicas and incarnations. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

export const COORDINATOR_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/datanode/coordinator/content-source.ts", "test/datanode/coordinator.test.ts", [
    ["the coordinator proposes its own damaged bytes", "pieces.add(own);", "pieces.content = own;", "does not spread"],
    ["a local read error hides the intact replicas", "ownFailure = error;", "throw error;", "cannot read it"],
    [
      "the coordinator takes damaged bytes from a peer",
      "pieces.add(fetched.content) ?",
      "(pieces.content = fetched.content) ?",
      "only if intact",
    ],
    ["the coordinator takes no bytes from a peer", "pieces.add(fetched.content) ?", "false ?", "only if intact"],
    ["an unreadable local copy hides that content is lost", "node !== self", "true", "only if intact"],
    ["content is lost although a replica has not answered", "lost = false;", "", "only if intact"],
  ]),
  ...disabledGuards("src/datanode/coordinator/coordinator.ts", "test/datanode/coordinator.test.ts", [
    [
      "a refused drop of versions is reported as done",
      'if (prepared === "retry") return "retry";',
      'if (prepared === "retry") return [];',
      "dropVersions begins again",
    ],
    ["versions are dropped from an unchosen head", "!prepared.knownChosen", "false", "dropVersions settles"],
    ["a failed drop of versions is reported as done", 'proposed.kind === "chosen"', "true", "dropVersions reports"],
    ["an overwritten version is moved", "version !== head.current", "false", "very version"],
  ]),
  ...disabledGuards("src/datanode/coordinator/file-change.ts", "test/datanode/coordinator.test.ts", [
    ["a put builds on an unchosen head", "!prepared.knownChosen", "false", "put settles"],
    [
      "a put gives up without its own promise",
      'if (own === undefined) return "retry";',
      'if (own === undefined) throw new Error("refused");',
      "put begins again",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/settler.ts", "test/datanode/coordinator.test.ts", [
    [
      "a settle gives up when its ballot is refused",
      'if (prepared === "retry") return "retry"; if (prepared.knownChosen)',
      'if (prepared === "retry") throw new Error("refused"); if (prepared.knownChosen)',
      "settle begins again",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/decider.ts", "test/datanode/coordinator.test.ts", [
    ["unreadable settings let a put drop versions", "periods ?? ALWAYS", "periods ?? []", "known: unreadable"],
  ]),
  ...disabledGuards("src/datanode/coordinator/file-queue.ts", "test/datanode/coordinator.test.ts", [
    ["the queue of a file has no bound", "queue.length >= FILE_QUEUE_MAX", "false", "wait for one file"],
    ["the queues of a coordinator have no bound", "this.#size >= COORDINATOR_OPERATIONS_MAX", "false", "wait for all files"],
  ]),
  ...disabledGuards("src/datanode/coordinator/rounds.ts", "test/datanode/coordinator.test.ts", [
    [
      "a former replica keeps its client waiting",
      "this.#maps.numberOf(attempt.path) === undefined",
      "false",
      "change of the map",
    ],
  ]),
  ...disabledGuards("src/datanode/coordinator/rounds.ts", "test/datanode/combined.test.ts", [
    ["the head of an absent file is decoded", "isAbsent(accepted)", "false", "bytes of each put"],
  ]),
  ...disabledGuards("src/datanode/coordinator/attempt.ts", "test/datanode/coordinator.test.ts", [
    ["a definite failure is reported as unknown", "!this.mayHaveChanged ||", "", "no replica took"],
  ]),
  ...disabledGuards("src/datanode/coordinator/settler.ts", "test/datanode/cluster.test.ts", [
    ["a reader gets the result of an earlier settle", "if (begun) return settled;", "", "a settle returns"],
  ]),
  ...disabledGuards("src/datanode/replica/bucket-names.ts", "test/datanode/bucket-names.test.ts", [
    ["a token sees the names of all buckets", "covers(caller.grant, register)", "true", "token covers"],
  ]),
  ...disabledGuards("src/client/admin/bucket-names.ts", "test/datanode/bucket-names.test.ts", [
    ["one stale replica decides that a bucket exists", " && isAgreed(name, timeMs)", "", "has missed a change"],
  ]),
  ...disabledGuards("src/datanode/replica/replica.ts", "test/datanode/replica.test.ts", [
    [
      "a failed flush is taken for a full disk",
      'if (codeOf(error) !== "STORAGE_FULL" && !isKnownDamage(error)) throw error;',
      "",
      "ends the DataNode",
    ],
    ["an empty commit hides a full disk", "trims.length === 0 || batch.accepts.length === 0", "false", "on a full disk"],
  ]),
  ...disabledGuards("src/datanode/replica/witness.ts", "test/datanode/membership/witness.test.ts", [
    ["a count without a disk is recorded", "if (node === 0 || latest === undefined) return;", "", "changes no record"],
  ]),
  ...disabledGuards("src/datanode/replica/witness.ts", "test/datanode/membership/heard-counts.test.ts", [
    ["a crash soon after a few puts loses their counts (P34)", "STORE_EVERY_MS = 10;", "STORE_EVERY_MS = 1_000;"],
  ]),
  ...disabledGuards("src/datanode/housekeeping.ts", "test/datanode/membership/heard-counts.test.ts", [
    ["an idle DataNode never stores the last count that it has heard (P34)", "this.#parts.witness.isStoreDue", "false"],
  ]),
  ...disabledGuards("src/datanode/reconciler/chunk-repair.ts", "test/datanode/repair/shared-chunks.test.ts", [
    ["a check passes over a chunk that arrives for another file", "await chunks.awaitArrival(chunk);", "return;"],
  ]),
  ...disabledGuards("src/supernode/membership/incarnations.ts", "test/supernode/incarnations.test.ts", [
    ["the map of a DataNode does not stop a copied SuperNode", 'problem === "copied"', "false", "that it contradicts"],
  ]),
];
