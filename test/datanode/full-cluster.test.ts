/** Every kind of write to a full cluster fails in the same way, and names the DataNodes that are full. */
import { beforeAll, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { MIB, QUORUM_TIMEOUT_MS } from "../../src/core/limits.ts";
import { S3Keys } from "../../src/frontends/iam/keys/s3-keys.ts";
import { MemoryCluster } from "./memory-cluster.ts";

beforeAll(() => warmUpChecksums(8));

test.each([[[1, 2, 3]], [[1, 3]]])("with the DataNodes %j full, nothing is written, and the error names them", async (full) => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  const [small, large] = [new Uint8Array(10), new Uint8Array(20_000).fill(1)];
  await cluster.until(client.put("/old", small));
  await cluster.until(client.put("/old", new Uint8Array(11)));
  for (const number of full) cluster.disk(number).files.bytesMax = 1;
  cluster.runtime.advance(5_000);
  const writes = [
    ...["/a", "/b", "/c", "/d", "/old"].map((path) => () => client.put(path, small)),
    () => client.put("/large", large),
    () => client.copy("/old", "/copy"),
    () => client.restore("/old", 1),
  ];
  const names = full.map((number) => `dn-${number}`);
  for (const write of writes) {
    const beganMs = cluster.runtime.clock.monotonicMs();
    const error = await cluster.until(write().catch((thrown) => thrown));
    expect([error.code, error.details?.full]).toEqual(["STORAGE_FULL", names]);
    expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(500);
    expect(error.message).toContain(`the disks of ${names.join(", ")} are full`);
  }
  expect(cluster.members.map(({ store }) => store.usage().files)).toEqual([1, 1, 1]);
  expect((await cluster.until(client.read("/old"))).bytes).toHaveLength(11);
  await cluster.until(client.remove("/old"));
  expect(cluster.fatal).toEqual([]);
});

/** Two disks refuse new data, but the map does not say so, as before the next heartbeat. The third replica accepts writes. */
async function justFilled() {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  await cluster.until(client.put("/file", new Uint8Array(10)));
  for (const number of [1, 3]) cluster.disk(number).files.bytesMax = 1;
  cluster.crashSuperNode();
  cluster.runtime.advance(5_000);
  return { cluster, client };
}

test("a resumable put fails with STORAGE_FULL if the disks have only just filled, and succeeds once there is room", async () => {
  const { cluster, client } = await justFilled();
  const large = new Uint8Array(20_000).fill(1);
  const put = () => client.put("/file", large, { resumeKey: "source" });
  const error = await cluster.until(put().catch((thrown) => thrown));
  expect([error.code, error.details.full]).toEqual(["STORAGE_FULL", ["dn-1", "dn-3"]]);

  for (const number of [1, 3]) cluster.disk(number).files.bytesMax = 2 ** 40;
  cluster.runtime.advance(5_000);
  expect((await cluster.until(client.read("/file"))).bytes).toHaveLength(10);
  expect(await cluster.until(put())).toMatchObject({ version: 2 });
  expect((await cluster.until(client.read("/file"))).bytes).toEqual(large);
});

test("the outcome stays unknown if one replica has accepted the file itself, and the others have no reserve", async () => {
  const { cluster, client } = await justFilled();
  const error = await cluster.until(client.put("/file", new Uint8Array(11)).catch((thrown) => thrown));
  expect(error.code).toBe("OUTCOME_UNKNOWN");
});

const RESERVE_CASES = [
  ["one of two disks is full", { n: 2, w: 2, r: 1, nodes: 2 }, [1], []],
  ["two of three disks are full", { n: 3, w: 2, r: 2 }, [1, 3], []],
  ["one of three disks is full and one is away", { n: 3, w: 2, r: 2 }, [1], [3]],
];

/** A cluster without a SuperNode, so that its map never says that a disk is full. */
async function withStaleMap(options, full, away) {
  const cluster = new MemoryCluster(options);
  const client = await cluster.client();
  const paths = Array.from({ length: 20 }, (_, index) => `/file-${index}`);
  for (const path of paths) await cluster.until(client.put(path, new Uint8Array(10)));
  cluster.crashSuperNode();
  for (const number of away) cluster.crash(number);
  const leaveFree = (mib) => {
    for (const number of full) cluster.disk(number).files.bytesMax = mib * MIB;
    cluster.runtime.advance(5_000);
  };
  const overwrite = async (path) => (await cluster.until(client.put(path, new Uint8Array(11)).catch((e) => e))).code ?? "stored";
  return { cluster, client, paths, leaveFree, overwrite };
}

