/**
 * The cipher and the key envelope of content that is encrypted with a client's key (docs/internals/formats.md). Content uses
 * AES-256-CTR, so its size and its ranges stay as they are. An envelope has five fields, with dots between them:
 *
 *   1 . the object's key, wrapped by the client's . its checksums, encrypted . a nonce for each segment . their sizes
 *
 * A segment is the body of one request: a whole object, or one attempt of a part. Each has a random nonce, so no key stream is
 * used twice.
 */
import { createCipheriv, createHmac, hkdfSync } from "node:crypto";
import type { FileVersion } from "../../client/types.ts";
import { NONCE_BYTES, sealText, unsealText } from "../../core/access/sealing.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { freeBytes } from "../../core/base/memory/free-bytes.ts";
import { DOWNLOAD_PIECE_BYTES } from "../../core/limits.ts";
import type { Random } from "../../core/ports.ts";
import { KEY_ENVELOPE } from "../../core/register/customer-key.ts";
import { PARTS, partSizes, partsHeader } from "./attributes.ts";
import { algorithmOf } from "./checksums.ts";
import type { CustomerKey } from "./customer-key.ts";
import { PART_CHECKSUMS } from "./part-checksums.ts";

type Headers = FileVersion["headers"];
type Pieces = AsyncIterable<Uint8Array>;

const FORMAT = "1";
const KEY_BYTES = 32;
const SALT_BYTES = 16;
const BLOCK_BYTES = 16;
/** The first half of a counter block. The second half counts the blocks of the segment. */
const SEGMENT_NONCE_BYTES = 8;
/** The stored value of a checksum header. The header itself stays, because listings show its algorithm. */
const HIDDEN_CHECKSUM = "sealed";

export interface Segment {
  readonly nonce: Uint8Array;
  readonly sizeBytes: number;
}

export interface KeyEnvelope {
  readonly wrappedKey: string;
  /** Empty: there are none. */
  readonly checksums: string;
  readonly segments: readonly Segment[];
}

/** The envelope of a version, a part or an upload. Undefined: it has none. @throws QdfsError CORRUPT */
export function envelopeOf({ headers, sizeBytes }: Pick<FileVersion, "headers" | "sizeBytes">): KeyEnvelope | undefined {
  const text = headers[KEY_ENVELOPE];
  if (text === undefined) return undefined;
  const [format, wrappedKey = "", checksums = "", encodedNonces = "", runs = ""] = text.split(".");
  const nonces = Buffer.from(encodedNonces, "base64");
  const sizes = runs === "" ? [] : partSizes({ headers: { [PARTS]: runs }, sizeBytes });
  const areSizes = sizes.every((size) => Number.isSafeInteger(size) && size >= 0);
  const isWhole =
    sizes.reduce((sum, size) => sum + size, 0) === sizeBytes && nonces.length === sizes.length * SEGMENT_NONCE_BYTES;
  if (format !== FORMAT || !areSizes || !isWhole) throw damaged();
  const nonceAt = (at: number): Uint8Array => nonces.subarray(at * SEGMENT_NONCE_BYTES, (at + 1) * SEGMENT_NONCE_BYTES);
  return { wrappedKey, checksums, segments: sizes.map((size, at) => ({ nonce: nonceAt(at), sizeBytes: size })) };
}

export function formatEnvelope({ wrappedKey, checksums, segments }: KeyEnvelope): string {
  const nonces = Buffer.concat(segments.map(({ nonce }) => nonce)).toString("base64");
  return [FORMAT, wrappedKey, checksums, nonces, partsHeader(segments.map(({ sizeBytes }) => sizeBytes))].join(".");
}

/** What can be known of stored headers without the key. */
export function withoutChecksums(headers: Headers): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !isChecksum(name)));
}

/** Content that is being encrypted as one segment. */
export interface Encrypting {
  /** Each piece is valid only until the next one is requested. */
  readonly body: Pieces;
  /** The headers to store, given those of the plain content with its MD5 as `etag`. Call it once the body has ended. */
  encryptedHeaders(headers: Headers): Headers;
}

/** The random key of one object. Copies that share the object's bytes share it, too. */
export class ObjectKey {
  readonly #secret: Uint8Array;
  readonly #wrapped: string;
  readonly #random: Random;

  private constructor(secret: Uint8Array, wrapped: string, random: Random) {
    this.#secret = secret;
    this.#wrapped = wrapped;
    this.#random = random;
  }

  static create(key: CustomerKey, random: Random): ObjectKey {
    return new ObjectKey(draw(random, KEY_BYTES), "", random).wrappedBy(key);
  }

  /** Undefined: the envelope was made with another key. */
  static unwrap({ wrappedKey }: KeyEnvelope, key: CustomerKey, random: Random): ObjectKey | undefined {
    const secret = decryptText(key.secret, "object key", wrappedKey);
    return secret === undefined ? undefined : new ObjectKey(Buffer.from(secret, "base64"), wrappedKey, random);
  }

