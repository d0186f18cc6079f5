/**
 * The quorum of a running cluster changes under a checked load, while the SuperNode dies and DataNodes join. An adaptive quorum
 * changes by itself.
 */
import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import type { ClusterStatus, LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, fails, follow, putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const MOVED_MS = 300_000;

interface QuorumRow {
  readonly n: number;
  readonly w: number;
  readonly r: number;
  readonly inForce: boolean;
  readonly since: string | null;
}

interface BenchRow {
  readonly check: { readonly verdict: string; readonly operationsChecked: number };
}

async function quorumOf(cluster: LocalCluster): Promise<QuorumRow | undefined> {
  return (await cluster.rows<QuorumRow>(["quorum", "show"]))[0];
}

/** A load of this duration whose history is checked. */
function judgedLoad(cluster: LocalCluster, seconds: number) {
  const flags = ["--mix", "balanced", "--clients", "4", "--rate", "150", "--files", "40", "--size", "1KiB", "--check"];
  return cluster.rows<BenchRow>(["bench", ...flags, "--duration", `${seconds}s`], { timeoutMs: 200_000 });
}

test.if(LONG)("a quorum is changed and changed back under a checked load, while the SuperNode dies", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/before", "kept");
  const load = judgedLoad(cluster, 15);

  const refused = await fails(cluster, Exit.UNAVAILABLE, ["quorum", "set", "n=5,w=3,r=3"]);
  expect(refused.stderr).toContain("n = 5 replicas need 5 DataNodes, and the cluster has 3: 2 more must join first");
  await cluster.waitFor(({ nodes }) => nodes.every(({ files }) => files > 0)); // the counts come with the heartbeats
  const [dry] = await cluster.rows<{ partitions: number; files: number }>(["quorum", "set", "read-optimized", "--dry-run"]);
  expect(dry?.partitions).toBe(1024);
  expect(dry?.files).toBeGreaterThan(0);
  expect(await quorumOf(cluster)).toMatchObject({ n: 3, w: 2, r: 2, inForce: true });

  await cluster.ok(["quorum", "set", "read-optimized", "--no-wait"]);
  await cluster.waitFor(({ rebalance }) => rebalance !== null && rebalance.moving > 0);
  await cluster.supernode.stop("SIGKILL");
  expect(await textOf(cluster, "/before")).toBe("kept");
  await cluster.supernode.start();
  await cluster.ok(["quorum", "set", "read-optimized"], { timeoutMs: MOVED_MS }); // the quorum is set already, so this only waits
  expect(await quorumOf(cluster)).toMatchObject({ n: 3, w: 3, r: 1, inForce: true });

  await cluster.ok(["quorum", "set", "n=3,w=2,r=2"], { timeoutMs: MOVED_MS });
  expect(await quorumOf(cluster)).toMatchObject({ n: 3, w: 2, r: 2, inForce: true });
  const setAdaptive = async () => (await cluster.ok(["quorum", "set", "adaptive"], { timeoutMs: MOVED_MS })).stdout.toString();
  expect(await setAdaptive()).toContain("is in force after");
  expect(await setAdaptive()).toContain("is already in force");
  expect((await load)[0]?.check.verdict).toBe("ok");
});

test.if(LONG)(
  "a quorum is replaced under a checked load before it is in force, and goes from three copies to five and back",
  async () => {
    await using cluster = await startCluster();
    await putText(cluster, "/before", "kept");
    await cluster.ok(["put", "-", "/large"], { stdin: bytesOf(9 * 1024 * 1024, 3) });
    const load = judgedLoad(cluster, 60);

    await cluster.ok(["quorum", "set", "n=3,w=2,r=3", "--no-wait"]);
    await cluster.ok(["quorum", "set", "write-optimized"], { timeoutMs: MOVED_MS });
    expect(await quorumOf(cluster)).toMatchObject({ n: 3, w: 1, r: 3, inForce: true });

    for (const node of [cluster.addNode(), cluster.addNode()]) await node.start();
    await cluster.ok(["quorum", "set", "n=5,w=3,r=3"], { timeoutMs: MOVED_MS });
    expect(await quorumOf(cluster)).toMatchObject({ n: 5, w: 3, r: 3, inForce: true });
    const [bench] = await load;
    expect(bench?.check.verdict).toBe("ok");
    expect(bench?.check.operationsChecked).toBeGreaterThan(1_000);

    // Now two of five DataNodes may die, because every file and every chunk has three copies left.
    await cluster.waitFor(({ state, rebalance }) => state === "ok" && rebalance === null, MOVED_MS);
    for (const dead of [0, 1]) await cluster.node(dead).stop("SIGKILL");
    expect(await textOf(cluster, "/before")).toBe("kept");
    expect((await cluster.ok(["cat", "/large"])).stdout.equals(bytesOf(9 * 1024 * 1024, 3))).toBe(true);
    for (const dead of [0, 1]) await cluster.node(dead).start();
    await cluster.waitFor(({ state }) => state === "ok");
    await cluster.ok(["quorum", "set", "n=3,w=2,r=2"], { timeoutMs: MOVED_MS });
    expect(await textOf(cluster, "/before")).toBe("kept");
  },
);

test.if(LONG)("an adaptive quorum follows a load that turns from 95 % reads to 95 % writes", async () => {
  await using cluster = await startCluster({
    quorum: "adaptive",
    superFlags: ["--adaptive-calm", "3s", "--adaptive-dwell", "5s", "-v"],
  });
  /** Sends gets and puts at these rates until the quorum has this W and R. */
  const loadUntil = async (rates: { get: number; put: number }, w: number, r: number): Promise<ClusterStatus> => {
    const shape = ["--clients", "2", "--files", "50", "--size", "1KiB", "--duration", "10m"];
    const loads = Object.entries(rates).map(([only, rate]) =>
      follow(cluster, ["bench", "--only", only, "--rate", String(rate), ...shape], () => {}),
    );
    try {
      return await cluster.waitFor(({ quorum, rebalance }) => quorum.w === w && quorum.r === r && rebalance === null, MOVED_MS);
    } finally {
      await Promise.all(loads.map(({ kill }) => kill()));
    }
  };
  const moved = await loadUntil({ get: 285, put: 15 }, 3, 1);
  expect(moved.quorum).toMatchObject({ name: "adaptive", inForce: true });
  expect(Date.parse(String(moved.quorum.since))).toBeGreaterThan(0);
  const back = await loadUntil({ get: 15, put: 285 }, 2, 2);
  expect(Date.parse(String(back.quorum.since))).toBeGreaterThan(Date.parse(String(moved.quorum.since)));
  expect(cluster.supernode.stderr().match(/the quorum has changed/g)?.length ?? 0).toBeGreaterThanOrEqual(2);
});
