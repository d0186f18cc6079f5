/** `qdfs doctor` on real processes: a node that is killed, one that hangs, one that flaps, and a disk that fills up. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";
import { FLAP_HOLD_MS } from "../../src/core/limits.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { bytesOf, putText, startCluster, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { onSmallDisk } from "../support/small-disk.ts";

interface Diagnosis {
  readonly healthy: boolean;
  readonly findings: readonly {
    readonly kind: string;
    readonly severity: string;
    readonly what: string;
    readonly count: number;
    readonly examples: readonly string[];
    readonly fix: readonly string[];
  }[];
  readonly nodes: readonly {
    readonly id: string;
    readonly state: string;
    readonly clockAheadMs: number | null;
    readonly clockErrorMs: number | null;
    readonly ifItDied: { readonly unreadable: number; readonly unwritable: number };
  }[];
  readonly files: { readonly checked: number; readonly all: boolean; readonly belowN: number } | null;
}

/** The output of `qdfs doctor --json`. The exit code must match it. */
async function examined(cluster: LocalCluster): Promise<Diagnosis & { readonly kinds: readonly string[] }> {
  const { exit, stdout, stderr } = await cluster.run(["doctor", "--json"]);
  const diagnosis: Diagnosis = JSON.parse(stdout.toString() || `{"error":${JSON.stringify(stderr)}}`);
  expect([exit, diagnosis.healthy]).toEqual(diagnosis.healthy ? [Exit.DONE, true] : [Exit.VIOLATION, false]);
  return { ...diagnosis, kinds: diagnosis.findings.filter(({ severity }) => severity !== "note").map(({ kind }) => kind) };
}

/** Waits for the first diagnosis that meets the condition. If there is none, the error shows the last one. */
async function diagnosed(
  cluster: LocalCluster,
  condition: (diagnosis: Awaited<ReturnType<typeof examined>>) => boolean,
): Promise<Awaited<ReturnType<typeof examined>>> {
  let last = "nothing";
  const look = async () => {
    const diagnosis = await examined(cluster);
    last = JSON.stringify(diagnosis.findings);
    return condition(diagnosis) && diagnosis;
  };
  return await until(look, "the expected diagnosis").catch((error: unknown) => {
    throw new Error(`the doctor still says ${last}`, { cause: error });
  });
}

