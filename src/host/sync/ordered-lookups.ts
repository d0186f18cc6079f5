/**
 * Looks up many names in a directory of a cluster, in byte order, by paging through its listing. That is much faster than a
 * request for each name.
 */

import type { FileAccess } from "../../client/file-access.ts";
import type { Path } from "../../core/base/ids.ts";
import { isMarker, markerOf, unmarked } from "../../core/base/register-name.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { LIST_PAGE_MAX } from "../../core/limits.ts";
import type { ListEntry } from "../../core/wire/generated/messages.ts";
import { fileAbove } from "./collisions.ts";

export class OrderedLookups {
  readonly #client: FileAccess;
  readonly #root: Path;
  readonly #findsCollisions: boolean;
  /** The name that was last asked for. */
  #asked = "";
  /** The part of the listing that contained that name. */
  #page: readonly ListEntry[] = [];
  #at = 0;
  #isLast = false;
  /** Files already passed that a directory of the same name may still follow. */
  #passed: readonly Path[] = [];

  /** @param findsCollisions whether `collision` is used, which costs some requests */
  constructor(client: FileAccess, root: Path, findsCollisions: boolean) {
    this.#client = client;
    this.#root = root;
    this.#findsCollisions = findsCollisions;
  }

  /**
   * Finds a file, or the marker of a directory. If the name does not come after the last one, a new listing begins.
   * @throws QdfsError CLUSTER_UNREACHABLE: no SuperNode lists the directory; LISTING_INCOMPLETE
   */
  async find(name: Path): Promise<ListEntry | undefined> {
    const isLater = compareUtf8(name, this.#asked) > 0;
    if (!isLater) [this.#page, this.#isLast, this.#passed] = [[], false, []];
    const passed = isLater ? this.#asked : "";
    this.#asked = name;
    for (;;) {
      for (; this.#at < this.#page.length; this.#at += 1) {
        const entry = this.#page[this.#at];
        if (entry === undefined) continue;
        // In an unchanged tree, each entry is one of these two names, which spares the slower comparison.
        if (entry.path === name) return entry;
        if (entry.path !== passed && compareUtf8(entry.path, name) > 0) return undefined;
        this.#pass(entry);
      }
      if (this.#isLast) return undefined;
      await this.#nextPage(unmarked(name));
    }
  }

  /** The file or directory that collides with the last name. Only the part of the listing read so far counts. */
  collision(): { readonly path: Path; readonly what: "a file" | "a directory" } | undefined {
    if (!this.#findsCollisions) return undefined;
    const name = this.#asked;
    const file = this.#passed.find((passed) => name.startsWith(markerOf(passed)));
    if (file !== undefined) return { path: file, what: "a file" };
    return !isMarker(name) && this.#isDirectoryAhead(name) ? { path: name, what: "a directory" } : undefined;
  }

  #pass({ path, directory }: ListEntry): void {
    const open = this.#passed.filter((passed) => path.startsWith(passed));
    this.#passed = directory ? open : [...open, path];
  }

  #isDirectoryAhead(path: Path): boolean {
    for (let at = this.#at; this.#page[at]?.path.startsWith(path); at += 1)
      if (this.#page[at]?.path.startsWith(markerOf(path))) return true;
    return false;
  }

  /** Fetches the next page, starting after the last entry or shortly before `path`, since no lookup needs what lies between. */
  async #nextPage(path: Path): Promise<void> {
    const last = this.#page.at(-1)?.path ?? "";
    const near = path.slice(0, -1);
    const isAhead = compareUtf8(last, near) < 0;
    const skipped = isAhead && this.#findsCollisions ? await fileAbove(this.#client, path) : undefined;
    if (skipped !== undefined) this.#passed = [...this.#passed, skipped];
    const listing = this.#client.list(this.#root, { recursive: true, after: isAhead ? near : last, limit: LIST_PAGE_MAX });
    this.#page = await Array.fromAsync(listing);
    this.#at = 0;
    this.#isLast = this.#page.length < LIST_PAGE_MAX;
  }
}
