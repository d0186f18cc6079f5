/**
 * Writes a ZIP archive as a stream, without compression. Only the central directory is held in memory. ZIP64 fields are added
 * where a size, an offset or the number of entries needs them. The layout is that of PKWARE's APPNOTE, section 4.3.
 *
 * Readers search backwards for the end record. If a ZIP file or an office document were included unchanged, an archive that was
 * cut after it would open as that file. So content is wrapped in uncompressed deflate blocks, which split each such signature.
 */
import zlib from "node:zlib";
import { QdfsError } from "../errors.ts";

export interface ZipEntry {
  /** A relative path. That of a folder ends with "/". */
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedAtMs: number;
  readonly content: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

type Field = readonly [widthBytes: 1 | 2 | 4 | 8, value: number];

const [MAX_16, MAX_32] = [0xffff, 0xffff_ffff];
/** Bit 3: the checksum follows the content. Bit 11: the name is in UTF-8. */
const FLAGS = 0x0808;
const [VERSION_PLAIN, VERSION_ZIP64] = [20, 45];
const MADE_ON_UNIX = 0x0300 | VERSION_ZIP64;
const [FILE_MODE, FOLDER_MODE] = [0o100644, 0o040755];
const DEFLATE = 8;
const END_SIGNATURE = Buffer.from([0x50, 0x4b, 0x05, 0x06]);
/** Up to this size, the header of a block cannot end with a part of the signature. */
const BLOCK_BYTES_MAX = 0x8000;
const LAST_BLOCK = Buffer.from([1, 0, 0, 0xff, 0xff]);
/** Content is copied in slices of this size. */
const SLICE_BYTES = 7 * BLOCK_BYTES_MAX;
/** Files of this size get ZIP64 sizes. The rest of the 32 bits is room for the headers of blocks. */
const LARGE_BYTES = MAX_32 - 2 ** 25;
/** Records are joined in groups, because a buffer for each would take several times their size. */
const RECORDS_PER_BLOCK = 1_000;

/** The most memory that an entry takes until the archive ends. */
export function directoryBytesOf(name: string): number {
  return 46 + 28 + 9 + Buffer.byteLength(name);
}

/** @throws QdfsError BAD_REQUEST: the directory outgrows `directoryBytesMax`; CORRUPT: a content does not have its size */
export async function* zipStream(
  entries: Iterable<ZipEntry> | AsyncIterable<ZipEntry>,
  directoryBytesMax: number,
): AsyncGenerator<Uint8Array, undefined> {
  const blocks: Buffer[] = [];
  const records: Buffer[] = [];
  let [offset, count, directoryBytes] = [0, 0, 0];
  for await (const entry of entries) {
    if (directoryBytes + directoryBytesOf(entry.name) > directoryBytesMax)
      throw new QdfsError("BAD_REQUEST", "there are too many files for one zip archive");
    const header = localHeader(entry);
    yield header;
    let [crc, sentBytes, packedBytes] = [0, 0, LAST_BLOCK.length];
    for await (const piece of entry.content) {
      if (piece.length === 0) continue;
      crc = zlib.crc32(piece, crc);
      sentBytes += piece.length;
      for (let at = 0; at < piece.length; at += SLICE_BYTES) {
        const packed = deflateBlocks(piece.subarray(at, at + SLICE_BYTES));
        packedBytes += packed.length;
        yield packed;
      }
    }
    if (sentBytes !== entry.sizeBytes)
      throw new QdfsError("CORRUPT", `${entry.name} has ${sentBytes} of ${entry.sizeBytes} bytes`);
    const widthBytes = sentBytes >= LARGE_BYTES ? 8 : 4;
    const descriptor = pack([4, 0x08074b50], [4, crc], [widthBytes, packedBytes], [widthBytes, sentBytes]);
    yield Buffer.concat([LAST_BLOCK, descriptor]);
    const record = centralRecord(entry, crc, packedBytes, offset);
    if (records.push(record) === RECORDS_PER_BLOCK) blocks.push(Buffer.concat(records.splice(0)));
    directoryBytes += record.length;
    offset += header.length + packedBytes + descriptor.length;
    count += 1;
  }
  yield* blocks;
  yield Buffer.concat([...records, endRecords(count, directoryBytes, offset)]);
}

/** Wraps bytes in non-compressed blocks (RFC 1951, section 3.2.4). */
function deflateBlocks(bytes: Uint8Array): Buffer {
  const parts: Buffer[] = [];
  for (let rest = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length); rest.length > 0;) {
    const block = rest.subarray(0, BLOCK_BYTES_MAX);
    const length = block.indexOf(END_SIGNATURE) + 1 || block.length;
    parts.push(pack([1, 0], [2, length], [2, MAX_16 - length]), rest.subarray(0, length));
    rest = rest.subarray(length);
  }
  return Buffer.concat(parts);
}

