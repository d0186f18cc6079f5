/** Reports against reality (src/verify/reports). Eight consecutive seeds cover every kind of outage and every command. */
import { expect, test } from "bun:test";
import { LONG } from "../../support/long.ts";
import { sim } from "./program.ts";

/** Resolves with the trace of the run, which must have no violation. */
const traceOf = (seed: number): Promise<string> => sim({ recipe: "reports", seed }, "--trace");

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
  const result = JSON.parse(await sim({ recipe: "reports", seed: 1, seeds: 200 }, "--json"));
  expect(result).toMatchObject({ seeds: 200, violations: 0 });
});
