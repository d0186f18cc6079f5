/**
 * Planted mistakes (planted-bugs.ts) in changes of replicas and quorums, and in who counts for them. Recipes: grow, shrink,
 * quorum, flap.
 */
import type { PlantedBug } from "./planted-bug.ts";

export const MEMBERSHIP_BUGS: readonly PlantedBug[] = [
  {
    name: "joint-counted-over-the-union",
    wrong: "quorums of a joint configuration are counted over the union of both sets (P10)",
    edits: [
      {
        file: "src/core/register/quorum.ts",
        find: "this.#sets = configuration.sets;",
        replace:
          "this.#sets = configuration.sets.slice(0, 1).map((set) => ({ ...set, nodes: [...new Set(configuration.sets.flatMap(({ nodes }) => nodes))] }));",
      },
    ],
    recipe: "grow",
    seed: 31,
  },
  {
    name: "new-set-alone-too-soon",
    wrong: "the new set stands alone before everything is copied to it (P16)",
    edits: [{ file: "src/supernode/rebalancing/rebalancer.ts", find: "return done && of?.number", replace: "return of?.number" }],
    recipe: "grow",
    seed: 31,
  },
  {
    name: "staying-copy-not-read",
    wrong: "a replica that stays confirms its copy from the index, and the intact copy is given up (P65)",
    edits: [{ file: "src/datanode/migration/backfill.ts", find: "if (!needsRead) return taken;", replace: "return taken;" }],
    recipe: "last-copy",
    seed: 5,
  },
  {
    name: "accepted-after-adoption",
    wrong: "an accept that waited is carried out although a newer configuration has been adopted meanwhile (P5)",
    edits: [
      {
        file: "src/datanode/replica/executor.ts",
        find: "if (this.#maps.numberOf(path) === configuration) return;",
        replace: "if (this.#maps.numberOf(path) !== -1) return;",
      },
    ],
    recipe: "grow",
    seed: 50_642,
  },
  {
    name: "chunks-left-behind",
    wrong: "a migration copies files but not chunks (P16)",
    edits: [
      {
        file: "src/datanode/migration/inventory.ts",
        find: "for (const chunks of [false, true])",
        replace: "for (const chunks of [false])",
      },
    ],
    recipe: "grow",
    seed: 31,
  },
  {
    name: "history-left-behind",
    wrong: "a migration copies the bytes of a file's current version only (P16)",
    edits: [
      {
        file: "src/datanode/reconciler/reconciler.ts",
        find: "for (const version of contents) {",
        replace: "for (const version of contents.slice(0, 1)) {",
      },
    ],
    recipe: "grow",
    seed: 31,
  },
  {
    name: "dead-replaced-unasked",
    wrong: "if a replica is dead, the new set stands alone at once, without a scan of the survivors (P18)",
    edits: [
      {
        file: "src/core/cluster/map/rebalance-plan.ts",
        find: "{ nodes: to.nodes, w: to.w, r: to.r, since }] };",
        replace: "{ nodes: to.nodes, w: to.w, r: to.r, since }].slice(dead.size > 0 ? 1 : 0) };",
      },
    ],
    recipe: "shrink",
    seed: 50_063,
  },
  {
    name: "drained-node-left-in-place",
    wrong: "a migration to a node that is being drained is completed instead of redirected",
    edits: [
      {
        file: "src/core/cluster/map/rebalance-plan.ts",
        find: "if (isIntact && target === undefined) return [];",
        replace: "return [];",
      },
    ],
    recipe: "shrink",
    seed: 50_063,
  },
  {
    name: "standing-forgotten",
    wrong: "a node that is being drained becomes an ordinary member when it restarts",
    edits: [
      {
        file: "src/supernode/membership/membership.ts",
        find: "return standing === Standing.REPLACED ? Standing.MEMBER : standing;",
        replace: "return standing === Standing.REPLACED ? standing : Standing.MEMBER;",
      },
    ],
    recipe: "shrink",
    seed: 3,
  },
  {
    name: "old-counts-while-joint",
    wrong: "while a quorum changes, replicas are counted over the union of both sets, by the old W and R (P10)",
    edits: [
      {
        file: "src/core/register/quorum.ts",
        find: "this.#sets = configuration.sets;",
        replace:
          "this.#sets = configuration.sets.slice(0, 1).map((set) => ({ ...set, nodes: [...new Set(configuration.sets.flatMap(({ nodes }) => nodes))] }));",
      },
    ],
    recipe: "quorum",
    seed: 3,
  },
  {
    name: "quorum-in-place",
    wrong: "if the replicas stay the same, the new quorum replaces the old one without a joint configuration (P10)",
    edits: [
      {
        file: "src/core/cluster/map/rebalance-plan.ts",
        find: "return { number, sets: [survivorsOf(from, dead), { nodes: to.nodes, w: to.w, r: to.r, since }] };",
        replace:
          "return { number, sets: [from, { ...to, since }].slice(to.nodes.every((node) => from.nodes.includes(node)) ? 1 : 0) };",
      },
    ],
    recipe: "quorum",
    seed: 50_071,
  },
  {
    name: "flaps-not-counted",
    wrong: "a DataNode that flaps is never held back",
    edits: [
      {
        file: "src/core/cluster/health/flap-damping.ts",
        find: "this.#flaps = this.flaps(nowMs) + 1;",
        replace: "this.#flaps = 1;",
      },
    ],
    recipe: "flap",
    seed: 4,
  },
  {
    name: "held-back-for-ever",
    wrong: "a DataNode that was held back once stays held back",
    edits: [
      {
        file: "src/core/cluster/health/flap-damping.ts",
        find: "return this.#away ? holdMs : Math.max(0, this.#backMs + holdMs - nowMs);",
        replace: "return holdMs;",
      },
    ],
    recipe: "flap",
    seed: 4,
  },
  {
    name: "moved-to-one-that-flaps",
    wrong: "partitions are moved to a DataNode that is held back",
    edits: [
      {
        file: "src/core/register/move-obstacles.ts",
        find: "if (!steady.has(node)) return",
        replace: "if (!up.has(node)) return",
      },
    ],
    recipe: "flap",
    seed: 50_216,
  },
  {
    name: "no-barrier",
    wrong: "the new set stands alone while replicas without the new map can still form a quorum of the old one (P16)",
    edits: [
      {
        file: "src/datanode/migration/inventory.ts",
        find: "if (joined && reachesIn(from, barrierNeed, adopters)) return undefined;",
        replace: "if (joined) return undefined;",
      },
    ],
    recipe: "exile",
    seed: 50_057,
  },
];
