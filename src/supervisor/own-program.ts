/** The arguments and environment with which qdfs starts another long-lived process of itself. */
import { statSync } from "node:fs";

/** Returns freed memory to the OS after this many ms instead of 100, so that the next chunk reuses its pages. */
export const ALLOCATOR_ENV = { MIMALLOC_PURGE_DELAY: process.env.MIMALLOC_PURGE_DELAY ?? "2000" } as const;

export const ENGINE_ENV = {
  BUN_JSC_useFTLJIT: "0",
  ...ALLOCATOR_ENV,
  // Bun loads SQLite from a copy in this directory, which fails where /tmp is mounted noexec. On Linux it loads it from memory if
  // it cannot write there, and programs may run from that file system. The executable's own path is always such a place.
  ...(process.platform === "linux" && { BUN_TMPDIR: process.env.BUN_TMPDIR ?? process.execPath }),
} as const;

/**
 * The executable of this process, on Linux. An upgrade may have replaced or removed its file, and /proc then still has the
 * original. Otherwise the usual path is better, because `ps` and `top` name a process after it.
 */
export function runningExecutable(): string {
  const original = "/proc/self/exe";
  const [running, installed] = [original, process.execPath].map((path) => statSync(path, { throwIfNoEntry: false }));
  return running === undefined || (running.ino === installed?.ino && running.dev === installed.dev) ? process.execPath : original;
}

/** Arguments between the executable and the command: none if compiled, else the engine's flags and the main file. */
export function programArguments(): readonly string[] {
  return Bun.main.startsWith("/$bunfs/") ? [] : [...process.execArgv, Bun.main];
}
