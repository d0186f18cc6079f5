/** Per-path locks that serialize the calls of one mount. They are granted in order of arrival, so they cannot deadlock. */
import type { Path } from "../../core/base/ids.ts";
import { isAtOrBelow } from "../../core/base/register-name.ts";

interface TreeLock {
  readonly directories: readonly Path[];
  readonly ended: Promise<void>;
}

export class PathLocks {
  /** For each path, a promise that resolves when the last call in its queue releases the lock. */
  readonly #last = new Map<Path, Promise<void>>();
  readonly #trees = new Set<TreeLock>();

  /**
   * Runs `work` with these paths locked, and with `withAllBelow` their subtrees too. `work` must not take another path lock. A
   * rename may happen during the wait, so the paths are computed again once the locks are granted.
   */
  async run<T>(pathsOf: () => readonly Path[], work: () => Promise<T>, withAllBelow = false): Promise<T> {
    for (;;) {
      const paths = pathsOf();
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      const earlier = this.#earlier(paths, withAllBelow);
      const tree = { directories: paths, ended };
      if (withAllBelow) this.#trees.add(tree);
      for (const path of paths) this.#last.set(path, ended);
      try {
        if (earlier.length === 0) return await work();
        await Promise.all(earlier);
        if (pathsOf().every((path, at) => path === paths[at])) return await work();
      } finally {
        this.#trees.delete(tree);
        for (const path of paths) if (this.#last.get(path) === ended) this.#last.delete(path);
        resolve();
      }
    }
  }

  #earlier(paths: readonly Path[], withAllBelow: boolean): readonly Promise<void>[] {
    const earlier = paths.flatMap((path) => this.#last.get(path) ?? []);
    for (const { directories, ended } of this.#trees) if (paths.some((path) => isInAny(path, directories))) earlier.push(ended);
    if (withAllBelow) for (const [path, ended] of this.#last) if (isInAny(path, paths)) earlier.push(ended);
    return earlier;
  }
}

function isInAny(path: Path, directories: readonly Path[]): boolean {
  return directories.some((directory) => isAtOrBelow(path, directory));
}
