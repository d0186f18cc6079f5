/** Fabricates the disk of a DataNode that has been in use for a long time, by large commits to the real node store. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chunkPath, DiskChunkFiles } from "../../../src/adapters/storage/datanode/chunk-files.ts";
import { SqliteNodeStore } from "../../../src/adapters/storage/datanode/node-store.ts";
import { checksumOf } from "../../../src/core/base/checksum.ts";
import type { ChunkId, Path } from "../../../src/core/base/ids.ts";
import { DAY_MS } from "../../../src/core/base/units.ts";
import type { AcceptWrite, ChunkRow, NodeWrites } from "../../../src/core/datanode-ports.ts";
import { CEILING_STEP, CHUNK_BYTES_DEFAULT } from "../../../src/core/limits.ts";
import { headCodec } from "../../../src/core/wire/codec.ts";
import { chunkId } from "../../../src/core/wire/extents.ts";
import { type Extent, Kind, type Version } from "../../../src/core/wire/generated/messages.ts";

export const BUCKET = "aged";
/** Each part of a version is one chunk of this size. */
export const PART_BYTES = 64;
/** The time at which a benchmark begins. The versions were written two and three days earlier. */
export const NOW_MS: number = Date.UTC(2026, 0, 10, 1);
export const NO_WRITES: NodeWrites = { accepts: [], trims: [], chunks: [], droppedChunks: [] };
const CHUNKS_PER_COMMIT = 50_000;
/** So many rounds of housekeeping move the last commits into the path index, as they would in a quiet minute. */
const IDLE_ROUNDS = 120;

/**
 * What has happened to a key since its first version. An overwritten or deleted key still has that version. An orphaned key was
 * overwritten, too, but retention has dropped its first version, whose chunks are still there.
 */
export type Fate = "unchanged" | "overwritten" | "deleted" | "orphaned";

export interface Shape {
  readonly keys: number;
  readonly parts: number;
  /** The keys have these fates in turn. Each position in this list has its own directory. */
  readonly fates: readonly Fate[];
  /** Without files, the chunks have only their rows in the index. */
  readonly hasFiles: boolean;
}

export const STORES = ["dumps", "many", "churn"] as const;
export type StoreName = (typeof STORES)[number];

/** `scale` multiplies the parts of the dumps, and the keys of the other stores. A store with files has fewer keys. */
export function shapeOf(store: StoreName, scale: number, hasFiles: boolean): Shape {
  const scaled = (count: number): number => Math.ceil(count * scale);
  const changed: Fate[] = ["overwritten", "deleted", "orphaned"];
  switch (store) {
    case "dumps":
      return { keys: hasFiles ? 3 : 100, parts: scaled(10_000), fates: [...changed, ...Array(22).fill("overwritten")], hasFiles };
    case "many":
      return {
        keys: scaled(hasFiles ? 60_000 : 2_000_000),
        parts: 1,
        fates: [...changed, ...Array(97).fill("unchanged")],
        hasFiles,
      };
    case "churn":
      return { keys: scaled(hasFiles ? 20_000 : 200_000), parts: 1, fates: [...changed, "deleted"], hasFiles };
  }
}

/** The number of keys whose position in `fates` passes the test. */
export function countKeys({ keys, fates }: Shape, test: (fate: Fate, position: number) => boolean): number {
  return fates.reduce((sum, fate, at) => sum + (test(fate, at) ? Math.ceil((keys - at) / fates.length) : 0), 0);
}

/** How many versions with content a store has of each kind. */
export type Census = Readonly<Record<"current" | "old" | "trashed" | "orphaned" | "all", number>>;

export function censusOf(shape: Shape): Census {
  const count = (wanted: Fate): number => countKeys(shape, (fate) => fate === wanted);
  const [old, trashed, orphaned] = [count("overwritten"), count("deleted"), count("orphaned")];
  return { current: shape.keys - trashed, old, trashed, orphaned, all: shape.keys + old + orphaned };
}