  wrappedBy(key: CustomerKey): ObjectKey {
    const wrapped = encryptText(key.secret, "object key", Buffer.from(this.#secret).toString("base64"), this.#random);
    return new ObjectKey(this.#secret, wrapped, this.#random);
  }

  /**
   * An ETag of the same form, which reveals nothing of the given one. It also changes with the client's key, because imports and
   * mirrors would otherwise keep a copy with the old key.
   */
  keyedEtag(etag: string): string {
    const hash = createHmac("sha256", derive(this.#secret, "etag")).update(`${this.#wrapped} ${etag}`).digest("hex");
    return hash.slice(0, 32) + (/-\d+$/.exec(etag)?.[0] ?? "");
  }

  /** Adds the envelope to the headers, and moves their checksums into it. */
  withEnvelope(headers: Headers, segments: readonly Segment[]): Headers {
    const secret = Object.entries(headers).filter(([name]) => isChecksum(name));
    const checksums =
      secret.length === 0 ? "" : encryptText(this.#secret, "checksums", JSON.stringify(Object.fromEntries(secret)), this.#random);
    const hidden = Object.fromEntries(secret.map(([name]) => [name, HIDDEN_CHECKSUM]));
    return { ...headers, ...hidden, [KEY_ENVELOPE]: formatEnvelope({ wrappedKey: this.#wrapped, checksums, segments }) };
  }

  /** The version with its real checksums, and without its envelope. @throws QdfsError CORRUPT */
  open<Stored extends Pick<FileVersion, "headers" | "sizeBytes">>(version: Stored): Stored {
    const encrypted = envelopeOf(version)?.checksums;
    const checksums = encrypted ? decryptText(this.#secret, "checksums", encrypted) : "{}";
    if (checksums === undefined) throw damaged();
    const { [KEY_ENVELOPE]: _, ...others } = withoutChecksums(version.headers);
    return { ...version, headers: { ...others, ...JSON.parse(checksums) } };
  }

  encrypt(plain: Pieces): Encrypting {
    const nonce = draw(this.#random, SEGMENT_NONCE_BYTES);
    const cipher = cipherAt(derive(this.#secret, "content"), nonce, 0);
    let sizeBytes = 0;
    async function* body(): AsyncGenerator<Uint8Array, undefined> {
      for await (const piece of plain) {
        for (let at = 0; at < piece.length; at += DOWNLOAD_PIECE_BYTES) {
          const encrypted = cipher.update(piece.subarray(at, at + DOWNLOAD_PIECE_BYTES));
          sizeBytes += encrypted.length;
          yield encrypted;
          freeBytes(encrypted);
        }
      }
    }
    const encryptedHeaders = (headers: Headers): Headers =>
      this.withEnvelope({ ...headers, etag: this.keyedEtag(headers.etag ?? "") }, [{ nonce, sizeBytes }]);
    return { body: body(), encryptedHeaders };
  }

  /**
   * Decrypts the stored bytes that begin at `startByte`. It never does so in place, because a cache may share their memory.
   * `isPassing`: each piece is freed when the next one is requested.
   */
  async *decrypt(
    stored: Pieces,
    { segments }: KeyEnvelope,
    startByte: number,
    isPassing: boolean,
    pieceBytes: number = DOWNLOAD_PIECE_BYTES,
  ): AsyncGenerator<Uint8Array, undefined> {
    const ciphers = ciphersFrom(derive(this.#secret, "content"), segments, startByte);
    let segment: SegmentCipher | undefined;
    for await (let rest of stored) {
      while (rest.length > 0) {
        if (!segment?.leftBytes) segment = ciphers.next().value;
        if (segment === undefined) throw damaged();
        const plain = segment.cipher.update(rest.subarray(0, Math.min(segment.leftBytes, pieceBytes)));
        segment.leftBytes -= plain.length;
        rest = rest.subarray(plain.length);
        yield plain;
        if (isPassing) freeBytes(plain);
      }
    }
  }
}

interface SegmentCipher {
  readonly cipher: ReturnType<typeof cipherAt>;
  leftBytes: number;
}

/** A cipher for each segment that has bytes from `startByte` on. */
function* ciphersFrom(key: Uint8Array, segments: readonly Segment[], startByte: number): Generator<SegmentCipher, undefined> {
  let skipped = startByte;
  for (const { nonce, sizeBytes } of segments) {
    if (skipped < sizeBytes) yield { cipher: cipherAt(key, nonce, skipped), leftBytes: sizeBytes - skipped };
    skipped = Math.max(0, skipped - sizeBytes);
  }
}

/** In counter mode, one operation both encrypts and decrypts. */
function cipherAt(key: Uint8Array, nonce: Uint8Array, offset: number): { update(bytes: Uint8Array): Buffer } {
  const counter = Buffer.concat([nonce], BLOCK_BYTES);
  counter.writeBigUInt64BE(BigInt(Math.floor(offset / BLOCK_BYTES)), SEGMENT_NONCE_BYTES);
  const cipher = createCipheriv("aes-256-ctr", key, counter);
  cipher.update(new Uint8Array(offset % BLOCK_BYTES));
  return cipher;
}

function derive(secret: Uint8Array, purpose: string, salt: Uint8Array = new Uint8Array()): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, salt, `qdfs SSE-C ${purpose}`, KEY_BYTES));
}

/** The salt yields a key that encrypts nothing else, so a client may use its key for any number of objects. */
function encryptText(secret: Uint8Array, purpose: string, text: string, random: Random): string {
  const salt = draw(random, SALT_BYTES);
  return Buffer.concat([salt, sealText(text, derive(secret, purpose, salt), draw(random, NONCE_BYTES))]).toString("base64");
}

function decryptText(secret: Uint8Array, purpose: string, encrypted: string): string | undefined {
  const bytes = Buffer.from(encrypted, "base64");
  return unsealText(bytes.subarray(SALT_BYTES), derive(secret, purpose, bytes.subarray(0, SALT_BYTES)));
}

function draw(random: Random, count: number): Buffer {
  return Buffer.from(random.hex(2 * count), "hex");
}

function isChecksum(header: string): boolean {
  return header === PART_CHECKSUMS || algorithmOf(header) !== undefined;
}

function damaged(): QdfsError {
  return new QdfsError("CORRUPT", `the header ${KEY_ENVELOPE} of an encrypted object is invalid`);
}
