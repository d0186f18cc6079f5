/**
 * A *voucher* is a holder's statement that it has stored a writer's shard (P79). The writer carries it to the replicas, and can
 * neither read nor change it, because it is sealed with AES-GCM under a key that only DataNodes learn.
 */
import { createCipheriv, createDecipheriv, createHash } from "node:crypto";
import type { VouchedParity } from "../../core/wire/generated/messages.ts";
import type { ShardName } from "../../core/wire/stripe.ts";

const CIPHER = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

export interface Voucher extends VouchedParity {
  /** How many collections (P42) the holder had begun before it received the shard. */
  readonly collections: number;
  /** The key of the fingerprint. Both are empty for the shard of a trusted writer (P68). */
  readonly key: string;
}

export class VoucherSeal {
  readonly #key: Uint8Array;
  #sealed = 0n;

  /** `secret` is the holder's own key (parity-keys.ts). Only the holder seals, and it has a new key after each start. */
  constructor(secret: string) {
    this.#key = createHash("sha256").update(`voucher ${secret}`).digest();
  }

  seal(shard: ShardName, { collections, sizeBytes, key, fingerprint }: Voucher): string {
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.writeBigUInt64BE(this.#sealed++);
    const cipher = createCipheriv(CIPHER, this.#key, nonce).setAAD(Buffer.from(shard));
    const text = cipher.update(`${collections} ${sizeBytes} ${key} ${fingerprint}`);
    return Buffer.concat([nonce, text, cipher.final(), cipher.getAuthTag()]).toString("base64");
  }

  /** Undefined unless this is a voucher for this shard, under this key. */
  open(shard: ShardName, sealed: string): Voucher | undefined {
    const bytes = Buffer.from(sealed, "base64");
    if (bytes.length <= NONCE_BYTES + TAG_BYTES) return undefined;
    const decipher = createDecipheriv(CIPHER, this.#key, bytes.subarray(0, NONCE_BYTES));
    decipher.setAAD(Buffer.from(shard)).setAuthTag(bytes.subarray(-TAG_BYTES));
    const text = decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)).toString();
    try {
      decipher.final();
    } catch {
      return undefined;
    }
    const [collections, sizeBytes, key = "", fingerprint = ""] = text.split(" ");
    return { collections: Number(collections), sizeBytes: Number(sizeBytes), key, fingerprint };
  }
}
