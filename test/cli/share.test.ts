/** `qdfs share` finds the gateway's address by itself. */
import { expect, test } from "bun:test";
import { seenThrough, urlOf } from "../../src/core/cluster/map/s3-endpoint.ts";
import { GatewayPorts } from "../../src/supernode/monitoring/gateway-ports.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { until } from "../support/harness.ts";
import { type Run, runCli } from "./run-cli.ts";

const GATEWAY = { host: "0.0.0.0", port: 9000, tls: false, console: false, publicUrl: "", region: "us-east-1", ageMs: 0 };

async function share({ client }: ServedS3, ...flags: readonly string[]): Promise<Run> {
  await client.put("/photos/a", Buffer.from("a cat"));
  await until(async () => (await client.s3Endpoint()) !== undefined, "the gateway has reported its port");
  return await runCli(["share", "/photos/a", "--supernode", client.map.supernodes.join(), ...flags]);
}

test("a link has the gateway's port and region, and a warning says if other machines cannot use it", async () => {
  await using s3 = await ServedS3.start({ region: "eu-west-1" });
  const { stdout, stderr } = await share(s3);
  expect(stdout).toStartWith(`${s3.gateway.endpoint}/photos/a?`);
  expect(stdout).toContain("eu-west-1");
  expect(await (await fetch(stdout)).text()).toBe("a cat");
  expect(stderr).toContain("only on this machine");
});

test("the public URL comes before the gateway's address, and --endpoint-url before both", async () => {
  await using s3 = await ServedS3.start({ publicUrl: "https://s3.example.com" });
  expect(await share(s3)).toMatchObject({ stdout: expect.stringContaining("https://s3.example.com/photos/a?"), stderr: "" });
  const { endpoint } = s3.gateway;
  expect(await share(s3, "--endpoint-url", endpoint)).toMatchObject({ stdout: expect.stringContaining(endpoint), stderr: "" });
});

test.each([
  ["0.0.0.0", "nas", ["192.0.2.1"], "http://nas:9000"],
  ["::", "fd00::1", [], "http://[fd00::1]:9000"],
  ["0.0.0.0", "127.0.0.1", ["192.0.2.1", "fd00::1"], "http://192.0.2.1:9000"],
  ["0.0.0.0", "127.0.0.1", ["192.0.2.1", "192.0.2.2"], "http://127.0.0.1:9000"],
  ["192.0.2.7", "nas", [], "http://192.0.2.7:9000"],
  ["127.0.0.1", "nas", [], undefined],
])("a gateway on %s, known to the SuperNode at %s, is for a client with %j at %s", (host, superNode, own, url) => {
  const seen = seenThrough({ ...GATEWAY, host }, superNode);
  expect(seen && urlOf(seen, own)).toBe(url);
});

test("a SuperNode prefers a reachable gateway, and recommends no console, old release or silent gateway", () => {
  let nowMs = 0;
  const ports = new GatewayPorts({ monotonicMs: () => nowMs, wallMs: () => nowMs });
  ports.note(
    [
      { ...GATEWAY, region: "" },
      { ...GATEWAY, console: true },
    ],
    "192.0.2.1:1",
  );
  expect(ports.endpoint()).toBeUndefined();
  ports.note([GATEWAY], "192.0.2.2:1");
  nowMs += 1_000;
  ports.note([{ ...GATEWAY, host: "127.0.0.1" }], "127.0.0.1:1");
  expect(ports.endpoint()?.host).toBe("192.0.2.2");
  nowMs += 3 * 60_000;
  expect(ports.endpoint()).toBeUndefined();
});
