/** The collectors delete nothing on the word of a damaged database, and still free what has been released (P66). */
import { expect, spyOn, test } from "bun:test";
import { once } from "../../../src/core/base/bytes.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import { Rounds } from "../../../src/datanode/coordinator/rounds.ts";
import { OwnerSearch } from "../../../src/datanode/garbage/chunks/owner-search.ts";
import { answerInstead, collectingCluster, HOUR_MS, MINUTE_MS, newChunk } from "./collecting-cluster.ts";

const THREE = { n: 3, w: 2, r: 2 };
const EVERYTHING = { trash: true, versions: true, uploads: true };

/** A cluster with the file /f, which has one chunk. */
async function start(shape = {}) {
  const world = await collectingCluster(shape);
  const { cluster, client, until, run, skip } = world;
  const bytes = newChunk();
  using propose = spyOn(Rounds.prototype, "propose");
  await until(client.put("/f", bytes));
  for (const rounds of propose.mock.contexts) rounds.heads.delete("/f"); // a cached head would cover for a damaged one
  cluster.runtime.advance(5_000);
  const { store, files } = cluster.disk(1);
  let orphanCount = 0;
  return {
    ...world,
    store,
    isIntact: async () => bytes.equals((await until(client.read("/f"))).bytes),
    /** Stores a chunk as repair does, for a file that does not exist. */
    addOrphan: () => {
      const upload = `${++orphanCount}`.padStart(16, "0");
      return until(cluster.member(1).node.chunks.putChunk(`${upload}-0`, `/gone${upload}`, once(bytes), checksumOf(bytes)));
    },
    damage: (part: string, node = 1, hidesFiles = false) =>
      spyOn(cluster.disk(node).store, "damage").mockReturnValue([{ part, why: "a bad sector", hidesFiles }]),
    purge: () => until(client.purge("/", EVERYTHING)),
    rounds: async () => {
      await run("chunk-collector");
      skip(HOUR_MS);
      await run("chunk-collector");
    },
    lowDisk: () => {
      files.bytesMax = 0;
      cluster.runtime.advance(3 * MINUTE_MS);
    },
  };
}

const FLIPS = {
  "a chunk's owner": async ({ store, until }) => {
    const [row] = store.chunksAfter("", 1);
    await until(store.commit({ accepts: [], trims: [], chunks: [{ ...row, owner: "/g" }], droppedChunks: [row] }));
  },
  "the index of paths": ({ store }) => {
    for (const method of ["register", "current"]) {
      const original = store[method].bind(store);
      store[method] = (path) => (path === "/f" ? undefined : original(path));
    }
  },
  "a head with a checksum": ({ store }) => store.rows.damageHead("/f"),
  "a head without a checksum": ({ store }) => {
    const row = store.rows.accepted("/f");
    const { upload } = headCodec.decode(row.head).current.extents[0];
    row.head = Buffer.from(row.head);
    row.head[row.head.lastIndexOf(upload)] ^= 1;
    expect(headCodec.decode(row.head).current.extents[0].upload).not.toBe(upload);
  },
};
const WAYS = ["rounds", "purge", "lowDisk"];

test.each(Object.keys(FLIPS).flatMap((where) => WAYS.map((way) => [where, way])))(
  "the only copy outlives a flipped bit in %s (%s)",
  async (where, way) => {
    const world = await start({ autoPurge: true });
    await FLIPS[where](world);
    await world[way]();
    expect([world.chunkFiles().length, world.cluster.fatal]).toEqual([1, []]);
    expect(world.store.chunksAfter("", 9).map(({ owner }) => owner)).toContain("/f");
  },
);

test.each(WAYS)("unreleased chunks stay under known damage, and go with one search after the repair (%s)", async (way) => {
  const world = await start({ autoPurge: true });
  for (let count = 0; count < 5; count += 1) await world.addOrphan();
  {
    using _ = world.damage("records");
    await world[way]();
    expect(world.chunkFiles()).toHaveLength(6);
  }
  using search = spyOn(OwnerSearch.prototype, "rowsFor");
  await world[way]();
  expect([world.chunkFiles().length, search.mock.calls.length, await world.isIntact()]).toEqual([1, 1, true]);
});

