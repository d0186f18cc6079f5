/** The state of the sources that test results belong to. */
import { lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../run-command.ts";

export function shortHash(text: string): string {
  return Bun.CryptoHasher.hash("sha256", text, "hex").slice(0, 8);
}

export class Checkout {
  /** The commit. If any file differs from it, `-modified-` and a hash of the differences follow. */
  readonly name: string;
  readonly #root: string;
  /** They are listed only once, so that the temporary files of tests do not count as changes. */
  readonly #untracked: readonly string[];

  constructor(root: string) {
    this.#root = root;
    this.#untracked = run(["git", "ls-files", "-z", "--others", "--exclude-standard"], root).split("\0").filter(Boolean);
    this.name = this.#currentName();
  }

  hasChanged(): boolean {
    return this.#currentName() !== this.name;
  }

  #currentName(): string {
    const commit = run(["git", "rev-parse", "HEAD"], this.#root).slice(0, 12);
    const edits = run(["git", "diff-index", "--patch", "--binary", "HEAD"], this.#root);
    const additions = this.#untracked.map((file) => {
      const path = join(this.#root, file);
      return `${file} ${lstatSync(path, { throwIfNoEntry: false })?.isFile() && Bun.hash(readFileSync(path))}\n`;
    });
    const changes = edits + additions.join("");
    return changes === "" ? commit : `${commit}-modified-${shortHash(changes)}`;
  }
}
