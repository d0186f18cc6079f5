/** An open cluster becomes secure, and open again, one server after the other (docs/operations/security.md). */
import { expect, test } from "bun:test";
import { ERRORS, Exit, isErrorCode } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import type { BenchResult } from "../../../src/verify/bench/result.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { builtBinary, bytesOf, fails, putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { OtherSuperNode } from "../other-supernode.ts";

useFewPartitions();

const as = (supernode: string) => ({ env: { QDFS_SUPERNODE: supernode } });

/** A client process that works until `end`, and then says what went wrong. `supernode`: an address or a token. */
class Load implements AsyncDisposable {
  readonly #process: Bun.Subprocess<"ignore", "pipe", "inherit">;

  constructor(cluster: LocalCluster, supernode: string) {
    const operations = ["--operations", "get=5,put=3,rm,create,replace,restore,ls", "--files", "20", "--size", "1KiB-200KiB"];
    const args = ["bench", ...operations, "--rate", "30", "--duration", "1h", "--check", "--json"];
    const env = { ...cluster.env, ...as(supernode).env };
    this.#process = Bun.spawn([builtBinary(), ...args], { env, stdin: "ignore", stdout: "pipe", stderr: "inherit" });
  }

  async end() {
    this.#process.kill("SIGINT");
    const { operations, check }: BenchResult = JSON.parse(await this.#process.stdout.text());
    expect(operations.put.count).toBeGreaterThan(0);
    const codes = Object.values(operations).flatMap(({ errorCodes }) => Object.keys(errorCodes));
    // While a server restarts on a busy machine, too few replicas may answer in time. Then the client may try again.
    const final = codes.filter((code) => !isErrorCode(code) || ERRORS[code].retry === "never");
    return { final, violations: check?.violations, verdict: check?.verdict };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#process.exited;
  }
}

const FINE = { final: [], violations: [], verdict: "ok" as const };

async function restart(cluster: LocalCluster, server: ServerProcess, ...flags: readonly string[]) {
  await server.stop("SIGTERM");
  const ready = await server.start(...flags);
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));
  return ready;
}

test.if(LONG)("no client notices when an open cluster becomes secure, and open again", async () => {
  await using cluster = await startCluster();
  const open = cluster.address;
  const large = bytesOf(9 * 2 ** 20);
  await cluster.ok(["put", "-", "/large"], { stdin: large });
  const isWhole = async (supernode: string) => (await cluster.ok(["cat", "/large"], as(supernode))).stdout.equals(large);

  await using before = new Load(cluster, open);
  const { admin = "", join = "" } = await restart(cluster, cluster.supernode, "--secure");
  const secure = ["security", "secure"];
  for (const node of cluster.nodes) {
    expect(await isWhole(admin)).toBe(true);
    expect((await fails(cluster, Exit.PRECONDITION, secure, as(admin))).stderr).toContain("would be locked out");
    await restart(cluster, node, "--supernode", join);
  }
  const { stderr } = await fails(cluster, Exit.PRECONDITION, secure, as(admin));
  expect(stderr).toContain("clients at 127.0.0.1 came without a token");
  await using between = new Load(cluster, admin);
  expect(await before.end()).toEqual(FINE);
  await cluster.ok([...secure, "--lock-out"], as(admin));
  expect((await fails(cluster, Exit.DENIED, ["cat", "/large"], as(open))).stderr).toContain("this cluster is secure. Log in");
  expect(await isWhole(admin)).toBe(true);

  await cluster.ok(["security", "mixed"], as(admin));
  await using after = new Load(cluster, open);
  expect(await between.end()).toEqual(FINE);
  await cluster.ok(["security", "open"], as(admin));
  for (const server of [cluster.supernode, ...cluster.nodes]) await restart(cluster, server);
  expect(await after.end()).toEqual(FINE);
  expect(await isWhole(open)).toBe(true);
});

test.if(LONG)("a SuperNode that is lost half-way is replaced, and the cluster becomes secure nevertheless", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/a", "kept");
  const { admin = "", join = "", recoveryKey = "" } = await restart(cluster, cluster.supernode, "--secure");
  const [first, ...others] = cluster.nodes;
  if (first === undefined) throw new Error("there are no DataNodes");
  await restart(cluster, first, "--supernode", join);
  await cluster.supernode.stop("SIGKILL");
  const flags = ["--recover-from", first.ready.grpc, "--recovery-key", recoveryKey];
  await using rebuilt = new OtherSuperNode(cluster, "rebuilt", ...flags);
  const { grpc } = await rebuilt.start();
  const there = (token: string) => token.replace(/@.*/, `@${grpc}`);
  for (const node of others) {
    await node.stop("SIGTERM");
    await node.start("--supernode", there(join));
  }
  await cluster.waitFor(({ nodes }) => nodes.every(({ state }) => state === "up"), undefined, as(there(admin)));
  await cluster.ok(["security", "secure", "--lock-out"], as(there(admin)));
  expect(await textOf(cluster, "/a", as(there(admin)))).toBe("kept");
});
