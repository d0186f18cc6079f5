/**
 * A DataNode's disk that exists twice, or goes back in time, is refused, and no strong read is ever stale (disk-copies.ts).
 *
 * QDFS_LONG=1 runs thirty variants from QDFS_SEED on. QDFS_VARIANT=N runs variant N alone, with the same mistake and the same
 * faults. The timing of the processes may differ.
 */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { cpSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { putText, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { SEED } from "../../support/seed.ts";
import { play, type Variant, variantOf } from "../disk-copies.ts";

useFewPartitions();

const { QDFS_VARIANT } = process.env;
const VARIANTS = 30;

/** disks.test.ts covers an older copy that is put back. */
const USUAL: Readonly<Record<string, Variant>> = {
  "a copy takes the place of a paused DataNode, which ends when it wakes": {
    ...{
      kind: "copied",
      node: 0,
      dies: "nobody",
      isSecure: false,
      original: "is paused",
      copyStarts: "at once",
      winnerRestarts: true,
    },
    wakes: { since: "serving", afterMs: 500 },
  },
  "the cluster recovers if the original serves while only a dead SuperNode knows of the copy": {
    ...{ kind: "copied", node: 1, dies: "the SuperNode", isSecure: true, original: "is killed", winnerRestarts: false },
    ...{ copyStarts: "when the original is down", wakes: { since: "fence", afterMs: 0 } },
  },
  "a DataNode that has moved waits for replicas that are away, until an operator vouches for it": {
    ...{ kind: "moved", node: 2, dies: "nobody", isSecure: false, signal: "SIGTERM", anotherDiesMs: 0 },
  },
  "the DataNodes of a secure cluster find out without a SuperNode that a disk was put back to an older state": {
    ...{ kind: "put back", node: 1, dies: "nobody", isSecure: true, ageMs: 500, isSuperNodeUp: false, hasPresent: true },
  },
};

function playSeed(seed: number): void {
  const variant = variantOf(seed);
  test(`variant ${seed}: ${JSON.stringify(variant)}`, async () => {
    try {
      await play(variant);
    } catch (error) {
      throw new Error(`again: QDFS_VARIANT=${seed} bun test --timeout 600000 test/e2e/disks/disk-copies.test.ts`, {
        cause: error,
      });
    }
  });
}

if (QDFS_VARIANT !== undefined) playSeed(Number(QDFS_VARIANT));
else {
  for (let at = 0; LONG && at < VARIANTS; at++) playSeed(SEED + at);
  for (const [name, variant] of Object.entries(USUAL)) test.if(LONG)(name, () => play(variant));
}

const ENDINGS = ["was stopped", "was killed", "has lost its marks"];

test.if(LONG).each(ENDINGS.flatMap((ending) => ["untouched", "settled"].map((file) => [ending, file])))(
  "an older disk is refused by a SuperNode that was away, however much it has written meanwhile (its peer %s, the file is %s)",
  async (ending, file) => {
    await using cluster = await startCluster();
    const [first, second, third] = [cluster.node(0), cluster.node(1), cluster.node(2)];
    const [disk, backup] = [join(cluster.dir, "dn1"), join(cluster.dir, "backup")];
    const forgetMarks = (directory: string) => {
      using database = new Database(join(cluster.dir, directory, "node.db"));
      database.run("DELETE FROM meta WHERE name = 'chosen'");
    };
    // If the third DataNode lacks the file, a read on the rolled-back side settles it, and so gives it the highest ballot.
    if (file === "settled") await third.stop();
    await cluster.ok(["put", "-", "/f", "--ack", file === "settled" ? "2" : "3"], { stdin: "one" });
    if (file === "untouched") await third.stop();
    first.signal("SIGSTOP");
    cpSync(disk, backup, { recursive: true });
    first.signal("SIGCONT");
    for (const text of ["two", "three"]) await putText(cluster, "/f", text);
    await cluster.ok(["ls", "/"]);
    await Promise.all([cluster.supernode.stop(), first.stop(), second.stop(ending === "was killed" ? "SIGKILL" : "SIGTERM")]);
    if (ending === "has lost its marks") forgetMarks("dn2");
    rmSync(disk, { recursive: true });
    renameSync(backup, disk);
    if (file === "settled") forgetMarks("dn1");

    // Nobody who knows better runs now.
    await Promise.all([first.start(), third.start()]);
    const others = Array.from({ length: 8 }, (_, index) => `/other-${index}`);
    for (const path of others) await cluster.ok(["put", "-", path, "--supernode", third.ready.grpc], { stdin: "x" });
    if (file === "settled") await cluster.ok(["cat", "/f", "--supernode", third.ready.grpc]);
    await cluster.supernode.start();
    await until(() => !first.running, "the older disk is refused");
    expect(first.stderr()).toContain("put back to an older copy");
    await second.start();

    // The history has forked. If a crash has lost the mark that "three" is chosen, the read needs both sides, which stay apart.
    // A settled file has the highest ballot, so the read may return it. But no repair may carry it to the other side.
    const read = await cluster.run(["cat", "/f"]);
    const mayFail = ending !== "was stopped" || file === "settled";
    if (mayFail && read.exit === Exit.UNAVAILABLE) expect(read.stderr).toContain("history has forked");
    else expect([read.exit, read.stdout.toString()], read.stderr).toEqual([0, file === "settled" ? "one" : "three"]);
    const { findings } = JSON.parse((await cluster.run(["doctor", "--json"])).stdout.toString());
    expect(findings.map(({ kind }) => kind)).toContain("forked");

    await Promise.all([cluster.supernode, second, third].map((server) => server.stop("SIGTERM")));
    await cluster.supernode.start("--restored");
    for (const node of cluster.nodes) await node.start();
    await cluster.waitFor(({ state, rebalance }) => state === "ok" && rebalance === null, 180_000);
    expect([await textOf(cluster, "/f@2"), await textOf(cluster, "/f")]).toEqual(["two", "three"]);
    for (const path of others) expect(await textOf(cluster, path)).toBe("x");
  },
);
