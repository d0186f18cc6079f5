/** Finds the executable from which a child of the same version can be started. */
import { statSync } from "node:fs";

/**
 * The executable of this process, on Linux. An upgrade may have replaced or removed its file, and /proc then still has the
 * original. Otherwise the usual path is better, because `ps` and `top` name a process after it.
 */
export function runningExecutable(): string {
  const original = "/proc/self/exe";
  const [running, installed] = [original, process.execPath].map((path) => statSync(path, { throwIfNoEntry: false }));
  return running === undefined || (running.ino === installed?.ino && running.dev === installed.dev) ? process.execPath : original;
}
