/** Doctor names the S3 ports and web consoles that lack TLS, or whose certificate needs to be renewed. */
import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { diagnose, isHealthy } from "../../../src/core/doctor/diagnose.ts";
import { GatewayPorts } from "../../../src/supernode/monitoring/gateway-ports.ts";
import { observationsOf } from "./fakes.ts";

const S3 = { host: "0.0.0.0", port: 9000, tls: false, console: false };

function named(...superNodes: GatewayPorts[]): readonly string[] {
  const findings = diagnose({ ...observationsOf(), gatewayPorts: superNodes.flatMap((ports) => ports.list()) });
  expect(isHealthy(findings)).toBe(true); // a reverse proxy may provide TLS
  return findings.find(({ kind }) => kind === "plain-http")?.examples ?? [];
}

test("ports with plain HTTP are named, unless they are on loopback", () => {
  const ports = new GatewayPorts(new FakeRuntime().clock);
  ports.note([S3, { ...S3, port: 9001, console: true }], "[::ffff:10.0.0.5]:4711");
  ports.note([{ ...S3, host: "127.0.0.1" }], "10.0.0.6:4711");
  ports.note([{ ...S3, tls: true }], "10.0.0.7:4711");
  ports.note([S3], "127.0.0.1:4711");
  expect(named(ports)).toEqual(["S3 at 10.0.0.5:9000", "the web console at 10.0.0.5:9001", "S3 at 0.0.0.0:9000"]);
});

test("a gateway is no longer named once it has a certificate, whichever SuperNode it tells, or an hour after it has stopped", () => {
  const runtime = new FakeRuntime();
  const [first, second] = [new GatewayPorts(runtime.clock), new GatewayPorts(runtime.clock)];
  first.note([S3], "10.0.0.5:4711");
  runtime.advance(1_000);
  second.note([{ ...S3, tls: true }], "10.0.0.5:4712");
  expect([named(first), named(first, second), named(second, first)]).toEqual([["S3 at 10.0.0.5:9000"], [], []]);
  runtime.advance(66 * 60_000);
  expect(named(first)).toEqual([]);
});

test.each([
  [-60, 30, 0, []],
  [-80, 10, 0, ["warning certificate-ends"]],
  [-4, 2, 0, []],
  [-90, -1, 0, ["critical certificate-invalid"]],
  [1, 90, 0, ["critical certificate-invalid"]],
  [-90, -1, 600_000, []],
])("a certificate from day %d to day %d, reported %d ms ago, gives %j", (from, until, ageMs, expected) => {
  const observations = observationsOf();
  const [validFromMs, validUntilMs] = [from, until].map((days) => observations.wallMs + days * 86_400_000);
  const findings = diagnose({ ...observations, gatewayPorts: [{ ...S3, tls: true, ageMs, validFromMs, validUntilMs }] });
  expect(findings.flatMap(({ kind, severity }) => (kind.startsWith("cert") ? `${severity} ${kind}` : []))).toEqual(expected);
});
