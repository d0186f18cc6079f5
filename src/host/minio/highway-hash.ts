/** HighwayHash-256 with the fixed key that MinIO uses for the blocks of all objects. */
import { QdfsError } from "../../core/base/errors.ts";

export const HASH_BYTES = 32;
const KEY = Buffer.from("4be734fa8e238acd263e83e6bb968552040f935da39f441497e09d1322de36a0", "hex");

interface Addon {
  hash256(key: Uint8Array, bytes: Uint8Array): Uint8Array;
}

/**
 * The native addon is ten times as fast as the package's WebAssembly. The package's own loader computes the file's name, so the
 * bundler could not embed it into the executable.
 */
function loadAddon(): Addon {
  if (process.platform === "linux" && process.arch === "x64")
    return require("../../../node_modules/highwayhasher/dist/node/highwayhasher-x86_64-unknown-linux-gnu.node");
  if (process.platform === "linux" && process.arch === "arm64")
    return require("../../../node_modules/highwayhasher/dist/node/highwayhasher-aarch64-unknown-linux-gnu.node");
  if (process.platform === "darwin" && process.arch === "x64")
    return require("../../../node_modules/highwayhasher/dist/node/highwayhasher-x86_64-apple-darwin.node");
  if (process.platform === "darwin" && process.arch === "arm64")
    return require("../../../node_modules/highwayhasher/dist/node/highwayhasher-aarch64-apple-darwin.node");
  throw new QdfsError("BAD_USAGE", `qdfs cannot verify MinIO's files on ${process.platform}-${process.arch}`);
}

const addon = loadAddon();

export function highwayHash(block: Uint8Array): Uint8Array {
  return addon.hash256(KEY, block);
}