test("damage on another DataNode keeps unreleased chunks, and the purge says so", async () => {
  const { addOrphan, chunkFiles, damage, purge } = await start(THREE);
  await addOrphan();
  using _ = damage("records", 3);
  const result = await purge();
  expect([chunkFiles().length, result.failures]).toEqual([2, 1]);
  expect(JSON.stringify(result)).toContain("dn-3: the database is damaged");
});

test.each([
  [[3], 1],
  [[2, 3], 2],
])("a search needs a read quorum: without the answers of %j, %d chunks are left", async (silent, count) => {
  const { addOrphan, chunkFiles, purge } = await start(THREE);
  await addOrphan();
  using _ = answerInstead(({ scan }, node) => (scan?.naming && silent.includes(node) ? {} : undefined));
  await purge();
  expect(chunkFiles()).toHaveLength(count);
});

test("a chunk stays while another replica's head names it", async () => {
  const { cluster, chunkFiles, purge } = await start(THREE);
  // A release without checksums answers with whatever its disk has.
  for (const node of [1, 2]) {
    const row = cluster.disk(node).store.rows.accepted("/f");
    const head = headCodec.decode(row.head);
    const extents = [{ ...head.current.extents[0], upload: "f".repeat(16) }];
    row.head = headCodec.encode({ ...head, current: { ...head.current, extents } });
  }
  await purge();
  expect(chunkFiles()).toHaveLength(1);
});

test.each([
  ["records", 0],
  ["chunks", 4],
])(
  "with damaged %s, %d chunks of a purged file, an expired version, an aborted upload and a failed put stay",
  async (part, count) => {
    const { client, chunkFiles, damage, put, rounds, slowPut, store, until } = await start();
    await until(client.put("/old", newChunk()));
    const upload = await until(client.uploads.begin("/b/f", {}, ""));
    await until(client.uploads.put(upload, 1, newChunk(), { headers: () => ({}) }));
    slowPut("/failed");
    expect(chunkFiles()).toHaveLength(4);
    using _ = damage(part);
    await until(Promise.all([put("/old", 20), client.uploads.abort(upload), client.remove("/f")]));
    await until(client.purge("/f", { trash: true }));
    await rounds();
    expect([chunkFiles().length, store.chunksAfter("", 9).length]).toEqual([count, count]);
  },
);

test("a file without a row stays under known damage", async () => {
  const { addOrphan, chunkFiles, damage, run, skip, store, until } = await start();
  const { chunk } = await addOrphan();
  await until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: store.rowsOfChunk(chunk) }));
  {
    using _ = damage("paths");
    await run("stray-collector");
    skip(HOUR_MS);
    await run("stray-collector");
    expect(chunkFiles()).toHaveLength(2);
  }
  await run("stray-collector");
  expect(chunkFiles()).toHaveLength(1);
});

test.each(["lost", "renamed", "hidden with its chunk"])("shards stay if the only record of their stripe is %s", async (how) => {
  const { cluster, client, damage, run, skip, until } = await start({ nodes: 3 });
  const names = () => [1, 2, 3].flatMap((node) => cluster.disk(node).files.names());
  await until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  expect(cluster.runtime.advanceUntil(() => names().every(isShardName), 90_000)).toBe(true);
  const [replica] = cluster.map.partitions[0].sets[0].nodes;
  const { store } = cluster.disk(replica);
  const [row] = store.stripesAfter("", 1);
  store.stripesAfter = () => [];
  store.stripeOf = () => (how === "renamed" ? { ...row, stripe: { ...row.stripe, digest: "0".repeat(64) } } : undefined);
  using _ = how.startsWith("hidden") ? damage("chunks", replica) : undefined;
  if (how.startsWith("hidden")) store.rowsOfChunk = () => [];
  skip(HOUR_MS);
  await run("shard-collector");
  expect(names()).toHaveLength(3);
});

