/** What `npm test`, `npm run test:unit` and `npm run test:all` share in how they call `bun test`. */
import { ROOT } from "./repository.ts";

/** How long each test file took in `npm test`. Bun starts the slowest files first. */
export const TIMINGS = "test/timings.json";

/**
 * The engine has only a few fast memories for WebAssembly, and runs a full garbage collection for each further instance. With
 * many test files in one process, creating the checksum hashers would take seconds.
 */
export const TEST_ENGINE_ENV = { BUN_JSC_useWasmFastMemory: "0" } as const;

/** Runs a command in the repository with the output of this process, and resolves with its exit code. */
export function exitCodeOf(command: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<number> {
  const child = Bun.spawn([...command], { cwd: ROOT, env: { ...process.env, ...env }, stdio: ["ignore", "inherit", "inherit"] });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  return child.exited;
}

/** Runs `bun test` with these arguments, and resolves with its exit code. `binary` is the executable under test. */
export function runTests(args: readonly string[], { workers, binary }: { workers: number; binary: string }): Promise<number> {
  const flags = [
    // The timeout only ends a test that hangs. A slow machine must not fail a test.
    "--timeout=600000",
    `--timings=${TIMINGS}`,
    // A worker keeps its modules and their compiled code from one file to the next, which saves a fifth of the time.
    "--no-isolate",
    `--parallel=${workers}`,
  ];
  return exitCodeOf([process.execPath, "test", ...flags, ...args], { ...TEST_ENGINE_ENV, QDFS_BIN: binary });
}
