/** Doctor says when an audit webhook fails, or has lost entries. */
import { expect, test } from "bun:test";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { observationsOf } from "./fakes.ts";

test.each([
  ["a webhook that works has no finding", {}, []],
  ["a failing webhook is a warning", { problem: "the collector answers with status 401" }, ["audit-webhook-fails warning"]],
  ["a recent loss is a warning", { dropped: 7, droppedAgoMs: 1_000 }, ["audit-webhook-dropped warning"]],
  ["a loss of yesterday is a note", { dropped: 7, droppedAgoMs: DAY_MS }, ["audit-webhook-dropped note"]],
])("%s", (_, state, expected) => {
  const auditWebhooks = [{ name: "siem", problem: "", dropped: 0, droppedAgoMs: 0, ...state }];
  const gatewayPorts = [{ host: "127.0.0.1", port: 9000, tls: false, console: false, auditWebhooks }];
  const findings = diagnose({ ...observationsOf(), gatewayPorts }).filter(({ kind }) => kind.startsWith("audit-webhook"));
  expect(findings.map(({ kind, severity }) => `${kind} ${severity}`)).toEqual(expected);
});
