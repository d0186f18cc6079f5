/**
 * Planted mistakes (planted-bugs.ts) in what saves round trips of writes: the folded phase 1 (P24), the next promise (P7) and
 * combined changes (P38).
 */
import type { PlantedBug } from "./planted-bug.ts";

export const ROUND_BUGS: readonly PlantedBug[] = [
  {
    name: "folded-home-first",
    wrong: "with a folded phase 1, the home accepts without waiting for another replica (P24)",
    edits: [
      {
        file: "src/core/register/proposer.ts",
        find: "for (const node of replicas) if (node !== ballot.node) this.#send(node, first);",
        replace: "this.#askOwn(); for (const node of replicas) if (node !== ballot.node) this.#send(node, first);",
      },
    ],
    recipe: "duels",
    seed: 50_008,
  },
  {
    name: "folded-base-unchecked",
    wrong: "a replica takes a marked accept although it holds something newer than the base (P24)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "const isNoBase = remembersMore || compareBallots(accepted.ballot, base) > 0;",
        replace: "const isNoBase = remembersMore && false;",
      },
    ],
    recipe: "duels",
    seed: 50_018,
  },
  {
    name: "folded-on-unchosen",
    wrong: "phase 1 is folded although the home's value is not known to be chosen (P24)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "return promised?.chosen ?",
        replace: "return promised ?",
      },
    ],
    recipe: "duels",
    seed: 50_149,
  },
  {
    name: "next-not-promised",
    wrong: "a replica takes an accept that asks for the next promise, but does not give the promise (P7)",
    edits: [
      {
        file: "src/core/register/acceptor.ts",
        find: "if (next > 0) this.#promises.promise(path, { ...ballot, counter: next });",
        replace: "",
      },
    ],
    recipe: "duels",
    seed: 50_023,
  },
  {
    name: "next-used-twice",
    wrong: "the next promise serves more than one value (P7)",
    edits: [{ file: "src/datanode/coordinator/file-queue.ts", find: "this.#handed.delete(path);", replace: "" }],
    recipe: "duels",
    seed: 32,
  },
  {
    name: "next-before-chosen",
    wrong: "the next promise is used although fewer than W replicas took the accept that asked for it (P7)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: 'if (proposed.kind === "chosen") {\n      if (next',
        replace:
          'if (next !== undefined && proposed.kind !== "chosen") queues.hand(path, { ballot: { ...at.ballot, counter: next }, head: decision.head });\n    if (proposed.kind === "chosen") {\n      if (next',
      },
    ],
    recipe: "duels",
    seed: 50_050,
  },
  {
    name: "folded-with-three-promises",
    wrong: "phase 1 is folded although R is greater than two (P24)",
    edits: [{ file: "src/core/register/folded.ts", find: "set.r === 2", replace: "set.r >= 2" }],
    recipe: "duels",
    seed: 50_091,
  },
  {
    name: "combined-before-chosen",
    wrong: "combined changes are answered although fewer than W replicas took the accept (P38)",
    edits: [
      {
        file: "src/datanode/coordinator/file-change.ts",
        find: "changes.notChosen(proposed);",
        replace: "changes.chosen(2, []);",
      },
    ],
    recipe: "hot",
    seed: 50_011,
  },
];
