/**
 * Explores the models of the register, of several SuperNodes, of stripes and of thin rows. They are specifications, so the
 * default run leaves them out. The planted bugs (verify/sim) break the same rules in the code.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import type { Model } from "../../../src/tools/model-check.ts";
import { MODELS } from "../../../src/tools/model-runs.ts";
import { LONG } from "../../support/long.ts";

const SEED = 1;
const RUNS = 20;
const WEAK_RUNS_MAX = 400;

describe.if(LONG).each(MODELS)("the model of $name", ({ file, sound, weak }) => {
  let model: Model;
  const came = new Map<string, number>();

  beforeAll(async () => {
    model = await (await import("../../../src/tools/model-check.ts")).Model.load(file); // Quint takes long to load
  });

  describe("breaks no rule", () => {
    for (const run of sound) {
      test(run.name, () => {
        const verdict = model.holds(run, RUNS, SEED);
        expect(verdict.complaint).toBeUndefined();
        for (const [what, times] of verdict.came) came.set(what, (came.get(what) ?? 0) + times);
      });
    }

    test("and the runs make progress", () => {
      expect(came.size).toBeGreaterThan(0);
      expect([...came].filter(([, times]) => times === 0)).toEqual([]);
    });
  });

  describe("catches a weakened rule", () => {
    for (const run of weak) {
      test(run.name, () => {
        expect(model.catches(run, WEAK_RUNS_MAX, SEED).complaint).toBeUndefined();
      });
    }
  });
});
