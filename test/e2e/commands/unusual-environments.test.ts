/** Servers and commands on machines that are not as the manual expects them. */

import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectClient } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { parseAddress } from "../../../src/core/base/units.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

test.if(LONG)("a secure cluster starts in any order, on volumes that are not quite empty, and uses no proxy", async () => {
  let proxied = 0;
  const open = (socket: Bun.Socket): void => {
    proxied += 1;
    socket.end();
  };
  using proxy = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open, data: () => {} } });
  const names = ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY", "GRPC_PROXY"].flatMap((name) => [name, name.toLowerCase()]);
  const env = Object.fromEntries(names.map((name) => [name, `http://127.0.0.1:${proxy.port}`]));
  Object.assign(env, { NODE_USE_ENV_PROXY: "1", NO_PROXY: "", no_proxy: "" });
  await using cluster = await startCluster({ superFlags: ["--secure"], quorum: "n=1,w=1,r=1", nodes: 0, wait: false, env });
  await cluster.supernode.stop("SIGTERM");

  for (const name of ["lost+found", ".snapshot", "@eaDir"]) mkdirSync(join(cluster.dir, "dn1", name), { recursive: true });
  writeFileSync(join(cluster.dir, "dn1", ".DS_Store"), "");
  const node = cluster.addNode();
  const started = node.start();
  const isWaiting = (): boolean => node.running && node.stderr().includes("no SuperNode has admitted");
  await Promise.race([started, until(isWaiting, "the DataNode says that it waits")]);
  await cluster.supernode.start();
  await started;

  const content = bytesOf(200_000);
  await cluster.ok(["put", "-", "/a"], { stdin: content });
  expect((await cluster.ok(["cat", "/a"])).stdout.equals(content)).toBe(true);
  expect(await cluster.rows(["ls", "/"])).toMatchObject([{ path: "/a" }]);
  expect(proxied).toBe(0);
});

test.if(process.platform === "linux")(
  "a system that cannot load SQLite is told what it lacks, and not to doubt its data",
  async () => {
    using dir = scratch();
    writeFileSync(join(dir.path, "libstdc++.so.6"), "");
    const args = ["supernode", "--port", "0", "--data", join(dir.path, "data")];
    const { exit, stderr } = await runCommand(builtBinary(), args, { env: { HOME: dir.path, LD_LIBRARY_PATH: dir.path } });
    expect([exit, stderr]).toEqual([
      Exit.LOCAL,
      expect.stringMatching(/LOCAL_FILE: this system cannot load SQLite.*libstdc\+\+6/),
    ]);
  },
);

const prlimit = process.platform === "linux" ? Bun.which("prlimit") : null;
const DESCRIPTORS_MAX = 512;

/** The executable, with few file descriptors. */
function limitedIn(dir: string): string {
  const limited = join(dir, "qdfs");
  writeFileSync(limited, `#!/bin/sh\nexec "${prlimit}" --nofile=${DESCRIPTORS_MAX} "${builtBinary()}" "$@"\n`, { mode: 0o755 });
  return limited;
}

/** Opens more connections than the server has descriptors, and says nothing. Resolves when it has ended most of them. */
async function crowd(address: string): Promise<Disposable> {
  const sockets = Array.from({ length: DESCRIPTORS_MAX + 100 }, () =>
    connect(parseAddress(address))
      .on("error", () => {})
      .resume(),
  );
  await until(() => sockets.filter(({ destroyed }) => !destroyed).length < DESCRIPTORS_MAX / 2, "most connections have ended");
  return { [Symbol.dispose]: () => void sockets.map((socket) => socket.destroy()) };
}

test.if(LONG && prlimit !== null)(
  "silent connections do not keep the descriptors of a server, and cost its clients nothing",
  async () => {
    using dir = scratch();
    await using cluster = await startCluster({
      binary: limitedIn(dir.path),
      superFlags: ["--secure"],
      quorum: "n=1,w=1,r=1",
      nodes: 1,
    });
    const node = cluster.node(0);
    const client = await connectClient({ addresses: [cluster.address], cacheDir: null });
    await using _client = { [Symbol.asyncDispose]: () => client.close() };
    await client.put("/before", bytesOf(300_000));
    using _http = await crowd(node.ready.http);
    expect(node.stderr()).toContain("closing unauthenticated connections");
    using _grpc = await crowd(node.ready.grpc);
    expect(readdirSync(`/proc/${node.pid}/fd`).length).toBeLessThan(DESCRIPTORS_MAX * 0.75);
    await client.put("/after", bytesOf(300_000));
    expect(await cluster.rows(["ls", "/"])).toMatchObject([{ path: "/after" }, { path: "/before" }]);
  },
);

test.if(LONG && prlimit !== null)("silent connections do not keep the descriptors of a gateway", async () => {
  using dir = scratch();
  await using cluster = await startCluster({ quorum: "n=1,w=1,r=1", nodes: 1 });
  cluster.binary = limitedIn(dir.path);
  await using gateway = await S3Gateway.start(cluster);
  const { endpoint } = gateway.ready;
  using _crowd = await crowd(new URL(endpoint).host);
  expect((await fetch(`${endpoint}/.healthz`)).status).toBe(200);
});
