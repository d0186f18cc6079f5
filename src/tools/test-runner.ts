/** What `npm test`, `npm run test:unit` and the long tests share in how they call `bun test`. */
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { withTimeout } from "../core/base/concurrency/timeout.ts";
import { MIB } from "../core/limits.ts";
import { processTimers } from "../host/supervisor/time-limit.ts";
import { ROOT } from "./repository.ts";
import { TestProgress } from "./test-progress.ts";

/** How long each test file took in `npm test`. Bun starts the slowest files first. */
export const TIMINGS = "test/timings.json";

/**
 * Test processes keep all CPUs busy, and run most code only briefly. So the engine's background threads and its last compiler
 * tier cost more than they save. That tier is delayed instead of turned off, because long-lived.ts acts on BUN_JSC_useFTLJIT.
 */
export const TEST_ENGINE_ENV = {
  BUN_JSC_thresholdForFTLOptimizeAfterWarmUp: "5000000",
  // Otherwise Bun collects garbage every second, even while a test only waits.
  BUN_GC_TIMER_DISABLE: "1",
  BUN_JSC_useConcurrentGC: "0",
  BUN_JSC_numberOfGCMarkers: "1",
  // The heap may grow to this size without a full collection.
  BUN_JSC_largeHeapSize: String(128 * MIB),
  // The engine has only a few fast memories for WebAssembly, and runs a full garbage collection for each further instance.
  // With many test files in one process, creating the checksum hashers would take seconds.
  BUN_JSC_useWasmFastMemory: "0",
} as const;

/** How long to wait for the end of the report after `bun test` has exited. A process that a test left may hold the pipe open. */
const REPORT_END_MS = 5_000;

/** Runs a command in the repository with the output of this process, and resolves with its exit code. */
export function exitCodeOf(command: readonly string[]): Promise<number> {
  return supervise(Bun.spawn([...command], { cwd: ROOT, stdio: ["ignore", "inherit", "inherit"] }));
}

/** Passes signals on to the child, and resolves with its exit code. */
function supervise(child: Bun.Subprocess): Promise<number> {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  return child.exited;
}

async function printProgress(report: ReadableStream<Uint8Array>): Promise<void> {
  const progress = new TestProgress();
  const startMs = performance.now();
  for await (const line of createInterface({ input: Readable.from(report) }))
    process.stderr.write(progress.textFor(line, performance.now() - startMs));
}

/** Runs `bun test` with these arguments, and resolves with its exit code. `binary` is the executable under test. */
export async function runTests(
  args: readonly string[],
  { workers, binary }: { workers: number; binary: string },
): Promise<number> {
  const flags = [
    // The timeout only ends a test that hangs. A slow machine must not fail a test.
    "--timeout=600000",
    `--timings=${TIMINGS}`,
    // A worker keeps its modules and their compiled code from one file to the next, which saves a fifth of the time.
    "--no-isolate",
    `--parallel=${workers}`,
  ];
  const child = Bun.spawn([process.execPath, "test", ...flags, ...args], {
    cwd: ROOT,
    env: { ...process.env, ...TEST_ENGINE_ENV, QDFS_BIN: binary },
    stdio: ["ignore", "inherit", "pipe"],
  });
  const printed = printProgress(child.stderr);
  const exitCode = await supervise(child);
  await withTimeout(processTimers, REPORT_END_MS, printed);
  // The caller exits next, which would drop what a slow reader has not taken yet.
  await new Promise((flushed) => process.stderr.write("\n", flushed));
  return exitCode;
}
