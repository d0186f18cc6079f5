/**
 * Detects duplicated requests. The ids of a session rise, so on an ordered wire it is enough to know the highest one. On other
 * wires requests can overtake each other, so skipped ids are remembered.
 */
const SKIPPED_MAX = 1024;
/** Ids wrap after 2^32 calls. An id that is lower than the highest by more than this is a new one. */
const WRAP_DISTANCE = 2 ** 31;

export class RequestIds {
  #highest: number | undefined;
  readonly #skipped = new Set<number>();

  /** True for the first request with this id. False for a duplicate, and after more than SKIPPED_MAX newer requests. */
  isNew(id: number): boolean {
    if (this.#highest === undefined || this.#highest - id > WRAP_DISTANCE) {
      this.#skipped.clear();
      this.#skip(Math.max(1, id - SKIPPED_MAX), id);
      this.#highest = id;
      return true;
    }
    if (id <= this.#highest) return this.#skipped.delete(id);
    this.#skip(Math.max(this.#highest + 1, id - SKIPPED_MAX), id);
    this.#highest = id;
    return true;
  }

  #skip(from: number, to: number): void {
    for (let id = from; id < to; id += 1) this.#skipped.add(id);
    if (this.#skipped.size <= SKIPPED_MAX) return;
    for (const id of this.#skipped) {
      if (this.#skipped.size <= SKIPPED_MAX) return;
      this.#skipped.delete(id);
    }
  }
}