function localHeader({ name, sizeBytes, modifiedAtMs }: ZipEntry): Buffer {
  const isLarge = sizeBytes >= LARGE_BYTES;
  const [nameBytes, extra] = [Buffer.from(name), extraFields(isLarge ? [0, 0] : [], modifiedAtMs)];
  const size: Field = [4, isLarge ? MAX_32 : 0];
  const start = pack(
    [4, 0x04034b50],
    [2, isLarge ? VERSION_ZIP64 : VERSION_PLAIN],
    [2, FLAGS],
    [2, DEFLATE],
    [4, dosTime(modifiedAtMs)],
  );
  return Buffer.concat([start, pack([4, 0], size, size, [2, nameBytes.length], [2, extra.length]), nameBytes, extra]);
}

function centralRecord({ name, sizeBytes, modifiedAtMs }: ZipEntry, crc: number, packedBytes: number, offset: number): Buffer {
  const isLarge = sizeBytes >= LARGE_BYTES;
  const large = [...(isLarge ? [sizeBytes, packedBytes] : []), ...(offset >= MAX_32 ? [offset] : [])];
  const [nameBytes, extra] = [Buffer.from(name), extraFields(large, modifiedAtMs)];
  const sizes = [packedBytes, sizeBytes].map((value): Field => [4, isLarge ? MAX_32 : value]);
  return Buffer.concat([
    pack([4, 0x02014b50], [2, MADE_ON_UNIX], [2, large.length > 0 ? VERSION_ZIP64 : VERSION_PLAIN], [2, FLAGS], [2, DEFLATE]),
    pack([4, dosTime(modifiedAtMs)], [4, crc], ...sizes, [2, nameBytes.length], [2, extra.length]),
    Buffer.alloc(6), // the length of the comment, the disk, and the internal attributes
    pack([2, 0], [2, name.endsWith("/") ? FOLDER_MODE : FILE_MODE], [4, Math.min(offset, MAX_32)]),
    nameBytes,
    extra,
  ]);
}

/** The ZIP64 field with these values, if there are any, and the modification time in seconds since 1970. */
function extraFields(large: readonly number[], modifiedAtMs: number): Buffer {
  const zip64: readonly Field[] = [[2, 0x0001], [2, 8 * large.length], ...large.map((value): Field => [8, value])];
  const seconds = Math.min(Math.max(0, Math.floor(modifiedAtMs / 1_000)), MAX_32);
  return pack(...(large.length > 0 ? zip64 : []), [2, 0x5455], [2, 5], [1, 1], [4, seconds]);
}

function endRecords(count: number, directoryBytes: number, offset: number): Buffer {
  const shortCount: Field = [2, Math.min(count, MAX_16)];
  const end = pack([4, 0x06054b50], [4, 0], shortCount, shortCount, [4, directoryBytes], [4, Math.min(offset, MAX_32)], [2, 0]);
  if (count < MAX_16 && offset < MAX_32) return end;
  return Buffer.concat([
    pack([4, 0x06064b50], [8, 44], [2, MADE_ON_UNIX], [2, VERSION_ZIP64], [8, 0]),
    pack([8, count], [8, count], [8, directoryBytes], [8, offset]),
    pack([4, 0x07064b50], [4, 0], [8, offset + directoryBytes], [4, 1]),
    end,
  ]);
}

/** The time and date in the format of MS-DOS, which covers the years 1980 to 2107. */
function dosTime(ms: number): number {
  const at = new Date(Math.min(Math.max(ms, Date.UTC(1980, 0)), Date.UTC(2107, 0)));
  const date = ((at.getUTCFullYear() - 1980) << 9) | ((at.getUTCMonth() + 1) << 5) | at.getUTCDate();
  return date * 2 ** 16 + ((at.getUTCHours() << 11) | (at.getUTCMinutes() << 5) | (at.getUTCSeconds() >> 1));
}

/** Encodes numbers in little-endian order. */
function pack(...fields: readonly Field[]): Buffer {
  const bytes = Buffer.allocUnsafe(fields.reduce((sum, [widthBytes]) => sum + widthBytes, 0));
  let at = 0;
  for (const [widthBytes, value] of fields)
    at = widthBytes === 8 ? bytes.writeBigUInt64LE(BigInt(value), at) : bytes.writeUIntLE(value, at, widthBytes);
  return bytes;
}
