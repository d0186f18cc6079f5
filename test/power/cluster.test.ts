/**
 * Real clusters lose power under load: one server, several, or all at once. No acknowledged put is lost, and no read goes back.
 */

import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import { type Client, connect } from "../../src/client/connect.ts";
import { codeOf, messageOf } from "../../src/core/base/errors.ts";
import { planProtection } from "../../src/core/cluster/capacity/protection.ts";
import { MIB } from "../../src/core/limits.ts";
import { LeaveStep } from "../../src/core/wire/generated/messages.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import type { ServerProcess } from "../../src/tools/server-process.ts";
import { drive } from "../../src/verify/bench/drive.ts";
import { codedContents } from "../../src/verify/chaos/contents.ts";
import { badCopies, compareAll, whole } from "../../src/verify/chaos/final.ts";
import { Judge } from "../../src/verify/chaos/judge.ts";
import { RecodingSchedule, STRIPES_SPEED } from "../../src/verify/chaos/recoding.ts";
import { Workload } from "../../src/verify/chaos/workload.ts";
import { useFewPartitions, WITH_FEW_PARTITIONS } from "../support/few-partitions.ts";
import { bytesOf, scratch, startCluster, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { whenReachable } from "../support/patience.ts";
import { canLosePower, dropClaim, PowerDisks } from "./power-disks.ts";

const SUPERNODE = "super";
const NODES = ["dn1", "dn2", "dn3"];
const DIRECTORY = "/power";
const LOAD = { clients: 8, inFlight: 1, durationMs: Number.POSITIVE_INFINITY, ratePerSec: null };
/** The load waits for slow servers, but soon gives up on dead ones. So outages leave some of its outcomes unknown. */
const LOAD_RETRY_MS = 1_000;
/** The checks wait this long for a cluster that gets little CPU time. */
const RECOVERY_MS = 120_000;
/** While servers start, each client of the load pauses this long between its operations. */
const PAUSE_MS = 400;
/** Puts that are acknowledged before each outage. */
const PUTS_BETWEEN = 20;

const runtime = realRuntime("quiet");

useFewPartitions();

/** A cluster in which each server has its own disk that can lose power. */
async function startOn(disks: PowerDisks, nodes: readonly string[], options = {}): Promise<LocalCluster> {
  const [superDataDir, ...dataDirs] = [SUPERNODE, ...nodes].map((disk) => join(disks.add(disk), "data"));
  return await startCluster({ nodes: nodes.length, dataDirs, superDataDir, ...options });
}

function serverOn(cluster: LocalCluster, disk: string): ServerProcess {
  return disk === SUPERNODE ? cluster.supernode : cluster.node(Number(disk.slice(2)) - 1);
}

/** Unless they `keepClaims`, the servers can start again at once. */
async function cutPower(
  disks: PowerDisks,
  cluster: LocalCluster,
  struck: readonly string[],
  seed: number | null,
  keepClaims = false,
): Promise<void> {
  await Promise.all(struck.map((disk) => serverOn(cluster, disk).stop("SIGKILL")));
  for (const disk of struck) {
    const path = disks.losePower(disk, seed);
    if (!keepClaims) dropClaim(join(path, "data"));
  }
}

/** Which servers lose power, one outage after another. */
function outages(seed: number, nodes = NODES): readonly (readonly string[])[] {
  const all = [SUPERNODE, ...nodes];
  if (!LONG) return [all];
  const first = [["dn2"], ["dn1", "dn3"], all];
  const random = seededRandom(seed);
  return [...first, ...Array.from({ length: 40 }, () => all.filter(() => random.unit() < 0.5))];
}

function clientOf(servers: readonly ServerProcess[], limits: { timeoutMs?: number; retryTimeoutMs: number }): Promise<Client> {
  const addresses = servers.map(({ ready }) => ready.grpc);
  return whenReachable(() => connect({ addresses, cacheDir: null, runtime, ...limits }));
}

async function withClient<Result>(servers: readonly ServerProcess[], work: (client: Client) => Promise<Result>): Promise<Result> {
  const client = await clientOf(servers, { timeoutMs: RECOVERY_MS, retryTimeoutMs: RECOVERY_MS });
  try {
    return await work(client);
  } finally {
    await client.close();
  }
}

interface Extras {
  readonly outages?: number;
  /** After this many outages, the first ones, the servers wait for their claims, and so count as down. Default: 1. */
  readonly longOutages?: number;
  readonly nodes?: string[];
  readonly medium?: ReturnType<typeof codedContents>;
  readonly beforeOutage?: (index: number) => Promise<void>;
}

/** Puts and gets go on during the outages. @returns what was wrong afterwards */
async function loseUnderLoad(disks: PowerDisks, cluster: LocalCluster, client: Client, extras: Extras = {}) {
  const { medium, beforeOutage, longOutages = 1 } = extras;
  await using cleanup = new AsyncDisposableStack();
  const hasty = cleanup.adopt(await clientOf(cluster.nodes, { retryTimeoutMs: LOAD_RETRY_MS }), (one) => one.close());
  // The judge reads through the first client.
  const clients = [client, ...Array.from({ length: LOAD.clients }, () => hasty)];
  const workload = new Workload({ clients, runtime, directory: DIRECTORY, medium, keep: () => {}, failed: () => {} });
  const judge = new Judge(client, workload, runtime);
  let stopped = false;
  let areStarting = false;
  const load = drive(LOAD, { ...runtime, stopped: () => stopped }, async (number) => {
    if (areStarting) await Bun.sleep(PAUSE_MS);
    return await workload.operation(number);
  });
  try {
    for (const [index, struck] of outages(1, extras.nodes).slice(0, extras.outages).entries()) {
      const puts = () => workload.counts.result().put?.ok ?? 0;
      const enough = puts() + PUTS_BETWEEN;
      await until(() => puts() >= enough, "puts go on");
      await beforeOutage?.(index);
      await cutPower(disks, cluster, struck, index % 2 === 0 ? null : index, index < longOutages);
      areStarting = true;
      await Promise.all(struck.map((disk) => serverOn(cluster, disk).start()));
      areStarting = false;
    }
  } finally {
    stopped = true;
    await load;
  }
  workload.finish();
  const wrong = await whole(client, runtime, RECOVERY_MS);
  if (wrong !== undefined) judge.blame(wrong);
  await judge.run(
    () => true,
    () => true,
  );
  for (const difference of [...workload.bugs, ...(await compareAll(client, runtime, DIRECTORY, judge.fates))])
    judge.blame(difference);
  const { verdict, violations, operationsChecked, operationsOpen } = judge.result();
  const { put, get } = workload.counts.result();
  const judged = `${operationsChecked} operations judged, ${operationsOpen} of them unknown`;
  process.stderr.write(`power loss: ${put?.ok} puts, ${get?.ok} gets, ${judged}: ${verdict}\n`);
  return verdict === "unknown" ? ["the history could not be judged"] : violations;
}

test.skipIf(!canLosePower)("power loss of servers under load loses no acknowledged put", async () => {
  await using disks = new PowerDisks();
  await using cluster = await startOn(disks, NODES);
  expect(await withClient(cluster.nodes, (client) => loseUnderLoad(disks, cluster, client, { longOutages: 3 }))).toEqual([]);
});

/** The number of chunk files in a data directory, whether they are flushed or not. */
function chunksIn(dataDir: string): number {
  return readdirSync(join(dataDir, "chunks"), { recursive: true, encoding: "utf8" }).filter((name) => /^..\//.test(name)).length;
}

/**
 * Rebuilds one of two copies, with two outages on the way and one at the end. The other old disk never returns from that one, so
 * no repair can hide a loss. It is replaced, too, because a read may have to settle its file with a write quorum.
 * @returns what was wrong afterwards
 */
async function lostInRebuild(disks: PowerDisks): Promise<readonly string[]> {
  const files = Array.from({ length: 80 }, (_, n) => ({ path: `/${n}`, bytes: bytesOf(n % 4 === 0 ? 100 : 400_000, n + 1) }));
  const [superDataDir, ...dataDirs] = [SUPERNODE, ...NODES].map((disk) => join(disks.add(disk), "data"));
  // With the usual number of partitions, the outages meet some that have moved, some that move, and some that wait.
  await using cluster = await startCluster({ nodes: 2, quorum: "n=2,w=2,r=1", dataDirs, superDataDir, env: {} });
  await using cleanup = new AsyncDisposableStack();
  const client = await connect({ addresses: [cluster.address], cacheDir: null, runtime });
  cleanup.defer(() => client.close());
  const replace = async (node: number, ...flags: readonly string[]): Promise<void> => {
    await cluster.waitFor(({ nodes }) => nodes.every(({ id, state }) => state === (id === `dn-${node}` ? "down" : "up")));
    await cluster.addNode(...flags).start();
    await client.leave({ node, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: false });
  };
  const interrupt = async (struck: readonly string[], seed: number | null): Promise<void> => {
    const before = chunksIn(dataDirs[2]);
    await until(() => chunksIn(dataDirs[2]) >= before + 3, "the rebuild goes on");
    await cutPower(disks, cluster, struck, seed);
    expect(chunksIn(dataDirs[2])).toBeLessThan(chunksIn(dataDirs[1]));
    await Promise.all(struck.map((disk) => serverOn(cluster, disk).start()));
  };
  const rebuilt = () => cluster.waitFor(({ rebalance, nodes }) => rebalance === null && nodes.length === 2);

  for (const { path, bytes } of files) await client.put(path, bytes);
  await cutPower(disks, cluster, ["dn1"], null);
  await replace(1, "--rebalance-rate", "8MiB"); // slow enough for the outages to fall into the rebuild
  await interrupt(["dn3"], 1);
  await interrupt([SUPERNODE, "dn2", "dn3"], null);
  await rebuilt();
  await cutPower(disks, cluster, ["dn2", "dn3"], null);
  await cluster.node(2).start();
  await replace(2);
  await rebuilt();
  const faults = files.map(({ path, bytes }) =>
    client.read(path).then(
      (read) => (Buffer.from(read.bytes).equals(bytes) ? [] : [`${path} has other bytes`]),
      (error) => [`${path}: ${codeOf(error)}: ${messageOf(error)}`],
    ),
  );
  return (await Promise.all(faults)).flat();
}

test.skipIf(!canLosePower || !LONG)("a disk that loses power during its rebuild has every file afterwards", async () => {
  await using disks = new PowerDisks();
  expect(await lostInRebuild(disks)).toEqual([]);
});

test.skipIf(!canLosePower || !LONG)("the test of a rebuild fails when flushes of the new chunks do nothing", async () => {
  await using disks = new PowerDisks();
  disks.flushes(/dn3.*chunks\/.*-0/, "lies");
  expect(await lostInRebuild(disks)).toContainEqual(expect.stringContaining("CORRUPT"));
});

const CODE = { k: 2, m: 1 };

/** Waits for the first sign of work on stripes, so that the power fails while it is under way. */
async function shardsChange(client: Client): Promise<void> {
  const shardBytes = async () => (await client.status().catch(() => undefined))?.storage?.shardBytes ?? 0;
  const before = await shardBytes();
  await until(async () => (await shardBytes()) !== before, "shards come or go");
}

test.skipIf(!canLosePower || !LONG).each(["plain", "encrypted"])(
  "power loss with an erasure code, and while it changes, loses no acknowledged put on %s disks",
  async (kind) => {
    using keys = scratch();
    writeFileSync(join(keys.path, "key"), randomBytes(32), { mode: 0o600 });
    const encrypted = kind === "encrypted" ? { QDFS_ENCRYPT: "1", QDFS_KEY_FILE: join(keys.path, "key") } : {};
    const env = { QDFS_STRIPES_SPEED: `${STRIPES_SPEED}`, ...WITH_FEW_PARTITIONS, ...encrypted };
    await using disks = new PowerDisks();
    await using cluster = await startOn(disks, NODES, { env });
    await withClient(cluster.nodes, async (client) => {
      expect((await client.status()).nodes.map(({ node }) => node.encrypted ?? false)).toEqual(NODES.map(() => kind !== "plain"));
      const background = { ...CODE, directShards: false };
      const recoding = new RecodingSchedule(background, { client, runtime, say: () => {} });
      await recoding.begin();
      // The third outage strikes all servers on the way to copies, and the fourth on the way back.
      const beforeOutage = async (index: number): Promise<void> => {
        const code = index === 2 ? { k: 0, m: 0 } : background;
        const isSet = async () => recoding.change(code).then(() => recoding.result().changes === index - 1);
        if (index === 2 || index === 3) await until(isSet, "the storage is set");
        await shardsChange(client);
      };
      expect(await loseUnderLoad(disks, cluster, client, { outages: 6, medium: codedContents(CODE, 0.2), beforeOutage })).toEqual(
        [],
      );
      expect(await recoding.settle(RECOVERY_MS)).toBeUndefined();
      expect(recoding.result().shardBytes).toBeGreaterThan(0);
      expect(await badCopies(client, runtime, RECOVERY_MS)).toEqual([]);
    });
  },
);

/**
 * Resolves with what was wrong after four outages during puts of which two in five are written as shards. The cluster has the
 * quorum of a new store with this code.
 */
async function loseUnderDirectPuts(disks: PowerDisks, k: number, m: number): Promise<readonly string[]> {
  const nodes = Array.from({ length: k + m }, (_, index) => `dn${index + 1}`);
  const { n, w, r } = planProtection(
    nodes.map(() => ({})),
    { failures: m },
  ).quorum;
  await using cluster = await startOn(disks, nodes, { quorum: `n=${n},w=${w},r=${r}` });
  await cluster.ok(["storage", "set", `${k}+${m}`, "--accept-risk", "--until-done"]);
  return await withClient(cluster.nodes, async (client) => {
    const medium = { sizesBytes: [(k * MIB) / 2, (k * MIB) / 2 + 1], share: 0.4 };
    const wrong = await loseUnderLoad(disks, cluster, client, { outages: 4, medium, nodes });
    if (wrong.length > 0) return wrong;
    // Copies stay for an hour, so only writers can have stored a chunk without them.
    await until(async () => ((await client.status()).storage?.codedBytes ?? 0) > 0, "chunks were written as shards");
    return await badCopies(client, runtime, RECOVERY_MS);
  });
}

for (const k of [2, 3, 4])
  test.skipIf(!canLosePower || !LONG)(
    `power loss with the default layout of ${k + 2} disks loses no acknowledged put`,
    async () => {
      await using disks = new PowerDisks();
      expect(await loseUnderDirectPuts(disks, k, 2)).toEqual([]);
    },
  );

test.skipIf(!canLosePower || !LONG)("the test of direct shards fails when flushes of the shards do nothing", async () => {
  await using disks = new PowerDisks();
  disks.flushes(/chunks\/.*-0-/, "lies");
  // Either a get or a DataNode notices the lost shards first.
  expect((await loseUnderDirectPuts(disks, 2, 1)).join("\n")).toMatch(/CORRUPT|shard \S+ is not repaired yet/);
});

test.skipIf(!canLosePower || !LONG)("the test of power loss fails when flushes of the DataNodes do nothing", async () => {
  await using disks = new PowerDisks();
  disks.flushes(/node\.db-wal$/, "lies");
  await using cluster = await startOn(disks, NODES);
  const violations = withClient(cluster.nodes, (client) => loseUnderLoad(disks, cluster, client));
  const found = await violations.then((lines) => lines.join("\n"), messageOf);
  // The cluster may see that a disk went back in time, and refuse it. If it does not, puts are missing.
  expect(found).toMatch(/DISK_REFUSED|was acknowledged but is not in the history/);
});

/** Waits until the server has ended by itself. Resolves with what it wrote to stderr. */
async function ended(server: ServerProcess): Promise<string> {
  await until(() => !server.running, `a ${server.role} whose flush failed ends`);
  return server.stderr();
}

/** Flushes of the DataNode on disk dn1. For each: a name, the files, and the size of a put that needs it. */
const FLUSHES = [
  ["the log of node.db", /dn1.*node\.db-wal$/, 100],
  ["the bytes of a chunk", /dn1.*chunks\/.*-0/, 400_000],
  ["the name of a chunk", /dn1.*chunks\/..$/, 400_000],
] as const;

test.skipIf(!canLosePower || !LONG)("a server whose flush fails ends before it acknowledges anything", async () => {
  await using disks = new PowerDisks();
  await using cluster = await startOn(disks, ["dn1"], { quorum: "n=1,w=1,r=1" });
  const node = cluster.node(0);
  for (const [path, flush, sizeBytes] of FLUSHES) {
    const [before, after] = [bytesOf(sizeBytes, 1), bytesOf(sizeBytes, 2)];
    let acknowledged = false;
    await withClient([node], async (client) => {
      await client.put(`/${path}`, before);
      disks.flushes(flush, "fails");
      const put = client.put(`/${path}`, after).then(() => {
        acknowledged = true;
      });
      put.catch(() => undefined); // it fails when its client closes, if not before
      expect(await ended(node)).toContain("disk error");
    });
    expect(acknowledged).toBe(false);
    disks.flushes(flush, "works");
    // The page cache still holds bytes that never reached the disk. If a read shows them, they must not be lost later.
    await node.start();
    const read = () => withClient([node], async (client) => Buffer.from((await client.read(`/${path}`)).bytes));
    const shown = await read();
    expect(shown.equals(before) || shown.equals(after)).toBe(true);
    await cutPower(disks, cluster, ["dn1"], null);
    await node.start();
    expect(shown.equals(await read())).toBe(true);
  }

  disks.flushes(/super.*map\.db-wal$/, "fails");
  const joining = cluster.addNode().start();
  joining.catch(() => undefined); // awaited below
  expect(await ended(cluster.supernode)).toContain("disk error");
  disks.flushes(/super.*map\.db-wal$/, "works");
  await cutPower(disks, cluster, [SUPERNODE], null);
  await cluster.supernode.start();
  await joining;
});
