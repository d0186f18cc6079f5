/** Starts the threads that wait in the kernel. src/tools/executable.ts names their files, or the executable would lack them. */
import { assert } from "../../../core/base/errors.ts";

/** In the executable, only entry points keep their folders. This file is at the root there. */
const FOLDER = import.meta.url.endsWith("/fuse/threads.ts") ? "./" : "./frontends/mount/fuse/";

export function startThread(file: "wake-worker.ts" | "notice-worker.ts"): Worker {
  const worker = new Worker(new URL(`${FOLDER}${file}`, import.meta.url), { smol: true });
  worker.onerror = ({ message }) => assert(false, `the thread of ${file} does not fail: ${message}`);
  return worker;
}
