/** Notices that the disk of a running server was unmounted. Its open files still work then, but its paths lead elsewhere. */
import { statSync } from "node:fs";
import { dirname, resolve } from "node:path";

/** Returns a function that says whether `directory` has left the file system that it is on now. */
export function watchDisk(directory: string): () => boolean {
  const first = deviceOf(resolve(directory));
  return () => (deviceOf(resolve(directory)) ?? first) !== first;
}

/** The device of the path, or of its nearest parent that exists. Undefined after an error, which the databases will report. */
export function deviceOf(path: string): number | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false })?.dev ?? deviceOf(dirname(path));
  } catch {
    return undefined;
  }
}
