/** Reads one object of MinIO's directory, and describes its versions as S3 would. */

import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { checksumOf } from "../../core/base/checksum.ts";
import { formatSize } from "../../core/base/units.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import { checkAttributeSizes, checkSize } from "../../frontends/s3/gateway/size-limits.ts";
import { importedAttributes, MINIO_META } from "../../frontends/s3/import/attributes.ts";
import {
  CHECKSUM_TYPE,
  PARTS,
  partsHeader,
  REDIRECT,
  STORAGE_CLASS,
  TAGGING,
  UPLOAD,
} from "../../frontends/s3-protocol/attributes.ts";
import { type Algorithm, headerOf, isChecksum, sizeOf } from "../../frontends/s3-protocol/checksums.ts";
import { blocksOf } from "./content.ts";
import { metadataFileIn } from "./metadata-file.ts";
import { asReadFailure, damaged, unsupported } from "./unreadable.ts";
import { parseXlMeta, type StoredContent, type StoredVersion } from "./xl-meta.ts";

/** An `xl.meta` holds the content of all small versions, so it can be large. */
const XL_META_BYTES_MAX = 256 * 1024 * 1024;
const RECORD_BYTES_MAX = 16 * 1024 * 1024;
/** Room for the old version ID and time, which the import adds to the headers. */
const ORIGIN = { [UPLOAD]: "0".repeat(64) };

/** It describes MinIO's replication and not the object, so it is left out. */
const REPLICATION_STATUS = "x-amz-replication-status";
const KNOWN_HEADERS: ReadonlySet<string> = new Set([
  ...["etag", "expires", "cache-control", "content-type", "content-encoding", "content-language", "content-disposition"],
  ...[TAGGING, STORAGE_CLASS, REDIRECT, ...Object.values(LOCK)],
]);

/** A stored checksum begins with its type as a varint. */
const ALGORITHMS: Readonly<Record<number, Algorithm>> = { 2: "SHA256", 4: "SHA1", 8: "CRC32", 16: "CRC32C", 256: "CRC64NVME" };
/** The bit of the type which says that the client sent the checksum after the content, as Amazon's SDKs do over HTTPS. */
const IN_TRAILER = 1;
/** The bits of a multipart upload. Without FULL_OBJECT, its checksum is computed from the checksums of its parts. */
const [MULTIPART, WITH_PARTS, FULL_OBJECT] = [64, 128, 512];

export interface StoredObject {
  /** The absolute path of the directory that has `xl.meta`. */
  readonly directory: string;
  /** The checksum of `xl.meta`. */
  readonly checksum: string;
  /** Oldest first. */
  readonly versions: readonly StoredVersion[];
}

/** @throws QdfsError CORRUPT, WRONG_STATE, LOCAL_FILE */
export function readObject(root: string, path: string): StoredObject {
  const directory = `${root}/${path}`;
  const bytes = readXlMeta(metadataFileIn(directory));
  const versions = parseXlMeta(bytes, ({ file }) => hasPart(`${directory}/${file}`));
  return { directory, checksum: checksumOf(bytes), versions };
}

/** The key `a/part.1` has a directory where the object `a` might have a part. */
function hasPart(file: string): boolean {
  return existsSync(file) && !existsSync(`${file}/`);
}

function readXlMeta(file: string): Buffer {
  try {
    const descriptor = openSync(file, "r");
    try {
      const { size } = fstatSync(descriptor);
      if (size > XL_META_BYTES_MAX) throw unsupported(`its xl.meta is larger than ${formatSize(XL_META_BYTES_MAX)}`);
      const bytes = Buffer.allocUnsafe(size);
      if (readSync(descriptor, bytes, 0, size, 0) < size) throw damaged("xl.meta ends too early");
      return bytes;
    } finally {
      closeSync(descriptor);
    }
  } catch (error) {
    throw asReadFailure(error, file);
  }
}

/** The content of an object in `.minio.sys`, such as the record of a user. @throws QdfsError as `readObject` */
export async function recordIn({ directory, versions }: StoredObject): Promise<Buffer> {
  const content = versions.at(-1)?.content;
  if (content === undefined) throw damaged("it has no content");
  if (content.sizeBytes > RECORD_BYTES_MAX) throw unsupported(`it is larger than ${formatSize(RECORD_BYTES_MAX)}`);
  return Buffer.concat(await Array.fromAsync(blocksOf(directory, content)));
}

export function etagOf({ headers }: StoredContent): string {
  return headers.get("etag") ?? "";
}

/** The headers that qdfs stores beyond those of a GET: the sizes of the parts, the client's checksum and the KMS label. */
export function storedHeadersOf(content: StoredContent): Record<string, string> {
  const { checksum, transform } = content;
  const { parts } = transform ?? content;
  const stored: Record<string, string> = { ...transform?.kmsLabel };
  if (parts.length > 1) stored[PARTS] = partsHeader(parts.map(({ sizeBytes }) => sizeBytes));
  return { ...stored, ...(checksum && checksumHeadersOf(checksum)) };
}

/** The checksums of the parts, which may follow that of the object, are not kept. */
function checksumHeadersOf(checksum: Uint8Array): Record<string, string> {
  const [type, typeBytes] = readVarint(checksum);
  const algorithm = ALGORITHMS[type & ~(IN_TRAILER | MULTIPART | WITH_PARTS | FULL_OBJECT)];
  if (algorithm === undefined) return {};
  const value = Buffer.from(checksum.subarray(typeBytes, typeBytes + sizeOf(algorithm))).toString("base64");
  if (!isChecksum(algorithm, value)) return {};
  const isComposite = (type & (MULTIPART | FULL_OBJECT)) === MULTIPART && algorithm !== "CRC64NVME";
  const name = headerOf(algorithm);
  if (!isComposite) return { [name]: value };
  // A copy has the checksum of its source, but not its parts.
  const [partCount] = readVarint(checksum.subarray(typeBytes + sizeOf(algorithm)));
  return partCount === 0 ? {} : { [name]: `${value}-${partCount}`, [CHECKSUM_TYPE]: "COMPOSITE" };
}

/** Two bytes are enough for all types and all numbers of parts. */
function readVarint([low = 0, high = 0]: Uint8Array): readonly [value: number, sizeBytes: number] {
  return low < 0x80 ? [low, 1] : [(low & 0x7f) | (high << 7), 2];
}

/** Checks that a put of this version will be accepted, and will lose no header. @throws QdfsError WRONG_STATE; S3Error */
export function requireStorable(content: StoredContent): void {
  const { headers, sizeBytes } = content;
  for (const name of headers.keys())
    if (
      !KNOWN_HEADERS.has(name) &&
      name !== REPLICATION_STATUS &&
      !name.startsWith("x-amz-meta-") &&
      !name.startsWith(MINIO_META)
    )
      throw unsupported(`it has the header ${JSON.stringify(name)}, which qdfs cannot store`);
  checkSize(sizeBytes);
  const attributes = importedAttributes(headers);
  const lock = Object.fromEntries(Object.values(LOCK).map((name) => [name, headers.get(name) ?? ""]));
  const all = { ...attributes.headers, ...storedHeadersOf(content), ...lock, ...ORIGIN, etag: etagOf(content) };
  checkAttributeSizes({ ...attributes, headers: all });
}
