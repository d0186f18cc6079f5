/** Caches pages of listings by request, in bounded memory. */

import { LIST_PAGE_MAX } from "../limits.ts";

/** Entries on the pages that the catalogue and its clients cache, about 300 bytes each. At least one page fits. */
const LISTED_CACHED = 4 * LIST_PAGE_MAX;

export class PageCache<Page extends { readonly entries: readonly unknown[] }> {
  readonly #pages = new Map<string, Page>();
  #size = 0;

  get(key: string): Page | undefined {
    return this.#pages.get(key);
  }

  /** If there is no room for the new page, the cache is cleared first. */
  set(key: string, page: Page): void {
    const before = this.#pages.get(key);
    this.#size += sizeOf(page) - (before === undefined ? 0 : sizeOf(before));
    if (this.#size > LISTED_CACHED) {
      this.clear();
      this.#size = sizeOf(page);
    }
    this.#pages.set(key, page);
  }

  clear(): void {
    this.#pages.clear();
    this.#size = 0;
  }
}

/** An empty page takes memory, too. */
function sizeOf({ entries }: { readonly entries: readonly unknown[] }): number {
  return 1 + entries.length;
}
