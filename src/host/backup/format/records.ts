/**
 * The names and JSON records of a backup (docs/internals/backup-format.md). The schemas are strict, because a restore that
 * ignored an unknown field might drop a protection.
 */
import * as v from "valibot";

export const FORMAT = 1;
export { GENERATIONS, HEADER_FILE, LISTS, PACKS } from "../target/target.ts";
export const HEADER_COPY_FILE = "qdfs-backup-copy.json";
export const SCRIPT_FILE = "read.py";
export const LOCKS = "locks/";
export const DAMAGED = "damaged/";
/** This file in `generations` is no generation. See expiry-guard.ts. */
export const EXPIRY_GUARD = "00000000-0000000000000000";

export const PIECE_BYTES_MAX = 4 * 2 ** 20;
export const PACK_BYTES_MAX = 32 * 2 ** 20;
/** The limit of a list or a generation after decompression. */
export const TEXT_BYTES_MAX = 256 * 2 ** 20;

export const PACK_ID = /^[0-9a-f]{32}$/;
export const GENERATION_NAME = /^\d{8}-[0-9a-f]{16}$/;
export const LIST_NAME = /^lists\/(\d{8}-[0-9a-f]{16})\/\d{8}$/;

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const PackId = v.pipe(v.string(), v.regex(PACK_ID));
const GenerationName = v.pipe(v.string(), v.regex(GENERATION_NAME));
const FilePath = v.pipe(v.string(), v.startsWith("/"));
const Texts = v.record(v.string(), v.string());

export const Header = v.object({ format: Count, id: v.string(), key: v.nullable(v.string()) });
export type Header = v.InferOutput<typeof Header>;

const Piece = v.strictObject({
  pack: PackId,
  offset: Count,
  /** The length in the pack, which includes the seal. */
  length: v.pipe(Count, v.minValue(1), v.maxValue(PACK_BYTES_MAX)),
  /** Of the content, in hex. */
  sha256: v.string(),
});
export type Piece = v.InferOutput<typeof Piece>;

const SavedVersion = v.strictObject({
  version: Count,
  /** With `version`, this identifies the version in the saved store. */
  random: v.string(),
  /** What S3 clients saw: "null" unless the version was written under versioning. */
  versionId: v.string(),
  kind: v.picklist(["file", "link", "deleted"]),
  sizeBytes: Count,
  writtenAtMs: v.number(),
  modifiedAtMs: v.number(),
  modifiedNs: Count,
  checksum: v.string(),
  contentType: v.string(),
  metadata: Texts,
  headers: Texts,
  mode: Count,
  owner: v.optional(v.strictObject({ uid: Count, gid: Count })),
  by: v.string(),
  pieces: v.array(Piece),
});
export type SavedVersion = v.InferOutput<typeof SavedVersion>;

export const Line = v.strictObject({
  path: FilePath,
  stamp: v.string(),
  /** Oldest first. The last one is current. */
  versions: v.pipe(v.array(SavedVersion), v.minLength(1)),
});
export type Line = v.InferOutput<typeof Line>;

const ListReference = v.strictObject({
  name: v.pipe(v.string(), v.regex(LIST_NAME)),
  first: FilePath,
  last: FilePath,
  lines: Count,
  /** Some versions are encrypted with a client's key. */
  hasCustomerKeys: v.optional(v.literal(true)),
  /** The size and the hash are those of the stored file. */
  sizeBytes: Count,
  sha256: v.string(),
});
export type ListReference = v.InferOutput<typeof ListReference>;

const PackReference = v.strictObject({ id: PackId, sizeBytes: Count, usedBytes: Count });
export type PackReference = v.InferOutput<typeof PackReference>;

const Problem = v.strictObject({ path: v.string(), why: v.string() });
export type Problem = v.InferOutput<typeof Problem>;

const Pin = v.strictObject({ generation: GenerationName, why: v.string() });
export type Pin = v.InferOutput<typeof Pin>;

export const Generation = v.strictObject({
  name: GenerationName,
  startedAtMs: Count,
  finishedAtMs: Count,
  clusterId: v.string(),
  /** The release of qdfs. */
  writtenBy: v.string(),
  /** The number of lines that are not directories, of their versions, and of the bytes of all versions. */
  files: Count,
  versions: Count,
  sizeBytes: Count,
  /** The generation is complete if this is 0. `problems` has only the first ones. */
  problemCount: Count,
  problems: v.array(Problem),
  /** Earlier generations that must not expire. Only the pins of the newest generation count. */
  pins: v.array(Pin),
  lists: v.array(ListReference),
  packs: v.array(PackReference),
  /** Buckets, users, policies and keys. The folder `settings` owns this part, and validates it. */
  settings: v.unknown(),
});
export type Generation = v.InferOutput<typeof Generation>;

/** The form that the number of a generation or a list has in its name. */
export function padded(number: number): string {
  return String(number).padStart(8, "0");
}

/** The number by which people name a generation. */
export function numberOf(generationName: string): number {
  return Number.parseInt(generationName, 10);
}
