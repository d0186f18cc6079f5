/** Caches pages of listings by request, in bounded memory. */
import { LIST_PAGE_MAX } from "../../limits.ts";
import { BoundedCache } from "./bounded-cache.ts";

/** Entries on the pages that the catalogue and its clients cache, about 300 bytes each. At least three full pages stay. */
const LISTED_CACHED = 6 * LIST_PAGE_MAX;

export class PageCache<Page extends { readonly entries: readonly unknown[] }> extends BoundedCache<string, Page> {
  constructor() {
    super(LISTED_CACHED, ({ entries }) => 1 + entries.length); // an empty page takes memory, too
  }
}
