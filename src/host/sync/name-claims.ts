/** Ensures that each copied item gets its own local file under its exact name, even if the file system ignores case. */
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { type Aliases, aliasFailure, foldName, splitName } from "../local/aliases.ts";

export interface ClaimOptions {
  /** Resolves when all items that were claimed before are written. */
  written(): Promise<unknown>;
  readonly dryRun: boolean;
}

interface ClaimedTree {
  readonly aliases: Aliases;
  locationOf(name: string): string;
  /** Renames the file listed as `listed` to its alias `name`, if that is allowed. */
  rename(name: string, listed: string): void;
}

export class NameClaims {
  readonly #tree: ClaimedTree;
  /** For each directory that may get more items: the names claimed in it, by their folded form. */
  readonly #directories = new Map<string, Map<string, readonly string[]>>([["", new Map()]]);
  /** The same directories, from the top. */
  readonly #entered = [""];

  constructor(tree: ClaimedTree) {
    this.#tree = tree;
  }

  /** See TreeSide.claim. */
  async claim(name: string, options: ClaimOptions): Promise<void> {
    const [directory, last] = splitName(name);
    const claimed = this.#directories.get(directory) ?? (await this.#enter(directory, options));
    const folded = foldName(last);
    const similar = claimed.get(folded) ?? [];
    if (similar.includes(last)) return;
    if (similar.length > 0) await options.written();
    const listed = this.#tree.aliases.listedAs(name);
    if (listed !== undefined && similar[0] !== undefined) throw aliasFailure(this.#tree.locationOf(name), similar[0]);
    if (listed !== undefined && !options.dryRun) this.#tree.rename(name, listed);
    claimed.set(folded, [...similar, last]);
  }

  async #enter(directory: string, options: ClaimOptions): Promise<Map<string, readonly string[]>> {
    await this.claim(directory.slice(0, -1), options);
    const kept = this.#entered.findLastIndex((other) => directory.startsWith(other) || compareUtf8(other, directory) > 0);
    for (const left of this.#entered.splice(kept + 1, Number.POSITIVE_INFINITY, directory)) this.#directories.delete(left);
    const claimed = new Map<string, readonly string[]>();
    this.#directories.set(directory, claimed);
    return claimed;
  }
}
