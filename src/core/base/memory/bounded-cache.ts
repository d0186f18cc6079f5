/**
 * A cache in bounded memory, which drops what was not used for the longest time.
 *
 * There are two generations. A look-up in the old one moves the entry to the young one. When the young one reaches half of the
 * allowed size, it becomes the old one, and the previous old one is dropped. So a look-up in the young one changes nothing, and
 * no single entries have to be evicted.
 */
export class BoundedCache<Key, Value extends object | number | null> {
  readonly #sizeMax: number;
  readonly #sizeOf: (value: Value, key: Key) => number;
  #young = new Map<Key, Value>();
  #youngSize = 0;
  #old = new Map<Key, Value>();

  /**
   * Keeps at least the entries used last that fill half of `sizeMax`, and at most `sizeMax` and one more entry.
   * `sizeOf` must not change while a value is cached. Without it, entries are counted.
   */
  constructor(sizeMax: number, sizeOf: (value: Value, key: Key) => number = () => 1) {
    this.#sizeMax = sizeMax;
    this.#sizeOf = sizeOf;
  }

  get(key: Key): Value | undefined {
    const young = this.#young.get(key);
    if (young !== undefined) return young;
    const old = this.#old.get(key);
    if (old !== undefined) this.set(key, old);
    return old;
  }

  set(key: Key, value: Value): void {
    const before = this.#young.get(key);
    if (before !== undefined) this.#youngSize -= this.#sizeOf(before, key);
    this.#young.set(key, value);
    this.#youngSize += this.#sizeOf(value, key);
    if (this.#youngSize * 2 < this.#sizeMax) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngSize = 0;
  }

  delete(key: Key): void {
    const young = this.#young.get(key);
    if (young !== undefined) this.#youngSize -= this.#sizeOf(young, key);
    this.#young.delete(key);
    this.#old.delete(key);
  }

  clear(): void {
    this.#young.clear();
    this.#youngSize = 0;
    this.#old.clear();
  }
}
