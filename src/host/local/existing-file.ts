/** Protects local files from a download that the user has not asked to replace them. */
import { lstatSync } from "node:fs";
import { asLocalFailure, localFailure } from "./local-failure.ts";
import type { LargeFile } from "./local-target.ts";

interface Download {
  readonly content: AsyncIterable<Uint8Array>;
  readonly large: LargeFile | undefined;
}

/** @throws QdfsError LOCAL_FILE if anything has this name, even a dangling symbolic link */
export function refuseExisting(target: string): void {
  try {
    if (lstatSync(target, { throwIfNoEntry: false }) === undefined) return;
  } catch (error) {
    throw asLocalFailure(error, target);
  }
  throw localFailure(target, "it exists already", "name another target, or add --force to replace it");
}

/** Makes a download fail after its last byte if `target` has appeared by then. */
export function unlessExisting(target: string, { content, large }: Download): Download {
  const guarded = async function* (bytes: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    yield* bytes;
    refuseExisting(target);
  };
  return {
    content: guarded(content),
    large: large && { ...large, from: async (startByte) => guarded(await large.from(startByte)) },
  };
}
