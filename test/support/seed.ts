/**
 * No test draws a seed of its own, so the same commit always gets the same input. `npm run test:search` draws one, and runs the
 * files that use this module or fast-check with it. bunfig.toml preloads this file.
 */
import * as fc from "fast-check";

export const SEED = Number(process.env.QDFS_SEED ?? 1);
if (!Number.isSafeInteger(SEED)) throw new Error("QDFS_SEED must be a whole number");

/** In a search, fuzzing runs for a time, all bugs are planted, and the newest SDKs and Node.js are installed. */
export const SEARCH = process.env.QDFS_SEARCH === "1";

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: SEED });
