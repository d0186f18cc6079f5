import { resolve } from "node:path";

/** The top directory of the repository. */
export const ROOT = resolve(import.meta.dir, "../..");
/** Where everything that is built goes. */
export const DIST = resolve(ROOT, "dist");
/** The executable that the tools run. `npm run` builds it first. */
export const BINARY = process.env.QDFS_BIN ?? resolve(DIST, "qdfs");
