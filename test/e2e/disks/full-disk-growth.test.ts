/**
 * A new DataNode's disk fills up while partitions are copied to it. This is reported, nothing is lost, and copying resumes once
 * there is room.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { treeOf } from "../../../src/tools/file-trees.ts";
import type { ClusterStatus, LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, makeTree, putText, scratch, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { keepWorking, rebalanced } from "../growth.ts";

const DISK_BYTES = 1024 ** 3;
const LARGE_BYTES = 6 * 1024 * 1024;
const LARGE_FILES = 12;
const MOVED_MS = 300_000;

interface Finding {
  readonly kind: string;
  readonly severity: string;
  readonly what: string;
}

async function findingsOf(cluster: LocalCluster): Promise<readonly Finding[]> {
  const { stdout } = await cluster.run(["doctor", "--json", "--limit", "0"]);
  const { findings }: { findings: readonly Finding[] } = JSON.parse(stdout.toString());
  return findings;
}

/** What the rebalance is waiting for, as text. */
const waitsFor = ({ rebalance }: ClusterStatus): string => rebalance?.waitsFor.join("\n") ?? "";

test.if(LONG)("a disk that fills up during a rebalance delays that, but not the files, and is reported", () =>
  onSmallDisk(DISK_BYTES, async (room) => {
    await using cluster = await startCluster({ dataDirs: { 3: join(room.path, "dn4") } });
    using files = scratch();
    const tree = join(files.path, "in");
    makeTree(tree, 150);
    for (let index = 0; index < LARGE_FILES; index += 1)
      writeFileSync(join(tree, `large${index}`), bytesOf(LARGE_BYTES, index + 1));
    await cluster.ok(["put", "-r", tree, "/t"]);
    const work = keepWorking(cluster);

    await cluster.addNode().start(); // dn-4
    await cluster.waitFor((status) => (status.rebalance?.moving ?? 0) > 0 && partitionsOf(status, "dn-4") > 100, MOVED_MS);
    room.fill();
    const stuck = await cluster.waitFor((status) => waitsFor(status).includes("dn-4 has no room"), MOVED_MS);
    expect(partitionsOf(stuck, "dn-4")).toBeLessThan(900);
    expect(stuck.alarms.join("\n")).toMatch(/dn-4: .*full/);
    expect(await findingsOf(cluster)).toContainEqual(
      expect.objectContaining({
        kind: "disk-full",
        severity: "critical",
        what: "the disk of dn-4 is full: new data is refused",
      }),
    );
    await putText(cluster, "/while-full", "taken");
    expect(await textOf(cluster, "/while-full")).toBe("taken");
    await cluster.ok(["get", "-r", "/t", join(files.path, "while")]);
    expect(await treeOf(join(files.path, "while"))).toEqual(await treeOf(tree));

    room.empty();
    await cluster.waitFor(rebalanced("dn-4"), MOVED_MS);
    expect(await work.stop()).toBeGreaterThan(0);
    await cluster.waitFor(({ alarms }) => !alarms.some((words) => words.includes("full")), MOVED_MS);

    // dn-4 has complete copies, too: whichever other node is dead, every file is there.
    for (const dead of [0, 1, 2]) {
      await cluster.node(dead).stop("SIGKILL");
      const out = join(files.path, `out${dead}`);
      await cluster.ok(["get", "-r", "/t", out]);
      expect(await treeOf(out)).toEqual(await treeOf(tree));
      expect(await textOf(cluster, "/while-full")).toBe("taken");
      await cluster.node(dead).start();
      await cluster.waitFor(({ state }) => state === "ok");
    }
  }),
);

function partitionsOf({ nodes }: ClusterStatus, node: string): number {
  return nodes.find(({ id }) => id === node)?.partitions ?? 0;
}
