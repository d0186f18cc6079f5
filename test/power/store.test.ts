/** The stores of the servers lose power at many moments. They keep what was acknowledged, and nothing is half written. */
import { expect, mock, spyOn, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import * as claims from "../../src/adapters/storage/claims/claim.ts";
import { type DataDir, openDataDir } from "../../src/adapters/storage/data-dir.ts";
import { DiskChunkFiles } from "../../src/adapters/storage/datanode/chunk-files.ts";
import { SqliteNodeStore } from "../../src/adapters/storage/datanode/node-store.ts";
import { DiskLatency } from "../../src/adapters/storage/files/disk-latency.ts";
import type { KeyFiles } from "../../src/adapters/storage/files/key-file.ts";
import { DIRECT_BYTES_MIN } from "../../src/adapters/storage/files/new-file.ts";
import { KEY_BYTES } from "../../src/adapters/storage/files/sealing-key.ts";
import { WAL_AGE_MS_MAX } from "../../src/adapters/storage/sqlite/sqlite.ts";
import { SqliteCatalogueStore } from "../../src/adapters/storage/supernode/catalogue-store.ts";
import { SqliteMapStore } from "../../src/adapters/storage/supernode/map-store.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { messageOf } from "../../src/core/base/errors.ts";
import type { ChunkRow } from "../../src/core/datanode-ports.ts";
import { LARGE_INLINE_BYTES_MAX } from "../../src/core/limits.ts";
import { acceptOf, ballotOf, writes } from "../adapters/conformance/node-writes.ts";
import { MAP } from "../adapters/conformance/sample-map.ts";
import { fileOf, queryOf } from "../adapters/conformance/super-store.ts";
import { LONG } from "../support/long.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { canLosePower, PowerDisks } from "./power-disks.ts";

const SEEDS = LONG ? [1, 2, 3, 4] : [1];
/** Every moment keeps and reads all that is stored. So time and memory grow with the square of this number. */
const COMMITS = LONG ? 150 : 30;
const MOMENTS_MIN = 15;
const FILES = 100;
/** This file has the largest row that a DataNode stores. */
const LARGE = "/large";
const LARGE_EVERY = 4;
/** The log is too old after this many commits. It is then copied into the database while commits go on. */
const COMMITS_PER_LOG = 7;
/** A low limit, so that the path index folds its rows often. */
const YOUNG_ROWS_MAX = 64;

const temporary = temporaryDirs();

/** What a store does, and what it must still hold after a power loss. */
interface Life {
  /** How likely a write, a rename or a flush is a moment of power loss. */
  readonly chance: number;
  /** Does its steps, and acknowledges them one by one. */
  readonly live: (data: string, acknowledge: (step: number) => void) => Promise<void>;
  /** @throws Error unless the store holds the steps up to `acknowledged` (-1: none), and at most the next one */
  readonly check: (data: string, acknowledged: number) => Promise<void> | void;
}

/**
 * Judges what a power loss would have left at each of many moments. @returns how many moments there were
 * @throws Error at the first moment that lost something
 */
async function losePower(disks: PowerDisks, seed: number, { chance, live, check }: Life): Promise<number> {
  const disk = disks.add("disk");
  return await disks.atManyMoments({
    disk: "disk",
    chance,
    seed,
    work: (note) => live(join(disk, "data"), (step) => note(String(step))),
    judge: async (path, note) => {
      // As on a local disk. Each of the many starts would wait for the former owner, and start a thread. cluster.test.ts does
      // that.
      using _ = spyOn(claims, "claimDirectory").mockReturnValue(() => undefined);
      try {
        await check(join(path, "data"), note === "" ? -1 : Number(note));
      } catch (error) {
        throw new Error(`seed ${seed}, power lost when step ${note || "none"} was the last acknowledged: ${messageOf(error)}`);
      }
    },
  });
}

function must(holds: boolean, what: string): asserts holds {
  if (!holds) throw new Error(what);
}

/** A DataNode's disk: commits of files of many sizes, overwritten and trimmed, and of chunks. `keyFiles`: it is encrypted. */
function nodeLife(seed: number, keyFiles?: KeyFiles): Life {
  const random = seededRandom(seed);
  const below = (limit: number) => Math.floor(random.unit() * limit);
  /** For each step, the counter of the last accept of each file. Step 0 is the admission to the cluster. */
  const files: Map<string, number>[] = [new Map()];
  const chunks: (readonly ChunkRow[])[] = [[]];
  let diskId = "";
  let counter = 0;

  const contentOf = (path: string, accept: number) =>
    new Uint8Array(path === LARGE ? LARGE_INLINE_BYTES_MAX : 200 + ((accept * 7919) % 12_000)).fill(accept % 251);
  const nowMs = (): number => (files.length * WAL_AGE_MS_MAX) / COMMITS_PER_LOG;
  const open = (dataDir: DataDir) =>
    SqliteNodeStore.open(dataDir.file("node.db"), dataDir.identity.diskId, { youngMax: YOUNG_ROWS_MAX, key: dataDir.key, nowMs });

  async function chunkOf(bulk: DiskChunkFiles): Promise<ChunkRow> {
    const body = Buffer.alloc((random.unit() < 0.25 ? DIRECT_BYTES_MIN : 1) + below(20_000), random.hex(64));
    const row = { chunk: `${random.hex(16)}-0`, owner: "/chunked", sizeBytes: body.length, checksum: checksumOf(body) };
    await bulk.write(row.chunk, once(body), row.checksum, body.length, false);
    return row;
  }

  async function live(data: string, acknowledge: (step: number) => void): Promise<void> {
    const dataDir = openDataDir(data, "datanode", random, keyFiles);
    const store = open(dataDir);
    const bulk = DiskChunkFiles.open(data, dataDir.key, undefined, () => store.flushMs);
    dataDir.joinCluster("c1", 1);
    diskId = dataDir.identity.diskId;
    acknowledge(0);
    for (let step = 1; step <= COMMITS; step++) {
      const now = new Map(files[step - 1]);
      const paths = new Set(Array.from({ length: 1 + below(random.unit() < 0.5 ? 2 : 40) }, () => `/f${below(FILES)}`));
      if (step % LARGE_EVERY === 0) paths.add(LARGE);
      const trims = [...now].filter(([path]) => !paths.has(path) && (path === LARGE || random.unit() < 0.05));
      for (const [path, accept] of trims) store.choose(path, ballotOf(accept));
      for (const path of paths) now.set(path, ++counter);
      files.push(now);
      const rows = await Promise.all(Array.from({ length: below(3) }, () => chunkOf(bulk)));
      chunks.push(rows);
      // These rows must become durable with the next commit (P70).
      const early = step % 2 === 0 ? rows : [];
      if (early.length > 0) await store.commit(writes({ chunks: early, skipsFlush: true }));
      await store.commit(
        writes({
          accepts: [...paths].map((path) => acceptOf(path, now.get(path) ?? 0, { content: contentOf(path, now.get(path) ?? 0) })),
          trims: trims.map(([path, accept]) => ({ path, ballot: ballotOf(accept), keep: [`op-${accept}`] })),
          chunks: rows.slice(early.length),
          ceiling: counter + 1000,
          cursors: [{ diskId: "peer", sequence: step }],
        }),
      );
      acknowledge(step);
      if (step % 17 === 0) store.maintain();
    }
    store.close();
    dataDir.close();
  }

  async function check(data: string, acknowledged: number): Promise<void> {
    const dataDir = openDataDir(data, "datanode", random, keyFiles);
    try {
      const store = open(dataDir);
      try {
        const bulk = DiskChunkFiles.open(data, dataDir.key);
        if (acknowledged >= 0)
          must(dataDir.identity.diskId === diskId && dataDir.identity.clusterId === "c1", "another identity");
        const last = store.cursor("peer");
        must(last === Math.max(0, acknowledged) || last === acknowledged + 1, `commit ${last} is the last there`);
        const expected = files[last] ?? new Map();
        must(store.usage().files === expected.size, `${store.usage().files} files, not ${expected.size}`);
        for (const [path, accept] of expected) {
          const found = store.current(path);
          must(
            found !== undefined && found.ballot.counter === accept,
            `${path} is of ${found?.ballot.counter}, not of ${accept}`,
          );
          must(found.content !== null && Buffer.compare(found.content, contentOf(path, accept)) === 0, `${path} has other bytes`);
        }
        for (const { chunk, checksum } of chunks.slice(0, last + 1).flat()) {
          must(store.rowsOfChunk(chunk)[0]?.checksum === checksum, `chunk ${chunk} has no row`);
          const bytes = await bulk.read(chunk);
          must(bytes !== undefined && checksumOf(bytes) === checksum, `chunk ${chunk} has ${bytes ? "other bytes" : "no file"}`);
        }
      } finally {
        store.close();
      }
    } finally {
      dataDir.close();
    }
  }

  return { chance: 0.009, live, check };
}

/** The same on a disk that seems slow. Chunks are then flushed in rounds, and commits on another thread. */
function slowNodeLife(seed: number): Life {
  const life = nodeLife(seed);
  const { observe } = DiskLatency.prototype;
  return {
    ...life,
    async live(data, acknowledge) {
      using _ = spyOn(DiskLatency.prototype, "observe").mockImplementation(function (this: DiskLatency) {
        observe.call(this, 10);
      });
      await life.live(data, acknowledge);
    },
  };
}

function newKeyFile(): KeyFiles {
  const current = join(temporary(), "key");
  writeFileSync(current, Buffer.alloc(KEY_BYTES, 5));
  return { current };
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

/** A SuperNode's disk: one map after another. */
function superNodeLife(seed: number): Life {
  const random = seededRandom(seed);
  const mapOf = (step: number) => ({ ...MAP, version: step, waitingFor: "x".repeat((step * 997) % 9_000) });
  return {
    chance: 0.02,
    async live(data, acknowledge) {
      const dataDir = openDataDir(data, "supernode", random);
      const store = new SqliteMapStore(dataDir.file("map.db"));
      await store.save(mapOf(0));
      dataDir.joinCluster("c1", 0);
      acknowledge(0);
      for (let step = 1; step <= 4 * COMMITS; step++) {
        await store.save(mapOf(step));
        acknowledge(step);
        if (step % 40 === 0) {
          store.backup();
          store.noteBackup(step);
        }
      }
      store.close();
      dataDir.close();
    },
    check(data, acknowledged) {
      const dataDir = openDataDir(data, "supernode", random);
      try {
        const store = new SqliteMapStore(dataDir.file("map.db"));
        try {
          const map = store.load();
          const last = map?.version ?? -1;
          must(last === acknowledged || last === acknowledged + 1, `map ${last} is the last there`);
          if (map !== undefined) expect(map).toEqual(mapOf(last));
          if (acknowledged >= 0) must(dataDir.identity.clusterId === "c1", "the directory is no member's");
        } finally {
          store.close();
        }
      } finally {
        dataDir.close();
      }
    },
  };
}

/** A SuperNode's catalogue. It can be built again, so it may forget steps. But it must show its state after some step. */
function catalogueLife(seed: number): Life {
  const random = seededRandom(seed);
  const versions: ReadonlyMap<string, number>[] = [new Map()];
  return {
    chance: 0.01,
    async live(data, acknowledge) {
      mkdirSync(data);
      const open = () => SqliteCatalogueStore.open(join(data, "catalogue.db"));
      let store = open();
      for (let step = 1; step <= 4 * COMMITS; step++) {
        const paths = new Set(
          Array.from({ length: 10 }, () => `/d${Math.floor(random.unit() * 5)}/f${Math.floor(random.unit() * FILES)}`),
        );
        versions.push(new Map([...(versions[step - 1] ?? []), ...[...paths].map((path) => [path, step] as const)]));
        if (step % 10 === 0) {
          store.close(); // this copies the log into the database
          store = open();
        }
        store.apply({ files: [...paths].map((path) => fileOf(path, step)), cursors: [{ diskId: "disk", sequence: step }] });
        acknowledge(step);
      }
      store.close();
    },
    check(data, acknowledged) {
      mkdirSync(data, { recursive: true });
      // A damaged catalogue is replaced with an empty one, which would pass the other checks.
      const onDamage = mock();
      const store = SqliteCatalogueStore.open(join(data, "catalogue.db"), undefined, onDamage);
      try {
        must(acknowledged < 0 || onDamage.mock.calls.length === 0, `the catalogue was damaged: ${onDamage.mock.calls}`);
        const through = store.cursor("disk");
        must(through <= Math.max(0, acknowledged) + 1, `step ${through} is there already`);
        const { entries } = store.list(queryOf({ recursive: true, limit: 10 * FILES }));
        expect(new Map(entries.map(({ path, version }) => [path, version]))).toEqual(new Map(versions[through]));
      } finally {
        store.close();
      }
    },
  };
}

for (const [what, life] of [
  ["a DataNode that loses power keeps what it acknowledged, and", (seed: number) => nodeLife(seed)],
  ...(LONG ? [["an encrypted DataNode that loses power", (seed: number) => nodeLife(seed, newKeyFile())] as const] : []),
  ...(LONG ? [["a DataNode with a slow disk that loses power", slowNodeLife] as const] : []),
  ["a SuperNode that loses power keeps what it acknowledged, and", superNodeLife],
  ...(LONG ? [["a catalogue that loses power", catalogueLife] as const] : []),
] as const) {
  test.skipIf(!canLosePower)(`${what} shows nothing half written`, async () => {
    for (const seed of SEEDS) {
      await using disks = new PowerDisks();
      expect(await losePower(disks, seed, life(seed))).toBeGreaterThan(MOMENTS_MIN);
    }
  });
}

const LOSSES = [
  [/node\.db-wal$/, /commit \d+ is the last there/, nodeLife],
  [/node\.db$/, /./, nodeLife],
  [/chunks\/.*-0/, /chunk .* has other bytes/, nodeLife],
  [/chunks\/..$/, /chunk .* has no file/, nodeLife],
  [/map\.db-wal$/, /lost its map|is the last there/, superNodeLife],
  [/catalogue\.db$/, /./, catalogueLife],
] as const;

// One is enough to see that the tests above would notice a missing flush. The others are long tests.
for (const [file, loss, life] of LONG ? LOSSES : LOSSES.slice(0, 1)) {
  test.skipIf(!canLosePower)(`the test detects a loss when flushes of ${file.source} do nothing`, async () => {
    const losses: string[] = [];
    for (const seed of [1, 2, 3, 4]) {
      await using disks = new PowerDisks();
      disks.flushes(file, "lies");
      const lived = life(seed);
      // A lost flush can also tear the database while it is created, which loses nothing that was acknowledged.
      const check: Life["check"] = (data, acknowledged) => (acknowledged < 0 ? undefined : lived.check(data, acknowledged));
      await losePower(disks, seed, { ...lived, check }).catch((error: unknown) => losses.push(messageOf(error)));
      if (losses.length > 0) break;
    }
    expect(losses).toEqual([expect.stringMatching(loss)]);
  });
}
