/** Reads small ZIP archives in memory. It supports stored and deflated entries, but neither ZIP64 nor encryption. */
import zlib from "node:zlib";
import { messageOf, QdfsError } from "../errors.ts";

const END_SIGNATURE = Buffer.from("PK\x05\x06", "latin1");
const ENTRY_SIGNATURE = 0x02014b50;
const [STORED, DEFLATED] = [0, 8];

export function isZip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x50 && bytes[1] === 0x4b;
}

/** The files of the archive by name. `bytesMax` limits their total size. @throws QdfsError BAD_USAGE */
export function unzip(archive: Uint8Array, bytesMax: number): ReadonlyMap<string, Buffer> {
  try {
    return entriesOf(Buffer.from(archive.buffer, archive.byteOffset, archive.length), bytesMax);
  } catch (error) {
    throw new QdfsError("BAD_USAGE", `the ZIP archive cannot be read: ${messageOf(error)}`);
  }
}

/** Walks the central directory. The offsets are those of PKWARE's APPNOTE, section 4.3. */
function entriesOf(bytes: Buffer, bytesMax: number): ReadonlyMap<string, Buffer> {
  const end = bytes.lastIndexOf(END_SIGNATURE);
  if (end === -1) throw new Error("its end is missing");
  const files = new Map<string, Buffer>();
  let [at, roomBytes, unreadBytes] = [bytes.readUInt32LE(end + 16), bytesMax, bytes.length];
  for (let left = bytes.readUInt16LE(end + 10); left > 0; left--) {
    if (bytes.readUInt32LE(at) !== ENTRY_SIGNATURE) throw new Error("its directory is damaged");
    const [method, sizeBytes, nameBytes] = [
      bytes.readUInt16LE(at + 10),
      bytes.readUInt32LE(at + 24),
      bytes.readUInt16LE(at + 28),
    ];
    const name = bytes.toString("utf8", at + 46, at + 46 + nameBytes);
    roomBytes -= sizeBytes;
    if (roomBytes < 0) throw new Error(`it holds more than ${bytesMax} bytes`);
    if (method !== STORED && method !== DEFLATED) throw new Error(`${name} uses an unsupported compression method`);
    const header = bytes.readUInt32LE(at + 42);
    const start = header + 30 + bytes.readUInt16LE(header + 26) + bytes.readUInt16LE(header + 28);
    const packed = bytes.subarray(start, start + bytes.readUInt32LE(at + 20));
    unreadBytes -= packed.length;
    if (unreadBytes < 0) throw new Error("its entries overlap");
    const content = method === STORED ? packed : zlib.inflateRawSync(packed, { maxOutputLength: sizeBytes + 1 });
    if (content.length !== sizeBytes || zlib.crc32(content) !== bytes.readUInt32LE(at + 16) || files.has(name))
      throw new Error(`${name} is damaged`);
    files.set(name, content);
    at += 46 + nameBytes + bytes.readUInt16LE(at + 30) + bytes.readUInt16LE(at + 32);
  }
  return files;
}