test.each(RESERVE_CASES)(
  "if %s, a put that has begun is completed, and later ones are refused",
  async (_, options, full, away) => {
    const { cluster, client, paths, leaveFree, overwrite } = await withStaleMap(options, full, away);
    leaveFree(63);
    const outcomes = [];
    for (const path of paths) outcomes.push(await overwrite(path));
    expect(new Set(outcomes)).toEqual(new Set(["stored", "STORAGE_FULL"]));
    // Each coordinator uses the reserve at most once.
    expect(outcomes.filter((outcome) => outcome === "stored").length).toBeLessThanOrEqual(options.n);
    for (const [index, path] of paths.entries()) {
      expect((await cluster.until(client.read(path))).bytes).toHaveLength(outcomes[index] === "stored" ? 11 : 10);
      await cluster.until(client.remove(path));
    }
    leaveFree(1_000);
    for (const path of paths) expect(await overwrite(path)).toBe("stored");
    expect(cluster.fatal).toEqual([]);
  },
);

test.each(RESERVE_CASES)("if %s, only the first half of the reserve is used to settle a file", async (_, options, full, away) => {
  const { cluster, client, paths, leaveFree, overwrite } = await withStaleMap(options, full, away);
  leaveFree(31);
  expect(await overwrite(paths[0])).toBe("OUTCOME_UNKNOWN");
  leaveFree(33);
  await cluster.until(client.remove(paths[0]));
  expect((await cluster.until(client.read(paths[0]).catch((thrown) => thrown))).code).toBe("NOT_FOUND");
});

test("a put that reaches its quorum without a full disk leaves that disk's reserve alone", async () => {
  const { cluster, leaveFree, overwrite, paths } = await withStaleMap({ n: 3, w: 2, r: 2 }, [1], []);
  leaveFree(63);
  for (const path of paths) expect(await overwrite(`${path}-new`)).toBe("stored");
  expect(cluster.members.map(({ store }) => store.usage().files)).toEqual([20, 40, 40]);
});

test("a full replica that hangs does not delay small puts for which a quorum has room", async () => {
  const { cluster, leaveFree, overwrite, paths } = await withStaleMap({ n: 3, w: 2, r: 2 }, [1, 3], []);
  leaveFree(63);
  for (const path of paths) await overwrite(path);
  cluster.disk(3).files.bytesMax = 1_000 * MIB;
  cluster.runtime.advance(5_000);
  for (const peer of ["dn-2", "dn-3", "client"]) {
    cluster.network.setCut("dn-1", peer, true);
    cluster.network.setCut(peer, "dn-1", true);
  }
  // During these puts, the others learn that dn-1 does not answer.
  for (const path of paths) expect(await overwrite(path)).toBe("stored");
  const waitsMs = [];
  for (const path of paths) {
    const startMs = cluster.runtime.clock.monotonicMs();
    expect(await overwrite(path)).toBe("stored");
    waitsMs.push(cluster.runtime.clock.monotonicMs() - startMs);
  }
  expect(Math.max(...waitsMs)).toBeLessThan(QUORUM_TIMEOUT_MS / 3);
});

test("a small write succeeds right after the disks have been enlarged", async () => {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  for (const number of [1, 2, 3]) cluster.disk(number).files.bytesMax = 1;
  cluster.runtime.advance(5_000);
  for (const number of [1, 2, 3]) cluster.disk(number).files.bytesMax = 2 ** 40;
  expect(await cluster.until(client.put("/new", new Uint8Array(10)))).toMatchObject({ version: 1 });
});

test("an S3 key can be revoked while all disks are full", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, isOpen: true });
  const keys = new S3Keys(await cluster.client(), cluster.runtime);
  for (const name of ["kept", "leaked"]) await cluster.until(keys.create({ name, role: "writer", prefixes: ["/"], untilMs: 0 }));
  for (const number of [1, 2, 3]) cluster.disk(number).files.bytesMax = 1;
  cluster.runtime.advance(5_000);
  await cluster.until(keys.revoke("leaked"));
  const names = (await cluster.until(keys.list())).map(({ name }) => name);
  expect([names.includes("kept"), names.includes("leaked")]).toEqual([true, false]);
});
