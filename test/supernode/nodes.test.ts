import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import type { Session } from "../../src/core/ports.ts";
import { NodeState } from "../../src/core/wire/generated/messages.ts";
import { DialedNodes } from "../../src/supernode/membership/nodes.ts";
import { testMap } from "../client/fakes.ts";

/** Tells dn-1 a map. The session to it connects only after a while. Returns how often dn-1 was reached. */
async function toldAfterStart(state: NodeState): Promise<number> {
  const runtime = new FakeRuntime();
  let reached = 0;
  const call = async () => {
    if (runtime.clock.monotonicMs() < 120) throw new QdfsError("NODE_UNREACHABLE", "it is waiting to be admitted");
    reached += 1;
    return {};
  };
  const session = (address: string): Session => {
    return { address, state: "unreachable", inFlight: 0, latencyMs: 0, call, hint: () => {}, close: () => {} };
  };
  const map = testMap();
  const nodes = map.nodes.map((node) => ({ ...node, state }));
  const dialed = new DialedNodes(() => ({ ...map, nodes }), { session, close: () => {} }, runtime);
  await runtime.until(dialed.tell([1]), 10_000);
  return reached;
}

test("a DataNode that has just started is told the newest map at once, although the session to it is not open yet", async () => {
  expect(await toldAfterStart(NodeState.UP)).toBe(1);
  expect(await toldAfterStart(NodeState.DOWN)).toBe(0); // nobody waits for it
});
