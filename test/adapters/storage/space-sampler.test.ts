import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { SpaceSampler } from "../../../src/adapters/storage/files/space-sampler.ts";

test("an idle DataNode measures its volume every five seconds, but at once and soon again after a change", () => {
  const runtime = new FakeRuntime();
  let [calls, stamp] = [0, "before"];
  const sampler = new SpaceSampler(
    runtime.clock,
    () => ++calls,
    () => stamp,
  );
  const callsDuring = (durationMs: number): number => {
    const first = sampler.read();
    for (let ms = 0; ms < durationMs; ms += 50) {
      runtime.advance(50);
      sampler.read();
    }
    return calls - first;
  };
  callsDuring(5_000);
  expect(callsDuring(60_000)).toBe(12);
  const old = sampler.read();
  stamp = "after";
  expect(sampler.read()).toBe(old + 1);
  expect(callsDuring(1_000)).toBe(4);
});
