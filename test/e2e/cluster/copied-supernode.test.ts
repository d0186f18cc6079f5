/**
 * The data directory of a SuperNode is copied and used twice, or replaced by an older copy. One SuperNode survives, and the other
 * one ends by itself. No client sees old data. QDFS_LONG=1 runs 24 variants, QDFS_VARIANT=N runs a single one.
 */
import { expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { formatToken, tokenIn } from "../../../src/core/access/token.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { OtherSuperNode } from "../other-supernode.ts";
import { RegisterLoad } from "../register-load.ts";

useFewPartitions();

const { QDFS_VARIANT } = process.env;
/** One with short pauses. */
const MANY = [57, ...Array.from({ length: 24 }, (_, at) => at + 1)];
const SEEDS = QDFS_VARIANT !== undefined ? [Number(QDFS_VARIANT)] : LONG ? MANY : [];
const ENDS_WITHIN_MS = 180_000;

test.each(SEEDS)("one of two SuperNodes with the same directory survives (QDFS_VARIANT=%d)", async (seed) => {
  const random = seededRandom(seed);
  const isPaused = random.unit() < 0.5; // otherwise it is killed
  const isNodeAway = random.unit() >= 0.5;
  const [copyAfterMs, backAfterMs] = [random.unit() * 3_000, random.unit() * 4_000];
  const isSecure = random.unit() < 0.3;

  await using cluster = await startCluster({ superFlags: isSecure ? ["--secure"] : [] });
  const token = tokenIn([cluster.address]);
  const entrance = (...addresses: readonly string[]) =>
    token === undefined ? addresses : [formatToken({ ...token, addresses })];
  await using load = await RegisterLoad.begin(entrance(...[cluster.supernode, ...cluster.nodes].map(({ ready }) => ready.grpc)));
  const { supernode: old } = cluster;
  if (isPaused) old.signal("SIGSTOP");
  else await old.stop();
  await using copy = new OtherSuperNode(cluster, "copy");
  cpSync(join(cluster.dir, "super"), copy.dir, { recursive: true });
  await Bun.sleep(copyAfterMs);
  const node = cluster.node(Math.floor(random.unit() * 3));
  if (isNodeAway) await node.stop();
  const started = copy.start();
  await Bun.sleep(backAfterMs);
  if (isNodeAway) await node.start();
  await started;

  // The old one comes back and finds that another one has taken its place.
  if (isPaused) old.signal("SIGCONT");
  else await old.start().catch(() => undefined);
  await until(() => !old.running, "the old SuperNode ends", ENDS_WITHIN_MS);
  expect(old.stderr()).toMatch(/this SuperNode is refused/);
  expect(copy.running).toBe(true);

  const at = { env: { QDFS_SUPERNODE: entrance(copy.ready.grpc).join(",") } };
  await cluster.waitFor(({ state }) => state === "ok", 180_000, at);
  await cluster.ok(["quorum", "set", "n=3,w=3,r=1"], at);
  await load.end();
  expect(load.wrong).toEqual([]);
  expect(load.writes).toBeGreaterThan(10);
});

test.if(LONG)(
  "a copy of all directories of a running cluster ends when it is started, and leaves the cluster alone",
  async () => {
    await using cluster = await startCluster();
    const { supernode, nodes, dir } = cluster;
    const copy = join(dir, "copy");
    for (const name of ["super", "dn1", "dn2", "dn3"]) cpSync(join(dir, name), join(copy, name), { recursive: true });
    const { exit, stderr } = await cluster.run(["up", "--data", copy, "--port", "0", "--no-s3"], { timeoutMs: 180_000 });
    expect([exit, stderr]).toEqual([Exit.DENIED, expect.stringContaining(`is still running at ${supernode.ready.grpc}`)]);
    await cluster.waitFor(({ state }) => state === "ok");
    expect([supernode, ...nodes].map(({ running }) => running)).toEqual([true, true, true, true]);
  },
);

test.if(LONG)("a SuperNode whose directory was restored to an older state is refused", async () => {
  await using cluster = await startCluster();
  const { supernode, dir } = cluster;
  cpSync(join(dir, "super"), join(dir, "before"), { recursive: true });
  await cluster.ok(["quorum", "set", "n=3,w=3,r=1"]);
  await supernode.stop();
  rmSync(join(dir, "super"), { recursive: true });
  cpSync(join(dir, "before"), join(dir, "super"), { recursive: true });
  expect(await supernode.start().catch(String)).toContain("older copy");
  // Without DataNodes it starts. `up` does not wait for it once they have refused it.
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  const { exit, stderr } = await cluster.run(["up", "--data", dir, "--port", "0", "--no-s3"], { timeoutMs: 180_000 });
  expect([exit, stderr]).toEqual([Exit.LOCAL, expect.stringMatching(/^qdfs: .*older copy/m)]);
});
