/**
 * Reads the parts of a head that the catalogue shows, or that a replica needs, directly from its bytes. Most of a head is
 * history and recent operations, and decoding all of it would take ten times as long, for every change in the cluster.
 * `head-summary.test.ts` checks this file against the codec and against the field numbers of head.proto.
 */
import { messageOf, QdfsError } from "../base/errors.ts";
import { codecOf } from "./codec.ts";
import { savedBytesOf } from "./extents.ts";
import { type Extent, Kind } from "./generated/messages.ts";
import { withHeader } from "./object-labels.ts";
import { isOldName, MOVED_TO } from "./rename-record.ts";
import { StrictReader } from "./strict-reader.ts";

export interface VersionSummary {
  version: number;
  tombstone: boolean;
  sizeBytes: number;
  /** What compression saves of `sizeBytes`, if anything. */
  savedBytes?: number;
  modifiedAtMs: number;
  writtenAtMs: number;
  checksum: string;
  by: string;
  kind: Kind;
  /** The ETag header; empty if the version has none. */
  etag: string;
  /** The storage class and checksum kind, packed into one number by object-labels.ts. */
  labels: number;
  /** Set if the version has the record of a move. */
  isMove?: true;
}

export interface HeadSummary {
  /** Version 0: the file was never written, and the head only holds recorded refusals. */
  readonly current: VersionSummary;
  /** The newest earlier version that is kept. After a move, it is the newest content, if there is any. */
  readonly previous: VersionSummary | undefined;
  /** Only for the old name of a moved file: the size of the version that was moved, or 0 if the head does not keep it. */
  readonly movedBytes?: number;
  /** What compression saves of `movedBytes`, if anything. */
  readonly movedSavedBytes?: number;
  /** Bytes of all kept versions in one copy, including the current one and archived ones. */
  readonly storedBytes: number;
  /** What compression saves of `storedBytes`, if anything. */
  readonly allSavedBytes?: number;
  /** Number of earlier versions that are kept. Deletions only count if they are archived. */
  readonly oldVersions: number;
  /** The operation (`random`) that created the current version, if that is the only kept one and not a deletion. */
  readonly soleOperation: string | undefined;
  /** The highest number that a version of the file ever had. */
  readonly last: number;
  /** The versions in the head, the current one first. */
  readonly kept: readonly Pick<VersionSummary, "version" | "writtenAtMs">[];
  /** The version with which the current file took the name over from another file or a deletion, if the head still shows that. */
  readonly replacing: Pick<VersionSummary, "version" | "writtenAtMs"> | undefined;
}

/** Field numbers of head.proto. */
const HEAD = { CURRENT: 1, HISTORY: 2, OLDER: 5 } as const;
const OLDER = { LAST: 1, ARCHIVED: 2, STORED: 3, SAVED: 4 } as const;
const VERSION = {
  VERSION: 1,
  TOMBSTONE: 2,
  OPERATION: 3,
  SIZE: 4,
  MODIFIED: 5,
  WRITTEN: 6,
  CHECKSUM: 7,
  BY: 11,
  EXTENTS: 12,
  KIND: 14,
  HEADERS: 16,
  FILE_ID: 17,
} as const;
const OPERATION = { RANDOM: 2 } as const;
/** An entry of a map. */
const ENTRY = { KEY: 1, VALUE: 2 } as const;
const extentCodec = codecOf("Extent");

/** @throws QdfsError CORRUPT if the bytes are not a head */
export function summarizeHead(bytes: Uint8Array): HeadSummary {
  return reading(bytes, readHead);
}

/**
 * The operations (`random`) that created the versions in a head, the current one first. When the head is known to be
 * chosen, a replica keeps the inline bytes of these operations only (P23).
 * @throws QdfsError CORRUPT if the bytes are not a head
 */
export function operationsNamed(bytes: Uint8Array, most = Number.POSITIVE_INFINITY): string[] {
  return reading(bytes, (reader) => {
    const operations: string[] = [];
    for (let end = nextVersion(reader); end !== undefined && operations.length < most; end = nextVersion(reader)) {
      operations.push(readOperation(reader, end));
      reader.pos = end;
    }
    return operations;
  });
}

/** The size of a head's current version, or 0. @throws QdfsError CORRUPT if the bytes are not a head */
export function currentSizeBytes(bytes: Uint8Array): number {
  return reading(bytes, (reader) => {
    for (const end = nextVersion(reader) ?? 0; reader.pos < end;) {
      const tag = reader.exact32();
      if (tag >>> 3 === VERSION.SIZE) return reader.uint64();
      reader.skip(tag);
    }
    return 0;
  });
}

