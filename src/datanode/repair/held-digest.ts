/**
 * What two replicas compare (anti-entropy.ts): a digest of each file and chunk, and the sums of these over ranges of names.
 *
 * The digest of a file covers what must be the same on all its replicas: the ballot of the accepted value, the bytes of its head
 * (one ballot, one value: I3), and which of the inline contents in the head are held. It leaves out what replicas learn or drop
 * at different times: whether the value is known to be chosen, and the contents of versions that the head has dropped (P23). It
 * also leaves out the contents themselves, because the head has their checksums.
 *
 * The digest of a chunk covers its index row: name, owner, size and checksum.
 */
import { isOperatingFailure } from "../../core/base/errors.ts";
import type { ChunkRow, HeldFile } from "../../core/datanode-ports.ts";
import { operationsNamed } from "../../core/wire/head-summary.ts";

export function fileDigest({ path, ballot, head, contents }: HeldFile): bigint {
  const { configuration, counter, node } = ballot;
  const held = contentsNamed(head).filter((operationId) => contents.includes(operationId));
  const words = [path, configuration, counter, node, Bun.hash.xxHash3(head), ...held];
  return Bun.hash.xxHash3(words.join("\n"));
}

export function chunkDigest({ chunk, owner, sizeBytes, checksum }: ChunkRow): bigint {
  return Bun.hash.xxHash3([chunk, owner, sizeBytes, checksum].join("\n"));
}

/** A damaged head names no contents. Its bytes alone make the digest differ. */
function contentsNamed(head: Uint8Array): readonly string[] {
  try {
    return operationsNamed(head);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return [];
  }
}

/** The sum of a range. Every name occurs once, so XOR in any order is enough. */
export class DigestSum {
  count = 0;
  #sum = 0n;

  add(digest: bigint): void {
    this.count += 1;
    this.#sum ^= digest;
  }

  bytes(): Uint8Array {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setBigUint64(0, this.#sum);
    return bytes;
  }

  equals({ count, digest }: { readonly count: number; readonly digest: Uint8Array }): boolean {
    return count === this.count && Buffer.compare(digest, this.bytes()) === 0;
  }
}
