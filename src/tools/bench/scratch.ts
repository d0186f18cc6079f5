/** The directories in which the compared stores run. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../core/base/errors.ts";
import { ROOT } from "../repository.ts";
import type { Setup } from "./store.ts";

export interface Scratch {
  readonly data: string;
  readonly cleanup: AsyncDisposableStack;
  setupOf(name: string, executable: string, stack: AsyncDisposableStack): Setup;
}

/** Ends all processes and removes their data in any case. The logs of the other stores stay in build/bench-logs. */
export async function inScratch<Result>(work: (scratch: Scratch) => Promise<Result>): Promise<Result> {
  if (process.platform !== "linux") throw new Error("it needs Linux, which says what processes use");
  // Not in the directory for temporary files, which may be in memory.
  const [dir, logs] = [join(ROOT, "build/bench-"), join(ROOT, "build/bench-logs")];
  mkdirSync(logs, { recursive: true });
  const data = mkdtempSync(dir);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => rmSync(data, { recursive: true, force: true }));
  let exiting: Promise<void> | undefined;
  const interrupt = (): void => {
    exiting ??= cleanup.disposeAsync().finally(() => process.exit(Exit.INTERRUPTED));
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, interrupt);
    cleanup.defer(() => void process.off(signal, interrupt));
  }
  const setupOf = (name: string, executable: string, stack: AsyncDisposableStack): Setup => {
    const [dataDir, logDir] = [join(data, name), join(logs, name)];
    rmSync(logDir, { recursive: true, force: true });
    for (const path of [dataDir, logDir]) mkdirSync(path, { recursive: true });
    return { executable, dataDir, logDir, cleanup: stack };
  };
  // After a signal, the work fails because its servers end. The caller must not go on while the data is being removed.
  return await work({ data, cleanup, setupOf }).finally(() => exiting);
}
