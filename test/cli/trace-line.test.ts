import { expect, test } from "bun:test";
import { summaryOf } from "../../src/cli/commands/monitoring/trace.ts";
import { ROOT_ACCOUNT } from "../../src/core/cluster/accounts.ts";

test("a line of a trace names the root key as the audit log does, and other callers by their user or key", () => {
  const request = { api: "s3", timeMs: 0, durationMs: 1, receivedBytes: 0, sentBytes: 0, client: "10.0.0.8" };
  const callers = [{ user: ROOT_ACCOUNT, accessKey: "admin" }, { user: "anna" }, { accessKey: "AK" }, {}];
  const shown = callers.map((caller) => /by (.*) from/.exec(summaryOf({ ...request, ...caller }))?.[1]);
  expect(shown).toEqual(["root key", "anna", "the key AK", "(anonymous)"]);
});
