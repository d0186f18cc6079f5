/**
 * Parses `xl.meta`, the file in which MinIO describes all versions of one object (docs/internals/minio-directory.md). Anything
 * unknown is refused. Pure.
 *
 * Older releases drop the flag for inline content when metadata is replaced, so inline content also counts if the version has no
 * files.
 */
import * as v from "valibot";
import { DATE_MS_MAX, PARTS_MAX } from "../../core/limits.ts";
import { headerText } from "../../frontends/s3-protocol/request.ts";
import { Bytes, decodeAll, requireShape } from "./message-pack.ts";
import { parseTransform, TRANSFORM_FIELDS, type Transform } from "./transform.ts";
import { damaged, unsupported } from "./unreadable.ts";
import { translateV1Obj, translateXlJson, V1Obj } from "./xl-json.ts";

export interface Part {
  /** Relative to the directory of `xl.meta`. */
  readonly file: string;
  readonly sizeBytes: number;
}

/** Where one drive has its share of a version. */
export interface Shard {
  /** The directory of that drive's `xl.meta`. */
  readonly directory: string;
  readonly index: number;
  readonly inline: Uint8Array | undefined;
}

export interface StoredContent {
  /** The numbers of data and parity shards, and the index of the shard on each drive of the set, counted from 0. */
  readonly code: { readonly k: number; readonly m: number; readonly indexes: readonly number[] };
  /** The index that this drive has recorded for its shard, if any. `codeOf` says why it may be wrong. */
  readonly recordedIndex?: number | undefined;
  /** After a vote, the shards of all drives that have this version, with the data shards first. */
  readonly shards?: readonly Shard[];
  /** The size that clients see. With a transform, it differs from the sum of `parts`. */
  readonly sizeBytes: number;
  readonly transform?: Transform;
  readonly blockBytes: number;
  /** The blocks with their hashes, if they are inside `xl.meta`. Then `parts` is empty. */
  readonly inline: Uint8Array | undefined;
  readonly parts: readonly Part[];
  /** The ETag, HTTP headers, user metadata, tags and lock. Names are in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** The checksum that the client sent, in MinIO's encoding. */
  readonly checksum: Uint8Array | undefined;
}

export interface StoredVersion {
  /** A UUID, or "null". */
  readonly id: string;
  readonly modifiedAtMs: number;
  readonly modifiedAtNs: bigint;
  /** Undefined for a delete marker. */
  readonly content: StoredContent | undefined;
}

const MAGIC = "XL2 ";
const FILE_FORMATS: readonly string[] = ["1.0", "1.1", "1.2", "1.3"];
/** The format 1.0 has this text instead of two numbers. */
const FIRST_FORMAT = "1   ";
/** The two format numbers of the list of versions. The known formats differ only in fields that are not read here. */
const HEADER_FORMATS: readonly unknown[] = [2, 3];
const ENTRY_FORMATS: readonly unknown[] = [1, 2, 3];
const INLINE_FORMAT = 1;
const SHARDS_MAX = 16;
const NS_PER_MS = 1_000_000n;
const BLOCK_BYTES_MAX = 16 * 1024 * 1024;

const INTERNAL = "x-minio-internal-";
const INLINE = `${INTERNAL}inline-data`;
const CHECKSUM = `${INTERNAL}crc`;
/** It marks a hidden entry, which only reminds MinIO to delete replaced content from another tier. */
const FREE_VERSION = `${INTERNAL}free-version`;
/** Internal keys that do not change the meaning of the content. */
const HARMLESS: ReadonlySet<string> = new Set([
  INLINE,
  CHECKSUM,
  // MinIO has given the version more parity, because a drive was offline.
  `${INTERNAL}erasure-upgraded`,
  // MinIO adds an index to a ZIP file when a client reads a member of it.
  ...["archive-type", "archive-info"].map((name) => INTERNAL + name),
  // These remain from healing, from a move between pools, and from replacing a version that might have been tiered.
  ...["healing", "data-mov", "tier-free-versionid", "tier-free-marker"].map((name) => INTERNAL + name),
  // These record whether the version has reached another server, or came from one.
  "x-amz-replication-status",
  ...["replication-status", "replication-timestamp", "replica-status", "replica-timestamp"].map((name) => INTERNAL + name),
  ...["actual-size", "tagging-timestamp", "objectlock-legalhold-timestamp", "objectlock-retention-timestamp"].map(
    (name) => INTERNAL + name,
  ),
]);
/** `mc replicate resync` leaves a harmless key with this prefix for each destination. */
const RESYNCED = `${INTERNAL}replication-reset-`;
const REFUSALS: readonly (readonly [RegExp, string])[] = [
  [/transition|tier|free-version/, "it is on another storage tier"],
  [/purgestatus/, "a version is deleted, but MinIO has not replicated that yet"],
];

