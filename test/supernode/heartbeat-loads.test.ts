import { expect, test } from "bun:test";
import { LONG } from "../support/long.ts";
import { heartbeat, ScriptedCluster } from "./scripted-cluster.ts";

test.if(LONG)("in a large cluster, a heartbeat is answered with the loads of the busiest DataNodes only", async () => {
  const { superNode, runtime } = await ScriptedCluster.of(34);
  runtime.advance(1_000);
  // Each scripted DataNode has as many operations in flight as its number says.
  const { loads } = await runtime.until(superNode.heartbeat(heartbeat(2)));
  expect(loads.map(({ number }) => number)).toEqual(Array.from({ length: 32 }, (_, index) => 34 - index));
});
