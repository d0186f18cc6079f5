import { expect, test } from "bun:test";
import { STEPS } from "./client.ts";
import { problemsIn } from "./verdict.ts";

const passed = STEPS.map((step) => `ok ${step}\n`).join("");

test("a failed step is a problem unless it is a listed exception, and so is an outdated exception", () => {
  const failed = passed.replace("ok get", "fail get: 501");
  expect(problemsIn(failed, {})).toEqual(["fail get: 501"]);
  expect(problemsIn(failed, { exceptions: { get: "a reason" } })).toEqual([]);
  expect(problemsIn(passed, { exceptions: { get: "a reason" } })).toHaveLength(1);
});

test("a program must run exactly the steps that its client has", () => {
  const partial = passed.replace("ok tags\n", "");
  expect(problemsIn(partial, {})).toEqual(["tags did not run"]);
  expect(problemsIn(partial, { lacks: ["tags"] })).toEqual([]);
  expect(problemsIn(passed, { lacks: ["tags"] })).toHaveLength(1);
});
