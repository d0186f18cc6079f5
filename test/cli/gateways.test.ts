/** The parts of `--gateways` that need no processes. test/e2e/s3/gateways.test.ts has the rest. */
import { expect, test } from "bun:test";
import { createServer } from "node:http";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { defaultGatewayCount, gatewayCountOf } from "../../src/cli/flags/gateways-flag.ts";
import { GatewayLink, SILENT_PINGS_MAX, UNANSWERED_MAX } from "../../src/cli/serve/gateway-link.ts";
import { listenOn } from "../../src/frontends/s3/listen-on.ts";
import { cgroupLimits } from "../../src/host/supervisor/machine-limits.ts";
import { freePort } from "../../src/tools/free-port.ts";

const GIB = 2 ** 30;
const limitsOf = (own, files) => cgroupLimits((path) => (path === "/proc/self/cgroup" ? own : (files[path.slice(14)] ?? "")));

test("the default leaves two cores and some memory to the servers", () => {
  const byCores = [0.5, 2, 3, 3.9, 4, 6, 10, 128].map((cores) => defaultGatewayCount({ cores, memoryBytes: 64 * GIB }));
  expect(byCores).toEqual([1, 1, 1, 1, 2, 4, 8, 8]);
  expect([0.25, 0.9, 1, 2, 4].map((gib) => defaultGatewayCount({ cores: 64, memoryBytes: gib * GIB }))).toEqual([1, 1, 2, 6, 8]);
  expect(gatewayCountOf(undefined, false)).toBe(1);
  for (const typed of ["0", "65", "many"]) expect(() => gatewayCountOf(typed, true)).toThrow("--gateways");
});

test("the lowest limits of a cgroup v2 and its parents apply", () => {
  const files = {
    "/a/cpu.max": "450000 100000\n",
    "/a/memory.max": "max\n",
    "/a/b/cpu.max": "max 100000\n",
    "/a/b/memory.max": `${GIB}\n`,
  };
  expect(limitsOf("0::/a/b\n", files)).toEqual({ cores: 4.5, memoryBytes: GIB });
  expect(limitsOf("0::/\n", { "/cpu.max": "200000 100000\n" })).toEqual({ cores: 2, memoryBytes: Infinity });
  expect(limitsOf("", files)).toEqual({ cores: Infinity, memoryBytes: Infinity });
});

test("a container with cgroup v1 finds its limits at the root, although its path is that of the host", () => {
  const own = "5:memory:/docker/1f\n4:cpu,cpuacct:/docker/1f\n3:cpuset:/docker/1f\n0::/\n";
  const files = { "/cpu/cpu.cfs_period_us": "100000\n", "/memory/memory.limit_in_bytes": `${2 * GIB}\n` };
  expect(limitsOf(own, { ...files, "/cpu/cpu.cfs_quota_us": "600000\n" })).toEqual({ cores: 6, memoryBytes: 2 * GIB });
  expect(limitsOf(own, { ...files, "/cpu/cpu.cfs_quota_us": "-1\n" }).cores).toBe(Infinity);
});

test.if(process.platform === "linux")("of two servers that start on one port at the same moment, one is refused", async () => {
  const address = { host: "127.0.0.1", port: await freePort() };
  const servers = [createServer(), createServer()];
  const { timers } = realRuntime("quiet");
  const results = await Promise.allSettled(servers.map((server) => listenOn(server, address, timers, { number: 1 })));
  for (const server of servers) server.close();
  expect(results.map(({ value, reason }) => value ?? reason.code).sort()).toEqual([address.port, "EADDRINUSE"]);
});

test("a gateway that hangs gets a bounded number of messages, and then learns what it has missed", async () => {
  const pipe = [];
  const heard = [];
  const sender = new GatewayLink(
    (line) => pipe.push(line),
    () => undefined,
  );
  const receiver = new GatewayLink(
    (line) => sender.receive(line),
    (message) => void heard.push(message),
  );
  for (let sent = 0; sent < UNANSWERED_MAX + 10; sent += 1) void sender.call({ kind: "read" }, 0);
  for (const certificate of ["old", "new"]) await sender.call({ kind: "certificate", certificate }, 0);
  expect(pipe).toHaveLength(UNANSWERED_MAX);
  receiver.receive(pipe[0].slice(0, -8));
  while (pipe.length > 0) {
    for (const line of pipe.splice(0)) receiver.receive(line);
    await Bun.sleep(0);
  }
  expect(heard.slice(UNANSWERED_MAX)).toEqual([{ kind: "readsLost" }, { kind: "certificate", certificate: "new" }]);
});

test("a gateway counts as hanging only after several pings in a row without an answer", async () => {
  const pipe = [];
  const nothing = () => undefined;
  const first = new GatewayLink((line) => pipe.push(line), nothing);
  const child = new GatewayLink((line) => first.receive(line), nothing);
  const pings = (count) => Array.from({ length: count }, () => first.ping());
  expect(pings(SILENT_PINGS_MAX)).not.toContain(false);
  child.receive(pipe[0]);
  await Bun.sleep(0);
  expect(pings(SILENT_PINGS_MAX + 1).indexOf(false)).toBe(SILENT_PINGS_MAX);
});