/** A union would build an error for each alternative that fails, which is slow. */
const Integer = v.custom<bigint | number>((value) => typeof value === "bigint" || Number.isSafeInteger(value));
const Count = v.pipe(Integer, v.transform(Number), v.safeInteger(), v.minValue(0));
const Counts = v.pipe(v.array(Count), v.maxLength(PARTS_MAX));
const Uuid = v.pipe(
  Bytes,
  v.check((bytes) => bytes.length === 16),
);
const Common = {
  ID: Uuid,
  MTime: v.pipe(
    Integer,
    v.transform((ns) => BigInt(ns)),
    v.minValue(NS_PER_MS),
    v.maxValue(BigInt(DATE_MS_MAX) * NS_PER_MS),
  ),
  MetaSys: v.nullish(v.record(v.string(), Bytes), {}),
};
const ObjectEntry = v.object({
  ...Common,
  DDir: Uuid,
  EcM: v.pipe(Count, v.minValue(1), v.maxValue(SHARDS_MAX)),
  EcN: v.pipe(Count, v.maxValue(SHARDS_MAX / 2)),
  EcDist: v.nullish(Counts, []),
  EcIndex: v.optional(Count),
  // The only known code is Reed-Solomon, and the only known hash is HighwayHash.
  EcAlgo: v.optional(v.literal(1)),
  CSumAlgo: v.literal(1),
  EcBSize: v.pipe(Count, v.minValue(1), v.maxValue(BLOCK_BYTES_MAX)),
  PartNums: Counts,
  PartSizes: Counts,
  PartASizes: v.optional(v.unknown()),
  Size: Count,
  MetaUsr: v.nullish(v.record(v.string(), v.string()), {}),
});
const Entry = v.variant("Type", [
  v.object({ Type: v.literal(1), V2Obj: ObjectEntry }),
  v.object({ Type: v.literal(2), DelObj: v.object(Common) }),
  v.object({ Type: v.literal(3), V1Obj }),
]);
const EarlyList = v.object({ Versions: v.array(v.unknown()) });
const RawHeaders = v.object({ V2Obj: v.object({ MetaUsr: v.record(v.string(), Bytes) }) });
const InlineContents = v.optional(v.record(v.string(), Bytes), {});

/** Whether the file of a part exists. */
type HasFile = (part: Part) => boolean;

/** Decodes one entry of the list of versions. */
type EncodedEntry = (stringsAs: "text" | "bytes") => unknown;
type Contents = Readonly<Record<string, Uint8Array>>;
type Fields = v.InferOutput<typeof ObjectEntry>;

/** The versions, oldest first. @throws QdfsError CORRUPT: it is damaged; WRONG_STATE: only MinIO can read it */
export function parseXlMeta(file: Buffer, hasFile: HasFile = () => false): readonly StoredVersion[] {
  if (file.toString("latin1", 0, 1) === "{") return [legacyVersionOf(translateXlJson(file.toString()), hasFile)];
  if (file.length < 8 || file.toString("latin1", 0, 4) !== MAGIC) throw damaged("its metadata does not begin with XL2");
  const format = file.toString("latin1", 4, 8) === FIRST_FORMAT ? "1.0" : `${file.readUInt16LE(4)}.${file.readUInt16LE(6)}`;
  if (!FILE_FORMATS.includes(format)) throw unknownFormat(format);
  // The decoder makes many views, and those of a Buffer are slower to make.
  const { list, contents } = splitBody(new Uint8Array(file.buffer, file.byteOffset + 8, file.length - 8), format);
  const isIndexed = format === "1.3";
  const entries = isIndexed ? indexedEntries(list) : earlyEntries(list);
  const versions = entries.flatMap((entry) => versionOf(entry, contents, hasFile) ?? []);
  if (new Set(versions.map(({ id }) => id)).size < versions.length) throw damaged("two versions have the same ID");
  return isIndexed ? versions.reverse() : versions.sort((a, b) => Number(a.modifiedAtNs - b.modifiedAtNs));
}

