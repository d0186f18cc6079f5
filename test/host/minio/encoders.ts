/** Compresses and encrypts for tests that run without MinIO. transforms.test.ts also checks the formats on real files. */
import { gcm } from "@noble/ciphers/aes.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { computeMaskedCrc } from "../../../src/host/minio/s2.ts";
import { deriveKey, SEALING } from "../../../src/host/minio/transform.ts";
import type { Version } from "./writer.ts";

/** Returns one DARE package for each piece. */
export function encryptPackages(pieces: readonly Uint8Array[], key: Uint8Array, cipher = 0): Buffer[] {
  return pieces.map((piece, index) => {
    const header = Buffer.from([0x20, cipher, 0, 0, index === pieces.length - 1 ? 0x87 : 7, ...Array(11).fill(7)]);
    header.writeUInt16LE(piece.length - 1, 2);
    const nonce = Buffer.from(header.subarray(4));
    nonce[8] ^= index;
    return Buffer.concat([header, [gcm, chacha20poly1305][cipher](key, nonce, header.subarray(0, 4)).encrypt(piece)]);
  });
}

/** Returns an S2 stream with one block for each piece. A piece has 1 to 60 bytes. */
export async function encodeS2(pieces: readonly Uint8Array[]): Promise<Buffer> {
  const frames = [Buffer.from("\xff\x06\0\0S2sTwO", "latin1")];
  for (const piece of pieces) {
    const frame = Buffer.from([0, piece.length + 6, 0, 0, 0, 0, 0, 0, piece.length, (piece.length - 1) << 2, ...piece]);
    frame.writeUInt32LE(await computeMaskedCrc(piece), 4);
    frames.push(frame);
  }
  return Buffer.concat(frames);
}

/** A version with SSE-S3. `name` is BUCKET/KEY. */
export function encryptVersion(name: string, text: string, kmsKey: Uint8Array): Version {
  const [dataKey, objectKey, iv, nonce] = [32, 32, 16, 12].map((size, index) => Buffer.alloc(size, index));
  const context = Buffer.from(JSON.stringify({ [name.split("/")[0]]: name }));
  const seal = (bytes: Uint8Array, key: Uint8Array): Buffer => encryptPackages([bytes], key)[0];
  const sealedDataKey = gcm(deriveKey(kmsKey, iv), nonce, context).encrypt(dataKey);
  const plain = Buffer.from(text);
  const pieces = Array.from({ length: Math.ceil(plain.length / 65_536) }, (_, at) => plain.subarray(at << 16, (at + 1) << 16));
  return {
    body: Buffer.concat(encryptPackages(pieces, objectKey)),
    headers: { etag: seal(Buffer.from(Bun.MD5.hash(text, "hex"), "hex"), deriveKey(objectKey, "SSE-etag")).toString("hex") },
    internal: {
      [SEALING.algorithm]: "DAREv2-HMAC-SHA256",
      [SEALING.iv]: iv.toString("base64"),
      [SEALING.dataKey]: Buffer.concat([sealedDataKey, iv, nonce]).toString("base64"),
      [SEALING.keyForS3]: seal(objectKey, deriveKey(dataKey, iv, "SSE-S3DAREv2-HMAC-SHA256", name)).toString("base64"),
    },
  };
}