/** Number of versions in a head. @throws QdfsError CORRUPT if the bytes are not a head */
export function versionsNamed(bytes: Uint8Array): number {
  return reading(bytes, (reader) => {
    let count = 0;
    for (let end = nextVersion(reader); end !== undefined; end = nextVersion(reader)) {
      count += 1;
      reader.pos = end;
    }
    return count;
  });
}

function reading<T>(bytes: Uint8Array, read: (reader: StrictReader) => T): T {
  try {
    return read(new StrictReader(bytes));
  } catch (error) {
    throw new QdfsError("CORRUPT", `a head is damaged: ${messageOf(error)}`);
  }
}

/** Moves to the content of the next version and returns where it ends; undefined: there is none, and the next field follows. */
function nextVersion(reader: StrictReader): number | undefined {
  if (reader.pos >= reader.len) return undefined;
  const begin = reader.pos;
  const field = reader.exact32() >>> 3;
  if (field < HEAD.CURRENT) throw new RangeError("a field without a number");
  // Our encoder writes fields in ascending order, so the recent operations follow, often the larger half.
  if (field > HEAD.HISTORY) {
    reader.pos = begin;
    return undefined;
  }
  const sizeBytes = reader.exact32();
  const end = reader.pos + sizeBytes;
  if (end > reader.len) throw new RangeError("a version reaches past the end");
  return end;
}

/** The `random` of the operation that created the version that ends at `end`. */
function readOperation(reader: StrictReader, end: number): string {
  while (reader.pos < end) {
    const tag = reader.exact32();
    if (tag >>> 3 !== VERSION.OPERATION) {
      reader.skip(tag);
      continue;
    }
    const sizeBytes = reader.exact32();
    const operationEnd = reader.pos + sizeBytes;
    while (reader.pos < operationEnd) {
      const inner = reader.exact32();
      if (inner >>> 3 === OPERATION.RANDOM) return reader.string();
      reader.skip(inner);
    }
    return "";
  }
  throw new RangeError("a version without its operation");
}

/** The id of the file to which the version that ends at `end` belongs, as `fileIdOf` has it. The reader stays where it is. */
function peekFileId(reader: StrictReader, end: number): string {
  const begin = reader.pos;
  let id = "";
  while (reader.pos < end) {
    const tag = reader.exact32();
    if (tag >>> 3 === VERSION.FILE_ID) id = reader.string();
    else reader.skip(tag);
  }
  reader.pos = begin;
  id ||= readOperation(reader, end);
  reader.pos = begin;
  return id;
}

function readHead(reader: StrictReader): HeadSummary {
  let current: VersionSummary | undefined;
  let previous: VersionSummary | undefined;
  let storedBytes = 0;
  let oldVersions = 0;
  const kept: Pick<VersionSummary, "version" | "writtenAtMs">[] = [];
  let replacing: HeadSummary["replacing"];
  let fileId: string | undefined;
  const versions: VersionSummary[] = [];
  for (let end = nextVersion(reader); end !== undefined; end = nextVersion(reader)) {
    if (replacing === undefined) {
      const id = peekFileId(reader, end);
      fileId ??= id;
      if (id !== fileId) replacing = kept.at(-1);
    }
    const version = readVersion(reader, end);
    kept.push({ version: version.version, writtenAtMs: version.writtenAtMs });
    versions.push(version);
    storedBytes += version.sizeBytes;
    if (current === undefined) current = version;
    else {
      previous ??= version;
      if (!version.tombstone) oldVersions += 1;
    }
  }
  const archive = readArchive(reader);
  const isSole = versions.length === 1 && archive.count === 0 && !current?.tombstone;
  const isMoved = current?.tombstone && isOldName(versions, ({ isMove }) => isMove === true);
  const moved = isMoved ? versions.find(({ tombstone }) => !tombstone) : undefined;
  const archiveSavedBytes = asCount(Math.min(archive.savedBytes, archive.storedBytes));
  const allSavedBytes = asCount(versions.reduce((sum, { savedBytes = 0 }) => sum + savedBytes, archiveSavedBytes));
  return {
    current: current ?? emptyVersion(),
    previous: (current?.isMove && versions.find(({ tombstone }) => !tombstone)) || previous,
    storedBytes: asCount(storedBytes + archive.storedBytes),
    ...(allSavedBytes > 0 && { allSavedBytes }),
    oldVersions: asCount(oldVersions + archive.count),
    soleOperation: isSole ? currentOperation(reader) : undefined,
    last: Math.max(current?.version ?? 0, archive.last),
    kept,
    replacing,
    ...(isMoved && { movedBytes: moved?.sizeBytes ?? 0 }),
    ...(moved?.savedBytes && { movedSavedBytes: moved.savedBytes }),
  };
}

