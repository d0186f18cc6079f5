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

  /** An open has made the kernel drop all pages from before this generation. */
  pagesDropped(generation: number): void {
    this.#pagesGeneration = Math.max(this.#pagesGeneration, generation);
  }
}
