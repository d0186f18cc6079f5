/** The thread of hash-thread.ts. src/tools/build.ts names this file, or the executable would lack it. */
import { createHash, type Hash } from "node:crypto";

/** Messages about one body arrive in order. They have only numbers and strings, which are much cheaper to pass than buffers. */
interface Block {
  readonly body: number;
  /** The names of the hash algorithms, separated by commas. */
  readonly algorithms: string;
  /** The offset of the next bytes in the shared memory. A `sizeBytes` of 0 marks the end of the body. */
  readonly start: number;
  readonly sizeBytes: number;
}

/** The first message is the shared memory, and all later ones are blocks. */
export type Message = SharedArrayBuffer | Block;

/** The start of a block that can be used again, or the result. */
export type Reply = number | { readonly body: number; readonly digests: readonly Uint8Array[] };

declare const self: Worker;

const bodies = new Map<number, readonly Hash[]>();
let memory = new Uint8Array(new SharedArrayBuffer(0));

self.onmessage = ({ data: message }: MessageEvent<Message>) => {
  if (message instanceof SharedArrayBuffer) memory = new Uint8Array(message);
  else self.postMessage(hashed(message));
};

function hashed({ body, algorithms, start, sizeBytes }: Block): Reply {
  const hashes = bodies.get(body) ?? algorithms.split(",").map((algorithm) => createHash(algorithm));
  if (sizeBytes === 0) {
    bodies.delete(body);
    return { body, digests: hashes.map((hash) => hash.digest()) };
  }
  bodies.set(body, hashes);
  for (const hash of hashes) hash.update(memory.subarray(start, start + sizeBytes));
  return start;
}
