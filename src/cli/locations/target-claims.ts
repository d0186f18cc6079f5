/** The rule of put, get, cp and mv that no file replaces another file of the same command. The first source gets a target. */

import { type ErrorCode, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { directoriesAbove, markerOf } from "../../core/base/register-name.ts";
import { oneLine } from "../../core/base/text.ts";
import type { TreeSide } from "../../host/sync/side.ts";

export interface ClaimRules {
  /** The code of a refusal, which determines the exit code. */
  readonly code: ErrorCode;
  /** Gives the same result for names that the target may treat as equal. */
  readonly fold?: (name: string) => string;
}

export class TargetClaims {
  readonly #code: ErrorCode;
  readonly #fold: (name: string) => string;
  readonly #places = new Set<Path>();
  /** The places that occur twice, and the directories above all places. */
  readonly #crowded = new Set<Path>();
  /** The source of each claimed file, by its folded target. */
  readonly #sources = new Map<Path, string>();

  /** `places` are the files and directories that the command writes or must preserve. Each begins with "/". */
  constructor(places: readonly Path[], { code, fold = (name) => name }: ClaimRules) {
    this.#code = code;
    this.#fold = fold;
    for (const place of places) {
      if (this.#places.has(place)) this.#crowded.add(place);
      this.#places.add(place);
      for (const directory of ancestorsOf(place)) this.#crowded.add(directory);
    }
  }

  /** Whether another place is at, above or below this one. Only then can their files meet. */
  isShared(place: Path): boolean {
    return this.#crowded.has(place) || ancestorsOf(place).some((directory) => this.#places.has(directory));
  }

  /** Keeps other files from replacing a file that is itself a source. */
  preserve(file: Path): void {
    if (!this.#sources.has(this.#fold(file))) this.#sources.set(this.#fold(file), file);
  }

  /** @throws QdfsError if the target belongs to another source */
  claimFile(source: string, target: Path): void {
    this.#refuseTaken(source, target);
    this.#sources.set(this.#fold(target), source);
  }

  /**
   * Claims the targets of all files in a tree, or of none. A tree that has its target to itself is not listed.
   * @throws QdfsError if one of the targets belongs to another source
   */
  async claimTree(tree: TreeSide, target: Path): Promise<void> {
    if (!this.isShared(target)) return;
    this.#refuseTaken(tree.locationOf(""), target); // an earlier source may have put a symbolic link there
    const files = new Map<Path, string>();
    // Ignore the items that cannot be read, because the copy reports them.
    for await (const { name, kind, location } of tree.items(() => {})) {
      if (kind === "directory") continue;
      const file = markerOf(target) + name;
      this.#refuseTaken(location, file, tree.locationOf(""));
      files.set(this.#fold(file), location);
    }
    for (const [file, source] of files) this.#sources.set(file, source);
  }

  #refuseTaken(source: string, target: Path, named: string = source): void {
    const other = this.#sources.get(this.#fold(target));
    if (other === undefined || other === source) return;
    const why = `${named === source ? "it" : source} would replace ${other}, which is also a source of this command`;
    throw new QdfsError(this.#code, oneLine(`${named} was left out, because ${why}`), { file: named });
  }
}

function ancestorsOf(place: Path): readonly Path[] {
  return place === ROOT ? [] : [ROOT, ...directoriesAbove(place).filter((directory) => directory !== place)];
}
