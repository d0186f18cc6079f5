/** `qdfs watch` on real processes, while clients write and everything is killed in turn. */

import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { builtBinary, fails, follow, putText, startCluster, startSmallCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { expectAllInOrder, SteadyWriters } from "../steady-writers.ts";

interface Line {
  readonly path?: string;
  readonly version?: number;
  readonly deleted?: boolean;
  readonly gap?: string;
  readonly position: string;
}

function startWatch(cluster: LocalCluster, args: readonly string[], take: (line: Line) => void) {
  return follow(cluster, ["watch", ...args], take);
}

test.if(LONG)("each acknowledged version is shown, and in order, whoever is killed", async () => {
  await using cluster = await startCluster({ superFlags: ["--keep-versions", "200"] });
  const shown = new Map<string, number[]>();
  const gaps: string[] = [];
  let position = "";
  const take = (line: Line): void => {
    if (line.gap !== undefined) gaps.push(line.gap);
    if (line.path !== undefined) shown.set(line.path, [...(shown.get(line.path) ?? []), line.version ?? 0]);
    position = line.position;
  };
  let watcher = startWatch(cluster, ["/w"], take);
  const restartWatcher = async () => {
    await watcher.kill();
    watcher = startWatch(cluster, ["/w", "--after", position], take);
  };
  await until(() => position !== "", "the first position");

  const writers = new SteadyWriters(cluster.address, ["/w/a", "/w/b/c", "/w/a", "/elsewhere"]);
  const isShown = (path: string) => writers.areAllIn(shown.get(path), path);
  const more = async (what: string) => {
    const before = writers.count("/w/a");
    await until(() => writers.count("/w/a") > before + 3, `versions ${what}`);
  };

  await more("at first");
  await cluster.node(1).stop("SIGKILL");
  await more("without dn-2");
  await restartWatcher();
  await cluster.supernode.stop("SIGKILL");
  await more("without a SuperNode");
  await cluster.supernode.start();
  await cluster.node(1).start();
  await more("with all servers");
  await watcher.kill();
  await more("while nobody watches");
  await cluster.node(0).stop("SIGKILL");
  watcher = startWatch(cluster, ["/w", "--after", position], take);
  await more("without dn-1");
  await writers.end();
  await until(() => isShown("/w/a") && isShown("/w/b/c"), "all versions");
  await watcher.kill();

  expect(gaps).toEqual([]);
  expect([...shown.keys()].sort()).toEqual(["/w/a", "/w/b/c"]);
  for (const versions of shown.values()) expectAllInOrder(versions);
});

test("a watcher can begin with everything that is kept, and is told what is not", async () => {
  await using cluster = await startSmallCluster({ superFlags: ["--keep-versions", "1"] });
  for (const text of ["1", "2", "3"]) await putText(cluster, "/a", text);
  await putText(cluster, "/b", "x");
  await cluster.ok(["rm", "/b"]);
  const lines: Line[] = [];
  const watcher = startWatch(cluster, ["--after", "start"], (line) => void lines.push(line));
  const seen = () =>
    lines.flatMap(({ path, version, deleted }) => (path ? [`${path}@${version}${deleted ? " deleted" : ""}`] : []));
  await until(() => seen().length >= 4, "what is kept");
  expect(seen()).toEqual(["/a@2", "/a@3", "/b@1", "/b@2 deleted"]);
  await watcher.kill();

  const after = lines.at(-1)?.position ?? "";
  for (const text of ["4", "5", "6", "7"]) await putText(cluster, "/a", text);
  lines.length = 0;
  const again = startWatch(cluster, ["--after", after], (line) => void lines.push(line));
  await until(() => seen().includes("/a@7"), "the newest version");
  await again.kill();
  expect(lines.filter(({ gap }) => gap !== undefined).map(({ gap }) => gap)).toEqual([
    "versions 4 to 5 of /a are not kept any more",
  ]);
  expect(seen()).toEqual(["/a@6", "/a@7"]);
});

test.if(LONG)("a watcher can be started before the servers, but not with an address that was never right", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  await putText(cluster, "/a", "x");
  for (const servers of [[cluster.supernode], [cluster.supernode, cluster.node(0)]]) {
    for (const server of servers) await server.stop("SIGKILL");
    const args = [builtBinary(), "watch", "/", "--after", "start"];
    const watcher = Bun.spawn(args, { env: cluster.env, stdout: "pipe", stderr: "pipe" });
    endWithThisProcess(watcher);
    const next = async (stream: ReadableStream<Uint8Array>) =>
      Buffer.from((await stream.getReader().read()).value ?? []).toString();
    expect(await next(watcher.stderr)).toStartWith("waiting: no ");
    for (const server of servers) await server.start();
    expect(await next(watcher.stdout)).toContain("/a@1");
    watcher.kill("SIGKILL");
    await watcher.exited;
  }
  await fails(cluster, Exit.UNAVAILABLE, ["watch", "--supernode", "127.0.0.1:1"]);
});
