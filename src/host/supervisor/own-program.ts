/** The arguments and environment with which qdfs starts another long-lived process of itself. */

/** Returns freed memory to the OS after this many ms instead of 100, so that the next chunk reuses its pages. */
export const ALLOCATOR_ENV = { MIMALLOC_PURGE_DELAY: process.env.MIMALLOC_PURGE_DELAY ?? "2000" } as const;

/**
 * The pool for file operations has one thread for each core by default. Its threads mostly wait for the disk, and only flushes
 * that wait at the same time can be shared. Threads are started as they are needed.
 */
export const THREAD_POOL_ENV = { UV_THREADPOOL_SIZE: process.env.UV_THREADPOOL_SIZE ?? "64" } as const;

/**
 * Bun loads a native addon, such as SQLite, from a copy in this directory, which fails where /tmp is mounted noexec. On Linux it
 * loads it from memory if it cannot write there, and programs may run from that file system. The executable's own path is always
 * such a place.
 */
export const ADDON_ENV: Readonly<Record<string, string>> =
  process.platform === "linux" ? { BUN_TMPDIR: process.env.BUN_TMPDIR ?? process.execPath } : {};

export const ENGINE_ENV = { BUN_JSC_useFTLJIT: "0", ...ALLOCATOR_ENV, ...THREAD_POOL_ENV, ...ADDON_ENV } as const;

/** Arguments between the executable and the command: none if compiled, else the engine's flags and the main file. */
export function programArguments(): readonly string[] {
  return Bun.main.startsWith("/$bunfs/") ? [] : [...process.execArgv, Bun.main];
}
