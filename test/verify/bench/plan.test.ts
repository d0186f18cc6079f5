import { describe, expect, test } from "bun:test";
import { planOf } from "../../../src/verify/bench/plan.ts";
import { refusalOf } from "../../support/refusal.ts";

describe("a plan", () => {
  test("has defaults for everything", () => {
    expect(planOf({})).toEqual({
      mix: {
        name: "balanced",
        parts: [
          ["get", 50],
          ["put", 50],
        ],
        filesPerDirectory: null,
      },
      clients: 8,
      inFlight: 1,
      procs: 1,
      warmUpMs: 0,
      durationMs: 10_000,
      untilStable: false,
      sizes: { kind: "fixed", bytes: 4096 },
      files: 1000,
      keys: "uniform",
      ratePerSec: null,
      cleanup: false,
      check: false,
    });
  });

  test("has enough slots to keep its rate in an open loop", () => {
    expect(planOf({ rate: "500" }).inFlight).toBe(32);
    expect(planOf({ rate: "0.5", inFlight: "2" })).toMatchObject({ inFlight: 2, ratePerSec: 0.5 });
  });

  test("measures one kind with --only, whatever the mix", () => {
    expect(planOf({ mix: "read-heavy", only: "put" }).mix).toMatchObject({ name: "put-only", parts: [["put", 100]] });
  });

  test("takes any kinds of operations, with their parts, instead of a mix", () => {
    expect(planOf({ operations: "get=6,rm,create=2" }).mix).toMatchObject({
      name: "get=6,rm,create=2",
      parts: [
        ["get", 6],
        ["rm", 1],
        ["create", 2],
      ],
    });
  });

  for (const flags of [
    { operations: "" },
    { operations: "get,put,copy" },
    { operations: "get=0" },
    { operations: "get=1=2" },
    { operations: "get,get" },
    { operations: "get", mix: "balanced" },
    { operations: "get", only: "get" },
    { mix: "nonsense" },
    { mix: "constructor" },
    { only: "rm" },
    { clients: "0" },
    { clients: "-1" },
    { clients: "1.5" },
    { inFlight: "0" },
    { clients: "1000", inFlight: "1000" },
    { duration: "0s" },
    { duration: "soon" },
    { duration: "30d" },
    { size: "0" },
    { size: "1TiB" },
    { size: "-4KiB" },
    { files: "0" },
    { rate: "0" },
    { rate: "-5" },
    { rate: "fast" },
    { size: "7", history: true },
    { size: "7", check: true },
  ]) {
    test(`is refused for ${JSON.stringify(flags)}`, () => expect(refusalOf(() => planOf(flags))).toBe("BAD_USAGE"));
  }
});
