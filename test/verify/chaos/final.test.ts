import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { nodeUnreachable } from "../../../src/client/admin/maintenance.ts";
import { badCopies } from "../../../src/verify/chaos/final.ts";
import { codeFrom } from "../../support/refusal.ts";

const TIMEOUT_MS = 60_000;

/** Checks one DataNode that answers only the calls for which `answers` is true. Each of its scrubs finds `found` bad copies. */
function check(runtime, answers: (call: number) => boolean, found = 0) {
  let calls = 0;
  const scrub = async () => {
    if (!answers(calls++)) throw nodeUnreachable("dn-1", "timed out");
    return { node: "dn-1", pass: 1, running: false, untried: 0, unrepaired: 0, found, findings: [] };
  };
  return runtime.until(badCopies({ map: { nodes: [{ number: 1 }] }, scrub } as never, runtime, TIMEOUT_MS));
}

test("the final scrub asks a busy DataNode again, and still reports what it finds", async () => {
  const everyOther = (call: number) => call % 2 === 1;
  expect(await check(new FakeRuntime(), everyOther)).toEqual([]);
  expect(await check(new FakeRuntime(), everyOther, 3)).toEqual([expect.stringContaining("found 3")]);
});

test("the final scrub fails at its deadline if a DataNode stays silent", async () => {
  const runtime = new FakeRuntime();
  const beganMs = runtime.clock.monotonicMs();
  expect(await codeFrom(check(runtime, (call) => call === 0))).toBe("CLUSTER_UNREACHABLE");
  expect(runtime.clock.monotonicMs() - beganMs).toBe(TIMEOUT_MS);
});