/** The format 1.1 has added inline content, and 1.2 the hash. */
function splitBody(body: Uint8Array, format: string): { list: Uint8Array; contents: Contents } {
  if (format === "1.0") return { list: body, contents: {} };
  const [list, ...rest] = decodeAll(body);
  if (!(list instanceof Uint8Array)) throw damaged("xl.meta has no list of versions");
  if (format !== "1.1" && rest.shift() !== Number(BigInt.asUintN(32, Bun.hash.xxHash64(list))))
    throw damaged("the hash of xl.meta is wrong");
  const [inlineFormat = INLINE_FORMAT, inline] = rest;
  if (inlineFormat !== INLINE_FORMAT) throw damaged("the content in xl.meta has an unknown format");
  return { list, contents: requireShape(InlineContents, inline) };
}

/** The entries of the format 1.3, newest first. */
function indexedEntries(list: Uint8Array): readonly EncodedEntry[] {
  const [headerFormat, entryFormat, count, ...pairs] = decodeAll(list);
  if (!HEADER_FORMATS.includes(headerFormat) || !ENTRY_FORMATS.includes(entryFormat))
    throw unknownFormat(`1.3.${requireShape(Count, headerFormat)}.${requireShape(Count, entryFormat)}`);
  if (pairs.length / 2 !== count) throw damaged("xl.meta has a wrong number of versions");
  return pairs.filter((_, index) => index % 2 === 1).map((entry) => (form) => decodeAll(requireShape(Bytes, entry), form)[0]);
}

/** The entries of the earlier formats, in no particular order. */
function earlyEntries(list: Uint8Array): readonly EncodedEntry[] {
  const decode = (form: "text" | "bytes"): readonly unknown[] => {
    const [value, ...rest] = decodeAll(list, form);
    if (rest.length > 0) throw damaged("xl.meta has a wrong number of versions");
    return requireShape(EarlyList, value).Versions;
  };
  const decoded = { text: decode("text"), bytes: decode("bytes") };
  return decoded.text.map((_, index) => (form) => decoded[form][index]);
}

/** Returns undefined for an entry that MinIO does not show. */
function versionOf(encoded: EncodedEntry, contents: Contents, hasFile: HasFile): StoredVersion | undefined {
  const entry = requireShape(Entry, encoded("text"));
  if (entry.Type === 3) return legacyVersionOf(translateV1Obj(entry.V1Obj), hasFile);
  if (entry.Type === 2) {
    if (FREE_VERSION in entry.DelObj.MetaSys) return undefined;
    requireHarmless(inLowerCase(entry.DelObj.MetaSys));
    return { ...stampOf(entry.DelObj), content: undefined };
  }
  const isAscii = !Object.values(entry.V2Obj.MetaUsr).some((value) => /\P{ASCII}/u.test(value));
  const fields = isAscii ? entry.V2Obj : { ...entry.V2Obj, MetaUsr: headersIn(encoded) };
  const [stamp, directory] = [stampOf(fields), formatUuid(fields.DDir)];
  // The first releases with inline content stored it under the name of the directory.
  return { ...stamp, content: contentOf(fields, `${directory}/`, contents[stamp.id] ?? contents[directory], hasFile) };
}

/** The parts of such a version lie beside the metadata. Some releases move them into a directory at the next upload. */
function legacyVersionOf(translated: unknown, hasFile: HasFile): StoredVersion {
  const fields = requireShape(ObjectEntry, translated);
  const beside = contentOf(fields, "", undefined, hasFile);
  const moved = contentOf(fields, "legacy/", undefined, hasFile);
  return { ...stampOf(fields), content: !beside.parts.some(hasFile) && moved.parts.some(hasFile) ? moved : beside };
}

function stampOf({ ID, MTime }: Pick<Fields, "ID" | "MTime">): Omit<StoredVersion, "content"> {
  return { id: ID.some(Boolean) ? formatUuid(ID) : "null", modifiedAtMs: Number(MTime / NS_PER_MS), modifiedAtNs: MTime };
}

