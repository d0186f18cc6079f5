/** Clients in Python and Go, generated from files.proto, against real servers. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { KIB } from "../../../src/core/limits.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { RecordedOperation } from "../../../src/verify/check/history.ts";
import { judge } from "../../../src/verify/check/judge.ts";
import { readLines, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { installClients } from "../s3/clients/install.ts";
import { endOf, PlainFiles, PROTO_DIRECTORY } from "./plain-files.ts";

const CLIENTS = join(import.meta.dir, "clients");
const SHARES_OF_READS = { "read-heavy": 0.9, "write-heavy": 0.1, balanced: 0.5 };
/** How many operations must succeed at each running server, before and after the kill. */
const OPERATIONS = 60;

function spawn(command: readonly string[]) {
  const child = Bun.spawn([...command], {
    env: { PYTHONPATH: PROTO_DIRECTORY },
    stdin: "pipe",
    stdout: "pipe",
    stderr: "inherit",
  });
  endWithThisProcess(child);
  return child;
}

test.if(LONG).each(["python", "go"])("the history of %s clients is linearizable while a server is killed", async (language) => {
  const bin = await installClients(CLIENTS, [language]);
  const program = language === "go" ? [join(bin, "files-load")] : [join(bin, "grpc-python"), join(CLIENTS, "load.py")];
  await using cluster = await startCluster({ nodes: 4 });
  const servers = [cluster.supernode, ...cluster.nodes];
  for (const [victim, [mix, reads]] of Object.entries(SHARES_OF_READS).entries()) {
    await using load = spawn([...program, `/${mix}`, String(reads), ...servers.map(({ ready }) => ready.grpc)]);
    const history: (RecordedOperation & { readonly server: number })[] = [];
    const recorded = readLines(load.stdout, (line) => history.push(JSON.parse(line)));
    const progress = (from: number) => {
      const doneAt = (at: number) =>
        history.slice(from).filter(({ server, outcome }) => server === at && outcome === "ok").length;
      const isEnough = () => servers.every(({ running }, at) => !running || doneAt(at) >= OPERATIONS);
      return until(() => load.exitCode !== null || isEnough(), `every server serves the ${mix} load`);
    };
    await progress(0);
    await servers[victim]?.stop("SIGKILL");
    await progress(history.length);
    await load.stdin.end();
    await recorded;
    expect(await load.exited).toBe(0);
    expect(judge(history, [])).toMatchObject({ verdict: "ok", violations: [], files: 8 });
    expect(history.some(({ server, outcome, refusal }) => server === victim && outcome !== "ok" && !refusal)).toBe(true);
    await servers[victim]?.start();
  }
});

test.if(LONG)("without a quorum, a put is refused, and a hung replica makes its outcome unknown", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  using files = new PlainFiles(cluster.supernode.ready.grpc);
  await files.call("Put", { path: "/a" });
  cluster.node(0).signal("SIGSTOP");
  expect(await endOf(files.call("Put", { path: "/a" }))).toBe("UNKNOWN unknown");
  await cluster.node(0).stop("SIGKILL");
  expect(await endOf(files.call("Get", { path: "/a" }))).toBe("UNAVAILABLE refused");
  expect(await endOf(files.call("Put", { path: "/a" }))).toBe("UNAVAILABLE refused");
});

test.if(LONG && process.platform === "linux")("streams that are larger than the memory budget stay within it", async () => {
  const budgetMib = 128;
  const bin = await installClients(CLIENTS);
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superFlags: ["--memory", `${budgetMib}MiB`] });
  const { grpc, pid } = cluster.supernode.ready;
  let peakMib = 0;
  for (const [files, mib] of [
    ["1", "300"],
    ["10", "20"],
  ] as const) {
    await using load = spawn([join(bin, "grpc-python"), join(CLIENTS, "streams.py"), grpc, files, mib]);
    await until(() => {
      peakMib = Math.max(peakMib, Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "latin1"))?.[1]) / KIB);
      return load.exitCode !== null;
    }, "the files have been streamed");
    expect(load.exitCode).toBe(0);
  }
  expect(peakMib).toBeLessThan(budgetMib);
});
