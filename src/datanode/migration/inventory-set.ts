/**
 * The files or chunk rows of one partition in an inventory, in the order in which they were added. An inventory covers up to a
 * quarter of a DataNode, but only a few partitions are copied at a time. So the items are kept as compressed JSON.
 */

const BLOCK_ITEMS = 128;
/** The blocks are rewritten when this share of their items has been deleted. */
const DELETED_SHARE_MAX = 0.25;

export class InventorySet<Item> {
  readonly #keyOf: (item: Item) => string;
  #blocks: string[] = [];
  /** The items that do not fill a block yet. */
  #rest: Item[] = [];
  readonly #deleted = new Set<string>();
  /** Speeds up a series of look-ups, without keeping the memory. */
  #keys: WeakRef<ReadonlySet<string>> | undefined;

  constructor(keyOf: (item: Item) => string) {
    this.#keyOf = keyOf;
  }

  /** This is 0 only if no item is left. Otherwise it can be a little too low, after the deletion of keys that were not there. */
  get size(): number {
    return this.#blocks.length * BLOCK_ITEMS + this.#rest.length - this.#deleted.size;
  }

  /** Adds an item whose key has never been in the set. */
  append(item: Item): void {
    this.#keys = undefined;
    if (this.#rest.push(item) < BLOCK_ITEMS) return;
    // A string takes only its length, whereas the compressor's buffer may be larger than its result.
    this.#blocks.push(Buffer.from(Bun.zstdCompressSync(JSON.stringify(this.#rest), { level: 1 })).toString("latin1"));
    this.#rest = [];
  }

  /** Adds the items of another set, which replace those with the same key. */
  merge(other: InventorySet<Item>): void {
    this.#rewrite(new Map([...this, ...other].map((item) => [this.#keyOf(item), item])).values());
  }

  has(key: string): boolean {
    const keys = this.#keys?.deref() ?? new Set(this.keys());
    this.#keys = new WeakRef(keys);
    return keys.has(key) && !this.#deleted.has(key);
  }

  delete(key: string): void {
    this.#deleted.add(key);
    if (this.#deleted.size >= DELETED_SHARE_MAX * (this.size + this.#deleted.size)) this.#rewrite(this.values());
  }

  /** A copy of the items, so the set may change while the caller goes through them. */
  values(): Item[] {
    const unpack = (block: string): Item[] => JSON.parse(Bun.zstdDecompressSync(Buffer.from(block, "latin1")).toString());
    const items = [...this.#blocks.flatMap(unpack), ...this.#rest];
    return this.#deleted.size === 0 ? items : items.filter((item) => !this.#deleted.has(this.#keyOf(item)));
  }

  keys(): string[] {
    return this.values().map(this.#keyOf);
  }

  [Symbol.iterator](): Iterator<Item> {
    return this.values().values();
  }

  #rewrite(items: Iterable<Item>): void {
    this.#blocks = [];
    this.#rest = [];
    this.#keys = undefined;
    this.#deleted.clear();
    for (const item of items) this.append(item);
  }
}
