/** Tells a backup that hangs from one that is slow. A healthy run of any length keeps reading the store or using its target. */
import type { Target } from "../backup/target/target.ts";

/** This is several times as long as a pack takes on the slowest supported line. */
export const STALL_MS: number = 60 * 60_000;
export const STALLED = "the backup has made no progress for an hour, so it was stopped; check its target";

/** Returns the same target, which calls `onProgress` after each operation outside the folder `ignored`. */
export function reportingProgress(target: Target, ignored: string, onProgress: () => void): Target {
  const done = <Result>(name: string, result: Result): Result => {
    if (!name.startsWith(ignored)) onProgress();
    return result;
  };
  return {
    address: target.address,
    isPublic: async () => (await target.isPublic?.()) ?? false,
    create: () => target.create(),
    rules: async () => await target.rules?.(),
    put: async (name, bytes) => done(name, await target.put(name, bytes)),
    get: async (name, range) => done(name, await target.get(name, range)),
    delete: async (name) => done(name, await target.delete(name)),
    async *list(folder) {
      for await (const file of target.list(folder)) yield done(folder, file);
    },
  } satisfies Required<Target>;
}
