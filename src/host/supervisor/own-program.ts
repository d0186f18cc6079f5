/** The arguments and environment with which qdfs starts another long-lived process of itself. */

/** Returns freed memory to the OS after this many ms instead of 100, so that the next chunk reuses its pages. */
export const ALLOCATOR_ENV = { MIMALLOC_PURGE_DELAY: process.env.MIMALLOC_PURGE_DELAY ?? "2000" } as const;

const POOL_THREADS_MAX = 64;
const POOL_SHARE_OF_TASKS = 1 / 32;

/**
 * The pool for file operations has one thread for each core by default. Its threads mostly wait for the disk, and only flushes
 * that wait at the same time can be shared. Threads are started as they are needed.
 *
 * Bun aborts if it cannot start a thread for its engine. So a pool takes only a small share of a limit on tasks, which covers
 * the servers of all disks together.
 */
export function threadPoolEnv(): Readonly<Record<string, string>> {
  // This module is loaded by every command, and most of them do not need the limits.
  const { taskLimit }: typeof import("./machine-limits.ts") = require("./machine-limits.ts");
  const threads = Math.min(POOL_THREADS_MAX, Math.max(2, Math.floor(taskLimit() * POOL_SHARE_OF_TASKS)));
  return { UV_THREADPOOL_SIZE: process.env.UV_THREADPOOL_SIZE ?? String(threads) };
}

/**
 * Bun loads a native addon, such as SQLite, from a copy in this directory, which fails where /tmp is mounted noexec. On Linux it
 * loads it from memory if it cannot write there, and programs may run from that file system. The executable's own path is always
 * such a place. A kernel before 3.17 has no files in memory, so it needs the usual temporary directory.
 *
 * The SQLite drivers accept URIs only with SQLITE_USE_URI, and read-only checks need them.
 */
export function addonEnv(): Readonly<Record<string, string>> {
  const directory = process.env.BUN_TMPDIR ?? (hasMemoryFiles() ? process.execPath : undefined);
  return { SQLITE_USE_URI: "1", ...(directory !== undefined && { BUN_TMPDIR: directory }) };
}

/** The version of the kernel does not tell, because vendors add the call to older kernels, and sandboxes can forbid it. */
function hasMemoryFiles(): boolean {
  if (process.platform !== "linux") return false;
  const { tryLoadLibc }: typeof import("../../adapters/runtime/libc.ts") = require("../../adapters/runtime/libc.ts");
  const libc = tryLoadLibc(["memfd_create", "close"]);
  const file = libc?.memfd_create(Buffer.from("qdfs\0"), 0);
  if (file !== undefined && file >= 0) libc?.close(file);
  return file !== -1;
}

export function engineEnv(): Readonly<Record<string, string>> {
  return { BUN_JSC_useFTLJIT: "0", ...ALLOCATOR_ENV, ...addonEnv() };
}

/** Arguments between the executable and the command: none if compiled, else the engine's flags and the main file. */
export function programArguments(): readonly string[] {
  return Bun.main.startsWith("/$bunfs/") ? [] : [...process.execArgv, Bun.main];
}

/** The environment that a child process inherits. It lacks the LDAP password, which no child reads from there. */
export function inheritedEnv(): Readonly<Record<string, string | undefined>> {
  const { MINIO_IDENTITY_LDAP_LOOKUP_BIND_PASSWORD, ...others } = process.env;
  return others;
}