test("the shards of an abandoned stripe go, although the only recorded stripe has the same bytes", async () => {
  const { cluster, client, run, skip, until } = await start({ nodes: 3 });
  const names = () => [1, 2, 3].flatMap((node) => cluster.disk(node).files.names());
  await until(client.setStorage({ k: 2, m: 1, dropCopiesAfterMs: 0, acceptRisk: true }));
  expect(cluster.runtime.advanceUntil(() => names().every(isShardName), 90_000)).toBe(true);
  const needed = names();
  const bytes = await until(cluster.disk(1).files.read(needed[0]));
  const abandoned = needed[0].replace(/[0-9a-f]{32}/, "0".repeat(32));
  await until(cluster.member(1).node.stripes.shards.put(abandoned, once(bytes)));
  expect(names()).toContain(abandoned);
  skip(HOUR_MS);
  await run("shard-collector");
  expect(names()).toEqual(needed);
});

test("a drain does not leave behind the chunks that a damaged index hides", async () => {
  const { cluster, damage, isIntact, until } = await start({ nodes: 2 });
  const replicas = () => cluster.map.partitions[0].sets.flatMap(({ nodes }) => nodes);
  const [node] = replicas();
  {
    using _damage = damage("chunks", node);
    using _hidden = spyOn(cluster.disk(node).store, "chunksAfter").mockReturnValue([]);
    await until(cluster.superNode.leave({ node, step: LeaveStep.DRAIN, dryRun: false, acceptLoss: false }));
    cluster.runtime.advance(30_000);
    expect(replicas()).toContain(node);
  }
  expect(cluster.runtime.advanceUntil(() => !replicas().includes(node), 2 * MINUTE_MS)).toBe(true);
  expect(await isIntact()).toBe(true);
});

test.each([
  [{}, /`qdfs doctor` names the files, and the command that restores them$/],
  [THREE, /`qdfs doctor` says how to replace dn-1$/],
])("the alarm names the way out, and ends with the damage: %j", async (shape, way) => {
  const { cluster, client, damage, until } = await start(shape);
  const alarms = async () => {
    cluster.runtime.advance(5_000);
    return (await until(client.status())).raised.flatMap(({ alarm }) => (alarm.kind === "damaged-database" ? alarm.words : []));
  };
  {
    using _ = damage("records");
    expect(await alarms()).toEqual([expect.stringMatching(way)]);
  }
  expect(await alarms()).toEqual([]);
});

test.each([true, false])("the doctor's first step is that of the alarm. Records are lost: %p", async (hidesFiles) => {
  const { cluster, client, damage, until } = await start();
  using _ = damage("records", 1, hidesFiles);
  cluster.runtime.advance(5_000);
  const { examples, fix } = diagnose(await until(client.examine(0, 1))).find(({ kind }) => kind === "damaged-database");
  expect([examples[0].includes("qdfs salvage"), fix[0].startsWith("qdfs salvage")]).toEqual([hidesFiles, hidesFiles]);
});

test("a released chunk stays if the index hides the row of a copy", async () => {
  const { chunkFiles, client, cluster, purge, store, until } = await start();
  await until(client.copy("/f", "/g"));
  const [, row] = store.chunksAfter("", 2);
  await until(store.commit({ accepts: [], trims: [], chunks: [], droppedChunks: [row] }));
  store.mayHideOwner = () => true;
  const [{ version, operation }] = await until(client.versions("/f"));
  await until(client.removeVersion("/f", { version, random: operation.random }));
  await purge();
  cluster.runtime.advance(10 * MINUTE_MS);
  expect([chunkFiles().length, store.chunksAfter("", 9)]).toEqual([1, [row]]);
});
