/** The leaves of a database that a wipe has cleaned, and that SQLite has not written since. The next wipe need not read them. */
export class CleanPages {
  #bits: Uint8Array;

  /** `bits` has one bit for each page, the lowest first. */
  constructor(bits: Uint8Array = new Uint8Array()) {
    this.#bits = bits;
  }

  get bits(): Uint8Array {
    return this.#bits;
  }

  has(number: number): boolean {
    return ((this.#bits[number >>> 3] ?? 0) & maskOf(number)) !== 0;
  }

  add(number: number): void {
    const at = number >>> 3;
    if (at >= this.#bits.length) {
      const grown = new Uint8Array(Math.ceil(1.25 * (at + 1)));
      grown.set(this.#bits);
      this.#bits = grown;
    }
    this.#bits[at] = (this.#bits[at] ?? 0) | maskOf(number);
  }

  delete(number: number): void {
    if (this.has(number)) this.#bits[number >>> 3] = (this.#bits[number >>> 3] ?? 0) & ~maskOf(number);
  }

  clear(): void {
    this.#bits = new Uint8Array();
  }
}

const maskOf = (number: number): number => 1 << (number & 7);
