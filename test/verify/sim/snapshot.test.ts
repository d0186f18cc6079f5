/**
 * All disks of a simulated cluster are saved under load, each at another moment, and put back later (P39). The recipes cannot
 * have this fault: it takes back acknowledged writes, so the history as a whole is not linearizable.
 */

import { beforeAll, expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { sleep } from "../../../src/core/base/concurrency/sleep.ts";
import { codeOf, messageOf } from "../../../src/core/base/errors.ts";
import { formatDiskRefusal } from "../../../src/core/cluster/map/lineage.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { readableHead } from "../../../src/core/wire/codec.ts";
import { permanentlyRemoved } from "../../../src/supernode/membership/membership.ts";
import { type DataHost, SimCluster } from "../../../src/verify/sim/cluster.ts";
import { contentOf, writerOf } from "../../../src/verify/sim/contents.ts";
import type { Disk } from "../../../src/verify/sim/disk.ts";
import { notAsWished, unneededShard } from "../../../src/verify/sim/invariants/stored-stripes.ts";
import { anyQuorum } from "../../../src/verify/sim/member-faults.ts";
import { Trace } from "../../../src/verify/sim/trace.ts";
import { writes } from "../../adapters/conformance/node-writes.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";

beforeAll(async () => warmUpChecksums(64));

const SEEDS = Array.from({ length: LONG ? 200 : 1 }, (_, i) => i + 1);
const INLINE = ["/d/a", "/d/b", "/d/c"];
const CHUNKED = "/d/chunked";
const PATHS = [...INLINE, CHUNKED];

class RestoredCluster {
  readonly runtime: FakeRuntime;
  readonly cluster: SimCluster;
  /** Processes that ended by themselves. */
  readonly ended: string[] = [];
  /** The last acknowledged version of each file. */
  readonly acknowledged = new Map<string, number>();
  /** The disks are saved within this time. It is either a few writes long, or long enough that disks record each other (P34). */
  readonly #savingMs: number;
  #isWriting = true;
  #clients = 0;

  /** With an erasure code, there are six DataNodes. */
  constructor(seed: number, isCoded = false) {
    this.runtime = new FakeRuntime(seed);
    this.#savingMs = seed % 2 === 0 && !isCoded ? 30 : 3_000;
    const unit = () => this.runtime.random.unit();
    const quorum = isCoded ? { n: 3, w: 2, r: 2 } : anyQuorum([unit(), unit(), unit(), unit()], 3, 4);
    const coding = isCoded ? { codes: [], isSetFirst: false, dropCopiesAfterMs: 0, speed: 20, isShort: true } : undefined;
    const sizes = { partitions: 8, inlineLimitBytes: 1024, chunkSizeBytes: 4096, keepVersions: 100, changingMax: 8 };
    const shape = {
      ...quorum,
      ...sizes,
      nodes: quorum.n + (isCoded ? 3 : Math.floor(3 * unit())),
      repairedBy: "both",
      coding,
    } as const;
    this.cluster = new SimCluster(this.runtime, shape, seed, new Trace(false, this.runtime.clock.monotonicMs), {
      durable: () => {},
      served: () => {},
      serves: () => {},
      joined: () => {},
      superNodeEnded: () => void this.ended.push("the SuperNode"),
      refused: ({ name }) => void this.ended.push(`${name} is refused`),
      fatal: (name, error) => void this.ended.push(`${name}: ${messageOf(error)}`),
    });
    this.cluster.startAll();
  }

  pause(msMax: number): Promise<void> {
    return sleep(this.runtime.timers, msMax * this.runtime.random.unit());
  }

  client(): Promise<Client> {
    this.#clients += 1;
    return new Promise((resolve, reject) => {
      this.cluster.startClient(`client-${this.#clients}`, (client) =>
        client ? resolve(client) : reject(new Error("no cluster")),
      );
    });
  }

  /**
   * Saves the SuperNode first, as P39 asks, and calls `meanwhile` before it saves the DataNodes, and `untilDone` before it stops
   * them. Returns the versions that were acknowledged before any disk was saved.
   */
  async saveAndPutBack(
    meanwhile = async (_: Client) => {},
    untilDone = (): unknown => undefined,
  ): Promise<ReadonlyMap<string, number>> {
    const { cluster } = this;
    const client = await this.client();
    for (const path of PATHS) await this.#put(client, path);
    const writers = PATHS.map(async (path) => {
      while (this.#isWriting) await Promise.all([this.#put(client, path), this.pause(this.#savingMs / 10)]);
    });
    await this.pause(20);
    const [safe, map] = [new Map(this.acknowledged), cluster.superHost.maps.map];
    await meanwhile(client);
    const saved = await Promise.all(cluster.dataHosts.map((host) => this.#save(host)));
    await this.pause(30);
    this.#isWriting = false;
    await Promise.all([...writers, untilDone()]);
    for (const host of [cluster.superHost, ...cluster.dataHosts, ...cluster.clientHosts]) cluster.kill(host, "kill");
    for (const [host, disk] of saved) host.disk = disk;
    cluster.superHost.maps.map = map;
    cluster.superHost.catalogue.clear();
    return safe;
  }

  /** The newest version that any disk has. */
  newestOf(path: string): number {
    const rows = this.cluster.dataHosts.flatMap(({ disk }) => disk.store.acceptedRow(path) ?? []);
    return Math.max(...rows.map(({ head }) => readableHead(head)?.current.version ?? 0));
  }

  async #put(client: Client, path: string): Promise<void> {
    const next = (this.acknowledged.get(path) ?? 0) + 1;
    const { version } = await client.put(path, contentOf(next, path === CHUNKED ? 9_000 : 100));
    this.acknowledged.set(path, version);
  }

  async #save(host: DataHost): Promise<[DataHost, Disk]> {
    await this.pause(this.#savingMs);
    while (host.disk.store.isFlushing) await this.pause(0.1);
    return [host, host.disk.copy()];
  }

  /** Resolves when it is ready. DataNodes that start earlier use their stored maps, and may refuse each other. */
  async startSuperNode(): Promise<void> {
    this.cluster.superHost.isRestored = true;
    this.cluster.startSuperNode();
    while ((await this.client().catch(() => undefined)) === undefined) await this.pause(100);
  }

  /** They come back in any order. Each is killed once more, while the files may still be settled. */
  async startDataNodes(): Promise<void> {
    const { cluster } = this;
    const comeBack = async (host: DataHost): Promise<void> => {
      await this.pause(2_000);
      cluster.startDataNode(host);
      await this.pause(3_000);
      cluster.kill(host, "kill");
      await this.pause(500);
      cluster.startDataNode(host);
    };
    await Promise.all(cluster.dataHosts.map(comeBack));
  }

  /** The versions that strong reads of a file return until `until` has resolved. Version n holds the n-th content. */
  async readAll(path: string, until: Promise<unknown>): Promise<ReadonlySet<number>> {
    const versions = new Set<number>();
    let isOver = false;
    void until.then(() => (isOver = true));
    const client = await this.client();
    while (!isOver) {
      await this.pause(300);
      try {
        const { version, bytes } = await client.read(path, { timeoutMs: 500 });
        expect(writerOf(bytes)).toBe(version.version);
        versions.add(version.version);
      } catch (error) {
        if (codeOf(error) === undefined || codeOf(error) === "NOT_FOUND") throw error;
      }
    }
    return versions;
  }
}

/** A head may be on a late disk, and its chunks on none. Then the doctor names the lost versions, and its advice helps. */
async function expectWholeOrReported(client: Client, safe: number): Promise<void> {
  for (;;) {
    const { version } = (await client.stat(CHUNKED)).version;
    expect(version).toBeGreaterThanOrEqual(safe);
    const lost = diagnose(await client.examine(PATHS.length)).find(({ kind }) => kind === "lost-chunks");
    if (lost === undefined) return expect(writerOf((await client.read(CHUNKED)).bytes)).toBe(version);
    expect(await codeFrom(client.read(CHUNKED))).toBe("CORRUPT");
    expect(lost.fix.slice(1)).not.toBeEmpty();
    for (const command of lost.fix.slice(1)) {
      const [, number, path] = /^qdfs rm --discard (\d+) (\S+) /.exec(command) ?? [];
      const named = { version: Number(number) };
      expect([path, named.version > safe]).toEqual([CHUNKED, true]);
      expect(await codeFrom(client.read(CHUNKED, named))).toBe("CORRUPT");
      const { operation } = (await client.stat(CHUNKED, named)).version;
      await client.removeVersion(CHUNKED, { ...named, random: operation.random });
    }
  }
}

test.each(SEEDS)("after a restore, all reads return the newest version that any disk has (seed %d)", async (seed) => {
  const restored = new RestoredCluster(seed);
  const run = async (): Promise<void> => {
    const safe = await restored.saveAndPutBack();
    const newest = INLINE.map((path) => restored.newestOf(path));
    await restored.startSuperNode();
    const calm = restored.startDataNodes().then(() => sleep(restored.runtime.timers, 10_000));
    const seen = await Promise.all(INLINE.map((path) => restored.readAll(path, calm)));
    const client = await restored.client();
    for (const path of PATHS) expect([path, await codeFrom(client.stat(path))]).toEqual([path, undefined]);
    const listed = new Map((await Array.fromAsync(client.list("/d"))).map(({ path, version }) => [path, version]));
    for (const [at, path] of INLINE.entries()) {
      const { version } = (await client.read(path)).version;
      expect({ path, seen: [...(seen[at] ?? [])], listed: listed.get(path) }).toEqual({ path, seen: [version], listed: version });
      expect(version).toBe(newest[at] ?? Number.NaN);
      expect(version).toBeGreaterThanOrEqual(safe.get(path) ?? Number.NaN);
      expect((await client.put(path, contentOf(0, 100))).version).toBe(version + 1);
    }
    await expectWholeOrReported(client, safe.get(CHUNKED) ?? Number.NaN);
    expect(restored.cluster.map.partitions.filter(({ sets }) => sets.length > 1)).toEqual([]);
  };
  await restored.runtime.until(run(), 300_000);
  expect(restored.ended).toEqual([]);
});

test.each(SEEDS.slice(0, 10))("a restore ends the refusals before it, but no others (seed %d)", async (seed) => {
  const restored = new RestoredCluster(2 * seed);
  const { cluster, runtime, ended } = restored;
  const wait = () => sleep(runtime.timers, 15_000);
  const refuse = async (host: DataHost, refused = formatDiskRefusal(cluster.map, host.disk.number, "older")) => {
    cluster.kill(host, "kill");
    host.disk = host.disk.copy();
    await host.disk.store.commit(writes({ refused }));
  };
  const refusedAtStart = async (...hosts: readonly DataHost[]): Promise<number> => {
    for (const host of hosts) cluster.startDataNode(host);
    await wait();
    return ended.splice(0).length;
  };
  const run = async (): Promise<void> => {
    await restored.saveAndPutBack();
    const [hosts, newest] = [cluster.dataHosts, restored.newestOf("/d/a")];
    for (const host of hosts) await refuse(host);
    expect(await refusedAtStart(...hosts)).toBe(hosts.length); // no SuperNode answers
    cluster.startSuperNode();
    expect(await refusedAtStart(...hosts)).toBe(hosts.length); // it has not restored the cluster
    const told = diagnose(await (await restored.client()).examine(0)).filter(({ kind }) => kind === "disk-refused");
    expect(told.map(({ fix }) => fix)).toEqual(hosts.map(() => [expect.stringContaining("--restored")]));
    cluster.kill(cluster.superHost, "kill");
    await restored.startSuperNode();
    const stale = hosts[0].disk.copy();
    expect(await refusedAtStart(...hosts)).toBe(0);
    expect((await (await restored.client()).read("/d/a")).version.version).toBe(newest);
    expect(hosts.flatMap(({ disk }) => disk.store.diskState.refused ?? [])).toEqual([]);

    cluster.kill(hosts[0], "kill");
    hosts[0].disk = stale;
    await refuse(hosts[1]);
    expect(await refusedAtStart(hosts[0], hosts[1])).toBe(2); // their DataNodes have served since the restore

    await refuse(hosts[2], permanentlyRemoved(hosts[2].disk.number).message);
    for (const host of [cluster.superHost, ...hosts]) cluster.kill(host, "kill");
    await restored.startSuperNode();
    expect([await refusedAtStart(hosts[1]), await refusedAtStart(hosts[2])]).toEqual([0, 1]);
  };
  await runtime.until(run(), 300_000);
});

/** Copies stay for as long as it takes to save all disks (P41). */
const CODE = { k: 4, m: 2, dropCopiesAfterMs: 3_000 };

test.each(LONG ? SEEDS.slice(0, 2) : [])(
  "a restore brings back coded files, also if the SuperNode was saved before the code was set (seed %d)",
  async (seed) => {
    const restored = new RestoredCluster(seed, true);
    const { cluster, runtime } = restored;
    const isSetLater = seed % 2 === 0;
    const setCode = async (client: Client): Promise<void> => {
      await client.setStorage(CODE);
      const hasOnlyStripes = ({ disk }: DataHost) => disk.store.stripesAfter("", 1_000).some(({ hasCopy }) => !hasCopy);
      while (!cluster.dataHosts.some(hasOnlyStripes)) await restored.pause(20);
    };
    const run = async (): Promise<void> => {
      const before = await restored.client();
      await before.put("/d/old", contentOf(7, 9_000));
      if (!isSetLater) await setCode(before);
      const safe = await restored.saveAndPutBack(isSetLater ? setCode : undefined);
      await restored.startSuperNode();
      await restored.startDataNodes();
      expect(restored.ended).toEqual([]);
      while ((notAsWished(cluster) ?? unneededShard(cluster)) !== undefined) await restored.pause(1_000);
      expect(cluster.map.storage?.k).toBe(isSetLater ? undefined : CODE.k);
      const client = await restored.client();
      expect(writerOf((await client.read("/d/old")).bytes)).toBe(7);
      const version = safe.get(CHUNKED) ?? Number.NaN;
      expect(writerOf((await client.read(CHUNKED, { version })).bytes)).toBe(version);
    };
    await runtime.until(run(), 120_000);
    expect(restored.ended).toEqual([]);
  },
);

test.each(SEEDS.slice(0, 20))(
  "with direct shards, a restore keeps all earlier files, and the doctor names each later one that is not whole (seed %d)",
  async (seed) => {
    const restored = new RestoredCluster(seed, true);
    const run = async (): Promise<void> => {
      const writer = await restored.client();
      await writer.setStorage({ k: seed % 2 === 0 ? 2 : 4, m: 2, directShards: true });
      await sleep(restored.runtime.timers, 3_000);
      await writer.refreshMap();
      const paths: string[] = [];
      const putNext = () => writer.put(`/e/${paths.length}`, contentOf(paths.push(`/e/${paths.length}`), 8_192));
      while (paths.length < 10) await putNext();
      const earlier = [...paths];
      const putLater = async (): Promise<void> => {
        while (paths.length < 40) await Promise.all([putNext(), restored.pause(100)]);
      };
      let later: Promise<void> | undefined;
      const safe = await restored.saveAndPutBack(
        async () => {
          later = putLater();
        },
        () => later,
      );
      await restored.startSuperNode();
      await restored.startDataNodes();
      await sleep(restored.runtime.timers, 10_000);
      const client = await restored.client();
      const lost = diagnose(await client.examine(100)).find(({ kind }) => kind === "lost-chunks");
      const broken = [];
      for (const [index, path] of paths.entries()) {
        const outcome = await client.read(path).then(({ bytes }) => writerOf(bytes), codeOf);
        if (earlier.includes(path)) expect([path, outcome]).toEqual([path, index + 1]);
        else if (outcome !== index + 1 && outcome !== "NOT_FOUND") broken.push(path);
      }
      const isChunkedBroken = (await codeFrom(client.read(CHUNKED))) !== undefined;
      if (isChunkedBroken) broken.push(CHUNKED);
      expect(broken.filter((path) => !lost?.examples.some((named) => named.startsWith(`${path}@`)))).toEqual([]);
      const version = safe.get(CHUNKED) ?? Number.NaN;
      expect(writerOf((await client.read(CHUNKED, { version })).bytes)).toBe(version);
    };
    await restored.runtime.until(run(), 600_000);
    expect(restored.ended).toEqual([]);
  },
);
