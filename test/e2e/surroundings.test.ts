/** Servers and commands on machines that are not as the manual expects them. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../src/base/errors.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { BINARY, bytesOf, PATIENCE_MS, scratch, startCluster, until } from "./harness.ts";

setDefaultTimeout(PATIENCE_MS);

test("a secure cluster starts in any order, on volumes that are not quite empty, and uses no proxy", async () => {
  let proxied = 0;
  const open = (socket: Bun.Socket): void => {
    proxied += 1;
    socket.end();
  };
  using proxy = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open, data: () => {} } });
  const names = ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY", "GRPC_PROXY"].flatMap((name) => [name, name.toLowerCase()]);
  const env = Object.fromEntries(names.map((name) => [name, `http://127.0.0.1:${proxy.port}`]));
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
    const { exit, stderr } = await runCommand(BINARY, args, { env: { HOME: dir.path, LD_LIBRARY_PATH: dir.path } });
    expect([exit, stderr]).toEqual([
      Exit.LOCAL,
      expect.stringMatching(/LOCAL_FILE: this system cannot load SQLite.*libstdc\+\+6/),
    ]);
  },
);
