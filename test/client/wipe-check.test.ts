/** What must be checked before a dead disk may be wiped. datanode/verified-copies.test.ts does so in a cluster. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { untilSafeToWipe } from "../../src/client/admin/wipe-check.ts";
import { HEARTBEAT_MS, STALLED_CHANGE_MS } from "../../src/core/limits.ts";
import { codeFrom } from "../support/refusal.ts";
import { testMap, testNode } from "./fakes.ts";

/** The rebuild has ended. The alarm for a finding of the scrub arrives with the next heartbeat. */
async function check({ dead = [3], run = null, untried = 0, unrepaired = 0 }) {
  const runtime = new FakeRuntime(1);
  const alarmMs = runtime.clock.monotonicMs() + HEARTBEAT_MS;
  const before = testMap();
  let scrubs = 0;
  const scrub = async (_, start) => {
    scrubs += Number(start);
    return { running: false, bytes: 0, untried, unrepaired };
  };
  const wait = async (goal) => {
    const hasAlarm = unrepaired > 0 && runtime.clock.monotonicMs() >= alarmMs;
    const raised = hasAlarm ? [{ node: 1, alarm: { kind: "corrupt", words: [] } }] : [];
    const status = { nodes: [{ node: { ...testNode(1), run } }], policy: before.policy, raised };
    if (!goal.isReached(status)) throw goal.obstacle(status);
    return status;
  };
  const checked = untilSafeToWipe({ runtime, scrub, wait, onProgress() {} }, { goal: { isReached: () => true }, dead, before });
  const code = codeFrom(checked);
  runtime.advance(2 * STALLED_CHANGE_MS);
  return { code: await Promise.race([code, "still waiting"]), scrubs };
}

test.each([
  ["nothing is suspected", {}, undefined, 0],
  ["a restart may have cleared an alarm", { run: { id: "new" } }, undefined, 1],
  ["an earlier command has begun the rebuild", { dead: [] }, undefined, 1],
  ["the alarm for a finding is on its way", { unrepaired: 1 }, "CORRUPT", 0],
  ["a repair is never tried", { untried: 1 }, "CLUSTER_WAITING", 0],
])("the check before a wipe when %s", async (_, world, code, scrubs) => {
  expect(await check(world)).toEqual({ code, scrubs });
});
