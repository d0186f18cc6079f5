/**
 * Keeps clients in this process out of the user's map cache. Each test cluster would leave a file there, and each later client
 * would read them all. XDG_CACHE_HOME cannot be changed instead, because tests keep their installed programs below it.
 */
import { spyOn } from "bun:test";
import * as cacheFiles from "../../src/client/cluster/map-cache-files.ts";

const { defaultCacheDir } = cacheFiles;
const USERS_DIRECTORY = defaultCacheDir(process.env);
/** The directories in use. The newest one applies. */
const directories = new Set<string>();

/** Replaces the user's cache until the result is disposed of. */
export function ownMapCache(directory: string): Disposable {
  directories.add(directory);
  const spy = spyOn(cacheFiles, "defaultCacheDir").mockImplementation((environment) => {
    const usual = defaultCacheDir(environment);
    return usual === USERS_DIRECTORY ? [...directories].at(-1) : usual;
  });
  return {
    [Symbol.dispose]() {
      directories.delete(directory);
      if (directories.size === 0) spy.mockRestore();
    },
  };
}