export function pathOf({ fates }: Shape, key: number): Path {
  return `/${BUCKET}/${key % fates.length}/object-${String(key).padStart(9, "0")}`;
}

export function contentOf(chunk: ChunkId): Buffer<ArrayBuffer> {
  return Buffer.alloc(PART_BYTES, chunk);
}

/** All fabricated databases carry the same disk ID, so that a copy of one can serve as another replica. */
export function openStore(directory: string): SqliteNodeStore {
  mkdirSync(directory, { recursive: true });
  return SqliteNodeStore.open(join(directory, "node.db"), "fabricated");
}

export async function fabricate(directory: string, shape: Shape): Promise<void> {
  const store = openStore(directory);
  DiskChunkFiles.open(directory);
  for (let key = 0; key < shape.keys;) {
    const accepts: AcceptWrite[] = [];
    const chunks: ChunkRow[] = [];
    while (key < shape.keys && chunks.length < CHUNKS_PER_COMMIT) accepts.push(fabricateKey(shape, key++, chunks));
    chunks.sort((a, b) => (a.chunk < b.chunk ? -1 : 1));
    if (shape.hasFiles) for (const { chunk } of chunks) writeFileSync(chunkPath(directory, chunk), contentOf(chunk));
    await store.commit({ ...NO_WRITES, accepts, chunks });
  }
  for (let round = 0; round < IDLE_ROUNDS; round += 1) {
    store.maintain();
    await store.commit({ ...NO_WRITES, ceiling: CEILING_STEP, unfinishedPuts: "" });
  }
  store.close();
}

/** Returns the head of a key, and adds its rows to `chunks`. */
function fabricateKey(shape: Shape, key: number, chunks: ChunkRow[]): AcceptWrite {
  const path = pathOf(shape, key);
  const fate = shape.fates[key % shape.fates.length];
  const first = fabricateVersion({ path, key, version: 1, parts: shape.parts }, chunks);
  const parts = fate === "deleted" ? 0 : shape.parts;
  const current = fate === "unchanged" ? first : fabricateVersion({ path, key, version: 2, parts }, chunks);
  const history = fate === "overwritten" || fate === "deleted" ? [first] : [];
  const window = [...history, current].map(({ operation, version }) => ({ operation, refusal: "", version }));
  const head = headCodec.encode({ current, history, window, forgotten: 0 });
  const ballot = { configuration: 1, counter: current.version, node: 1 };
  return { path, ballot, head, operationId: current.operation.random, content: null, chosen: true };
}

interface VersionPlan {
  readonly path: Path;
  readonly key: number;
  readonly version: number;
  /** A version without parts is a tombstone. */
  readonly parts: number;
}

function fabricateVersion({ path, key, version, parts }: VersionPlan, chunks: ChunkRow[]): Version {
  const idOf = (part: number): string => Bun.hash(`${key} ${version} ${part}`).toString(16).padStart(16, "0");
  const extents: Extent[] = [];
  let checksum = "";
  for (let part = 1; part <= parts; part += 1) {
    const upload = idOf(part);
    const chunk = chunkId(upload, 0);
    checksum = checksumOf(contentOf(chunk));
    chunks.push({ chunk, owner: path, sizeBytes: PART_BYTES, checksum });
    const checksums = Buffer.from(checksum.slice("xxh3:".length), "hex");
    extents.push({ upload, chunkSizeBytes: CHUNK_BYTES_DEFAULT, checksums, first: 0, sizeBytes: part < parts ? PART_BYTES : 0 });
  }
  const writtenAtMs = NOW_MS - (4 - version) * DAY_MS + key;
  return {
    version,
    tombstone: parts === 0,
    operation: { stamp: version, random: idOf(0) },
    sizeBytes: parts * PART_BYTES,
    modifiedAtMs: writtenAtMs,
    modifiedNs: 0,
    writtenAtMs,
    checksum: parts === 1 ? checksum : "",
    contentType: "application/octet-stream",
    metadata: {},
    headers: {},
    mode: 0,
    by: "benchmark",
    extents,
    kind: Kind.FILE,
  };
}