/** The operation that created the current version. This rewinds the reader. */
function currentOperation(reader: StrictReader): string {
  reader.pos = 0;
  return readOperation(reader, nextVersion(reader) ?? 0);
}

/** A damaged head can say anything. If the catalogue stored an impossible sum, it would report its database as damaged. */
function asCount(sum: number): number {
  return Math.min(Math.max(0, sum), Number.MAX_SAFE_INTEGER);
}

/** What the rest of a head says of archived versions. */
function readArchive(reader: StrictReader): Readonly<Record<"count" | "storedBytes" | "savedBytes" | "last", number>> {
  const ranges: number[] = [];
  let last = 0;
  let savedBytes = 0;
  let storedBytes = 0;
  while (reader.pos < reader.len) {
    const tag = reader.exact32();
    if (tag >>> 3 !== HEAD.OLDER) {
      reader.skip(tag);
      continue;
    }
    const outer = reader.enter();
    while (reader.pos < reader.len) {
      const inner = reader.exact32();
      if (inner >>> 3 === OLDER.ARCHIVED) reader.uint64s(inner, ranges);
      else if (inner >>> 3 === OLDER.STORED) storedBytes = reader.uint64();
      else if (inner >>> 3 === OLDER.SAVED) savedBytes = reader.uint64();
      else if (inner >>> 3 === OLDER.LAST) last = reader.uint64();
      else reader.skip(inner);
    }
    reader.len = outer;
  }
  const count = ranges.reduce((sum, number, at) => (at % 2 === 0 ? sum - number + 1 : sum + number), 0);
  return { count, storedBytes, savedBytes, last };
}

function readVersion(reader: StrictReader, end: number): VersionSummary {
  const version = emptyVersion();
  const extents: Extent[] = [];
  while (reader.pos < end) {
    const tag = reader.exact32();
    switch (tag >>> 3) {
      case VERSION.VERSION:
        version.version = reader.uint64();
        break;
      case VERSION.TOMBSTONE:
        version.tombstone = reader.bool();
        break;
      case VERSION.SIZE:
        version.sizeBytes = reader.uint64();
        break;
      case VERSION.MODIFIED:
        version.modifiedAtMs = reader.int64();
        break;
      case VERSION.WRITTEN:
        version.writtenAtMs = reader.int64();
        break;
      case VERSION.CHECKSUM:
        version.checksum = reader.string();
        break;
      case VERSION.BY:
        version.by = reader.string();
        break;
      case VERSION.EXTENTS:
        extents.push(extentCodec.decode(reader.bytes()));
        break;
      case VERSION.KIND:
        version.kind = reader.uint32() === Kind.LINK ? Kind.LINK : Kind.FILE;
        break;
      case VERSION.HEADERS: {
        const [key, value] = readEntry(reader);
        if (key === "etag") version.etag = value;
        else if (key === MOVED_TO) version.isMove = true;
        else version.labels = withHeader(version.labels, key, value);
        break;
      }
      default:
        reader.skip(tag);
    }
  }
  const savedBytes = extents.length === 0 ? 0 : savedBytesOf({ sizeBytes: version.sizeBytes, extents });
  if (savedBytes > 0) version.savedBytes = Math.min(savedBytes, version.sizeBytes);
  return version;
}

function readEntry(reader: StrictReader): readonly [key: string, value: string] {
  let [key, value] = ["", ""];
  const sizeBytes = reader.exact32();
  const end = reader.pos + sizeBytes;
  while (reader.pos < end) {
    const tag = reader.exact32();
    if (tag >>> 3 === ENTRY.KEY) key = reader.string();
    else if (tag >>> 3 === ENTRY.VALUE) value = reader.string();
    else reader.skip(tag);
  }
  return [key, value];
}

function emptyVersion(): VersionSummary {
  const times = { modifiedAtMs: 0, writtenAtMs: 0 };
  return { version: 0, tombstone: false, sizeBytes: 0, ...times, checksum: "", by: "", kind: Kind.FILE, etag: "", labels: 0 };
}
