import { expect, spyOn, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { Alarms } from "../../../src/datanode/health/alarms.ts";
import { planOf } from "../../../src/verify/sim/plan.ts";
import { simulate } from "../../../src/verify/sim/run.ts";

test("a run without damage fails if a DataNode raises the alarm corrupt, however briefly", async () => {
  await warmUpChecksums(8);
  using _ = spyOn(Alarms.prototype, "set").mockImplementationOnce(function () {
    this.raise("corrupt", "a", "a copy is damaged");
    this.clear("corrupt", "a");
  });
  const { violations } = simulate(planOf({ seed: 1, recipe: "calm", operations: 1 }));
  expect(violations).toEqual([{ of: "false-alarm", what: expect.stringContaining("a copy is damaged") }]);
});
