/**
 * What the kernel may have cached of one node. Each version that arrives from another machine begins a new generation, and makes
 * the kernel's attributes and pages outdated.
 */
export class KernelCache {
  #generation = 0;
  /** Generation of the kernel's cached attributes; undefined if they are stale. */
  #attributesGeneration: number | undefined = 0;
  /** Oldest generation that may still be in the page cache. */
  #pagesGeneration = 0;
  #inode: bigint | undefined;
  /** Bounds of the file size that the kernel has. The exact value is unknown, because the kernel ignores some replies. */
  #sizeBytesMin = Number.POSITIVE_INFINITY;
  #sizeBytesMax = 0;

  get generation(): number {
    return this.#generation;
  }

  get hasCurrentAttributes(): boolean {
    return this.#attributesGeneration === this.#generation;
  }

  get hasCurrentPages(): boolean {
    return this.#pagesGeneration === this.#generation;
  }

  /** The inode number that the kernel was last told. A commit or an open may have made the node another file since. */
  get inode(): bigint | undefined {
    return this.#inode;
  }

  contentChanged(): void {
    this.#generation += 1;
  }

  attributesChanged(): void {
    this.#attributesGeneration = undefined;
  }

  attributesSent(): void {
    this.#attributesGeneration = this.#generation;
  }

  inodeSent(inode: bigint): void {
    this.#inode = inode;
  }

  /** Call this for everything that may set the kernel's size: attributes, O_TRUNC, a short read, and a notice with data. */
  sizeSent(sizeBytes: number): void {
    this.#sizeBytesMin = Math.min(this.#sizeBytesMin, sizeBytes);
    this.#sizeBytesMax = Math.max(this.#sizeBytesMax, sizeBytes);
  }

  /**
   * After a write, the kernel's size is at least its end. That lasts only if there is no other handle, whose open may still be
   * under way: with O_TRUNC, the kernel sets the size to 0 some time after our reply.
   */
  written(end: number, isOnlyHandle: boolean): void {
    if (isOnlyHandle) this.#sizeBytesMin = Math.max(this.#sizeBytesMin, end);
    this.#sizeBytesMax = Math.max(this.#sizeBytesMax, end);
  }

  /** False only if the kernel certainly has another size. */
  mayHaveSize(sizeBytes: number): boolean {
    return this.#sizeBytesMin <= sizeBytes && sizeBytes <= this.#sizeBytesMax;
  }

  /** An open has made the kernel drop all pages from before this generation. */
  pagesDropped(generation: number): void {
    this.#pagesGeneration = Math.max(this.#pagesGeneration, generation);
  }
}
