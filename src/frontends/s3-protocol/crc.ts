/**
 * Computes the CRC of concatenated texts from their CRCs, like `crc32_combine` of zlib, but for any width. Appending n bits
 * multiplies a CRC by xⁿ, modulo the polynomial of the CRC.
 */
export class Crc {
  readonly #polynomial: bigint;
  /** The polynomial 1, whose only power is in the highest bit. */
  readonly #one: bigint;
  /** x, x², x⁴, x⁸ … */
  readonly #squares: bigint[];

  /** The highest bit of `polynomial` is its lowest power. */
  constructor(bits: number, polynomial: bigint) {
    this.#polynomial = polynomial;
    this.#one = 1n << BigInt(bits - 1);
    this.#squares = [this.#one >> 1n];
  }

  /** The CRC of the concatenated texts. */
  joined(texts: readonly { readonly crc: bigint; readonly sizeBytes: number }[]): bigint {
    const powers = new Map<number, bigint>(); // most parts have the same size
    return texts.reduce((before, { crc, sizeBytes }) => {
      const power = powers.get(sizeBytes) ?? this.#power(8n * BigInt(sizeBytes));
      powers.set(sizeBytes, power);
      return this.#product(before, power) ^ crc;
    }, 0n);
  }

  /** x to the power of n. */
  #power(n: bigint): bigint {
    let power = this.#one;
    for (let at = 0, rest = n; rest > 0n; at += 1, rest >>= 1n) {
      const square = this.#squares[at] ?? this.#product(this.#squares[at - 1] ?? 0n, this.#squares[at - 1] ?? 0n);
      this.#squares[at] = square;
      if ((rest & 1n) === 1n) power = this.#product(power, square);
    }
    return power;
  }

  #product(a: bigint, b: bigint): bigint {
    let product = 0n;
    for (let bit = this.#one, shifted = b; bit > 0n; bit >>= 1n) {
      if ((a & bit) !== 0n) product ^= shifted;
      shifted = (shifted & 1n) === 1n ? (shifted >> 1n) ^ this.#polynomial : shifted >> 1n;
    }
    return product;
  }
}
