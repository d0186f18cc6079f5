/**
 * Runs long-lived processes without JavaScriptCore's last compiler tier (FTL). On the path of a put, its code is no faster than
 * that of the tier below. But compiling takes a quarter of all CPU of a cluster on two cores in its first minutes, and of a sync
 * of 10,000 unchanged files.
 *
 * The engine reads this setting only from its environment, before anything runs. So the process replaces itself once, before it
 * does anything else; this module is imported first. It keeps its process id, its signals and its three standard streams. Other
 * descriptors that it was started with are closed.
 */
const WITHOUT_FTL: readonly string[] = ["supernode", "datanode", "bench", "chaos", "sim", "sync"];

export const ENGINE_ENV = {
  BUN_JSC_useFTLJIT: "0",
  // Return freed memory to the OS after this many ms instead of 100, so that the next chunk reuses its pages.
  MIMALLOC_PURGE_DELAY: process.env.MIMALLOC_PURGE_DELAY ?? "2000",
  // Bun loads SQLite from a copy in this directory, which fails where /tmp is mounted noexec. On Linux it loads it from memory if
  // it cannot write there, and programs may run from that file system. The executable's own path is always such a place.
  ...(process.platform === "linux" && { BUN_TMPDIR: process.env.BUN_TMPDIR ?? process.execPath }),
} as const;

/** Arguments between the executable and the command: none if compiled, else the engine's flags and the main file. */
export function programArguments(): readonly string[] {
  return Bun.main.startsWith("/$bunfs/") ? [] : [...process.execArgv, Bun.main];
}

function replaceOnce(): void {
  const [verb] = process.argv.slice(2);
  if (verb === undefined || !WITHOUT_FTL.includes(verb) || "BUN_JSC_useFTLJIT" in process.env) return;
  const args = [process.execPath, ...programArguments(), ...process.argv.slice(2)];
  try {
    process.execve?.(process.execPath, args, { ...process.env, ...ENGINE_ENV });
  } catch {
    // A process that cannot replace itself works just as well, but uses more CPU.
  }
}

replaceOnce();
