/**
 * A holder's parity fingerprints of the shards that writers have stored recently (P68). Each is computed while its shard arrives,
 * and is kept in memory until the replicas have asked for it.
 */
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { ParityFingerprint } from "../../core/erasure/parity-fingerprint.ts";
import type { VouchedParity } from "../../core/wire/generated/messages.ts";
import type { ShardName } from "../../core/wire/stripe.ts";

/** The replicas ask right after the last shard of a stripe is stored, so this only has to exceed the shards in transit. */
const SHARDS_MAX = 2_048;

export class ShardFingerprints {
  readonly #known = new BoundedCache<ShardName, { readonly key: string; readonly vouched: VouchedParity }>(SHARDS_MAX);

  /** The fingerprint of the bytes that were last received under this name, if it was computed with this key. */
  of(shard: ShardName, key: string): VouchedParity | undefined {
    const known = this.#known.get(shard);
    return known?.key === key ? known.vouched : undefined;
  }

  /** Must be called before a shard's file is written. */
  forget(shard: ShardName): void {
    this.#known.delete(shard);
  }

  /** Passes the body of a shard on, and remembers its fingerprint when it has ended. */
  async *receive(shard: ShardName, key: Promise<string>, body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const fingerprint = new ParityFingerprint(await key);
    for await (const piece of body) {
      // The piece may be the writer's own memory, so this follows its write and its checksum. They refuse a body that is too
      // long.
      yield piece;
      fingerprint.update(piece);
    }
    this.#known.set(shard, { key: await key, vouched: { fingerprint: fingerprint.value, sizeBytes: fingerprint.sizeBytes } });
  }
}
