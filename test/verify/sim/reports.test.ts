/** Reports against reality (src/verify/reports). Eight consecutive seeds cover every kind of outage and every command. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { warmUpChecksums } from "../../../src/base/checksum.ts";
import { planOf } from "../../../src/verify/sim/plan.ts";
import { simulate } from "../../../src/verify/sim/run.ts";
import { LONG } from "../../long.ts";

setDefaultTimeout(600_000);

/** Resolves with the trace of the run, which must have no violation. */
async function traceOf(seed: number, keepTrace = true): Promise<string> {
  await warmUpChecksums(32);
  const { violations, trace } = simulate(planOf({ seed, recipe: "reports" }), keepTrace);
  expect(violations, `again: qdfs sim --recipe reports --seed ${seed} --trace`).toEqual([]);
  return trace.join("\n");
}

test.if(LONG).each([
  ["the SuperNodes have lost their majority", 8, /outage: super.*dn-.*writes fail; 0 of/s],
  ["disks are full", 9, /outage: .*dn-\d is full.*writes fail/s],
  ["DataNodes cannot reach each other", 11, /no DataNode reaches another.*writes fail/s],
])("no report promises what does not work while %s", async (_, seed, outage) => {
  expect(await traceOf(seed)).toMatch(outage);
});

test.each([
  ["storage set and remove --dead", 5, /storage set 2\+1 has kept.*remove --dead dn-\d has kept/s],
  ["quorum set and drain", 7, /quorum set has kept.*drain dn-\d has kept/s],
])("%s return only when their work is done", async (_, seed, promises) => {
  expect(await traceOf(seed)).toMatch(promises);
});

test.if(LONG)("reports and commands are true in 200 seeds", async () => {
  for (let seed = 1; seed <= 200; seed += 1) await traceOf(seed, false);
});
