/** Commands in a network namespace from which only forwarded ports lead to the cluster, as with `ssh -L`. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join, resolve } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { block } from "../../install/shell.ts";
import { builtBinary, makeTree, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { canRun, IN_NAMESPACES } from "../own-network.ts";

const TUNNEL_PORT = 17000;
const ROOT = resolve(import.meta.dir, "../../..");

describe.if(LONG && canRun).each(["open", "secure"])("through one forwarded port of a cluster that is %s", (kind) => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await startCluster({ superFlags: kind === "secure" ? ["--secure"] : [] });
  });
  afterAll(() => cluster?.stop());

  /** Runs a script in a new home directory. TUNNEL_PORT leads to `server`, and each of `more` is forwarded under its own port. */
  async function behindTunnel(script: string, server = cluster.supernode.ready.grpc, more: readonly string[] = []) {
    using home = scratch();
    const socket = join(home.path, "relay");
    await using relay = Bun.spawn([process.execPath, join(ROOT, "test/e2e/machines-relay.ts"), socket], { stdin: "pipe" });
    await relay.stdout.getReader().read();
    const forwards = [`${TUNNEL_PORT}:${server}`, ...more.map((address) => `${address.split(":")[1]}:${address}`)];
    const prelude = `ip link set lo up; qdfs() { "$QDFS" "$@"; }
      read < <("$BUN" "$ROOT/test/e2e/tunnel-entrance.ts" relay ${forwards.join(" ")})`;
    const QDFS_SUPERNODE = cluster.env.QDFS_SUPERNODE?.replace(/[^@]*$/, `127.0.0.1:${TUNNEL_PORT}`);
    const env = { PATH: process.env.PATH, HOME: home.path, ROOT, QDFS: builtBinary(), BUN: process.execPath, QDFS_SUPERNODE };
    await using shell = Bun.spawn([...IN_NAMESPACES, "bash", "-eo", "pipefail", "-c", `${prelude}\n${script}`], {
      cwd: home.path,
      env: withAdminPath(env),
      stderr: "pipe",
    });
    endWithThisProcess(shell);
    const [exit, stdout, stderr] = await Promise.all([shell.exited, shell.stdout.text(), shell.stderr.text()]);
    return { exit, stdout, stderr };
  }

  async function succeeds(script: string, server?: string): Promise<string> {
    const { exit, stdout, stderr } = await behindTunnel(script, server);
    expect(exit, stdout + stderr).toBe(Exit.DONE);
    return stdout;
  }

  const bench = async (flags: string): Promise<BenchResult> =>
    JSON.parse(await succeeds(`qdfs bench --grpc --json --files 20 ${flags}`));

  test("the direct path says which ports it misses, and names --grpc", async () => {
    const { grpc, http } = cluster.supernode.ready;
    const one = await behindTunnel("echo a | qdfs put - /a");
    expect(one.exit).toBe(Exit.UNAVAILABLE);
    expect(one.stderr).toMatch(/17000 answers, but its other port.*--grpc/s);
    expect(one.stderr).not.toContain("Is it running?");
    expect((await behindTunnel("echo a | qdfs put - /a", grpc, [http])).stderr).toMatch(/no DataNode does.*--grpc/s);
  });

  if (kind === "secure")
    test("login saves a token only if the cluster accepts it", async () => {
      await succeeds(`token=$QDFS_SUPERNODE; unset QDFS_SUPERNODE; qdfs login "$token"; qdfs ls --grpc`);
      const wrong = await behindTunnel(`qdfs login "\${QDFS_SUPERNODE:0:36}AAAAAAAA\${QDFS_SUPERNODE:44}"`);
      expect(wrong.stderr).toContain("ACCESS_DENIED");
    });

  test("all four mixes run", async () => {
    for (const mix of ["read-heavy", "write-heavy", "balanced", "state-query"]) {
      const result = await bench(`--mix ${mix} --count 60 --procs ${mix === "balanced" ? 2 : 1} --cleanup`);
      expect(result).toMatchObject({ mix, grpc: true, quorum: { n: 3, w: 2, r: 2 } });
      expect(Object.values(result.operations).reduce((sum, { count }) => sum + count, 0)).toBe(60);
      expect(Object.keys(result.perNode)).toEqual(["dn-1", "dn-2", "dn-3"]);
      const each = { "dn-1": 20, "dn-2": 20, "dn-3": 20 };
      if (mix === "state-query")
        expect(result.found).toMatchObject({ files: 20, perNode: each, heldPerNode: { "dn-1": expect.any(Number) } });
    }
  });

  test("the commands of the guide work", async () => {
    const secret = cluster.env.QDFS_SUPERNODE?.replace(/[^@]*$/, "");
    expect(await succeeds(block("docs/guides/library.md", "tunnel").replace("=", `=${secret}`))).toEndWith("\nhello\n");
  });

  test("a real tree goes in at the SuperNode, and comes back from a DataNode", async () => {
    using tree = scratch();
    makeTree(tree.path, 20);
    await succeeds(`cp -r "$ROOT/docs" "$ROOT/src/core" ${tree.path}; qdfs put --grpc -q -r ${tree.path} /tree`);
    await succeeds(`qdfs get --grpc -q -r /tree back; diff -r ${tree.path} back`, cluster.nodes[0]?.ready.grpc);
  });

  test("a file of 1 GiB goes in and comes back", async () => {
    await succeeds("head -c 1G /dev/urandom > big; qdfs put --grpc big /big; qdfs get --grpc /big back; cmp big back");
  });

  test("bench --check passes while a DataNode is killed", async () => {
    using dir = scratch();
    const [trace, stop] = [join(dir.path, "trace"), join(dir.path, "stop")];
    await Bun.write(trace, "");
    const lines = async (): Promise<string[]> => (await Bun.file(trace).text()).trim().split("\n");
    const running = behindTunnel(`"$QDFS" bench --grpc --json --check --trace --files 20 --duration 10m \\
        --operations get=5,put=3,rm,create,replace,ls > ${trace} &
      until [ -e ${stop} ]; do sleep 0.1; done; kill -INT $!; wait $!`);
    const succeeded = async (): Promise<number> => (await lines()).filter((line) => line.includes('"outcome":"ok"')).length;
    await until(async () => (await succeeded()) > 200, "the load runs");
    await cluster.nodes[1]?.stop("SIGKILL");
    const before = await succeeded();
    await until(async () => (await succeeded()) > before + 500, "the load goes on");
    await Bun.write(stop, "");
    const { exit, stderr } = await running;
    expect(exit, stderr).toBe(Exit.INTERRUPTED);
    expect(JSON.parse((await lines()).at(-1) ?? "").check).toMatchObject({ verdict: "ok" });
  });
});