/** @param prefix precedes the names of the parts' files */
function contentOf(fields: Fields, prefix: string, stored: Uint8Array | undefined, hasFile: HasFile): StoredContent {
  const { EcIndex, EcBSize: blockBytes, PartNums, PartSizes, Size: sizeBytes, MetaSys, MetaUsr } = fields;
  const internal = inLowerCase(MetaSys);
  requireHarmless(internal);
  if (PartNums.length !== PartSizes.length || PartSizes.reduce((sum, size) => sum + size, 0) !== sizeBytes)
    throw damaged("the sizes of its parts do not add up");
  const files = (): readonly Part[] =>
    PartNums.map((number, index) => ({ file: `${prefix}part.${number}`, sizeBytes: PartSizes[index] ?? 0 }));
  // Older releases drop the inline flag when a client replaces the metadata. If there are files, the inline content is outdated.
  const isInline = internal.has(INLINE) || (stored !== undefined && !files().some(hasFile));
  const inline = isInline ? (stored ?? new Uint8Array()) : undefined;
  const parts = isInline ? [] : files();
  const headers = inLowerCase(MetaUsr);
  const coding = { code: codeOf(fields), recordedIndex: EcIndex ? EcIndex - 1 : undefined };
  const content = { ...coding, sizeBytes, blockBytes, inline, parts, headers, checksum: internal.get(CHECKSUM) };
  const transform = parseTransform(internal, fields);
  if (transform === undefined) return content;
  if (isInline && transform.parts.length > 1) throw damaged("the content in xl.meta has several parts");
  const decodedBytes = transform.parts.reduce((sum, part) => sum + part.sizeBytes, 0);
  return { ...content, transform, sizeBytes: decodedBytes };
}

/**
 * `EcIndex` cannot be trusted: MinIO overwrites it with the drive's position when a client replaces the metadata. With one data
 * shard, all shards are equal, so no indexes are needed.
 */
function codeOf({ EcM: k, EcN: m, EcDist }: Fields): StoredContent["code"] {
  if (k === 1) return { k, m, indexes: [] };
  const indexes = EcDist.map((number) => number - 1);
  if (indexes.length !== k + m || indexes.toSorted((a, b) => a - b).some((index, at) => index !== at))
    throw damaged("the numbers of its shards are repeated or out of range");
  return { k, m, indexes };
}

/** An unknown field may stand for an unknown transform. The hashes would be valid, and the content would be copied as garbage. */
function requireHarmless(internal: ReadonlyMap<string, Uint8Array>): void {
  // MinIO treats an empty state of tiering or of a deletion as none.
  const keys = [...internal.keys()].filter((key) => internal.get(key)?.length !== 0 || !/transition|purgestatus/.test(key));
  const unknown = keys.filter((key) => !HARMLESS.has(key) && !TRANSFORM_FIELDS.includes(key) && !key.startsWith(RESYNCED));
  if (unknown.length === 0) return;
  const known = REFUSALS.find(([pattern]) => unknown.some((key) => pattern.test(key)));
  throw unsupported(known?.[1] ?? `it has MinIO's internal field ${JSON.stringify(unknown[0])}, which qdfs does not know`);
}

/** Decodes the headers as a gateway would. They may be Latin-1, which the decoder of MessagePack would silently garble. */
function headersIn(encoded: EncodedEntry): Readonly<Record<string, string>> {
  const { MetaUsr } = requireShape(RawHeaders, encoded("bytes")).V2Obj;
  return Object.fromEntries(
    Object.entries(MetaUsr).map(([name, bytes]) => [name, headerText(Buffer.from(bytes).toString("latin1"))]),
  );
}

/** If a name occurs in two spellings, the one in lower case counts. */
function inLowerCase<Value>(record: Readonly<Record<string, Value>>): ReadonlyMap<string, Value> {
  const map = new Map<string, Value>();
  for (const [name, value] of Object.entries(record)) {
    const lower = name.toLowerCase();
    if (name === lower || !map.has(lower)) map.set(lower, value);
  }
  return map;
}

function formatUuid(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString("hex")
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function unknownFormat(format: string): Error {
  return unsupported(`its xl.meta has the format ${format}, which qdfs does not know`);
}
