/** Which moves and rebuilds stop before automatic purging. */
import { expect, test } from "bun:test";
import { moveSparesTrash, shardsSpareTrash } from "../../../src/core/cluster/capacity/trash-first.ts";
import { NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { NO_HOLDER } from "../../../src/core/wire/stripe.ts";

const AWAY = { standing: Standing.REPLACED, state: NodeState.DOWN };

/** One partition on the first `n` of five DataNodes. `nodes` changes the first DataNodes. */
function mapOf({ nodes = [], n = 3, policy = {}, storage = null, to = undefined }) {
  const set = { nodes: [1, 2, 3].slice(0, n), w: 2, r: 2 };
  return {
    policy: { n, w: 2, r: 2, name: "", autoPurge: true, ...policy },
    nodes: [1, 2, 3, 4, 5].map((number) => ({ number, state: NodeState.UP, ...nodes[number - 1] })),
    partitions: [{ number: 1, sets: to ? [set, { ...set, nodes: to }] : [set] }],
    storage,
  };
}

test.each([
  ["a disk has joined", true, {}],
  ["a disk is absent", true, { nodes: [AWAY] }],
  ["a disk is absent, and another one restarts", true, { nodes: [AWAY, { state: NodeState.DOWN }] }],
  ["a disk is absent, and a command concerns other disks", true, { nodes: [AWAY], requested: true }],
  ["a disk is absent, and the adaptive quorum changes", true, { nodes: [AWAY], policy: { name: "adaptive", w: 1, r: 3 } }],
  ["automatic purging is off", false, { nodes: [AWAY], policy: { autoPurge: false } }],
  ["one of two copies is absent", false, { nodes: [AWAY], n: 2 }],
  ["two of three copies are absent", false, { nodes: [AWAY, AWAY] }],
  ["a disk of 2+1 is absent", false, { nodes: [AWAY], storage: { k: 2, m: 1 } }],
  ["a disk is drained", false, { nodes: [{ standing: Standing.DRAINING }] }],
  ["a disk was declared dead", false, { nodes: [{ standing: Standing.DEAD }] }],
  ["a command replaces the absent disk", false, { nodes: [{ ...AWAY, vacated: "host:1" }] }],
  ["a command has raised N", false, { policy: { n: 4 } }],
  ["a command has set the weights", false, { requested: true }],
])("if %s, a move spares the trash: %p", (_, expected, { requested = false, ...shape }) => {
  expect(moveSparesTrash(mapOf(shape), 0, requested)).toBe(expected);
});

test("shards spare the trash unless none is spare, one is damaged, or a command's move waits for them", () => {
  const spares = (holders: number[], shape = { nodes: [AWAY] }) => shardsSpareTrash(mapOf(shape), 0, { k: 2, holders }, false);
  expect([spares([1, 3, 4, 5]), spares([3, 4, 5])]).toEqual([true, true]);
  expect([spares([1, 3, 4]), spares([NO_HOLDER, 3, 4, 5])]).toEqual([false, false]);
  expect(spares([1, 3, 4, 5], { nodes: [AWAY, { standing: Standing.DRAINING }], to: [3, 4, 5] })).toBe(false);
});
