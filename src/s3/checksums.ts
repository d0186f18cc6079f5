/** The five checksum algorithms of S3, for streams and for multipart uploads. As text, checksums are base64. */
import { createHash, type Hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { createCRC32, createCRC64, type IHasher } from "hash-wasm";
import { Crc } from "./crc.ts";

/** Computes the checksum of a stream. */
export interface Checksum {
  update(bytes: Uint8Array): unknown;
  /** Ends the stream. */
  digest(): Uint8Array;
}

interface Row {
  readonly sizeBytes: number;
  readonly create: () => Checksum | Promise<Checksum>;
  /** Absent: the checksum of an object cannot be computed from those of its parts. */
  readonly crc?: Crc;
}

/** The highest bit of a polynomial is its lowest power. */
const CRC32C = 0x82f63b78;
const CRC64NVME = "9a6c9329ac4bc9b5";

export type Algorithm = "CRC32" | "CRC32C" | "CRC64NVME" | "SHA1" | "SHA256";

const ALGORITHMS: Readonly<Record<Algorithm, Row>> = {
  CRC32: { sizeBytes: 4, create: crc32Stream, crc: new Crc(32, 0xedb88320n) },
  CRC32C: { sizeBytes: 4, create: reused(() => createCRC32(CRC32C)), crc: new Crc(32, BigInt(CRC32C)) },
  CRC64NVME: { sizeBytes: 8, create: reused(() => createCRC64(CRC64NVME)), crc: new Crc(64, BigInt(`0x${CRC64NVME}`)) },
  SHA1: { sizeBytes: 20, create: () => createHash("sha1") },
  SHA256: { sizeBytes: 32, create: () => createHash("sha256") },
};

/** The name of the header or trailer field with the checksum, such as `x-amz-checksum-crc32`. */
export function headerOf(algorithm: Algorithm): string {
  return `x-amz-checksum-${algorithm.toLowerCase()}`;
}

/** Undefined for headers without a checksum, such as `x-amz-checksum-type`. */
export function algorithmOf(header: string): Algorithm | undefined {
  const name = /^x-amz-checksum-(\w+)$/.exec(header)?.[1]?.toUpperCase() ?? "";
  return isAlgorithm(name) ? name : undefined;
}

/** As in the header `x-amz-checksum-algorithm`. */
export function isAlgorithm(name: string): name is Algorithm {
  return Object.hasOwn(ALGORITHMS, name);
}

export async function checksumStream(algorithm: Algorithm): Promise<Checksum> {
  return ALGORITHMS[algorithm].create();
}

/** True for base64 of the right length. */
export function isChecksum(algorithm: Algorithm, text: string): boolean {
  return isBase64(text, ALGORITHMS[algorithm].sizeBytes);
}

export function isBase64(text: string, sizeBytes: number): boolean {
  const bytes = Buffer.from(text, "base64");
  return bytes.length === sizeBytes && bytes.toString("base64") === text;
}

export interface PartChecksum {
  readonly checksum: string;
  readonly sizeBytes: number;
}

/** The checksum of an object, computed from those of its parts (type FULL_OBJECT). Undefined for SHA1 and SHA256. */
export function fullObjectChecksum(algorithm: Algorithm, parts: readonly PartChecksum[]): string | undefined {
  const { crc, sizeBytes } = ALGORITHMS[algorithm];
  const texts = parts.map((part) => ({ crc: numberOf(part.checksum), sizeBytes: part.sizeBytes }));
  const joined = crc?.joined(texts).toString(16);
  return joined && Buffer.from(joined.padStart(2 * sizeBytes, "0"), "hex").toString("base64");
}

/** The checksum of the parts' checksums, followed by the number of parts: `7MjNSQ==-2` (type COMPOSITE). */
export async function compositeChecksum(algorithm: Algorithm, checksums: readonly string[]): Promise<string> {
  const stream = await checksumStream(algorithm);
  for (const checksum of checksums) stream.update(Buffer.from(checksum, "base64"));
  return `${Buffer.from(stream.digest()).toString("base64")}-${checksums.length}`;
}

/** The ETag of a multipart object, without quotes. `md5s`: the MD5s of its parts, in hex. */
export function multipartEtag(md5s: readonly string[]): string {
  return `${createHash("md5")
    .update(Buffer.from(md5s.join(""), "hex"))
    .digest("hex")}-${md5s.length}`;
}

/** Hashes the pieces while they pass through. */
export async function* hashed(body: AsyncIterable<Uint8Array>, hash: Hash): AsyncGenerator<Uint8Array> {
  for await (const piece of body) {
    hash.update(piece);
    yield piece;
  }
}

function numberOf(checksum: string): bigint {
  return BigInt(`0x${Buffer.from(checksum, "base64").toString("hex")}`);
}

function crc32Stream(): Checksum {
  let crc = 0;
  return {
    update: (bytes) => {
      crc = crc32(bytes, crc);
    },
    digest: () => {
      const digest = Buffer.alloc(4);
      digest.writeUInt32BE(crc);
      return digest;
    },
  };
}

const IDLE_MAX = 32;

/** Creating a hasher instantiates a WebAssembly module, so idle hashers are reused. */
function reused(create: () => Promise<IHasher>): () => Promise<Checksum> {
  const idle: IHasher[] = [];
  return async () => {
    const hasher = idle.pop() ?? (await create());
    hasher.init();
    return {
      update: (bytes) => hasher.update(bytes),
      digest: () => {
        const digest = hasher.digest("binary");
        if (idle.length < IDLE_MAX) idle.push(hasher);
        return digest;
      },
    };
  };
}
