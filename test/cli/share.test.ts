/** `qdfs share` and the web console find the gateway's address by themselves. */

import { expect, test } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { seenThrough, urlOf } from "../../src/core/cluster/map/s3-endpoint.ts";
import { serveConsole } from "../../src/frontends/console/serve.ts";
import { GatewayPorts } from "../../src/supernode/monitoring/gateway-ports.ts";
import { Visitor } from "../frontends/console/shared-console.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { until } from "../support/harness.ts";
import { useLightClusters } from "../support/light-clusters.ts";
import { type Run, runCli } from "./run-cli.ts";

useLightClusters();

const GATEWAY = { host: "0.0.0.0", port: 9000, tls: false, console: false, publicUrl: "", region: "us-east-1", ageMs: 0 };

async function share({ client }: ServedS3, ...flags: readonly string[]): Promise<Run> {
  await client.put("/photos/a", Buffer.from("a cat"));
  await until(async () => (await client.s3Endpoint()) !== undefined, "the gateway has reported its port");
  return await runCli(["share", "/photos/a", "--supernode", client.map.supernodes.join(), ...flags]);
}

/** Asks a console that does not run beside the gateway. */
async function askConsole({ client }: ServedS3): Promise<unknown> {
  const { link, drain } = await serveConsole({ runtime: realRuntime("quiet"), addresses: client.map.supernodes, port: 0 });
  try {
    const cookie = (await fetch(link, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0];
    return (await new Visitor(new URL(link).origin, cookie).call("GET sharing")).json;
  } finally {
    await drain();
  }
}

test("a link has the gateway's port and region, and a warning says if other machines cannot use it", async () => {
  await using s3 = await ServedS3.start({ region: "eu-west-1" });
  const { stdout, stderr } = await share(s3);
  expect(stdout).toStartWith(`${s3.gateway.endpoint}/photos/a?`);
  expect(stdout).toContain("eu-west-1");
  expect(await (await fetch(stdout)).text()).toBe("a cat");
  expect(stderr).toContain("only on this machine");
  expect(await askConsole(s3)).toMatchObject({ endpoint: s3.gateway.endpoint, region: "eu-west-1" });
});

test("the public URL comes before the gateway's address, and --endpoint-url before both", async () => {
  await using s3 = await ServedS3.start({ publicUrl: "https://s3.example.com" });
  expect(await share(s3)).toMatchObject({ stdout: expect.stringContaining("https://s3.example.com/photos/a?"), stderr: "" });
  expect(await askConsole(s3)).toMatchObject({ endpoint: "https://s3.example.com" });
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

test("a SuperNode prefers a reachable gateway, and recommends no console, and no gateway that is silent or has no region", () => {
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
