import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { NodeState } from "../../src/core/wire/generated/messages.ts";
import { LivenessWatch } from "../../src/supernode/membership/node-liveness.ts";

const NODE = { state: NodeState.DOWN };

function flapsAfterSixJoins(isSameProcess: boolean): number {
  const watch = new LivenessWatch(0, NODE, new FakeRuntime().rest);
  for (let nowMs = 0; nowMs < 60_000; nowMs += 10_000) {
    watch.joined(nowMs, isSameProcess && nowMs > 0, NODE);
    watch.look(nowMs + 9_000);
  }
  return watch.liveness(60_000).flaps;
}

test("a DataNode that repeats a slow join is not flapping, but one that keeps restarting is", () => {
  expect([flapsAfterSixJoins(true), flapsAfterSixJoins(false)]).toEqual([1, 6]);
});
