/** How long a put can be resumed. */
import { expect, test } from "bun:test";
import { DAY_MS } from "../../src/core/base/units.ts";
import { collectingCluster, MINUTE_MS } from "../datanode/garbage/collecting-cluster.ts";

test.each([
  [6, undefined],
  [10, "CHUNKS_MISSING"],
])("resuming an upload renews its week: a put that then takes %i days ends with %p", async (days, code) => {
  const { slowPut, skip, run } = await collectingCluster();
  slowPut("/f", { resumeKey: "key" });
  skip(7 * DAY_MS - MINUTE_MS);
  await run("tombstone-collector");
  const resumed = slowPut("/f", { resumeKey: "key" });
  for (let day = 0; day < days; day += 1) {
    skip(DAY_MS);
    await run("tombstone-collector");
    await run("chunk-collector");
  }
  expect(await resumed.finish()).toBe(code);
});