// These tests mostly wait.
describe("qdfs doctor", () => {
  test.concurrent.if(LONG)("says what is wrong with nodes and how to fix it, and is satisfied after that was typed", async () => {
    await using cluster = await startCluster();
    for (const path of ["/a", "/b"]) await putText(cluster, path, "x");
    await cluster.ok(["put", "-", "/big"], { stdin: bytesOf(9 * 2 ** 20) });

    const whole = await diagnosed(cluster, ({ healthy }) => healthy);
    expect(whole.files).toEqual({ checked: 3, all: true, belowN: 0 });
    expect(whole.nodes.map(({ state }) => state)).toEqual(["up", "up", "up", "up"]);
    for (const { clockAheadMs, clockErrorMs } of whole.nodes)
      expect(Math.abs(clockAheadMs ?? Number.NaN)).toBeLessThanOrEqual((clockErrorMs ?? 0) + 1); // one machine, one clock

    // One node is killed.
    await cluster.node(2).stop("SIGKILL");
    const killed = await diagnosed(cluster, ({ kinds }) => kinds.includes("node-down"));
    expect(killed.kinds).toEqual(["below-n", "exposed", "node-down"]);
    expect(killed.findings[0]).toMatchObject({
      count: 1024,
      what: "some copies of 1,024 partitions (3 files) are unavailable: dn-3 does not answer",
    });
    expect(killed.nodes[1]).toMatchObject({ id: "dn-1", ifItDied: { unreadable: 1024, unwritable: 1024 } });
    const fix = killed.findings.find(({ kind }) => kind === "node-down")?.fix ?? [];
    const port = cluster.node(2).ready.grpc.split(":").at(-1);
    expect(fix[0]).toBe(
      `qdfs datanode --port ${port} --data ${cluster.node(2).ready.dataDir} --existing --supernode ${cluster.address}`,
    );
    expect(fix[1]).toStartWith("qdfs datanode --port 0 ");
    expect(fix[2]).toStartWith("qdfs remove --dead dn-3");
    const { stdout } = await cluster.run(["doctor"]);
    expect(stdout.toString()).toMatch(/dn-3 \(\S+:\/\S+\) does not answer/);

    // A second node hangs. Half of the cluster is gone, and the doctor still reports it.
    cluster.node(1).signal("SIGSTOP");
    const frozen = await examined(cluster);
    expect(frozen.findings[0]).toMatchObject({ kind: "unwritable", severity: "critical", count: 1024 });
    expect(frozen.kinds).toContain("unreadable");
    expect(frozen.findings.some(({ what }) => /^dn-2 \(.+\) does not answer/.test(what))).toBe(true);
    cluster.node(1).signal("SIGCONT");
    await cluster.node(2).start();
    await diagnosed(cluster, ({ healthy }) => healthy);

    // Without the SuperNode there is no list of files, but still a diagnosis.
    await cluster.supernode.stop("SIGKILL");
    const headless = await examined(cluster);
    expect(headless.kinds).toEqual(["supernode-down"]);
    expect(headless.files).toBeNull();
    await cluster.supernode.start();
    await diagnosed(cluster, ({ healthy }) => healthy);
  });

  test.concurrent.if(LONG)("a disk that fills up is reported before it is full, and with what cannot be written then", () =>
    onSmallDisk(256 * 2 ** 20, async (disk) => {
      await using cluster = await startCluster({ dataDirs: { 0: join(disk.path, "dn1") } });
      const filling = await diagnosed(cluster, ({ kinds }) => kinds.includes("disk-filling"));
      expect(filling.findings[0]).toMatchObject({ kind: "disk-filling", severity: "warning" });
      expect(filling.findings[0]?.what).toMatch(/^dn-1 has .* left$/);
      expect(filling.findings[0]?.fix[2]).toStartWith("qdfs purge / --dry-run");
      expect(filling.findings[0]?.fix[3]).toStartWith("qdfs datanode --port 0 --data DIR");
      disk.fill();
      const full = await diagnosed(cluster, ({ kinds }) => kinds.includes("disk-full"));
      expect(full.findings[0]).toMatchObject({ severity: "critical", what: "the disk of dn-1 is full: new data is refused" });
      expect((await cluster.waitFor(({ state }) => state === "degraded")).nodes[0]).toMatchObject({ id: "dn-1", leads: 0 });
      // With another node down, files that have copies on both cannot be written.
      await cluster.node(1).stop("SIGKILL");
      await cluster.waitFor(({ state }) => state === "unavailable");
      const { findings } = await diagnosed(cluster, ({ kinds }) => kinds.includes("unwritable"));
      expect(findings[0]?.what).toMatch(/^1,024 partitions .* cannot be written: .* have room \(dn-1 is full\)/);
      disk.empty();
      await diagnosed(cluster, ({ kinds }) => !kinds.includes("disk-full") && !kinds.includes("unwritable"));
    }),
  );

  // The simulator covers this, too (recipe `flap`).
  test.if(LONG)("a node that dies again and again is held back for a while, however it is restarted", async () => {
    await using cluster = await startCluster();
    await putText(cluster, "/a", "x");
    const node = async () => (await cluster.rows<{ flaps: number; leads: number; heldForMs: number }>(["nodes"]))[1];
    // A death counts only if the SuperNode has had a heartbeat of that process. On a busy machine, the hold may also end before
    // all answers are in. The node then dies once more, which doubles the hold.
    const { findings, metrics, held } = await until(async () => {
      await cluster.node(1).stop("SIGKILL");
      await cluster.node(1).start();
      if ((await node()).heldForMs === 0) return false;
      const { findings } = await examined(cluster);
      const metrics = await (await fetch(`http://${cluster.supernode.ready.http}/metrics`)).text();
      const held = await node();
      return held.heldForMs > 0 && { findings, metrics, held };
    }, "dn-2 is held back");
    expect(findings.find(({ kind }) => kind === "node-flapping")?.what).toContain(
      `) is flapping: it failed and returned ${held.flaps} times recently`,
    );
    expect(held).toMatchObject({ id: "dn-2", state: "up", leads: 0 });
    expect(held.flaps).toBeGreaterThanOrEqual(3);
    expect(held.heldForMs).toBeLessThanOrEqual(FLAP_HOLD_MS * 2 ** (held.flaps - 3));
    expect(metrics).toContain('qdfs_node_held{node="dn-2"} 1');
    await putText(cluster, "/a", "y"); // it still serves
    await diagnosed(cluster, ({ healthy }) => healthy);
    expect((await node()).heldForMs).toBe(0);
    // The hold ends by the clock, but the map changes only when the SuperNode next checks its nodes.
    await until(async () => (await node()).leads > 100, "dn-2 leads its partitions again");
  });
});
