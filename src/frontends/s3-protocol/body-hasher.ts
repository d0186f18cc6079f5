/** Hashes one body, in whichever thread. */
import { createHash, type Hash } from "node:crypto";

export class BodyHasher {
  readonly #hashes: readonly Hash[];
  #chunkHash: Bun.CryptoHasher | undefined;
  /** For each announced chunk that has not ended, the number of bytes that are still to come. */
  readonly #leftBytes: number[] = [];

  constructor(algorithms: readonly string[]) {
    this.#hashes = algorithms.map((algorithm) => createHash(algorithm));
  }

  announceChunk(sizeBytes: number): void {
    this.#leftBytes.push(sizeBytes);
  }

  /** Returns the SHA-256 in hex of each announced chunk that ends in this piece. */
  update(piece: Uint8Array): readonly string[] {
    for (const hash of this.#hashes) hash.update(piece);
    const digests: string[] = [];
    for (let at = 0; at < piece.length && this.#leftBytes[0] !== undefined;) {
      const part = piece.subarray(at, at + this.#leftBytes[0]);
      this.#chunkHash ??= new Bun.CryptoHasher("sha256");
      this.#chunkHash.update(part);
      at += part.length;
      this.#leftBytes[0] -= part.length;
      if (this.#leftBytes[0] > 0) break;
      this.#leftBytes.shift();
      digests.push(this.#chunkHash.digest("hex")); // this also resets the hash
    }
    return digests;
  }

  digests(): readonly Buffer[] {
    return this.#hashes.map((hash) => hash.digest());
  }
}
